/* Operations of INSERT, UPDATE and DELETE as cells of one row. */
#include "base/alloc.h"
#include "cql/modify/modify.h"
#include "cql/statement/guards.h"
#include "cql/terms/numbers.h"
#include "model/row/spelling.h"

/* Prepended list elements count down from here (2010-01-01), as Cassandra's do, so that they sort
 * before everything that was appended. */
#define PREPEND_FROM_US INT64_C(1262304000000000)

typedef struct filler {
    const write_params *w;
    row *row;
    uint32_t cap;
    bool unsorted;
} filler;

static cell *add_cell(filler *f, const column *col)
{
    row *r = f->row;
    if (r->n_cells == f->cap) {
        f->cap = f->cap ? f->cap * 2 : 8;
        cell *p = arena_array(f->w->x->rq.arena, cell, f->cap);
        if (r->n_cells)
            memcpy(p, r->cells, r->n_cells * sizeof *p);
        r->cells = p;
    }
    cell *c = &r->cells[r->n_cells++];
    *c = (cell){.column = col->id, .timestamp = f->w->timestamp, .local_s = NO_DELETION_TIME};
    return c;
}

/* A value, or with a null a tombstone. */
static inline void fill_cell(filler *f, const column *col, bytes path, bytes value)
{
    cell *c = add_cell(f, col);
    c->path = path;
    c->value = value;
    if (!value.p) {
        c->flags = CELL_TOMBSTONE;
        c->local_s = f->w->x->now_s;
    } else if (f->w->ttl_s) {
        c->flags = CELL_EXPIRING;
        c->ttl_s = f->w->ttl_s;
        c->local_s = f->w->expiry_s;
    }
}

static void delete_column(filler *f, const column *col, int64_t timestamp)
{
    row *r = f->row;
    column_deletion *p = arena_array(f->w->x->rq.arena, column_deletion, r->n_column_deletions + 1);
    if (r->n_column_deletions)
        memcpy(p, r->column_deletions, r->n_column_deletions * sizeof *p);
    p[r->n_column_deletions++] = (column_deletion){col->id, {timestamp, f->w->x->now_s}};
    r->column_deletions = p;
}

/* ---- paths ---- */

static bytes key_path(filler *f, const type *t, bytes v)
{
    return type_key_form(t, v, f->w->x->rq.arena);
}

static bytes field_path(filler *f, unsigned field)
{
    uint8_t *p = arena_alloc(f->w->x->rq.arena, 2);
    put_be16(p, (uint16_t)field);
    return bytes_of(p, 2);
}

/* The path of a list element: a time-based UUID in byte-comparable form; ticks are 100 ns. */
static bytes list_path(filler *f, int64_t ticks)
{
    env *e = f->w->x->rq.env;
    uuid u = uuid_time(ticks / 10, (unsigned)(ticks % 10), env_random(e));
    return key_path(f, type_native(TYPE_TIMEUUID), uuid_bytes(&u));
}

static void fill_list(filler *f, const column *col, elements *it, bool prepend)
{
    exec *x = f->w->x;
    unsigned n = (unsigned)it->left;
    int64_t us = cql_next_timestamp(x->q, x->rq.env, n / 10 + 1), ticks = us * 10;
    if (prepend)
        ticks = (2 * PREPEND_FROM_US - us) * 10 - n;
    bytes item;
    for (unsigned i = 0; elements_next(it, &item); i++)
        fill_cell(f, col, list_path(f, ticks + i), item);
}

static void fill_set(filler *f, const column *col, elements *it)
{
    const type *t = col->type->args[0];
    bytes item;
    while (elements_next(it, &item)) {
        bytes path = key_path(f, t, item);
        bool kept = path_loses_bytes(t, path, item, f->w->x->rq.arena);
        fill_cell(f, col, path, kept ? item : BYTES_EMPTY);
    }
}

/* Of a map; with a null its tombstone. */
static void fill_entry(filler *f, const column *col, bytes key, bytes value)
{
    arena *a = f->w->x->rq.arena;
    bytes path = key_path(f, col->type->args[0], key);
    fill_cell(f, col, path, value);
    if (!value.p || !path_loses_bytes(col->type->args[0], path, key, a))
        return;
    cell spelling = spelling_of(&f->row->cells[f->row->n_cells - 1], key, a);
    *add_cell(f, col) = spelling;
}

static void fill_map(filler *f, const column *col, elements *it)
{
    bytes k, v;
    while (elements_next(it, &k) && elements_next(it, &v))
        fill_entry(f, col, k, v);
}

static void fill_fields(filler *f, const column *col, elements *it)
{
    bytes v;
    for (unsigned i = 0; elements_next(it, &v); i++)
        if (v.p)
            fill_cell(f, col, field_path(f, i), v);
}

