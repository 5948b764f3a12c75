/* The option maps of tables: table_params.txt says what is kept and what is refused; here, what the
 * kept ones mean. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include <math.h>

#include "model/schema/options/option_values.h"
#include "model/schema/options/table_params.h"
#include "tests/unit/test_main.h"

static const char *Path;

static char *trimmed(char *s)
{
    while (*s == ' ')
        s++;
    for (char *end = s + strlen(s); end > s && (end[-1] == ' ' || end[-1] == '\n');)
        *--end = 0;
    return s;
}

/* "name=value | name=value"; cuts text up. */
static options map_of(arena *a, char *text)
{
    option *o = arena_array(a, option, strlen(text) + 1);
    unsigned n = 0;
    for (char *part, *rest = text; (part = strsep(&rest, "|"));) {
        char *value = trimmed(part), *name = strsep(&value, "=");
        if (*name)
            o[n++] = (option){name, value};
    }
    return (options){n, o};
}

static const char *text_of(arena *a, options map)
{
    const char *text = "ok {";
    for (unsigned i = 0; i < map.n; i++)
        text = arena_printf(a, "%s%s%s=%s", text, i ? ", " : "", map.p[i].name, map.p[i].value);
    return arena_printf(a, "%s}", text);
}

static int complete(arena *a, const char *kind, options *map, err_info *e)
{
    double chance;
    if (strcmp(kind, "compaction") == 0)
        return compaction_options_complete(a, map, e);
    if (strcmp(kind, "compression") == 0)
        return compression_options_complete(a, map, &chance, e);
    assert_string_equal(kind, "caching");
    return caching_options_complete(a, map, e);
}

static void kept_or_refused(void **state)
{
    (void)state;
    FILE *f = fopen(Path, "re");
    char line[1024], answer[1024];
    unsigned n = 0;
    assert_non_null(f);
    while (fgets(line, sizeof line, f)) {
        arena a;
        err_info e = {0};
        if (*line == '#' || *line == '\n')
            continue;
        assert_non_null(fgets(answer, sizeof answer, f));
        arena_init(&a, 1024);
        char *rest = arena_strdup(&a, line), *kind = trimmed(strsep(&rest, "|"));
        options map = rest ? map_of(&a, rest) : (options){0};
        int r = complete(&a, kind, &map, &e);
        const char *got = r == 0 ? text_of(&a, map) : e.text;
        if (strcmp(got, trimmed(answer)))
            fail_msg("%s    %s\ninstead of\n    %s", line, got, trimmed(answer));
        if (r == 0) { /* what is kept stays as it is */
            assert_int_equal(complete(&a, kind, &map, &e), 0);
            assert_string_equal(text_of(&a, map), trimmed(answer));
        }
        arena_done(&a);
        n++;
    }
    fclose(f);
    assert_true(n > 100);
}

static compaction_params compaction_of(const char *text)
{
    compaction_params p;
    err_info e = {0};
    arena a;
    arena_init(&a, 1024);
    if (compaction_params_parse(map_of(&a, arena_strdup(&a, text)), &p, &e) < 0)
        fail_msg("%s: %s", text, e.text);
    arena_done(&a);
    return p;
}

static void compaction_meanings(void **state)
{
    (void)state;
    const compaction_params *d = &compaction_params_default;
    compaction_params p =
        compaction_of("class=SizeTieredCompactionStrategy|enabled=false|min_threshold=3|"
                      "max_threshold=7|tombstone_threshold=0.5|tombstone_compaction_interval=9|"
                      "unchecked_tombstone_compaction=true|bucket_low=0.25|bucket_high=2|"
                      "min_sstable_size=1000|only_purge_repaired_tombstones=true");
    assert_false(p.enabled);
    assert_true(p.unchecked_tombstones && p.only_repaired_tombstones);
    assert_true(p.min_threshold == 3 && p.max_threshold == 7);
    assert_true(p.tombstone_threshold == 0.5 && p.tombstone_interval_s == 9);
    assert_true(p.bucket_low == 0.25 && p.bucket_high == 2 && p.min_sstable_bytes == 1000);
    assert_true(p.min_split_bytes == 1000 && d->min_split_bytes == 50 << 20);
    p = compaction_of("class=org.apache.cassandra.db.compaction.LeveledCompactionStrategy|"
                      "sstable_size_in_mb=10|fanout_size=8|single_sstable_uplevel=true");
    assert_int_equal(p.strategy, STRATEGY_LEVELED);
    assert_true(p.sstable_bytes == 10 << 20 && p.fanout == 8 && p.move_single);
    p = compaction_of("class=LeveledCompactionStrategy|sstable_size_in_mb=2147483647");
    assert_true(p.sstable_bytes == UINT64_C(2147483647) << 20 && p.fanout == d->fanout);
    assert_false(p.move_single);
}

