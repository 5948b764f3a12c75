#include "coordinator/read/nearest_ring.h"

#include <math.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/request/errors.h"
#include "runtime/trace.h"

enum { SLOW_DIVISOR = 20 }; /* a replica is slow after this fraction of the timeout */

/* ---- planning ---- */

static int add_plan(ring_cover *cover, request *rq, const replica_plan *common, bytes token)
{
    cover->plans = arena_grow(rq->arena, cover->plans, cover->n, sizeof *cover->plans);
    replica_plan *p = &cover->plans[cover->n++];
    *p = *common;
    return plan_make(p, rq, token);
}

/* Whether the command touches the range that ends at the n-th token (n_tokens: the range after the
 * last token). */
static bool touches(const ring *r, unsigned n, const read_command *cmd, arena *a)
{
    bytes from = n && cmd->to.p ? ring_bound(r, n - 1, a) : BYTES_NULL;
    bytes to = cmd->from.p ? ring_bound(r, n, a) : BYTES_NULL;
    return (!from.p || bytes_cmp(from, cmd->to) < 0) && (!to.p || bytes_cmp(cmd->from, to) < 0);
}

int ring_cover_plan(ring_cover *cover, request *rq, const keyspace *ks, const read_command *cmd)
{
    const ring *r = cover->ring;
    replica_plan common = {.ring = cover->ring, .cl = cover->cl};
    uint8_t room[TOKEN_FIXED_MAX];
    int code = plan_set_keyspace(&common, ks, rq->err);
    if (code < 0)
        return code;
    cover->suspect = arena_array(rq->arena, bool, r->n_endpoints);
    if (cmd->key.p || !r->n_tokens)
        return add_plan(cover, rq, &common,
                        cmd->key.p ? token_of(r->partitioner, cmd->key, room) : BYTES_EMPTY);
    for (unsigned i = 0; i <= r->n_tokens && code == 0; i++) {
        if (cover->n && cover->plans->n == r->n_endpoints) /* every node has every row */
            break;
        if (touches(r, i, cmd, rq->arena))
            code = add_plan(cover, rq, &common, r->tokens[i % r->n_tokens].token);
    }
    return code;
}

bool ring_cover_is_local(const ring_cover *cover)
{
    uint16_t self = (uint16_t)cover->ring->local;
    unsigned counted;
    if (cover->ring->n_endpoints > 1 && cover->ring->endpoints[self].refuses_writes)
        return false;
    for (unsigned i = 0; i < cover->n; i++)
        if (!cover->plans[i].local || !plan_enough(&cover->plans[i], &self, 1, &counted))
            return false;
    return true;
}

/* ---- searching ---- */

typedef enum replica_status { NOT_ASKED, GIVEN_UP, AWAITED, ANSWERED } replica_status;

typedef struct ring_search {
    coordinator *c;
    request *rq;
    ring_cover *cover;
    uint32_t limit;
    gather *replies;
    bytes question;
    replica_status *nodes; /* by endpoint */
    ring_candidates found;
} ring_search;

/* Whether the replicas with at least this status satisfy the plan. */
static bool is_covered(const ring_search *x, const replica_plan *p, replica_status least,
                       unsigned *ret_counted)
{
    uint16_t matching[RING_NODES_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < p->n; i++)
        if (x->nodes[p->replicas[i]] >= least)
            matching[n++] = p->replicas[i];
    return plan_enough(p, matching, n, ret_counted);
}

static void ask_enough(ring_search *x, const replica_plan *p, bool suspect)
{
    uint16_t order[RING_NODES_MAX];
    unsigned counted;
    env *e = x->rq->env;
    if (is_covered(x, p, AWAITED, &counted))
        return;
    unsigned n = plan_read_order(p, order);
    proximity_sort(current_proximity(x->c, e), p->ring, env_mono_us(e), order, n);
    for (unsigned i = 0; i < n && !is_covered(x, p, AWAITED, &counted); i++)
        if (x->nodes[order[i]] == NOT_ASKED && x->cover->suspect[order[i]] == suspect) {
            x->nodes[order[i]] = AWAITED;
            gather_ask(x->replies, order[i], VERB_NEAREST, x->question);
        }
}

