/* A table's compaction map: tables of options, who understands them, in the order in which
 * Cassandra complains of them. */
#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <strings.h>

#include "base/must.h"
#include "model/schema/options/compaction_unified.h"
#include "model/schema/options/option_values.h"
#include "model/schema/options/table_params.h"
#include "model/schema/schema_internal.h"

#define PACKAGE "org.apache.cassandra.db.compaction."
#define DAY_S (24 * 3600)
#define MIB ((int64_t)1 << 20)

const compaction_params compaction_params_default = {
    .strategy = STRATEGY_SIZE_TIERED,
    .enabled = true,
    .min_threshold = 4,
    .max_threshold = 32,
    .tombstone_threshold = 0.2,
    .tombstone_interval_s = DAY_S,
    .bucket_low = 0.5,
    .bucket_high = 1.5,
    /* Cassandra uses 50 MiB for both of these sizes, and so rewrites a smaller table after every
     * three flushes. */
    .min_sstable_bytes = 256 << 10,
    .min_split_bytes = 50 * MIB,
    .sstable_bytes = 160 * MIB,
    .fanout = 10,
    .window = DAY_S * INT64_C(1000000),
};

/* ---- who understands what ---- */

enum { SIZE = 1, LEVELED = 2, WINDOW = 4, DATE = 8, UNIFIED = 16, ALL = 31 }; /* strategies */
static const struct strategy_class {
    const char *name;
    unsigned bit;
    compaction_strategy strategy;
} classes[] = {
    {"SizeTieredCompactionStrategy", SIZE, STRATEGY_SIZE_TIERED},
    {"LeveledCompactionStrategy", LEVELED, STRATEGY_LEVELED},
    {"TimeWindowCompactionStrategy", WINDOW, STRATEGY_TIME_WINDOW},
    {"DateTieredCompactionStrategy", DATE, STRATEGY_TIME_WINDOW},
    {"UnifiedCompactionStrategy", UNIFIED, STRATEGY_SIZE_TIERED}, /* or leveled */
};

typedef enum whole_option {
    TOMBSTONE_INTERVAL,
    SSTABLE_SIZE,
    FANOUT,
    WINDOW_SIZE,
    BASE_TIME,
    EXPIRED_CHECK,
    MAX_WINDOW,
    MIN_SSTABLE_SIZE,
    WHOLE_OPTIONS
} whole_option;

static const struct whole_rule {
    const char *name;
    unsigned strategies;
    int64_t otherwise, least, most;
    const char *bound; /* between name and value, or the other way round */
    bool value_first;
} wholes[WHOLE_OPTIONS] = {
    [TOMBSTONE_INTERVAL] = {"tombstone_compaction_interval", ALL, DAY_S, 0, INT64_MAX,
                            " must be greater than 0, but was ", false},
    [SSTABLE_SIZE] = {"sstable_size_in_mb", LEVELED, 160, 1, INT32_MAX,
                      " must be larger than 0, but was ", false},
    [FANOUT] = {"fanout_size", LEVELED, 10, 1, INT32_MAX, " must be larger than 0, but was ",
                false},
    [WINDOW_SIZE] = {"compaction_window_size", WINDOW, 1, 1, INT32_MAX,
                     " must be greater than 1 for ", true},
    [BASE_TIME] = {"base_time_seconds", DATE, 60, 1, INT64_MAX, " must be greater than 0, but was ",
                   false},
    [EXPIRED_CHECK] = {"expired_sstable_check_frequency_seconds", WINDOW | DATE, 600, 0, INT64_MAX,
                       " must not be negative, but was ", false},
    [MAX_WINDOW] = {"max_window_size_seconds", DATE, DAY_S, 0, INT64_MAX,
                    " must not be negative, but was ", false},
    [MIN_SSTABLE_SIZE] = {"min_sstable_size", ALL & ~UNIFIED, 0, 0, INT64_MAX,
                          " must be non negative: ", false},
};

