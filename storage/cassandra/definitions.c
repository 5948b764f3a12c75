/* definitions.c: the entries of a catalog as statements, and as Thrift's column families where CQL
 * has no words for them. Names are always quoted, and types are parsed and printed again. */
#include "base/text.h"
#include "model/schema/options/option_values.h"
#include "model/type/type_internal.h"
#include "storage/cassandra/catalog.h"

typedef struct writer {
    catalog *catalog;
    arena *arena;
    cassandra_schema out;
    unsigned depth;
} writer;

/* One entry, while its definition is made. */
typedef struct making {
    type_resolver resolver;
    writer *writer;
    arena *arena;
    catalog_entry *entry;
    cassandra_definition def;
    buf text; /* the statement so far */
} making;

static void define(writer *w, catalog_entry *e);

static const char *quoted(making *m, const char *name)
{
    return text_quote(m->arena, name, '"');
}

static const char *qualified(making *m, const char *name)
{
    return arena_printf(m->arena, "%s.%s", quoted(m, m->entry->keyspace), quoted(m, name));
}

static void end_statement(making *m)
{
    *array_add(m->arena, m->def.statements, m->def.n_statements) =
        arena_str(m->arena, buf_view(&m->text));
    m->text.n = 0;
}

/* ---- types ---- */

/* Defines the user type first. Only its name is needed here. */
static const type *find_user_type(const type_resolver *r, const char *keyspace, const char *name)
{
    making *m = (making *)r;
    catalog_entry *e = catalog_find(m->writer->catalog, CASSANDRA_TYPE, keyspace, name);
    if (e)
        define(m->writer, e);
    if (!e || e->unsupported)
        return NULL;
    type *t = arena_new(m->arena, type);
    *t = (type){.kind = TYPE_UDT, .keyspace = e->keyspace, .name = e->name};
    return t;
}

static const type *parse_type(making *m, const char *text)
{
    const type *t;
    return type_parse_cql(m->arena, bytes_str(text), &m->resolver, &t, NULL) == 0 ? t : NULL;
}

static const type *type_of(making *m, const catalog_column *c)
{
    const type *t = parse_type(m, c->type);
    if (!t && !m->entry->unsupported)
        m->entry->unsupported =
            arena_printf(m->arena, "the type %s of %s is not supported", c->type, c->name);
    return t ? t : type_native(TYPE_BLOB);
}

static void put_column(making *m, const catalog_column *c, const type *t)
{
    bool is_static = c->kind == COLUMN_STATIC && (m->entry->flags & TABLE_COMPOUND);
    buf_printf(&m->text, "%s %s%s", quoted(m, c->name), type_cql_name(m->arena, t),
               is_static ? " static" : "");
}

static void make_type(making *m)
{
    buf_printf(&m->text, "CREATE TYPE %s (", qualified(m, m->entry->name));
    for (unsigned i = 0; i < m->entry->n_columns; i++) {
        buf_str(&m->text, i ? ", " : "");
        put_column(m, &m->entry->columns[i], type_of(m, &m->entry->columns[i]));
    }
    buf_str(&m->text, ")");
    end_statement(m);
}

/* ---- columns ---- */

static bool is_compact(const catalog_entry *t)
{
    return (t->flags & (TABLE_DENSE | TABLE_SUPER)) || !(t->flags & TABLE_COMPOUND);
}

static bool is_static_compact(const catalog_entry *t)
{
    return !(t->flags & (TABLE_DENSE | TABLE_SUPER | TABLE_COMPOUND));
}

static bool is_hidden(making *m, const catalog_column *c)
{
    if (is_static_compact(m->entry))
        return c->kind == COLUMN_CLUSTERING || c->kind == COLUMN_REGULAR;
    return is_compact(m->entry) && c->kind == COLUMN_REGULAR && type_of(m, c)->kind == TYPE_EMPTY;
}

