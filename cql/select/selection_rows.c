/* What a SELECT makes of the rows that it reads: filtered, projected, grouped or aggregated. */
#include "cql/select/selection.h"
#include "model/cdc/log_row.h"
#include "model/row/raw_clustering.h"

/* ---- one row ---- */

/* Large values take long, and a statement may ask for the same one many times. */
static int co_fn keep_value(selection *s, bytes *v)
{
    int r = 0;
    if (v->n)
        r = request_copy(&s->x->rq, *v, v);
    else if (v->p && !bytes_is_unset(*v))
        *v = BYTES_EMPTY;
    return r < 0 ? r : pace_check(&s->x->pace, &s->x->rq, v->n);
}

int co_fn selection_expect(selection *s, size_t rows)
{
    must(rows > s->n_rows);
    arena *a = s->x->rq.arena;
    unsigned width = s->p->n_columns;
    size_t size = rows * width * sizeof(bytes);
    int r = size > ACCOUNT_ALLOWANCE ? request_reserve(&s->x->rq, size) : 0;
    if (r < 0)
        return r;
    bytes *values = arena_alloc(a, size);
    if (s->n_rows)
        memcpy(values, s->values, s->n_rows * width * sizeof *values);
    s->values = values;
    s->cap = rows;
    if (!s->p->sort_rows)
        return 0;
    bytes *order = arena_alloc(a, rows * sizeof *order);
    if (s->n_rows)
        memcpy(order, s->order, s->n_rows * sizeof *order);
    s->order = order;
    return 0;
}

static int co_fn selection_add(selection *s, bytes **ret)
{
    int r = s->n_rows == s->cap ? selection_expect(s, s->cap ? s->cap * 2 : 1) : 0;
    if (r == 0)
        *ret = s->values + s->n_rows++ * s->p->n_columns;
    return r;
}

/* Cells and wanted columns are both sorted by id: one walk. */
static void co_fn project_cells(const row_values *v, const row *r, const cell_targets *wanted,
                                bytes *out)
{
    const cell *c = NULL, *end = NULL;
    if (r && r->n_cells)
        c = r->cells, end = c + r->n_cells;
    if (v->cache) { /* many LETs may read this row, so none walks through its collections */
        for (unsigned i = 0; i < wanted->n; i++)
            out[wanted->at[i].out] = row_values_value(v, wanted->at[i].column);
        return;
    }
    for (unsigned i = 0; i < wanted->n; i++) {
        const cell_target *t = &wanted->at[i];
        while (c < end && c->column < t->column->id)
            c++;
        bytes value = BYTES_NULL;
        if (c < end && c->column == t->column->id) {
            if (t->multicell && i && t[-1].column == t->column) /* is built once */
                value = out[t[-1].out];
            else if (t->multicell || (c->flags & CELL_COUNTER))
                value = row_values_value(v, t->column);
            else if (cell_is_live(c, v->now_s))
                value = c->value;
        }
        out[t->out] = value;
    }
}

static void co_fn project_row(const select_plan *p, const row_values *v, bytes *out)
{
    for (unsigned i = 0; i < p->keys.n; i++) {
        const cell_target *t = &p->keys.at[i];
        out[t->out] = v->key_parts[t->column->position];
    }
    for (unsigned i = 0; i < p->clusterings.n; i++) {
        const cell_target *t = &p->clusterings.at[i];
        out[t->out] = v->clustering ? v->clustering[t->column->position] : BYTES_NULL;
    }
    if (p->cells.n)
        project_cells(v, v->row, &p->cells, out);
    if (p->statics.n)
        project_cells(v, v->statics, &p->statics, out);
}

/* Of a row, or at the end (states) of all. What is made lies in the row's memory. */
static int co_fn value_of_row(exec *x, const term *t, const row_values *v,
                              const aggregate_state *states, bytes *ret)
{
    arena *own = x->rq.arena;
    *ret = BYTES_NULL;
    x->row = v;
    x->states = states;
    x->rq.arena = v->a;
    int r = term_value(t, x, ret);
    x->rq.arena = own;
    return r;
}

