#include "coordinator/cluster/shares.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/short_mutex.h"
#include "coordinator/internal.h"
#include "runtime/long_work.h"

enum { SLOTS = 1 + SHARE_LEVELS_MAX }; /* the first is the default class */

typedef struct class_counts {
    _Atomic uint64_t requests, request_ns, queued_ns, paused_ns;
} class_counts;

typedef struct worker_counts {
    class_counts of[SLOTS];
} __attribute__((aligned(64))) worker_counts;

typedef struct shares {
    /* Requests read `classes` and `shares` without the mutex. A free slot has the default class. */
    _Atomic share_class classes[SLOTS];
    _Atomic unsigned shares[SLOTS];
    pthread_mutex_t mutex; /* for changes, and for the names */
    char *names[SLOTS];
    worker_counts workers[];
} shares;

shares *shares_new(const env *home)
{
    shares *s = xzalloc_apart(sizeof *s + home->workers * sizeof *s->workers);
    short_mutex_init(&s->mutex);
    s->shares[0] = SHARES_MAX;
    return s;
}

shares *shares_free(shares *s)
{
    for (unsigned i = 0; i < SLOTS; i++)
        free(s->names[i]);
    pthread_mutex_destroy(&s->mutex);
    free(s);
    return NULL;
}

/* ---- the classes ---- */

/* Returns the scheduling class of a service level. All nodes must compute the same number, because
 * it names the level on the replicas. */
share_class share_class_of(const char *name)
{
    const uint32_t hash = hash_crc32(0, bytes_str(name));
    return hash == SHARE_CLASS_DEFAULT ? 1 : hash;
}

/* Returns the first slot from `first` on that holds this class, or SLOTS. Slot 0 and the free slots
 * hold the default class. */
static unsigned find_slot(const shares *s, share_class class, unsigned first)
{
    while (first < SLOTS && s->classes[first] != class)
        first++;
    return first;
}

static bool is_listed(const char *name, const share_level *levels, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!strcmp(levels[i].name, name))
            return true;
    return false;
}

/* Updates the shares of a level. A new one first gets a free slot, whose counts start at zero. */
static void set_level(coordinator *c, const share_level *level)
{
    shares *s = c->shares;
    const share_class class = share_class_of(level->name);
    unsigned slot = find_slot(s, class, 1);
    if (slot == SLOTS && (slot = find_slot(s, SHARE_CLASS_DEFAULT, 1)) == SLOTS)
        return;
    s->shares[slot] = level->shares ? MIN(level->shares, SHARES_MAX) : SHARES_MAX;
    if (s->names[slot])
        return;
    for (unsigned i = 0; i < c->home->workers; i++) {
        class_counts *counts = &s->workers[i].of[slot];
        counts->requests = counts->request_ns = counts->queued_ns = counts->paused_ns = 0;
    }
    s->names[slot] = xstrdup(level->name);
    s->classes[slot] = class;
}

void shares_set_levels(coordinator *c, const share_level *levels, size_t n)
{
    shares *s = c->shares;
    pthread_mutex_lock(&s->mutex);
    for (unsigned i = 1; i < SLOTS; i++) {
        if (!s->names[i] || is_listed(s->names[i], levels, n))
            continue;
        s->classes[i] = SHARE_CLASS_DEFAULT;
        free(s->names[i]);
        s->names[i] = NULL;
    }
    for (size_t i = 0; i < n; i++)
        set_level(c, &levels[i]);
    c->has_share_levels = n > 0;
    pthread_mutex_unlock(&s->mutex);
}

/* Puts a request into a service level's scheduling class. A request that has entered a class before
 * stays in it, because its tasks may be waiting there. */
void shares_enter(coordinator *c, const request *rq, share_class class)
{
    const unsigned slot = find_slot(c->shares, class, 0);
    if (!slot || slot == SLOTS || !rq->account || !rq->work || rq->account->share.level)
        return;
    const int64_t now_us = env_mono_us(rq->env);
    rq->account->share = (work_share){
        .level = class, .shares = c->shares->shares[slot], .slot = slot, .began_us = now_us};
    request_begin_slowing(rq);
}

/* ---- their usage ---- */

/* Returns a worker's counts of a class, or NULL if its level was dropped. */
static class_counts *counts_of(const coordinator *c, const env *e, share_class class)
{
    const unsigned slot = find_slot(c->shares, class, 0);
    return slot < SLOTS ? &c->shares->workers[e->worker].of[slot] : NULL;
}

__attribute__((noinline)) static void count_request(coordinator *c, const request *rq, uint64_t ns)
{
    class_counts *counts =
        counts_of(c, rq->env, rq->account ? rq->account->share.level : SHARE_CLASS_DEFAULT);
    if (!counts)
        return;
    counts->requests++;
    counts->request_ns += ns;
    if (rq->work->delay_us > 0)
        counts->queued_ns += (uint64_t)rq->work->delay_us * 1000;
}

void shares_count_request(coordinator *c, const request *rq, uint64_t ns)
{
    if (__builtin_expect(atomic_load_explicit(&c->has_share_levels, memory_order_relaxed), 0))
        count_request(c, rq, ns);
}

void shares_count_pause(coordinator *c, const env *e, share_class class, int64_t us)
{
    class_counts *counts = counts_of(c, e, class);
    if (counts && us > 0)
        counts->paused_ns += (uint64_t)us * 1000;
}

/* Sums a slot over the workers. The caller holds the mutex. */
static share_usage usage_of(const coordinator *c, arena *a, unsigned slot)
{
    const shares *s = c->shares;
    share_usage u = {slot ? arena_strdup(a, s->names[slot]) : "", s->shares[slot]};
    long_work_times times = {0};
    for (unsigned i = 0; i < c->home->workers; i++) {
        const class_counts *counts = &s->workers[i].of[slot];
        u.requests += counts->requests;
        u.request_ns += counts->request_ns;
        u.queued_ns += counts->queued_ns;
        u.paused_ns += counts->paused_ns;
        env_add_long_work_times(c->home->peers[i], s->classes[slot], &times);
    }
    u.long_work_ns = times.ran_ns;
    u.slowed_ns = times.delayed_ns;
    return u;
}

unsigned shares_list_usage(coordinator *c, arena *a, share_usage ret[static 1 + SHARE_LEVELS_MAX])
{
    shares *s = c->shares;
    unsigned n = 0;
    pthread_mutex_lock(&s->mutex);
    for (unsigned slot = 0; c->has_share_levels && slot < SLOTS; slot++)
        if (!slot || s->names[slot])
            ret[n++] = usage_of(c, a, slot);
    pthread_mutex_unlock(&s->mutex);
    return n;
}
