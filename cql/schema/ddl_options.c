/* Table options: a table of names, where they live and what values they may have. */
#include "base/real.h"
#include "cql/schema/ddl_foreign.h"
#include "cql/statement/strict.h"
#include "cql/terms/json.h"
#include "model/cdc/cdc_options.h"
#include "model/schema/options/option_values.h"
#include "model/schema/options/rate_limits.h"
#include "model/schema/options/repair_options.h"
#include "model/schema/options/retry_policy.h"
#include "model/schema/options/table_params.h"
#include "model/schema/options/transactional_mode.h"

typedef enum option_kind {
    OPTION_TEXT,
    OPTION_INT,
    OPTION_DOUBLE,
    OPTION_CDC,
    OPTION_SWITCH,
    OPTION_MAP,
    OPTION_RATE_LIMITS,
    OPTION_TOMBSTONE_GC,
    OPTION_AUTO_REPAIR,
    OPTION_MODE,
    OPTION_MIGRATION,
    OPTION_OBSOLETE
} option_kind;

#define AT(field) offsetof(table_options, field)
static const struct table_option {
    const char *name;
    option_kind kind;
    size_t at;
} table_option_list[] = {
    {"additional_write_policy", OPTION_TEXT, AT(additional_write_policy)},
    {"allow_auto_snapshot", OPTION_SWITCH, AT(allow_auto_snapshot)},
    {"auto_repair", OPTION_AUTO_REPAIR, AT(auto_repair)},
    {"bloom_filter_fp_chance", OPTION_DOUBLE, AT(bloom_filter_fp_chance)},
    {"caching", OPTION_MAP, AT(caching)},
    {"cdc", OPTION_CDC, AT(cdc)},
    {"comment", OPTION_TEXT, AT(comment)},
    {"compaction", OPTION_MAP, AT(compaction)},
    {"compression", OPTION_MAP, AT(compression)},
    {"crc_check_chance", OPTION_DOUBLE, AT(crc_check_chance)},
    {"dclocal_read_repair_chance", OPTION_DOUBLE, AT(dclocal_read_repair_chance)},
    {"default_time_to_live", OPTION_INT, AT(default_time_to_live_s)},
    {"extensions", OPTION_MAP, AT(extensions)},
    {"gc_grace_seconds", OPTION_INT, AT(gc_grace_s)},
    {"incremental_backups", OPTION_SWITCH, AT(incremental_backups)},
    {"index_interval", OPTION_OBSOLETE, 0},
    {"max_index_interval", OPTION_INT, AT(max_index_interval)},
    {"memtable", OPTION_TEXT, AT(memtable)},
    {"memtable_flush_period_in_ms", OPTION_INT, AT(memtable_flush_period_ms)},
    {"min_index_interval", OPTION_INT, AT(min_index_interval)},
    {"per_partition_rate_limit", OPTION_RATE_LIMITS, 0},
    {"populate_io_cache_on_flush", OPTION_OBSOLETE, 0},
    {"read_repair", OPTION_TEXT, AT(read_repair)},
    {"read_repair_chance", OPTION_DOUBLE, AT(read_repair_chance)},
    {"replicate_on_write", OPTION_OBSOLETE, 0},
    {"speculative_retry", OPTION_TEXT, AT(speculative_retry)},
    {"tombstone_gc", OPTION_TOMBSTONE_GC, AT(tombstone_gc)},
    {"transactional_migration_from", OPTION_MIGRATION, 0},
    {"transactional_mode", OPTION_MODE, AT(transactional_mode)},
};

static const struct table_option *find_table_option(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(table_option_list); i++)
        if (strcmp(table_option_list[i].name, name) == 0)
            return &table_option_list[i];
    return NULL;
}

static int set_table_number(ddl_step *s, const struct table_option *o, const ast_term *t, void *to)
{
    char *text = arena_str(s->rq->arena, t->value), *end;
    bool whole = o->kind == OPTION_INT;
    double d = real_scan(text, false, &end);
    if (*end || end == text ||
        (whole && (!(d >= INT32_MIN && d <= INT32_MAX) || strpbrk(text, ".eE"))))
        return err_set(s->rq->err, ERR_SYNTAX, "Invalid %s value %s for '%s'",
                       whole ? "integer" : "double", text, o->name);
    if (whole)
        *(int *)to = (int)d;
    else
        *(double *)to = d;
    return 0;
}

