#include "coordinator/write/delivery.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/hints/hints.h"
#include "coordinator/replicas/gather.h"

typedef struct sending {
    request *rq;
    const delivery_order *order;
    ring *ring;
    replica_plan *plans;     /* by mutation */
    mutations *shares;       /* by endpoint */
    gather_reply **reply_of; /* by endpoint */
} sending;

/* Returns false if nothing must be sent. */
static bool plan_shares(sending *x)
{
    const delivery_order *o = x->order;
    for (size_t i = 0; i < o->n; i++) {
        uint8_t room[TOKEN_FIXED_MAX];
        const mutation *m = o->mutations[i];
        const keyspace *ks = schema_table_by_id(o->schema, &m->table)->in;
        bytes token = token_of(x->ring->partitioner, m->key, room);
        replica_plan *p = &x->plans[i];
        *p = (replica_plan){.ring = x->ring, .cl = CL_ANY, .writes = true};
        if (keyspace_replication(ks, &p->replication, x->rq->err) < 0 ||
            plan_make(p, x->rq, token) < 0 || (o->all_up && p->alive < p->n))
            return false;
        for (unsigned k = 0; k < p->n; k++)
            *mutations_add(&x->shares[p->replicas[k]], x->rq->arena) = *m;
    }
    return true;
}

static void send_share(sending *x, gather *g, uint16_t to)
{
    buf body = {0};
    mutations_encode(mutations_list(&x->shares[to], x->rq->arena), x->shares[to].n, &body);
    bytes share = gather_keep(g, &body);
    if (x->ring->endpoints[to].alive)
        gather_ask(g, to, VERB_MUTATION, share);
    else
        gather_miss(g, to, VERB_MUTATION, share);
    x->reply_of[to] = g->replies[g->n - 1];
}

static bool has_quorum(const sending *x, size_t i)
{
    uint8_t room[TOKEN_FIXED_MAX];
    uint16_t acked[RING_NODES_MAX];
    unsigned n = 0, counted;
    replica_plan p = {x->ring, x->plans[i].replication, CL_QUORUM, .writes = true};
    if (plan_make(&p, x->rq, token_of(x->ring->partitioner, x->order->mutations[i]->key, room)) < 0)
        return false;
    for (unsigned k = 0; k < p.n; k++)
        if (x->reply_of[p.replicas[k]]->state == REPLY_ANSWERED)
            acked[n++] = p.replicas[k];
    return plan_enough(&p, acked, n, &counted);
}

static bool co_fn store_hints(const sending *x, gather *g)
{
    for (unsigned i = 0; i < g->n; i++)
        if (g->replies[i]->state != REPLY_ANSWERED && !hints_add(g->replies[i]))
            return false;
    return hints_flush(g->c->hints, x->rq->env, x->rq->err) == 0;
}

static delivery_reach co_fn send_shares(sending *x, gather *g)
{
    for (unsigned i = 0; i < x->ring->n_endpoints; i++)
        if (x->shares[i].n)
            send_share(x, g, (uint16_t)i);
    gather_wait_all(g);
    if (g->answered == g->n)
        return REACHED_ALL;
    for (size_t i = 0; i < x->order->n; i++)
        if (!has_quorum(x, i))
            return REACHED_FEW;
    return x->order->hints && store_hints(x, g) ? REACHED_ALL : REACHED_QUORUM;
}

static delivery_reach co_fn deliver(coordinator *c, request *rq, const delivery_order *o)
{
    delivery_reach reach = REACHED_FEW;
    sending x = {rq, o, coordinator_ring(c, rq->env)};
    x.plans = arena_array(rq->arena, replica_plan, o->n + 1);
    x.shares = arena_array(rq->arena, mutations, x.ring->n_endpoints);
    x.reply_of = arena_array(rq->arena, gather_reply *, x.ring->n_endpoints);
    if (plan_shares(&x)) {
        gather *g = gather_new(c, rq, x.ring, coordinator_deadline(rq, c->timeouts.write_us));
        g->since_us = o->since_us;
        reach = send_shares(&x, g);
        gather_leave(g);
    }
    ring_unref(x.ring);
    return reach;
}

delivery_reach co_fn delivery_write(coordinator *c, request *rq, const delivery_order *o)
{
    uint64_t epoch;
    delivery_reach reach;
    do {
        epoch = current_ring(c, rq->env)->change.epoch;
        reach = deliver(c, rq, o);
    } while (reach != REACHED_FEW && ring_changed_since(c, rq->env, epoch));
    return reach;
}
