#include "server/operations/snapshot_schema.h"

#include <stdlib.h>

#include "cql/parse/ast.h"
#include "model/schema/column_types.h"

typedef struct user_types {
    type_resolver base;
    arena *arena;
    const type **all;
    unsigned n;
} user_types;

static const type *find_user_type(const type_resolver *r, const char *keyspace, const char *name)
{
    const user_types *x = (const user_types *)r;
    (void)keyspace;
    for (unsigned i = 0; i < x->n; i++)
        if (!strcmp(x->all[i]->name, name))
            return x->all[i];
    return NULL;
}

static bool resolve(user_types *x, const ast_type *t, const type **ret)
{
    bytes text = bytes_str(ast_type_text(t, x->arena));
    return type_parse_cql(x->arena, text, &x->base, ret, NULL) == 0 &&
           type_depth(*ret) <= TYPE_DEPTH_MAX;
}

static void add_user_type(user_types *x, const ast_create_type *s)
{
    arena *a = x->arena;
    const type **args = arena_array(a, const type *, s->fields.n + 1);
    const char **fields = arena_array(a, const char *, s->fields.n + 1);
    if (s->fields.n > UINT16_MAX)
        return;
    for (uint32_t i = 0; i < s->fields.n; i++) {
        fields[i] = arena_str(a, s->fields.at[i].name.name);
        if (!resolve(x, s->fields.at[i].type, &args[i]))
            return;
    }
    type *t = arena_new(a, type);
    *t = (type){.kind = TYPE_UDT,
                .n_args = (uint16_t)s->fields.n,
                .args = args,
                .keyspace = x->base.keyspace,
                .name = arena_str(a, s->name.name),
                .fields = fields};
    x->all = arena_grow(a, x->all, x->n, sizeof *x->all);
    x->all[x->n++] = t;
}

static bool has_name(const ast_idents *list, bytes name)
{
    for (uint32_t i = 0; i < list->n; i++)
        if (bytes_eq(list->at[i].name, name))
            return true;
    return false;
}

static bool is_descending(const ast_create_table *s, bytes name)
{
    for (uint32_t i = 0; i < s->clustering_order.n; i++)
        if (bytes_eq(s->clustering_order.at[i].column.name, name))
            return s->clustering_order.at[i].desc;
    return false;
}

static column_kind kind_of(const ast_create_table *s, const ast_column_def *c)
{
    if (has_name(&s->partition_key, c->name.name))
        return COLUMN_PARTITION;
    if (has_name(&s->clustering, c->name.name))
        return COLUMN_CLUSTERING;
    bool static_compact = s->compact_storage && !s->clustering.n;
    return c->is_static || static_compact ? COLUMN_STATIC : COLUMN_REGULAR;
}

/* A snapshot's statement declares the key columns in the order of the key. */
static bytes list_columns(user_types *x, const ast_create_table *s)
{
    buf list = {0};
    bool known = true;
    for (uint32_t i = 0; i < s->columns.n && known; i++) {
        const ast_column_def *def = &s->columns.at[i];
        column c = {.kind = kind_of(s, def),
                    .desc = is_descending(s, def->name.name),
                    .id = column_id_of(def->name.name)};
        known = resolve(x, def->type, &c.type);
        if (known)
            column_types_add(&list, &c, x->arena);
    }
    bytes copy = known ? arena_copy(x->arena, buf_view(&list)) : BYTES_NULL;
    buf_done(&list);
    return copy;
}

/* Up to the first semicolon outside of quotes. */
static bytes take_statement(reader *in)
{
    uint8_t quote = 0;
    size_t n = 0;
    while (n < rd_left(in)) {
        uint8_t c = in->p[n++];
        if (c == ';' && !quote)
            break;
        if (c == quote)
            quote = 0;
        else if (!quote && (c == '\'' || c == '"'))
            quote = c;
    }
    return rd_take(in, n);
}

bytes snapshot_schema_columns(bytes text, arena *a)
{
    user_types x = {.base = {find_user_type, "snapshot"}, .arena = a};
    reader in = reader_of(text);
    const ast_statement *s;
    while (rd_left(&in) && cql_parse(take_statement(&in), a, &s, NULL) == 0) {
        if (s->kind == AST_CREATE_TABLE)
            return list_columns(&x, s->create_table);
        if (s->kind == AST_CREATE_TYPE)
            add_user_type(&x, s->create_type);
    }
    return BYTES_NULL;
}

const column *snapshot_schema_revived(bytes text, const table *t, arena *a, int64_t *ret_dropped_us)
{
    reader in = reader_of(text);
    const ast_statement *s;
    while (rd_left(&in) && cql_parse(take_statement(&in), a, &s, NULL) == 0) {
        const ast_alter *drop = s->kind == AST_ALTER_TABLE ? s->alter_table : NULL;
        if (!drop || !drop->timestamp || !drop->names.n)
            continue;
        const column *c = table_column(t, drop->names.at[0].name);
        const dropped_column *here = c ? table_dropped_by_id(t, c->id) : NULL;
        int64_t dropped_us = strtoll(arena_str(a, drop->timestamp->value), NULL, 10);
        if (c && c->kind >= COLUMN_STATIC &&
            (!here || here->dropped_us / 1000 < dropped_us / 1000)) {
            *ret_dropped_us = dropped_us;
            return c;
        }
    }
    return NULL;
}
