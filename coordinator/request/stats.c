/* Each table has one record, with histograms for each worker. A worker caches the records that it
 * has used, so only its first request to a table takes the lock. */
#include "coordinator/request/stats.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/tally.h"
#include "coordinator/cluster/versions.h"

typedef struct table_worker {
    estimated_histogram us[REQUEST_KINDS];
    struct table_latency *speculation;
} table_worker;

typedef struct table_statistics {
    uuid table;
    unsigned refs; /* under the lock, like `by_worker`: one for each map that has it */
    unsigned workers;
    _Atomic uint64_t slow_queries, speculative_retries, repair_jobs[REPAIR_JOB_EVENTS];
    atomic_uint scans_without_digests;
    table_worker *by_worker[]; /* NULL: the worker has not used it */
} table_statistics;

typedef struct worker_stats {
    table_statistics *latest; /* saves the search in `tables` */
    map tables;
    estimated_histogram took_us[REQUEST_KINDS];
    tally took_sum_us[REQUEST_KINDS];
    tally failures[REQUEST_KINDS][FAILURE_CAUSES];
    tally transactions[TRANSACTION_EVENTS];
} __attribute__((aligned(64))) worker_stats;

typedef struct request_stats {
    _Atomic uint64_t read_repairs;
    pthread_mutex_t lock;
    map tables; /* under the lock */
    worker_stats workers[];
} request_stats;

static table_statistics *record_in(const map *m, const uuid *table)
{
    return map_get(m, bytes_of(table->b, sizeof table->b));
}

static void put_record(map *m, table_statistics *r)
{
    map_put(m, bytes_of(r->table.b, sizeof r->table.b), r);
    r->refs++;
}

static void record_free(table_statistics *r)
{
    for (unsigned i = 0; i < r->workers; i++) {
        if (r->by_worker[i])
            free(r->by_worker[i]->speculation);
        free(r->by_worker[i]);
    }
    free(r);
}

static table_statistics *register_table(coordinator *c, unsigned worker, const uuid *table)
{
    worker_stats *w = &c->stats->workers[worker];
    pthread_mutex_lock(&c->stats->lock);
    table_statistics *r = record_in(&c->stats->tables, table);
    if (!r) {
        r = xzalloc(sizeof *r + c->home->workers * sizeof *r->by_worker);
        r->table = *table;
        r->workers = c->home->workers;
        put_record(&c->stats->tables, r);
    }
    if (!r->by_worker[worker])
        r->by_worker[worker] = xzalloc_apart(sizeof(table_worker));
    put_record(&w->tables, r);
    pthread_mutex_unlock(&c->stats->lock);
    return r;
}

static table_statistics *record_of(coordinator *c, unsigned worker, const uuid *table)
{
    worker_stats *w = &c->stats->workers[worker];
    if (!w->latest || !uuid_eq(w->latest->table, *table)) {
        w->latest = record_in(&w->tables, table);
        if (!w->latest)
            w->latest = register_table(c, worker, table);
    }
    return w->latest;
}

void latency_add_of_table(coordinator *c, const env *e, const uuid *table, request_kind kind,
                          int64_t us)
{
    const table_statistics *r = record_of(c, e->worker, table);
    estimated_histogram_add(&r->by_worker[e->worker]->us[kind], (uint64_t)us);
}

void latency_add(coordinator *c, const env *e, request_kind kind, int64_t us)
{
    worker_stats *w = &c->stats->workers[e->worker];
    tally_add(&w->took_sum_us[kind], us);
    estimated_histogram_add(&w->took_us[kind], (uint64_t)us);
}

uint64_t coordinator_latency_sum_us(coordinator *c, request_kind kind)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < c->home->workers; i++)
        sum += c->stats->workers[i].took_sum_us[kind];
    return sum;
}

/* Counts a failed operation by its cause. Ignores the errors that the request itself causes, and
 * refusals under overload. */
void request_stats_count_failure(coordinator *c, const env *e, request_kind kind, int code)
{
    tally *by_cause = c->stats->workers[e->worker].failures[kind];
    if (code == ERR_READ_TIMEOUT || code == ERR_WRITE_TIMEOUT)
        tally_add(&by_cause[CAUSE_TIMEOUT], 1);
    else if (code == ERR_UNAVAILABLE)
        tally_add(&by_cause[CAUSE_UNAVAILABLE], 1);
    else if (code == ERR_READ_FAILURE || code == ERR_WRITE_FAILURE)
        tally_add(&by_cause[CAUSE_REPLICA_FAILURE], 1);
}

uint64_t coordinator_failures(const coordinator *c, request_kind kind, failure_cause cause)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < c->home->workers; i++)
        sum += c->stats->workers[i].failures[kind][cause];
    return sum;
}

