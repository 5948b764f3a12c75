/* speculation.c: see speculation.h. */
#include "coordinator/read/speculation.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/cluster/versions.h"
#include "model/schema/options/retry_policy.h"

enum { REFRESH_US = 1000000, DECAY_US = 60000000 };

/* One worker's read latencies for a table. */
typedef struct table_latency {
    uuid table;
    int64_t wait_us; /* recomputed at refresh_us, which also picks up ALTER TABLE */
    int64_t refresh_us, decay_us;
    estimated_histogram took_us; /* halved periodically, so that recent samples count most */
} table_latency;

typedef struct speculation {
    pthread_mutex_t lock;
    map retries;     /* under the lock */
    map latencies[]; /* by worker */
} speculation;

static void latency_decay(table_latency *p)
{
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        p->took_us.counts[i] /= 2;
}

static void latency_refresh(table_latency *p, const schema *s, int64_t now)
{
    const table *t = schema_table_by_id(s, &p->table);
    retry_policy policy;
    if (t && retry_policy_parse(t->options.speculative_retry, &policy))
        p->wait_us = retry_policy_wait_us(&policy, &p->took_us);
    p->refresh_us = now + REFRESH_US;
    if (now < p->decay_us)
        return;
    latency_decay(p);
    p->decay_us = now + DECAY_US;
}

static table_latency *latency_of(coordinator *c, const env *e, const uuid *table)
{
    map *latencies = &c->speculation->latencies[e->worker];
    table_latency *p = map_get(latencies, bytes_of(table->b, sizeof table->b));
    if (p)
        return p;
    p = xzalloc(sizeof *p);
    p->table = *table;
    p->wait_us = INT64_MAX;
    map_put(latencies, bytes_of(p->table.b, sizeof p->table.b), p);
    return p;
}

int64_t speculation_wait_us(coordinator *c, env *e, const uuid *table, int64_t lost_us)
{
    table_latency *p = latency_of(c, e, table);
    int64_t now = env_mono_us(e);
    if (now >= p->refresh_us)
        latency_refresh(p, current_schema(c, e), now);
    return p->wait_us < lost_us ? p->wait_us : lost_us;
}

void speculation_record(coordinator *c, env *e, const uuid *table, int64_t us)
{
    table_latency *p = latency_of(c, e, table);
    estimated_histogram_add(&p->took_us, us > 0 ? (uint64_t)us : 1);
}

/* ---- counting retries ---- */

typedef struct retry_count {
    uuid table;
    uint64_t n;
} retry_count;

void speculation_count(coordinator *c, const uuid *table)
{
    pthread_mutex_lock(&c->speculation->lock);
    retry_count *x = map_get(&c->speculation->retries, bytes_of(table->b, sizeof table->b));
    if (!x) {
        x = xzalloc(sizeof *x);
        x->table = *table;
        map_put(&c->speculation->retries, bytes_of(x->table.b, sizeof x->table.b), x);
    }
    x->n++;
    pthread_mutex_unlock(&c->speculation->lock);
}

uint64_t coordinator_speculative_retries(coordinator *c, const uuid *table)
{
    pthread_mutex_lock(&c->speculation->lock);
    const retry_count *x = map_get(&c->speculation->retries, bytes_of(table->b, sizeof table->b));
    uint64_t n = x ? x->n : 0;
    pthread_mutex_unlock(&c->speculation->lock);
    return n;
}

/* ---- life cycle ---- */

static void forget_dropped(map *m, const schema *now)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(m, &i));)
        if (!schema_table_by_id(now, s->value)) /* each value starts with its table id */
            free(map_del(m, s->key));
}

void speculation_forget_dropped(coordinator *c, const env *e)
{
    forget_dropped(&c->speculation->latencies[e->worker], current_schema(c, e));
    pthread_mutex_lock(&c->speculation->lock);
    forget_dropped(&c->speculation->retries, current_schema(c, e));
    pthread_mutex_unlock(&c->speculation->lock);
}

static void free_all(map *of)
{
    const map_slot *s;
    for (size_t i = 0; (s = map_next(of, &i));)
        free(s->value);
    map_done(of);
}

speculation *speculation_new(const env *home)
{
    speculation *s = xzalloc_apart(sizeof *s + home->workers * sizeof *s->latencies);
    pthread_mutex_init(&s->lock, NULL);
    return s;
}

speculation *speculation_free(speculation *s, const env *home)
{
    for (unsigned i = 0; i < home->workers; i++)
        free_all(&s->latencies[i]);
    free_all(&s->retries);
    pthread_mutex_destroy(&s->lock);
    free(s);
    return NULL;
}