/* The others. */
static const struct {
    const char *name;
    unsigned strategies;
} others[] = {
    {"enabled", ALL},
    {"min_threshold", ALL & ~UNIFIED},
    {"max_threshold", ALL & ~UNIFIED},
    {"tombstone_threshold", ALL},
    {"unchecked_tombstone_compaction", ALL},
    {"only_purge_repaired_tombstones", ALL},
    {"provide_overlapping_tombstones", ALL},
    {"log_all", ALL},
    {"bucket_low", ALL & ~UNIFIED},
    {"bucket_high", ALL & ~UNIFIED},
    {"single_sstable_uplevel", LEVELED},
    {"compaction_window_unit", WINDOW},
    {"timestamp_resolution", WINDOW | DATE},
    {"unsafe_aggressive_sstable_expiration", WINDOW | UNIFIED},
    {"max_sstable_age_days", DATE},
    {"scaling_parameters", UNIFIED},
    {"target_sstable_size", UNIFIED},
    {"min_sstable_size", UNIFIED},
    {"sstable_growth", UNIFIED},
    {"base_shard_count", UNIFIED},
    {"max_sstables_to_compact", UNIFIED},
    {"overlap_inclusion_method", UNIFIED},
    {"flush_size_override", UNIFIED},
    {"expired_sstable_check_frequency_seconds", UNIFIED},
};

/* Time units as the options name them, in ns. */
enum { FOR_WINDOWS = 1, FOR_TIMESTAMPS = 2 };
static const struct time_unit {
    const char *name;
    int64_t ns;
    unsigned for_what;
} units[] = {
    {"NANOSECONDS", 1, FOR_TIMESTAMPS},
    {"MICROSECONDS", 1000, FOR_TIMESTAMPS},
    {"MILLISECONDS", 1000000, FOR_TIMESTAMPS},
    {"SECONDS", 1000000000, FOR_TIMESTAMPS},
    {"MINUTES", 60 * INT64_C(1000000000), FOR_WINDOWS},
    {"HOURS", 3600 * INT64_C(1000000000), FOR_WINDOWS},
    {"DAYS", DAY_S *INT64_C(1000000000), FOR_WINDOWS},
};

/* ---- one map being read ---- */

typedef struct reading {
    options map;
    const struct strategy_class *strategy;
    compaction_params *p;
    int64_t whole[WHOLE_OPTIONS];
    err_info *err;
} reading;

static int read_class(reading *r)
{
    const char *name = options_get(r->map, "class");
    if (!name)
        return err_set(r->err, ERR_CONFIG,
                       "Missing sub-option 'class' for the 'compaction' option");
    for (unsigned i = 0; i < ARRAY_LEN(classes); i++)
        if (strcmp(option_class_short(PACKAGE, name), classes[i].name) == 0)
            r->strategy = &classes[i];
    if (!r->strategy)
        return err_set(r->err, ERR_CONFIG, "Unable to find compaction strategy class '%s%s'",
                       strchr(name, '.') ? "" : PACKAGE, name);
    r->p->strategy = r->strategy->strategy;
    return 0;
}

static int read_overlapping_tombstones(reading *r)
{
    const char *v = options_get(r->map, "provide_overlapping_tombstones");
    char upper[32];
    if (!v || !strcasecmp(v, "none") || !strcasecmp(v, "row") || !strcasecmp(v, "cell"))
        return 0;
    snprintf(upper, sizeof upper, "%s", v);
    for (char *c = upper; *c; c++)
        *c = (char)toupper((unsigned char)*c);
    return err_set(r->err, ERR_CONFIG,
                   "Invalid value %s for 'provide_overlapping_tombstones' compaction sub-option - "
                   "must be one of the following [NONE, ROW, CELL].",
                   upper);
}

static int read_whole(reading *r, whole_option o)
{
    const struct whole_rule *w = &wholes[o];
    const char *text = options_get(r->map, w->name);
    r->whole[o] = w->otherwise;
    if (!text || !(w->strategies & r->strategy->bit))
        return 0;
    int64_t lowest = w->most == INT64_MAX ? INT64_MIN : INT32_MIN;
    if (!option_whole(text, lowest, w->most, &r->whole[o]))
        return err_set(r->err, ERR_CONFIG, "%s is not a parsable int (base10) for %s", text,
                       w->name);
    if (r->whole[o] >= w->least)
        return 0;
    return w->value_first
               ? err_set(r->err, ERR_CONFIG, "%lld%s%s", (long long)r->whole[o], w->bound, w->name)
               : err_set(r->err, ERR_CONFIG, "%s%s%lld", w->name, w->bound, (long long)r->whole[o]);
}