/* The same, to stay: a constant in it may go with its statement. */
static int co_fn selection_value(selection *s, const term *t, const row_values *v,
                                 const aggregate_state *states, bytes *ret)
{
    int r = value_of_row(s->x, t, v, states, ret);
    return r < 0 ? r : keep_value(s, ret);
}

/* To the aggregates in a term; or, of a group's first row, its value. */
static int co_fn selection_feed(selection *s, unsigned i, const row_values *v, bool first)
{
    exec *x = s->x;
    const term *t = s->p->columns[i];
    arena *own = x->rq.arena;
    if (!t->has_aggregate)
        return first ? selection_value(s, t, v, NULL, &s->firsts[i]) : 0;
    x->row = v;
    x->rq.arena = v->a;
    int r = aggregates_feed(t, x, s->states, own);
    x->rq.arena = own;
    return r;
}

static int co_fn add_row(selection *s, const row_values *v)
{
    const select_plan *p = s->p;
    bytes *out;
    int r = selection_add(s, &out);
    if (r < 0)
        return r;
    if (p->plain)
        project_row(p, v, out);
    if (p->plain && !s->scratch)
        return 0;
    for (unsigned i = 0; i < p->n_columns && r == 0; i++)
        r = p->plain ? keep_value(s, &out[i]) : selection_value(s, p->columns[i], v, NULL, &out[i]);
    return r;
}

static int co_fn aggregate_row(selection *s, const row_values *v)
{
    for (unsigned i = 0; i < s->p->n_columns; i++) {
        int r = selection_feed(s, i, v, s->n_rows == 0);
        if (r < 0)
            return r;
    }
    s->n_rows++;
    return 0;
}

/* ---- GROUP BY ---- */

/* What rows of one group have in common: clustering values, or the last made into another. */
static int co_fn group_of(selection *s, const row_values *v, bytes *ret)
{
    const select_plan *p = s->p;
    unsigned n = p->group_columns;
    for (unsigned i = 0; i < n; i++)
        ret[i] = v->clustering ? v->clustering[i] : BYTES_NULL;
    return p->group_by ? value_of_row(s->x, p->group_by, v, NULL, &ret[n - 1]) : 0;
}

static bool same_group(const selection *s, const bytes *group)
{
    const type *const *types = s->p->table->clustering.types;
    bool same = true;
    for (unsigned i = 0; i < s->p->group_columns && same; i++) {
        bool made = s->p->group_by && i == s->p->group_columns - 1;
        same = type_compare(made ? s->p->group_by->type : types[i], s->group[i], group[i]) == 0;
    }
    return same;
}

/* The columns with aggregates, of all rows since their states were empty. Without any row the
 * others too, of nulls. */
static int co_fn aggregate_values(selection *s, bool no_row, bytes *out)
{
    const select_plan *p = s->p;
    arena *a = s->x->rq.arena;
    bytes *parts = arena_array(a, bytes, p->table->n_partition);
    row_values v = {.table = p->table, .key_parts = parts, .now_s = s->x->now_s, .a = a};
    for (unsigned i = 0; i < p->n_columns; i++) {
        if (!p->columns[i]->has_aggregate && !no_row)
            continue;
        int r = selection_value(s, p->columns[i], &v, s->states, &out[i]);
        if (r < 0)
            return r;
    }
    return 0;
}

/* What the rows since the group began make. */
static int co_fn close_group(selection *s)
{
    if (!s->group_open)
        return 0;
    bytes *out;
    int r = selection_add(s, &out);
    if (r < 0)
        return r;
    memcpy(out, s->firsts, s->p->n_columns * sizeof *out);
    r = aggregate_values(s, false, out);
    if (r < 0)
        return r;
    if (s->p->sort_rows)
        s->order[s->n_rows - 1] = s->group_order;
    s->group_open = false;
    s->at.partition_rows++; /* counts groups here */
    if (!s->p->sort_rows)
        cursor_count(&s->at);
    return 0;
}

