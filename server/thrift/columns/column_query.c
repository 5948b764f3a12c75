/* column_query.c: a SlicePredicate as a read of rows, and rows as Thrift's columns. */
#include <stdlib.h>

#include "server/thrift/columns/cells.h"

/* ---- from predicate to slices ---- */

static int cmp_declared(const void *a, const void *b)
{
    return bytes_cmp(((const declared_name *)a)->at, ((const declared_name *)b)->at);
}

static void sort_and_unite(clustering_slice *s, uint32_t *n)
{
    uint32_t kept = 0;
    if (*n > 1)
        qsort(s, *n, sizeof *s, slice_order);
    for (uint32_t i = 0; i < *n; i++)
        if (!kept || bytes_cmp(s[kept - 1].end, s[i].start) <= 0)
            s[kept++] = s[i];
        else if (bytes_cmp(s[kept - 1].end, s[i].end) < 0)
            s[kept - 1].end = s[i].end;
    *n = kept;
}

static void sort_declared(column_query *q)
{
    uint32_t kept = 0, n = q->n_declared;
    declared_name *d = q->declared;
    if (n > 1)
        qsort(d, n, sizeof *d, cmp_declared);
    for (uint32_t i = 0; i < n; i++)
        if (!kept || d[kept - 1].column != d[i].column)
            d[kept++] = d[i];
    q->n_declared = kept;
    for (uint32_t i = 0; q->reversed && i < kept / 2; i++) {
        declared_name swap = d[i];
        d[i] = d[kept - 1 - i];
        d[kept - 1 - i] = swap;
    }
}

/* Rows that the cells from low to high are in. */
static void add_rows(column_query *q, bytes low, bytes high)
{
    if (q->layout->shape != SHAPE_CELLS)
        return;
    clustering_slice rows = cell_rows(q->layout, low, high);
    if (bytes_cmp(rows.start, rows.end) < 0)
        q->rows[q->n_rows++] = rows;
}

static void query_names(column_query *q, bytes super, const thrift_list_bytes *names)
{
    q->count = UINT32_MAX;
    q->slices = arena_array(q->layout->arena, clustering_slice, names->n + 1);
    q->rows = arena_array(q->layout->arena, clustering_slice, names->n);
    q->declared = arena_array(q->layout->arena, declared_name,
                              q->layout->shape == SHAPE_STATIC ? names->n : 0);
    for (size_t i = 0; i < names->n; i++) {
        const column *declared = column_declared(q->layout, names->v[i]);
        clustering_slice s = column_interval(q->layout, super, names->v[i]);
        add_rows(q, names->v[i], names->v[i]);
        if (declared)
            q->declared[q->n_declared++] = (declared_name){s.start, declared};
        if (!declared || q->layout->moving)
            q->slices[q->n_slices++] = s;
    }
}

bool column_query_holds(const column_query *q, bytes place)
{
    uint32_t low = 0, high = q->n_slices; /* the first slice that ends after the place */
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (bytes_cmp(place, q->slices[mid].end) < 0)
            high = mid;
        else
            low = mid + 1;
    }
    return low < q->n_slices && bytes_cmp(q->slices[low].start, place) <= 0;
}

/* The declared columns in the slices, which are sorted and disjoint by now. */
static void declare_within(column_query *q)
{
    const table *t = q->layout->table;
    if (q->layout->shape != SHAPE_STATIC)
        return;
    q->declared = arena_array(q->layout->arena, declared_name, t->n_static);
    for (unsigned i = 0; i < t->n_columns; i++) {
        const column *c = &t->columns[i];
        if (c->kind != COLUMN_STATIC)
            continue;
        bytes at = column_encode(q->layout, BYTES_NULL, c->name_bytes);
        if (column_query_holds(q, at))
            q->declared[q->n_declared++] = (declared_name){at, c};
    }
}

static void begin_ranges(column_query *q, bool reversed, int32_t count, size_t n)
{
    q->reversed = reversed;
    q->count = (uint32_t)count;
    q->slices = arena_array(q->layout->arena, clustering_slice, n);
    q->rows = arena_array(q->layout->arena, clustering_slice, n);
}

static void add_range(column_query *q, bytes super, bytes start, bytes finish)
{
    bytes low = q->reversed ? finish : start, high = q->reversed ? start : finish;
    clustering_slice s = {column_bound(q->layout, super, low, false),
                          column_bound(q->layout, super, high, true)};
    add_rows(q, low, high);
    if (bytes_cmp(s.start, s.end) < 0)
        q->slices[q->n_slices++] = s;
}

void column_query_init(column_query *q, const column_layout *v, bytes super,
                       const thrift_slice_predicate *p)
{
    *q = (column_query){.layout = v, .supers = v->shape == SHAPE_SUPER && !super.p};
    q->whole = p->slice_range && p->slice_range->count && !p->slice_range->start.n &&
               !p->slice_range->finish.n && !super.p;
    if (p->slice_range) {
        begin_ranges(q, p->slice_range->reversed, p->slice_range->count, 1);
        add_range(q, super, p->slice_range->start, p->slice_range->finish);
        declare_within(q);
    } else {
        query_names(q, super, &p->column_names);
    }
    sort_and_unite(q->slices, &q->n_slices);
    sort_and_unite(q->rows, &q->n_rows);
    sort_declared(q);
}

