/* before.c: see before.h. */
#include "model/cdc/before.h"

#include "model/schema/table_entry.h"

static bool deletes_only_row(const change_source *from, const mutation *m)
{
    return from->base->options.capture.preimage && table_is_unclustered(from->base) &&
           !deletion_is_none(m->deletion);
}

/* The only row of a write that deletes no row, range or collection. NULL: it is another write. */
static const row *only_updated_row(const change_source *from)
{
    const mutation *m = from->mutations[0];
    if (from->n > 1 || m->n_rows != 1 || m->n_ranges || !deletion_is_none(m->deletion))
        return NULL;
    return deletion_is_none(m->rows->deletion) && !m->rows->n_column_deletions ? m->rows : NULL;
}

/* The columns for the pre-image of one change of simple cells, so that the row's collections cost
 * no memory. NULL: all are needed. A filtered row cannot be merged for a later image. */
static const column_filter *changed_columns(const change_source *from, arena *a)
{
    const cdc_options *o = &from->base->options.capture;
    const row *r = only_updated_row(from);
    if (!r || o->postimage || o->full_preimage)
        return NULL;
    column_id *ids = arena_array(a, column_id, r->n_cells);
    for (uint32_t i = 0; i < r->n_cells; i++) {
        if (r->cells[i].path.p || r->cells[i].timestamp != r->cells->timestamp)
            return NULL;
        ids[i] = r->cells[i].column;
    }
    return table_column_filter(from->base, ids, r->n_cells, a);
}

static void add_slice(clustering_slice **slices, uint32_t *n, bytes clustering, arena *a)
{
    *slices = arena_grow(a, *slices, *n, sizeof **slices);
    (*slices)[(*n)++] = slice_of_row(clustering, a);
}

bool before_select(const change_source *from, arena *a, read_command *cmd)
{
    bool is_static = table_is_static_compact(from->base);
    clustering_slice *slices = NULL;
    uint32_t n = 0;
    for (size_t i = 0; i < from->n; i++) {
        const mutation *m = from->mutations[i];
        cmd->with_static |= m->static_row || (is_static && deletes_only_row(from, m));
        if (!is_static && deletes_only_row(from, m))
            add_slice(&slices, &n, CLUSTERING_EMPTY, a);
        for (uint32_t k = 0; k < m->n_rows; k++)
            add_slice(&slices, &n, m->rows[k].clustering, a);
    }
    if (n)
        read_command_set_slices(cmd, slices, n, a);
    cmd->static_only = n == 0;
    cmd->columns = changed_columns(from, a);
    return n || cmd->with_static;
}

bool before_is_one_row(const change_source *from)
{
    const row *first = NULL;
    for (size_t i = 0; i < from->n; i++)
        for (uint32_t k = 0; k < from->mutations[i]->n_rows; k++) {
            const row *r = &from->mutations[i]->rows[k];
            first = first ? first : r;
            if (!bytes_eq(r->clustering, first->clustering))
                return false;
        }
    return true;
}
