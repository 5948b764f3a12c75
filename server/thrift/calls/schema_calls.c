/* Keyspaces and column families: describing, making, dropping. */
#include <strings.h>

#include "model/schema/restoring.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/calls/column_moves.h"
#include "server/thrift/calls/data_migration.h"
#include "server/thrift/schema/cf_def.h"

static int describe(thrift_context *x, const schema *s, const keyspace *ks, thrift_ks_def *ret)
{
    const thrift_ks_def *def = ks_def_of(s, ks, x->rq.arena);
    if (!def)
        return request_refuse_too_large(&x->rq);
    *ret = *def;
    return 0;
}

int thrift_call_describe_keyspace(thrift_context *x)
{
    const thrift_describe_keyspace_args *args = x->call->args;
    const schema *s = thrift_schema(x);
    const keyspace *ks = schema_keyspace(s, arena_str(x->rq.arena, args->keyspace));
    thrift_ks_def def;
    int r = ks ? describe(x, s, ks, &def)
               : err_set(x->rq.err, ERR_NOT_FOUND, "Keyspace %.*s does not exist",
                         (int)args->keyspace.n, (const char *)args->keyspace.p);
    if (r == 0)
        thrift_answer(x, &(thrift_describe_keyspace_reply){.success = &def});
    return r;
}

int thrift_call_describe_keyspaces(thrift_context *x)
{
    const schema *s = thrift_schema(x);
    thrift_describe_keyspaces_reply reply = {.has_success = true};
    reply.success.v = arena_alloc(x->rq.arena, s->n_keyspaces * sizeof *reply.success.v);
    int r = 0;
    for (unsigned i = 0; i < s->n_keyspaces && r == 0; i++)
        if (!s->keyspaces[i]->virtual_)
            r = describe(x, s, s->keyspaces[i], &reply.success.v[reply.success.n++]);
    if (r == 0)
        thrift_answer(x, &reply);
    return r;
}

/* ---- changes ---- */

/* The checks before a change give the classic messages. The change itself checks again. */

static int refuse_system(thrift_context *x, const char *keyspace)
{
    if (keyspace_is_system(keyspace))
        return err_set(x->rq.err, ERR_INVALID, "%s keyspace is not user-modifiable.", keyspace);
    return 0;
}

/* The new version, as every system_* call answers it. */
static bytes new_version(thrift_context *x)
{
    char *text = arena_alloc(x->rq.arena, UUID_TEXT);
    schema *s = coordinator_schema(x->node->coordinator, x->rq.env);
    uuid_format(s->version, text);
    schema_unref(s);
    return bytes_str(text);
}

/* ---- keyspaces ---- */

static int check_new_keyspace(thrift_context *x, const char *keyspace)
{
    const schema *s = thrift_schema(x);
    int r = refuse_system(x, keyspace);
    for (unsigned i = 0; i < s->n_keyspaces && r == 0; i++)
        if (!strcasecmp(s->keyspaces[i]->name, keyspace))
            r = err_set(x->rq.err, ERR_INVALID,
                        "Keyspace names must be case-insensitively unique (\"%s\" conflicts with "
                        "\"%s\")",
                        keyspace, s->keyspaces[i]->name);
    return r;
}

static int tables_of(thrift_context *x, const thrift_ks_def *d, table_draft *tables)
{
    for (size_t i = 0; i < d->cf_defs.n; i++) {
        const thrift_cf_def *cf = &d->cf_defs.v[i];
        if (!bytes_eq(cf->keyspace, d->name))
            return err_set(x->rq.err, ERR_INVALID,
                           "CfDef (%.*s) had a keyspace definition that did not match KsDef",
                           (int)cf->name.n, (const char *)cf->name.p);
        int r = cf_def_to_draft(cf, NULL, x->rq.arena, &tables[i], x->rq.err);
        if (r < 0)
            return r;
    }
    return 0;
}

int co_fn thrift_add_keyspace(thrift_context *x, const thrift_ks_def *d)
{
    keyspace_draft ks;
    table_draft *tables = arena_array(x->rq.arena, table_draft, d->cf_defs.n);
    int r = check_new_keyspace(x, arena_str(x->rq.arena, d->name));
    if (r == 0)
        r = ks_def_to_draft(d, x->rq.arena, &ks, x->rq.err);
    if (r == 0)
        r = tables_of(x, d, tables);
    return r < 0 ? r
                 : cql_create_keyspace(x->node->cql, &x->rq, &ks, tables, (unsigned)d->cf_defs.n);
}

int thrift_call_system_add_keyspace(thrift_context *x)
{
    const thrift_system_add_keyspace_args *args = x->call->args;
    int r = thrift_add_keyspace(x, &args->ks_def);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_add_keyspace_reply){.success = new_version(x)});
    return 0;
}

static int check_old_keyspace(thrift_context *x, const char *verb, const char *keyspace)
{
    int r = refuse_system(x, keyspace);
    if (r == 0 && !schema_keyspace(thrift_schema(x), keyspace))
        r = err_set(x->rq.err, ERR_INVALID, "Cannot %s non existing keyspace '%s'.", verb,
                    keyspace);
    return r;
}

int co_fn thrift_drop_keyspace(thrift_context *x, bytes keyspace)
{
    const char *name = arena_str(x->rq.arena, keyspace);
    int r = check_old_keyspace(x, "drop", name);
    return r < 0 ? r : cql_drop_keyspace(x->node->cql, &x->rq, name);
}

int thrift_call_system_drop_keyspace(thrift_context *x)
{
    const thrift_system_drop_keyspace_args *args = x->call->args;
    int r = thrift_drop_keyspace(x, args->keyspace);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_drop_keyspace_reply){.success = new_version(x)});
    return 0;
}