/* What ORDER BY over several partitions compares of a row. */
static bytes order_of(selection *s, const row_values *v)
{
    bytes order = BYTES_EMPTY;
    if (v->row)
        order =
            encode_clustering(s->p->table, v->clustering, s->p->order_columns, 0, s->x->rq.arena);
    return order;
}

static int co_fn group_row(selection *s, const row_values *v, const bytes *group)
{
    const select_plan *p = s->p;
    bool first = !s->group_open;
    if (first) {
        s->group_open = true;
        aggregates_reset(s->states, p->n_slots);
        for (unsigned i = 0; i < p->group_columns; i++)
            s->group[i] = selection_keep(s, group[i]);
        s->group_order = s->p->sort_rows ? order_of(s, v) : BYTES_EMPTY;
    }
    for (unsigned i = 0; i < p->n_columns; i++) {
        int r = selection_feed(s, i, v, first);
        if (r < 0)
            return r;
    }
    return 0;
}

/* ---- any row ---- */

static int read_clustering(const select_plan *p, row_values *v, bytes *room, err_info *err)
{
    const table *t = p->table;
    v->clustering = NULL;
    if (!v->row || !p->wants_clustering || !t->n_clustering)
        return 0;
    bytes *values = t->n_clustering <= 8 ? room : arena_array(v->a, bytes, t->n_clustering);
    if (row_clustering(v->row, &t->clustering, v->now_s, v->a, values) < 0)
        return err_set(err, ERR_CORRUPT, "unreadable clustering in table %s.%s", t->keyspace,
                       t->name);
    v->clustering = values;
    return 0;
}

/* ret_stop: the row begins a group, and the one before it was the last that is wanted now. */
static int co_fn take_grouped_row(selection *s, const row_values *v, bool *ret_stop)
{
    bytes *group = arena_array(v->a, bytes, s->p->group_columns + 1);
    int r = group_of(s, v, group);
    if (r == 0 && s->group_open && !same_group(s, group))
        r = close_group(s);
    if (r < 0)
        return r;
    *ret_stop = !s->group_open && (cursor_is_full(&s->at) || cursor_partition_is_full(&s->at));
    return *ret_stop ? 0 : group_row(s, v, group);
}

/* A row that is there: filter, keep, count. ret_stop: see above. */
static int co_fn take_selected_row(selection *s, row_values *v, bool *ret_stop)
{
    bytes room[8];
    int r = pace_check(&s->x->pace, &s->x->rq,
                       sizeof(bytes) * s->p->n_columns +
                           (size_t)PACE_STEP_BYTES * s->p->where.n_compared);
    if (r == 0)
        r = read_clustering(s->p, v, room, s->x->rq.err);
    if (r < 0 || (s->n_filters && (r = filters_match(s->filters, s->n_filters, v, &s->x->rq)) <= 0))
        return r;
    s->tombstones.page_rows += s->p->grouped || s->p->aggregate;
    if (s->p->grouped)
        return take_grouped_row(s, v, ret_stop);
    r = s->p->aggregate ? aggregate_row(s, v) : add_row(s, v);
    if (r == 0 && s->p->sort_rows)
        s->order[s->n_rows - 1] = order_of(s, v);
    s->at.partition_rows++;
    if (!s->p->aggregate && !s->p->sort_rows)
        cursor_count(&s->at);
    return r;
}

/* ---- one partition ---- */

typedef struct taken {
    bool any;  /* the partition has live rows */
    bool more; /* that were left for the next page */
} taken;

static int co_fn take_live_rows(selection *s, const partition *part, row_values *v, taken *ret)
{
    *ret = (taken){0};
    for (uint32_t i = 0; i < part->n_rows; i++) {
        if (!row_is_live(part->rows[i], v->now_s))
            continue;
        ret->any = true;
        if (cursor_partition_is_full(&s->at))
            return 0;
        ret->more = cursor_is_full(&s->at);
        if (ret->more)
            return 0;
        v->row = part->rows[i];
        bool stop = false;
        int r = take_selected_row(s, v, &stop);
        if (r < 0)
            return r;
        if (stop) {
            ret->more = cursor_is_full(&s->at);
            return 0;
        }
        s->at.clustering = v->row->clustering;
    }
    return 0;
}