void column_query_slices(column_query *q, const column_layout *v,
                         const thrift_multi_slice_request *r)
{
    bytes super = r->column_parent->super_column;
    *q = (column_query){.layout = v, .supers = v->shape == SHAPE_SUPER && !super.p};
    begin_ranges(q, r->reversed, r->count, r->column_slices.n);
    for (size_t i = 0; i < r->column_slices.n; i++)
        add_range(q, super, r->column_slices.v[i].start, r->column_slices.v[i].finish);
    sort_and_unite(q->slices, &q->n_slices);
    declare_within(q);
    sort_and_unite(q->rows, &q->n_rows);
    sort_declared(q);
}

/* An interval that holds nothing: only declared columns were asked for. */
static const clustering_slice nothing = {{(const uint8_t *)"\x20", 1},
                                         {(const uint8_t *)"\x20", 1}};

/* A row at either end of a slice may have none of its cells, and a column that is declared may have
 * a row besides. */
static uint32_t rows_wanted(const column_query *q)
{
    uint32_t cut = (q->whole ? 0 : 2 * q->n_rows) + (q->layout->moving ? q->n_declared : 0);
    return q->supers || q->count > UINT32_MAX - cut ? UINT32_MAX : q->count + cut;
}

static void apply_to_cells(const column_query *q, read_command *c)
{
    static const uint8_t past_statics = CELL_STATICS + 1;
    c->n_slices = q->whole ? 0 : q->n_rows ? q->n_rows : 1;
    c->slices = q->n_rows ? q->rows : &nothing;
    c->with_static = table_has_static(q->layout->table) && q->n_slices &&
                     bytes_cmp(q->slices[0].start, bytes_of(&past_statics, 1)) < 0;
}

void column_query_apply(const column_query *q, read_command *c)
{
    c->n_slices = q->n_slices ? q->n_slices : 1;
    c->slices = q->n_slices ? q->slices : &nothing;
    c->reversed = q->reversed;
    c->with_static = q->n_declared != 0;
    c->partition_limit = rows_wanted(q);
    if (q->layout->shape == SHAPE_CELLS)
        apply_to_cells(q, c);
}

/* ---- from rows to columns ---- */

void column_collector_init(column_collector *c, const column_query *q, int64_t now_s, arena *a)
{
    *c = (column_collector){.query = q, .arena = a, .now_s = now_s, .super = BYTES_NULL};
}

static thrift_column column_of(bytes name, const cell *value)
{
    return (thrift_column){
        .name = name,
        .value = value->value.p ? value->value : BYTES_EMPTY,
        .timestamp = value->timestamp,
        .has_timestamp = true,
        .ttl = value->ttl_s,
        .has_ttl = value->flags & CELL_EXPIRING,
    };
}

static thrift_column_or_super_column *collect_new(column_collector *c)
{
    if (c->out.n == c->cap) {
        c->cap = c->cap ? c->cap * 2 : 4;
        thrift_column_or_super_column *more = arena_alloc(c->arena, c->cap * sizeof *more);
        if (c->out.n)
            memcpy(more, c->out.v, c->out.n * sizeof *more);
        c->out.v = more;
    }
    thrift_column_or_super_column *one = &c->out.v[c->out.n++];
    *one = (thrift_column_or_super_column){0};
    return one;
}

void column_collector_add(column_collector *c, bytes name, const cell *value)
{
    c->n++;
    if (c->counting)
        return;
    thrift_column *column = arena_alloc(c->arena, sizeof *column);
    *column = column_of(name, value);
    collect_new(c)->column = column;
}

static void emit_declared(column_collector *c, const declared_name *d)
{
    const cell *value = c->static_row ? row_find(c->static_row, d->column->id) : NULL;
    if (c->leftover_of == d->column && (!value || value->timestamp < c->leftover.timestamp))
        value = &c->leftover;
    if (value && cell_is_live(value, c->now_s))
        column_collector_add(c, d->column->name_bytes, value);
}

/* Declared columns that come before the place; null: all that are left. */
static void emit_declared_before(column_collector *c, bytes place)
{
    const column_query *q = c->query;
    while (c->next_declared < q->n_declared && !column_collector_is_full(c)) {
        const declared_name *d = &q->declared[c->next_declared];
        int order = place.p ? bytes_cmp(d->at, place) : -1;
        if (place.p && (q->reversed ? order < 0 : order > 0))
            return;
        emit_declared(c, d);
        c->next_declared++;
    }
}