static int fill_elements(filler *f, const column *col, bytes value, bool prepend)
{
    elements it;
    int r = elements_open(col->type, value, &it, f->w->x->rq.err);
    if (r < 0)
        return r;
    f->unsorted = true;
    switch (col->type->kind) {
    case TYPE_LIST:
        fill_list(f, col, &it, prepend);
        break;
    case TYPE_SET:
        fill_set(f, col, &it);
        break;
    case TYPE_MAP:
        fill_map(f, col, &it);
        break;
    default:
        fill_fields(f, col, &it);
    }
    return 0;
}

static int remove_elements(filler *f, const column *col, bytes value)
{
    elements it;
    bytes item;
    const type *element = col->type->args[0];
    const type set = {.kind = TYPE_SET, .frozen = true, .n_args = 1, .args = &element};
    int r = elements_open(&set, value, &it, f->w->x->rq.err);
    f->unsorted = true;
    while (r == 0 && elements_next(&it, &item))
        fill_cell(f, col, key_path(f, element, item), BYTES_NULL);
    return r;
}

static int put_entry(filler *f, const operation *op, bytes value)
{
    bytes key;
    int r = term_value(op->key, f->w->x, &key);
    if (r < 0)
        return r;
    if (!key.p || bytes_is_unset(key))
        return err_set(f->w->x->rq.err, ERR_INVALID, "Invalid %s map key",
                       key.p ? "unset" : "null");
    fill_entry(f, op->column, key, value);
    f->unsorted = true;
    return 0;
}

/* ---- values as they are ---- */

/* What the operations before have made of them. */
static const cell *present_cells(filler *f, const column *col, unsigned *ret_n)
{
    arena *a = f->w->x->rq.arena;
    bool is_static = col->kind == COLUMN_STATIC;
    const partition *present = f->w->present;
    const row *have = is_static && present ? present->static_row
                                           : partition_find_row(present, f->row->clustering);
    if (f->row->n_cells || f->row->n_column_deletions) {
        row *changed = row_copy(f->row, a);
        row_sort(changed, a);
        have = have ? row_merge(have, changed, a) : changed;
    }
    row_view v = {.row = is_static ? NULL : have, .statics = is_static ? have : NULL};
    return row_view_cells(&v, col, ret_n);
}

static int list_at(filler *f, const operation *op, bytes value)
{
    exec *x = f->w->x;
    bool deletes = op->kind == OP_LIST_DELETE;
    int64_t index, size = 0;
    unsigned n;
    bytes key;
    int r = term_value(op->key, x, &key);
    if (r < 0 || (bytes_is_unset(key) && deletes))
        return r;
    if (key.n != 4)
        return err_set(x->rq.err, ERR_INVALID, "Invalid %s value for list index",
                       bytes_is_unset(key) ? "unset" : "null");
    index = (int32_t)get_be32(key.p);
    const cell *cells = present_cells(f, op->column, &n), *found = NULL;
    for (unsigned i = 0; i < n; i++)
        if (cell_is_live(&cells[i], x->now_s) && size++ == index)
            found = &cells[i];
    if (!size)
        return err_set(x->rq.err, ERR_INVALID, "Attempted to %s an element %s a list which is null",
                       deletes ? "delete" : "set", deletes ? "from" : "on");
    if (!found)
        return err_set(x->rq.err, ERR_INVALID, "List index %lld out of bound, list has size %lld",
                       (long long)index, (long long)size);
    f->unsorted = true;
    fill_cell(f, op->column, found->path, value);
    return 0;
}

static int list_discard(filler *f, const operation *op, bytes values)
{
    exec *x = f->w->x;
    const type *t = op->column->type;
    unsigned n;
    const cell *cells = present_cells(f, op->column, &n);
    for (unsigned i = 0; i < n; i++) {
        elements it;
        bytes item;
        int r = elements_open(t, values, &it, x->rq.err);
        if (r < 0)
            return r;
        bool same = false;
        while (elements_next(&it, &item))
            same |= bytes_eq(item, cells[i].value);
        if (same && cell_is_live(&cells[i], x->now_s))
            fill_cell(f, op->column, cells[i].path, BYTES_NULL);
    }
    f->unsorted = true;
    return 0;
}

/* Nothing becomes of a null. */
static int increment(filler *f, const operation *op, bytes by)
{
    exec *x = f->w->x;
    type_kind k = op->column->type->kind;
    unsigned n;
    if (!by.p || (number_is(k) && !by.n))
        return err_set(x->rq.err, ERR_INVALID, "Invalid null value to add to column %s",
                       op->column->name);
    const cell *present = present_cells(f, op->column, &n);
    if (!n || !cell_is_live(present, x->now_s) || (number_is(k) && !present->value.n))
        return 0;
    bytes both[] = {present->value, by}, sum;
    number_operation o = {op->kind == OP_PLUS ? '+' : '-', {k, k}, k, both};
    const char *why = NULL;
    if (number_is(k))
        why = number_operate(&o, x->rq.arena, &sum);
    else
        sum = arena_join(x->rq.arena, both[0], both[1]);
    if (why)
        return err_set(x->rq.err, ERR_INVALID, "%s", why);
    f->unsorted = true;
    fill_cell(f, op->column, BYTES_NULL, sum);
    return guard_cell(x, op->column, sum);
}

