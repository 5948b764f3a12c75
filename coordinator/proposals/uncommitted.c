/* uncommitted.c: see uncommitted.h. */
#include "coordinator/proposals/uncommitted.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hooks.h"
#include "gossip/messaging.h"
#include "model/paxos.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    COMMIT_WAIT_US = 100000, /* how long after the acceptance a commit is expected */
    RETRY_US = 50000,
    ABANDONED_US = 2000000,
    SEARCH_US = 10000000, /* between two searches for abandoned proposals */
    RECENT_US = 60000000,
    CONCURRENCY = 32,
    SHARDS = 128
};

/* A partition with an uncommitted proposal. */
typedef struct open_partition {
    bytes name; /* the table id, then the key */
    uuid accepted;
    /* The oldest accepted ballot. It may still be the stored one while `accepted` is written. */
    int64_t first_us;
    uuid decided;     /* the newest ballot known to be committed */
    int64_t since_us; /* when `accepted` arrived */
    /* When it opened, or had its last commit. Each failed recovery of a lock renews since_us. */
    int64_t progress_us;
    bool finishing; /* a coroutine is completing the round */
    list waiters;
} open_partition;

/* The partitions with the same hash of their keys. */
typedef struct shard {
    _Atomic size_t n; /* usually 0; then reads do not take the lock */
    pthread_mutex_t lock;
    map partitions;
} __attribute__((aligned(64))) shard;

struct uncommitted {
    atomic_bool used; /* a proposal has been accepted since the start */
    shard shards[SHARDS];
};

bool uncommitted_may_exist(const coordinator *c)
{
    return atomic_load(&c->uncommitted->used);
}

static shard *shard_of(const coordinator *c, bytes key)
{
    return &c->uncommitted->shards[hash_fast(key) % SHARDS];
}

static bool may_be_open(const coordinator *c, bytes key)
{
    return uncommitted_may_exist(c) && (!key.p || atomic_load(&shard_of(c, key)->n));
}

/* ---- waiters ---- the lock is held */

typedef struct waiter {
    list link;
    env *env;
    co_event woken;
    bool notified;
} waiter;

static void wake_here(void *arg)
{
    waiter *w = arg;
    w->notified = true;
    co_signal(w->env, &w->woken);
}

static void wake_all(open_partition *p)
{
    for (list *l; (l = list_pop(&p->waiters));) {
        waiter *w = container_of(l, waiter, link);
        env_post(w->env, wake_here, w);
    }
}

/* ---- partitions ---- the lock is held */

static bytes name_of(const uuid *table, bytes key, arena *a)
{
    return arena_join(a, uuid_bytes(table), key);
}

static open_partition *partition_new(shard *u, bytes name)
{
    open_partition *p = xzalloc(sizeof *p + name.n);
    memcpy(p + 1, name.p, name.n);
    p->name = bytes_of(p + 1, name.n);
    p->first_us = INT64_MAX;
    list_init(&p->waiters);
    map_put(&u->partitions, p->name, p);
    atomic_fetch_add(&u->n, 1);
    return p;
}

static bool is_open(const open_partition *p)
{
    return ballot_after(p->accepted, p->decided);
}

/* Wakes the waiters, and frees the partition if nothing is open or being completed. */
static void partition_changed(shard *u, open_partition *p)
{
    wake_all(p);
    if (is_open(p) || p->finishing)
        return;
    must(list_empty(&p->waiters));
    map_del(&u->partitions, p->name);
    atomic_fetch_sub(&u->n, 1);
    must(atomic_load(&u->n) == u->partitions.n);
    free(p);
}

/* ---- updates by the acceptor ---- */

