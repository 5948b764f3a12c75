/* CQL 2 statements on keyspaces, column families and indexes. They build the definitions that the
 * system_* calls take.
 *
 * A change describes the column family as describe_keyspace does, edits that definition, and
 * applies it as system_update_column_family does.
 */
#include <strings.h>

#include "base/real.h"
#include "server/thrift/cql2/cql2.h"
#include "server/thrift/schema/cf_def.h"

static int refuse_name(const cql2_run *q, const char *message, bytes name, bytes more)
{
    arena *a = q->x->rq.arena;
    return err_set(q->x->rq.err, ERR_INVALID, "%s",
                   arena_printf(a, message, arena_str(a, name), more.p ? arena_str(a, more) : ""));
}

int co_fn cql2_use(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return thrift_use(q->x, q->statement->name);
}

int co_fn cql2_truncate(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    cql2_set_keyspace(q, &q->statement->table);
    return thrift_truncate(q->x, q->statement->table.name);
}

int co_fn cql2_drop_keyspace(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return thrift_drop_keyspace(q->x, q->statement->name);
}

int co_fn cql2_drop_table(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return thrift_drop_table(q->x, q->statement->name);
}

/* ---- properties ---- */

/* For a map property "prefix:name", returns the name; otherwise null. */
static bytes name_in_map(bytes property, const char *prefix)
{
    size_t n = strlen(prefix);
    bool inside = property.n > n + 1 && !strncasecmp((const char *)property.p, prefix, n) &&
                  property.p[n] == ':';
    return inside ? bytes_of(property.p + n + 1, property.n - n - 1) : BYTES_NULL;
}

static void put_option(const cql2_run *q, thrift_map_bytes_bytes *m, bytes name, bytes value)
{
    for (size_t i = 0; i < m->n; i++)
        if (bytes_eq(m->v[i].key, name)) {
            m->v[i].value = value;
            return;
        }
    thrift_pair_bytes_bytes *all = arena_array(q->x->rq.arena, thrift_pair_bytes_bytes, m->n + 1);
    if (m->n)
        memcpy(all, m->v, m->n * sizeof *all);
    all[m->n++] = (thrift_pair_bytes_bytes){name, value};
    m->v = all;
}

int co_fn cql2_create_keyspace(const cql2_run *q, thrift_cql_result *ret)
{
    const cql2_properties *all = &q->statement->properties;
    thrift_ks_def d = thrift_ks_def_default;
    (void)ret;
    d.name = q->statement->name;
    d.has_strategy_options = true;
    for (uint32_t i = 0; i < all->n; i++) {
        bytes name = name_in_map(all->at[i].name, "strategy_options");
        if (name.p)
            put_option(q, &d.strategy_options, name, all->at[i].value);
        else if (bytes_eq_str(all->at[i].name, "strategy_class"))
            d.strategy_class = all->at[i].value;
    }
    return d.strategy_class.p
               ? thrift_add_keyspace(q->x, &d)
               : err_set(q->x->rq.err, ERR_INVALID, "missing required argument \"strategy_class\"");
}

/* The class name for a type given as "int" or as "Int32Type". */
static bytes class_of(const cql2_run *q, bytes name)
{
    const type *t;
    bool native = type_parse_cql(q->x->rq.arena, name, NULL, &t, NULL) == 0 && !t->n_args;
    return native ? bytes_str(type_class_name(q->x->rq.arena, t)) : name;
}

typedef enum property_kind {
    PROPERTY_IGNORED,
    PROPERTY_TEXT,
    PROPERTY_CLASS,
    PROPERTY_INT,
    PROPERTY_REAL,
    PROPERTY_BOOL,
} property_kind;

typedef struct property {
    const char *name;
    property_kind kind;
    size_t at, has; /* offsets in a thrift_cf_def */
} property;

#define TEXT(name, field)                                                                          \
    {                                                                                              \
        name, PROPERTY_TEXT, offsetof(thrift_cf_def, field), 0                                     \
    }
#define CLASS(name, field)                                                                         \
    {                                                                                              \
        name, PROPERTY_CLASS, offsetof(thrift_cf_def, field), 0                                    \
    }
