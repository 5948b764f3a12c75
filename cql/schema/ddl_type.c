/* CREATE, ALTER and DROP TYPE. Tables name their types, so altering one touches only its row. */
#include "cql/schema/ddl.h"

enum { FIELDS_MAX = 32767 };

/* A user type that is being created or altered. */
typedef struct udt_draft {
    type type;
    const type **args;
    const char **fields;
    map by_name; /* to the entry in fields */
} udt_draft;

static udt_draft *udt_new(ddl_step *s, const char *ks, const char *name, unsigned max_fields)
{
    udt_draft *d = arena_new(s->rq->arena, udt_draft);
    d->args = arena_array(s->rq->arena, const type *, max_fields + 1);
    d->fields = arena_array(s->rq->arena, const char *, max_fields + 1);
    d->by_name.arena = s->rq->arena;
    d->type = (type){
        .kind = TYPE_UDT, .keyspace = ks, .name = name, .args = d->args, .fields = d->fields};
    return d;
}

static void udt_name_field(udt_draft *d, const char **field, const char *name)
{
    *field = name;
    map_put(&d->by_name, bytes_str(name), field);
}

static void udt_append(udt_draft *d, const char *name, const type *t)
{
    d->args[d->type.n_args] = t;
    udt_name_field(d, &d->fields[d->type.n_args++], name);
}

static int check_name(ddl_step *s, bytes name)
{
    return name.n ? 0 : err_set(s->rq->err, ERR_SYNTAX, "A type or field must have a name");
}

static int add_field(ddl_step *s, udt_draft *d, const ast_column_def *def)
{
    const type *field, *t = &d->type;
    if (t->n_args >= FIELDS_MAX)
        return err_set(s->rq->err, ERR_INVALID, "Type %s.%s exceeds the limit of %d fields",
                       t->keyspace, t->name, FIELDS_MAX);
    if (check_name(s, def->name.name) < 0)
        return ERR_SYNTAX;
    if (map_get(&d->by_name, def->name.name))
        return err_set(s->rq->err, ERR_INVALID, "Duplicate field name '%.*s' in type '%s'",
                       (int)def->name.name.n, def->name.name.p, t->name);
    int r = ddl_type(s, t->keyspace, def->type, &field);
    if (r < 0)
        return r;
    if (field->kind == TYPE_COUNTER)
        return err_set(s->rq->err, ERR_INVALID, "A user type cannot contain counters");
    if (field->kind == TYPE_UDT && !field->frozen)
        return err_set(s->rq->err, ERR_INVALID, "A user type cannot contain non-frozen UDTs");
    if (type_uses(field, t->name))
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot add new field %.*s of type %s to user type %s.%s as it would create "
                       "a circular reference",
                       (int)def->name.name.n, def->name.name.p,
                       ast_type_text(def->type, s->rq->arena), t->keyspace, t->name);
    udt_append(d, arena_str(s->rq->arena, def->name.name), field);
    return 0;
}

/* Names that CQL has, or keeps, for its own types, unless they are quoted. */
static int check_reserved(ddl_step *s, const ast_name *name)
{
    static const char *const kept[] = {"byte",     "complex", "enum",
                                       "interval", "macaddr", "bitstring"};
    const type *native;
    bool reserved = false;
    for (size_t i = 0; i < ARRAY_LEN(kept); i++)
        reserved |= bytes_eq_str(name->name, kept[i]);
    reserved |= type_parse_cql(s->rq->arena, name->name, NULL, &native, NULL) == 0;
    if (!reserved || name->raw.p[0] == '"')
        return 0;
    return err_set(s->rq->err, ERR_SYNTAX, "Invalid (reserved) user type name %.*s",
                   (int)name->name.n, name->name.p);
}

int ddl_create_type(ddl_step *s)
{
    const ast_create_type *ast = s->d->ast->create_type;
    const keyspace *ks;
    int r = check_name(s, ast->name.name);
    if (r == 0)
        r = check_reserved(s, &ast->name);
    if (r == 0)
        r = ddl_keyspace_of(s, &ast->name, &ks);
    if (r < 0)
        return r;
    const char *name = arena_str(s->rq->arena, ast->name.name);
    if (keyspace_type(ks, name))
        return ast->if_not_exists ? 0
                                  : err_set(s->rq->err, ERR_INVALID,
                                            "A user type with name '%s' already exists", name);
    udt_draft *d = udt_new(s, ks->name, name, ast->fields.n);
    for (uint32_t i = 0; i < ast->fields.n && r == 0; i++)
        r = add_field(s, d, &ast->fields.at[i]);
    if (r < 0 || (r = ddl_check_type_size(s, ks, &d->type)) < 0)
        return r;
    schema_put_type(s->now->schema, ks->name, &d->type, s->now->timestamp_us, s->rq->arena, s->out);
    ddl_report(s, "CREATED", "TYPE", ks->name, name);
    return 0;
}

