/* CREATE TABLE ... LIKE: a new table with the columns, masks and options of another one. */
#include "cql/schema/ddl.h"
#include "cql/schema/ddl_mask.h"
#include "model/index/index_options.h"
#include "model/schema/options/option_values.h"
#include "model/type/type_match.h"

static int find_source(ddl_step *s, const ast_name *like, const table **ret)
{
    const char *ks = ast_keyspace_of(like, s->d->keyspace, s->rq->arena);
    const char *name = arena_str(s->rq->arena, like->name);
    if (!*ks)
        return err_set(s->rq->err, ERR_INVALID,
                       "No keyspace has been specified. USE a keyspace, or explicitly specify "
                       "keyspace.tablename");
    if (!schema_keyspace(s->now->schema, ks))
        return err_set(s->rq->err, ERR_INVALID, "Source Keyspace '%s' doesn't exist", ks);
    *ret = schema_table(s->now->schema, ks, name);
    if (!*ret)
        return err_set(s->rq->err, ERR_INVALID, "Source Table '%s.%s' doesn't exist", ks, name);
    if ((*ret)->view)
        return err_set(s->rq->err, ERR_INVALID,
                       "Cannot use CREATE TABLE LIKE on a materialized view '%s.%s'.", ks, name);
    return cdc_refuse_log(*ret, "create a table like", s->rq->err);
}

/* ---- user types ---- */

static void collect_user_types(const type *t, map *found)
{
    if (t->kind == TYPE_UDT && map_put(found, bytes_str(t->name), (void *)t))
        return;
    for (unsigned i = 0; i < t->n_args; i++)
        collect_user_types(t->args[i], found);
}

static bool has_same_fields(const type *x, const type *y)
{
    bool same = x->n_args == y->n_args;
    for (unsigned i = 0; i < x->n_args && same; i++)
        same =
            !strcmp(x->fields[i], y->fields[i]) && type_is_same_declaration(x->args[i], y->args[i]);
    return same;
}

/* The schema names a user type without its keyspace, so the copy gets the target's types. */
static int check_user_types(ddl_step *s, const table *source, const keyspace *target)
{
    arena *a = s->rq->arena;
    const keyspace *from = schema_keyspace(s->now->schema, source->keyspace);
    map used = {.arena = a};
    for (unsigned i = 0; i < source->n_columns; i++)
        collect_user_types(source->columns[i].type, &used);
    option_list missing = option_list_new(a, from->n_types);
    for (unsigned i = 0; i < from->n_types; i++) {
        const type *udt = from->types[i], *there = keyspace_type(target, udt->name);
        if (!map_get(&used, bytes_str(udt->name)))
            continue;
        if (!there)
            missing.p[missing.n++] = (option){udt->name, ""};
        else if (!has_same_fields(udt, there))
            return err_set(s->rq->err, ERR_INVALID,
                           "Target keyspace '%s' has same UDT name '%s' as source keyspace '%s' "
                           "but with different structure.",
                           target->name, udt->name, from->name);
    }
    if (!missing.n)
        return 0;
    const char *list = option_names(a, (options){missing.n, missing.p});
    return err_set(s->rq->err, ERR_INVALID, "UDTs %.*s do not exist in target keyspace '%s'.",
                   (int)strlen(list) - 2, list + 1, target->name);
}

/* ---- indexes ---- */

static map index_names(ddl_step *s, const keyspace *ks)
{
    map names = {.arena = s->rq->arena};
    table_list all = keyspace_tables(s->now->schema, ks);
    for (unsigned i = 0; i < all.n; i++)
        for (unsigned k = 0; k < all.p[i]->n_indexes; k++)
            map_put(&names, bytes_str(all.p[i]->indexes[k].name), s);
    return names;
}

