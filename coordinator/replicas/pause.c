#include "coordinator/replicas/pause.h"

#include <stdio.h>

#include "coordinator/cluster/leases.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/uncommitted.h"
#include "coordinator/replicas/gather.h"
#include "runtime/rare_path.h"

enum {
    STEP_US = 3000000, /* for a node's own work, so that it reports a failure in time */
    RESPONSE_US = 5000000,
};
/* For pause_body.mode of PAUSE_BEGIN. */
enum { PAUSE_WHOLE_KEYSPACE = 1, PAUSE_BRIEF = 2 };

static const uuid ALL_TABLES;

bool transactions_are_used(const coordinator *c)
{
    return c->has_transactional;
}

static int64_t lease_us(const pause_body *b)
{
    return b->mode == PAUSE_BRIEF ? PAUSE_BRIEF_US : PAUSE_LEASE_US;
}

/* ---- each node ---- */

/* A node that does not know the keyspace's tables yet pauses all tables. */
static void begin_pause(coordinator *c, env *e, const char *leader, const pause_body *b)
{
    lease l = lease_make(c, e, OPERATION_PAUSE, b->ticket, leader);
    l.until_us = env_mono_us(e) + lease_us(b);
    const table *t = schema_table_by_id(current_schema(c, e), &b->table);
    if (b->mode != PAUSE_WHOLE_KEYSPACE)
        l.table = b->table;
    else if (t)
        snprintf(l.keyspace, sizeof l.keyspace, "%s", t->keyspace);
    leases_put(c, e, &l);
}

typedef struct used_table {
    const uuid *id;
    const table *known; /* NULL: it may have been in any keyspace */
} used_table;

static bool pauses_table(const lease *l, void *arg)
{
    const used_table *t = arg;
    if (l->kind != OPERATION_PAUSE)
        return false;
    if (*l->keyspace)
        return !t->known || strcmp(t->known->keyspace, l->keyspace) == 0;
    return uuid_eq(l->table, ALL_TABLES) || uuid_eq(l->table, *t->id);
}

bool transactions_are_paused(coordinator *c, env *e, const uuid *table)
{
    if (env_mono_us(e) >= c->paused_until_us)
        return false;
    used_table t = {table, schema_table_by_id(current_schema(c, e), table)};
    return leases_find(c, e, pauses_table, &t, NULL);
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

/* Waits until this worker's schema has the table's new transactional mode, and then for the earlier
 * writes. The schema change has been sent, but a slow node may still be publishing it. */
static int co_fn await_mode(coordinator *c, request *rq, const pause_body *b)
{
    for (;;) {
        const table *t = schema_table_by_id(current_schema(c, rq->env), &b->table);
        if (t && t->options.transactional_mode == b->mode)
            break;
        if (!env_await_change(rq->env, rq->deadline))
            return ERR_TIMEOUT;
    }
    gathers_await_writes(c, rq->env);
    return 0;
}

/* leader NULL: this node. */
static int co_fn act_here(coordinator *c, const request *rq, const char *leader,
                          const pause_body *b)
{
    request own = *rq;
    own.deadline = coordinator_deadline(rq, STEP_US);
    if (b->action == PAUSE_BEGIN)
        begin_pause(c, rq->env, leader, b);
    else if (b->action == PAUSE_END)
        leases_drop(c, rq->env, b->ticket);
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
    return r < 0 ? r : act_here(arg, rq, q->peer, &b);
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
    const uint8_t mode = p->whole_keyspace ? PAUSE_WHOLE_KEYSPACE : p->is_brief ? PAUSE_BRIEF : 0;
    pause_body b = {PAUSE_BEGIN, p->ticket, p->table, mode};
    p->until_us = env_mono_us(rq->env) + lease_us(&b);
    gather *g = ask_peers(c, rq, &b);
    int r = collect(rq, g, act_here(c, rq, NULL, &b), all);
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
    int here = act_here(c, rq, NULL, &b);
    return collect(rq, ask_peers(c, rq, &b), here, true);
}

bool co_fn transactions_resume(coordinator *c, request *rq, transaction_pause *p)
{
    if (!p->ticket)
        return true;
    request own = *rq;
    own.deadline = NO_DEADLINE;
    pause_body b = {PAUSE_END, p->ticket};
    leases_drop(c, rq->env, p->ticket);
    gather_leave(ask_peers(c, &own, &b));
    p->ticket = 0;
    return env_mono_us(rq->env) < p->until_us;
}
