#include "tools/cli/attributes.h"

#include <stdlib.h>
#include <strings.h>

#include "base/real.h"
#include "base/text.h"
#include "tools/cli/cell.h"
#include "tools/cli/value.h"

#define WITH_FLAG(name, kind, field)                                                               \
    {                                                                                              \
        name, kind, offsetof(thrift_cf_def, field), offsetof(thrift_cf_def, has_##field)           \
    }
#define AS_TEXT(name, kind, field)                                                                 \
    {                                                                                              \
        name, kind, offsetof(thrift_cf_def, field), 0                                              \
    }

/* In the order in which `show schema` has them. */
const attribute attributes[] = {
    AS_TEXT("column_type", ATTRIBUTE_TEXT, column_type),
    AS_TEXT("comparator", ATTRIBUTE_CLASS, comparator_type),
    AS_TEXT("subcomparator", ATTRIBUTE_CLASS, subcomparator_type),
    AS_TEXT("default_validation_class", ATTRIBUTE_CLASS, default_validation_class),
    AS_TEXT("key_validation_class", ATTRIBUTE_CLASS, key_validation_class),
    WITH_FLAG("read_repair_chance", ATTRIBUTE_CHANCE, read_repair_chance),
    WITH_FLAG("dclocal_read_repair_chance", ATTRIBUTE_CHANCE, dclocal_read_repair_chance),
    WITH_FLAG("populate_io_cache_on_flush", ATTRIBUTE_FLAG, populate_io_cache_on_flush),
    WITH_FLAG("gc_grace", ATTRIBUTE_INTEGER, gc_grace_seconds),
    WITH_FLAG("min_compaction_threshold", ATTRIBUTE_THRESHOLD, min_compaction_threshold),
    WITH_FLAG("max_compaction_threshold", ATTRIBUTE_THRESHOLD, max_compaction_threshold),
    WITH_FLAG("replicate_on_write", ATTRIBUTE_FLAG, replicate_on_write),
    AS_TEXT("compaction_strategy", ATTRIBUTE_TEXT, compaction_strategy),
    AS_TEXT("caching", ATTRIBUTE_TEXT, caching),
    WITH_FLAG("default_time_to_live", ATTRIBUTE_INTEGER, default_time_to_live),
    AS_TEXT("speculative_retry", ATTRIBUTE_TEXT, speculative_retry),
    WITH_FLAG("bloom_filter_fp_chance", ATTRIBUTE_NUMBER, bloom_filter_fp_chance),
    WITH_FLAG("compaction_strategy_options", ATTRIBUTE_OPTIONS, compaction_strategy_options),
    AS_TEXT("comment", ATTRIBUTE_TEXT, comment),
    WITH_FLAG("column_metadata", ATTRIBUTE_METADATA, column_metadata),
    WITH_FLAG("compression_options", ATTRIBUTE_OPTIONS, compression_options),
    WITH_FLAG("index_interval", ATTRIBUTE_INTEGER, index_interval),
    WITH_FLAG("memtable_flush_period_in_ms", ATTRIBUTE_PERIOD, memtable_flush_period_in_ms),
};
const size_t n_attributes = sizeof attributes / sizeof *attributes;

/* Of servers that kept caches and memtables for each column family. */
static const char *const former[] = {
    "rows_cached",           "row_cache_save_period", "row_cache_keys_to_save",
    "row_cache_provider",    "row_cache_size",        "keys_cached",
    "key_cache_save_period", "key_cache_size",        "memtable_flush_after",
    "memtable_operations",   "memtable_throughput",   "merge_shards_chance"};

static int refuse(cli *c, const tree_pair *p, const char *what, err_info *e)
{
    return err_set(e, ERR_INVALID, "%s: '%s' is not a valid %s.", arena_str(&c->arena, p->name),
                   arena_str(&c->arena, p->value.text), what);
}

/* ---- values ---- */

static int read_flag(cli *c, const tree_pair *p, bool *ret, err_info *e)
{
    const char *s = arena_str(&c->arena, p->value.text);
    if (strcasecmp(s, "true") && strcasecmp(s, "false"))
        return refuse(c, p, "true or false", e);
    *ret = strcasecmp(s, "true") == 0;
    return 0;
}

static int read_integer(cli *c, const tree_pair *p, int32_t least, int32_t *ret, err_info *e)
{
    if (!text_to_int(arena_str(&c->arena, p->value.text), least, INT32_MAX, ret))
        return refuse(c, p,
                      least > 0 ? "integer above 0 (compaction is turned off by "
                                  "compaction_strategy_options = {enabled : false})"
                                : "integer",
                      e);
    return 0;
}

static int read_number(cli *c, const tree_pair *p, double most, double *ret, err_info *e)
{
    const char *s = arena_str(&c->arena, p->value.text);
    char *end;
    double d = real_scan(s, false, &end);
    if (!*s || *end || !(d >= 0 && d <= most))
        return refuse(c, p, most == 1 ? "number from 0 to 1" : "number", e);
    *ret = d;
    return 0;
}

/* {a : 1, b : 2}, or a list of such. */
static int read_options(cli *c, const tree_pair *p, thrift_map_bytes_bytes *ret, err_info *e)
{
    const tree *one = &p->value, *end = one + 1;
    thrift_pair_bytes_bytes *pairs = NULL;
    uint32_t n = 0;
    if (p->value.kind == TREE_LIST) {
        one = p->value.items;
        end = one + p->value.n;
    }
    for (; one < end; one++) {
        if (one->kind != TREE_PAIRS)
            return refuse(c, p, "{name : value, ...}", e);
        for (uint32_t i = 0; i < one->n; i++) {
            pairs = arena_grow(&c->arena, pairs, n, sizeof *pairs);
            pairs[n++] = (thrift_pair_bytes_bytes){one->pairs[i].name, one->pairs[i].value.text};
        }
    }
    *ret = (thrift_map_bytes_bytes){n, pairs};
    return 0;
}

/* ---- column_metadata ---- */

static int read_index_type(cli *c, const tree_pair *p, thrift_column_def *ret, err_info *e)
{
    static const char *const names[] = {"KEYS", "CUSTOM", "COMPOSITES"};
    for (int i = 0; i < 3; i++)
        if (bytes_eq_str(p->value.text, names[i]) ||
            (p->value.text.n == 1 && p->value.text.p[0] == '0' + i)) {
            ret->index_type = i;
            ret->has_index_type = true;
            return 0;
        }
    return refuse(c, p, "type of index: KEYS, CUSTOM or COMPOSITES", e);
}

static int read_column(cli *c, const type *names, const tree *from, thrift_column_def *ret,
                       err_info *e)
{
    int r = 0;
    for (uint32_t i = 0; i < from->n && r == 0; i++) {
        const tree_pair *p = &from->pairs[i];
        if (bytes_eq_str_nocase(p->name, "column_name"))
            r = cell_term(c, &(term){.text = p->value.text}, names, &ret->name, e);
        else if (bytes_eq_str_nocase(p->name, "validation_class"))
            ret->validation_class = p->value.text;
        else if (bytes_eq_str_nocase(p->name, "index_type"))
            r = read_index_type(c, p, ret, e);
        else if (bytes_eq_str_nocase(p->name, "index_name"))
            ret->index_name = p->value.text;
        else if (bytes_eq_str_nocase(p->name, "index_options"))
            r = read_options(c, p, &ret->index_options, e);
        else
            r = err_set(e, ERR_INVALID, "Unsupported column_metadata pair given => %s: %s",
                        arena_str(&c->arena, p->name), arena_str(&c->arena, p->value.text));
    }
    ret->has_index_options = ret->index_options.n > 0;
    if (r == 0 && (!ret->name.p || !ret->validation_class.p))
        r = err_set(e, ERR_INVALID, "column_metadata: column_name and validation_class are needed");
    return r;
}

static int read_metadata(cli *c, const tree_pair *p, thrift_cf_def *def, err_info *e)
{
    const type *names;
    bool super = bytes_eq_str(def->column_type, "Super");
    bytes class = super ? def->subcomparator_type : def->comparator_type;
    int r = value_type(&c->arena, class, &names, e);
    if (r == 0 && p->value.kind != TREE_LIST)
        r = refuse(c, p, "[{column_name : name, validation_class : type, ...}, ...]", e);
    thrift_column_def *all = arena_array(&c->arena, thrift_column_def, r < 0 ? 0 : p->value.n);
    for (uint32_t i = 0; r == 0 && i < p->value.n; i++)
        r = read_column(c, names, &p->value.items[i], &all[i], e);
    if (r == 0)
        def->column_metadata = (thrift_list_column_def){p->value.n, all};
    return r;
}

/* ---- column families ---- */

static int set(cli *c, const attribute *a, const tree_pair *p, thrift_cf_def *def, err_info *e)
{
    void *field = (char *)def + a->at;
    if (a->has_at)
        *((bool *)def + a->has_at) = true;
    switch (a->kind) {
    case ATTRIBUTE_FLAG:
        return read_flag(c, p, field, e);
    case ATTRIBUTE_INTEGER:
    case ATTRIBUTE_PERIOD:
    case ATTRIBUTE_THRESHOLD:
        return read_integer(c, p, a->kind == ATTRIBUTE_THRESHOLD, field, e);
    case ATTRIBUTE_NUMBER:
    case ATTRIBUTE_CHANCE:
        return read_number(c, p, a->kind == ATTRIBUTE_CHANCE ? 1 : 1e300, field, e);
    case ATTRIBUTE_OPTIONS:
        return read_options(c, p, field, e);
    case ATTRIBUTE_METADATA:
        return read_metadata(c, p, def, e);
    default:
        *(bytes *)field = p->value.text;
        return 0;
    }
}

static int set_named(cli *c, const tree_pair *p, thrift_cf_def *def, err_info *e)
{
    for (size_t i = 0; i < n_attributes; i++)
        if (bytes_eq_str_nocase(p->name, attributes[i].name))
            return set(c, &attributes[i], p, def, e);
    for (size_t i = 0; i < sizeof former / sizeof *former; i++)
        if (bytes_eq_str_nocase(p->name, former[i])) {
            cli_notice(c, "Notice: %s no longer has any effect.", former[i]);
            return 0;
        }
    return err_set(e, ERR_INVALID, "A column family has no attribute '%s'.",
                   arena_str(&c->arena, p->name));
}

/* Names of columns are read once their type is known, wherever it stands. */
int attributes_of_family(cli *c, const statement *s, thrift_cf_def *def, err_info *e)
{
    int r = 0;
    for (int metadata = 0; metadata < 2; metadata++)
        for (uint32_t i = 0; i < s->n_attributes && r == 0; i++)
            if (bytes_eq_str_nocase(s->attributes[i].name, "column_metadata") == metadata)
                r = set_named(c, &s->attributes[i], def, e);
    return r;
}

/* ---- keyspaces ---- */

#define LOCATOR "org.apache.cassandra.locator."

static bool is_strategy(const thrift_ks_def *def, const char *name)
{
    size_t n = strlen(name);
    bytes class = def->strategy_class;
    return class.n >= n && memcmp(class.p + class.n - n, name, n) == 0;
}

/* One replica where we are connected. */
static int default_options(cli *c, thrift_ks_def *def, err_info *e)
{
    const thrift_list_cql_row *rows =
        cli_query(c, &c->arena, "SELECT data_center FROM system.local WHERE key = 'local'", e);
    thrift_pair_bytes_bytes *pair = arena_new(&c->arena, thrift_pair_bytes_bytes);
    if (!rows)
        return e->code;
    if (rows->n == 0 || rows->v[0].columns.n == 0 || !rows->v[0].columns.v[0].value.n)
        return err_set(e, ERR_INVALID, "strategy_options are needed: {datacenter : replicas, ...}");
    *pair = (thrift_pair_bytes_bytes){rows->v[0].columns.v[0].value, BYTES_LIT("1")};
    def->strategy_options = (thrift_map_bytes_bytes){1, pair};
    def->has_strategy_options = true;
    return 0;
}

static const char *quoted(cli *c, bytes name)
{
    return arena_printf(&c->arena, " '%s'", arena_str(&c->arena, name));
}

static bool is_listed(const buf *list, const char *name)
{
    return list->n && memmem(list->p, list->n, name, strlen(name));
}

/* Appends each data center of the ring once, as " 'name'". */
static void list_data_centers(cli *c, buf *out)
{
    static const char *const queries[] = {"SELECT data_center FROM system.local",
                                          "SELECT data_center FROM system.peers"};
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        const thrift_list_cql_row *rows = cli_query(c, &c->arena, queries[i], &(err_info){0});
        for (size_t k = 0; rows && k < rows->n && rows->v[k].columns.n; k++) {
            const char *name = quoted(c, rows->v[k].columns.v[0].value);
            if (!is_listed(out, name))
                buf_str(out, name);
        }
    }
}