/* A key with one more field would be another key. */
static int check_not_in_keys(ddl_step *s, const keyspace *ks, const ast_alter *ast, const type *t)
{
    if (ast->what != AST_ALTER_ADD || !ast->columns.n)
        return 0;
    const ast_column_def *def = &ast->columns.at[0];
    table_list tables = keyspace_tables(s->now->schema, ks);
    for (unsigned i = 0; i < tables.n; i++) {
        const table *in = tables.p[i];
        for (unsigned k = 0; k < in->n_partition; k++)
            if (type_uses(in->partition_columns[k].type, t->name))
                return err_set(s->rq->err, ERR_INVALID,
                               "Cannot add new field %.*s of type %s to user type %s.%s as the "
                               "type is being used in partition key by the following tables: %s.%s",
                               (int)def->name.name.n, def->name.name.p,
                               ast_type_text(def->type, s->rq->arena), ks->name, t->name, ks->name,
                               in->name);
    }
    return 0;
}

static bool orders_by(const type *t, const char *udt)
{
    bool orders = (t->kind == TYPE_SET || t->kind == TYPE_MAP) && type_uses(t->args[0], udt);
    for (unsigned i = 0; i < t->n_args && !orders; i++)
        orders = orders_by(t->args[i], udt);
    return orders;
}

/* Values that order rows or elements are stored in a form that depends on their type. If two nodes
 * added different fields, no type could read both. */
static int check_reach(ddl_step *s, const keyspace *ks, const ast_alter *ast, const type *t)
{
    if (ast->what != AST_ALTER_ADD || s->now->reach.majority)
        return 0;
    table_list tables = keyspace_tables(s->now->schema, ks);
    for (unsigned i = 0; i < tables.n; i++)
        for (unsigned k = 0; k < tables.p[i]->n_columns; k++) {
            const column *c = &tables.p[i]->columns[k];
            if (orders_by(c->type, t->name) ||
                (c->kind == COLUMN_CLUSTERING && type_uses(c->type, t->name)))
                return err_set(s->rq->err, ERR_INVALID,
                               "Cannot add a field to user type %s.%s while half of the nodes or "
                               "more are unreachable, because column %s of table %s is ordered by "
                               "it. Retry when more nodes are up",
                               ks->name, t->name, c->name, tables.p[i]->name);
        }
    return 0;
}

static int alter_fields(ddl_step *s, const ast_alter *ast, udt_draft *d)
{
    const type *t = &d->type;
    int r = 0;
    if (ast->what == AST_ALTER_ADD) {
        for (uint32_t i = 0; i < ast->columns.n && r == 0; i++)
            if (!ast->if_column || !map_get(&d->by_name, ast->columns.at[i].name.name))
                r = add_field(s, d, &ast->columns.at[i]);
        return r;
    }
    if (ast->what != AST_ALTER_RENAME)
        return err_set(s->rq->err, ERR_INVALID, "Altering field types is no longer supported");
    for (uint32_t i = 0; i < ast->renames.n; i++) {
        bytes from = ast->renames.at[i].from.name, to = ast->renames.at[i].to.name;
        const char **field = map_get(&d->by_name, from);
        if (!field && ast->if_column)
            continue;
        if (!field)
            return err_set(s->rq->err, ERR_INVALID, "Unkown field %.*s in user type %s.%s",
                           (int)from.n, from.p, t->keyspace, t->name);
        if (check_name(s, to) < 0)
            return ERR_SYNTAX;
        if (map_get(&d->by_name, to))
            return err_set(s->rq->err, ERR_INVALID, "Duplicate field name %.*s in type %s.%s",
                           (int)to.n, to.p, t->keyspace, t->name);
        map_del(&d->by_name, from);
        udt_name_field(d, field, arena_str(s->rq->arena, to));
    }
    return 0;
}

