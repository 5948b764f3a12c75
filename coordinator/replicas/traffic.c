#include "coordinator/replicas/traffic.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/short_mutex.h"
#include "coordinator/cluster/versions.h"

enum { RECENT_KINDS = TRAFFIC_CONTENTIONS + 1 };

typedef struct table_traffic {
    uuid table;
    recent_counts of[RECENT_KINDS];
} table_traffic;

typedef struct worker_samplers {
    event_sampler requests, responses;
} __attribute__((aligned(64))) worker_samplers;

typedef struct traffic {
    pthread_mutex_t lock; /* guards all but the samplers, and changes of c->profiling */
    map tables;
    recent_counts requests; /* under one key */
    recent_counts replicas;
    traffic_profile profile;
    top_counts profiled[TRAFFIC_KINDS]; /* by table id and partition key */
    buf key;                            /* scratch for such a key */
    worker_samplers workers[];
} traffic;

/* ---- counting ---- */

static table_traffic *traffic_of(traffic *t, const uuid *table)
{
    table_traffic *of = map_get(&t->tables, uuid_bytes(table));
    if (!of) {
        of = xzalloc(sizeof *of);
        of->table = *table;
        map_put(&t->tables, uuid_bytes(&of->table), of);
    }
    return of;
}

typedef struct partition_events {
    traffic_kind kind;
    const uuid *table;
    bytes key;
    event_sum sum;
} partition_events;

static void add_recent(coordinator *c, const request *rq, const partition_events *x)
{
    const table *of = rq->client ? schema_table_by_id(current_schema(c, rq->env), x->table) : NULL;
    if (!of || (*of->keyspace == 's' && keyspace_is_system(of->keyspace)))
        return;
    traffic *t = c->traffic;
    int64_t now_us = env_mono_us(rq->env);
    pthread_mutex_lock(&t->lock);
    recent_counts_add(&traffic_of(t, x->table)->of[x->kind], now_us, x->key, x->sum);
    if (x->kind == TRAFFIC_READS || x->kind == TRAFFIC_WRITES)
        recent_counts_add(&t->requests, now_us, BYTES_EMPTY, x->sum);
    pthread_mutex_unlock(&t->lock);
}

static bool is_profiling(const coordinator *c)
{
    return __builtin_expect(atomic_load_explicit(&c->profiling, memory_order_relaxed), 0);
}

static void add_profiled(coordinator *c, traffic_kind kind, const uuid *table, bytes key,
                         uint64_t amount)
{
    traffic *t = c->traffic;
    if (!is_profiling(c))
        return;
    pthread_mutex_lock(&t->lock);
    bool of_table = uuid_eq(t->profile.table, (uuid){0}) || uuid_eq(t->profile.table, *table);
    if (of_table && t->profile.kinds & 1u << kind) {
        t->key.n = 0;
        buf_bytes(&t->key, uuid_bytes(table));
        buf_bytes(&t->key, key);
        if (kind == TRAFFIC_WRITE_SIZE || kind == TRAFFIC_READ_TIME)
            top_counts_raise(&t->profiled[kind], buf_view(&t->key), amount);
        else
            top_counts_add(&t->profiled[kind], buf_view(&t->key), amount);
    }
    pthread_mutex_unlock(&t->lock);
}

/* A profile counts the event once, even if it was sampled just before the profile began. */
static void add_event(coordinator *c, const request *rq, const partition_events *x)
{
    add_recent(c, rq, x);
    add_profiled(c, x->kind, x->table, x->key, 1);
}

__attribute__((noinline)) static uint64_t take_sample(event_sampler *s, env *e)
{
    return sampler_take(s, env_mono_us(e));
}

uint64_t traffic_sample(coordinator *c, const request *rq)
{
    event_sampler *s = &c->traffic->workers[rq->env->worker].requests;
    if (is_profiling(c))
        return 1;
    return rq->client && sampler_is_due(s) ? take_sample(s, rq->env) : 0;
}

__attribute__((noinline)) void traffic_add_write(coordinator *c, const request *rq, uint64_t weight,
                                                 const mutation *m)
{
    add_event(c, rq, &(partition_events){TRAFFIC_WRITES, &m->table, m->key, {weight, weight}});
    if (is_profiling(c))
        add_profiled(c, TRAFFIC_WRITE_SIZE, &m->table, m->key, mutation_size(m));
}

__attribute__((noinline)) void traffic_add_read(coordinator *c, const request *rq, uint64_t weight,
                                                const read_command *cmd, int64_t took_us)
{
    if (cmd->key.p)
        add_event(c, rq,
                  &(partition_events){TRAFFIC_READS, &cmd->table, cmd->key, {weight, weight}});
    add_profiled(c, TRAFFIC_READ_TIME, &cmd->table, cmd->key, (uint64_t)took_us);
}

void traffic_count_refused(coordinator *c, const request *rq, traffic_kind kind, const uuid *table,
                           bytes key)
{
    uint64_t weight = traffic_sample(c, rq);
    if (weight)
        add_recent(c, rq, &(partition_events){kind, table, key, {weight, weight}});
}