static void unified(void **state)
{
    (void)state;
    compaction_params p = compaction_of("class=UnifiedCompactionStrategy|scaling_parameters=T4, L8|"
                                        "target_sstable_size=1.5GiB|max_sstables_to_compact=9");
    assert_int_equal(p.strategy, STRATEGY_LEVELED);
    assert_true(p.fanout == 8 && p.sstable_bytes == 1536 << 20 && p.max_threshold == 9);
    p = compaction_of(
        "class=UnifiedCompactionStrategy|scaling_parameters=T50|min_sstable_size=2 MB");
    assert_int_equal(p.strategy, STRATEGY_SIZE_TIERED);
    assert_true(p.min_threshold == 50 && p.max_threshold == 50 && p.min_sstable_bytes == 2000000);

    arena a;
    arena_init(&a, 1024);
    char stored[] = "base_shard_count=x|class=UnifiedCompactionStrategy|max_threshold=32|"
                    "min_sstable_size=1GiB|min_threshold=4|target_sstable_size=2GiB";
    assert_string_equal(option_names(&a, compaction_options_of_stored(&a, map_of(&a, stored))),
                        "[class, min_sstable_size, target_sstable_size]");
    arena_done(&a);
}

static void windows(void **state)
{
    (void)state;
    static const struct {
        const char *options;
        int64_t window;
    } cases[] = {
        {"", 86400 * INT64_C(1000000)},
        {"|compaction_window_unit=MINUTES|compaction_window_size=5", 300 * INT64_C(1000000)},
        {"|compaction_window_unit=HOURS|compaction_window_size=2|timestamp_resolution=SECONDS",
         7200},
        {"|timestamp_resolution=MILLISECONDS", 86400 * INT64_C(1000)},
        {"|timestamp_resolution=NANOSECONDS|compaction_window_size=2147483647",
         INT64_MAX}, /* more than there is */
    };
    for (unsigned i = 0; i < sizeof cases / sizeof *cases; i++) {
        char text[256];
        snprintf(text, sizeof text, "class=TimeWindowCompactionStrategy%s", cases[i].options);
        compaction_params p = compaction_of(text);
        assert_int_equal(p.strategy, STRATEGY_TIME_WINDOW);
        assert_true(p.window == cases[i].window);
        assert_true(isinf(p.tombstone_threshold) && !p.unsafe_expiration);
    }
    compaction_params p =
        compaction_of("class=TimeWindowCompactionStrategy|tombstone_compaction_interval=86400|"
                      "unsafe_aggressive_sstable_expiration=TRUE");
    assert_true(p.tombstone_threshold == 0.2 && p.unsafe_expiration);
    p = compaction_of("class=TimeWindowCompactionStrategy|unchecked_tombstone_compaction=false");
    assert_true(isinf(p.tombstone_threshold));
    p = compaction_of("class=DateTieredCompactionStrategy|max_window_size_seconds=3600");
    assert_int_equal(p.strategy, STRATEGY_TIME_WINDOW);
    assert_true(p.window == 3600 * INT64_C(1000000) && p.tombstone_threshold == 0.2);
    p = compaction_of("class=DateTieredCompactionStrategy|max_window_size_seconds=0|"
                      "timestamp_resolution=HOURS"); /* a minute is no hour: the smallest window */
    assert_true(p.window == 1);
}

static compression_params compression_of(const char *text)
{
    compression_params p;
    err_info e = {0};
    arena a;
    arena_init(&a, 1024);
    if (compression_params_parse(map_of(&a, arena_strdup(&a, text)), &p, &e) < 0)
        fail_msg("%s: %s", text, e.text);
    arena_done(&a);
    return p;
}