/* A default name follows the new table's name. A name that is taken gets a number. */
static const char *name_copy(ddl_step *s, const table *source, const index_def *ix,
                             const table_draft *t, map *taken)
{
    arena *a = s->rq->arena;
    const char *usual = index_default_name(source->name, ix->column->name, a), *base = ix->name;
    if (strncmp(base, usual, strlen(usual)) == 0)
        base = index_default_name(t->name, ix->column->name, a);
    const char *name = base;
    for (unsigned i = 1; map_put(taken, bytes_str(name), s); i++)
        name = arena_printf(a, "%s_%u", base, i);
    return name;
}

/* Cassandra copies no custom index but SAI. */
static int copy_indexes(ddl_step *s, const table *source, const keyspace *target, table_draft *t)
{
    map taken = index_names(s, target);
    option_list skipped = option_list_new(s->rq->arena, source->n_indexes);
    for (const index_def *ix = source->indexes; ix < source->indexes + source->n_indexes; ix++) {
        if (!ix->column || (!strcmp(ix->kind, "CUSTOM") && !index_options_are_sai(ix->options))) {
            option_put(&skipped, ix->name, "");
            continue;
        }
        const char *name = name_copy(s, source, ix, t, &taken);
        int r = index_check_name(name, s->rq->err);
        if (r < 0)
            return r;
        t->indexes[t->n_indexes++] =
            (index_def){.name = name, .kind = ix->kind, .options = ix->options};
    }
    if (skipped.n)
        ddl_warn(s->d,
                 "Source table %s.%s to copy indexes from to %s.%s has custom indexes. These "
                 "indexes were not copied: %s",
                 source->keyspace, source->name, t->keyspace, t->name,
                 option_names(s->rq->arena, (options){skipped.n, skipped.p}));
    return 0;
}

/* ---- the table ---- */

/* Without the source's identity and history. */
static table_draft draft_like(const table *source, const char *ks, const char *name, arena *a)
{
    table_draft t;
    table_draft_of(source, a, &t);
    t.id = (uuid){{0}};
    t.keyspace = ks;
    t.name = name;
    t.flags &= ~(unsigned)TABLE_VIRTUAL;
    t.n_dropped = t.n_indexes = 0;
    for (unsigned i = 0; i < t.n_columns; i++)
        t.columns[i].own_id = 0;
    return t;
}

/* The table's own comment is also an option, and is always copied as that. */
static void drop_annotations(table_draft *t, annotation_kind kind)
{
    t->annotations.text[kind] = NULL;
    for (unsigned i = 0; i < t->n_columns; i++)
        t->columns[i].annotations.text[kind] = NULL;
}

int co_fn ddl_create_table_like(ddl_step *s)
{
    const ast_create_table *ast = s->d->ast->create_table;
    const char *name = arena_str(s->rq->arena, ast->name.name);
    const table *source = NULL;
    const keyspace *ks;
    int r = find_source(s, &ast->like, &source);
    if (r < 0 || (r = ddl_keyspace_if(s, &ast->name, true, &ks)) < 0)
        return r;
    if (!ks)
        return err_set(s->rq->err, ERR_INVALID, "Target Keyspace '%s' doesn't exist",
                       ast_keyspace_of(&ast->name, s->d->keyspace, s->rq->arena));
    if (schema_table(s->now->schema, ks->name, name))
        return ast->if_not_exists ? 0 : ddl_table_exists(s, ks->name, name);
    table_draft t = draft_like(source, ks->name, name, s->rq->arena);
    if (!ast->with_comments)
        drop_annotations(&t, ANNOTATION_COMMENT);
    if (!ast->with_labels)
        drop_annotations(&t, ANNOTATION_LABEL);
    if ((r = check_user_types(s, source, ks)) < 0 ||
        (r = table_properties(s, &ast->properties, &t.options, NULL)) < 0 ||
        (ast->with_indexes && (r = copy_indexes(s, source, ks, &t)) < 0) ||
        (r = ddl_check_copied_masks(s, &t)) < 0 || (r = table_check(s, &t)) < 0 ||
        (r = ddl_settle_table_id(s, &t)) < 0 || (r = ddl_put_table(s, &t, NULL)) < 0)
        return r;
    ddl_report(s, "CREATED", "TABLE", t.keyspace, t.name);
    return 0;
}
