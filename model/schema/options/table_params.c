/* A table's compression and caching maps. */
#include "model/schema/options/table_params.h"

#include <math.h>
#include <strings.h>

#include "base/must.h"
#include "base/text.h"
#include "model/schema/options/option_values.h"
#include "model/schema/schema_internal.h"

/* ---- compression ---- */

#define PACKAGE "org.apache.cassandra.io.compress."
#define CHUNK_BYTES (16 << 10)
enum { LZ4_HIGH_LEVEL = 9, LZ4_LEVEL_MAX = 17 };
enum { TRAINING_BYTES_MIN = 1024 };
enum { ZSTD_LEVEL = 3, ZSTD_LEVEL_MIN = -(1 << 17), ZSTD_LEVEL_MAX = 22 };

const compression_params compression_params_default = {
    .kind = COMPRESSION_LZ4, .chunk_bytes = CHUNK_BYTES, .dictionary = DICTIONARY_IF_SMALLER};

/* NULL: compression is off. */
static int read_compressor(options map, const char **ret, err_info *err)
{
    const char *enabled = options_get(map, "enabled"), *name = options_get(map, "class");
    const char *old_name = options_get(map, "sstable_compression");
    *ret = NULL;
    if (map.n == 0)
        return 0;
    if (enabled && !option_is_true(enabled))
        return map.n == 1 ? 0
                          : err_set(err, ERR_CONFIG,
                                    "If the 'enabled' option is set to false no other options must "
                                    "be specified");
    if (!name && !old_name)
        return err_set(err, ERR_CONFIG, "Missing sub-option 'class' for the 'compression' option.");
    if (name && old_name)
        return err_set(err, ERR_CONFIG,
                       "The 'sstable_compression' option must not be used if the compression "
                       "algorithm is already specified by the 'class' option");
    if (name && !*name)
        return err_set(err, ERR_CONFIG,
                       "The 'class' option must not be empty. To disable compression use 'enabled' "
                       ": false");
    name = name ? name : old_name;
    *ret = *name ? name : NULL;
    return 0;
}

static int read_chunk_length(options map, uint32_t *ret, int64_t *kib, err_info *err)
{
    const char *text = options_get(map, "chunk_length_in_kb");
    const char *old_text = options_get(map, "chunk_length_kb");
    if (text && old_text)
        return err_set(err, ERR_CONFIG,
                       "The 'chunk_length_kb' option must not be used if the chunk length is "
                       "already specified by the 'chunk_length_in_kb' option");
    text = text ? text : old_text;
    *kib = CHUNK_BYTES / 1024;
    if (text && !option_whole(text, INT32_MIN, INT32_MAX, kib))
        return err_set(err, ERR_CONFIG, "Invalid value for chunk_length_in_kb");
    if (*kib > INT32_MAX / 1024)
        return err_set(err, ERR_CONFIG, "Value of chunk_length_in_kb is too large (%lld)",
                       (long long)*kib);
    *ret = *kib > 0 ? (uint32_t)*kib * 1024 : 0;
    return 0;
}

static int read_lz4(options map, compression_params *p, err_info *err)
{
    const char *kind = options_get(map, "lz4_compressor_type");
    const char *text = options_get(map, "lz4_high_compressor_level");
    int64_t level = LZ4_HIGH_LEVEL;
    if (kind && strcmp(kind, "high") && strcmp(kind, "fast"))
        return err_set(err, ERR_CONFIG,
                       "Invalid compressor type '%s' specified for LZ4 parameter "
                       "'lz4_compressor_type'. Valid options are [high, fast].",
                       kind);
    if (text && !option_whole(text, 1, LZ4_LEVEL_MAX, &level))
        return err_set(err, ERR_CONFIG,
                       "Invalid value [%s] for parameter 'lz4_high_compressor_level'. Value must "
                       "be between 1 and %d.",
                       text, LZ4_LEVEL_MAX);
    p->lz4_high = kind && strcmp(kind, "high") == 0 ? (int)level : 0;
    p->dictionary = kind ? DICTIONARY_NEVER : DICTIONARY_IF_SMALLER;
    return 0;
}