static int read_switches(reading *r)
{
    const char *unchecked = options_get(r->map, "unchecked_tombstone_compaction");
    const char *log_all = options_get(r->map, "log_all");
    const char *enabled = options_get(r->map, "enabled");
    if (unchecked && !option_is_boolean(unchecked))
        return err_set(r->err, ERR_CONFIG,
                       "'unchecked_tombstone_compaction' should be either 'true' or 'false', not "
                       "'%s'",
                       unchecked);
    if (log_all && !option_is_boolean(log_all))
        return err_set(r->err, ERR_CONFIG, "'log_all' should either be 'true' or 'false', not %s",
                       log_all);
    if (enabled && !option_is_boolean(enabled))
        return err_set(r->err, ERR_CONFIG, "enabled should either be 'true' or 'false', not %s",
                       enabled);
    r->p->unchecked_tombstones = option_is_true(unchecked);
    r->p->enabled = !enabled || option_is_true(enabled);
    r->p->only_repaired_tombstones =
        option_is_true(options_get(r->map, "only_purge_repaired_tombstones"));
    return 0;
}

static int read_tombstones(reading *r)
{
    const char *threshold = options_get(r->map, "tombstone_threshold");
    if (threshold && !option_real(threshold, &r->p->tombstone_threshold))
        return err_set(r->err, ERR_CONFIG,
                       "%s is not a parsable int (base10) for tombstone_threshold", threshold);
    if (r->p->tombstone_threshold < 0)
        return err_set(r->err, ERR_CONFIG, "tombstone_threshold must be greater than 0, but was %f",
                       r->p->tombstone_threshold);
    int e = read_whole(r, TOMBSTONE_INTERVAL);
    r->p->tombstone_interval_s = r->whole[TOMBSTONE_INTERVAL];
    return e < 0 ? e : read_switches(r);
}

static int read_leveled(reading *r)
{
    int e = read_whole(r, SSTABLE_SIZE);
    if (e == 0)
        e = read_whole(r, FANOUT);
    r->p->sstable_bytes = (uint64_t)r->whole[SSTABLE_SIZE] * MIB;
    r->p->fanout = (unsigned)r->whole[FANOUT];
    r->p->move_single = option_is_true(options_get(r->map, "single_sstable_uplevel"));
    return e;
}

/* In ns; 0: no such unit there. */
static int64_t unit_ns(const char *name, unsigned for_what)
{
    for (unsigned i = 0; i < ARRAY_LEN(units); i++)
        if ((units[i].for_what & for_what) && strcmp(name, units[i].name) == 0)
            return units[i].ns;
    return 0;
}

/* How long a window is, in units of timestamps; what does not fit is as good as for ever. */
static int64_t window_of(int64_t n, int64_t each_ns, int64_t timestamp_ns)
{
    int64_t ns;
    if (__builtin_mul_overflow(n, each_ns, &ns))
        ns = INT64_MAX;
    return ns > timestamp_ns ? ns / timestamp_ns : 1;
}

static int read_time_window(reading *r)
{
    const char *resolution = options_get(r->map, "timestamp_resolution");
    const char *unit = options_get(r->map, "compaction_window_unit");
    const char *unsafe = options_get(r->map, "unsafe_aggressive_sstable_expiration");
    int64_t timestamp_ns = unit_ns(resolution ? resolution : "MICROSECONDS", FOR_TIMESTAMPS);
    int64_t unit_of = unit_ns(unit ? unit : "DAYS", FOR_WINDOWS);
    if (!timestamp_ns)
        return err_set(r->err, ERR_CONFIG, "%s is not valid for timestamp_resolution", resolution);
    if (!unit_of)
        return err_set(r->err, ERR_CONFIG, "%s is not valid for compaction_window_unit", unit);
    int e = read_whole(r, WINDOW_SIZE);
    if (e == 0)
        e = read_whole(r, EXPIRED_CHECK);
    if (e == 0 && unsafe && !option_is_boolean(unsafe))
        e = err_set(r->err, ERR_CONFIG,
                    "unsafe_aggressive_sstable_expiration is not 'true' or 'false' (%s)", unsafe);
    r->p->window = window_of(r->whole[WINDOW_SIZE], unit_of, timestamp_ns);
    r->p->unsafe_expiration = option_is_true(unsafe);
    return e;
}

