/* data.c: rows and columns: get, set, incr, decr, del, count, list, truncate. */

#include "base/clock.h"
#include "tools/cli/assume.h"
#include "tools/cli/cell.h"
#include "tools/cli/run.h"
#include "tools/cli/value.h"

static int find(cli *c, const statement *s, family *ret_family, cell_path *ret_cell, err_info *e)
{
    int r = family_find(c, s->name, ret_family, e);
    return r < 0 ? r : cell_read(c, ret_family, s, ret_cell, e);
}

static thrift_column_path path_of(const family *f, const cell_path *at)
{
    return (thrift_column_path){f->def->name, at->super, at->column};
}

static thrift_column_parent parent_of(const family *f, const cell_path *at)
{
    return (thrift_column_parent){f->def->name, at->super};
}

static thrift_slice_range first(int32_t count)
{
    return (thrift_slice_range){BYTES_EMPTY, BYTES_EMPTY, false, count};
}

/* ---- get ---- */

static int get_slice(cli *c, const statement *s, const family *f, const cell_path *at, err_info *e)
{
    enum { LIMIT = 1000000 };
    thrift_slice_range range = first(s->limit < 0 ? LIMIT : s->limit);
    thrift_get_slice_args args = {at->key, parent_of(f, at), {.slice_range = &range}, c->level};
    const thrift_get_slice_reply *reply = cli_call(c, THRIFT_METHOD_GET_SLICE, &args, e);
    if (!reply)
        return e->code;
    cell_show_columns(c, f, &reply->success, at->super.p);
    buf_printf(&c->out, "Returned %zu results.\n", reply->success.n);
    return 0;
}

static int get_column(cli *c, const statement *s, const family *f, const cell_path *at, err_info *e)
{
    const type *t;
    if (s->type.p) {
        int r = value_type(&c->arena, s->type, &t, e);
        if (r < 0)
            return r;
        assume_column(c, f, at->column, t);
    }
    thrift_get_args args = {at->key, path_of(f, at), c->level};
    const thrift_get_reply *reply = cli_call(c, THRIFT_METHOD_GET, &args, e);
    if (!reply && e->code != ERR_NOT_FOUND)
        return e->code;
    thrift_list_column_or_super_column one = {1, reply ? reply->success : NULL};
    if (one.v)
        cell_show_columns(c, f, &one, at->super.p);
    else
        buf_str(&c->out, "Value was not found\n");
    return 0;
}

static int get_where(cli *c, const statement *s, err_info *e)
{
    family f;
    int r = family_find(c, s->name, &f, e);
    thrift_index_expression *all = arena_array(&c->arena, thrift_index_expression, s->n_conditions);
    for (uint32_t i = 0; i < s->n_conditions && r == 0; i++) {
        const condition *one = &s->conditions[i];
        all[i].op = one->op;
        r = cell_term(c, &one->column, f.name, &all[i].column_name, e);
        if (r == 0)
            r = cell_value(c, &f, all[i].column_name, &one->value, &all[i].value, e);
    }
    if (r < 0)
        return r;
    thrift_slice_range range = thrift_slice_range_default;
    range.start = range.finish = BYTES_EMPTY;
    thrift_get_indexed_slices_args args = {
        {f.def->name, BYTES_NULL},
        {{s->n_conditions, all},
         BYTES_EMPTY,
         s->limit < 0 ? thrift_index_clause_default.count : s->limit},
        {.slice_range = &range},
        c->level};
    const thrift_get_indexed_slices_reply *reply =
        cli_call(c, THRIFT_METHOD_GET_INDEXED_SLICES, &args, e);
    if (!reply)
        return e->code;
    cell_show_rows(c, &f, reply->success.v, reply->success.n);
    return 0;
}

static int get_path(cli *c, const statement *s, err_info *e)
{
    family f;
    cell_path at;
    int r = find(c, s, &f, &at, e);
    if (r < 0)
        return r;
    return at.column.p ? get_column(c, s, &f, &at, e) : get_slice(c, s, &f, &at, e);
}

int run_get(cli *c, const statement *s, err_info *e)
{
    int64_t since = clock_mono_us();
    int r = s->n_conditions ? get_where(c, s, e) : get_path(c, s, e);
    if (r == 0)
        cli_elapsed(c, since);
    return r;
}

int run_count(cli *c, const statement *s, err_info *e)
{
    family f;
    cell_path at;
    int r = find(c, s, &f, &at, e);
    if (r < 0)
        return r;
    if (at.column.p)
        return err_set(e, ERR_INVALID, "Only the columns of a row or super column can be counted.");
    thrift_slice_range range = first(INT32_MAX);
    thrift_get_count_args args = {at.key, parent_of(&f, &at), {.slice_range = &range}, c->level};
    const thrift_get_count_reply *reply = cli_call(c, THRIFT_METHOD_GET_COUNT, &args, e);
    if (!reply)
        return e->code;
    buf_printf(&c->out, "%d cells\n", reply->success);
    return 0;
}

