/* request_load.h: how many bytes of requests are in flight.
 *
 * Each worker counts its own requests. It reads the other workers' counts once per millisecond, and
 * before it concludes that a limit is exceeded.
 *
 * Thread: that worker's.
 */
#pragma once
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "runtime/env.h"

typedef struct request_slot {
    _Atomic int64_t bytes;
    int64_t others, looked_us; /* the other workers' total, and when it was read */
} __attribute__((aligned(64))) request_slot;

typedef struct request_load {
    unsigned workers;
    request_slot *slots;
    /* Connections that wait for the load to fall; only in the node's total. */
    _Atomic unsigned waiting;
} request_load;

static inline void request_load_init(request_load *l, unsigned workers)
{
    *l = (request_load){workers, xzalloc_apart(workers * sizeof *l->slots)};
}

static inline void request_load_done(request_load *l)
{
    free(l->slots);
}

static inline void request_load_add(request_load *l, unsigned worker, int64_t bytes)
{
    int64_t now = atomic_load_explicit(&l->slots[worker].bytes, memory_order_relaxed);
    atomic_store_explicit(&l->slots[worker].bytes, now + bytes, memory_order_relaxed);
}

/* Returns the bytes in flight on all workers. A result of at most `limit` may be outdated. */
static inline int64_t request_load_bytes(const request_load *l, env *e, int64_t limit)
{
    request_slot *own = &l->slots[e->worker];
    int64_t now = env_mono_us(e), bytes = atomic_load_explicit(&own->bytes, memory_order_relaxed);
    if (now - own->looked_us >= 1000 || (own->others + bytes > limit && now != own->looked_us)) {
        own->looked_us = now;
        own->others = 0;
        for (unsigned i = 0; i < l->workers; i++)
            if (i != e->worker)
                own->others += atomic_load_explicit(&l->slots[i].bytes, memory_order_relaxed);
    }
    return own->others + bytes;
}
