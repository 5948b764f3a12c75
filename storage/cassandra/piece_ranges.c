/* piece_ranges.c: see piece_ranges.h. */
#include "storage/cassandra/piece_ranges.h"

#include <inttypes.h>

#include "model/type/foreign.h"
#include "storage/cassandra/source_table.h"

typedef struct range {
    range_bound start, end;
    deletion deletion;
} range;

/* ---- orders ---- */

/* Ilion sorts these by their bytes, and Cassandra by rules of their own. */
static bool has_own_order(const type *t)
{
    bool found = t->kind == TYPE_COMPOSITE || (t->kind == TYPE_CUSTOM && !foreign_is_known(t));
    for (unsigned i = 0; i < t->n_args && !found; i++)
        found = has_own_order(t->args[i]);
    return found;
}

static source_order order_of(const piece *p, const statistics *s, unsigned i)
{
    const source_table *source = p->data->source->source;
    const type *t = p->table->clustering.types[i];
    const stored_type *stored = i < s->clustering.n ? &s->clustering.p[i].as : NULL;
    if (stored ? stored->has_date_type : source && source_has_date_type(source, i))
        return t->kind == TYPE_TIMESTAMP ? SORTS_UNSIGNED : SORTS_OTHERWISE;
    if (has_own_order(t) || (stored && t->kind == TYPE_BLOB && stored->type->kind != TYPE_BLOB))
        return SORTS_OTHERWISE;
    return !stored && !source && t->kind == TYPE_TIMESTAMP ? SORTS_EITHER : SORTS_ALIKE;
}

void piece_find_orders(piece *p, const statistics *s, arena *a)
{
    source_order *orders = arena_array(a, source_order, p->table->n_clustering);
    for (unsigned i = 0; i < p->table->n_clustering; i++)
        if ((orders[i] = order_of(p, s, i)) != SORTS_ALIKE)
            p->orders = orders;
}

/* ---- ranges in the table's order ---- */

static bytes encode(piece *p, range_bound b)
{
    p->scratch.n = 0;
    if (b.side == CK_END) {
        clustering_encode(&p->table->clustering, b.values, b.n, &p->scratch);
        buf_u8(&p->scratch, 0);
    } else {
        clustering_encode_bound(&p->table->clustering, b.values, b.n, b.side, &p->scratch);
    }
    p->size += p->scratch.n;
    return arena_copy(p->arena, buf_view(&p->scratch));
}

/* In 2.x, the declared columns of a compact table lie among its rows. */
static void delete_declared(piece *p, const range_tombstone *r)
{
    for (unsigned i = 0; i < p->table->n_columns; i++) {
        const column *col = &p->table->columns[i];
        if (col->kind != COLUMN_STATIC ||
            type_validate(p->table->clustering.types[0], col->name_bytes, NULL) < 0)
            continue;
        p->scratch.n = 0;
        clustering_encode(&p->table->clustering, &col->name_bytes, 1, &p->scratch);
        bytes place = buf_view(&p->scratch);
        if (bytes_cmp(r->start, place) <= 0 && bytes_cmp(place, r->end) < 0)
            piece_named_cell(p, &col->name_bytes, 1, piece_dead_cell(r->deletion));
    }
}

/* False: it ends before it starts. */
static bool add_range(piece *p, range r)
{
    mutation *m = p->m;
    const range_tombstone added = {encode(p, r.start), encode(p, r.end), r.deletion};
    int order = bytes_cmp(added.start, added.end);
    if (order >= 0)
        return order == 0;
    m->ranges = arena_grow(p->arena, m->ranges, m->n_ranges, sizeof added);
    m->ranges[m->n_ranges++] = added;
    p->size += sizeof added;
    if (p->data->format < FORMAT_M && table_is_static_compact(p->table))
        delete_declared(p, &added);
    return true;
}

/* ---- DateType ---- */

/* Within each of these runs of values, DateType and timestamp have the same order. */
enum { RUNS = 3 };
static const char *const run_ends[RUNS][2] = {
    {"", ""},
    {"\0\0\0\0\0\0\0\0", "\x7f\xff\xff\xff\xff\xff\xff\xff"},
    {"\x80\0\0\0\0\0\0\0", "\xff\xff\xff\xff\xff\xff\xff\xff"},
};

/* The run of a bound's value in column i, counted in the source's clustering order. */
static unsigned run_of(const piece *p, range_bound b, unsigned i, unsigned without_value)
{
    if (b.n == i)
        return without_value;
    unsigned run = !b.values[i].n ? 0 : b.values[i].p[0] < 0x80 ? 1 : 2;
    return p->table->clustering.desc[i] ? RUNS - 1 - run : run;
}