int run_list(cli *c, const statement *s, err_info *e)
{
    enum { LIMIT = 100 };
    family f;
    int64_t since = clock_mono_us();
    thrift_key_range keys = thrift_key_range_default;
    keys.start_key = keys.end_key = BYTES_EMPTY;
    keys.count = s->limit < 0 ? LIMIT : s->limit;
    int r = family_find(c, s->name, &f, e);
    if (r == 0 && s->from.n)
        r = cell_term(c, &(term){.text = s->from}, f.key, &keys.start_key, e);
    if (r == 0 && s->to.n)
        r = cell_term(c, &(term){.text = s->to}, f.key, &keys.end_key, e);
    if (r < 0)
        return r;
    if (s->limit < 0)
        buf_printf(&c->out, "Using default limit of %d\n", LIMIT);
    if (s->columns < 0)
        buf_printf(&c->out, "Using default cell limit of %d\n", LIMIT);
    thrift_slice_range range = first(s->columns < 0 ? LIMIT : s->columns);
    range.reversed = s->reversed;
    thrift_get_range_slices_args args = {
        {f.def->name, BYTES_NULL}, {.slice_range = &range}, keys, c->level};
    const thrift_get_range_slices_reply *reply =
        cli_call(c, THRIFT_METHOD_GET_RANGE_SLICES, &args, e);
    if (!reply)
        return e->code;
    cell_show_rows(c, &f, reply->success.v, reply->success.n);
    cli_elapsed(c, since);
    return 0;
}

/* ---- set, incr, decr, del, truncate ---- */

/* A column is named, or *e tells what is missing. */
static int find_column(cli *c, const statement *s, family *ret_family, cell_path *ret_cell,
                       err_info *e)
{
    int r = find(c, s, ret_family, ret_cell, e);
    if (r < 0 || ret_cell->column.p)
        return r;
    if (ret_cell->super.p)
        return err_set(e, ERR_INVALID, "Column family %s may only contain SuperColumns",
                       arena_str(&c->arena, ret_family->def->name));
    return err_set(e, ERR_INVALID,
                   "No cell name specified, (type 'help;' or '?' for help on syntax).");
}

int run_set(cli *c, const statement *s, err_info *e)
{
    family f;
    cell_path at;
    int64_t since = clock_mono_us();
    thrift_insert_args args = {.consistency_level = c->level};
    int r = find_column(c, s, &f, &at, e);
    if (r == 0)
        r = cell_value(c, &f, at.column, &s->value, &args.column.value, e);
    if (r < 0)
        return r;
    args.key = at.key;
    args.column_parent = parent_of(&f, &at);
    args.column.name = at.column;
    args.column.timestamp = clock_wall_us();
    args.column.has_timestamp = true;
    args.column.ttl = s->ttl;
    args.column.has_ttl = s->ttl >= 0;
    if (!cli_call(c, THRIFT_METHOD_INSERT, &args, e))
        return e->code;
    buf_str(&c->out, "Value inserted.\n");
    cli_elapsed(c, since);
    return 0;
}

int run_incr(cli *c, const statement *s, err_info *e)
{
    family f;
    cell_path at;
    bool down = s->command == COMMAND_DECR;
    int r = find_column(c, s, &f, &at, e);
    if (r < 0)
        return r;
    thrift_add_args args = {
        at.key, parent_of(&f, &at), {at.column, down ? -s->by : s->by}, c->level};
    if (!cli_call(c, THRIFT_METHOD_ADD, &args, e))
        return e->code;
    buf_printf(&c->out, "Value %s.\n", down ? "decremented" : "incremented");
    return 0;
}

static int remove_path(cli *c, const family *f, const cell_path *at, err_info *e)
{
    thrift_remove_counter_args counter = {at->key, path_of(f, at), c->level};
    thrift_remove_args other = {at->key, path_of(f, at), clock_wall_us(), c->level};
    const void *reply = f->counter ? cli_call(c, THRIFT_METHOD_REMOVE_COUNTER, &counter, e)
                                   : cli_call(c, THRIFT_METHOD_REMOVE, &other, e);
    return reply ? 0 : e->code;
}

int run_del(cli *c, const statement *s, err_info *e)
{
    family f;
    cell_path at;
    int64_t since = clock_mono_us();
    int r = find(c, s, &f, &at, e);
    if (r == 0)
        r = remove_path(c, &f, &at, e);
    if (r < 0)
        return r;
    buf_printf(&c->out, "%s removed.\n", s->n_path > 1 ? "cell" : "row");
    cli_elapsed(c, since);
    return 0;
}

int run_truncate(cli *c, const statement *s, err_info *e)
{
    family f;
    int r = family_find(c, s->name, &f, e);
    thrift_truncate_args args;
    if (r < 0)
        return r;
    args.cfname = f.def->name;
    if (!cli_call(c, THRIFT_METHOD_TRUNCATE, &args, e))
        return e->code;
    buf_printf(&c->out, "%s truncated.\n", arena_str(&c->arena, f.def->name));
    return 0;
}