#define VALUE(field, kind)                                                                         \
    {                                                                                              \
#field, kind, offsetof(thrift_cf_def, field), offsetof(thrift_cf_def, has_##field)         \
    }
#define IGNORED(name)                                                                              \
    {                                                                                              \
        name, PROPERTY_IGNORED, 0, 0                                                               \
    }

static const property properties[] = {
    CLASS("comparator", comparator_type),
    CLASS("default_validation", default_validation_class),
    TEXT("comment", comment),
    TEXT("caching", caching),
    TEXT("speculative_retry", speculative_retry),
    TEXT("compaction_strategy_class", compaction_strategy),
    VALUE(read_repair_chance, PROPERTY_REAL),
    VALUE(dclocal_read_repair_chance, PROPERTY_REAL),
    VALUE(bloom_filter_fp_chance, PROPERTY_REAL),
    VALUE(gc_grace_seconds, PROPERTY_INT),
    VALUE(min_compaction_threshold, PROPERTY_INT),
    VALUE(max_compaction_threshold, PROPERTY_INT),
    VALUE(default_time_to_live, PROPERTY_INT),
    VALUE(memtable_flush_period_in_ms, PROPERTY_INT),
    VALUE(replicate_on_write, PROPERTY_BOOL),
    VALUE(populate_io_cache_on_flush, PROPERTY_BOOL),
    IGNORED("row_cache_size"),
    IGNORED("key_cache_size"),
    IGNORED("row_cache_save_period_in_seconds"),
    IGNORED("key_cache_save_period_in_seconds"),
    IGNORED("memtable_throughput_in_mb"),
    IGNORED("memtable_operations_in_millions"),
    IGNORED("memtable_flush_after_mins"),
    IGNORED("row_cache_provider"),
};
#undef TEXT
#undef CLASS
#undef VALUE
#undef IGNORED

static int set_property(const cql2_run *q, const property *p, bytes value, thrift_cf_def *d)
{
    uint8_t *at = (uint8_t *)d + p->at;
    const char *text = arena_str(q->x->rq.arena, value);
    char *end = NULL;
    switch (p->kind) {
    case PROPERTY_IGNORED:
        return 0;
    case PROPERTY_TEXT:
        *(bytes *)at = value;
        return 0;
    case PROPERTY_CLASS:
        *(bytes *)at = class_of(q, value);
        return 0;
    case PROPERTY_INT:
        *(int32_t *)at = (int32_t)strtol(text, &end, 10);
        break;
    case PROPERTY_REAL:
        *(double *)at = real_scan(text, false, &end);
        break;
    case PROPERTY_BOOL:
        *(bool *)at = !strcasecmp(text, "true");
        break;
    }
    *((bool *)d + p->has) = true;
    return end && (*end || end == text)
               ? refuse_name(q, "%s not valid for \"%s\"", value, bytes_str(p->name))
               : 0;
}

static int parse_property(const cql2_run *q, const cql2_property *given, thrift_cf_def *d)
{
    bytes compaction = name_in_map(given->name, "compaction_strategy_options");
    bytes compression = name_in_map(given->name, "compression_parameters");
    d->has_compaction_strategy_options |= compaction.p != NULL;
    d->has_compression_options |= compression.p != NULL;
    if (compaction.p)
        put_option(q, &d->compaction_strategy_options, compaction, given->value);
    if (compression.p)
        put_option(q, &d->compression_options, compression, given->value);
    if (compaction.p || compression.p)
        return 0;
    for (size_t i = 0; i < sizeof properties / sizeof *properties; i++)
        if (bytes_eq_str_nocase(given->name, properties[i].name))
            return set_property(q, &properties[i], given->value, d);
    return refuse_name(q, "%s is not a valid keyword argument for CREATE COLUMNFAMILY", given->name,
                       BYTES_NULL);
}

static int parse_properties(const cql2_run *q, thrift_cf_def *d)
{
    int r = 0;
    for (uint32_t i = 0; i < q->statement->properties.n && r == 0; i++)
        r = parse_property(q, &q->statement->properties.at[i], d);
    return r;
}

/* ---- column families ---- */

