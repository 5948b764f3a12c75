#include "model/row/raw_clustering.h"
#include "model/row/spelling.h"
#include "server/thrift/columns/cells.h"

/* A row, or the static one, whose cells become columns. */
typedef struct cell_walk {
    column_collector *c;
    const row *row;
    bool is_static;
    bytes *parts;  /* of a name: the clustering, and space for two more */
    size_t prefix; /* length of the row's sort key in the layout's scratch */
} cell_walk;

static bool is_selected(const cell_walk *w, bytes column, bytes path)
{
    const column_layout *v = w->c->query->layout;
    if (w->c->query->whole)
        return true;
    v->scratch->n = w->prefix;
    cell_put_sort_key(v, column, path);
    buf_u8(v->scratch, CK_END);
    return column_query_holds(w->c->query, buf_view(v->scratch));
}

/* ---- names ---- */

static bytes element_of(const cell_walk *w, const type *t, const cell *value)
{
    reader r = reader_of(value->path);
    if (t->kind == TYPE_UDT)
        return value->path;
    if (t->kind == TYPE_LIST)
        return type_key_decode(type_native(TYPE_TIMEUUID), &r, false, w->c->arena);
    return element_key(t, value, w->row->cells + w->row->n_cells, w->c->arena);
}

/* Returns null if the columns are only counted. */
static bytes name_of(const cell_walk *w, bytes column, const type *t, const cell *value)
{
    bytes element = BYTES_NULL;
    if (w->c->counting)
        return BYTES_NULL;
    if (value->path.p)
        element = element_of(w, t, value);
    unsigned n = w->c->query->layout->table->n_clustering;
    w->parts[n] = column;
    w->parts[n + 1] = element;
    bytes name = composite_join(w->c->arena, w->parts, n + 1 + (element.p != NULL));
    if (!w->is_static)
        return name;
    uint8_t *marked = arena_alloc(w->c->arena, name.n + 2);
    marked[0] = marked[1] = 0xff;
    memcpy(marked + 2, name.p, name.n);
    return bytes_of(marked, name.n + 2);
}

/* ---- cells ---- */

static void collect_cell(const cell_walk *w, const column *col, const cell *value)
{
    cell shown = *value;
    if (!cell_is_live(value, w->c->now_s) || !is_selected(w, col->name_bytes, value->path))
        return;
    if (value->path.p && col->type->kind == TYPE_SET)
        shown.value = BYTES_EMPTY;
    column_collector_add(w->c, name_of(w, col->name_bytes, col->type, value), &shown);
}

static void collect_column(const cell_walk *w, const column *col)
{
    const cell *first = row_find(w->row, col->id);
    uint32_t n = 0;
    while (first && first + n < w->row->cells + w->row->n_cells && first[n].column == col->id)
        n++;
    for (uint32_t i = 0; i < n && !column_collector_is_full(w->c); i++)
        collect_cell(w, col, &first[w->c->query->reversed ? n - 1 - i : i]);
}

static void collect_marker(const cell_walk *w)
{
    liveness l = w->row->live;
    cell marker = {.timestamp = l.timestamp,
                   .flags = l.ttl_s ? CELL_EXPIRING : 0,
                   .ttl_s = l.ttl_s,
                   .value = BYTES_EMPTY};
    if (liveness_is_live(l, w->c->now_s) && !column_collector_is_full(w->c) &&
        is_selected(w, BYTES_EMPTY, BYTES_NULL))
        column_collector_add(w->c, name_of(w, BYTES_EMPTY, NULL, &marker), &marker);
}

/* Collects the columns in name order. The row marker has the empty name. */
static void collect_columns(const cell_walk *w)
{
    const table *t = w->c->query->layout->table;
    bool reversed = w->c->query->reversed;
    column_kind kind = w->is_static ? COLUMN_STATIC : COLUMN_REGULAR;
    if (!reversed)
        collect_marker(w);
    for (unsigned i = 0; i < t->n_columns; i++) {
        const column *col = &t->columns[reversed ? t->n_columns - 1 - i : i];
        if (col->kind == kind)
            collect_column(w, col);
    }
    if (reversed)
        collect_marker(w);
}

static void collect_row(column_collector *c, const row *r, bool is_static)
{
    const column_layout *v = c->query->layout;
    unsigned n = v->table->n_clustering;
    cell_walk w = {.c = c, .row = r, .is_static = is_static};
    w.parts = arena_array(c->arena, bytes, n + 2);
    v->scratch->n = 0;
    if (is_static) {
        for (unsigned i = 0; i < n; i++)
            w.parts[i] = BYTES_EMPTY;
        buf_u8(v->scratch, CELL_STATICS);
    } else {
        if (row_clustering(r, &v->table->clustering, c->now_s, c->arena, w.parts) < 0)
            return;
        buf_bytes(v->scratch, bytes_of(r->clustering.p, r->clustering.n - 1));
    }
    w.prefix = v->scratch->n;
    collect_columns(&w);
}

bool cell_collect(column_collector *c, const partition *p)
{
    bool first = p->static_row && !c->static_row;
    if (first)
        c->static_row = p->static_row;
    if (first && (c->counting || !c->query->reversed)) /* a later page may free the row */
        collect_row(c, p->static_row, true);
    for (uint32_t i = 0; i < p->n_rows && !column_collector_is_full(c); i++)
        collect_row(c, p->rows[i], false);
    return !column_collector_is_full(c);
}

void cell_collect_end(column_collector *c)
{
    if (c->static_row && c->query->reversed && !column_collector_is_full(c))
        collect_row(c, c->static_row, true);
}
