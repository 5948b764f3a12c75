/* SSTable files by themselves: statistics, sequential reads, files of the format before. */
#include <sys/param.h>

#include "runtime/sim/sim.h"
#include "storage/format/entry.h"
#include "storage/sstable/checked_file.h"
#include "storage/sstable/sstable_internal.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/storage/formats/format1/convert.h"
#include "tests/unit/storage/formats/sstable_v1.h"
#include "tests/unit/test_main.h"

enum { PARTITIONS = 30, ROWS = 200 };

static unsigned format; /* that is written */

static void on_sim(void (*fn)(void *))
{
    for (format = 1; format <= SSTABLE_FORMAT_3; format++) {
        sim *s = sim_new(1);
        check(sim_run_main(s, fn, sim_env(s)));
        sim_free(s);
    }
}

/* ---- drop times ---- */

static void drop_times_are_exact_while_few(void **state)
{
    (void)state;
    drop_times d = {0};
    for (int i = 0; i < DROP_BINS * 3; i++)
        drop_times_add(&d, 7 * (i % DROP_BINS), 2);
    for (int s = 0; s < 7 * DROP_BINS; s++)
        assert_int_equal(drop_times_before(&d, s), 6 * ((s + 6) / 7));
}

static void drop_times_never_tell_too_many(void **state)
{
    (void)state;
    drop_times d = {0};
    uint64_t seed = 1;
    enum { N = 5000 };
    static int32_t all[N];
    for (int i = 0; i < N; i++) {
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        all[i] = (int32_t)(seed >> 44) + (i % 10 == 0 ? 1 << 30 : 0);
        drop_times_add(&d, all[i], 1);
    }
    assert_true(d.n <= DROP_BINS);
    assert_int_equal(drop_times_before(&d, INT64_MAX), N);
    for (int64_t s = 0; s < 1 << 21; s += 1 << 14) {
        uint64_t before = 0;
        for (int i = 0; i < N; i++)
            before += all[i] < s;
        uint64_t told = drop_times_before(&d, s);
        assert_true(told <= before && told + N / 10 >= before);
    }
    d.n = 0;
    for (int i = 0; i < N; i++)
        drop_times_add(&d, i, 1); /* as time goes on */
    for (int i = 0; i < N; i++)
        assert_in_range(drop_times_before(&d, i), i < N / 20 ? 0 : i - N / 20, i);
}

/* ---- writing and reading back ---- */

static size_t put_key(buf *b, unsigned partition, uint8_t part, bytes rest)
{
    uint8_t key = (uint8_t)partition;
    b->n = 0;
    key_encode_partition(PARTITIONER_BYTE_ORDERED, bytes_of(&key, 1), b);
    size_t n = b->n;
    buf_u8(b, part);
    buf_bytes(b, rest);
    return n;
}

