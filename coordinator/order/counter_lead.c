/* Chooses the leader of a counter update: this node if it is a replica, else a random replica of
 * its data center, else a remote one. An increment must not be applied twice, so the next replica
 * is tried only if the previous one has certainly done nothing. The first choice therefore matters.
 * Impaired replicas come last, and a replica that has not been heard from lately must first answer
 * an echo. */
#include "coordinator/cluster/versions.h"
#include "coordinator/order/counter.h"
#include "coordinator/replicas/gather.h"

enum { AGAIN_US = 100000, ECHO_PATIENCE = 10 /* an echo has this fraction of the time */ };

typedef struct lead {
    coordinator *c;
    request *rq;
    const write_request *w; /* of one mutation */
    replica_plan plan;
    uint16_t order[RING_NODES_MAX];
    unsigned n_order, n_near;
} lead;

static unsigned required_responses(coordinator *c, request *rq, const write_request *w)
{
    const replication *rep;
    const ring *r = current_ring(c, rq->env);
    if (ring_find_replication(r, w->keyspaces[0], &rep, NULL) < 0)
        return 1;
    return plan_need(rep, w->cl, r->endpoints[r->local].dc);
}

int counter_timeout(coordinator *c, request *rq, const write_request *w)
{
    const answer_count n = {w->cl, 0, required_responses(c, rq, w), 0};
    rq->err->write_type = write_kind_name(w->kind);
    return coordinator_timeout(rq->err, ERR_WRITE_TIMEOUT, &n);
}

int counter_fail_for_space(coordinator *c, request *rq, const write_request *w)
{
    const answer_count n = {w->cl, 0, required_responses(c, rq, w), 1};
    rq->err->write_type = write_kind_name(w->kind);
    coordinator_failure(rq->err, ERR_WRITE_FAILURE, &n);
    return err_set(rq->err, ERR_WRITE_FAILURE,
                   "Operation failed - received 0 responses and 1 failures. The replica "
                   "that leads the counter update has no space left.");
}

static int plan_counter(coordinator *c, request *rq, ring *r, const write_request *w,
                        replica_plan *p)
{
    *p = (replica_plan){.ring = r, .cl = w->cl};
    return plan_for_key(p, rq, current_keyspace(c, rq, w->keyspaces[0]), w->mutations[0]->key);
}

static void put_first(lead *x, unsigned i)
{
    const uint16_t chosen = x->order[i];
    memmove(x->order + 1, x->order, i * sizeof *x->order);
    x->order[0] = chosen;
}

/* Sends an echo to the first n candidate leaders, and moves the one that answers first to the front
 * of the order. */
static void co_fn put_responsive_first(lead *x, unsigned n)
{
    gather *g = gather_new(x->c, x->rq, x->plan.ring, x->rq->deadline);
    const int64_t until_us = g->begun_us + (g->deadline - g->begun_us) / ECHO_PATIENCE;
    for (unsigned i = 0; i < n; i++)
        if (x->order[i] != g->ring->local)
            gather_ask(g, x->order[i], VERB_ECHO, BYTES_EMPTY);
    while (!g->answered && gather_wait(g, until_us) == 0)
        continue;
    for (unsigned i = 0; i < n; i++)
        for (unsigned k = 0; k < g->n; k++)
            if (g->replies[k]->endpoint == x->order[i] && g->replies[k]->state == REPLY_ANSWERED)
                put_first(x, i);
    gather_leave(g);
}

/* Lists the live replicas: those of this data center, from a random one on, and then the others.
 * In both parts the impaired ones come last. */
static void co_fn order_leaders(lead *x)
{
    const ring *r = x->plan.ring;
    const char *dc = r->endpoints[r->local].dc;
    replica_plan any = x->plan;
    any.cl = CL_ONE;
    x->n_order = plan_read_order(&any, x->order);
    while (x->n_near < x->n_order && !strcmp(r->endpoints[x->order[x->n_near]].dc, dc))
        x->n_near++;
    if (x->n_near > 1)
        put_first(x, (unsigned)(env_random(x->rq->env) % x->n_near));
    const proximity *p = current_proximity(x->c, x->rq->env);
    const int64_t now = env_mono_us(x->rq->env);
    proximity_demote_impaired(p, r, now, x->order, x->n_near);
    proximity_demote_impaired(p, r, now, x->order + x->n_near, x->n_order - x->n_near);
    unsigned n_sound = 0;
    while (n_sound < (x->n_near ? x->n_near : x->n_order) &&
           !replica_is_impaired(x->c, x->rq->env, r, x->order[n_sound]))
        n_sound++;
    if (n_sound > 1 && x->order[0] != r->local &&
        !proximity_has_recent_write(p, r, x->order[0], now))
        put_responsive_first(x, n_sound);
}

/* Leads the update on this node, which waits for disk space only if no other replica is up. */
static int co_fn lead_here(coordinator *c, request *rq, const write_request *w,
                           const replica_plan *p)
{
    request own = *rq;
    own.has_fallback = p->alive > 1;
    return counter_add_here(c, &own, w);
}