static int read_zstd(options map, compression_params *p, err_info *err)
{
    const char *text = options_get(map, "compression_level");
    int64_t level = ZSTD_LEVEL;
    if (text && !option_whole(text, ZSTD_LEVEL_MIN, ZSTD_LEVEL_MAX, &level))
        return err_set(err, ERR_CONFIG, "compression_level=%s is invalid", text);
    p->zstd_level = (int)level;
    return 0;
}

static int read_training_size(options map, const char *name, uint32_t *ret, err_info *err)
{
    const char *text = options_get(map, name);
    double size = 0;
    if (text && (!option_size(text, &size) || size < TRAINING_BYTES_MIN))
        return err_set(err, ERR_CONFIG,
                       "Invalid value [%s] for parameter '%s': give a size of at least 1KiB", text,
                       name);
    *ret = (uint32_t)fmin(size, UINT32_MAX);
    return 0;
}

static int read_trained_zstd(options map, compression_params *p, err_info *err)
{
    int r = read_zstd(map, p, err);
    if (r == 0)
        r = read_training_size(map, "training_max_dictionary_size", &p->dictionary_bytes, err);
    if (r == 0)
        r = read_training_size(map, "training_max_total_sample_size", &p->sample_bytes, err);
    return r;
}

/* The compressor classes. The last three come from ScyllaDB and Cassandra 6. */
static const struct compressor_class {
    const char *name;
    compression_kind kind;
    dictionary_use dictionary;
    int (*read)(options map, compression_params *p, err_info *err); /* or NULL */
    const char *options[3]; /* besides those that all compressors have */
} compressor_classes[] = {
    {"LZ4Compressor",
     COMPRESSION_LZ4,
     DICTIONARY_IF_SMALLER,
     read_lz4,
     {"lz4_compressor_type", "lz4_high_compressor_level"}},
    {"SnappyCompressor", COMPRESSION_SNAPPY},
    {"DeflateCompressor", COMPRESSION_DEFLATE},
    {"ZstdCompressor", COMPRESSION_ZSTD, DICTIONARY_IF_SMALLER, read_zstd, {"compression_level"}},
    {"NoopCompressor", COMPRESSION_NONE},
    {"LZ4WithDictsCompressor", COMPRESSION_LZ4, DICTIONARY_ALWAYS},
    {"ZstdWithDictsCompressor",
     COMPRESSION_ZSTD,
     DICTIONARY_ALWAYS,
     read_zstd,
     {"compression_level"}},
    {"ZstdDictionaryCompressor",
     COMPRESSION_ZSTD,
     DICTIONARY_ALWAYS,
     read_trained_zstd,
     {"compression_level", "training_max_dictionary_size", "training_max_total_sample_size"}},
};

/* Looks up a compressor by its short or full class name. Returns NULL for an unknown class. */
static const struct compressor_class *find_class(const char *name)
{
    const char *brief = option_class_short(PACKAGE, name);
    for (size_t i = 0; i < ARRAY_LEN(compressor_classes); i++)
        if (strcmp(brief, compressor_classes[i].name) == 0)
            return &compressor_classes[i];
    return NULL;
}

static bool is_option_of(const struct compressor_class *c, const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(c->options) && c->options[i]; i++)
        if (strcmp(name, c->options[i]) == 0)
            return true;
    return false;
}

static bool is_compression_option(const char *name)
{
    static const char *const known[] = {
        "class",           "sstable_compression", "enabled",
        "chunk_length_kb", "chunk_length_in_kb",  "min_compress_ratio",
        "crc_check_chance"};
    return text_is_among(name, known, ARRAY_LEN(known));
}

