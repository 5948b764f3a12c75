/* index_page.c: see index_page.h. */
#include "coordinator/derived/index/index_page.h"

enum {
    CELL_BYTES = 16,       /* what a cell counts for, besides its path and value */
    RESULT_BYTES = 8 << 20 /* for a command without max_bytes */
};

/* ---- limits ---- */

size_t index_page_row_bytes(const row *r)
{
    size_t n = 0;
    for (uint32_t i = 0; r && i < r->n_cells; i++)
        n += CELL_BYTES + r->cells[i].path.n + r->cells[i].value.n;
    return r ? n + r->clustering.n : 0;
}

size_t index_page_bytes_left(const index_page *page)
{
    size_t most = page->cmd->max_bytes ? page->cmd->max_bytes : RESULT_BYTES;
    return most > page->bytes ? most - page->bytes : 0;
}

/* Size never ends a page before its first candidate, because the next page resumes after the last
 * one that was checked. */
bool index_page_is_full(const index_page *page)
{
    return page->out->live_rows >= page->cmd->limit ||
           (!index_page_bytes_left(page) && page->last.key.p);
}

/* Returns the page's last partition if it has this key, or else NULL. */
static partition *find_last(const index_page *page, bytes key)
{
    partition *last =
        page->out->n_partitions ? &page->out->partitions[page->out->n_partitions - 1] : NULL;
    return last && bytes_eq(last->key, key) ? last : NULL;
}

bool index_page_is_partition_full(const index_page *page, bytes key)
{
    const read_command *c = page->cmd;
    if (c->partition_limit == UINT32_MAX)
        return false;
    const partition *last = find_last(page, key);
    const bool resumes = c->resume_key.p && bytes_eq(c->resume_key, key);
    return (resumes ? c->resume_partition_rows : 0) + (last ? last->n_rows : 0) >=
           c->partition_limit;
}

/* ---- rows ---- */

static row *keep_row(index_page *page, const row *r)
{
    if (page->adopts)
        return (row *)r;
    row *own = row_copy(r, page->arena);
    own->clustering = arena_copy(page->arena, r->clustering);
    for (uint32_t i = 0; i < own->n_cells; i++) {
        own->cells[i].path = arena_copy(page->arena, r->cells[i].path);
        own->cells[i].value = arena_copy(page->arena, r->cells[i].value);
    }
    return own;
}

partition *index_page_partition(index_page *page, const partition *p)
{
    read_result *out = page->out;
    partition *own = find_last(page, p->key);
    if (own)
        return own;
    out->partitions = arena_grow(page->arena, out->partitions, out->n_partitions, sizeof *own);
    own = &out->partitions[out->n_partitions++];
    *own = (partition){.key = arena_copy(page->arena, p->key),
                       .deletion = DELETION_NONE,
                       .static_row = p->static_row ? keep_row(page, p->static_row) : NULL};
    page->bytes += index_page_row_bytes(p->static_row);
    return own;
}

void index_page_append(index_page *page, partition *to, const row *r)
{
    to->rows = arena_grow(page->arena, to->rows, to->n_rows, sizeof *to->rows);
    to->rows[to->n_rows++] = keep_row(page, r);
}

/* Rows are returned without partition and range tombstones. If replicas differ, the coordinator
 * reads the rows again in full (index_reconcile.c). As in Cassandra, only the tombstones of
 * matching rows count. */
void index_page_take_row(index_page *page, const partition *p, const row *r)
{
    const read_command *c = page->cmd;
    partition *own = index_page_partition(page, p);
    if (!own->n_rows && p->static_row)
        page->out->tombstones += tombstones_of_row(&c->counting, p->static_row, c->now_s);
    page->out->tombstones += tombstones_of_row(&c->counting, r, c->now_s);
    index_page_append(page, own, r);
    page->out->live_rows++;
}

/* The next page resumes after the result's last row. So the result must end with the last row that
 * was checked, as an empty row if it did not match. */
void index_page_end_early(index_page *page)
{
    const bool names_rows = page->last.clustering.p;
    partition *own = index_page_partition(page, &(partition){.key = page->last.key});
    page->out->more = true;
    page->out->partition_finished = !names_rows;
    if (!names_rows ||
        (own->n_rows && bytes_eq(own->rows[own->n_rows - 1]->clustering, page->last.clustering)))
        return;
    index_page_append(page, own, &(row){page->last.clustering, LIVENESS_NONE, DELETION_NONE});
}