void traffic_count_tombstones(coordinator *c, const request *rq, const read_command *cmd,
                              uint32_t tombstones)
{
    bytes key = cmd->key.p ? cmd->key : BYTES_EMPTY;
    add_recent(c, rq,
               &(partition_events){TRAFFIC_TOMBSTONE_READS, &cmd->table, key, {1, tombstones}});
}

void traffic_count_contention(coordinator *c, const request *rq, const uuid *table, bytes key)
{
    add_event(c, rq, &(partition_events){TRAFFIC_CONTENTIONS, table, key, {1, 1}});
}

void traffic_count_response(coordinator *c, env *e, const ring *r, uint16_t endpoint,
                            int64_t asked_us)
{
    traffic *t = c->traffic;
    event_sampler *s = &t->workers[e->worker].responses;
    if (endpoint == r->local || !sampler_is_due(s))
        return;
    int64_t now_us = env_mono_us(e);
    uint64_t n = sampler_take(s, now_us);
    if (strcmp(r->endpoints[endpoint].dc, r->endpoints[r->local].dc) != 0)
        return;
    pthread_mutex_lock(&t->lock);
    recent_counts_add(&t->replicas, now_us, bytes_str(r->endpoints[endpoint].address),
                      (event_sum){n, n * (uint64_t)(now_us - asked_us)});
    pthread_mutex_unlock(&t->lock);
}

/* ---- the recent counts ---- */

recent_ranking traffic_rank_partitions(coordinator *c, env *e, const uuid *table, traffic_kind kind,
                                       arena *a)
{
    pthread_mutex_lock(&c->traffic->lock);
    table_traffic *of = map_get(&c->traffic->tables, uuid_bytes(table));
    recent_ranking r =
        of ? recent_counts_rank(&of->of[kind], env_mono_us(e), a) : (recent_ranking){0};
    pthread_mutex_unlock(&c->traffic->lock);
    return r;
}

static recent_ranking rank(traffic *t, recent_counts *counts, env *e, arena *a)
{
    pthread_mutex_lock(&t->lock);
    recent_ranking r = recent_counts_rank(counts, env_mono_us(e), a);
    pthread_mutex_unlock(&t->lock);
    return r;
}

recent_ranking traffic_rank_replicas(coordinator *c, env *e, arena *a)
{
    return rank(c->traffic, &c->traffic->replicas, e, a);
}

uint64_t traffic_requests(coordinator *c, env *e)
{
    arena a;
    arena_init(&a, 1024);
    recent_ranking r = rank(c->traffic, &c->traffic->requests, e, &a);
    arena_done(&a);
    return window_total(&r.all).count;
}

/* ---- profiles ---- */

int traffic_profile_begin(coordinator *c, const traffic_profile *what, err_info *err)
{
    traffic *t = c->traffic;
    pthread_mutex_lock(&t->lock);
    bool busy = atomic_exchange(&c->profiling, true);
    if (!busy) {
        t->profile = *what;
        for (traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++)
            top_counts_init(&t->profiled[kind], what->capacity);
    }
    pthread_mutex_unlock(&t->lock);
    return busy ? err_set(err, ERR_EXISTS, "Sampling already in progress") : 0;
}

void traffic_profile_end(coordinator *c, top_counts ret[TRAFFIC_KINDS])
{
    traffic *t = c->traffic;
    pthread_mutex_lock(&t->lock);
    c->profiling = false;
    t->profile.kinds = 0;
    memcpy(ret, t->profiled, sizeof t->profiled);
    pthread_mutex_unlock(&t->lock);
    for (traffic_kind kind = 0; kind < TRAFFIC_KINDS; kind++)
        top_counts_sort(&ret[kind]);
}

uuid traffic_profile_partition(const top_count *count, bytes *ret_key)
{
    reader r = reader_of(count->key);
    uuid table = rd_uuid(&r);
    *ret_key = rd_left(&r) ? rd_take(&r, rd_left(&r)) : BYTES_NULL;
    return table;
}

/* ---- life cycle ---- */

/* Frees the records of the tables that the schema lacks; NULL: of all. */
static void release_dropped(traffic *t, const schema *now)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(&t->tables, &i));) {
        table_traffic *of = s->value;
        if (now && schema_table_by_id(now, &of->table))
            continue;
        map_del(&t->tables, s->key);
        for (unsigned kind = 0; kind < RECENT_KINDS; kind++)
            recent_counts_done(&of->of[kind]);
        free(of);
    }
}

void traffic_forget_dropped(coordinator *c)
{
    schema *newest = coordinator_newest_schema(c);
    pthread_mutex_lock(&c->traffic->lock);
    release_dropped(c->traffic, newest);
    pthread_mutex_unlock(&c->traffic->lock);
    schema_unref(newest);
}

traffic *traffic_new(const env *home)
{
    traffic *t = xzalloc_apart(sizeof *t + home->workers * sizeof *t->workers);
    short_mutex_init(&t->lock);
    return t;
}

void traffic_free(traffic *t)
{
    release_dropped(t, NULL);
    map_done(&t->tables);
    recent_counts_done(&t->requests);
    recent_counts_done(&t->replicas);
    buf_done(&t->key);
    pthread_mutex_destroy(&t->lock);
    free(t);
}