static void append_to_super(column_collector *c, bytes name, const cell *value)
{
    thrift_list_column *list = &c->out.v[c->out.n - 1].super_column->columns;
    if (list->n == c->super_cap) {
        c->super_cap = c->super_cap ? c->super_cap * 2 : 4;
        thrift_column *more = arena_alloc(c->arena, c->super_cap * sizeof *more);
        if (list->n)
            memcpy(more, list->v, list->n * sizeof *more);
        list->v = more;
    }
    list->v[list->n++] = column_of(name, value);
}

static bool emit_in_super(column_collector *c, const column_name *at, const cell *value)
{
    bool next = !bytes_eq(at->super, c->super);
    if (next && column_collector_is_full(c))
        return false;
    c->super = at->super; /* the newer copy: that of an earlier page may be gone */
    if (next) {
        c->n++;
        c->super_cap = 0;
    }
    if (c->counting)
        return true;
    if (next) {
        thrift_super_column *s = arena_new(c->arena, thrift_super_column);
        s->name = at->super;
        collect_new(c)->super_column = s;
    }
    append_to_super(c, at->name, value);
    return true;
}

/* A row that CQL wrote may be there by its marker alone: an empty value, then. */
static bool column_value(const column_collector *c, const row *r, cell *ret)
{
    const cell *value = row_find(r, c->query->layout->value->id);
    if (value && cell_is_live(value, c->now_s)) {
        *ret = *value;
        return true;
    }
    *ret = (cell){.timestamp = r->live.timestamp,
                  .flags = r->live.ttl_s ? CELL_EXPIRING : 0,
                  .ttl_s = r->live.ttl_s,
                  .value = BYTES_EMPTY};
    return liveness_is_live(r->live, c->now_s);
}

static bool collect_row(column_collector *c, const row *r)
{
    cell value;
    column_name at = {BYTES_NULL, BYTES_NULL};
    if (!column_value(c, r, &value))
        return true;
    bool needs_name = !c->counting || c->query->supers;
    if (needs_name && !column_name_of(c->query->layout, r, c->now_s, c->arena, &at))
        return true;
    c->leftover_of = at.name.p ? column_declared(c->query->layout, at.name) : NULL;
    c->leftover = value;
    if (c->leftover_of && !c->query->layout->moving)
        return true; /* it has moved since */
    if (c->query->supers)
        return emit_in_super(c, &at, &value);
    emit_declared_before(c, r->clustering);
    if (column_collector_is_full(c) || c->leftover_of)
        return !column_collector_is_full(c);
    column_collector_add(c, at.name, &value);
    return !column_collector_is_full(c);
}

bool column_collect(column_collector *c, const partition *p)
{
    if (c->query->layout->shape == SHAPE_CELLS)
        return cell_collect(c, p);
    if (p->static_row)
        c->static_row = p->static_row;
    if (p->static_row && c->counting) /* their order does not matter, and the row will be gone */
        emit_declared_before(c, BYTES_NULL);
    for (uint32_t i = 0; i < p->n_rows; i++)
        if (column_collector_is_full(c) && !c->query->supers)
            return false;
        else if (!collect_row(c, p->rows[i]))
            return false;
    return c->query->supers || !column_collector_is_full(c);
}

static void count_column(const thrift_column *from, thrift_counter_column *to)
{
    *to = (thrift_counter_column){.name = from->name, .value = counter_total(from->value)};
}

static void become_counters(column_collector *c, thrift_column_or_super_column *one)
{
    if (one->column) {
        one->counter_column = arena_new(c->arena, thrift_counter_column);
        count_column(one->column, one->counter_column);
        one->column = NULL;
        return;
    }
    const thrift_list_column *from = &one->super_column->columns;
    thrift_counter_super_column *to = arena_new(c->arena, thrift_counter_super_column);
    to->name = one->super_column->name;
    to->columns.n = from->n;
    to->columns.v = arena_alloc(c->arena, from->n * sizeof *to->columns.v);
    for (size_t i = 0; i < from->n; i++)
        count_column(&from->v[i], &to->columns.v[i]);
    one->counter_super_column = to;
    one->super_column = NULL;
}

/* Columns of a super column have one order, whichever super columns have. */
static void turn_columns(column_collector *c)
{
    for (size_t i = 0; i < c->out.n; i++) {
        thrift_list_column *l = &c->out.v[i].super_column->columns;
        for (size_t k = 0; k < l->n / 2; k++) {
            thrift_column swap = l->v[k];
            l->v[k] = l->v[l->n - 1 - k];
            l->v[l->n - 1 - k] = swap;
        }
    }
}

void column_collector_end(column_collector *c)
{
    if (c->query->supers && c->query->reversed)
        turn_columns(c);
    if (c->query->layout->shape == SHAPE_CELLS)
        cell_collect_end(c);
    else if (!c->query->supers)
        emit_declared_before(c, BYTES_NULL);
    bool counters = table_is_counter(c->query->layout->table) && !c->query->keeps_shards;
    for (size_t i = 0; counters && i < c->out.n; i++)
        become_counters(c, &c->out.v[i]);
}