static int count(filler *f, const operation *op, bytes v)
{
    exec *x = f->w->x;
    if (!v.p || v.n != 8)
        return err_set(x->rq.err, ERR_INVALID, "Invalid null value for counter increment");
    int64_t n = (int64_t)get_be64(v.p);
    if (op->kind == OP_COUNT_DOWN && n == INT64_MIN)
        return err_set(x->rq.err, ERR_INVALID,
                       "The negation of %lld overflows supported counter precision (signed 8 bytes "
                       "integer)",
                       (long long)n);
    cell *c = add_cell(f, op->column);
    c->flags = CELL_COUNTER;
    c->value = counter_increment(x->rq.arena, op->kind == OP_COUNT_DOWN ? -n : n);
    return 0;
}

/* Operations with a value, which is set. */
static int run_value_op(filler *f, const operation *op, bytes v)
{
    const column *col = op->column;
    switch (op->kind) {
    case OP_ASSIGN:
        if (f->w->timestamp - 1 != NO_TIMESTAMP) /* else no element can be older */
            delete_column(f, col, f->w->timestamp - 1);
        return v.p ? fill_elements(f, col, v, false) : 0;
    case OP_ADD:
    case OP_PREPEND:
        return v.p ? fill_elements(f, col, v, op->kind == OP_PREPEND) : 0;
    case OP_REMOVE:
        return v.p ? remove_elements(f, col, v) : 0;
    case OP_LIST_PUT:
        return list_at(f, op, v);
    case OP_LIST_DISCARD:
        return v.p ? list_discard(f, op, v) : 0;
    case OP_COUNT_UP:
    case OP_COUNT_DOWN:
        return count(f, op, v);
    case OP_PLUS:
    case OP_MINUS:
        return increment(f, op, v);
    case OP_PUT:
        return put_entry(f, op, v);
    default:
        must(op->kind == OP_SET_FIELD);
        f->unsorted = true;
        fill_cell(f, col, field_path(f, op->field), v);
        return 0;
    }
}

/* The value that an operation writes, or leaves as it is. */
static int written_value(const write_params *w, const operation *op, bytes *ret)
{
    int r = term_value(op->value, w->x, ret);
    if (r < 0 || bytes_is_unset(*ret))
        return r;
    if (op->kind <= OP_PREPEND)
        return guard_value(w->x, op->column, *ret);
    bool is_cell = op->kind == OP_PUT || op->kind == OP_SET_FIELD || op->kind == OP_LIST_PUT;
    return is_cell ? guard_cell(w->x, op->column, *ret) : 0;
}

static int run_op(filler *f, const operation *op)
{
    const column *col = op->column;
    bytes v = BYTES_NULL;
    int r = op->value ? written_value(f->w, op, &v) : 0;
    if (r < 0 || bytes_is_unset(v))
        return r;
    switch (op->kind) {
    case OP_SET:
        fill_cell(f, col, BYTES_NULL, v);
        return 0;
    case OP_SET_EMPTY:
        fill_cell(f, col, BYTES_NULL, BYTES_EMPTY);
        return 0;
    case OP_DELETE:
        if (type_is_multicell(col->type))
            delete_column(f, col, f->w->timestamp);
        else
            fill_cell(f, col, BYTES_NULL, BYTES_NULL);
        return 0;
    case OP_LIST_DELETE:
        return list_at(f, op, BYTES_NULL);
    case OP_DELETE_KEY:
        return put_entry(f, op, BYTES_NULL);
    case OP_DELETE_FIELD:
        f->unsorted = true;
        fill_cell(f, col, field_path(f, op->field), BYTES_NULL);
        return 0;
    default:
        return run_value_op(f, op, v);
    }
}

int row_fill(const modify_plan *p, const write_params *w, bool statics, row *ret)
{
    filler f = {w, ret, p->n_ops, false};
    ret->cells = arena_alloc(w->x->rq.arena, p->n_ops * sizeof(cell));
    for (unsigned i = 0; i < p->n_ops; i++) {
        const operation *op = &p->ops[i];
        if ((op->column->kind == COLUMN_STATIC) != statics)
            continue;
        int r;
        if (__builtin_expect(op->kind == OP_SET, 1)) {
            bytes v;
            r = written_value(w, op, &v);
            if (r == 0 && !bytes_is_unset(v))
                fill_cell(&f, op->column, BYTES_NULL, v);
        } else {
            r = run_op(&f, op);
        }
        if (r < 0)
            return r;
    }
    if (f.unsorted)
        row_sort(ret, w->x->rq.arena);
    return 0;
}