static void put_key_and_options(making *m)
{
    const catalog_entry *t = m->entry;
    const catalog_column *c;
    int n = 0;
    buf_str(&m->text, "PRIMARY KEY ((");
    for (int i = 0; (c = catalog_column_at(t, COLUMN_PARTITION, i)); i++)
        buf_printf(&m->text, "%s%s", i ? ", " : "", quoted(m, c->name));
    buf_str(&m->text, ")");
    for (; !is_static_compact(t) && (c = catalog_column_at(t, COLUMN_CLUSTERING, n)); n++)
        buf_printf(&m->text, ", %s", quoted(m, c->name));
    buf_str(&m->text, t->object == CASSANDRA_VIEW ? ")" : "))");
    const char *joint = " WITH ";
    if (is_compact(t)) {
        buf_printf(&m->text, "%sCOMPACT STORAGE", joint);
        joint = " AND ";
    }
    for (int i = 0; i < n; i++) {
        c = catalog_column_at(t, COLUMN_CLUSTERING, i);
        buf_printf(&m->text, "%s%s%s %s%s", joint, i ? "" : "CLUSTERING ORDER BY (",
                   quoted(m, c->name), c->desc ? "DESC" : "ASC", i + 1 < n ? "" : ")");
        joint = i + 1 < n ? ", " : " AND ";
    }
    if (t->with)
        buf_printf(&m->text, "%s%s", joint, t->with);
    end_statement(m);
}

/* ---- tables of CQL's ---- */

/* Its cells are never loaded, so any type will do where the old one is unknown. */
static const type *dropped_type(making *m, const catalog_column *c)
{
    const type *t = parse_type(m, c->type);
    return t ? t : type_native(catalog_counts(m->entry) ? TYPE_COUNTER : TYPE_BLOB);
}

static void add_extra(making *m, const char *change, const char *if_refused)
{
    const char *object = m->entry->object == CASSANDRA_VIEW ? "MATERIALIZED VIEW" : "TABLE";
    *array_add(m->arena, m->def.extras, m->def.n_extras) = (cassandra_extra){
        arena_printf(m->arena, "ALTER %s %s %s", object, qualified(m, m->entry->name), change),
        if_refused};
}

/* The comments and security labels of a table or a type. */
static void add_annotations(making *m)
{
    static const char *const objects[2][2] = {{"TABLE", "COLUMN"}, {"TYPE", "FIELD"}};
    const catalog_entry *e = m->entry;
    arena *a = m->arena;
    for (unsigned i = 0; i < e->n_annotations; i++) {
        const catalog_annotation *x = &e->annotations[i];
        const char *subject = arena_printf(
            a, "%s ON %s %s%s%s", x->kind, objects[e->object == CASSANDRA_TYPE][x->part != NULL],
            qualified(m, e->name), x->part ? "." : "", x->part ? quoted(m, x->part) : "");
        *array_add(a, m->def.extras, m->def.n_extras) =
            (cassandra_extra){arena_printf(a, "%s IS %s", subject, text_quote(a, x->text, '\'')),
                              arena_printf(a, "%s is left out", subject)};
    }
}

static void add_extensions(making *m)
{
    const catalog_entry *t = m->entry;
    for (const option *o = t->extensions; o < t->extensions + t->n_extensions; o++)
        add_extra(m, arena_printf(m->arena, "WITH %s = %s", o->name, o->value),
                  arena_printf(m->arena, "%s is not set", o->name));
}

/* What a table can do without, if the cluster refuses it. */
static void add_extras(making *m)
{
    const catalog_entry *t = m->entry;
    arena *a = m->arena;
    for (const catalog_column *c = t->columns; c < t->columns + t->n_columns; c++) {
        if (c->mask)
            add_extra(m, arena_printf(a, "ALTER %s MASKED WITH %s", quoted(m, c->name), c->mask),
                      arena_printf(a, "column %s is not masked", c->name));
        if (c->check)
            add_extra(m, arena_printf(a, "ALTER %s CHECK %s", quoted(m, c->name), c->check),
                      arena_printf(a, "column %s has no constraints", c->name));
    }
    add_extensions(m);
    add_annotations(m);
}