int thrift_call_system_update_keyspace(thrift_context *x)
{
    const thrift_system_update_keyspace_args *args = x->call->args;
    keyspace_draft ks;
    int r = ks_def_to_draft(&args->ks_def, x->rq.arena, &ks, x->rq.err);
    if (r == 0)
        r = check_old_keyspace(x, "update", ks.name);
    if (r == 0 && args->ks_def.cf_defs.n)
        r = err_set(x->rq.err, ERR_INVALID,
                    "Keyspace update must not contain any column family definitions.");
    if (r == 0)
        r = cql_alter_keyspace(x->node->cql, &x->rq, &ks);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_update_keyspace_reply){.success = new_version(x)});
    return 0;
}

/* ---- column families ---- */

static int check_new_table(thrift_context *x, const char *keyspace_name, const char *name)
{
    const schema *s = thrift_schema(x);
    const keyspace *of_session;
    int r = thrift_keyspace(x, s, &of_session);
    if (r == 0)
        r = refuse_system(x, keyspace_name);
    if (r == 0 && !schema_keyspace(s, keyspace_name))
        r = err_set(x->rq.err, ERR_INVALID,
                    "Cannot add column family '%s' to non existing keyspace '%s'.", name,
                    keyspace_name);
    return r;
}

int co_fn thrift_add_table(thrift_context *x, const thrift_cf_def *d)
{
    table_draft t;
    int r = cf_def_to_draft(d, NULL, x->rq.arena, &t, x->rq.err);
    if (r == 0)
        r = check_new_table(x, t.keyspace, t.name);
    return r < 0 ? r : cql_create_table(x->node->cql, &x->rq, &t);
}

int thrift_call_system_add_column_family(thrift_context *x)
{
    const thrift_system_add_column_family_args *args = x->call->args;
    int r = thrift_add_table(x, &args->cf_def);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_add_column_family_reply){.success = new_version(x)});
    return 0;
}

static int check_old_table(thrift_context *x, const schema *s, const char *verb,
                           const char *keyspace_name, const char *name)
{
    const keyspace *of_session;
    int r = thrift_keyspace(x, s, &of_session);
    if (r == 0)
        r = refuse_system(x, keyspace_name);
    if (r == 0 && !schema_table(s, keyspace_name, name))
        r = err_set(x->rq.err, ERR_INVALID,
                    "Cannot %s non existing column family '%s' in keyspace '%s'.", verb, name,
                    keyspace_name);
    return r;
}

int co_fn thrift_drop_table(thrift_context *x, bytes table_name)
{
    const char *name = arena_str(x->rq.arena, table_name);
    int r = check_old_table(x, thrift_schema(x), "drop", x->keyspace, name);
    return r < 0 ? r : cql_drop_table(x->node->cql, &x->rq, x->keyspace, name);
}

int thrift_call_system_drop_column_family(thrift_context *x)
{
    const thrift_system_drop_column_family_args *args = x->call->args;
    int r = thrift_drop_table(x, args->column_family);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_drop_column_family_reply){.success = new_version(x)});
    return 0;
}

/* Points into the schema, too: that is held until the change is made. */
static int changed_table(thrift_context *x, const thrift_cf_def *d, const schema *s,
                         table_draft *ret)
{
    const char *keyspace_name = arena_str(x->rq.arena, d->keyspace);
    const char *name = arena_str(x->rq.arena, d->name);
    const table *t = schema_table(s, keyspace_name, name);
    int r = check_old_table(x, s, "update", keyspace_name, name);
    if (r == 0 && !cf_def_of(t, x->rq.arena))
        r = err_set(x->rq.err, ERR_INVALID,
                    "Cannot modify CQL3 table %s as it may break the schema. You should use CQL3 "
                    "to modify CQL3 tables instead.",
                    name);
    if (r == 0 && t->n_checked)
        r = err_set(x->rq.err, ERR_INVALID, "Table '%s.%s' has constraints; use CQL 3 to change it",
                    keyspace_name, name);
    if (r == 0 && t->n_masked) /* before any cell is moved */
        r = err_set(x->rq.err, ERR_INVALID,
                    "Table '%s.%s' has masked columns; use CQL 3 to change it", keyspace_name,
                    name);
    if (r == 0) /* the change may have to move cells that are not loaded yet */
        r = restoring_check(s, t, x->rq.err);
    return r < 0 ? r : cf_def_to_change(d, t, x->rq.arena, ret, x->rq.err);
}

int co_fn thrift_update_table(thrift_context *x, const thrift_cf_def *d)
{
    table_draft after;
    data_migration c = {.after = &after};
    schema *s = coordinator_schema(x->node->coordinator, x->rq.env);
    int r = changed_table(x, d, s, &after);
    if (r == 0) {
        const table *t = schema_table(s, after.keyspace, after.name);
        c.before = (thrift_target){.keyspace = t->in, .cl = CL_QUORUM, .is_internal = true};
        r = column_layout_of(t, x->rq.arena, thrift_scratch(x), &c.before.layout, x->rq.err);
        column_moves_mark(x, t, &after);
    }
    if (r == 0)
        r = data_migration_prepare(x, &c);
    if (r == 0)
        r = cql_alter_table(x->node->cql, &x->rq, &after);
    if (r == 0)
        r = data_migration_finish(x, &c);
    schema_unref(s);
    if (r == 0)
        column_moves_await(x, arena_str(x->rq.arena, d->keyspace), arena_str(x->rq.arena, d->name));
    return r;
}

int thrift_call_system_update_column_family(thrift_context *x)
{
    const thrift_system_update_column_family_args *args = x->call->args;
    int r = thrift_update_table(x, &args->cf_def);
    if (r < 0)
        return r;
    thrift_answer(x, &(thrift_system_update_column_family_reply){.success = new_version(x)});
    return 0;
}