static void put_row(buf *b, unsigned partition, unsigned i)
{
    cell c[2] = {{.column = 1,
                  .flags = CELL_EXPIRING,
                  .ttl_s = 10 + (int32_t)i,
                  .local_s = 1000 + (int32_t)i,
                  .timestamp = 50 + partition,
                  .value = bytes_str("some value")},
                 {.column = 2, .flags = CELL_TOMBSTONE, .local_s = 500, .timestamp = 40}};
    row r = {.live = {60, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 2,
             .cells = c};
    b->n = 0;
    row_encode(&r, b);
}

static bytes clustering(uint8_t *at, unsigned i)
{
    at[0] = (uint8_t)i;
    at[1] = CK_END;
    return bytes_of(at, 2);
}

static void write_rows(sstable_writer *w, unsigned partition, unsigned rows)
{
    err_info e = {0};
    buf key = {0}, value = {0};
    uint8_t at[2];
    for (unsigned i = 0; i < rows; i++) {
        put_row(&value, partition, i);
        size_t n = put_key(&key, partition, PART_ROW, clustering(at, i));
        ok(sstable_writer_add(w, &(sstable_entry){buf_view(&key), n, buf_view(&value)}, &e));
    }
    buf_done(&key);
    buf_done(&value);
}

static const compression_params compressions[] = {
    {.kind = COMPRESSION_SNAPPY},
    {.kind = COMPRESSION_NONE},
    {.kind = COMPRESSION_LZ4, .chunk_bytes = 4096},
    {.kind = COMPRESSION_DEFLATE, .chunk_bytes = 16 << 10},
    {.kind = COMPRESSION_ZSTD, .chunk_bytes = 16 << 10, .zstd_level = 3},
};

static sstable *write_table(env *e_, const compression_params *p, void (*first)(sstable_writer *w))
{
    err_info e = {0};
    sstable_writer *w;
    sstable *t;
    uint64_t size;
    sstable_write_options o = {0.01, *p, .format = (uint8_t)MAX(format, 2)};
    ok(sstable_writer_open(e_, "/t-Data.ldb", &o, &w, &e));
    if (first)
        first(w);
    for (unsigned i = 1; i <= PARTITIONS; i++)
        write_rows(w, i, ROWS);
    ok(sstable_writer_finish(w, &size, &e));
    sstable_writer_free(w);
    if (format == 1)
        size = convert_to_format_1(e_, "/t-Data.ldb", PARTITIONER_BYTE_ORDERED, p);
    ok(sstable_open(e_, &(sstable_source){"/t-Data.ldb", 1}, &t, &e));
    check(size == sstable_size(t) && sstable_format(t) == format);
    return t;
}

static void statistics_main(void *arg)
{
    sstable *t = write_table(arg, &compressions[0], NULL);
    const sstable_stats *s = sstable_get_stats(t);
    check(s->created_s == env_now_us(arg) / 1000000);
    check(s->min_timestamp == 40 && s->max_timestamp == 50 + PARTITIONS);
    check(s->min_local_deletion_s == 500 && s->max_local_deletion_s == NO_DELETION_TIME);
    check(s->min_ttl_s == 10 && s->max_ttl_s == 10 + ROWS - 1);
    check(s->parts == SSTABLE_HAS_MARKERS && s->entries == PARTITIONS * ROWS &&
          s->rows == s->entries);
    check(s->cells == 2 * s->rows && s->tombstones == s->rows && s->elements == 3 * s->rows);
    check(s->partitions == PARTITIONS);
    check(s->min_partition_bytes <= s->data_bytes / PARTITIONS);
    check(s->max_partition_bytes >= s->data_bytes / PARTITIONS);
    check(s->min_clustering.n == 2 && s->min_clustering.p[0] == 0);
    check(s->max_clustering.n == 2 && s->max_clustering.p[0] == ROWS - 1);
    check(estimated_histogram_count(&s->partition_bytes) == PARTITIONS);
    check(estimated_histogram_percentile(&s->partition_cells, 0.5) == 446); /* 2 * ROWS */
    check(sstable_stats_droppable(s, 500) == 0);
    double half = sstable_stats_droppable(s, 501);
    check(half > 0.333 && half < 0.334);
    check(sstable_stats_droppable(s, 100000) > 0.66);
    check(sstable_stats_touch_slice(s, bytes_str("\x05"), bytes_str("\x07")));
    check(!sstable_stats_touch_slice(s, bytes_str("\xC9"), bytes_str("\xff")));
    sstable_unref(t);
}

static void statistics(void **state)
{
    (void)state;
    on_sim(statistics_main);
}

static void add_deletions(sstable_writer *w)
{
    err_info e = {0};
    buf key = {0}, value = {0};
    deletion_encode((deletion){7, 100}, &value);
    size_t n = put_key(&key, 0, PART_DELETION, BYTES_EMPTY);
    ok(sstable_writer_add(w, &(sstable_entry){buf_view(&key), n, buf_view(&value)}, &e));
    value.n = 0;
    buf_vint(&value, 2);
    deletion_encode((deletion){8, 90}, &value);
    n = put_key(&key, 0, PART_RANGE, BYTES_LIT("\xF0\x20\xF1\x60"));
    ok(sstable_writer_add(w, &(sstable_entry){buf_view(&key), n, buf_view(&value)}, &e));
    check(sstable_writer_add(w, &(sstable_entry){bytes_str("x"), 1, BYTES_EMPTY}, &e) ==
          ERR_CORRUPT);
    buf_done(&key);
    buf_done(&value);
}

static void deletions_main(void *arg)
{
    sstable *t = write_table(arg, &compressions[0], add_deletions);
    const sstable_stats *s = sstable_get_stats(t);
    check(s->parts == (SSTABLE_HAS_DELETIONS | SSTABLE_HAS_RANGES | SSTABLE_HAS_MARKERS));
    check(s->partitions == PARTITIONS + 1 && s->min_timestamp == 7);
    check(s->tombstones == PARTITIONS * ROWS + 2 && s->min_local_deletion_s == 90);
    check(bytes_eq(s->max_clustering, BYTES_LIT("\xF1\x60")));
    check(estimated_histogram_percentile(&s->partition_cells, 0.01) == 1); /* none */
    sstable_unref(t);
}

static void deletions_count(void **state)
{
    (void)state;
    on_sim(deletions_main);
}

static void check_sequential(env *e_, const compression_params *p)
{
    err_info e = {0};
    sstable *t = write_table(e_, p, NULL);
    sstable_iter *a = sstable_iter_new(t), *b;
    ok(sstable_iter_new_sequential(t, 4096, &b, &e));
    ok(sstable_iter_seek(a, BYTES_EMPTY, false, &e));
    ok(sstable_iter_seek(b, BYTES_EMPTY, false, &e));
    unsigned n = 0;
    for (; sstable_iter_valid(a) && sstable_iter_valid(b); n++) {
        check(bytes_eq(sstable_iter_key(a), sstable_iter_key(b)));
        check(bytes_eq(sstable_iter_value(a), sstable_iter_value(b)));
        ok(sstable_iter_next(a, &e));
        ok(sstable_iter_next(b, &e));
    }
    check(n == PARTITIONS * ROWS && !sstable_iter_valid(a) && !sstable_iter_valid(b));
    ok(sstable_iter_seek(b, BYTES_NULL, true, &e));
    check(bytes_eq(sstable_iter_key(b), sstable_get_stats(t)->max_key));
    sstable_iter_free(a);
    sstable_iter_free(b);
    double ratio = sstable_compression_ratio(t);
    check(p->kind == COMPRESSION_NONE ? ratio == -1 : ratio > 0.01 && ratio < 0.7);
    check(sstable_get_stats(t)->compression == p->kind);
    sstable_unref(t);
    ok(env_unlink(e_, "/t-Data.ldb", &e));
}

static void sequential_main(void *arg)
{
    for (size_t i = 0; i < ARRAY_LEN(compressions); i++)
        check_sequential(arg, &compressions[i]);
}

static void sequential_reads_see_the_same(void **state)
{
    (void)state;
    on_sim(sequential_main);
}

static uint32_t count_blocks(env *e_, compression_kind kind, uint32_t chunk_bytes)
{
    err_info e = {0};
    compression_params p = {.kind = kind, .chunk_bytes = chunk_bytes};
    sstable *t = write_table(e_, &p, NULL);
    sstable_index *index;
    ok(sstable_get_index(t, &index, &e));
    uint32_t n = table_blocks(index->content.table);
    sstable_unref(t);
    ok(env_unlink(e_, "/t-Data.ldb", &e));
    return n;
}

static void block_lengths_main(void *arg)
{
    uint32_t lz4 = count_blocks(arg, COMPRESSION_LZ4, 16 << 10);
    for (compression_kind kind = COMPRESSION_DEFLATE; kind <= COMPRESSION_ZSTD; kind++) {
        uint32_t whole = count_blocks(arg, kind, 16 << 10),
                 quarter = count_blocks(arg, kind, 4 << 10);
        check(format == 1 ? whole == lz4
                          : 3 * whole < lz4 && quarter <= lz4 && quarter > 3 * whole);
    }
}

static void dense_compressors_get_whole_chunks(void **state)
{
    (void)state;
    on_sim(block_lengths_main);
}

/* ---- damage ---- */

/* All entries as one string; an error: its code. */
static int read_all(env *e_, buf *out, err_info *err)
{
    sstable *t;
    out->n = 0;
    int r = sstable_open(e_, &(sstable_source){"/f-Data.ldb", 1}, &t, err);
    if (r < 0)
        return r;
    sstable_iter *it = sstable_iter_new(t);
    r = sstable_iter_seek(it, BYTES_EMPTY, false, err);
    while (r == 0 && sstable_iter_valid(it)) {
        buf_vbytes(out, sstable_iter_key(it));
        buf_vbytes(out, sstable_iter_value(it));
        r = sstable_iter_next(it, err);
    }
    sstable_iter_free(it);
    sstable_unref(t);
    return r;
}

static const atomic_bool never;

static int check_all(env *e_, err_info *err)
{
    file *f;
    check(env_open(e_, "/f-Data.ldb", FILE_READ, &f, err) == 0);
    int r = sstable_check_file(e_, f, &never, err);
    file_close(f);
    return r;
}

static void flip_all(env *e_, const compression_params *p)
{
    err_info e = {0};
    sstable_writer *w;
    sstable_write_options o = {0.01, *p, .format = (uint8_t)MAX(format, 2)};
    uint64_t size;
    arena a;
    bytes file;
    buf good = {0}, seen = {0};
    arena_init(&a, 4096);
    ok(sstable_writer_open(e_, "/f-Data.ldb", &o, &w, &e));
    for (unsigned i = 1; i <= 3; i++)
        write_rows(w, i, 10);
    ok(sstable_writer_finish(w, &size, &e));
    sstable_writer_free(w);
    if (format == 1)
        convert_to_format_1(e_, "/f-Data.ldb", PARTITIONER_BYTE_ORDERED, p);
    ok(env_read_file(e_, "/f-Data.ldb", 1 << 20, &a, &file, &e));
    ok(read_all(e_, &good, &e));
    unsigned found = 0, harmless = 0;
    for (size_t bit = 0; bit < 8 * file.n; bit += 3) {
        uint8_t *at = (uint8_t *)file.p + bit / 8, flip = (uint8_t)(1 << bit % 8);
        *at ^= flip;
        ok(env_write_file(e_, "/f-Data.ldb", file, &e));
        *at ^= flip;
        int r = read_all(e_, &seen, &e);
        check(r == 0 || (r == ERR_CORRUPT && strstr(e.text, "/f-Data.ldb")));
        check(r < 0 || bytes_eq(buf_view(&good), buf_view(&seen)));
        const int checked = check_all(e_, &e);
        check(checked == r || (format == 3 && r == 0 && strstr(e.text, "bloom filter")));
        r = checked;
        r < 0 ? found++ : harmless++;
    }
    /* Of format 1, a part of the table's footer and its list of filters are not read. */
    check(found > 1000 && harmless <= (format == 1 ? 8 * 60 / 3 : 0));
    ok(env_unlink(e_, "/f-Data.ldb", &e));
    buf_done(&good);
    buf_done(&seen);
    arena_done(&a);
}

/* Not so much memory is taken as the footer says the index has. */
static void footer_main(void *arg)
{
    static const uint8_t handles[] = {0, 0, 0, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f};
    enum { FOOTER = 48 };
    err_info e = {0};
    sstable_writer *w;
    sstable_write_options o = {0.01, compressions[0]};
    uint64_t size;
    arena a;
    bytes file;
    buf seen = {0};
    arena_init(&a, 4096);
    ok(sstable_writer_open(arg, "/f-Data.ldb", &o, &w, &e));
    write_rows(w, 1, 10);
    ok(sstable_writer_finish(w, &size, &e));
    sstable_writer_free(w);
    convert_to_format_1(arg, "/f-Data.ldb", PARTITIONER_BYTE_ORDERED, &o.compression);
    ok(env_read_file(arg, "/f-Data.ldb", 1 << 20, &a, &file, &e));
    memcpy((uint8_t *)file.p + file.n - FOOTER, handles, sizeof handles);
    ok(env_write_file(arg, "/f-Data.ldb", file, &e));
    check(read_all(arg, &seen, &e) == ERR_CORRUPT && strstr(e.text, "outside the file"));
    ok(env_unlink(arg, "/f-Data.ldb", &e));
    buf_done(&seen);
    arena_done(&a);
}

static void a_footer_that_lies_is_found(void **state)
{
    (void)state;
    on_sim(footer_main);
}

static void flips_main(void *arg)
{
    for (size_t i = 0; i < ARRAY_LEN(compressions); i++)
        flip_all(arg, &compressions[i]);
}

static void checked_main(void *arg)
{
    err_info e = {0};
    checked_file *c;
    file *f;
    sstable *t = write_table(arg, &compressions[1], NULL);
    size_t n = sstable_size(t);
    autofree uint8_t *stored = xmalloc(n), *seen = xmalloc(n);
    ok(sstable_read_bytes(t, 0, stored, n, &e));
    ok(checked_file_open(t, &never, &c, &e));
    ok(checked_file_read(c, 0, seen, n, &e));
    check(memcmp(stored, seen, n) == 0 && !sstable_confirm_damage(t, &never));
    stored[100] ^= 1;
    ok(env_open(arg, "/t-Data.ldb", FILE_WRITE | FILE_TRUNCATE, &f, &e));
    ok(file_append(f, stored, n, &e));
    file_close(f);
    check(checked_file_read(c, 0, seen, n, &e) == ERR_CORRUPT);
    check(sstable_confirm_damage(t, &never) && sstable_is_suspect(t));
    checked_file_free(c);
    sstable_unref(t);
}

static void a_flip_after_the_check_is_found(void **state)
{
    (void)state;
    on_sim(checked_main);
}

static void every_flip_is_found_or_harmless(void **state)
{
    (void)state;
    on_sim(flips_main);
}

/* ---- index pages ---- */

enum { PAGED_PARTITIONS = 5000 }; /* with 40 bits each, they fill four pages */

static size_t put_numbered_key(buf *key, unsigned i)
{
    uint8_t number[4];
    put_be32(number, i);
    key->n = 0;
    key_encode_partition(PARTITIONER_BYTE_ORDERED, bytes_of(number, 4), key);
    size_t n = key->n;
    buf_u8(key, PART_ROW);
    buf_u8(key, CK_END);
    return n;
}

static sstable *write_pages(env *e_)
{
    err_info e = {0};
    sstable_writer *w;
    sstable *t;
    uint64_t size;
    buf key = {0}, value = {0};
    ok(sstable_writer_open(e_, "/p-Data.ldb", &(sstable_write_options){1e-9, .format = 2}, &w, &e));
    put_row(&value, 1, 1);
    for (unsigned i = 0; i < PAGED_PARTITIONS; i++) {
        size_t n = put_numbered_key(&key, i);
        ok(sstable_writer_add(w, &(sstable_entry){buf_view(&key), n, buf_view(&value)}, &e));
    }
    ok(sstable_writer_finish(w, &size, &e));
    sstable_writer_free(w);
    ok(sstable_open(e_, &(sstable_source){"/p-Data.ldb", 1}, &t, &e));
    buf_done(&key);
    buf_done(&value);
    return t;
}

/* As a point read does. It may fail, but it must not miss the row. */
static int read_numbered(sstable *t, unsigned i)
{
    err_info e = {0};
    buf key = {0};
    size_t n = put_numbered_key(&key, i);
    check(sstable_may_contain(t, bytes_of(key.p, n)));
    sstable_iter *it = sstable_iter_new(t);
    int r = sstable_iter_seek(it, buf_view(&key), false, &e);
    check(r < 0 ? strstr(e.text, "/p-Data.ldb") != NULL
                : bytes_eq(sstable_iter_key(it), buf_view(&key)));
    sstable_iter_free(it);
    buf_done(&key);
    return r;
}

/* As scrub does. */
static unsigned count_readable(sstable *t)
{
    err_info e = {0};
    sstable_iter *it;
    unsigned n = 0;
    ok(sstable_iter_new_sequential(t, 4096, &it, &e));
    int r = sstable_iter_seek(it, BYTES_EMPTY, false, &e);
    for (; r < 0 || sstable_iter_valid(it);
         r = r < 0 ? sstable_iter_skip(it, &e) : sstable_iter_next(it, &e))
        n += r == 0;
    sstable_iter_free(it);
    return n;
}

static void pages_main(void *arg)
{
    sim *s = arg;
    sstable *t = write_pages(sim_env(s));
    sim_fault(s, SIM_EIO, SIM_READ, "/p-Data.ldb", 1, -1);
    check(read_numbered(t, 0) == ERR_IO && sstable_damages(t, NULL, NULL) == 0);
    sim_heal(s);
    check(read_numbered(t, 0) == 0);
    /* The second of the sections, which have about 1,500 partitions each, ends with its filter. */
    buf key = {0};
    uint64_t third = 0;
    for (unsigned i = 2000; i < PAGED_PARTITIONS; i++) {
        put_numbered_key(&key, i);
        uint64_t before = third;
        third = sstable_locate(t, buf_view(&key));
        if (before && third - before > 8000)
            break;
    }
    buf_done(&key);
    sstable_rest(t);
    check(sim_corrupt(s, "/p-Data.ldb", third - 4000, 0) == 0);
    unsigned lost = 0;
    for (unsigned i = 0; i < PAGED_PARTITIONS; i += 50)
        lost += read_numbered(t, i) == ERR_CORRUPT ? 50 : 0;
    check(lost > 1000 && lost < 2000 && read_numbered(t, 2000) == ERR_CORRUPT);
    check(abs((int)(PAGED_PARTITIONS - count_readable(t) - lost)) < 50);
    check(sstable_damages(t, NULL, NULL) == 1 && sstable_is_suspect(t));
    sstable_unref(t);
}

static void a_bad_page_fails_the_reads_of_its_section(void **state)
{
    (void)state;
    sim *s = sim_new(1);
    check(sim_run_main(s, pages_main, s));
    sim_free(s);
}

/* ---- the format before ---- */

static void format_1_main(void *arg)
{
    err_info e = {0};
    sstable *t;
    ok(env_write_file(arg, "/1-Data.ldb", bytes_of(sstable_v1, sizeof sstable_v1), &e));
    ok(sstable_open(arg, &(sstable_source){"/1-Data.ldb", 1}, &t, &e));
    const sstable_stats *s = sstable_get_stats(t);
    check(s->min_timestamp == 100 && s->max_timestamp == 103 && s->rows == 12);
    check(s->partitions == 3 && s->created_s == 0 && !s->min_clustering.p);
    check(sstable_stats_touch_slice(s, bytes_str("a"), bytes_str("b")));
    check(sstable_stats_droppable(s, INT64_MAX) == 0);
    sstable_iter *it = sstable_iter_new(t);
    ok(sstable_iter_seek(it, BYTES_EMPTY, false, &e));
    unsigned n = 0;
    for (; sstable_iter_valid(it); n++)
        ok(sstable_iter_next(it, &e));
    check(n == 12);
    sstable_iter_free(it);
    sstable_unref(t);
}

static void format_1_is_read(void **state)
{
    (void)state;
    on_sim(format_1_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(drop_times_are_exact_while_few),
        cmocka_unit_test(drop_times_never_tell_too_many),
        cmocka_unit_test(statistics),
        cmocka_unit_test(deletions_count),
        cmocka_unit_test(sequential_reads_see_the_same),
        cmocka_unit_test(dense_compressors_get_whole_chunks),
        cmocka_unit_test(every_flip_is_found_or_harmless),
        cmocka_unit_test(a_flip_after_the_check_is_found),
        cmocka_unit_test(a_footer_that_lies_is_found),
        cmocka_unit_test(a_bad_page_fails_the_reads_of_its_section),
        cmocka_unit_test(format_1_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
