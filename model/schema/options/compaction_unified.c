/* compaction_unified.c: see compaction_unified.h. */
#include "model/schema/options/compaction_unified.h"

#include <ctype.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/real.h"
#include "base/text.h"
#include "model/schema/options/option_values.h"

#define MIB 1048576.0

/* ---- scaling_parameters ---- */

/* Tf is f - 2, Lf is 2 - f, N is 0, and a number is itself. */
static int read_scaling(const char *text, int64_t *ret, err_info *err)
{
    bool has_fan = *text == 'T' || *text == 'L';
    int64_t n = 0;
    if (has_fan ? !option_digits(text + 1, INT32_MAX, &n)
                : strcmp(text, "N") && !option_whole(text, INT32_MIN, INT32_MAX, &n))
        return err_set(err, ERR_CONFIG,
                       "Scaling parameter %s must match N|L[0-9]+|T[0-9]+|[+-]?[0-9]+", text);
    if (has_fan && n < 2)
        return err_set(err, ERR_CONFIG, "Fan factor cannot be lower than 2 in %s", text);
    *ret = !has_fan ? n : *text == 'T' ? n - 2 : 2 - n;
    return 0;
}

static int read_last_scaling(const char *list, int64_t *ret, err_info *err)
{
    int r;
    do {
        size_t n = strcspn(list, ",");
        bytes item = text_trim(bytes_of(list, n), " \t\n\v\f\r");
        char one[64];
        snprintf(one, sizeof one, "%.*s", (int)item.n, item.p);
        r = read_scaling(one, ret, err);
        list += n + (list[n] == ',');
    } while (r == 0 && *list);
    return r;
}

static int read_strategy(options map, compaction_params *p, err_info *err)
{
    const char *list = options_get(map, "scaling_parameters");
    int64_t scaling = 0;
    int r = read_last_scaling(list ? list : "T4", &scaling, err);
    unsigned fan = (unsigned)(llabs(scaling) + 2);
    if (scaling < 0) {
        p->strategy = STRATEGY_LEVELED;
        p->fanout = fan;
    } else {
        p->min_threshold = fan;
        p->max_threshold = fan > p->max_threshold ? fan : p->max_threshold;
    }
    return r;
}

/* ---- sizes ---- */

static int read_size(options map, const char *name, double *ret_bytes, err_info *err)
{
    const char *text = options_get(map, name);
    if (text && !option_size(text, ret_bytes))
        return err_set(err, ERR_CONFIG,
                       "%s %s is not a valid size in bytes: give a number and a unit, as in 100MiB",
                       name, text);
    if (text && *ret_bytes < MIB)
        return err_set(err, ERR_CONFIG, "%s %s is not acceptable, size must be at least 1.000MiB",
                       name, text);
    return 0;
}

static int read_sizes(options map, compaction_params *p, err_info *err)
{
    const char *least = options_get(map, "min_sstable_size");
    double target_bytes = 1024 * MIB, least_bytes = 0, flush_bytes;
    int r = read_size(map, "flush_size_override", &flush_bytes, err);
    if (r < 0 || (r = read_size(map, "target_sstable_size", &target_bytes, err)) < 0)
        return r;
    if (least && !option_size(least, &least_bytes))
        return err_set(err, ERR_CONFIG, "%s is not a valid size in bytes for min_sstable_size",
                       least);
    if (least_bytes >= target_bytes * M_SQRT1_2)
        return err_set(err, ERR_CONFIG,
                       "Invalid configuration, min_sstable_size (%.3fMiB) should be less than 70%% "
                       "of the targetSSTableSize (%.3fMiB)",
                       least_bytes / MIB, target_bytes / MIB);
    if (least)
        p->min_sstable_bytes = p->min_split_bytes = (uint64_t)least_bytes;
    if (options_get(map, "target_sstable_size"))
        p->sstable_bytes = (uint64_t)target_bytes;
    p->shards.target_bytes = (uint64_t)target_bytes;
    p->shards.min_bytes = (uint64_t)(least ? least_bytes : fmin(100 * MIB, target_bytes / 2));
    return 0;
}

/* ---- the others ---- */

static int read_count(options map, const char *name, bool positive, int64_t *ret, err_info *err)
{
    const char *text = options_get(map, name);
    if (text && !option_whole(text, INT32_MIN, INT32_MAX, ret))
        return err_set(err, ERR_CONFIG, "%s is not a parsable int (base10) for %s", text, name);
    if (text && positive && *ret <= 0)
        return err_set(err, ERR_CONFIG, "Invalid configuration, %s should be positive: %s", name,
                       text);
    return 0;
}

static int read_counts(options map, compaction_params *p, err_info *err)
{
    int64_t most = 0, shards = 4, unused;
    int r = read_count(map, "base_shard_count", true, &shards, err);
    p->shards.base_count = (unsigned)shards;
    if (r == 0)
        r = read_count(map, "expired_sstable_check_frequency_seconds", true, &unused, err);
    if (r == 0)
        r = read_count(map, "max_sstables_to_compact", false, &most, err);
    if (most > 0)
        p->max_threshold = most > p->min_threshold ? (unsigned)most : p->min_threshold;
    return r;
}

/* A fraction or a percentage. */
static int read_growth(const char *text, double *ret, err_info *err)
{
    char *end;
    double growth = real_scan(text, false, &end);
    if (end == text || (*end && strcmp(end, "%")))
        return err_set(err, ERR_CONFIG,
                       "sstable_growth is not a valid number between 0 and 1: For input string: "
                       "\"%s\"",
                       text);
    *ret = *end ? growth / 100 : growth;
    return *ret >= 0 && *ret <= 1
               ? 0
               : err_set(err, ERR_CONFIG, "sstable_growth %s must be between 0 and 1", text);
}

static int check_others(options map, err_info *err)
{
    const char *method = options_get(map, "overlap_inclusion_method");
    const char *unsafe = options_get(map, "unsafe_aggressive_sstable_expiration");
    if (method && strcasecmp(method, "none") && strcasecmp(method, "single") &&
        strcasecmp(method, "transitive"))
        return err_set(err, ERR_CONFIG,
                       "Invalid overlap inclusion method %s. The valid options are [NONE, SINGLE, "
                       "TRANSITIVE].",
                       method);
    if (unsafe && !option_is_boolean(unsafe))
        return err_set(err, ERR_CONFIG,
                       "unsafe_aggressive_sstable_expiration should either be 'true' or 'false', "
                       "not %s",
                       unsafe);
    return 0;
}

int unified_params_read(options map, compaction_params *p, err_info *err)
{
    int r = read_strategy(map, p, err);
    if (r == 0)
        r = read_sizes(map, p, err);
    if (r == 0)
        r = read_counts(map, p, err);
    if (r == 0)
        r = check_others(map, err);
    const char *growth = options_get(map, "sstable_growth");
    return r < 0 ? r : read_growth(growth ? growth : "0.333", &p->shards.growth, err);
}