static int read_compressor_options(options map, const char *name, compression_params *p,
                                   err_info *err)
{
    const struct compressor_class *c = find_class(name);
    if (!c)
        return err_set(err, ERR_CONFIG, "Could not create Compression for type %s%s",
                       strchr(name, '.') ? "" : PACKAGE, name);
    p->kind = c->kind;
    p->dictionary = c->dictionary;
    int r = c->read ? c->read(map, p, err) : 0;
    for (unsigned i = 0; i < map.n && r == 0; i++)
        if (!is_compression_option(map.p[i].name) && !is_option_of(c, map.p[i].name))
            r = err_set(err, ERR_CONFIG, "Unknown compression options %s", map.p[i].name);
    return r;
}

/* Compression is off: what is said of it must be known all the same. */
static int refuse_leftovers(options map, err_info *err)
{
    arena a;
    arena_init(&a, 512);
    option_list left = option_list_new(&a, map.n);
    for (unsigned i = 0; i < map.n; i++)
        if (!is_compression_option(map.p[i].name) || strcmp(map.p[i].name, "crc_check_chance") == 0)
            option_put(&left, map.p[i].name, "");
    int r = 0;
    if (left.n)
        r = err_set(err, ERR_CONFIG,
                    "Unknown compression options (%s) since no compression class found",
                    option_names(&a, (options){left.n, left.p}));
    arena_done(&a);
    return r;
}

/* A ratio of 0 keeps every chunk compressed; one so small that it cannot be met does likewise. */
static int check_ratio(double ratio, uint32_t chunk_bytes, err_info *err)
{
    if (ratio < 0)
        return err_set(err, ERR_CONFIG, "Invalid negative min_compress_ratio");
    if (ratio > 0 && ratio < 1 && chunk_bytes / ratio < INT32_MAX)
        return err_set(err, ERR_CONFIG,
                       "min_compress_ratio can either be 0 or greater than or equal to 1");
    return 0;
}

int compression_params_parse(options map, compression_params *ret, err_info *err)
{
    compression_params p = {.kind = COMPRESSION_NONE};
    const char *compressor, *ratio = options_get(map, "min_compress_ratio");
    int64_t kib = 0;
    int r = read_compressor(map, &compressor, err);
    if (r == 0)
        r = read_chunk_length(map, &p.chunk_bytes, &kib, err);
    if (r == 0 && ratio && !option_real(ratio, &p.min_ratio))
        r = err_set(err, ERR_CONFIG, "Invalid value for min_compress_ratio");
    if (r == 0)
        r = compressor ? read_compressor_options(map, compressor, &p, err)
                       : refuse_leftovers(map, err);
    if (r == 0 && kib <= 0)
        r = err_set(err, ERR_CONFIG, "Invalid negative or null chunk_length_in_kb");
    if (r == 0 && (kib & (kib - 1)))
        r = err_set(err, ERR_CONFIG, "chunk_length_in_kb must be a power of 2");
    if (r == 0)
        r = check_ratio(p.min_ratio, p.chunk_bytes, err);
    if (r == 0)
        *ret = p;
    return r;
}

int compression_options_complete(arena *a, options *map, double *crc_check_chance, err_info *err)
{
    const char *compressor = NULL, *chance = options_get(*map, "crc_check_chance");
    compression_params p;
    if (chance && !option_real(chance, crc_check_chance))
        return err_set(err, ERR_SYNTAX, "Invalid double value %s for crc_check_chance.'", chance);
    int r = compression_params_parse(*map, &p, err);
    if (r < 0)
        return r;
    read_compressor(*map, &compressor, NULL);
    option_list l = option_list_new(a, map->n + 2);
    if (!compressor) {
        option_put(&l, "enabled", "false");
        *map = options_sorted(a, l.p, l.n);
        return 0;
    }
    for (unsigned i = 0; i < map->n; i++)
        if (is_option_of(find_class(compressor), map->p[i].name))
            option_put(&l, map->p[i].name, map->p[i].value);
    option_put(&l, "class", option_class(a, PACKAGE, compressor));
    option_put(&l, "chunk_length_in_kb", arena_printf(a, "%u", p.chunk_bytes / 1024));
    if (p.min_ratio != 0)
        option_put(&l, "min_compress_ratio", option_real_text(a, p.min_ratio));
    *map = options_sorted(a, l.p, l.n);
    return 0;
}