bool selection_any_live_row(const partition *part, int64_t now_s)
{
    for (uint32_t i = 0; i < part->n_rows; i++)
        if (row_is_live(part->rows[i], now_s))
            return true;
    return false;
}

static int split_key(const table *t, bytes key, bytes *parts, err_info *err)
{
    if (t->n_partition == 1)
        parts[0] = key;
    else if (partition_key_split(key, t->n_partition, parts) < 0)
        return err_set(err, ERR_CORRUPT, "unreadable partition key in table %s.%s", t->keyspace,
                       t->name);
    return 0;
}

/* Rows, or one row for the partition. ended: if there are none here, none follow. */
static int co_fn take_partition_rows(selection *s, const partition *part, row_values *v, bool ended,
                                     bool *ret_more)
{
    taken rows = {0};
    bool stop;
    if (s->first->static_row && row_is_live(s->first->static_row, v->now_s))
        v->statics = s->first->static_row;
    if (s->p->one_per_partition)
        return v->statics || selection_any_live_row(part, v->now_s) ? take_selected_row(s, v, &stop)
                                                                    : 0;
    int r = take_live_rows(s, part, v, &rows);
    *ret_more = rows.more;
    s->has_rows |= rows.any;
    if (s->has_rows || !v->statics || !s->p->static_alone || !ended)
        return r;
    return take_selected_row(s, v, &stop);
}

int co_fn selection_take(selection *s, const partition *part, bool unfinished, arena *a,
                         bool *ret_more)
{
    const table *t = s->p->table;
    bytes room[8];
    bytes *parts = t->n_partition <= 8 ? room : arena_array(a, bytes, t->n_partition);
    bool continued = s->at.key.p && s->at.clustering.p && bytes_eq(s->at.key, part->key);
    *ret_more = false;
    if (!continued) {
        int r = close_group(s);
        if (r < 0)
            return r;
        *ret_more = cursor_is_full(&s->at);
        if (*ret_more)
            return 0;
        cursor_enter(&s->at, part->key);
        s->has_rows = false;
    }
    /* An index read may end in a partition without a live row, and then omits its static row. */
    if (!continued || !s->first || s->scratch || !selection_any_live_row(s->first, s->x->now_s))
        s->first = part;
    s->has_rows |= s->at.partition_rows > 0;
    if (table_is_cdc_log(t) && !s->at.keys && bytes_eq(part->key, CDC_RESETS_KEY))
        return 0; /* a scan shows only the streams */
    int r = split_key(t, part->key, parts, s->x->rq.err);
    if (r < 0)
        return r;
    row_values v = {.table = t, .key = part->key, .key_parts = parts, .now_s = s->x->now_s, .a = a};
    v.cache = a == s->x->rq.arena ? s->x->row_cache : NULL; /* not for a scratch page */
    if (!s->p->plain && !v.cache) {
        v.cache = arena_new(a, map);
        v.cache->arena = a;
    }
    return take_partition_rows(s, part, &v, !unfinished, ret_more);
}

int co_fn selection_project(exec *x, const select_plan *p, const partition *part, bytes *out)
{
    const table *t = p->table;
    arena *a = x->rq.arena;
    bytes key_room[8], clustering_room[8];
    bytes *parts = t->n_partition <= 8 ? key_room : arena_array(a, bytes, t->n_partition);
    row_values v = {t, part->key, parts, .row = part->rows[0], .now_s = x->now_s, .a = a};
    int r = split_key(t, part->key, parts, x->rq.err);
    if (r == 0)
        r = read_clustering(p, &v, clustering_room, x->rq.err);
    if (r == 0)
        project_row(p, &v, out);
    return r;
}

/* ---- the end ---- */

static int co_fn close_aggregate(selection *s)
{
    bytes *rows = s->firsts;
    int r = aggregate_values(s, s->n_rows == 0, rows);
    s->values = rows;
    s->n_rows = 1;
    return r;
}

int co_fn selection_end(selection *s)
{
    if (s->p->aggregate)
        return close_aggregate(s);
    return s->at.stopped ? 0 : close_group(s);
}