static bool take_candidates(ring_search *x, const gather_reply *r)
{
    arena *a = x->rq->arena;
    err_info err = {0};
    candidates some;
    if (candidates_decode(arena_copy(a, r->body), a, &some, &err) < 0) {
        log_warn(x->rq->env->log, "/%s sent a malformed search response: %s",
                 x->cover->ring->endpoints[r->endpoint].address, err.text);
        return false;
    }
    for (uint32_t i = 0; i < some.n; i++)
        candidates_add(&x->found.all, some.p[i], a);
    if (some.n >= x->limit) {
        x->found.more = true;
        x->found.bound = fmaxf(x->found.bound, some.p[some.n - 1].score);
    }
    return true;
}

/* A replica that was given up on still counts if it responds. Returns whether a status changed. */
static bool take_replies(ring_search *x, bool overdue)
{
    bool changed = false;
    for (unsigned i = 0; i < x->replies->n; i++) {
        const gather_reply *r = x->replies->replies[i];
        replica_status *node = &x->nodes[r->endpoint], before = *node;
        if (before != ANSWERED && r->state == REPLY_ANSWERED && take_candidates(x, r)) {
            *node = ANSWERED;
        } else if (before == AWAITED && (overdue || r->state != REPLY_PENDING)) {
            *node = GIVEN_UP;
            x->cover->suspect[r->endpoint] = true;
            if (r->state == REPLY_PENDING)
                gather_time(r);
        }
        changed |= *node != before;
    }
    return changed;
}

/* NULL: the responses satisfy all plans. */
static const replica_plan *first_unanswered(const ring_search *x, unsigned *ret_received)
{
    for (unsigned i = 0; i < x->cover->n; i++)
        if (!is_covered(x, &x->cover->plans[i], ANSWERED, ret_received))
            return &x->cover->plans[i];
    return NULL;
}

static int fail_too_few_responses(const ring_search *x, const replica_plan *p, unsigned received)
{
    answer_count n = {p->cl, received, p->need, x->replies->failed};
    gather_report_failed(x->replies, x->rq);
    return env_mono_us(x->rq->env) >= x->replies->deadline
               ? coordinator_timeout(x->rq->err, ERR_READ_TIMEOUT, &n)
               : coordinator_failure(x->rq->err, ERR_READ_FAILURE, &n);
}

static int co_fn collect(ring_search *x)
{
    env *e = x->rq->env;
    int64_t deadline = x->replies->deadline, overdue_at = env_mono_us(e);
    int64_t slow_us = (deadline - overdue_at) / SLOW_DIVISOR;
    for (;;) {
        unsigned received;
        bool overdue = env_mono_us(e) >= overdue_at;
        if (overdue)
            overdue_at = env_mono_us(e) + slow_us + 1;
        take_replies(x, overdue);
        const replica_plan *open = first_unanswered(x, &received);
        if (!open)
            return 0;
        for (unsigned i = 0; i < x->cover->n; i++) {
            ask_enough(x, &x->cover->plans[i], false);
            ask_enough(x, &x->cover->plans[i], true);
        }
        if (take_replies(x, false)) /* this node has responded, or sending has failed */
            continue;
        if (env_mono_us(e) >= deadline ||
            gather_wait(x->replies, overdue_at < deadline ? overdue_at : deadline) == ERR_CLOSED)
            return fail_too_few_responses(x, open, received);
    }
}

int co_fn ring_cover_search(coordinator *c, request *rq, ring_cover *cover,
                            const nearest_command *cmd, ring_candidates *ret)
{
    buf body = {0};
    ring_search x = {c, rq, cover, cmd->rows.limit, .found.bound = -INFINITY};
    x.nodes = arena_array(rq->arena, replica_status, cover->ring->n_endpoints);
    x.replies = gather_new(c, rq, cover->ring, rq->deadline);
    x.replies->retry = true;
    x.replies->cl = cover->cl;
    nearest_command_encode(cmd, &body);
    x.question = gather_keep(x.replies, &body);
    int r = collect(&x);
    TRACE(rq, "Received %u candidates from %u nodes", x.found.all.n, x.replies->answered);
    gather_leave(x.replies);
    candidates_sort(&x.found.all);
    if (r == 0)
        *ret = x.found;
    return r;
}