/* Types that have this one among their fields grow with it. */
static int check_depth(ddl_step *s, const keyspace *ks, const type *t)
{
    for (unsigned i = 0; i < ks->n_types; i++)
        if (strcmp(ks->types[i]->name, t->name) != 0 && type_uses(ks->types[i], t->name) &&
            type_depth(ks->types[i]) + type_depth(t) > TYPE_DEPTH_MAX + 1)
            return err_set(s->rq->err, ERR_INVALID, "Type %s.%s would be nested more than %d deep",
                           ks->name, ks->types[i]->name, TYPE_DEPTH_MAX);
    return 0;
}

int ddl_alter_type(ddl_step *s)
{
    const ast_alter *ast = s->d->ast->alter_type;
    const keyspace *ks;
    int r = ddl_keyspace_if(s, &ast->name, ast->if_exists, &ks);
    if (r < 0 || !ks)
        return r;
    const char *name = arena_str(s->rq->arena, ast->name.name);
    const type *old = keyspace_type(ks, name);
    if (!old)
        return ast->if_exists
                   ? 0
                   : err_set(s->rq->err, ERR_INVALID, "Type '%s.%s' doesn't exist", ks->name, name);
    udt_draft *d = udt_new(s, ks->name, name, old->n_args + ast->columns.n);
    const type *t = &d->type;
    for (unsigned i = 0; i < old->n_args; i++)
        udt_append(d, old->fields[i], old->args[i]);
    if ((r = check_not_in_keys(s, ks, ast, t)) < 0 || (r = check_reach(s, ks, ast, t)) < 0 ||
        (r = alter_fields(s, ast, d)) < 0 ||
        (ast->what == AST_ALTER_ADD && (r = check_depth(s, ks, t)) < 0) ||
        (r = ddl_check_type_size(s, ks, t)) < 0)
        return r;
    schema_put_type(s->now->schema, ks->name, t, s->now->timestamp_us, s->rq->arena, s->out);
    ddl_warn_of_renamed_type(s, ks, name);
    ddl_report(s, "UPDATED", "TYPE", ks->name, name);
    return 0;
}

static bool function_uses(const function_def *f, const char *name)
{
    bool uses = type_uses(f->returns, name);
    for (unsigned i = 0; i < f->as.n_args; i++)
        uses |= type_uses(f->as.args[i], name);
    return uses;
}

static int check_unused(ddl_step *s, const keyspace *ks, const char *name)
{
    for (unsigned i = 0; i < ks->n_types; i++)
        if (strcmp(ks->types[i]->name, name) != 0 && type_uses(ks->types[i], name))
            return err_set(s->rq->err, ERR_INVALID,
                           "Cannot drop user type '%s.%s' as it is still used by user types %s",
                           ks->name, name, ks->types[i]->name);
    for (unsigned i = 0; i < ks->n_functions; i++)
        if (function_uses(ks->functions[i], name))
            return err_set(s->rq->err, ERR_INVALID,
                           "Cannot drop user type '%s.%s' as it is still used by functions %s.%s",
                           ks->name, name, ks->name, ks->functions[i]->as.name);
    table_list tables = keyspace_tables(s->now->schema, ks);
    for (unsigned i = 0; i < tables.n; i++)
        for (unsigned k = 0; k < tables.p[i]->n_columns; k++)
            if (type_uses(tables.p[i]->columns[k].type, name))
                return err_set(s->rq->err, ERR_INVALID,
                               "Cannot drop user type '%s.%s' as it is still used by tables %s",
                               ks->name, name, tables.p[i]->name);
    return 0;
}

int ddl_drop_type(ddl_step *s)
{
    const ast_drop *ast = s->d->ast->drop_type;
    const keyspace *ks;
    int r = ddl_keyspace_if(s, &ast->name, ast->if_exists, &ks);
    if (r < 0 || !ks)
        return r;
    const char *name = arena_str(s->rq->arena, ast->name.name);
    if (!keyspace_type(ks, name))
        return ast->if_exists
                   ? 0
                   : err_set(s->rq->err, ERR_INVALID, "Type '%s.%s' doesn't exist", ks->name, name);
    if ((r = check_unused(s, ks, name)) < 0)
        return r;
    schema_drop_type(s->now->schema, ks->name, name, s->now->timestamp_us, s->now->now_s,
                     s->rq->arena, s->out);
    ddl_report(s, "DROPPED", "TYPE", ks->name, name);
    return 0;
}