/* An option without effect is accepted, so that other schemas load. They share one warning. */
static void warn_of_meaningless(ddl_step *s, const char *what)
{
    const char *before = s->meaningless;
    s->meaningless = arena_printf(s->rq->arena, "%s%s%s has no effect in Ilion",
                                  before ? before : "", before ? ", " : "", what);
}

/* A word, or a JSON object, as Cassandra 2.1 shows it. */
static int caching_of_text(ddl_step *s, bytes text, options *ret)
{
    arena *a = s->rq->arena;
    const type *string = type_native(TYPE_TEXT), *map = type_map(a, string, string, true);
    bytes value, name, item;
    elements it;
    if (!text.n || text.p[0] != '{')
        return caching_options_of_word(arena_str(a, text), ret, s->rq->err);
    int r = json_read(text, map, a, &value, s->rq->err);
    if (r < 0 || (r = elements_open(map, value, &it, s->rq->err)) < 0)
        return r;
    option *p = arena_array(a, option, (size_t)it.left / 2 + 1);
    unsigned n = 0;
    while (elements_next(&it, &name) && elements_next(&it, &item))
        p[n++] = (option){arena_str(a, name), arena_str(a, item)};
    *ret = (options){n, p};
    return 0;
}

static int set_table_switch(ddl_step *s, const char *name, const ast_term *t, option_switch *to)
{
    bool on;
    int r = ddl_boolean(s, name, t, &on);
    if (r < 0 || on == (*to != SWITCH_OFF))
        return r;
    *to = on ? SWITCH_ON : SWITCH_OFF;
    return 0;
}

static int set_rate_limits(ddl_step *s, const char *name, const ast_term *t, table_options *to)
{
    options map;
    int r = ddl_map_options(s, name, t, &map);
    return r < 0 ? r : rate_limits_parse(map, to, s->rq->err);
}

/* Hints, the batch log and repair rely on gc_grace_seconds, so no mode purges earlier. */
static int set_tombstone_gc(ddl_step *s, const char *name, const ast_term *t, tombstone_gc *to)
{
    options map;
    int r = ddl_map_options(s, name, t, &map);
    if (r < 0 || (r = tombstone_gc_parse(map, to, s->rq->err)) < 0)
        return r;
    const char *mode = options_get(map, "mode");
    if (mode && !strcmp(mode, "immediate"))
        ddl_warn(s->d,
                 "tombstone_gc mode 'immediate' is read as 'timeout': tombstones are kept for "
                 "gc_grace_seconds. To purge them at once, set gc_grace_seconds = 0");
    if (to->mode == TOMBSTONE_GC_REPAIR)
        ddl_warn(s->d,
                 "tombstone_gc mode 'repair' keeps tombstones until they are repaired, and in "
                 "Ilion also for at least gc_grace_seconds");
    return 0;
}

static int set_auto_repair(ddl_step *s, const char *name, const ast_term *t, table_auto_repair *to)
{
    options map;
    int r = ddl_map_options(s, name, t, &map);
    if (r < 0 || (r = auto_repair_parse(map, to, s->rq->err)) < 0)
        return r;
    if (to->is_off[AUTO_REPAIR_FULL] && !to->is_off[AUTO_REPAIR_INCREMENTAL])
        ddl_warn(s->d,
                 "auto_repair with 'full_enabled': 'false' ends the periodic full repairs. Ilion "
                 "still repairs a range in full if an incremental repair is not possible");
    return 0;
}

/* A map of a table, in Ilion's terms. */
static int read_table_map(ddl_step *s, const char *name, const ast_term *t, options *ret)
{
    int r = ddl_map_options(s, name, t, ret);
    return r < 0 ? r : foreign_translate_map(s, name, ret);
}

/* DataStax's form of the option, where an empty map is the default. */
static int set_memtable_map(ddl_step *s, const ast_term *t, table_options *to)
{
    if (t->items.n)
        warn_of_meaningless(s, "memtable");
    to->memtable = "default";
    return 0;
}

static int set_transactional_mode(ddl_step *s, const char *text, transactional_mode *to)
{
    if (!transactional_mode_parse(text, to))
        return err_set(s->rq->err, ERR_CONFIG,
                       "Invalid value '%s' for option 'transactional_mode': use 'off', "
                       "'mixed_reads' or 'full'",
                       text);
    return 0;
}

