/* Columns whose user types a schema merge has renamed: ALTER TABLE ... ALTER c TYPE t gives one its
 * declared type again. No stored value is rewritten, so the new type must read them all as they
 * are. docs/develop/schema-changes.md describes the procedure. */
#include "cql/schema/ddl_mask.h"
#include "model/schema/schema_merge.h"
#include "model/type/type_match.h"

typedef struct retyping {
    ddl_step *s;
    const table *table;
    const column *column;
    bool in_partition_key; /* a value with more fields would be another key */
} retyping;

static int refuse(const retyping *x, const char *why)
{
    return err_set(x->s->rq->err, ERR_INVALID, "Cannot change the type of column %s of %s: %s",
                   x->column->name, table_text(x->table, x->s->rq->arena), why);
}

static bool is_in_partition_key(const schema *s, const table *t, const column *c)
{
    table_list views = schema_views(s, &t->id);
    bool found = c->kind == COLUMN_PARTITION;
    for (unsigned i = 0; i < views.n && !found; i++) {
        const column *in_view = table_column_of_bytes(views.p[i], c->name_bytes);
        found = in_view && in_view->kind == COLUMN_PARTITION;
    }
    return found;
}

/* Fields are stored by position. Equal names show that two fields also mean the same. */
static int check_field_names(const retyping *x, const type *from, const type *to)
{
    arena *a = x->s->rq->arena;
    for (unsigned i = 0; i < from->n_args; i++) {
        if (i == to->n_args)
            return refuse(x, arena_printf(a, "type %s lacks field %s of %s. Add it with ALTER TYPE",
                                          to->name, from->fields[i], from->name));
        if (strcmp(from->fields[i], to->fields[i]) != 0)
            return refuse(x, arena_printf(a,
                                          "field %u is %s in type %s, but %s in %s. If they mean "
                                          "the same, rename one with ALTER TYPE",
                                          i + 1, from->fields[i], from->name, to->fields[i],
                                          to->name));
    }
    if (x->in_partition_key && to->n_args > from->n_args)
        return refuse(x, arena_printf(a,
                                      "it is in a partition key, and type %s has more fields than "
                                      "%s. Use a type with the same fields",
                                      to->name, from->name));
    return 0;
}

static int refuse_other_type(const retyping *x, const type *from, const type *to)
{
    arena *a = x->s->rq->arena;
    return refuse(x, arena_printf(a, "values of type %s cannot be read as %s",
                                  type_cql_name(a, from), type_cql_name(a, to)));
}

static int check_values(const retyping *x, const type *from, const type *to)
{
    bool udt = from->kind == TYPE_UDT;
    if (!type_mentions(from, TYPE_UDT))
        return type_has_same_structure(from, to) ? 0 : refuse_other_type(x, from, to);
    if (from->kind != to->kind || from->dimension != to->dimension ||
        (!udt && from->n_args != to->n_args))
        return refuse_other_type(x, from, to);
    int r = udt ? check_field_names(x, from, to) : 0;
    for (unsigned i = 0; i < from->n_args && r == 0; i++)
        r = check_values(x, from->args[i], to->args[i]);
    return r;
}

int ddl_restore_column_type(ddl_step *s, const ast_column_def *def, const table *t, table_draft *d)
{
    const column *c = table_column(t, def->name.name);
    if (!c || merge_declared_type(s->rq->arena, c->type) == c->type)
        return err_set(s->rq->err, ERR_INVALID, "Altering column types is no longer supported");
    const retyping x = {s, t, c, is_in_partition_key(s->now->schema, t, c)};
    const type *to;
    int r = ddl_type(s, t->keyspace, def->type, &to);
    if (r < 0 || (r = check_values(&x, c->type, to)) < 0)
        return r;
    if (type_is_multicell(c->type) != type_is_multicell(to))
        return refuse_other_type(&x, c->type, to);
    if (!ddl_mask_takes(s, t, c, to))
        return refuse(&x, "its masking function takes another type. Change the mask first");
    if (!s->now->reach.all) /* another node may add a field to the renamed type meanwhile */
        return refuse(&x, "not all nodes were reached. Retry when all are up");
    d->columns[c->ordinal].type = to;
    return 0;
}

void ddl_warn_of_renamed_type(ddl_step *s, const keyspace *ks, const char *name)
{
    for (unsigned i = 0; i < ks->n_types; i++) {
        const type *other = ks->types[i];
        if (merge_original_name(other->name).n != strlen(other->name) &&
            bytes_eq_str(merge_original_name(other->name), name))
            ddl_warn(s->d,
                     "This change does not reach columns of type %s, which a schema merge "
                     "made from this type. See \"Renamed user types\" in the manual",
                     other->name);
    }
}