uuid uncommitted_add(coordinator *c, request *rq, const open_proposal *o)
{
    shard *u = shard_of(c, o->key);
    bytes name = name_of(&o->table, o->key, rq->arena);
    if (!uncommitted_may_exist(c))
        atomic_store(&c->uncommitted->used, true);
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    if (!p)
        p = partition_new(u, name);
    uuid before = p->accepted;
    if (!is_open(p))
        p->progress_us = env_mono_us(rq->env);
    if (uuid_unix_us(o->ballot) < p->first_us)
        p->first_us = uuid_unix_us(o->ballot);
    if (ballot_after(o->ballot, before)) {
        p->accepted = o->ballot;
        p->since_us = env_mono_us(rq->env);
    }
    pthread_mutex_unlock(&u->lock);
    return before;
}

void uncommitted_withdraw(coordinator *c, request *rq, const open_proposal *o, uuid before)
{
    shard *u = shard_of(c, o->key);
    bytes name = name_of(&o->table, o->key, rq->arena);
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    if (p && uuid_eq(p->accepted, o->ballot)) {
        p->accepted = before;
        partition_changed(u, p);
    }
    pthread_mutex_unlock(&u->lock);
}

void uncommitted_end(coordinator *c, request *rq, const open_proposal *o)
{
    shard *u = shard_of(c, o->key);
    bytes name = name_of(&o->table, o->key, rq->arena);
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    if (p && ballot_after(o->ballot, p->decided)) {
        p->decided = o->ballot;
        p->progress_us = env_mono_us(rq->env);
        partition_changed(u, p);
    }
    pthread_mutex_unlock(&u->lock);
}

/* Calls fn for each partition, with the lock of its shard. */
static void visit_all(uncommitted *all, void (*fn)(void *arg, const open_partition *p), void *arg)
{
    const map_slot *s;
    for (shard *u = all->shards; u < all->shards + SHARDS; u++) {
        if (!atomic_load(&u->n))
            continue;
        pthread_mutex_lock(&u->lock);
        for (size_t i = 0; (s = map_next(&u->partitions, &i));)
            fn(arg, s->value);
        pthread_mutex_unlock(&u->lock);
    }
}

static void keep_oldest(void *arg, const open_partition *p)
{
    int64_t *oldest_us = arg;
    *oldest_us = p->first_us < *oldest_us ? p->first_us : *oldest_us;
}

int64_t uncommitted_oldest_us(coordinator *c)
{
    int64_t oldest_us = INT64_MAX;
    visit_all(c->uncommitted, keep_oldest, &oldest_us);
    return oldest_us;
}

/* ---- waiting ---- */

/* Queues the waiter if the proposal is still open, and returns whether it is. */
static bool enqueue_if_open(shard *u, bytes name, uuid ballot, waiter *w)
{
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    bool open = p && is_open(p) && ballot_after(ballot, p->decided);
    if (open)
        list_push(&p->waiters, &w->link);
    pthread_mutex_unlock(&u->lock);
    return open;
}

/* Returns false if the waiter was already dequeued; its wake-up is then on the way. */
static bool dequeue_waiter(shard *u, waiter *w)
{
    pthread_mutex_lock(&u->lock);
    bool was_queued = !list_empty(&w->link);
    list_remove(&w->link);
    pthread_mutex_unlock(&u->lock);
    return was_queued;
}

/* A copy of an open proposal. */
typedef struct pending {
    open_proposal proposal;
    bytes name;
    int64_t since_us;
    bool optional; /* wait briefly for its commit, and do not complete it */
} pending;

/* ERR_TIMEOUT: it is still open. */
static int co_fn await_end(shard *u, env *e, const pending *x, int64_t until)
{
    waiter w = {.env = e};
    list_init(&w.link);
    co_event_init(&w.woken);
    while (enqueue_if_open(u, x->name, x->proposal.ballot, &w)) {
        if (co_wait(e, &w.woken, until) < 0 && dequeue_waiter(u, &w))
            return ERR_TIMEOUT;
        while (!w.notified)
            co_wait(e, &w.woken, NO_DEADLINE);
        w.notified = false;
    }
    return 0;
}

/* ---- listing open proposals ---- */

