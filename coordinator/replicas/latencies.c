/* latencies.c: one record for each table, in which each worker has histograms of its own. Each
 * remembers those that it has met, so that only its first request of a table takes the lock; the
 * one that it met last costs no search. */
#include "coordinator/replicas/latencies.h"

#include <stdlib.h>

#include "base/alloc.h"

typedef struct table_latencies {
    uuid table;
    unsigned refs; /* c->lock, as the next: one for each map that it is in */
    unsigned workers;
    estimated_histogram *us[]; /* [worker], of each kind of request; NULL: it has not met it */
} table_latencies;

static table_latencies *record_in(const map *m, const uuid *table)
{
    return map_get(m, bytes_of(table->b, sizeof table->b));
}

static void put_record(map *m, table_latencies *r)
{
    map_put(m, bytes_of(r->table.b, sizeof r->table.b), r);
    r->refs++;
}

static void record_free(table_latencies *r)
{
    for (unsigned i = 0; i < r->workers; i++)
        free(r->us[i]);
    free(r);
}

static table_latencies *meet(coordinator *c, unsigned worker, const uuid *table)
{
    coordinator_worker *w = &c->workers[worker];
    pthread_mutex_lock(&c->lock);
    table_latencies *r = record_in(&c->latencies, table);
    if (!r) {
        r = xzalloc(sizeof *r + c->home->workers * sizeof *r->us);
        r->table = *table;
        r->workers = c->home->workers;
        put_record(&c->latencies, r);
    }
    if (!r->us[worker])
        r->us[worker] = xzalloc_apart(REQUEST_KINDS * sizeof *r->us[worker]);
    put_record(&w->latencies, r);
    pthread_mutex_unlock(&c->lock);
    return r;
}

static table_latencies *record_of(coordinator *c, unsigned worker, const uuid *table)
{
    coordinator_worker *w = &c->workers[worker];
    if (!w->latest || !uuid_eq(w->latest->table, *table)) {
        w->latest = record_in(&w->latencies, table);
        if (!w->latest)
            w->latest = meet(c, worker, table);
    }
    return w->latest;
}

void latency_add_of_table(coordinator *c, const env *e, const uuid *table, request_kind kind,
                          int64_t us)
{
    const table_latencies *r = record_of(c, e->worker, table);
    estimated_histogram_add(&r->us[e->worker][kind], (uint64_t)us);
}

void latency_add(coordinator *c, const env *e, request_kind kind, int64_t us)
{
    coordinator_worker *w = &c->workers[e->worker];
    tally_add(&w->took_sum_us[kind], us);
    estimated_histogram_add(&w->took_us[kind], (uint64_t)us);
}

uint64_t coordinator_latency_sum_us(coordinator *c, request_kind kind)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < c->home->workers; i++)
        sum += c->workers[i].took_sum_us[kind];
    return sum;
}

void coordinator_get_latencies(coordinator *c, request_kind kind, estimated_histogram *ret)
{
    *ret = (estimated_histogram){0};
    for (unsigned i = 0; i < c->home->workers; i++)
        estimated_histogram_merge(ret, &c->workers[i].took_us[kind]);
}

void coordinator_get_table_latencies(coordinator *c, const uuid *table, request_kind kind,
                                     estimated_histogram *ret)
{
    *ret = (estimated_histogram){0};
    pthread_mutex_lock(&c->lock);
    const table_latencies *r = record_in(&c->latencies, table);
    for (unsigned i = 0; r && i < r->workers; i++)
        if (r->us[i])
            estimated_histogram_merge(ret, &r->us[i][kind]);
    pthread_mutex_unlock(&c->lock);
}

/* ---- life ---- */

/* now: NULL: of no table is anything kept. */
static void forget(map *m, const schema *now)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(m, &i));) {
        table_latencies *r = s->value;
        if (now && schema_table_by_id(now, &r->table))
            continue;
        map_del(m, s->key);
        if (--r->refs == 0)
            record_free(r);
    }
}

void latencies_follow(coordinator *c, coordinator_worker *w)
{
    pthread_mutex_lock(&c->lock);
    w->latest = NULL;
    forget(&w->latencies, w->schema);
    forget(&c->latencies, c->newest);
    pthread_mutex_unlock(&c->lock);
}

void latencies_done(coordinator *c, map *of)
{
    pthread_mutex_lock(&c->lock);
    forget(of, NULL);
    pthread_mutex_unlock(&c->lock);
    map_done(of);
}
