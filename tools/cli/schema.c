/* schema.c: create, update and drop keyspaces, column families and indexes. */
#include <strings.h>

#include "tools/cli/attributes.h"
#include "tools/cli/cell.h"
#include "tools/cli/family.h"
#include "tools/cli/run.h"

/* Says the version of the schema that a change has made. */
static int change(cli *c, enum thrift_method method, const void *args, size_t version_at,
                  err_info *e)
{
    const char *reply = cli_call(c, method, args, e);
    family_forget(c);
    if (!reply)
        return e->code;
    buf_bytes(&c->out, *(const bytes *)(const void *)(reply + version_at));
    buf_str(&c->out, "\n");
    return 0;
}
#define CHANGE(c, method, name, args, e)                                                           \
    change((c), THRIFT_METHOD_##method, (args), offsetof(thrift_##name##_reply, success), (e))

/* ---- keyspaces ---- */

int run_create_keyspace(cli *c, const statement *s, err_info *e)
{
    thrift_system_add_keyspace_args args = {thrift_ks_def_default};
    args.ks_def.name = s->name;
    int r = attributes_of_keyspace(c, s, &args.ks_def, e);
    return r < 0 ? r : CHANGE(c, SYSTEM_ADD_KEYSPACE, system_add_keyspace, &args, e);
}

int run_update_keyspace(cli *c, const statement *s, err_info *e)
{
    const thrift_ks_def *ks;
    thrift_system_update_keyspace_args args;
    int r = keyspaces_need(c, s->name, &ks, e);
    if (r < 0)
        return r;
    args.ks_def = *ks;
    args.ks_def.cf_defs = (thrift_list_cf_def){0}; /* it is only about the keyspace */
    r = attributes_of_keyspace(c, s, &args.ks_def, e);
    return r < 0 ? r : CHANGE(c, SYSTEM_UPDATE_KEYSPACE, system_update_keyspace, &args, e);
}

int run_drop_keyspace(cli *c, const statement *s, err_info *e)
{
    const thrift_ks_def *ks;
    int r = keyspaces_need(c, s->name, &ks, e);
    if (r < 0)
        return r;
    thrift_system_drop_keyspace_args args = {ks->name};
    r = CHANGE(c, SYSTEM_DROP_KEYSPACE, system_drop_keyspace, &args, e);
    if (r == 0 && c->keyspace && bytes_eq_str(ks->name, c->keyspace))
        c->keyspace = NULL;
    return r;
}

/* ---- column families ---- */

int run_create_column_family(cli *c, const statement *s, err_info *e)
{
    const thrift_ks_def *ks;
    thrift_system_add_column_family_args args = {thrift_cf_def_default};
    int r = family_schema(c, &ks, e);
    if (r < 0)
        return r;
    args.cf_def.keyspace = ks->name;
    args.cf_def.name = s->name;
    r = attributes_of_family(c, s, &args.cf_def, e);
    return r < 0 ? r : CHANGE(c, SYSTEM_ADD_COLUMN_FAMILY, system_add_column_family, &args, e);
}

/* What others have changed meanwhile stays: only what the server has now is updated. */
static int find_fresh(cli *c, bytes name, family *ret, err_info *e)
{
    family_forget(c);
    return family_find(c, name, ret, e);
}

int run_update_column_family(cli *c, const statement *s, err_info *e)
{
    family f;
    int r = find_fresh(c, s->name, &f, e);
    if (r < 0)
        return r;
    thrift_system_update_column_family_args args = {*f.def};
    r = attributes_of_family(c, s, &args.cf_def, e);
    return r < 0 ? r
                 : CHANGE(c, SYSTEM_UPDATE_COLUMN_FAMILY, system_update_column_family, &args, e);
}

int run_drop_column_family(cli *c, const statement *s, err_info *e)
{
    family f;
    int r = family_find(c, s->name, &f, e);
    if (r < 0)
        return r;
    thrift_system_drop_column_family_args args = {f.def->name};
    return CHANGE(c, SYSTEM_DROP_COLUMN_FAMILY, system_drop_column_family, &args, e);
}

int run_drop_index(cli *c, const statement *s, err_info *e)
{
    family f;
    bytes name;
    int r = find_fresh(c, s->name, &f, e);
    if (r == 0)
        r = cell_term(c, &(term){.text = s->what}, f.super ? f.subname : f.name, &name, e);
    if (r < 0)
        return r;
    thrift_system_update_column_family_args args = {*f.def};
    thrift_column_def *column = args.cf_def.column_metadata.v,
                      *end = column + f.def->column_metadata.n;
    while (column < end && !bytes_eq(column->name, name))
        column++;
    const char *shown = arena_str(&c->arena, s->what);
    if (column == end)
        return err_set(e, ERR_NOT_FOUND,
                       "Column '%s' definition was not found in ColumnFamily '%s'.", shown,
                       arena_str(&c->arena, f.def->name));
    if (!column->has_index_type)
        return err_set(e, ERR_INVALID, "Column '%s' does not have an index.", shown);
    column->has_index_type = column->has_index_options = false;
    column->index_name = BYTES_NULL;
    return CHANGE(c, SYSTEM_UPDATE_COLUMN_FAMILY, system_update_column_family, &args, e);
}