/* Cassandra's DESCRIBE prints it. */
static int check_migration(ddl_step *s, const char *text)
{
    return strcasecmp(text, "none") == 0
               ? 0
               : err_set(s->rq->err, ERR_CONFIG,
                         "transactional_migration_from must be 'none': a change of "
                         "transactional_mode takes effect at once");
}

static bool has_key(options map, const char *key)
{
    for (unsigned i = 0; i < map.n; i++)
        if (!strcasecmp(map.p[i].name, key))
            return true;
    return false;
}

/* Without 'enabled' the map would have no effect, or drop the log. */
static int set_cdc_map(ddl_step *s, const ast_term *t, table_options *to)
{
    options map;
    bool was_enabled = to->capture.enabled;
    bool enables = s->d->ast->kind == AST_ALTER_TABLE && !was_enabled;
    int r = read_table_map(s, "cdc", t, &map);
    if (r < 0 || (r = cdc_options_parse(map, &to->capture, s->rq->err)) < 0)
        return r;
    if ((map.n || was_enabled) && !has_key(map, "enabled"))
        return err_set(s->rq->err, ERR_CONFIG,
                       "The CDC options must include 'enabled', as in cdc = {'enabled': true}");
    to->cdc = false;
    if (enables && to->capture.enabled && !s->now->reach.all && !s->now->reach.alone)
        ddl_warn(s->d,
                 "Not all nodes were reached. A node logs the writes that it coordinates only once "
                 "it has this schema");
    return 0;
}

/* Cassandra's form, which is about its commit log. */
static int set_cdc_flag(ddl_step *s, const ast_term *t, table_options *to)
{
    int r = ddl_boolean(s, "cdc", t, &to->cdc);
    if (r == 0 && !to->cdc)
        to->capture.enabled = false;
    if (r == 0 && to->cdc)
        ddl_warn(s->d, "cdc has no effect in Ilion as cdc = true (to capture changes, use cdc = "
                       "{'enabled': true})");
    return r;
}

/* Whether Cassandra 5.0 lacks the option, or this form of it. */
static bool is_extension(const struct table_option *o, const ast_term *t)
{
    const bool is_foreign_map = o->kind == OPTION_CDC || !strcmp(o->name, "memtable");
    return o->kind == OPTION_RATE_LIMITS || o->kind == OPTION_TOMBSTONE_GC ||
           o->kind == OPTION_AUTO_REPAIR || o->kind == OPTION_MODE || o->kind == OPTION_MIGRATION ||
           (is_foreign_map && t->kind == AST_MAP);
}

static int set_table_option(ddl_step *s, const struct table_option *o, const ast_term *t,
                            table_options *to)
{
    void *at = (char *)to + o->at;
    if (is_extension(o, t) && strict_check(s->d->q, s->rq, ERR_SYNTAX, o->name) < 0)
        return ERR_SYNTAX;
    if (o->kind == OPTION_RATE_LIMITS)
        return set_rate_limits(s, o->name, t, to);
    if (o->kind == OPTION_TOMBSTONE_GC)
        return set_tombstone_gc(s, o->name, t, at);
    if (o->kind == OPTION_AUTO_REPAIR)
        return set_auto_repair(s, o->name, t, at);
    if (t->kind == AST_MAP && strcmp(o->name, "memtable") == 0)
        return set_memtable_map(s, t, to);
    if (o->kind == OPTION_CDC && t->kind == AST_MAP)
        return set_cdc_map(s, t, to);
    if (o->kind == OPTION_MAP && t->kind == AST_STRING && strcmp(o->name, "caching") == 0)
        return caching_of_text(s, t->value, at);
    if (o->kind == OPTION_MAP)
        return read_table_map(s, o->name, t, at);
    if (o->kind != OPTION_OBSOLETE && (t->kind < AST_STRING || t->kind > AST_DURATION))
        return err_set(s->rq->err, ERR_SYNTAX,
                       "Invalid value for property '%s'. It should be a string", o->name);
    switch (o->kind) {
    case OPTION_TEXT:
        *(const char **)at = arena_str(s->rq->arena, t->value);
        return 0;
    case OPTION_CDC:
        return set_cdc_flag(s, t, to);
    case OPTION_SWITCH:
        return set_table_switch(s, o->name, t, at);
    case OPTION_MODE:
        return set_transactional_mode(s, arena_str(s->rq->arena, t->value), at);
    case OPTION_MIGRATION:
        return check_migration(s, arena_str(s->rq->arena, t->value));
    case OPTION_INT:
    case OPTION_DOUBLE:
        return set_table_number(s, o, t, at);
    default:
        warn_of_meaningless(s, o->name);
        return 0;
    }
}