static void make_table(making *m)
{
    const catalog_entry *t = m->entry;
    const char *name = qualified(m, t->name);
    unsigned n_dropped = is_compact(t) ? 0 : t->n_dropped;
    buf_printf(&m->text, "CREATE TABLE %s (", name);
    for (const catalog_column *c = t->columns; c < t->columns + t->n_columns; c++) {
        if (is_hidden(m, c))
            continue;
        put_column(m, c, type_of(m, c));
        buf_str(&m->text, ", ");
    }
    for (const catalog_column *c = t->dropped; c < t->dropped + n_dropped; c++) {
        if (catalog_find_column(t, c->name))
            continue;
        put_column(m, c, dropped_type(m, c));
        buf_str(&m->text, ", ");
    }
    put_key_and_options(m);
    for (const catalog_column *c = t->dropped; c < t->dropped + n_dropped; c++) {
        const catalog_column *again = catalog_find_column(t, c->name);
        if (again && again->kind < COLUMN_STATIC)
            continue;
        buf_printf(&m->text, "ALTER TABLE %s DROP %s USING TIMESTAMP %lld", name,
                   quoted(m, c->name), (long long)c->dropped_us);
        end_statement(m);
        if (!again)
            continue;
        buf_printf(&m->text, "ALTER TABLE %s ADD ", name);
        put_column(m, again, type_of(m, again));
        end_statement(m);
    }
}

static void make_view(making *m)
{
    catalog_entry *v = m->entry;
    catalog_entry *base = catalog_find(m->writer->catalog, CASSANDRA_TABLE, v->keyspace, v->base);
    if (base)
        define(m->writer, base);
    if (base && base->unsupported)
        v->unsupported = "its base table is not supported";
    m->def.table = v->base;
    buf_printf(&m->text, "CREATE MATERIALIZED VIEW %s AS SELECT %s", qualified(m, v->name),
               v->all_columns ? "*" : "");
    for (unsigned i = 0; i < v->n_columns && !v->all_columns; i++)
        buf_printf(&m->text, "%s%s", i ? ", " : "", quoted(m, v->columns[i].name));
    buf_printf(&m->text, " FROM %s WHERE %s ", qualified(m, v->base), v->where);
    put_key_and_options(m);
}

/* ---- column families of Thrift's ---- */

static bool is_family(making *m)
{
    const catalog_entry *t = m->entry;
    const catalog_column *name = catalog_column_at(t, COLUMN_CLUSTERING, 0);
    const catalog_column *value = catalog_column_at(t, COLUMN_REGULAR, -1);
    if (!is_compact(t) || !name || !value)
        return false;
    if (t->flags & TABLE_SUPER)
        return true;
    type_kind names = type_of(m, name)->kind, values = type_of(m, value)->kind;
    if (is_static_compact(t))
        return names != TYPE_TEXT || name->desc || (values != TYPE_BLOB && values != TYPE_COUNTER);
    bool one_part = (t->flags & TABLE_COMPOUND) && !catalog_column_at(t, COLUMN_CLUSTERING, 1);
    return one_part || names == TYPE_CUSTOM || catalog_column_at(t, COLUMN_STATIC, -1);
}

/* A quoted class is kept as it is, with the order of its parts. */
static const char *class_of(making *m, const catalog_column *c)
{
    const type *t = type_of(m, c);
    const char *name = c->type[0] == '\'' && strlen(c->type) > 2
                           ? arena_str(m->arena, bytes_of(c->type + 1, strlen(c->type) - 2))
                           : type_class_name(m->arena, t);
    return c->desc ? arena_printf(m->arena, MARSHAL "ReversedType(%s)", name) : name;
}

static const char *class_of_key(making *m, column_kind kind, bool composite)
{
    const char *parts = class_of(m, catalog_column_at(m->entry, kind, 0));
    const catalog_column *c;
    for (int i = 1; composite && (c = catalog_column_at(m->entry, kind, i)); i++)
        parts = arena_printf(m->arena, "%s,%s", parts, class_of(m, c));
    return composite ? arena_printf(m->arena, MARSHAL "CompositeType(%s)", parts) : parts;
}

