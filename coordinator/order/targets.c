#include "coordinator/order/targets.h"

#include <stdlib.h>

enum { PAGE_BYTES = 1 << 20 };

static int cmp_row_to_slice(const void *clustering, const void *slice)
{
    const clustering_slice *s = slice;
    bytes row = *(const bytes *)clustering;
    return bytes_cmp(row, s->start) < 0 ? -1 : bytes_cmp(row, s->end) >= 0;
}

bool targets_are_read(const table *t, const read_command *cmd, const mutation *m)
{
    if (!cmd || (m->static_row && !cmd->with_static))
        return false;
    if (m->n_ranges || (!deletion_is_none(m->deletion) && t->n_clustering))
        return false;
    for (uint32_t i = 0; i < m->n_rows; i++)
        if (!cmd->n_slices || !bsearch(&m->rows[i].clustering, cmd->slices, cmd->n_slices,
                                       sizeof *cmd->slices, cmp_row_to_slice))
            return false;
    return true;
}

void targets_select(read_command *cmd, const mutation *m, arena *a)
{
    if (!deletion_is_none(m->deletion))
        return;
    clustering_slice *all = arena_array(a, clustering_slice, m->n_rows + m->n_ranges);
    for (uint32_t i = 0; i < m->n_rows; i++)
        all[i] = slice_of_row(m->rows[i].clustering, a);
    for (uint32_t i = 0; i < m->n_ranges; i++)
        all[m->n_rows + i] = (clustering_slice){m->ranges[i].start, m->ranges[i].end};
    read_command_set_slices(cmd, all, m->n_rows + m->n_ranges, a);
    cmd->static_only = cmd->n_slices == 0;
}

/* Raises *newest to the timestamps of one page. 1: the command now asks for the next page. */
static int co_fn read_page(coordinator *c, request *rq, const targets *q, read_command *cmd,
                           int64_t *newest)
{
    arena page;
    request own = *rq;
    read_result *result;
    arena_init(&page, 4096);
    own.arena = &page;
    int r = coordinate_read(c, &own, &(read_request){q->table->in, cmd, q->cl}, &result);
    if (r == 0 && read_result_newest(result) > *newest)
        *newest = read_result_newest(result);
    if (r == 0 && result->more && !result->partition_finished && result->n_partitions) {
        const partition *p = &result->partitions[0];
        cmd->resume_key = cmd->key;
        cmd->resume_clustering =
            p->n_rows ? arena_copy(rq->arena, p->rows[p->n_rows - 1]->clustering) : BYTES_EMPTY;
        r = 1;
    }
    arena_done(&page);
    return r;
}

int co_fn targets_read(coordinator *c, request *rq, const targets *q, int64_t *newest)
{
    const mutation *m = q->mutation;
    read_command cmd = read_command_for(c, rq, &m->table, m->key);
    cmd.with_static = m->static_row || !deletion_is_none(m->deletion);
    cmd.limit = READ_PAGE_ROWS;
    cmd.max_bytes = PAGE_BYTES;
    targets_select(&cmd, m, rq->arena);
    int r = 1;
    while (r > 0)
        r = read_page(c, rq, q, &cmd, newest);
    return r;
}
