#include "coordinator/request/rmw.h"

#include <stdlib.h>

#include "base/alloc.h"

enum { COUNTER_CLOCKS = 256 };

typedef struct rmw_clock {
    _Atomic int64_t last_us;
} __attribute__((aligned(64))) rmw_clock;

typedef struct rmw {
    key_lock *locks, *recovery_locks;
    rmw_clock ballots, counters[COUNTER_CLOCKS];
} rmw;

rmw *rmw_new(env *home)
{
    rmw *x = xzalloc_apart(sizeof *x);
    x->locks = key_lock_new(home);
    x->recovery_locks = key_lock_new(home);
    return x;
}

rmw *rmw_free(rmw *x)
{
    key_lock_free(x->locks);
    key_lock_free(x->recovery_locks);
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

static int64_t tick(rmw_clock *clock, int64_t now_us)
{
    int64_t last = atomic_load(&clock->last_us), next;
    do {
        next = now_us > last ? now_us : last + 1;
    } while (!atomic_compare_exchange_weak(&clock->last_us, &last, next));
    return next;
}

int64_t rmw_tick_ballot(coordinator *c, int64_t now_us)
{
    return tick(&c->rmw->ballots, now_us);
}

int64_t rmw_tick_counter(coordinator *c, uint64_t hash, int64_t now_us)
{
    return tick(&c->rmw->counters[hash % COUNTER_CLOCKS], now_us);
}
