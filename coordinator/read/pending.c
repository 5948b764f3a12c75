#include "coordinator/read/pending.h"

#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "model/read/repair.h"
#include "runtime/rare_path.h"

/* A quorum suffices also for ALL, so that such a read does not depend on every pending replica. */
static replica_set find_other(request *rq, const replica_plan *plan, bytes key)
{
    uint8_t room[TOKEN_FIXED_MAX];
    replica_plan p = *plan;
    if (p.cl == CL_ALL || p.cl == CL_TWO || p.cl == CL_THREE)
        p.cl = CL_QUORUM;
    return plan_other_replicas(&p, token_of(p.ring->partitioner, key, room), rq->arena);
}

void pending_prefer_staying(request *rq, const replicated_read *q, uint16_t *order, unsigned n)
{
    if (!q->command->key.p)
        return;
    const replica_set other = find_other(rq, &q->plan, q->command->key);
    int8_t merit[RING_NODES_MAX];
    for (unsigned i = 0; i < n; i++)
        merit[order[i]] = replicas_contain(other.list, other.n, order[i]) ? 1 : -1;
    plan_prefer(q->plan.ring, merit, order, n);
}

/* One partition of a result, and the replicas that are known to have it. */
typedef struct spread {
    coordinator *c;
    request *rq;
    const answered_read *of;
    replica_set other;
    uint16_t *have;
    unsigned n;
} spread;

static bool is_enough(const spread *x)
{
    unsigned counted;
    return plan_set_enough(&x->of->read->plan, &x->other, x->have, x->n, &counted);
}

/* Whether every quorum of the other placement includes a replica that has the partition. */
static bool meets_every_quorum(const spread *x)
{
    uint16_t *lack = arena_array(x->rq->arena, uint16_t, x->other.n);
    unsigned n = 0, counted;
    for (const uint16_t *e = x->other.list; e < x->other.list + x->other.n; e++)
        if (!replicas_contain(x->have, x->n, *e))
            lack[n++] = *e;
    return !plan_set_enough(&x->of->read->plan, &x->other, lack, n, &counted);
}

/* Returns the deadline for an optional wait: a twentieth of the read's remaining time. */
static int64_t brief_deadline(const spread *x)
{
    const int64_t now_us = env_mono_us(x->rq->env);
    return now_us + (x->of->deadline - now_us) / 20;
}

/* Sends the request to the live replicas that may lack the partition. Those that answer with
 * `expected` (null: with anything) have it. */
static void co_fn ask_others(spread *x, verb v, buf *body, bytes expected, int64_t until_us)
{
    ring *r = x->of->read->plan.ring;
    gather *g = gather_new(x->c, x->rq, r, x->of->deadline);
    bytes question = gather_keep(g, body);
    g->retry = true;
    g->cl = CL_ONE;
    for (const uint16_t *e = x->other.list; e < x->other.list + x->other.n; e++)
        if (r->endpoints[*e].alive && !replicas_contain(x->have, x->n, *e))
            gather_ask(g, *e, v, question);
    do {
        for (unsigned i = 0; i < g->n; i++) {
            const gather_reply *reply = g->replies[i];
            if (reply->state == REPLY_ANSWERED &&
                (!expected.p || bytes_eq(reply->body, expected)) &&
                !replicas_contain(x->have, x->n, reply->endpoint))
                x->have[x->n++] = reply->endpoint;
        }
    } while (!is_enough(x) && gather_wait(g, until_us) == 0);
    gather_leave(g);
}

/* Most reads need no write, because the pending replicas already have their rows. */
static void co_fn compare_digests(spread *x)
{
    const read_command *cmd = x->of->read->command;
    uint8_t digest[16];
    buf body = {0};
    read_result_digest(cmd, x->of->result, digest);
    digest_body_encode(digest, &body);
    bytes expected = buf_finish(&body, x->rq->arena);
    read_command_encode(cmd, &body);
    ask_others(x, VERB_READ_HASH, &body, expected, brief_deadline(x));
}

/* At replication factor 1, the failure of a pending replica must not stop the reads. */
static bool is_only_replica_down(const spread *x)
{
    return x->other.n == 1 && !x->of->read->plan.ring->endpoints[x->other.list[0]].alive;
}

static int co_fn store_partition(coordinator *c, request *rq, const answered_read *a,
                                 const mutation *m)
{
    const replica_plan *plan = &a->read->plan;
    spread x = {c, rq, a, find_other(rq, plan, m->key), .n = a->n};
    buf body = {0};
    x.have = arena_array(rq->arena, uint16_t, a->n + x.other.n);
    memcpy(x.have, a->replicas, a->n * sizeof *x.have);
    if (!is_enough(&x) && a->read->command->key.p)
        compare_digests(&x);
    if (is_enough(&x) || x.other.n < x.other.need || is_only_replica_down(&x))
        return 0;
    REACHED("a read stores its result on a pending replica");
    mutations_encode(&m, 1, &body);
    ask_others(&x, VERB_READ_REPAIR, &body, BYTES_NULL,
               meets_every_quorum(&x) ? brief_deadline(&x) : a->deadline);
    if (is_enough(&x) || meets_every_quorum(&x))
        return 0;
    rq->err->data_present = true;
    return coordinator_timeout(rq->err, ERR_READ_TIMEOUT,
                               &(answer_count){plan->cl, plan->need - 1, plan->need, 0});
}

int co_fn pending_store_result(coordinator *c, request *rq, const answered_read *a)
{
    static const read_result nothing;
    mutations all = {0};
    int r = 0;
    if (a->read->command->key.p || a->result->differed)
        read_result_diff(a->read->command, a->result, &nothing, rq->arena, &all);
    for (size_t i = 0; i < all.n && r == 0; i++)
        r = store_partition(c, rq, a, &all.p[i]);
    return r;
}