/* ---- options as they are kept ---- */

/* Earlier releases showed a unified table with its whole class name and both thresholds. Their
 * DESCRIBE output and the schema.cql of their snapshots must still run. */
static void drop_shown_thresholds(ddl_step *s, options *map)
{
    if (!compaction_is_unified(*map) || !strchr(options_get(*map, "class"), '.') ||
        !options_get(*map, "min_threshold") || !options_get(*map, "max_threshold"))
        return;
    option_list kept = option_list_new(s->rq->arena, map->n);
    for (unsigned i = 0; i < map->n; i++) {
        const char *name = map->p[i].name;
        if (strcmp(name, "min_threshold") && strcmp(name, "max_threshold"))
            option_put(&kept, name, map->p[i].value);
        else
            warn_of_meaningless(s, name);
    }
    *map = (options){kept.n, kept.p};
}

static int complete_compaction(ddl_step *s, options *map)
{
    static const char *const idle[] = {"expired_sstable_check_frequency_seconds",
                                       "flush_size_override", "overlap_inclusion_method",
                                       "unsafe_aggressive_sstable_expiration"};
    for (size_t i = 0; i < ARRAY_LEN(idle) && compaction_is_unified(*map); i++)
        if (options_get(*map, idle[i]))
            warn_of_meaningless(s, idle[i]);
    drop_shown_thresholds(s, map);
    return compaction_options_complete(s->rq->arena, map, s->rq->err);
}

/* There is one kind of memtable, whatever a configuration says. */
static int complete_memtable(ddl_step *s, const char **name)
{
    const cql_limits *limits = &s->d->q->limits;
    if (strcmp(*name, "default") == 0) {
        *name = NULL;
        return 0;
    }
    warn_of_meaningless(s, "memtable");
    for (size_t i = 0; i < limits->n_memtables; i++)
        if (strcmp(*name, limits->memtables[i]) == 0)
            return 0;
    return err_set(s->rq->err, ERR_CONFIG, "Memtable configuration \"%s\" not found.", *name);
}

static int complete_option(ddl_step *s, const char *name, table_options *o)
{
    if (strcmp(name, "memtable") == 0)
        return complete_memtable(s, &o->memtable);
    if (strcmp(name, "compaction") == 0)
        return complete_compaction(s, &o->compaction);
    if (strcmp(name, "compression") == 0)
        return compression_options_complete(s->rq->arena, &o->compression, &o->crc_check_chance,
                                            s->rq->err);
    if (strcmp(name, "caching") == 0)
        return caching_options_complete(s->rq->arena, &o->caching, s->rq->err);
    if ((strcmp(name, "read_repair_chance") == 0 && o->read_repair_chance != 0) ||
        (strcmp(name, "dclocal_read_repair_chance") == 0 && o->dclocal_read_repair_chance != 0))
        ddl_warn(s->d,
                 "read_repair_chance and dclocal_read_repair_chance have no effect in Ilion: a "
                 "read repairs the replicas that it asks, and automatic repair the others");
    return 0;
}

