/* Names in statements, looked up in the schema snapshot. */
#include "cql/statement/compiler.h"
#include "cql/statement/exec.h"
#include "model/cdc/log_table.h"
#include "model/schema/restoring.h"

const char *table_text(const table *t, arena *a)
{
    return arena_printf(a, "%s.%s", t->keyspace, t->name);
}

const table *table_named(exec *x, const statement *s, const ast_name *name)
{
    const char *ks = ast_keyspace_of(name, s->keyspace, x->rq.arena);
    return schema_table(s->schema, ks, arena_str(x->rq.arena, name->name));
}

int compile_table(compiler *c, const ast_name *name, const table **ret)
{
    const char *ks = ast_keyspace_of(name, c->keyspace, c->rq.arena);
    const char *table_name = arena_str(c->rq.arena, name->name);
    if (!*ks)
        return err_set(c->rq.err, ERR_INVALID,
                       "No keyspace has been specified. USE a keyspace, or explicitly specify "
                       "keyspace.tablename");
    if (!schema_keyspace(c->schema, ks))
        return err_set(c->rq.err, ERR_INVALID, "keyspace %s does not exist", ks);
    const table *t = schema_table(c->schema, ks, table_name);
    if (!t)
        return err_set(c->rq.err, ERR_INVALID, "table %s does not exist", table_name);
    if (restoring_is_closed(c->schema, t))
        c->closed = t;
    *ret = t;
    return 0;
}

bool table_is_estimates(const table *t)
{
    return t->flags & TABLE_VIRTUAL && strcmp(t->keyspace, "system") == 0 &&
           (strcmp(t->name, "size_estimates") == 0 || strcmp(t->name, "table_estimates") == 0);
}

int compile_writable_table(compiler *c, const ast_name *name, const table **ret)
{
    int r = compile_table(c, name, ret);
    if (r < 0 || table_is_estimates(*ret))
        return r;
    if (keyspace_is_local((*ret)->keyspace) || ((*ret)->flags & TABLE_VIRTUAL))
        return err_set(c->rq.err, ERR_UNAUTHORIZED, "%s keyspace is not user-modifiable.",
                       (*ret)->keyspace);
    return (*ret)->view
               ? err_set(c->rq.err, ERR_INVALID, "Cannot directly modify a materialized view")
               : cdc_refuse_log(*ret, "modify", c->rq.err);
}

void compile_pivot(compiler *c)
{
    if (c->table->pivot && !c->as_stored)
        c->table = c->table->pivot;
}

/* A column of the cells that a Thrift column family does not declare, or NULL. */
static const column *find_undeclared(const table *t, bytes name)
{
    for (unsigned i = 0; i < t->n_columns && table_is_static_compact(t); i++)
        if (column_is_hidden(t, &t->columns[i]) && bytes_eq_str(name, t->columns[i].name))
            return &t->columns[i];
    return NULL;
}

int compile_column(compiler *c, const ast_ident *name, const column **ret)
{
    must(c->table);
    int r = pace_check(&c->pace, &c->rq, name->name.n);
    if (r < 0)
        return r;
    const column *col = table_column(c->table, name->name);
    if (!col && c->table->pivot_of)
        c->as_stored |= table_column(c->table->pivot_of, name->name) != NULL;
    if (!col && c->selects_captured && (col = find_undeclared(c->table, name->name)))
        c->names_hidden = true;
    else if (!col || column_is_hidden(c->table, col))
        return err_set(c->rq.err, ERR_INVALID, "Undefined column name %s in table %s",
                       ast_ident_text(name->name, c->rq.arena), table_text(c->table, c->rq.arena));
    *ret = col;
    return 0;
}