/* ---- caching ---- */

const caching_params caching_params_default = {.keys = true};

static int read_keys(const char *v, bool *ret, err_info *err)
{
    *ret = v && strcasecmp(v, "ALL") == 0;
    if (!v || *ret || strcasecmp(v, "NONE") == 0)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "Invalid value '%s' for caching sub-option 'keys': only 'ALL' and 'NONE' are "
                   "allowed",
                   v);
}

static int read_rows(const char *v, uint32_t *ret, err_info *err)
{
    int64_t n = 0;
    if (v && strcasecmp(v, "ALL") == 0)
        n = INT32_MAX;
    else if (v && strcasecmp(v, "NONE") && !option_digits(v, INT32_MAX, &n))
        return err_set(err, ERR_CONFIG,
                       "Invalid value '%s' for caching sub-option 'rows_per_partition': only "
                       "'ALL', 'NONE', and integer values are allowed",
                       v);
    *ret = n == INT32_MAX ? UINT32_MAX : (uint32_t)n;
    return 0;
}

int caching_params_parse(options map, caching_params *ret, err_info *err)
{
    caching_params p;
    int r = read_keys(options_get(map, "keys"), &p.keys, err);
    if (r == 0)
        r = read_rows(options_get(map, "rows_per_partition"), &p.rows_per_partition, err);
    if (r < 0)
        return r;
    arena a;
    arena_init(&a, 512);
    option_list unknown = option_list_new(&a, map.n);
    for (unsigned i = 0; i < map.n; i++)
        if (strcmp(map.p[i].name, "keys") && strcmp(map.p[i].name, "rows_per_partition"))
            option_put(&unknown, map.p[i].name, "");
    if (unknown.n)
        r = err_set(err, ERR_CONFIG,
                    "Invalid caching sub-options %s: only 'keys' and 'rows_per_partition' are "
                    "allowed",
                    option_names(&a, (options){unknown.n, unknown.p}));
    arena_done(&a);
    if (r == 0)
        *ret = p;
    return r;
}

int caching_options_complete(arena *a, options *map, err_info *err)
{
    caching_params p;
    int r = caching_params_parse(*map, &p, err);
    if (r < 0)
        return r;
    option_list l = option_list_new(a, 2);
    option_put(&l, "keys", p.keys ? "ALL" : "NONE");
    option_put(&l, "rows_per_partition",
               p.rows_per_partition == UINT32_MAX ? "ALL"
               : p.rows_per_partition             ? arena_printf(a, "%u", p.rows_per_partition)
                                                  : "NONE");
    *map = (options){l.n, l.p};
    return 0;
}

int caching_options_of_word(const char *word, options *ret, err_info *err)
{
    static const struct {
        const char *word;
        option options[2];
    } words[] = {{"all", {{"keys", "ALL"}, {"rows_per_partition", "ALL"}}},
                 {"keys_only", {{"keys", "ALL"}, {"rows_per_partition", "NONE"}}},
                 {"rows_only", {{"keys", "NONE"}, {"rows_per_partition", "ALL"}}},
                 {"none", {{"keys", "NONE"}, {"rows_per_partition", "NONE"}}}};
    for (unsigned i = 0; i < ARRAY_LEN(words); i++) {
        if (strcasecmp(word, words[i].word) == 0) {
            *ret = (options){2, words[i].options};
            return 0;
        }
    }
    return err_set(err, ERR_CONFIG,
                   "%s not found, available types: all, keys_only, rows_only, none.", word);
}