static void compression_meanings(void **state)
{
    (void)state;
    compression_params p = compression_of("class=LZ4Compressor");
    assert_true(p.kind == COMPRESSION_LZ4 && p.chunk_bytes == 16384 && p.min_ratio == 0);
    assert_int_equal(p.lz4_high, 0);
    p = compression_of("sstable_compression=DeflateCompressor|chunk_length_kb=64|"
                       "min_compress_ratio=1.25");
    assert_true(p.kind == COMPRESSION_DEFLATE && p.chunk_bytes == 65536 && p.min_ratio == 1.25);
    p = compression_of("class=org.apache.cassandra.io.compress.SnappyCompressor");
    assert_int_equal(p.kind, COMPRESSION_SNAPPY);
    p = compression_of("class=LZ4Compressor|lz4_compressor_type=high");
    assert_int_equal(p.lz4_high, 9);
    p = compression_of("class=LZ4Compressor|lz4_compressor_type=high|lz4_high_compressor_level=17");
    assert_int_equal(p.lz4_high, 17);
    p = compression_of("class=LZ4Compressor|lz4_compressor_type=fast|lz4_high_compressor_level=3");
    assert_int_equal(p.lz4_high, 0);
    p = compression_of("class=ZstdCompressor");
    assert_true(p.kind == COMPRESSION_ZSTD && p.zstd_level == 3);
    p = compression_of("class=ZstdCompressor|compression_level=-5");
    assert_int_equal(p.zstd_level, -5);
    static const char *const off[] = {"", "enabled=false",
                                      "sstable_compression=", "class=NoopCompressor"};
    for (unsigned i = 0; i < sizeof off / sizeof *off; i++)
        assert_int_equal(compression_of(off[i]).kind, COMPRESSION_NONE);
}

static void checks_move_to_the_table(void **state)
{
    (void)state;
    double chance = 1;
    err_info e = {0};
    arena a;
    arena_init(&a, 1024);
    options map = map_of(&a, arena_strdup(&a, "class=LZ4Compressor|crc_check_chance=0.25"));
    assert_int_equal(compression_options_complete(&a, &map, &chance, &e), 0);
    assert_true(chance == 0.25);
    assert_null(options_get(map, "crc_check_chance"));
    map = map_of(&a, arena_strdup(&a, "class=LZ4Compressor|crc_check_chance=much"));
    assert_int_equal(compression_options_complete(&a, &map, &chance, &e), ERR_SYNTAX);
    arena_done(&a);
}

static void caching_meanings(void **state)
{
    (void)state;
    static const struct {
        const char *word;
        bool keys;
        uint32_t rows;
    } words[] = {{"ALL", true, UINT32_MAX},
                 {"keys_only", true, 0},
                 {"Rows_Only", false, UINT32_MAX},
                 {"none", false, 0}};
    for (unsigned i = 0; i < sizeof words / sizeof *words; i++) {
        options map;
        caching_params p;
        err_info e;
        assert_int_equal(caching_options_of_word(words[i].word, &map, &e), 0);
        assert_int_equal(caching_params_parse(map, &p, &e), 0);
        assert_true(p.keys == words[i].keys && p.rows_per_partition == words[i].rows);
    }
    options map;
    err_info e;
    assert_int_equal(caching_options_of_word("some", &map, &e), ERR_CONFIG);
    assert_string_equal(e.text,
                        "some not found, available types: all, keys_only, rows_only, none.");
}

static void defaults_are_the_tables(void **state)
{
    (void)state;
    const table_options *o = &table_options_default;
    compaction_params p;
    compression_params c;
    caching_params k;
    assert_int_equal(compaction_params_parse(o->compaction, &p, NULL), 0);
    assert_int_equal(compression_params_parse(o->compression, &c, NULL), 0);
    assert_int_equal(caching_params_parse(o->caching, &k, NULL), 0);
    const compaction_params *d = &compaction_params_default;
    assert_true(p.strategy == d->strategy && p.enabled && !p.unsafe_expiration);
    assert_true(p.min_threshold == d->min_threshold && p.max_threshold == d->max_threshold);
    assert_true(p.bucket_low == d->bucket_low && p.bucket_high == d->bucket_high);
    assert_true(p.min_sstable_bytes == d->min_sstable_bytes && p.window == d->window);
    assert_true(p.sstable_bytes == d->sstable_bytes && p.fanout == d->fanout);
    assert_true(p.tombstone_threshold == d->tombstone_threshold && !p.unchecked_tombstones);
    assert_true(p.tombstone_interval_s == d->tombstone_interval_s && !p.only_repaired_tombstones);
    assert_int_equal(c.kind, compression_params_default.kind);
    assert_int_equal(c.chunk_bytes, compression_params_default.chunk_bytes);
    assert_true(c.min_ratio == 0 && c.lz4_high == 0);
    assert_int_equal(k.keys, caching_params_default.keys);
    assert_int_equal(k.rows_per_partition, caching_params_default.rows_per_partition);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(kept_or_refused),
        cmocka_unit_test(compaction_meanings),
        cmocka_unit_test(unified),
        cmocka_unit_test(windows),
        cmocka_unit_test(compression_meanings),
        cmocka_unit_test(caching_meanings),
        cmocka_unit_test(checks_move_to_the_table),
        cmocka_unit_test(defaults_are_the_tables),
    };
    if (argc != 2)
        return 2;
    Path = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