/* The node accepts them, because a Thrift client may name a data center that is yet to come. */
static void warn_of_unknown_data_centers(cli *c, const thrift_map_bytes_bytes *options)
{
    buf known = {0};
    list_data_centers(c, &known);
    for (size_t i = 0; i < options->n && known.n; i++) {
        const char *name = quoted(c, options->v[i].key);
        if (!is_listed(&known, name) && !bytes_eq_str(options->v[i].key, "replication_factor"))
            cli_notice(c,
                       "WARNING: No node is in data center%s, so its replicas are unavailable. The "
                       "data centers of this cluster are:%.*s",
                       name, (int)known.n, (const char *)known.p);
    }
    buf_done(&known);
}

/* `replicas`: the replication_factor of old, null when none was told. */
static int complete_keyspace(cli *c, bytes replicas, thrift_ks_def *def, err_info *e)
{
    if (!def->strategy_class.p)
        def->strategy_class = replicas.p ? BYTES_LIT(LOCATOR "SimpleStrategy")
                                         : BYTES_LIT(LOCATOR "NetworkTopologyStrategy");
    if (is_strategy(def, "NetworkTopologyStrategy")) {
        warn_of_unknown_data_centers(c, &def->strategy_options);
        return def->strategy_options.n ? 0 : default_options(c, def, e);
    }
    if (replicas.p) {
        thrift_pair_bytes_bytes *pair = arena_new(&c->arena, thrift_pair_bytes_bytes);
        *pair = (thrift_pair_bytes_bytes){BYTES_LIT("replication_factor"), replicas};
        def->strategy_options = (thrift_map_bytes_bytes){1, pair};
        def->has_strategy_options = true;
    }
    return 0;
}

int attributes_of_keyspace(cli *c, const statement *s, thrift_ks_def *def, err_info *e)
{
    bytes replicas = BYTES_NULL;
    bool told = false; /* strategy_options, which then have them */
    int r = 0;
    for (uint32_t i = 0; i < s->n_attributes && r == 0; i++) {
        const tree_pair *p = &s->attributes[i];
        if (bytes_eq_str_nocase(p->name, "placement_strategy")) {
            def->strategy_class = p->value.text;
        } else if (bytes_eq_str_nocase(p->name, "strategy_options")) {
            r = read_options(c, p, &def->strategy_options, e);
            told = true;
            def->has_strategy_options = true;
        } else if (bytes_eq_str_nocase(p->name, "durable_writes")) {
            r = read_flag(c, p, &def->durable_writes, e);
            def->has_durable_writes = true;
        } else if (bytes_eq_str_nocase(p->name, "replication_factor")) {
            replicas = p->value.text;
        } else {
            r = err_set(e, ERR_INVALID, "A keyspace has no attribute '%s'.",
                        arena_str(&c->arena, p->name));
        }
    }
    return r < 0 ? r : complete_keyspace(c, told ? BYTES_NULL : replicas, def, e);
}