/* The start or the end of a run in column i, below the first i values of `prefix`. */
static range_bound run_bound(piece *p, const bytes *prefix, unsigned i, unsigned run, bool is_end)
{
    bool desc = p->table->clustering.desc[i];
    bytes *values = arena_array(p->arena, bytes, i + 1);
    for (unsigned k = 0; k < i; k++)
        values[k] = prefix[k];
    run = desc ? RUNS - 1 - run : run;
    values[i] = bytes_of(run_ends[run][is_end != desc], run ? 8 : 0);
    return (range_bound){values, i + 1, is_end ? CK_AFTER : CK_BEFORE};
}

/* A slice of column i becomes one range for each run that it touches. */
static bool add_unsigned(piece *p, range r, unsigned i)
{
    unsigned first = run_of(p, r.start, i, 0), last = run_of(p, r.end, i, RUNS - 1);
    const bytes *prefix = r.start.values;
    bool added = first <= last;
    if (r.start.n == i && table_takes_prefixes(p->table)) { /* the row without this column */
        unsigned lowest = p->table->clustering.desc[i];
        add_range(p, (range){r.start, run_bound(p, prefix, i, lowest, false), r.deletion});
    }
    for (unsigned run = first; added && run <= last; run++)
        added = add_range(
            p,
            (range){run == first && r.start.n > i ? r.start : run_bound(p, prefix, i, run, false),
                    run == last && r.end.n > i ? r.end : run_bound(p, prefix, i, run, true),
                    r.deletion});
    return added;
}

/* ---- ranges in the source's order ---- */

/* The bounds share their first i values, and at least one has exactly one more. */
static bool add_slice(piece *p, range r, unsigned i)
{
    bool closed = r.start.n > i && r.end.n > i;
    switch (p->orders[i]) {
    case SORTS_ALIKE:
        return add_range(p, r);
    case SORTS_UNSIGNED:
        return add_unsigned(p, r, i);
    case SORTS_EITHER:
        /* Only DateType makes a slice seem reversed. The open slices of a CQL table are the parts
         * of one deleted prefix, which together cover it in either order. */
        return (closed || !table_is_compact(p->table)) &&
               (add_range(p, r) || (closed && add_unsigned(p, r, i)));
    default:
        return false;
    }
}

/* Divides a range, whose bounds share their first i values, into slices of single columns. */
static bool add_translated(piece *p, range r, unsigned i)
{
    const range_bound start = r.start, end = r.end;
    while (i < start.n && i < end.n &&
           !type_compare(p->table->clustering.types[i], start.values[i], end.values[i]))
        i++;
    if ((start.n == i && (end.n == i || start.side == CK_AFTER)) ||
        (end.n == i && end.side != CK_AFTER))
        return add_range(p, r);
    bool added = true;
    if (start.n > i + 1) {
        r.start = (range_bound){start.values, i + 1, CK_AFTER};
        added &= add_translated(p, (range){start, r.start, r.deletion}, i + 1);
    }
    if (end.n > i + 1) {
        r.end = (range_bound){end.values, i + 1, CK_BEFORE};
        added &= add_translated(p, (range){r.end, end, r.deletion}, i + 1);
    }
    return add_slice(p, r, i) && added;
}

static void refuse_range(piece *p, range r, const char *why)
{
    const refused_row last = {
        .table = p->table, .key = p->m->key, .clustering = r.end.values, .n_clustering = r.end.n};
    const char *cause =
        arena_printf(p->arena, "range deletion from here to %s, at timestamp %" PRId64 ": %s",
                     refused_row_key(&last, p->arena), r.deletion.timestamp, why);
    p->size += strlen(cause);
    piece_report(
        p, (refused_row){.clustering = r.start.values, .n_clustering = r.start.n, .cause = cause});
}

void piece_delete_range(piece *p, range_bound start, range_bound end, deletion d)
{
    const range r = {start, end, d};
    err_info why;
    if (deletion_is_none(d))
        return;
    bool valid = piece_check_clustering(p, start.values, start.n, &why) &&
                 piece_check_clustering(p, end.values, end.n, &why);
    if (!data_ok(p->data))
        return;
    if (p->key_refused || !valid)
        refuse_range(p, r, valid ? p->cause : why.text);
    else if (!(p->orders ? add_translated(p, r, 0) : add_range(p, r)))
        refuse_range(p, r, "the source sorts the rows in another or an unknown order");
}
