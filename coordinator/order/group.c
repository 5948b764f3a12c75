/* group.c: see group.h. */
#include "coordinator/order/group.h"

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/replicas/key_lock.h"
#include "runtime/rare_path.h"

enum {
    QUEUES = 64,    /* of each worker, by the partition's hash */
    SLICES_MAX = 16 /* of a member */
};

typedef struct cas_queues {
    list waiting[QUEUES];
} __attribute__((aligned(64))) cas_queues;

cas_queues *cas_queues_new(const env *home)
{
    cas_queues *all = xzalloc_apart(home->workers * sizeof *all);
    for (unsigned i = 0; i < home->workers; i++)
        for (unsigned k = 0; k < QUEUES; k++)
            list_init(&all[i].waiting[k]);
    return all;
}

/* ---- waiting ---- */

static list *queue_of(coordinator *c, const cas_member *m)
{
    uint64_t hash = key_lock_hash(&m->q->table->id, m->q->key);
    return &c->cas_queues[m->rq->env->worker].waiting[hash % QUEUES];
}

/* Its conditions and its mutation must depend on nothing but a few rows of its command. A traced
 * transaction shows its own round, and one with USING TIMEOUT has its own deadline. */
static bool can_share_round(const cas_member *m)
{
    const read_command *cmd = m->q->command;
    return cmd && cmd->limit == UINT32_MAX && cmd->n_slices && cmd->n_slices <= SLICES_MAX &&
           !m->q->reads_more && !m->rq->trace && !request_has_own_timeout(m->rq);
}

void member_enqueue(coordinator *c, cas_member *m)
{
    list_init(&m->link);
    co_event_init(&m->released);
    if (can_share_round(m))
        list_push(queue_of(c, m), &m->link);
}

void co_fn member_dequeue(cas_member *m)
{
    list_remove(&m->link);
    while (m->state == MEMBER_TAKEN)
        co_wait(m->rq->env, &m->released, NO_DEADLINE);
}

/* ---- forming and ending ---- */

/* Whether a member can share the leader's Paxos round. A round has its leader's deadline, so their
 * service levels must have the same timeout. */
static bool are_compatible(const cas_member *leader, const cas_member *m)
{
    const cas_request *a = leader->q, *b = m->q;
    if (request_default_timeout_ms(leader->rq) != request_default_timeout_ms(m->rq))
        return false;
    return a->table == b->table && bytes_eq(a->key, b->key) && a->serial == b->serial &&
           a->commit == b->commit && a->command->now_s == b->command->now_s;
}

static const read_command *unite_commands(const cas_group *g, arena *a)
{
    read_command *all = arena_new(a, read_command);
    clustering_slice *ranges = arena_alloc(a, (size_t)g->n * SLICES_MAX * sizeof *ranges);
    uint32_t n = 0;
    *all = *g->command;
    for (unsigned i = 0; i < g->n; i++) {
        const read_command *cmd = g->members[i]->q->command;
        all->with_static |= cmd->with_static;
        for (uint32_t k = 0; k < cmd->n_slices; k++)
            ranges[n++] = cmd->slices[k];
    }
    read_command_set_slices(all, ranges, n, a);
    return all;
}

cas_group group_form(coordinator *c, cas_member *leader)
{
    arena *a = leader->rq->arena;
    list *queue = queue_of(c, leader);
    bool alone = list_empty(queue) || !can_share_round(leader) ||
                 SURPRISE("waiting conditional writes are not grouped");
    cas_group g = {1, arena_array(a, cas_member *, alone ? 1 : GROUP_MAX), leader->q->command};
    g.members[0] = leader;
    for (list *l = queue->next; !alone && l != queue && g.n < GROUP_MAX;) {
        cas_member *m = container_of(l, cas_member, link);
        l = l->next;
        if (!are_compatible(leader, m))
            continue;
        list_remove(&m->link);
        must(m->state == MEMBER_WAITING);
        m->state = MEMBER_TAKEN;
        g.members[g.n++] = m;
    }
    if (g.n > 1)
        g.command = unite_commands(&g, a);
    return g;
}

static void release(cas_member *m, member_state state)
{
    m->state = state;
    co_signal(m->rq->env, &m->released);
}

void group_shorten(cas_group *g, unsigned n)
{
    must(n > 0);
    while (g->n > n)
        release(g->members[--g->n], MEMBER_WAITING);
}

void group_end(cas_group *g, int result)
{
    const err_info *why = g->members[0]->rq->err;
    if (result < 0 && !g->proposed)
        group_shorten(g, 1);
    for (unsigned i = 0; i < g->n; i++) {
        cas_member *m = g->members[i];
        must(i == 0 || m->state == MEMBER_TAKEN); /* it has not run in another group */
        if (result < 0 && i > 0)
            *m->rq->err = *why;
        m->result = result < 0 ? result : m->result;
        release(m, MEMBER_DONE);
    }
}

/* ---- the rows between two members ---- */

read_result *group_rows_of(const cas_member *m, const read_result *rows)
{
    arena *a = m->rq->arena;
    read_result *copy = arena_new(a, read_result);
    if (!rows->n_partitions)
        return copy;
    buf encoded = {0};
    read_result part = partition_select(m->q->command, rows->partitions, a);
    read_result_encode(&part, &encoded);
    must(read_result_decode(arena_copy(a, buf_view(&encoded)), a, copy, NULL) == 0);
    buf_done(&encoded);
    return read_result_merge(m->q->command, &(const read_result *){copy}, 1, a); /* counts them */
}

read_result *group_rows_after(const cas_group *g, const read_result *rows, const mutation *m)
{
    arena *a = g->members[0]->rq->arena;
    mutation sorted = *m;
    mutation_merge_rows(&sorted, a);
    partition p = {m->key,        m->deletion, m->static_row,
                   sorted.n_rows, m->n_ranges, arena_array(a, row *, sorted.n_rows),
                   m->ranges};
    for (uint32_t i = 0; i < p.n_rows; i++)
        p.rows[i] = &sorted.rows[i];
    read_result written = partition_select(g->command, &p, a);
    return read_result_merge(g->command, (const read_result *[]){rows, &written}, 2, a);
}