static const char *indexed_column(making *m, const catalog_index *x)
{
    const char *name = "";
    if (x->target)
        index_target_parse(m->arena, x->target, &name);
    return name;
}

static void declare(making *m, cassandra_family *f, const catalog_column *c)
{
    cassandra_family_column *d = array_add(m->arena, f->columns, f->n_columns);
    *d = (cassandra_family_column){c->name_bytes, class_of(m, c)};
    for (catalog_index *x = m->entry->indexes; x < m->entry->indexes + m->entry->n_indexes; x++) {
        if (options_get(x->options, "class_name") || x->local_key ||
            strcmp(indexed_column(m, x), c->name))
            continue;
        d->index_name = x->name;
        x->in_family = true;
    }
}

static void rename_keys(making *m, column_kind kind, int most)
{
    const catalog_column *c;
    for (int i = 0; i < most && (c = catalog_column_at(m->entry, kind, i)); i++) {
        const char *usual = thrift_key_name(m->arena, kind, i);
        if (!strcmp(usual, c->name) || catalog_find_column(m->entry, usual))
            continue;
        buf_printf(&m->text, "ALTER TABLE %s RENAME %s TO %s", qualified(m, m->entry->name), usual,
                   quoted(m, c->name));
        end_statement(m);
    }
}

static void describe_super(making *m, cassandra_family *f)
{
    catalog_entry *t = m->entry;
    const catalog_column *others = catalog_find_column(t, "");
    const char *text = others ? others->type : "", *counter = strstr(text, " counter>");
    if (counter) /* CQL has no map of counters */
        text = arena_printf(m->arena, "%.*s blob>", (int)(counter - text), text);
    const type *both = parse_type(m, text);
    if (!both || both->kind != TYPE_MAP) {
        t->unsupported = "the types of its super columns are not recorded";
        return;
    }
    f->subcomparator =
        t->subcomparator ? t->subcomparator : type_class_name(m->arena, both->args[0]);
    f->default_validator =
        type_class_name(m->arena, counter ? type_native(TYPE_COUNTER) : both->args[1]);
    for (const catalog_column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (c->kind == COLUMN_REGULAR && c != others && !(t->flags & TABLE_DENSE))
            declare(m, f, c);
}

static void make_family(making *m)
{
    const catalog_entry *t = m->entry;
    bool super = t->flags & TABLE_SUPER;
    cassandra_family *f = arena_new(m->arena, cassandra_family);
    m->def.family = f;
    f->key_validator = class_of_key(m, COLUMN_PARTITION, catalog_column_at(t, COLUMN_PARTITION, 1));
    f->comparator = class_of_key(m, COLUMN_CLUSTERING, !super && (t->flags & TABLE_COMPOUND));
    if (super)
        describe_super(m, f);
    else
        f->default_validator = class_of(m, catalog_column_at(t, COLUMN_REGULAR, -1));
    for (const catalog_column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (c->kind == COLUMN_STATIC)
            declare(m, f, c);
    rename_keys(m, COLUMN_PARTITION, INT32_MAX);
    rename_keys(m, COLUMN_CLUSTERING, super ? 1 : is_static_compact(t) ? 0 : INT32_MAX);
    if (!t->with)
        return;
    buf_printf(&m->text, "ALTER TABLE %s WITH %s", qualified(m, t->name), t->with);
    end_statement(m);
}

/* ---- all of them ---- */

static void make_index(making *m, const catalog_index *x)
{
    static const char *const parts[] = {[INDEX_VALUES] = "values",
                                        [INDEX_KEYS] = "keys",
                                        [INDEX_ENTRIES] = "entries",
                                        [INDEX_VALUE] = "full"};
    const char *class_name = options_get(x->options, "class_name"), *column_name = "";
    index_target target = x->target ? index_target_parse(m->arena, x->target, &column_name) : 0;
    const catalog_column *c = catalog_find_column(m->entry, column_name);
    const type *t = c ? parse_type(m, c->type) : NULL;
    if (m->entry->unsupported)
        m->def.unsupported = "its table is not supported";
    else if (class_name && !index_class_is_known(class_name))
        m->def.unsupported = arena_printf(m->arena, "the class %s is not supported", class_name);
    else if (!t)
        m->def.unsupported = "it is not an index of one column";
    const char *on = quoted(m, column_name);
    if (t && type_is_collection(t))
        on = arena_printf(m->arena, "%s(%s)", parts[target || t->frozen ? target : INDEX_VALUES],
                          on);
    if (x->local_key)
        on = arena_printf(m->arena, "(%s), %s", x->local_key, on);
    buf_printf(&m->text, "CREATE %sINDEX %s ON %s (%s)", class_name ? "CUSTOM " : "",
               quoted(m, x->name), qualified(m, m->entry->name), on);
    option_list own = option_list_new(m->arena, x->options.n + 1);
    for (const option *o = x->options.p; class_name && o < x->options.p + x->options.n; o++)
        if (strcmp(o->name, "class_name") && strcmp(o->name, "target"))
            option_put(&own, o->name, o->value);
    if (class_name)
        buf_printf(&m->text, " USING %s", text_quote(m->arena, class_name, '\''));
    if (own.n)
        buf_printf(&m->text, " WITH OPTIONS = %s", cql_map(m->arena, (options){own.n, own.p}));
    end_statement(m);
}

static void make(making *m)
{
    catalog_entry *e = m->entry;
    if (e->object == CASSANDRA_KEYSPACE) {
        buf_printf(&m->text, "CREATE KEYSPACE %s WITH %s", quoted(m, e->name),
                   e->with ? e->with : "");
        end_statement(m);
    } else if (e->object == CASSANDRA_TYPE) {
        make_type(m);
        add_annotations(m);
    } else if (!catalog_column_at(e, COLUMN_PARTITION, 0)) {
        e->unsupported = "its columns are missing from the schema tables";
    } else if (e->object == CASSANDRA_VIEW) {
        make_view(m);
        add_extensions(m);
    } else if (is_family(m)) {
        make_family(m);
        add_extras(m);
    } else {
        make_table(m);
        add_extras(m);
    }
}

static void publish(making *m)
{
    if (m->def.unsupported) {
        m->def.n_statements = 0;
        m->def.family = NULL;
    }
    *array_add(m->arena, m->writer->out.p, m->writer->out.n) = m->def;
}

static void define_keyspace(writer *w, const char *name)
{
    catalog_entry *k = catalog_find(w->catalog, CASSANDRA_KEYSPACE, name, name);
    if (!k) {
        k = catalog_add(w->catalog, CASSANDRA_KEYSPACE, name, name);
        catalog_set_map_option(w->catalog, k, "replication", (options){0});
    }
    define(w, k);
}

static void define(writer *w, catalog_entry *e)
{
    if (e->done)
        return;
    e->done = true;
    define_keyspace(w, e->keyspace);
    making m = {{find_user_type, e->keyspace}, w, w->arena, e, {e->object, e->keyspace, e->name}};
    if (++w->depth > TYPE_DEPTH_MAX)
        e->unsupported = "its types are nested too deeply";
    if (!e->unsupported)
        make(&m);
    w->depth--;
    m.def.unsupported = e->unsupported;
    m.def.note = e->note;
    publish(&m);
    for (const catalog_index *x = e->indexes; x < e->indexes + e->n_indexes; x++) {
        if (x->in_family)
            continue;
        m.def = (cassandra_definition){CASSANDRA_INDEX, e->keyspace, x->name, e->name};
        make_index(&m, x);
        publish(&m);
    }
    buf_done(&m.text);
}

cassandra_schema catalog_definitions(catalog *c)
{
    writer w = {c, c->arena};
    /* Views come last: a table that has one refuses to drop columns. */
    for (cassandra_object o = CASSANDRA_KEYSPACE; o <= CASSANDRA_OTHER; o++)
        for (unsigned i = 0; i < c->n; i++)
            if (c->entries[i]->wanted && c->entries[i]->object == o)
                define(&w, c->entries[i]);
    return w.out;
}
