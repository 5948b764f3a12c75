#include "tools/cli/family.h"

#include <stdlib.h>

#include "tools/cli/assume.h"

/* ---- by name ---- */

static int same(bytes a, bytes b)
{
    return bytes_eq(a, b) ? 2 : bytes_eq_nocase(a, b);
}

/* One of n structs of that size that begin with their name at `at`: the same name, else the only
 * one that differs in nothing but capitals. */
static const void *find(const void *all, size_t n, size_t size, size_t at, bytes name)
{
    const void *similar = NULL;
    unsigned n_similar = 0;
    for (size_t i = 0; i < n; i++) {
        const char *one = (const char *)all + i * size;
        int is = same(*(const bytes *)(const void *)(one + at), name);
        if (is == 2)
            return one;
        if (is) {
            similar = one;
            n_similar++;
        }
    }
    return n_similar == 1 ? similar : NULL;
}

static int by_keyspace_name(const void *a, const void *b)
{
    return bytes_cmp(((const thrift_ks_def *)a)->name, ((const thrift_ks_def *)b)->name);
}

static int by_family_name(const void *a, const void *b)
{
    return bytes_cmp(((const thrift_cf_def *)a)->name, ((const thrift_cf_def *)b)->name);
}

int keyspaces_read(cli *c, thrift_list_ks_def *ret, err_info *e)
{
    const thrift_describe_keyspaces_reply *reply =
        cli_call(c, THRIFT_METHOD_DESCRIBE_KEYSPACES, &thrift_describe_keyspaces_args_default, e);
    if (!reply)
        return e->code;
    *ret = reply->success;
    if (ret->n)
        qsort(ret->v, ret->n, sizeof *ret->v, by_keyspace_name);
    for (size_t i = 0; i < ret->n; i++) {
        thrift_list_cf_def *families = &ret->v[i].cf_defs;
        if (families->n)
            qsort(families->v, families->n, sizeof *families->v, by_family_name);
    }
    return 0;
}

const thrift_ks_def *keyspaces_find(const thrift_list_ks_def *all, bytes name)
{
    return find(all->v, all->n, sizeof *all->v, offsetof(thrift_ks_def, name), name);
}

int keyspaces_need(cli *c, bytes name, const thrift_ks_def **ret, err_info *e)
{
    thrift_list_ks_def all;
    int r = keyspaces_read(c, &all, e);
    if (r < 0)
        return r;
    *ret = keyspaces_find(&all, name);
    return *ret ? 0
                : err_set(e, ERR_NOT_FOUND, "Keyspace '%s' not found.", arena_str(&c->arena, name));
}

/* ---- the keyspace in use ---- */

void family_forget(cli *c)
{
    c->schema = NULL;
    arena_reset(&c->schema_arena);
}

static bool is_there(const thrift_ks_def *ks, bytes name)
{
    for (size_t i = 0; i < ks->cf_defs.n; i++)
        if (bytes_eq(ks->cf_defs.v[i].name, name))
            return true;
    return false;
}

/* Tables of CQL 3 are none of the column families that Thrift tells of, but can be read and written
 * as such. A server that keeps its schema elsewhere has none to add. */
static void add_tables(cli *c, thrift_ks_def *ks)
{
    arena *a = &c->schema_arena;
    err_info e;
    const thrift_list_cql_row *rows = cli_query(
        c, a,
        arena_printf(a,
                     "SELECT columnfamily_name, comparator, default_validator, key_validator FROM "
                     "system.schema_columnfamilies WHERE keyspace_name = '%s'",
                     c->keyspace),
        &e);
    if (!rows)
        return;
    thrift_cf_def *all = arena_array(a, thrift_cf_def, ks->cf_defs.n + rows->n);
    if (ks->cf_defs.n)
        memcpy(all, ks->cf_defs.v, ks->cf_defs.n * sizeof *all);
    size_t n = ks->cf_defs.n;
    for (size_t i = 0; i < rows->n; i++) {
        const thrift_list_column *row = &rows->v[i].columns;
        if (row->n < 4 || is_there(ks, row->v[0].value))
            continue;
        all[n] = thrift_cf_def_default;
        all[n].keyspace = ks->name;
        all[n].name = row->v[0].value;
        all[n].comparator_type = row->v[1].value;
        all[n].default_validation_class = row->v[2].value;
        all[n++].key_validation_class = row->v[3].value;
    }
    ks->cf_defs = (thrift_list_cf_def){n, all};
}