/* Asks one replica to lead the update, and reports the latency to the dynamic snitch. */
static int co_fn ask_leader(lead *x, uint16_t at, bytes body)
{
    const ring *r = x->plan.ring;
    const endpoint *leader = &r->endpoints[at];
    const message q = {leader->address, VERB_COUNTER_MUTATION, body, .host = &leader->host_id};
    proximity *p = current_proximity(x->c, x->rq->env);
    const int64_t begun_us = env_mono_us(x->rq->env);
    bytes reply;
    proximity_begin_write(p, r, at, begun_us);
    int code = at == r->local ? lead_here(x->c, x->rq, x->w, &x->plan)
                              : messaging_ask(x->c->messaging, x->rq, &q, &reply);
    proximity_end_write(p, r, at, begun_us, env_mono_us(x->rq->env));
    return code;
}

/* What the client may be told of; other errors are the leader's own. */
static int outcome(lead *x, int code)
{
    err_info *err = x->rq->err;
    switch (code) {
    case ERR_TIMEOUT:
    case ERR_CLOSED:
        return counter_timeout(x->c, x->rq, x->w);
    case 0:
    case ERR_UNAVAILABLE:
    case ERR_WRITE_TIMEOUT:
    case ERR_WRITE_FAILURE:
        err->write_type = write_kind_name(x->w->kind);
        return code;
    case ERR_NO_SPACE:
        return x->plan.local ? code : counter_fail_for_space(x->c, x->rq, x->w);
    default:
        err->write_type = write_kind_name(x->w->kind);
        coordinator_failure(err, ERR_WRITE_FAILURE, &(answer_count){x->w->cl, 0, x->plan.need, 1});
        return ERR_WRITE_FAILURE;
    }
}

/* Asks the replicas in turn to lead the update, until one of them may have applied it. ERR_REFUSED:
 * none has applied it, and another round is worthwhile. */
static int co_fn ask_each_leader(lead *x, bytes body)
{
    unsigned n_full = 0;
    for (unsigned i = 0; i < x->n_order; i++) {
        int code = ask_leader(x, x->order[i], body);
        if (code == ERR_NO_SPACE && ++n_full < x->n_order)
            continue;
        if (code != ERR_REFUSED && code != ERR_OVERLOADED)
            return code;
    }
    return ERR_REFUSED;
}

static int co_fn ask_leaders(lead *x, bytes body)
{
    for (; env_mono_us(x->rq->env) < x->rq->deadline; env_sleep_us(x->rq->env, AGAIN_US)) {
        int code = ask_each_leader(x, body);
        if (code != ERR_REFUSED)
            return outcome(x, code);
    }
    return outcome(x, ERR_TIMEOUT);
}

int co_fn counter_lead(coordinator *c, request *rq, const write_request *w)
{
    lead x = {.c = c, .rq = rq, .w = w};
    counter_body b = {w->cl, *w->mutations[0]};
    buf body = {0};
    ring *r = coordinator_ring(c, rq->env);
    int code = plan_counter(c, rq, r, w, &x.plan);
    const uint16_t self = (uint16_t)r->local;
    if (code == 0)
        code = x.plan.local &&
                       (x.plan.alive == 1 || !replica_is_impaired(c, rq->env, x.plan.ring, self))
                   ? ask_leader(&x, self, BYTES_NULL)
                   : ERR_REFUSED;
    /* This node is not a replica, has yet to fetch the counter, or is impaired. */
    if (code == ERR_REFUSED || code == ERR_NO_SPACE) {
        order_leaders(&x);
        counter_body_encode(&b, &body);
        code = ask_leaders(&x, buf_view(&body));
    }
    ring_unref(r);
    buf_done(&body);
    return code;
}

/* ---- the leader's side ---- */

/* Another node's ring may be older or newer than ours. What is added where it is not kept would be
 * lost. */
static int co_fn lead_if_replica(coordinator *c, request *rq, const write_request *w)
{
    replica_plan plan;
    int code = plan_counter(c, rq, current_ring(c, rq->env), w, &plan);
    if (code == 0 && !plan.local)
        code = err_set(rq->err, ERR_REFUSED, "this node is not a replica of the counter");
    return code < 0 ? code : lead_here(c, rq, w, &plan);
}

int co_fn counter_handle(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    counter_body b;
    (void)reply;
    int r = counter_body_decode(q->body, rq->arena, &b, rq->err);
    if (r < 0)
        return r;
    schema *s = coordinator_schema(c, rq->env);
    const table *t = schema_table_by_id(s, &b.mutation.table);
    if (!t || !table_is_counter(t)) {
        r = err_set(rq->err, ERR_INVALID,
                    "received increments for a table that is not a counter table on this node");
    } else {
        const mutation *m = &b.mutation;
        write_request w = {&m, &t->in, 1, b.cl, WRITE_COUNTER};
        r = lead_if_replica(c, rq, &w);
    }
    schema_unref(s);
    return r;
}
