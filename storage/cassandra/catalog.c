/* catalog.c: see catalog.h. */
#include "storage/cassandra/catalog.h"

#include "base/text.h"
#include "model/schema/options/option_values.h"
#include "model/schema/options/replication.h"
#include "model/schema/options/retry_policy.h"
#include "model/schema/options/table_params.h"

static bytes key_of(catalog *c, cassandra_object o, const char *keyspace, const char *name)
{
    o = o == CASSANDRA_VIEW ? CASSANDRA_TABLE : o;
    return bytes_str(arena_printf(c->arena, "%d/%s/%s", (int)o, keyspace, name));
}

catalog_entry *catalog_find(catalog *c, cassandra_object o, const char *keyspace, const char *name)
{
    return map_get(&c->by_name, key_of(c, o, keyspace, name));
}

catalog_entry *catalog_add(catalog *c, cassandra_object o, const char *keyspace, const char *name)
{
    catalog_entry *e = arena_new(c->arena, catalog_entry);
    *e = (catalog_entry){.object = o, .keyspace = keyspace, .name = name, .flags = TABLE_COMPOUND};
    if (cassandra_is_system(keyspace) || catalog_find(c, o, keyspace, name))
        return e;
    map_put(&c->by_name, key_of(c, o, keyspace, name), e);
    return *array_add(c->arena, c->entries, c->n) = e;
}

catalog_column *catalog_add_column(catalog *c, catalog_entry *t, catalog_column col)
{
    catalog_column *added = array_add(c->arena, t->columns, t->n_columns);
    *added = col;
    added->name_bytes = bytes_str(col.name);
    return added;
}

