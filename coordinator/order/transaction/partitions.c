/* The partitions of a transaction, and its reads of them. */
#include <stdlib.h>

#include "coordinator/order/transaction/transaction_internal.h"
#include "model/schema/table_entry.h"

/* ---- naming ---- */

transaction *transaction_new(coordinator *c, request *rq)
{
    transaction *t = arena_new(rq->arena, transaction);
    *t = (transaction){.c = c, .rq = rq, .by_name.arena = rq->arena};
    return t;
}

static bytes name_of(const transaction *t, const uuid *table, bytes key)
{
    return arena_join(t->rq->arena, uuid_bytes(table), key);
}

participant *transaction_find(transaction *t, const uuid *table, bytes key)
{
    return map_get(&t->by_name, name_of(t, table, key));
}

static participant *participant_new(transaction *t, const table *in, bytes key)
{
    participant *p = arena_new(t->rq->arena, participant);
    p->rq = *t->rq;
    p->rq.err = &p->err;
    p->proposer = (proposer){.c = t->c, .rq = &p->rq, .table = in, .key = key, .serial = CL_SERIAL};
    t->all = arena_grow(t->rq->arena, t->all, t->n, sizeof *t->all);
    map_put(&t->by_name, name_of(t, &in->id, key), p);
    return t->all[t->n++] = p;
}

int transaction_add(transaction *t, const partition_use *use)
{
    participant *p = transaction_find(t, &use->table->id, use->key);
    if (!p && t->n == TRANSACTION_PARTITIONS_MAX)
        return err_set(
            t->rq->err, ERR_INVALID,
            "A transaction, or a statement on a table with a transactional_mode, may use "
            "at most %d partitions. Split it into smaller ones",
            TRANSACTION_PARTITIONS_MAX);
    if (!p)
        p = participant_new(t, use->table, use->key);
    p->used_for[use->kind] = true;
    if (!use->row)
        return 0;
    p->named = arena_grow(t->rq->arena, p->named, p->n_named, sizeof *p->named);
    p->named[p->n_named++] = *use->row;
    return 0;
}

/* ---- the rows that come with the first phase ---- */

void participant_plan_read(transaction *t, participant *p)
{
    const table *in = p->proposer.table;
    if (!p->n_named)
        return;
    p->command = arena_new(t->rq->arena, read_command);
    *p->command = read_command_for(t->c, t->rq, &in->id, p->proposer.key);
    p->command->with_static = table_has_static(in);
    read_command_set_slices(p->command, p->named, p->n_named, t->rq->arena);
}

/* Notes the timestamps of rows that were read, and removes the cells of dropped columns. */
static void take_rows(transaction *t, const participant *p, const read_command *cmd,
                      read_result *rows)
{
    int64_t newest_us = read_result_newest(rows);
    if (newest_us > t->newest_us)
        t->newest_us = newest_us;
    read_result_forget_dropped(p->proposer.table, cmd, rows);
}

static int co_fn read_from_quorum(transaction *t, const participant *p, request *rq,
                                  const read_command *cmd, read_result **ret)
{
    t->read_later = true;
    int r = coordinate_read(t->c, rq, &(read_request){p->proposer.table->in, cmd, CL_QUORUM}, ret);
    if (r == 0)
        take_rows(t, p, cmd, *ret);
    return r;
}

int co_fn participant_begin(transaction *t, participant *p)
{
    proposer *x = &p->proposer;
    p->rows = NULL;
    int step = t->observes ? proposer_observe(x, p->command, &p->rows)
                           : proposer_prepare(x, p->command, &p->rows);
    if (step != PAXOS_PREPARED || !p->command)
        return step;
    int r = 0;
    if (p->rows)
        take_rows(t, p, p->command, p->rows);
    else
        r = read_from_quorum(t, p, &p->rq, p->command, &p->rows);
    return r < 0 ? r : step;
}

/* ---- reading ---- */

static int by_start(const void *a, const void *b)
{
    return bytes_cmp(((const clustering_slice *)a)->start, ((const clustering_slice *)b)->start);
}

static bool contains_slice(const read_command *cmd, clustering_slice wanted)
{
    const clustering_slice *s = bsearch(&wanted, cmd->slices, cmd->n_slices, sizeof *s, by_start);
    return s && wanted.end.p && bytes_cmp(wanted.start, wanted.end) < 0 &&
           bytes_cmp(wanted.end, s->end) <= 0;
}

static bool has_rows_for(const participant *p, const read_command *cmd)
{
    if (!p->command || cmd->index.value.p || cmd->resume_key.p || cmd->reversed || cmd->static_only)
        return false;
    return !p->proposer.table->n_clustering ||
           (cmd->n_slices == 1 && contains_slice(p->command, cmd->slices[0]));
}

/* The one row that cmd selects, and the static row. They are shared rather than copied, so that a
 * statement's cost does not depend on what the other statements read. Range deletions are left out,
 * because they were applied to the rows. */
static read_result *select_row(const participant *p, const read_command *cmd, arena *a)
{
    read_result *out = arena_new(a, read_result);
    if (!p->rows->n_partitions)
        return out;
    const partition *all = p->rows->partitions;
    partition *part = arena_new(a, partition);
    *part = (partition){all->key, all->deletion, cmd->with_static ? all->static_row : NULL};
    part->rows = arena_new(a, row *);
    *part->rows = (row *)partition_find_row(
        all, p->proposer.table->n_clustering ? cmd->slices[0].start : CLUSTERING_EMPTY);
    part->n_rows = *part->rows != NULL;
    out->n_partitions = part->n_rows || part->static_row;
    out->partitions = part;
    out->live_rows = part->n_rows && row_is_live(*part->rows, cmd->now_s);
    return out;
}

int co_fn transaction_read(transaction *t, request *rq, const read_command *cmd, read_result **ret)
{
    participant *p = transaction_find(t, &cmd->table, cmd->key);
    if (!p)
        return err_set(
            rq->err, ERR_INVALID,
            "The partition key of a SELECT on a table with a transactional_mode must not "
            "change between evaluations, as now() and uuid() do. Bind its value instead");
    if (!has_rows_for(p, cmd))
        return read_from_quorum(t, p, rq, cmd, ret);
    *ret = select_row(p, cmd, rq->arena);
    return 0;
}
