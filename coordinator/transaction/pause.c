#include "coordinator/transaction/pause.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/uncommitted.h"
#include "coordinator/replicas/gather.h"
#include "runtime/rare_path.h"

enum {
    STEP_US = 3000000, /* for a node's own work, so that it reports a failure in time */
    RESPONSE_US = 5000000,
    POLL_US = 5000,
    PAUSE_WHOLE_KEYSPACE = 1 /* in pause_body.mode of PAUSE_BEGIN */
};

static const uuid ALL_TABLES;

/* A pause has one for each of its tables. */
typedef struct lease {
    uint64_t ticket;
    int64_t until_us;
    uuid table;
} lease;

typedef struct pauses {
    pthread_mutex_t lock;
    vec(lease) held;
} pauses;

pauses *pauses_new(void)
{
    pauses *all = xzalloc(sizeof *all);
    pthread_mutex_init(&all->lock, NULL);
    return all;
}

pauses *pauses_free(pauses *all)
{
    vec_done(&all->held);
    pthread_mutex_destroy(&all->lock);
    free(all);
    return NULL;
}

bool transactions_are_used(const coordinator *c)
{
    return c->has_transactional;
}

/* ---- each node ---- */

/* The lock is held. A node that does not know the keyspace's tables yet pauses all tables. */
static void add_leases(pauses *all, const schema *s, const pause_body *b, int64_t until_us)
{
    bool whole_keyspace = b->mode == PAUSE_WHOLE_KEYSPACE;
    const table *t = schema_table_by_id(s, &b->table);
    if (!whole_keyspace || !t) {
        vec_push(&all->held, (lease){b->ticket, until_us, whole_keyspace ? ALL_TABLES : b->table});
        return;
    }
    table_list tables = keyspace_tables(s, t->in);
    for (unsigned i = 0; i < tables.n; i++)
        vec_push(&all->held, (lease){b->ticket, until_us, tables.p[i]->id});
}

/* Begins or ends a pause on this node. */
static void set_lease(coordinator *c, env *e, const pause_body *b)
{
    pauses *all = c->pauses;
    int64_t now_us = env_mono_us(e), until_us = 0;
    pthread_mutex_lock(&all->lock);
    for (size_t i = all->held.n; i-- > 0;)
        if (all->held.p[i].ticket == b->ticket || all->held.p[i].until_us <= now_us)
            all->held.p[i] = all->held.p[--all->held.n];
    if (b->action == PAUSE_BEGIN)
        add_leases(all, current_schema(c, e), b, now_us + PAUSE_LEASE_US);
    for (size_t i = 0; i < all->held.n; i++)
        until_us = all->held.p[i].until_us > until_us ? all->held.p[i].until_us : until_us;
    c->paused_until_us = until_us;
    pthread_mutex_unlock(&all->lock);
}

bool transactions_are_paused(coordinator *c, env *e, const uuid *table)
{
    pauses *all = c->pauses;
    int64_t now_us = env_mono_us(e);
    bool paused = false;
    if (now_us >= c->paused_until_us)
        return false;
    pthread_mutex_lock(&all->lock);
    for (size_t i = 0; i < all->held.n && !paused; i++) {
        const lease *l = &all->held.p[i];
        paused =
            now_us < l->until_us && (uuid_eq(l->table, ALL_TABLES) || uuid_eq(l->table, *table));
    }
    pthread_mutex_unlock(&all->lock);
    return paused;
}

/* A decision that writes a paused table may be stored in a partition of any other. */
static int co_fn complete_accepted(coordinator *c, request *rq)
{
    int r = 0;
    schema *s = coordinator_schema(c, rq->env);
    for (unsigned i = 0; i < s->n_tables && r == 0; i++)
        if (table_is_transactional(s->tables[i]))
            r = uncommitted_resolve(c, rq, &s->tables[i]->id, BYTES_NULL, CL_ANY);
    schema_unref(s);
    return r;
}

