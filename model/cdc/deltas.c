/* deltas.c: see deltas.h. */
#include "model/cdc/deltas.h"

#include <stdlib.h>

#include "model/row/spelling.h"

enum { FRESH_S = 60 };

typedef struct splitter {
    arena *a;
    int64_t now_s;
    deltas all;
} splitter;

/* The smallest part of a row with its own timestamp: the row marker, a cell, or the deletion of a
 * collection. */
typedef struct atom {
    int64_t timestamp;
    int32_t ttl_s;
    uint32_t order; /* in the row: the cells, then the deletions, then the marker */
} atom;

static delta *add_delta(splitter *x, delta_kind kind, int64_t timestamp, const row *of)
{
    x->all.p = arena_grow(x->a, x->all.p, x->all.n, sizeof *x->all.p);
    delta *d = &x->all.p[x->all.n++];
    *d = (delta){timestamp, kind, .of = of};
    d->part = (row){of ? of->clustering : BYTES_NULL, LIVENESS_NONE, DELETION_NONE};
    return d;
}

/* The TTL to log: the original one for a new cell, and the remaining time for an old one, such as a
 * bulk load sends. */
static int32_t ttl_left(const splitter *x, int32_t ttl_s, uint32_t expiry_s)
{
    int64_t left_s = (int64_t)expiry_s - x->now_s;
    return !ttl_s || left_s + FRESH_S >= ttl_s ? ttl_s : left_s > 0 ? (int32_t)left_s : 1;
}

static uint32_t list_atoms(const splitter *x, const row *r, atom *out)
{
    uint32_t n = 0, element = 0;
    for (uint32_t i = 0; i < r->n_cells; i++) {
        const cell *c = &r->cells[i];
        if (c->column == COLUMN_RAW_CLUSTERING)
            continue;
        if (!cell_spells(c, &r->cells[element])) /* a key's spelling is logged with its element */
            element = i;
        c = &r->cells[element];
        out[n++] = (atom){c->timestamp,
                          c->flags & CELL_EXPIRING ? ttl_left(x, c->ttl_s, c->local_s) : NO_TTL, i};
    }
    for (uint32_t i = 0; i < r->n_column_deletions; i++) {
        int64_t timestamp = r->column_deletions[i].deletion.timestamp;
        out[n++] = (atom){timestamp + (timestamp < INT64_MAX), NO_TTL, r->n_cells + i};
    }
    if (r->live.timestamp != NO_TIMESTAMP)
        out[n++] = (atom){r->live.timestamp, ttl_left(x, r->live.ttl_s, r->live.expiry_s),
                          r->n_cells + r->n_column_deletions};
    return n;
}

static int compare_numbers(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static bool is_same_delta(const atom *a, const atom *b)
{
    return a->timestamp == b->timestamp && a->ttl_s == b->ttl_s;
}

static int by_delta(const void *first, const void *second)
{
    const atom *a = first, *b = second;
    return a->timestamp != b->timestamp ? compare_numbers(a->timestamp, b->timestamp)
           : a->ttl_s != b->ttl_s       ? compare_numbers(a->ttl_s, b->ttl_s)
                                        : compare_numbers(a->order, b->order);
}

static void fill_part(row *part, const row *r, const atom *atoms, uint32_t n, arena *a)
{
    part->cells = arena_alloc(a, n * sizeof *part->cells);
    for (const atom *at = atoms; at < atoms + n; at++)
        if (at->order < r->n_cells) {
            part->cells[part->n_cells++] = r->cells[at->order];
        } else if (at->order < r->n_cells + r->n_column_deletions) {
            part->column_deletions = arena_grow(a, part->column_deletions, part->n_column_deletions,
                                                sizeof(column_deletion));
            part->column_deletions[part->n_column_deletions++] =
                r->column_deletions[at->order - r->n_cells];
        } else {
            part->live = r->live;
        }
}

static void split_row(splitter *x, const row *r, delta_kind kind)
{
    atom *atoms = arena_alloc(x->a, (r->n_cells + r->n_column_deletions + 1) * sizeof *atoms);
    uint32_t n = list_atoms(x, r, atoms), same = 1;
    while (same < n && is_same_delta(atoms, &atoms[same]))
        same++;
    if (same < n)
        qsort(atoms, n, sizeof *atoms, by_delta);
    for (uint32_t i = 0, end = 0; i < n; i = end) {
        while (end < n && is_same_delta(&atoms[i], &atoms[end]))
            end++;
        delta *d = add_delta(x, kind, atoms[i].timestamp, r);
        d->ttl_s = atoms[i].ttl_s;
        fill_part(&d->part, r, atoms + i, end - i, x->a);
    }
    if (!deletion_is_none(r->deletion))
        add_delta(x, DELTA_ROW_DELETION, r->deletion.timestamp, r)->part.deletion = r->deletion;
}

static int by_log_order(const void *first, const void *second)
{
    const delta *a = first, *b = second;
    if (a->timestamp != b->timestamp)
        return compare_numbers(a->timestamp, b->timestamp);
    if (a->kind != b->kind)
        return compare_numbers(a->kind, b->kind);
    int c = a->range ? bytes_cmp(a->range->start, b->range->start)
                     : bytes_cmp(a->part.clustering, b->part.clustering);
    return c ? c : compare_numbers(a->ttl_s, b->ttl_s);
}

deltas deltas_of(const mutation *m, int64_t now_s, arena *a)
{
    splitter x = {a, now_s};
    mutation merged = *m;
    mutation_merge_rows(&merged, a);
    if (m->static_row)
        split_row(&x, m->static_row, DELTA_STATIC);
    for (uint32_t i = 0; i < merged.n_rows; i++)
        split_row(&x, &merged.rows[i], DELTA_ROW);
    for (uint32_t i = 0; i < m->n_ranges; i++)
        add_delta(&x, DELTA_RANGE_DELETION, m->ranges[i].deletion.timestamp, NULL)->range =
            &m->ranges[i];
    if (!deletion_is_none(m->deletion))
        add_delta(&x, DELTA_PARTITION_DELETION, m->deletion.timestamp, NULL);
    if (x.all.n > 1)
        qsort(x.all.p, x.all.n, sizeof *x.all.p, by_log_order);
    return x.all;
}