int table_properties(ddl_step *s, const ast_properties *props, table_options *o, uuid *ret_id)
{
    bool default_filter = ret_id != NULL; /* ALTER keeps the value */
    for (uint32_t i = 0; i < props->n; i++) {
        const ast_property *p = &props->at[i];
        const char *name = arena_str(s->rq->arena, p->name.name);
        const struct table_option *opt = find_table_option(name);
        for (uint32_t k = 0; k < i; k++)
            if (bytes_eq(props->at[k].name.name, p->name.name))
                return err_set(s->rq->err, ERR_SYNTAX, "Multiple definition for property '%s'",
                               name);
        int r = 0;
        if (strcmp(name, "id") == 0) {
            if (!ret_id)
                return err_set(s->rq->err, ERR_CONFIG, "Cannot alter table id.");
            if (uuid_parse(p->value->value, ret_id) < 0)
                return err_set(s->rq->err, ERR_CONFIG, "Invalid table id");
        } else if (!opt) {
            r = foreign_property(s, name, p->value);
        } else {
            r = set_table_option(s, opt, p->value, o);
            default_filter &= strcmp(name, "bloom_filter_fp_chance") != 0;
        }
        if (r == 0)
            r = complete_option(s, name, o);
        if (r < 0)
            return r;
    }
    if (default_filter)
        o->bloom_filter_fp_chance = compaction_default_fp_chance(o->compaction);
    if (s->meaningless)
        ddl_warn(s->d, "%s", s->meaningless);
    return table_options_check(s, o);
}

/* ---- what values are right ---- */

static int check_maps(const ddl_step *s, const table_options *o)
{
    compaction_params compaction;
    compression_params compression;
    caching_params caching;
    int r = compaction_params_parse(o->compaction, &compaction, s->rq->err);
    if (r == 0)
        r = compression_params_parse(o->compression, &compression, s->rq->err);
    if (r == 0)
        r = caching_params_parse(o->caching, &caching, s->rq->err);
    if (r == 0 && compaction.unsafe_expiration && !s->d->q->limits.unsafe_expiration)
        r = err_set(s->rq->err, ERR_CONFIG,
                    "unsafe_aggressive_sstable_expiration is requested but not allowed, restart "
                    "cassandra with -Dcassandra.allow_unsafe_aggressive_sstable_expiration=true to "
                    "allow it");
    return r;
}

int table_options_check(const ddl_step *s, const table_options *o)
{
    err_info *err = s->rq->err;
    retry_policy ignored;
    const struct {
        const char *name;
        int value, least;
    } ints[] = {{"default_time_to_live", o->default_time_to_live_s, 0},
                {"gc_grace_seconds", o->gc_grace_s, 0},
                {"min_index_interval", o->min_index_interval, 1},
                {"memtable_flush_period_in_ms", o->memtable_flush_period_ms, 0}};
    const struct {
        const char *name, *value;
    } policies[] = {{"speculative_retry", o->speculative_retry},
                    {"additional_write_policy", o->additional_write_policy}};
    if (!(o->bloom_filter_fp_chance > 6.71e-5 && o->bloom_filter_fp_chance <= 1))
        return err_set(err, ERR_CONFIG,
                       "bloom_filter_fp_chance must be larger than 6.71E-5 and less than or equal "
                       "to 1.0 (got %g)",
                       o->bloom_filter_fp_chance);
    if (!(o->crc_check_chance >= 0 && o->crc_check_chance <= 1))
        return err_set(err, ERR_CONFIG,
                       "crc_check_chance must be larger than or equal to 0 and smaller than or "
                       "equal to 1.0 (got %g)",
                       o->crc_check_chance);
    for (size_t i = 0; i < ARRAY_LEN(ints); i++)
        if (ints[i].value < ints[i].least)
            return err_set(err, ERR_CONFIG, "%s must be greater than or equal to %d (got %d)",
                           ints[i].name, ints[i].least, ints[i].value);
    if (o->default_time_to_live_s > MAX_TTL_S)
        return err_set(err, ERR_CONFIG,
                       "default_time_to_live must be less than or equal to %d "
                       "(got %d)",
                       MAX_TTL_S, o->default_time_to_live_s);
    if (o->max_index_interval < o->min_index_interval)
        return err_set(err, ERR_CONFIG,
                       "max_index_interval must be greater than or equal to min_index_interval "
                       "(%d) (got %d)",
                       o->min_index_interval, o->max_index_interval);
    for (size_t i = 0; i < ARRAY_LEN(policies); i++)
        if (policies[i].value && !retry_policy_parse(policies[i].value, &ignored))
            return err_set(err, ERR_CONFIG, "Invalid value %s for option '%s'", policies[i].value,
                           policies[i].name);
    if (o->read_repair && strcasecmp(o->read_repair, "blocking") &&
        strcasecmp(o->read_repair, "none"))
        return err_set(err, ERR_CONFIG, "Invalid value for option 'read_repair': %s",
                       o->read_repair);
    return check_maps(s, o);
}