/* Encodes a column name with the comparator's type. */
static int name_bytes(const cql2_run *q, bytes text, const thrift_cf_def *d, bytes *ret)
{
    const type *t;
    int r = type_parse_class(q->x->rq.arena, d->comparator_type, &t, NULL, q->x->rq.err);
    return r < 0 ? r : type_from_text(q->x->rq.arena, t, text, ret, q->x->rq.err);
}

static int parse_column(const cql2_run *q, const cql2_column *c, thrift_cf_def *d)
{
    if (c->primary) {
        d->key_validation_class = class_of(q, c->type);
        if (strcasecmp(arena_str(q->x->rq.arena, c->name), "key") != 0)
            d->key_alias = c->name;
        return 0;
    }
    thrift_column_def *one = &d->column_metadata.v[d->column_metadata.n++];
    *one = thrift_column_def_default;
    one->validation_class = class_of(q, c->type);
    return name_bytes(q, c->name, d, &one->name);
}

int co_fn cql2_create_table(const cql2_run *q, thrift_cql_result *ret)
{
    const cql2_statement *s = q->statement;
    thrift_cf_def d = thrift_cf_def_default;
    unsigned keys = 0;
    (void)ret;
    d.keyspace = bytes_str(q->x->keyspace);
    d.name = s->name;
    d.comparator_type = d.default_validation_class = BYTES_LIT("UTF8Type");
    d.has_column_metadata = true;
    d.column_metadata.v = arena_array(q->x->rq.arena, thrift_column_def, s->columns.n);
    int r = parse_properties(q, &d);
    for (uint32_t i = 0; i < s->columns.n; i++)
        keys += s->columns.at[i].primary;
    if (r == 0 && keys != 1)
        return err_set(q->x->rq.err, ERR_INVALID,
                       keys ? "You may only specify one PRIMARY KEY"
                            : "You must specify a PRIMARY KEY");
    for (uint32_t i = 0; i < s->columns.n && r == 0; i++)
        r = parse_column(q, &s->columns.at[i], &d);
    return r < 0 ? r : thrift_add_table(q->x, &d);
}

/* ---- changes ---- */

typedef int edit_fn(const cql2_run *q, thrift_cf_def *d);

/* The definition points into the schema, which is held meanwhile. */
static int co_fn edit_table(const cql2_run *q, bytes name, edit_fn *edit)
{
    thrift_context *x = q->x;
    const keyspace *ks;
    schema *s = coordinator_schema(x->node->coordinator, x->rq.env);
    int r = thrift_keyspace(x, s, &ks);
    const table *t = r == 0 ? schema_table(s, ks->name, arena_str(x->rq.arena, name)) : NULL;
    const thrift_cf_def *old = t ? cf_def_of(t, x->rq.arena) : NULL;
    if (r == 0 && !old)
        r = refuse_name(q, "unconfigured columnfamily %s", name, BYTES_NULL);
    if (r == 0) {
        thrift_cf_def d = *old;
        r = edit(q, &d);
        if (r == 0)
            r = thrift_update_table(x, &d);
    }
    schema_unref(s);
    return r;
}

static thrift_column_def *find_column(const thrift_cf_def *d, bytes name)
{
    for (size_t i = 0; i < d->column_metadata.n; i++)
        if (bytes_eq(d->column_metadata.v[i].name, name))
            return &d->column_metadata.v[i];
    return NULL;
}

static void add_column(const cql2_run *q, thrift_cf_def *d, bytes name, bytes class)
{
    thrift_list_column_def *all = &d->column_metadata;
    thrift_column_def *more = arena_array(q->x->rq.arena, thrift_column_def, all->n + 1);
    if (all->n)
        memcpy(more, all->v, all->n * sizeof *more);
    more[all->n] = thrift_column_def_default;
    more[all->n].name = name;
    more[all->n].validation_class = class;
    all->v = more;
    all->n++;
}

