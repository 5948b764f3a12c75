/* Chooses the replicas of an index read, and the clauses that are sent to them.
 *
 * A single replica gets all clauses, and plans the read itself. Several replicas must all read the
 * same index, and must ignore the other clauses: each of two conditions may hold on a different
 * replica, which alone has received that write. So the coordinator first asks a replica for its
 * most selective clause. The answer only affects the cost, so it is not awaited for long. */
#include <sys/param.h>

#include "coordinator/cluster/denylist.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/read/read.h"
#include "coordinator/replicas/gather.h"

enum {
    ASKED_MAX = 2, /* two replicas are asked, so that a slow one causes no delay */
    PATIENCE = 20  /* the choice may take 1 / PATIENCE of the read timeout */
};

/* ---- replicas ---- */

bool read_lacks_index(const endpoint *e, const read_command *cmd)
{
    for (const index_clause *q = &cmd->index; q && q->value.p; q = q->next)
        for (const index_clause *one = q; one; one = one->other)
            if (e->unbuilt_indexes & index_bit(&one->id))
                return true;
    return false;
}

void read_prefer_indexed(coordinator *c, env *e, const replicated_read *q, uint16_t *order,
                         unsigned n)
{
    const ring *r = q->plan.ring;
    int8_t merit[RING_NODES_MAX];
    for (const uint16_t *at = order; at < order + n; at++)
        merit[*at] = (int8_t)(read_lacks_index(&r->endpoints[*at], q->command)
                                  ? -1
                                  : !replica_is_impaired(c, e, r, *at));
    plan_prefer(r, merit, order, n);
}

/* ---- clauses ---- */

/* Lists the replicas of the read's first token that are up, the closest first. */
static unsigned list_planners(coordinator *c, request *rq, replica_plan *p, const read_command *cmd,
                              uint16_t *ret)
{
    uint8_t room[TOKEN_FIXED_MAX];
    const ring *r = p->ring;
    bytes token = cmd->key.p ? token_of(r->partitioner, cmd->key, room) : BYTES_EMPTY;
    if (!cmd->key.p && r->n_tokens)
        token = r->tokens[read_first_token(r, cmd, rq->arena) % r->n_tokens].token;
    const unsigned n = plan_make(p, rq, token) == 0 ? plan_read_order(p, ret) : 0;
    proximity_sort(current_proximity(c, rq->env), r, env_mono_us(rq->env), ret, n);
    read_prefer_indexed(c, rq->env, &(replicated_read){.command = cmd, .plan = *p}, ret, n);
    return n;
}

static const gather_reply *find_answer(const gather *g)
{
    for (unsigned i = 0; i < g->n; i++)
        if (g->replies[i]->state == REPLY_ANSWERED && g->replies[i]->body.n == 1)
            return g->replies[i];
    return NULL;
}

/* Returns the position of the clause that a replica has chosen, or 0 if none has answered. */
static unsigned co_fn ask_replicas(coordinator *c, request *rq, replica_plan *p,
                                   const read_command *cmd)
{
    uint16_t order[RING_NODES_MAX];
    const unsigned planners = list_planners(c, rq, p, cmd, order);
    if (!planners)
        return 0;
    const unsigned n = order[0] == p->ring->local ? 1 : MIN(planners, ASKED_MAX);
    gather *g = gather_new(c, rq, p->ring, coordinator_client_deadline(rq, c->timeouts.read_us));
    const int64_t until_us = MIN(g->deadline, g->begun_us + c->timeouts.read_us / PATIENCE);
    buf body = {0};
    read_command_encode(cmd, &body);
    const bytes question = gather_keep(g, &body);
    for (unsigned i = 0; i < n; i++)
        gather_ask(g, order[i], VERB_INDEX_PLAN, question);
    while (!find_answer(g) && gather_wait(g, until_us) == 0)
        continue;
    const gather_reply *answer = find_answer(g);
    const unsigned position = answer ? answer->body.p[0] : 0;
    gather_leave(g);
    return position;
}

static const read_request *with_one_clause(const read_request *q, unsigned position, arena *a)
{
    const index_clause *chosen = &q->command->index;
    for (; position && chosen->next; position--)
        chosen = chosen->next;
    read_command *cmd = arena_new(a, read_command);
    *cmd = *q->command;
    cmd->index = *chosen;
    cmd->index.next = NULL;
    read_request *own = arena_new(a, read_request);
    *own = (read_request){q->keyspace, cmd, q->cl};
    return own;
}

unsigned co_fn coordinate_index_choice(coordinator *c, request *rq, const read_request *q)
{
    if (denylist_is_active(c) && denylist_denies_read(c, rq, q->command))
        return 0; /* the read is about to be refused */
    err_info ignored;
    request own = *rq;
    own.err = &ignored;
    replica_plan p = {.ring = current_ring(c, rq->env), .cl = q->cl};
    return plan_set_keyspace(&p, current_keyspace(c, rq, q->keyspace), &ignored) < 0
               ? 0
               : ask_replicas(c, &own, &p, q->command);
}

/* Returns q, or a copy with only the most selective index clause if several replicas must answer.
 * If it returns q, it has not suspended, so the read that follows sees the same ring and
 * replication. That read also reports any planning error. */
const read_request *co_fn read_choose_index(coordinator *c, request *rq, const read_request *q)
{
    ring *r = current_ring(c, rq->env);
    replica_plan p = {.ring = r, .cl = q->cl};
    if (plan_set_keyspace(&p, current_keyspace(c, rq, q->keyspace), &(err_info){0}) < 0 ||
        plan_need(p.replication, p.cl, r->endpoints[r->local].dc) <= 1)
        return q;
    return with_one_clause(q, coordinate_index_choice(c, rq, q), rq->arena);
}
