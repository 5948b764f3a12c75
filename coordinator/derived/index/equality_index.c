/* The equality index: the entries of a value are one partition, sorted by position. */
#include "coordinator/derived/index/index_scan.h"

enum { POLL_US = 2000 };

static bytes partition_key(const index_query *q)
{
    return index_key(q->cmd->index.value, q->rq->arena);
}

static void list_entries(const index_query *q, const read_result *found, index_entries *ret)
{
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    *ret = (index_entries){.more = found->more};
    ret->p = arena_array(q->rq->arena, index_entry, p ? p->n_rows : 0);
    for (uint32_t i = 0; p && i < p->n_rows; i++)
        if (row_is_live(p->rows[i], q->cmd->now_s))
            ret->p[ret->n++] = (index_entry){p->rows[i]->clustering, p->rows[i]->live.timestamp};
}

static int co_fn read_entries(const index_query *q, const entry_range *range, index_entries *ret)
{
    key_range k = range->between;
    clustering_slice slice = {k.from.p ? k.from : BYTES_EMPTY, k.to};
    read_command cmd = {.table = q->index->id,
                        .partitioner = q->cmd->partitioner,
                        .key = partition_key(q),
                        .n_slices = k.to.p != NULL,
                        .slices = &slice,
                        .limit = range->wanted,
                        .partition_limit = UINT32_MAX,
                        .now_s = q->cmd->now_s};
    if (!k.to.p && k.from.p) {
        cmd.resume_key = cmd.key;
        cmd.resume_clustering = k.from;
    }
    read_result *found;
    int r = storage_read(q->c->storage, q->rq, &cmd, &found);
    if (r == 0)
        list_entries(q, found, ret);
    return r;
}

/* Waits for half of the request's remaining time. */
static int co_fn await_build(const index_query *q)
{
    request *rq = q->rq;
    int64_t begun = env_mono_us(rq->env);
    int64_t until = begun + (coordinator_deadline(rq, q->c->timeouts.range_us) - begun) / 2;
    while (!coordinator_has_built(q->c, q->index)) {
        if (env_mono_us(rq->env) >= until)
            return err_set(rq->err, ERR_IO, "The secondary index '%s' is not yet available",
                           q->index->name);
        env_sleep_us(rq->env, POLL_US);
    }
    return 0;
}

static int co_fn read_rows(const index_query *q, read_result **ret)
{
    static const entry_source source = {.read = read_entries, .partition_key = partition_key};
    int r = await_build(q);
    return r < 0 ? r : index_scan_run(q, &source, ret);
}

const index_kind equality_index = {
    .derive = index_derive, .read = read_rows, .reconcile = index_reconcile_by_key};
