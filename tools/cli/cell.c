#include "tools/cli/cell.h"

#include <unistd.h>

#include "base/unicode.h"
#include "tools/cli/assume.h"
#include "tools/cli/value.h"

/* ---- from text ---- */

/* Where bytes are expected, digits are hexadecimal. What is none of those is text, which is how the
 * first versions of the shell read everything. */
static int from_text(cli *c, const type *t, bytes text, bytes *ret, err_info *e)
{
    int r = value_from_text(&c->arena, t, text, ret, e);
    if (r == 0 || t->kind != TYPE_BLOB)
        return r;
    cli_notice(
        c, "Notice: '%s' is not hexadecimal and is treated as text. Use `assume` to set its type.",
        arena_str(&c->arena, text));
    *ret = text;
    return 0;
}

int cell_term(cli *c, const term *from, const type *t, bytes *ret, err_info *e)
{
    if (!from->function.p)
        return from_text(c, t, from->text, ret, e);
    int r = value_function(&c->arena, from->function, &t, e);
    if (r < 0)
        return r;
    if (from->text.n)
        return value_from_text(&c->arena, t, from->text, ret, e);
    return value_make(&c->arena, t, ret) ? 0
                                         : err_set(e, ERR_INVALID, "%s() needs an argument.",
                                                   arena_str(&c->arena, from->function));
}

int cell_value(cli *c, const family *f, bytes column, const term *from, bytes *ret, err_info *e)
{
    const type *t;
    int r = cell_term(c, from, family_value_type(c, f, column), ret, e);
    if (r == 0 && from->function.p && value_function(&c->arena, from->function, &t, e) == 0)
        assume_column(c, f, column, t);
    return r;
}

int cell_read(cli *c, const family *f, const statement *s, cell_path *ret, err_info *e)
{
    bool sub = f->super && s->n_path == PATH_MAX_TERMS;
    *ret = (cell_path){BYTES_NULL, BYTES_NULL, BYTES_NULL};
    if (s->n_path == PATH_MAX_TERMS && !sub)
        return err_set(e, ERR_INVALID, "Column family %s has no super columns.",
                       arena_str(&c->arena, f->def->name));
    int r = cell_term(c, &s->path[0], f->key, &ret->key, e);
    if (r == 0 && s->n_path > 1)
        r = cell_term(c, &s->path[1], f->name, f->super ? &ret->super : &ret->column, e);
    if (r == 0 && sub)
        r = cell_term(c, &s->path[2], f->subname, &ret->column, e);
    return r;
}

/* ---- to text ---- */

/* A terminal gets line breaks escaped too. Redirected output is exact, for scripts. */
static void put(cli *c, const char *before, const type *t, bytes value)
{
    bytes text = value_to_text(&c->arena, t, value);
    buf_str(&c->out, before);
    if (isatty(STDOUT_FILENO))
        unicode_put_printable(&c->out, text, "");
    else
        buf_bytes(&c->out, text);
}

static void show_column(cli *c, const family *f, const type *name, const thrift_column *column)
{
    put(c, "(name=", name, column->name);
    put(c, ", value=", family_value_type(c, f, column->name), column->value);
    buf_printf(&c->out, ", timestamp=%lld", (long long)column->timestamp);
    if (column->has_ttl)
        buf_printf(&c->out, ", ttl=%d", column->ttl);
    buf_str(&c->out, ")");
}

static void show_counter(cli *c, const type *name, const thrift_counter_column *column)
{
    put(c, "(counter=", name, column->name);
    buf_printf(&c->out, ", value=%lld)", (long long)column->value);
}

static void show_super(cli *c, const family *f, const thrift_super_column *super)
{
    put(c, "(super_column=", f->name, super->name);
    buf_str(&c->out, ",");
    for (size_t i = 0; i < super->columns.n; i++) {
        buf_str(&c->out, "\n     ");
        show_column(c, f, f->subname, &super->columns.v[i]);
    }
    buf_str(&c->out, ")");
}

static void show_counter_super(cli *c, const family *f, const thrift_counter_super_column *super)
{
    put(c, "(super_column=", f->name, super->name);
    buf_str(&c->out, ",");
    for (size_t i = 0; i < super->columns.n; i++) {
        buf_str(&c->out, "\n     ");
        show_counter(c, f->subname, &super->columns.v[i]);
    }
    buf_str(&c->out, ")");
}

void cell_show_columns(cli *c, const family *f, const thrift_list_column_or_super_column *columns,
                       bool sub)
{
    const type *name = sub ? f->subname : f->name;
    for (size_t i = 0; i < columns->n; i++) {
        const thrift_column_or_super_column *one = &columns->v[i];
        buf_str(&c->out, "=> ");
        if (one->column)
            show_column(c, f, name, one->column);
        else if (one->super_column)
            show_super(c, f, one->super_column);
        else if (one->counter_column)
            show_counter(c, name, one->counter_column);
        else if (one->counter_super_column)
            show_counter_super(c, f, one->counter_super_column);
        buf_str(&c->out, "\n");
    }
}

void cell_show_rows(cli *c, const family *f, const thrift_key_slice *rows, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        put(c, "-------------------\nRowKey: ", f->key, rows[i].key);
        buf_str(&c->out, "\n");
        cell_show_columns(c, f, &rows[i].columns, false);
    }
    buf_printf(&c->out, "\n%zu Row%s Returned.\n", n, n > 1 ? "s" : "");
}