typedef struct pending_list {
    coordinator *c;
    request *rq;
    int64_t deadline;
    unsigned n, timed_out;
    pending *p;
} pending_list;

/* The lock is held. */
static void list_add(pending_list *x, const open_partition *p)
{
    x->p = arena_grow(x->rq->arena, x->p, x->n, sizeof *x->p);
    pending *to = &x->p[x->n++];
    *to = (pending){0};
    to->name = arena_copy(x->rq->arena, p->name);
    to->since_us = p->since_us;
    to->proposal.ballot = p->accepted;
    memcpy(to->proposal.table.b, to->name.p, sizeof to->proposal.table.b);
    to->proposal.key = bytes_of(to->name.p + sizeof to->proposal.table.b,
                                to->name.n - sizeof to->proposal.table.b);
}

static pending_list list_key(coordinator *c, request *rq, const uuid *table, bytes key)
{
    shard *u = shard_of(c, key);
    pending_list x = {.c = c, .rq = rq};
    bytes name = name_of(table, key, rq->arena);
    pthread_mutex_lock(&u->lock);
    const open_partition *p = map_get(&u->partitions, name);
    if (p && is_open(p))
        list_add(&x, p);
    pthread_mutex_unlock(&u->lock);
    return x;
}

typedef struct search {
    pending_list found;
    const uuid *table;
    int64_t min_age_us, max_stall_us;
} search;

static void list_if_sought(void *arg, const open_partition *p)
{
    search *s = arg;
    int64_t now = env_mono_us(s->found.rq->env);
    bool matches = !s->table || !memcmp(p->name.p, s->table->b, sizeof s->table->b);
    if (matches && is_open(p) && now - p->since_us >= s->min_age_us &&
        now - p->progress_us <= s->max_stall_us)
        list_add(&s->found, p);
}

/* Lists the open proposals of a table (NULL: of all tables) that are old enough, and whose
 * partition has not been stalled for longer than max_stall_us. */
static pending_list list_many(coordinator *c, request *rq, const uuid *table, int64_t min_age_us,
                              int64_t max_stall_us)
{
    search s = {{.c = c, .rq = rq}, table, min_age_us, max_stall_us};
    visit_all(c->uncommitted, list_if_sought, &s);
    return s.found;
}

/* ---- completing rounds ---- */

/* Only one coroutine completes a partition's round. The others wait for the outcome. */
static bool claim(shard *u, bytes name)
{
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    bool mine = p && !p->finishing;
    if (mine)
        p->finishing = true;
    pthread_mutex_unlock(&u->lock);
    return mine;
}

static void release_claim(shard *u, bytes name)
{
    pthread_mutex_lock(&u->lock);
    open_partition *p = map_get(&u->partitions, name);
    must(p && p->finishing); /* the claim keeps it in the map */
    p->finishing = false;
    partition_changed(u, p);
    pthread_mutex_unlock(&u->lock);
}

static void co_fn finish(const pending_list *x, const pending *p)
{
    err_info ignored = {0}; /* the caller retries */
    request rq = *x->rq;
    rq.err = &ignored;
    rq.deadline = x->deadline;
    if (!claim(shard_of(x->c, p->proposal.key), p->name))
        return;
    arena scratch; /* the proposal may be large, and this may be repeated */
    arena_init(&scratch, 4096);
    rq.arena = &scratch;
    x->c->hooks->finish_proposal(x->c, &rq, &p->proposal);
    arena_done(&scratch);
    release_claim(shard_of(x->c, p->proposal.key), p->name);
}

static void co_fn resolve_one(void *arg, unsigned i)
{
    pending_list *x = arg;
    const pending *p = &x->p[i];
    env *e = x->rq->env;
    int64_t next = p->since_us + COMMIT_WAIT_US;
    if (p->optional) {
        await_end(shard_of(x->c, p->proposal.key), e, p, next);
        return;
    }
    if (SURPRISE("a replica completes a proposal without waiting for its commit"))
        next = p->since_us;
    while (await_end(shard_of(x->c, p->proposal.key), e, p,
                     next < x->deadline ? next : x->deadline) < 0) {
        if (env_mono_us(e) >= x->deadline || messaging_is_stopped(x->c->messaging, e)) {
            REACHED("an open proposal cannot be completed in time");
            x->timed_out++;
            return;
        }
        finish(x, p);
        next = env_mono_us(e) + RETRY_US;
    }
}

