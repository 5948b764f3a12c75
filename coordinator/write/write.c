/* The path of a write without a condition. It passes three stages, each of which calls only
 * downward (docs/internals/life-of-a-write.md):
 *
 *     admit/      checks sizes, constraints and rate limits.
 *     order/      orders it among other writes: by timestamp, at a counter's leader, or by Paxos.
 *     replicate/  sends it to the replicas.
 */
#include "base/must.h"
#include "coordinator/admit/admit.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/order/counter.h"
#include "coordinator/order/plain.h"
#include "coordinator/order/transaction/transaction.h"
#include "coordinator/request/stats.h"

static bool changes_transactional(const schema *s, const write_request *w)
{
    for (size_t i = 0; i < w->n; i++) {
        const table *t = schema_table_by_id(s, &w->mutations[i]->table);
        if (t && table_is_transactional(t))
            return true;
    }
    return false;
}

/* For a write that was admitted, and is not a transaction. */
static inline int co_fn order_and_count(coordinator *c, request *rq, const write_request *w,
                                        int64_t start_ns)
{
    int r = w->kind == WRITE_COUNTER ? counter_write(c, rq, w) : plain_write(c, rq, w, NULL);
    latency_add_write(c, rq, w, start_ns);
    return r;
}

int co_fn coordinate_write(coordinator *c, request *rq, const write_request *w)
{
    must_be(c, COORDINATOR_MAGIC);
    must(rq->env && rq->arena && rq->err);
    must(!w->n || (w->mutations && w->keyspaces));
    if (__builtin_expect(c->has_transactional, 0) &&
        changes_transactional(current_schema(c, rq->env), w))
        return transaction_write(c, rq, w); /* which admits it under its own limits */
    int64_t start_ns = env_tick_ns(rq->env);
    int r = admit_write(c, rq, w);
    return r < 0 ? r : order_and_count(c, rq, w, start_ns);
}

int co_fn coordinate_load(coordinator *c, request *rq, const write_request *w)
{
    int64_t start_ns = env_tick_ns(rq->env);
    int r = admit_load(c, rq, w);
    return r < 0 ? r : order_and_count(c, rq, w, start_ns);
}