int family_schema(cli *c, const thrift_ks_def **ret, err_info *e)
{
    thrift_describe_keyspace_args args;
    if (!c->keyspace)
        return err_set(e, ERR_INVALID, "Not authorized to a working keyspace.");
    if (!c->schema) {
        args.keyspace = bytes_str(c->keyspace);
        const thrift_describe_keyspace_reply *reply =
            cli_call_in(c, &c->schema_arena, THRIFT_METHOD_DESCRIBE_KEYSPACE, &args, e);
        if (!reply || !reply->success)
            return reply ? err_set(e, ERR_PROTOCOL, "the server described no keyspace") : e->code;
        add_tables(c, reply->success);
        c->schema = reply->success;
    }
    *ret = c->schema;
    return 0;
}

/* ---- a column family ---- */

static const type *type_of(arena *a, bytes class)
{
    const type *t;
    return type_parse_class(a, class, &t, NULL, NULL) < 0 ? type_native(TYPE_BLOB) : t;
}

static family make(cli *c, const thrift_cf_def *def)
{
    arena *a = &c->arena;
    family f = {.def = def, .super = bytes_eq_str(def->column_type, "Super")};
    f.key = assume_type(c, def, ASSUMED_KEYS, BYTES_EMPTY, type_of(a, def->key_validation_class));
    f.name = assume_type(c, def, ASSUMED_COMPARATOR, BYTES_EMPTY, type_of(a, def->comparator_type));
    f.subname = assume_type(c, def, ASSUMED_SUB_COMPARATOR, BYTES_EMPTY,
                            type_of(a, def->subcomparator_type));
    f.value = assume_type(c, def, ASSUMED_VALIDATOR, BYTES_EMPTY,
                          type_of(a, def->default_validation_class));
    f.counter = f.value->kind == TYPE_COUNTER;
    return f;
}

const thrift_cf_def *family_find_def(const thrift_ks_def *ks, bytes name)
{
    return find(ks->cf_defs.v, ks->cf_defs.n, sizeof *ks->cf_defs.v, offsetof(thrift_cf_def, name),
                name);
}

void family_notice(cli *c)
{
    cli_notice(c, "Notice: CQL 3 tables are omitted; use cqlsh to describe them.");
}

/* One that somebody else has made since is found, too. */
int family_find(cli *c, bytes name, family *ret, err_info *e)
{
    const thrift_ks_def *ks;
    const thrift_cf_def *def = NULL;
    for (int fresh = c->schema == NULL; !def && fresh < 2; fresh++) {
        int r = family_schema(c, &ks, e);
        if (r < 0)
            return r;
        def = family_find_def(ks, name);
        if (!def)
            family_forget(c);
    }
    if (!def)
        return err_set(e, ERR_NOT_FOUND, "%s not found in current keyspace.",
                       arena_str(&c->arena, name));
    *ret = make(c, def);
    return 0;
}

const type *family_value_type(cli *c, const family *f, bytes column)
{
    const thrift_list_column_def *known = &f->def->column_metadata;
    const type *t = f->value;
    for (size_t i = 0; i < known->n; i++)
        if (bytes_eq(known->v[i].name, column))
            t = type_of(&c->arena, known->v[i].validation_class);
    return assume_type(c, f->def, ASSUMED_COLUMN, column, t);
}
