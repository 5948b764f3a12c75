/* speculation.c: see speculation.h. */
#include "coordinator/request/speculation.h"

#include "base/alloc.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/request/stats.h"
#include "model/schema/options/retry_policy.h"

enum { REFRESH_US = 1000000, DECAY_US = 60000000 };

/* One worker's read latencies for a table. */
typedef struct table_latency {
    int64_t wait_us; /* recomputed at refresh_us, which also picks up ALTER TABLE */
    int64_t refresh_us, decay_us;
    estimated_histogram took_us; /* halved periodically, so that recent samples count most */
} table_latency;

static void latency_decay(table_latency *p)
{
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        p->took_us.counts[i] /= 2;
}

static void latency_refresh(table_latency *p, const table *t, int64_t now)
{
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
    table_latency **p = request_stats_speculation(c, e, table);
    if (!*p) {
        *p = xzalloc(sizeof **p);
        (*p)->wait_us = INT64_MAX;
    }
    return *p;
}

int64_t speculation_wait_us(coordinator *c, env *e, const uuid *table, int64_t lost_us)
{
    table_latency *p = latency_of(c, e, table);
    int64_t now = env_mono_us(e);
    if (now >= p->refresh_us)
        latency_refresh(p, schema_table_by_id(current_schema(c, e), table), now);
    return p->wait_us < lost_us ? p->wait_us : lost_us;
}

void speculation_record(coordinator *c, env *e, const uuid *table, int64_t us)
{
    table_latency *p = latency_of(c, e, table);
    estimated_histogram_add(&p->took_us, us > 0 ? (uint64_t)us : 1);
}