static void co_fn resolve_all(pending_list *x)
{
    x->deadline = coordinator_client_deadline(x->rq, x->c->timeouts.read_us);
    if (x->n)
        TRACE(x->rq, "Waiting for %u accepted proposals to be committed", x->n);
    env_each(x->rq->env, x->n, CONCURRENCY, resolve_one, x);
}

static int co_fn resolve_listed(pending_list *x)
{
    if (x->n)
        resolve_all(x);
    return x->timed_out ? err_set(x->rq->err, ERR_TIMEOUT,
                                  "an in-progress lightweight transaction could not be completed")
                        : 0;
}

/* Marks the proposals that a read at this consistency level need not see. */
static void mark_optional(pending_list *x, consistency cl)
{
    const ring *r = current_ring(x->c, x->rq->env);
    const char *dc = r->endpoints[r->local].dc;
    for (unsigned i = 0; i < x->n; i++) {
        const replication *rep;
        const open_proposal *p = &x->p[i].proposal;
        const table *t = schema_table_by_id(current_schema(x->c, x->rq->env), &p->table);
        consistency serial = ballot_is_local(p->ballot) ? CL_LOCAL_SERIAL : CL_SERIAL;
        x->p[i].optional = t && ring_find_replication(r, t->in, &rep, NULL) == 0 &&
                           !plan_meets(rep, cl, serial, dc);
    }
}

int co_fn uncommitted_resolve(coordinator *c, request *rq, const uuid *table, bytes key,
                              consistency cl)
{
    if (!may_be_open(c, key))
        return 0;
    pending_list x =
        key.p ? list_key(c, rq, table, key) : list_many(c, rq, table, INT64_MIN, INT64_MAX);
    if (cl != CL_ANY)
        mark_optional(&x, cl);
    return resolve_listed(&x);
}

int co_fn uncommitted_resolve_recent(coordinator *c, request *rq, const uuid *table)
{
    pending_list x = list_many(c, rq, table, INT64_MIN, RECENT_US);
    return resolve_listed(&x);
}

void co_fn uncommitted_await(coordinator *c, request *rq, const uuid *table, bytes key)
{
    if (!may_be_open(c, key))
        return;
    pending_list x = list_key(c, rq, table, key);
    if (x.n)
        await_end(shard_of(c, key), rq->env, x.p, x.p->since_us + COMMIT_WAIT_US);
}

/* ---- life cycle ---- */

static void co_fn resolve_abandoned(void *arg)
{
    coordinator *c = arg;
    arena a;
    err_info ignored;
    arena_init(&a, 4096);
    pending_list x = list_many(c, REQUEST(c->home, &a, &ignored), NULL, ABANDONED_US, INT64_MAX);
    resolve_listed(&x);
    arena_done(&a);
}

void uncommitted_start(coordinator *c)
{
    background_every(&c->tasks, SEARCH_US, resolve_abandoned, c);
}

uncommitted *uncommitted_new(void)
{
    uncommitted *all = xzalloc_apart(sizeof *all);
    for (unsigned i = 0; i < SHARDS; i++)
        pthread_mutex_init(&all->shards[i].lock, NULL);
    return all;
}

uncommitted *uncommitted_free(uncommitted *all)
{
    const map_slot *s;
    for (shard *u = all->shards; u < all->shards + SHARDS; u++) {
        for (size_t i = 0; (s = map_next(&u->partitions, &i));)
            free(s->value);
        map_done(&u->partitions);
        pthread_mutex_destroy(&u->lock);
    }
    free(all);
    return NULL;
}