static int edit_columns(const cql2_run *q, thrift_cf_def *d)
{
    const cql2_statement *s = q->statement;
    if (s->kind == CQL2_ALTER_TABLE) {
        bytes comparator = d->comparator_type;
        int r = parse_properties(q, d);
        return r < 0 || bytes_eq(comparator, d->comparator_type)
                   ? r
                   : err_set(q->x->rq.err, ERR_INVALID,
                             "Can't change CF comparator after creation");
    }
    const cql2_column *c = &s->columns.at[0];
    bytes name;
    int r = name_bytes(q, c->name, d, &name);
    thrift_column_def *old = r == 0 ? find_column(d, name) : NULL;
    if (r < 0)
        return r;
    if (s->kind == CQL2_ADD_COLUMN && old)
        return refuse_name(q, "Column '%s' already exists in CF '%s'", c->name, s->name);
    if (s->kind != CQL2_ADD_COLUMN && !old)
        return refuse_name(q, "Column '%s' was not found in CF '%s'", c->name, s->name);
    if (s->kind == CQL2_ADD_COLUMN)
        add_column(q, d, name, class_of(q, c->type));
    else if (s->kind == CQL2_ALTER_COLUMN)
        old->validation_class = class_of(q, c->type);
    else
        *old = d->column_metadata.v[--d->column_metadata.n];
    return 0;
}

int co_fn cql2_alter_table(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return edit_table(q, q->statement->name, edit_columns);
}

/* ---- indexes ---- */

static int add_index(const cql2_run *q, thrift_cf_def *d)
{
    bytes text = q->statement->columns.at[0].name, name;
    int r = name_bytes(q, text, d, &name);
    thrift_column_def *c = r == 0 ? find_column(d, name) : NULL;
    if (r < 0)
        return r;
    if (!c)
        return refuse_name(q, "No column definition found for column %s", text, BYTES_NULL);
    if (c->has_index_type)
        return refuse_name(q, "Index already exists", text, BYTES_NULL);
    c->has_index_type = true;
    c->index_type = THRIFT_INDEX_TYPE_KEYS;
    c->index_name = q->statement->name;
    return 0;
}

int co_fn cql2_create_index(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return edit_table(q, q->statement->on, add_index);
}

static unsigned count_indexes(const cql2_run *q, bytes column_name)
{
    const table *t =
        schema_table(thrift_schema(q->x), q->x->keyspace, arena_str(q->x->rq.arena, q->indexed));
    unsigned n = 0;
    for (unsigned i = 0; t && i < t->n_indexes; i++)
        n += t->indexes[i].column && bytes_eq(t->indexes[i].column->name_bytes, column_name);
    return n;
}

/* A definition shows one index for a column, and an update keeps or drops all of them. */
static int remove_index(const cql2_run *q, thrift_cf_def *d)
{
    for (size_t i = 0; i < d->column_metadata.n; i++) {
        thrift_column_def *c = &d->column_metadata.v[i];
        if (c->has_index_type && bytes_eq(c->index_name, q->statement->name) &&
            count_indexes(q, c->name) == 1) {
            c->has_index_type = false;
            c->index_name = BYTES_NULL;
            return 0;
        }
    }
    return refuse_name(
        q, "Index '%s' is not the only index of a declared column; use CQL 3 to drop it",
        q->statement->name, BYTES_NULL);
}

int cql2_find_indexed(const cql2_run *q, bytes *ret)
{
    thrift_context *x = q->x;
    const keyspace *ks;
    schema *s = coordinator_schema(x->node->coordinator, x->rq.env);
    int r = thrift_keyspace(x, s, &ks);
    table_list all = r == 0 ? keyspace_tables(s, ks) : (table_list){0};
    *ret = BYTES_NULL;
    for (unsigned i = 0; i < all.n; i++)
        for (unsigned k = 0; k < all.p[i]->n_indexes; k++)
            if (bytes_eq_str(q->statement->name, all.p[i]->indexes[k].name))
                *ret = bytes_str(arena_strdup(x->rq.arena, all.p[i]->name));
    schema_unref(s);
    if (r < 0 || ret->p)
        return r;
    return refuse_name(
        q, "Index '%s' could not be found in any of the column families of keyspace '%s'",
        q->statement->name, bytes_str(x->keyspace));
}

int co_fn cql2_drop_index(const cql2_run *q, thrift_cql_result *ret)
{
    (void)ret;
    return edit_table(q, q->indexed, remove_index);
}
