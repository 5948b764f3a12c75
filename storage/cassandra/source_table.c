/* source_table.c: see source_table.h. */
#include "storage/cassandra/source_table.h"

#include "model/schema/column_types.h"

typedef struct user_types {
    type_resolver base;
    catalog *catalog;
    unsigned depth;
} user_types;

static const type *parse_type(user_types *x, const char *text)
{
    const type *t;
    int r = type_parse_cql(x->catalog->arena, bytes_str(text), &x->base, &t, NULL);
    return r == 0 && type_depth(t) <= TYPE_DEPTH_MAX ? t : NULL;
}

/* Builds a user type with its fields, once. The limit of the depth also ends a cycle. */
static const type *find_user_type(const type_resolver *r, const char *keyspace, const char *name)
{
    user_types *x = (user_types *)r;
    arena *a = x->catalog->arena;
    catalog_entry *e = catalog_find(x->catalog, CASSANDRA_TYPE, keyspace, name);
    if (!e || e->as_type || e->n_columns > UINT16_MAX || x->depth > TYPE_DEPTH_MAX)
        return e ? e->as_type : NULL;
    const type **args = arena_array(a, const type *, e->n_columns);
    const char **fields = arena_array(a, const char *, e->n_columns);
    unsigned n = 0;
    x->depth++;
    for (; n < e->n_columns && (args[n] = parse_type(x, e->columns[n].type)); n++)
        fields[n] = e->columns[n].name;
    x->depth--;
    if (n < e->n_columns)
        return NULL;
    type *t = arena_new(a, type);
    *t = (type){.kind = TYPE_UDT,
                .n_args = (uint16_t)n,
                .args = args,
                .keyspace = "source",
                .name = e->name,
                .fields = fields};
    return e->as_type = t;
}

static void add_column(user_types *x, source_table *s, const catalog_column *c, buf *list)
{
    const type *t = parse_type(x, c->type);
    const column one = {.type = t ? t : type_native(TYPE_BLOB),
                        .kind = c->kind,
                        .desc = c->desc,
                        .id = column_id_of(c->name_bytes)};
    s->has_unknown |= s->unknown[c - s->entry->columns] = !t;
    column_types_add(list, &one, x->catalog->arena);
}

const source_table *source_table_of(catalog *c, const catalog_entry *e)
{
    if (!e || e->unsupported || e->object != CASSANDRA_TABLE)
        return NULL;
    user_types x = {{find_user_type, e->keyspace}, c, 0};
    source_table *s = arena_new(c->arena, source_table);
    *s = (source_table){e, .unknown = arena_array(c->arena, bool, e->n_columns)};
    const catalog_column *col;
    buf list = {0};
    for (column_kind kind = COLUMN_PARTITION; kind <= COLUMN_CLUSTERING; kind++)
        for (int i = 0; (col = catalog_column_at(e, kind, i)); i++)
            add_column(&x, s, col, &list);
    for (unsigned i = 0; i < e->n_columns; i++)
        if (e->columns[i].kind >= COLUMN_STATIC)
            add_column(&x, s, &e->columns[i], &list);
    s->columns = buf_finish(&list, c->arena);
    return s;
}

int64_t source_dropped_us(const source_table *s, column_id id)
{
    int64_t latest = NO_TIMESTAMP;
    for (unsigned i = 0; i < s->entry->n_dropped; i++) {
        const catalog_column *c = &s->entry->dropped[i];
        if (c->dropped_us > latest && column_id_of(bytes_str(c->name)) == id)
            latest = c->dropped_us;
    }
    return latest;
}

bool source_has_column(const source_table *s, bytes name)
{
    for (unsigned i = 0; i < s->entry->n_columns; i++)
        if (bytes_eq(s->entry->columns[i].name_bytes, name))
            return true;
    return false;
}

bool source_knows_type(const source_table *s, const column *c)
{
    const catalog_column *own = c->kind < COLUMN_STATIC
                                    ? catalog_column_at(s->entry, c->kind, c->position)
                                    : catalog_find_column(s->entry, c->name);
    return own && !s->unknown[own - s->entry->columns];
}

bool source_has_date_type(const source_table *s, unsigned position)
{
    const catalog_column *c = catalog_column_at(s->entry, COLUMN_CLUSTERING, (int)position);
    return c && c->has_date_type;
}