/* The schema change has been sent, but a slow node may still be publishing it. */
static int co_fn await_mode(coordinator *c, request *rq, const pause_body *b)
{
    for (;;) {
        const table *t = schema_table_by_id(current_schema(c, rq->env), &b->table);
        if (t && t->options.transactional_mode == b->mode)
            break;
        if (env_mono_us(rq->env) >= rq->deadline)
            return ERR_TIMEOUT;
        env_sleep_us(rq->env, POLL_US);
    }
    gathers_await_writes(c, rq->env);
    return 0;
}

static int co_fn act_here(coordinator *c, const request *rq, const pause_body *b)
{
    request own = *rq;
    own.deadline = coordinator_deadline(rq, STEP_US);
    if (b->action != PAUSE_AWAIT_MODE)
        set_lease(c, rq->env, b);
    int r = b->action == PAUSE_BEGIN        ? complete_accepted(c, &own)
            : b->action == PAUSE_AWAIT_MODE ? await_mode(c, &own, b)
                                            : 0;
    /* A timeout would count as silence. */
    return r < 0 ? err_set(rq->err, ERR_OVERLOADED, "transactions are still in progress") : 0;
}

int co_fn pause_handle(void *arg, request *rq, const message *q, buf *reply)
{
    pause_body b;
    (void)reply;
    int r = pause_body_decode(q->body, &b, rq->err);
    return r < 0 ? r : act_here(arg, rq, &b);
}

/* ---- all nodes ---- */

static gather *ask_peers(coordinator *c, request *rq, const pause_body *b)
{
    buf body = {0};
    ring *r = current_ring(c, rq->env);
    gather *g = gather_new(c, rq, r, coordinator_deadline(rq, RESPONSE_US));
    pause_body_encode(b, &body);
    bytes question = gather_keep(g, &body);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].alive)
            gather_ask(g, (uint16_t)i, VERB_TRANSACTION_PAUSE, question);
        else if (i != r->local)
            gather_miss(g, (uint16_t)i, VERB_TRANSACTION_PAUSE, question);
    return g;
}

/* Waits for the peers, and leaves the gather. `here` is this node's result. */
static int co_fn collect(request *rq, gather *g, int here, bool all)
{
    const endpoint *late = here < 0 ? &g->ring->endpoints[g->ring->local] : NULL;
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n; i++)
        if (g->replies[i]->state == REPLY_FAILED || (all && g->replies[i]->state != REPLY_ANSWERED))
            late = &g->ring->endpoints[g->replies[i]->endpoint];
    int r = late ? plan_unavailable(CL_ALL, g->n + 1, g->answered + (here == 0), rq->err) : 0;
    if (late)
        err_set(
            rq->err, r,
            "Failed to wait for the transactions and writes in progress: /%s %s. Try again when "
            "all nodes are up",
            late->address, late->alive ? "did not finish them in time" : "is down");
    gather_leave(g);
    return r;
}

int co_fn transactions_pause(coordinator *c, request *rq, bool all, transaction_pause *p)
{
    p->ticket = env_random(rq->env) | 1;
    p->until_us = env_mono_us(rq->env) + PAUSE_LEASE_US;
    pause_body b = {PAUSE_BEGIN, p->ticket, p->table, p->whole_keyspace ? PAUSE_WHOLE_KEYSPACE : 0};
    gather *g = ask_peers(c, rq, &b);
    int r = collect(rq, g, act_here(c, rq, &b), all);
    if (r < 0) {
        REACHED("a pause of transactions fails");
        transactions_resume(c, rq, p);
    }
    return r;
}

/* This node comes first, because it would wait for the gather of its own request. */
int co_fn transactions_await_mode(coordinator *c, request *rq, const uuid *table,
                                  transactional_mode mode)
{
    pause_body b = {PAUSE_AWAIT_MODE, 0, *table, (uint8_t)mode};
    int here = act_here(c, rq, &b);
    return collect(rq, ask_peers(c, rq, &b), here, true);
}

bool co_fn transactions_resume(coordinator *c, request *rq, transaction_pause *p)
{
    if (!p->ticket)
        return true;
    request own = *rq;
    own.deadline = NO_DEADLINE;
    pause_body b = {PAUSE_END, p->ticket};
    set_lease(c, rq->env, &b);
    gather_leave(ask_peers(c, &own, &b));
    p->ticket = 0;
    return env_mono_us(rq->env) < p->until_us;
}