void coordinator_get_latencies(coordinator *c, request_kind kind, estimated_histogram *ret)
{
    *ret = (estimated_histogram){0};
    for (unsigned i = 0; i < c->home->workers; i++)
        estimated_histogram_merge(ret, &c->stats->workers[i].took_us[kind]);
}

void coordinator_get_table_latencies(coordinator *c, const uuid *table, request_kind kind,
                                     estimated_histogram *ret)
{
    *ret = (estimated_histogram){0};
    pthread_mutex_lock(&c->stats->lock);
    const table_statistics *r = record_in(&c->stats->tables, table);
    for (unsigned i = 0; r && i < r->workers; i++)
        if (r->by_worker[i])
            estimated_histogram_merge(ret, &r->by_worker[i]->us[kind]);
    pthread_mutex_unlock(&c->stats->lock);
}

void coordinator_count_slow_query(coordinator *c, const env *e, const uuid *table)
{
    record_of(c, e->worker, table)->slow_queries++;
}

uint64_t coordinator_slow_queries(coordinator *c, const uuid *table)
{
    pthread_mutex_lock(&c->stats->lock);
    const table_statistics *r = record_in(&c->stats->tables, table);
    uint64_t n = r ? r->slow_queries : 0;
    pthread_mutex_unlock(&c->stats->lock);
    return n;
}

void request_stats_count_speculation(coordinator *c, const env *e, const uuid *table)
{
    record_of(c, e->worker, table)->speculative_retries++;
}

uint64_t coordinator_speculative_retries(coordinator *c, const uuid *table)
{
    pthread_mutex_lock(&c->stats->lock);
    const table_statistics *r = record_in(&c->stats->tables, table);
    uint64_t n = r ? r->speculative_retries : 0;
    pthread_mutex_unlock(&c->stats->lock);
    return n;
}

/* Counts an event of a table's repair job. Repairs run on the coordinator's home worker. */
void request_stats_count_repair_job(coordinator *c, const uuid *table, repair_job_event event)
{
    record_of(c, c->home->worker, table)->repair_jobs[event]++;
}

/* Returns how often the event has occurred in the table's repair jobs. A table without a record has
 * had no job. */
uint64_t coordinator_repair_jobs(coordinator *c, const uuid *table, repair_job_event event)
{
    pthread_mutex_lock(&c->stats->lock);
    const table_statistics *r = record_in(&c->stats->tables, table);
    uint64_t n = r ? r->repair_jobs[event] : 0;
    pthread_mutex_unlock(&c->stats->lock);
    return n;
}

struct table_latency **request_stats_speculation(coordinator *c, const env *e, const uuid *table)
{
    return &record_of(c, e->worker, table)->by_worker[e->worker]->speculation;
}

atomic_uint *request_stats_scans_without_digests(coordinator *c, const env *e, const uuid *table)
{
    return &record_of(c, e->worker, table)->scans_without_digests;
}

void request_stats_count_read_repair(coordinator *c)
{
    atomic_fetch_add_explicit(&c->stats->read_repairs, 1, memory_order_relaxed);
}

void request_stats_count_transaction(coordinator *c, const env *e, transaction_event event)
{
    tally_add(&c->stats->workers[e->worker].transactions[event], 1);
}

uint64_t coordinator_transactions(const coordinator *c, transaction_event event)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < c->home->workers; i++)
        sum += c->stats->workers[i].transactions[event];
    return sum;
}

uint64_t coordinator_blocking_repairs(const coordinator *c)
{
    return atomic_load_explicit(&c->stats->read_repairs, memory_order_relaxed);
}

/* ---- life cycle ---- */

/* Releases the records of the tables that the schema lacks; NULL: of all. */
static void release_dropped(map *m, const schema *now)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(m, &i));) {
        table_statistics *r = s->value;
        if (now && schema_table_by_id(now, &r->table))
            continue;
        map_del(m, s->key);
        if (--r->refs == 0)
            record_free(r);
    }
}

void request_stats_forget_dropped(coordinator *c, const env *e)
{
    worker_stats *w = &c->stats->workers[e->worker];
    schema *newest = coordinator_newest_schema(c);
    pthread_mutex_lock(&c->stats->lock);
    w->latest = NULL;
    release_dropped(&w->tables, current_schema(c, e));
    release_dropped(&c->stats->tables, newest);
    pthread_mutex_unlock(&c->stats->lock);
    schema_unref(newest);
}

request_stats *request_stats_new(const env *home)
{
    request_stats *s = xzalloc_apart(sizeof *s + home->workers * sizeof *s->workers);
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

request_stats *request_stats_free(request_stats *s, const env *home)
{
    for (unsigned i = 0; i < home->workers; i++) {
        release_dropped(&s->workers[i].tables, NULL);
        map_done(&s->workers[i].tables);
    }
    release_dropped(&s->tables, NULL);
    map_done(&s->tables);
    pthread_mutex_destroy(&s->lock);
    free(s);
    return NULL;
}
