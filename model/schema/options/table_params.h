/* table_params.h: the map options of a table (compaction, compression, caching), understood.
 *
 * A table's schema keeps the maps (model/schema/schema.h); what they mean is read here, by the DDL
 * that checks them and by whoever acts on them. What clients give is checked and made complete once
 * (*_complete: full class names, today's names of options, what was left out), as Cassandra keeps
 * it; the parsers read either form.
 *
 * Thread: pure functions.
 * Errors: ERR_CONFIG with the sentence Cassandra 4.1 has for it: unknown options, values that are
 *         no numbers or out of bounds, options of another strategy.
 */
#pragma once
#include "model/schema/schema.h"

typedef enum compaction_strategy {
    STRATEGY_SIZE_TIERED,
    STRATEGY_LEVELED,
    STRATEGY_TIME_WINDOW, /* DateTiered is accepted as such */
} compaction_strategy;

enum { LEVELS_MAX = 9 }; /* of leveled compaction, level 0 included */

/* The options of UnifiedCompactionStrategy that decide the number of shards. */
typedef struct shard_params {
    unsigned base_count; /* 0: the table has another strategy */
    uint64_t target_bytes, min_bytes;
    double growth; /* 0: the count grows with the data; 1: the size does */
} shard_params;

typedef struct compaction_params {
    compaction_strategy strategy;
    bool enabled;                          /* by itself; a major compaction is always allowed */
    unsigned min_threshold, max_threshold; /* files in one compaction (size-tiered, per window) */
    /* Tombstones go only from repaired files. No file is marked so: none goes, no compaction is
     * made for their sake. */
    bool only_repaired_tombstones;
    /* compactions of one file for its tombstones */
    double tombstone_threshold;   /* from this share of droppable ones up; INFINITY: never */
    int64_t tombstone_interval_s; /* not sooner after the file was made */
    bool unchecked_tombstones;    /* without asking whether others overlap */
    /* size-tiered, also in level 0 and in the newest window */
    double bucket_low, bucket_high;
    uint64_t min_sstable_bytes; /* smaller ones are one bucket */
    uint64_t min_split_bytes;   /* the smallest output of a major compaction that is split */
    /* leveled */
    uint64_t sstable_bytes;
    unsigned fanout;
    bool move_single; /* a file that overlaps nothing goes to the next level as it is */
    /* time window */
    int64_t window;         /* in the unit of the table's timestamps, usually microseconds */
    bool unsafe_expiration; /* drop expired files although others overlap */
    shard_params shards;
} compaction_params;
extern const compaction_params compaction_params_default;
int compaction_params_parse(options map, compaction_params *ret, err_info *err);
int compaction_options_complete(arena *a, options *map, err_info *err);
bool compaction_is_unified(options map);
/* A stored map without the options that UnifiedCompactionStrategy refuses: earlier releases added
 * thresholds to them and checked none. */
options compaction_options_of_stored(arena *a, options map);
/* The bloom_filter_fp_chance of a new table with these compaction options. */
double compaction_default_fp_chance(options map);

typedef enum compression_kind {
    COMPRESSION_NONE,
    COMPRESSION_SNAPPY,
    COMPRESSION_LZ4,
    COMPRESSION_DEFLATE,
    COMPRESSION_ZSTD,
} compression_kind;

typedef enum dictionary_use {
    DICTIONARY_NEVER,
    DICTIONARY_IF_SMALLER, /* Zstandard with a dictionary, if that saves enough over `kind` */
    DICTIONARY_ALWAYS,     /* `kind` with a dictionary, unless that saves nothing */
} dictionary_use;

typedef struct compression_params {
    compression_kind kind;
    uint32_t chunk_bytes; /* a power of 2; not of Snappy */
    double min_ratio;     /* chunks that do not shrink so much are kept as they are; 0: always */
    int lz4_high;         /* LZ4: the level of its slow, better compressor; 0: the fast one */
    int zstd_level;       /* Zstandard: how hard it tries */
    dictionary_use dictionary;
    uint32_t dictionary_bytes, sample_bytes; /* limits for training; 0: the writer chooses */
} compression_params;
extern const compression_params compression_params_default;
int compression_params_parse(options map, compression_params *ret, err_info *err);
/* *crc_check_chance: set when the map has it, as it did before it became the table's option. */
int compression_options_complete(arena *a, options *map, double *crc_check_chance, err_info *err);

typedef struct caching_params {
    bool keys;
    uint32_t rows_per_partition; /* 0: NONE; UINT32_MAX: ALL */
} caching_params;
extern const caching_params caching_params_default;
int caching_params_parse(options map, caching_params *ret, err_info *err);
int caching_options_complete(arena *a, options *map, err_info *err);
/* "all", "keys_only", "rows_only", "none", as they were before there were maps. */
int caching_options_of_word(const char *word, options *ret, err_info *err);