/* The windows of date-tiered compaction grow with age; the largest ones are taken for all. */
static int read_date_tiered(reading *r)
{
    const char *resolution = options_get(r->map, "timestamp_resolution");
    const char *age = options_get(r->map, "max_sstable_age_days");
    double days = 0;
    int64_t timestamp_ns =
        unit_ns(resolution ? resolution : "MICROSECONDS", FOR_TIMESTAMPS | FOR_WINDOWS);
    if (!timestamp_ns)
        return err_set(r->err, ERR_CONFIG, "timestamp_resolution %s is not valid", resolution);
    if (age && !option_real(age, &days))
        return err_set(r->err, ERR_CONFIG,
                       "%s is not a parsable int (base10) for max_sstable_age_days", age);
    if (days < 0)
        return err_set(r->err, ERR_CONFIG, "max_sstable_age_days must be non-negative: %.2f", days);
    int e = read_whole(r, BASE_TIME);
    if (e == 0)
        e = read_whole(r, EXPIRED_CHECK);
    if (e == 0)
        e = read_whole(r, MAX_WINDOW);
    int64_t base = r->whole[BASE_TIME], most = r->whole[MAX_WINDOW];
    r->p->window = window_of(most > base ? most : base, 1000000000, timestamp_ns);
    return e;
}

/* A window's tombstones go with the window, unless something is said about them. */
static void settle_window_tombstones(reading *r)
{
    const char *unchecked = options_get(r->map, "unchecked_tombstone_compaction");
    if (!options_get(r->map, "tombstone_threshold") &&
        !options_get(r->map, wholes[TOMBSTONE_INTERVAL].name) &&
        (!unchecked || strcmp(unchecked, "false") == 0))
        r->p->tombstone_threshold = INFINITY;
}

static int read_strategy(reading *r)
{
    switch (r->strategy->bit) {
    case LEVELED:
        return read_leveled(r);
    case WINDOW:
        settle_window_tombstones(r);
        return read_time_window(r);
    case DATE:
        return read_date_tiered(r);
    case UNIFIED:
        return unified_params_read(r->map, r->p, r->err);
    default:
        return 0;
    }
}

static int read_real(reading *r, const char *name, double *ret)
{
    const char *text = options_get(r->map, name);
    return !text || option_real(text, ret)
               ? 0
               : err_set(r->err, ERR_CONFIG, "%s is not a parsable float for %s", text, name);
}

static int read_buckets(reading *r)
{
    compaction_params *p = r->p;
    if (r->strategy->bit == UNIFIED)
        return 0;
    int e = read_whole(r, MIN_SSTABLE_SIZE);
    if (options_get(r->map, wholes[MIN_SSTABLE_SIZE].name))
        p->min_sstable_bytes = p->min_split_bytes = (uint64_t)r->whole[MIN_SSTABLE_SIZE];
    if (e == 0)
        e = read_real(r, "bucket_low", &p->bucket_low);
    if (e == 0)
        e = read_real(r, "bucket_high", &p->bucket_high);
    if (e < 0 || p->bucket_high > p->bucket_low)
        return e;
    arena a;
    arena_init(&a, 256);
    e = err_set(r->err, ERR_CONFIG,
                "bucket_high value (%s) is less than or equal to the bucket_low value (%s)",
                option_real_text(&a, p->bucket_high), option_real_text(&a, p->bucket_low));
    arena_done(&a);
    return e;
}

static bool is_understood(const char *name, unsigned strategy)
{
    for (unsigned i = 0; i < ARRAY_LEN(others); i++)
        if ((others[i].strategies & strategy) && strcmp(name, others[i].name) == 0)
            return true;
    for (unsigned i = 0; i < ARRAY_LEN(wholes); i++)
        if ((wholes[i].strategies & strategy) && strcmp(name, wholes[i].name) == 0)
            return true;
    return strcmp(name, "class") == 0;
}

