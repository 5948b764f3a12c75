#include "coordinator/request/rmw.h"

#include <stdlib.h>

#include "base/alloc.h"

typedef struct rmw {
    key_lock *locks, *recovery_locks;
    _Atomic int64_t clocks_us[RMW_CLOCKS];
} rmw;

rmw *rmw_new(env *home)
{
    rmw *x = xzalloc(sizeof *x);
    x->locks = key_lock_new(home);
    x->recovery_locks = key_lock_new(home);
    return x;
}

rmw *co_fn rmw_free(rmw *x, env *home)
{
    key_lock_free(x->locks, home);
    key_lock_free(x->recovery_locks, home);
    free(x);
    return NULL;
}

key_lock *rmw_locks(const coordinator *c)
{
    return c->rmw->locks;
}

key_lock *rmw_recovery_locks(const coordinator *c)
{
    return c->rmw->recovery_locks;
}

int64_t rmw_tick(coordinator *c, rmw_clock which, int64_t now_us)
{
    _Atomic int64_t *clock_us = &c->rmw->clocks_us[which];
    int64_t last = atomic_load(clock_us), next;
    do {
        next = now_us > last ? now_us : last + 1;
    } while (!atomic_compare_exchange_weak(clock_us, &last, next));
    return next;
}
