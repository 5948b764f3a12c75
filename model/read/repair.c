#include "model/read/repair.h"

#include "base/must.h"
#include "model/row/large_values.h"
#include "model/row/row_format.h"

static const partition *find_partition(const read_result *r, bytes key)
{
    for (uint32_t i = 0; i < r->n_partitions; i++)
        if (bytes_eq(r->partitions[i].key, key))
            return &r->partitions[i];
    return NULL;
}

/* Rows of both come in the asked order: theirs is searched onwards from the last one found. */
static const row *find_row(const partition *p, bytes clustering, uint32_t *at)
{
    for (uint32_t i = *at; p && i < p->n_rows; i++)
        if (bytes_eq(p->rows[i]->clustering, clustering)) {
            *at = i + 1;
            return p->rows[i];
        }
    return NULL;
}

typedef struct differ {
    const read_command *command;
    const column_filter *valued; /* NULL: no value was omitted */
    arena *arena;
    bool needs_values;
} differ;

static bool may_lack_value(const differ *d, const cell *c)
{
    return !c->value.n && !(c->flags & CELL_TOMBSTONE) && !cell_is_valued(c, d->valued);
}

static bool is_same_write(const cell *a, const cell *b)
{
    return cell_order(a, b) == 0 && a->timestamp == b->timestamp && a->flags == b->flags &&
           a->local_s == b->local_s;
}

/* Returns the row without the cells whose values may have been omitted. Sets d->needs_values if
 * `theirs` lacks one of these cells. */
static row without_omitted(differ *d, const row *merged, const row *theirs)
{
    row r = *merged;
    if (!d->valued)
        return r;
    const uint32_t n_theirs = theirs ? theirs->n_cells : 0;
    r.cells = arena_array(d->arena, cell, merged->n_cells);
    r.n_cells = 0;
    for (uint32_t i = 0, k = 0; i < merged->n_cells; i++) {
        const cell *c = &merged->cells[i];
        while (k < n_theirs && cell_order(&theirs->cells[k], c) < 0)
            k++;
        if (!may_lack_value(d, c))
            r.cells[r.n_cells++] = *c;
        else if (k == n_theirs || !is_same_write(&theirs->cells[k], c))
            d->needs_values = true;
    }
    return r;
}

static void diff_rows(differ *d, const partition *merged, const partition *theirs, mutation *m)
{
    uint32_t at = 0;
    m->rows = arena_array(d->arena, row, merged->n_rows);
    for (uint32_t i = 0; i < merged->n_rows; i++) {
        const row *other = find_row(theirs, merged->rows[i]->clustering, &at);
        if (!row_is_empty(merged->rows[i]) && (!other || !row_eq(merged->rows[i], other)))
            m->rows[m->n_rows++] = without_omitted(d, merged->rows[i], other);
    }
}

static bool ranges_equal(const partition *a, const partition *b)
{
    if (!b || a->n_ranges != b->n_ranges)
        return false;
    for (uint32_t i = 0; i < a->n_ranges; i++) {
        const range_tombstone *x = &a->ranges[i], *y = &b->ranges[i];
        if (!bytes_eq(x->start, y->start) || !bytes_eq(x->end, y->end) ||
            x->deletion.timestamp != y->deletion.timestamp)
            return false;
    }
    return true;
}

static bool diff_partition(differ *d, const partition *merged, const partition *theirs, mutation *m)
{
    *m = (mutation){.table = d->command->table, .key = merged->key, .deletion = DELETION_NONE};
    if (!theirs || merged->deletion.timestamp > theirs->deletion.timestamp)
        m->deletion = merged->deletion;
    if (merged->static_row && !row_is_empty(merged->static_row) &&
        (!theirs || !theirs->static_row || !row_eq(merged->static_row, theirs->static_row))) {
        m->static_row = arena_new(d->arena, row);
        *m->static_row = without_omitted(d, merged->static_row, theirs ? theirs->static_row : NULL);
    }
    if (merged->n_ranges && !ranges_equal(merged, theirs)) {
        m->ranges = merged->ranges;
        m->n_ranges = merged->n_ranges;
    }
    diff_rows(d, merged, theirs, m);
    return m->n_rows || m->n_ranges || m->static_row || !deletion_is_none(m->deletion);
}

bool read_result_diff(const read_command *c, const read_result *merged, const read_result *theirs,
                      arena *a, mutations *ret)
{
    must(!merged->lacks_values || c->valued);
    differ d = {c, merged->lacks_values ? c->valued : NULL, a};
    for (uint32_t i = 0; i < merged->n_partitions; i++) {
        const partition *p = &merged->partitions[i];
        mutation m;
        if (diff_partition(&d, p, find_partition(theirs, p->key), &m))
            *mutations_add(ret, a) = m;
    }
    return !d.needs_values;
}