const catalog_column *catalog_column_at(const catalog_entry *t, column_kind kind, int position)
{
    for (const catalog_column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (c->kind == kind && (position < 0 || c->position == position))
            return c;
    return NULL;
}

bool catalog_counts(const catalog_entry *t)
{
    bool counts = false;
    for (unsigned i = 0; i < t->n_columns; i++)
        counts |= !strcmp(t->columns[i].type, "counter");
    return counts;
}

catalog_column *catalog_find_column(const catalog_entry *t, const char *name)
{
    for (catalog_column *c = t->columns; c < t->columns + t->n_columns; c++)
        if (!strcmp(c->name, name))
            return c;
    return NULL;
}

void catalog_note(catalog *c, catalog_entry *t, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    const char *note = arena_vprintf(c->arena, format, ap);
    va_end(ap);
    t->note = t->note ? arena_printf(c->arena, "%s; %s", t->note, note) : note;
}

const char *thrift_key_name(arena *a, column_kind kind, int position)
{
    bool key = kind == COLUMN_PARTITION;
    return key && !position ? "key" : arena_printf(a, "%s%d", key ? "key" : "column", position + 1);
}

const char *cql_map(arena *a, options o)
{
    buf b = {0};
    for (unsigned i = 0; i < o.n; i++)
        buf_printf(&b, "%s%s: %s", i ? ", " : "", text_quote(a, o.p[i].name, '\''),
                   text_quote(a, o.p[i].value, '\''));
    return arena_printf(a, "{%s}", buf_finish_str(&b, a));
}

/* ---- options ---- */

static void add_option(catalog *c, catalog_entry *t, const char *name, const char *literal)
{
    t->with = t->with ? arena_printf(c->arena, "%s AND %s = %s", t->with, name, literal)
                      : arena_printf(c->arena, "%s = %s", name, literal);
}

static void add_extension(catalog *c, catalog_entry *t, const char *name, const char *literal)
{
    *array_add(c->arena, t->extensions, t->n_extensions) = (option){name, literal};
}

static bool is_among(const char *name, const char *const *names)
{
    while (*names && strcmp(*names, name))
        names++;
    return *names;
}

void catalog_set_option(catalog *c, catalog_entry *t, const char *name, const char *value)
{
    static const char *const numbers[] = {"bloom_filter_fp_chance",
                                          "crc_check_chance",
                                          "dclocal_read_repair_chance",
                                          "default_time_to_live",
                                          "gc_grace_seconds",
                                          "max_index_interval",
                                          "memtable_flush_period_in_ms",
                                          "min_index_interval",
                                          "read_repair_chance",
                                          NULL};
    static const char *const texts[] = {"caching", "comment", "read_repair", NULL};
    static const char *const policies[] = {"additional_write_policy", "speculative_retry", NULL};
    static const char *const switches[] = {"allow_auto_snapshot", "incremental_backups", NULL};
    double number;
    retry_policy policy;
    if (is_among(name, numbers) && option_real(value, &number)) {
        bool unset = !strcmp(name, "bloom_filter_fp_chance")
                         ? number < 1e-4
                         : t->object == CASSANDRA_VIEW && !strcmp(name, "default_time_to_live");
        if (!unset)
            add_option(c, t, name, value);
    } else if (is_among(name, texts) ||
               (is_among(name, policies) && retry_policy_parse(value, &policy))) {
        add_option(c, t, name, text_quote(c->arena, value, '\''));
    } else if (!strcmp(name, "durable_writes")) {
        add_option(c, t, name, option_is_true(value) ? "true" : "false");
    } else if (is_among(name, switches) && !option_is_true(value)) {
        add_option(c, t, name, "false");
    } else if (!strcmp(name, "transactional_mode") && strcmp(value, "off") != 0) {
        add_extension(c, t, name, text_quote(c->arena, value, '\''));
    } else if (!strcmp(name, "cdc") && option_is_true(value)) {
        catalog_note(
            c, t, "cdc = true is left out. For change data capture, set cdc = {'enabled': true}");
    }
}

static int check_compaction(arena *a, options o, err_info *why)
{
    compaction_params params;
    int r = compaction_options_complete(a, &o, why);
    if (r == 0)
        r = compaction_params_parse(o, &params, why);
    return r == 0 && params.unsafe_expiration
               ? err_set(why, ERR_CONFIG, "unsafe_aggressive_sstable_expiration is set")
               : r;
}

static void set_compaction(catalog *c, catalog_entry *t, options o)
{
    option class_only = {"class", options_get(o, "class")};
    err_info why;
    if (check_compaction(c->arena, o, &why) < 0) {
        catalog_note(c, t, "it gets default compaction options (%s)", why.text);
        o = (options){1, &class_only};
        if (!class_only.value || check_compaction(c->arena, o, NULL) < 0)
            return;
    }
    add_option(c, t, "compaction", cql_map(c->arena, o));
}

static void set_compression(catalog *c, catalog_entry *t, options o)
{
    static const option off = {"enabled", "false"};
    compression_params params;
    double chance;
    err_info why;
    o = o.n ? o : (options){1, &off};
    options complete = o;
    if (compression_options_complete(c->arena, &complete, &chance, &why) < 0 ||
        compression_params_parse(complete, &params, &why) < 0)
        catalog_note(c, t, "it gets default compression (%s)", why.text);
    else
        add_option(c, t, "compression", cql_map(c->arena, o));
}

static void set_replication(catalog *c, catalog_entry *t, options o)
{
    static const option one[] = {{"class", "SimpleStrategy"}, {"replication_factor", "1"}};
    replication understood;
    err_info why;
    if (!o.n || replication_parse(&o, &understood, &why) < 0) {
        catalog_note(c, t,
                     "it gets SimpleStrategy with one replica (%s). For other replication, create "
                     "the keyspace before loading",
                     o.n ? why.text : "the files do not have its replication");
        o = (options){2, one};
    }
    add_option(c, t, "replication", cql_map(c->arena, o));
}

void catalog_set_map_option(catalog *c, catalog_entry *t, const char *name, options value)
{
    if (!strcmp(name, "replication"))
        set_replication(c, t, value);
    else if (!strcmp(name, "compaction"))
        set_compaction(c, t, value);
    else if (!strcmp(name, "compression"))
        set_compression(c, t, value);
    else if (!strcmp(name, "caching"))
        add_option(c, t, name, cql_map(c->arena, value));
    else if (!strcmp(name, "per_partition_rate_limit") || !strcmp(name, "tombstone_gc") ||
             !strcmp(name, "auto_repair"))
        add_extension(c, t, name, cql_map(c->arena, value));
    else if (!strcmp(name, "cdc"))
        catalog_note(c, t, "change data capture is off, so that the load is not logged");
}