static int refuse_unknown(reading *r)
{
    arena a;
    arena_init(&a, 512);
    option_list unknown = option_list_new(&a, r->map.n);
    for (unsigned i = 0; i < r->map.n; i++)
        if (!is_understood(r->map.p[i].name, r->strategy->bit))
            option_put(&unknown, r->map.p[i].name, "");
    int e = 0;
    if (unknown.n)
        e = err_set(r->err, ERR_CONFIG, "Properties specified %s are not understood by %s",
                    option_names(&a, options_sorted(&a, unknown.p, unknown.n)), r->strategy->name);
    arena_done(&a);
    return e;
}

static int read_threshold(reading *r, const char *name, unsigned *ret)
{
    const char *text = options_get(r->map, name);
    int64_t v;
    if (!text)
        return 0;
    if (!option_digits(text, INT32_MAX, &v))
        return err_set(r->err, ERR_CONFIG,
                       "Invalid value %s for '%s' compaction sub-option - must be an integer", text,
                       name);
    *ret = (unsigned)v;
    return 0;
}

static int read_thresholds(reading *r)
{
    unsigned *least = &r->p->min_threshold, *most = &r->p->max_threshold;
    int e = read_threshold(r, "min_threshold", least);
    if (e == 0)
        e = read_threshold(r, "max_threshold", most);
    if (e < 0)
        return e;
    if (!*least || !*most)
        return err_set(r->err, ERR_CONFIG,
                       "Disabling compaction by setting compaction thresholds to 0 has been "
                       "removed, set the compaction option 'enabled' to false instead.");
    if (*least < 2)
        return err_set(r->err, ERR_CONFIG,
                       "Min compaction threshold cannot be less than 2 (got %u)", *least);
    if (*least > *most)
        return err_set(r->err, ERR_CONFIG,
                       "Min compaction threshold (got %u) cannot be greater than max compaction "
                       "threshold (got %u)",
                       *least, *most);
    return 0;
}

int compaction_params_parse(options map, compaction_params *ret, err_info *err)
{
    compaction_params p = compaction_params_default;
    reading r = {.map = map, .p = &p, .err = err};
    int (*const steps[])(reading *) = {read_class,      read_overlapping_tombstones,
                                       read_tombstones, read_strategy,
                                       read_buckets,    refuse_unknown,
                                       read_thresholds};
    for (unsigned i = 0; i < ARRAY_LEN(steps); i++) {
        int e = steps[i](&r);
        if (e < 0)
            return e;
    }
    *ret = p;
    return 0;
}

bool compaction_is_unified(options map)
{
    reading r = {.map = map, .p = &(compaction_params){0}};
    return read_class(&r) == 0 && r.strategy->bit == UNIFIED;
}

options compaction_options_of_stored(arena *a, options map)
{
    compaction_params p;
    if (!compaction_is_unified(map) || compaction_params_parse(map, &p, NULL) == 0)
        return map;
    option_list valid = option_list_new(a, map.n + 1);
    option_put(&valid, "class", options_get(map, "class"));
    for (unsigned i = map.n; i--;) { /* target_sstable_size limits min_sstable_size */
        option_put(&valid, map.p[i].name, map.p[i].value);
        valid.n -= compaction_params_parse((options){valid.n, valid.p}, &p, NULL) < 0;
    }
    return options_sorted(a, valid.p, valid.n);
}

int compaction_options_complete(arena *a, options *map, err_info *err)
{
    compaction_params p;
    int r = compaction_params_parse(*map, &p, err);
    if (r < 0)
        return r;
    option_list l = option_list_new(a, map->n + 2);
    if (!compaction_is_unified(*map)) {
        option_put(&l, "max_threshold", "32");
        option_put(&l, "min_threshold", "4");
    }
    for (unsigned i = 0; i < map->n; i++)
        option_put(&l, map->p[i].name, map->p[i].value);
    option_put(&l, "class", option_class(a, PACKAGE, options_get(*map, "class")));
    *map = options_sorted(a, l.p, l.n);
    return 0;
}

/* A read of a leveled table meets few files, so a smaller filter is enough. */
double compaction_default_fp_chance(options map)
{
    compaction_params p;
    bool leveled = compaction_params_parse(map, &p, NULL) == 0 && p.strategy == STRATEGY_LEVELED;
    return leveled && !compaction_is_unified(map) ? 0.1
                                                  : table_options_default.bloom_filter_fp_chance;
}
