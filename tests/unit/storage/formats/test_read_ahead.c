/* What iterators and reads that start early ask of the device. The simulator counts it. */
#include "runtime/sim/sim.h"
#include "storage/format/entry.h"
#include "storage/sstable/block/block_run.h"
#include "storage/sstable/checked_file.h"
#include "storage/sstable/sstable_internal.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/storage/formats/format1/convert.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, VALUE_BYTES = 1000, ROWS = 16000, FEW_ROWS = 2000, FILES = 12 };

typedef struct scene {
    sim *sim;
    env *env;
    bool legacy;
    compression_params compression;
    lru_cache *blocks; /* or NULL */
    memory_budget budget;
    buf key, end;
} scene;

static void run_with(void (*fn)(void *), bool legacy, compression_kind kind)
{
    scene s = {sim_new(1), .legacy = legacy, .compression = {.kind = kind, .chunk_bytes = 4096}};
    s.env = sim_env(s.sim);
    s.budget = (memory_budget){.shared_max = 256 * MIB, .request_max = 64 * MIB};
    check(sim_run_main(s.sim, fn, &s));
    check(s.budget.shared_used == 0);
    buf_done(&s.key);
    buf_done(&s.end);
    lru_cache_free(s.blocks);
    sim_free(s.sim);
}

#define TEST_UNCOMPRESSED(name)                                                                    \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        run_with(name##_main, false, COMPRESSION_NONE);                                            \
    }

/* Each row is a partition. Its long key makes sections short, as in a time series. */
static bytes key_of(buf *b, unsigned i)
{
    uint8_t key[40] = {0};
    put_be32(key + sizeof key - 4, i);
    b->n = 0;
    key_encode_partition(PARTITIONER_BYTE_ORDERED, bytes_of(key, sizeof key), b);
    buf_u8(b, PART_ROW);
    buf_u8(b, CK_END);
    return buf_view(b);
}

static void put_row(scene *s, buf *out)
{
    uint64_t value[VALUE_BYTES / 8];
    for (size_t i = 0; i < ARRAY_LEN(value); i++)
        value[i] = env_random(s->env);
    cell c = {.column = 1, .timestamp = 1, .value = bytes_of(value, sizeof value)};
    c.local_s = NO_DELETION_TIME;
    row r = {.live = {1, NO_TTL, NO_DELETION_TIME}, DELETION_NONE, .n_cells = 1, .cells = &c};
    out->n = 0;
    row_encode(&r, out);
}

static sstable *write_file(scene *s, unsigned generation, unsigned rows)
{
    autofree char *path = xprintf("/%u-Data.ldb", generation);
    sstable_write_options o = {0.01, s->compression};
    err_info e = {0};
    sstable_writer *w;
    sstable *t;
    uint64_t size;
    buf value = {0};
    ok(sstable_writer_open(s->env, path, &o, &w, &e));
    for (unsigned i = 0; i < rows; i++) {
        bytes key = key_of(&s->key, i);
        put_row(s, &value);
        ok(sstable_writer_add(w, &(sstable_entry){key, key.n - 2, buf_view(&value)}, &e));
    }
    ok(sstable_writer_finish(w, &size, &e));
    sstable_writer_free(w);
    buf_done(&value);
    if (s->legacy)
        convert_to_format_1(s->env, path, PARTITIONER_BYTE_ORDERED, &s->compression);
    ok(sstable_open(s->env, &(sstable_source){path, generation, s->blocks}, &t, &e));
    return t;
}

static void evict(scene *s)
{
    sim_node_evict_files(sim_home(s->sim));
}

static sim_reads reads_of(const scene *s)
{
    return sim_node_reads(sim_home(s->sim));
}

/* Reads n rows from row `first` on, and checks their keys. */
static int walk(scene *s, sstable_iter *it, unsigned first, unsigned n, bool backward)
{
    err_info e = {0};
    int r = sstable_iter_seek(it, key_of(&s->key, first + backward), backward, &e);
    for (unsigned i = 0; r == 0 && i < n; i++) {
        check(bytes_eq(sstable_iter_key(it), key_of(&s->key, backward ? first - i : first + i)));
        r = i + 1 < n ? sstable_iter_next(it, &e) : 0;
    }
    return r;
}

static void read_slice(scene *s, sstable *t, unsigned first, unsigned n, bool backward)
{
    sstable_iter *it = sstable_iter_new(t);
    check(walk(s, it, first, n, backward) == 0);
    sstable_iter_free(it);
}

static void check_few_device_reads(const scene *s, const sstable *t)
{
    sim_reads r = reads_of(s);
    check(r.device_bytes >= sstable_size(t) / 100 * 98);
    if (r.device_reads * MIB > 5 * sstable_size(t))
        fail_msg("%u device reads for %u bytes", (unsigned)r.device_reads,
                 (unsigned)sstable_size(t));
}

/* ---- scans ---- */

static void scan_in_pages(scene *s, sstable *t, unsigned page, bool backward)
{
    sstable_rest(t); /* forgets the index pages */
    evict(s);
    for (unsigned at = 0; at < ROWS; at += page)
        read_slice(s, t, backward ? ROWS - 1 - at : at, page, backward);
    check_few_device_reads(s, t);
    check(reads_of(s).call_bytes < 2 * sstable_size(t));
    if (page == ROWS && !s->legacy)
        check(reads_of(s).calls < 100 + 10 * sstable_size(t) / MIB);
}

static void scans_main(void *arg)
{
    static const unsigned pages[] = {ROWS, 1000, 10};
    scene *s = arg;
    sstable *t = write_file(s, 1, ROWS);
    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        scan_in_pages(s, t, pages[i], false);
        scan_in_pages(s, t, pages[i], true);
    }
    sstable_unref(t);
}

static void scans_make_few_device_reads(void **state)
{
    (void)state;
    run_with(scans_main, false, COMPRESSION_NONE);
    run_with(scans_main, true, COMPRESSION_LZ4);
}

static void small_slices_do_not_displace_a_scan_main(void *arg)
{
    enum { PAGE = 50 };
    scene *s = arg;
    sstable *t = write_file(s, 1, ROWS);
    evict(s);
    read_slice(s, t, 0, FEW_ROWS, false);
    for (unsigned i = 0; i < 100; i++)
        read_slice(s, t, ROWS / 2 + 70 * i, 6, false);
    const uint64_t waits = reads_of(s).waits;
    for (unsigned at = FEW_ROWS; at < 2 * FEW_ROWS; at += PAGE) {
        read_slice(s, t, at, PAGE, false);
        env_sleep_us(s->env, SIM_DEVICE_READ_US);
    }
    check(reads_of(s).waits == waits); /* the window stays ahead of each page */
    sstable_unref(t);
}
TEST_UNCOMPRESSED(small_slices_do_not_displace_a_scan)

static void small_reads_read_no_more_main(void *arg)
{
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    read_slice(s, t, 1000, 1, false);
    for (unsigned i = 0; i < 20; i++) {
        evict(s);
        read_slice(s, t, 1000, 5, i >= 10);
        check(reads_of(s).device_bytes <= 4 * SIM_PAGE_BYTES);
    }
    sstable_unref(t);
}
TEST_UNCOMPRESSED(small_reads_read_no_more)

/* ---- slices ---- */

static void read_known_slice(scene *s, sstable *t, unsigned first, unsigned n, bool backward,
                             uint64_t entries)
{
    sstable_iter *it = sstable_iter_new(t);
    bytes end = key_of(&s->end, backward ? first + 1 - n : first + n);
    sstable_iter_expect(it, &(sstable_slice){end, entries});
    check(walk(s, it, first, n, backward) == 0);
    sstable_iter_free(it);
}

static void reads_stop_at_the_end_of_a_slice_main(void *arg)
{
    enum { N = 150, BYTES = N * (VALUE_BYTES + 50) };
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    read_slice(s, t, 0, FEW_ROWS, false); /* for the index pages */
    for (unsigned i = 0; i < 4; i++) {
        const bool is_expected = i / 2;
        evict(s);
        read_known_slice(s, t, 500, N, i % 2, is_expected ? UINT64_MAX : 0);
        check(reads_of(s).device_bytes < BYTES + 6 * SIM_PAGE_BYTES);
        check(reads_of(s).call_bytes < BYTES + 6 * SIM_PAGE_BYTES);
        check(!is_expected || (reads_of(s).rounds == 1 && reads_of(s).device_reads == 1));
    }
    sstable_unref(t);
}
TEST_UNCOMPRESSED(reads_stop_at_the_end_of_a_slice)

/* As in a scan by token ranges. */
static void adjacent_slices_are_one_run_main(void *arg)
{
    enum { N = 40 };
    scene *s = arg;
    sstable *t = write_file(s, 1, ROWS);
    evict(s);
    for (unsigned at = 0; at < ROWS; at += N)
        read_known_slice(s, t, at, N, false, UINT64_MAX);
    check_few_device_reads(s, t);
    sstable_unref(t);
}
TEST_UNCOMPRESSED(adjacent_slices_are_one_run)

/* As in a time series: slices of random partitions are often adjacent in the file. */
static void random_slices_read_only_their_own_bytes_main(void *arg)
{
    enum { N = 10, SLICES = 500, BYTES = N * (VALUE_BYTES + 50) };
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    uint64_t device_bytes = 0;
    for (unsigned i = 0; i < SLICES; i++) {
        evict(s);
        read_known_slice(s, t, N * (env_random(s->env) % (FEW_ROWS / N)), N, false, UINT64_MAX);
        device_bytes += reads_of(s).device_bytes;
    }
    if (device_bytes / SLICES > BYTES + 6 * SIM_PAGE_BYTES)
        fail_msg("a slice reads %u bytes", (unsigned)(device_bytes / SLICES));
    sstable_unref(t);
}
TEST_UNCOMPRESSED(random_slices_read_only_their_own_bytes)

/* A short scan has a limit, but no last key. */
static void a_limit_bounds_the_window_main(void *arg)
{
    enum { N = 25, SCANS = 8, BYTES = N * (VALUE_BYTES + 50) };
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    uint64_t device_bytes = 0;
    for (unsigned i = 0; i < SCANS; i++) {
        sstable_iter *it = sstable_iter_new(t);
        evict(s);
        sstable_iter_expect(it, &(sstable_slice){BYTES_NULL, N});
        check(walk(s, it, i * (FEW_ROWS / SCANS), N, false) == 0);
        sstable_iter_free(it);
        device_bytes += reads_of(s).device_bytes;
    }
    if (device_bytes / SCANS > 5 * BYTES / 2)
        fail_msg("a scan reads %u bytes", (unsigned)(device_bytes / SCANS));
    sstable_unref(t);
}
TEST_UNCOMPRESSED(a_limit_bounds_the_window)

static void files_wait_together_main(void *arg)
{
    enum { FIRST = 100, N = 20 };
    scene *s = arg;
    sstable *files[FILES];
    for (unsigned i = 0; i < FILES; i++) {
        files[i] = write_file(s, i + 1, FEW_ROWS / 2);
        sstable_rest(files[i]);
    }
    evict(s);
    const sstable_slice slice = {key_of(&s->end, FIRST + N), UINT64_MAX};
    const int64_t began_us = env_mono_us(s->env);
    for (unsigned i = 0; i < FILES; i++)
        sstable_start_summary(files[i]);
    check(env_mono_us(s->env) == began_us && reads_of(s).device_reads == FILES);
    env_sleep_us(s->env, SIM_DEVICE_READ_US);
    for (unsigned i = 0; i < FILES; i++)
        sstable_start_page(files[i], key_of(&s->key, FIRST));
    check(reads_of(s).waits == 0);
    env_sleep_us(s->env, SIM_DEVICE_READ_US);
    for (unsigned i = 0; i < FILES; i++)
        sstable_start_blocks(files[i], key_of(&s->key, FIRST), false, &slice);
    check(reads_of(s).waits == 0);
    for (unsigned i = 0; i < FILES; i++) {
        read_known_slice(s, files[i], FIRST, N, false, UINT64_MAX);
        sstable_unref(files[i]);
    }
    check(reads_of(s).rounds == 1 && reads_of(s).device_reads == 3 * FILES);
}
TEST_UNCOMPRESSED(files_wait_together)

/* ---- memory ---- */

/* Scans a file for a request, and returns the most memory that the request has held. */
static size_t scan_for(scene *s, sstable *t, memory_account *account)
{
    err_info e = {0};
    arena a;
    size_t most = 0;
    memory_account *outer = account_enter(account);
    arena_init(&a, 1024);
    arena_alloc(&a, 1);
    sstable_iter *it = sstable_iter_new_for(t, &a);
    evict(s);
    ok(sstable_iter_seek(it, BYTES_EMPTY, false, &e));
    while (sstable_iter_valid(it)) {
        most = account->held > most ? account->held : most;
        ok(sstable_iter_next(it, &e));
    }
    sstable_iter_free(it);
    arena_done(&a);
    account_enter(outer);
    check(account->held == 0 && account->wanted == 0 && !s->budget.reserve_taken);
    check_few_device_reads(s, t);
    return most;
}

static void buffers_shrink_when_memory_is_short_main(void *arg)
{
    scene *s = arg;
    sstable *t = write_file(s, 1, ROWS);
    memory_account *account = account_new(&s->budget);
    size_t most = scan_for(s, t, account);
    check(most > SSTABLE_READ_AHEAD && most < SSTABLE_READ_AHEAD + 16384);
    account_set_cap(account, ACCOUNT_SMALL_READ);
    check(scan_for(s, t, account) < ACCOUNT_SMALL_READ / 2);
    account_set_cap(account, 0);
    s->budget.shared_max = 0;
    check(scan_for(s, t, account) <= ACCOUNT_ALLOWANCE);
    account_unref(account);
    sstable_unref(t);
}
TEST_UNCOMPRESSED(buffers_shrink_when_memory_is_short)

static void a_scan_leaves_cached_blocks_alone_main(void *arg)
{
    enum { HOT = 20 };
    scene *s = arg;
    s->blocks = lru_cache_new(4 * MIB);
    sstable *hot = write_file(s, 1, HOT), *large = write_file(s, 2, ROWS);
    read_slice(s, large, 0, ROWS / 2, false); /* the free part of the cache is used */
    check(lru_cache_is_full(s->blocks));
    read_slice(s, hot, 0, HOT, false);
    read_slice(s, large, ROWS / 2, ROWS / 2, false);
    evict(s);
    read_slice(s, hot, 0, HOT, false);
    check(reads_of(s).calls == 0);
    sstable_unref(hot);
    sstable_unref(large);
}
TEST_UNCOMPRESSED(a_scan_leaves_cached_blocks_alone)

/* ---- damage ---- */

static void damage_fails_only_the_read_that_reaches_it_main(void *arg)
{
    enum { BAD = 1000, NEAR = 10 };
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    check(sim_corrupt(s->sim, sstable_path(t), sstable_locate(t, key_of(&s->key, BAD)) + 9, 0) ==
          0);
    read_slice(s, t, 0, BAD - NEAR, false);
    read_slice(s, t, FEW_ROWS - 1, FEW_ROWS - BAD - NEAR, true);
    check(!sstable_is_suspect(t));
    sstable_iter *it = sstable_iter_new(t);
    check(walk(s, it, 0, FEW_ROWS, false) == ERR_CORRUPT && sstable_is_suspect(t));
    sstable_iter_free(it);
    sstable_unref(t);
}
TEST_UNCOMPRESSED(damage_fails_only_the_read_that_reaches_it)

/* The disk may have failed for bytes beyond the block. */
static void a_failed_read_ahead_fails_no_read_main(void *arg)
{
    enum { WIDE_READ = 6 };
    scene *s = arg;
    sstable *t = write_file(s, 1, FEW_ROWS);
    read_slice(s, t, 0, FEW_ROWS, false);
    sim_fault(s->sim, SIM_EIO, SIM_READ, NULL, WIDE_READ, 0);
    read_slice(s, t, 0, FEW_ROWS, false);
    check(sim_node_faults_met(sim_home(s->sim)) == 1 && !sstable_is_unreadable(t));
    sim_fault(s->sim, SIM_EIO, SIM_READ, NULL, WIDE_READ, -1);
    sstable_iter *it = sstable_iter_new(t);
    check(walk(s, it, 0, FEW_ROWS, false) == ERR_IO && sstable_is_unreadable(t));
    sstable_iter_free(it);
    sstable_unref(t);
}
TEST_UNCOMPRESSED(a_failed_read_ahead_fails_no_read)

/* ---- readers of whole files ---- */

static void check_overlapped(const scene *s, const sstable *t)
{
    check_few_device_reads(s, t);
    check(reads_of(s).rounds < 20 + 2 * sstable_size(t) / MIB);
}

static void compaction_streaming_and_backup_read_ahead_main(void *arg)
{
    scene *s = arg;
    err_info e = {0};
    sstable *t = write_file(s, 1, ROWS);
    sstable_iter *it;
    evict(s);
    ok(sstable_iter_new_sequential(t, SSTABLE_READ_AHEAD, &it, &e));
    check(walk(s, it, 0, ROWS, false) == 0);
    sstable_iter_free(it);
    check_overlapped(s, t);

    inner_blocks blocks = {0};
    buf out = {0};
    evict(s);
    ok(inner_blocks_find(&blocks, t, (key_range){BYTES_EMPTY, BYTES_NULL}, &e));
    for (; blocks.next < blocks.end; out.n = 0)
        ok(inner_blocks_read(&blocks, t, 64 << 10, &out, &e));
    inner_blocks_done(&blocks);
    buf_done(&out);
    check_overlapped(s, t);

    checked_file *checked;
    atomic_bool stop = false;
    evict(s);
    ok(checked_file_open(t, &stop, &checked, &e));
    checked_file_free(checked);
    check_overlapped(s, t);
    sstable_unref(t);
}
TEST_UNCOMPRESSED(compaction_streaming_and_backup_read_ahead)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(scans_make_few_device_reads),
        cmocka_unit_test(small_slices_do_not_displace_a_scan),
        cmocka_unit_test(small_reads_read_no_more),
        cmocka_unit_test(reads_stop_at_the_end_of_a_slice),
        cmocka_unit_test(adjacent_slices_are_one_run),
        cmocka_unit_test(random_slices_read_only_their_own_bytes),
        cmocka_unit_test(a_limit_bounds_the_window),
        cmocka_unit_test(files_wait_together),
        cmocka_unit_test(buffers_shrink_when_memory_is_short),
        cmocka_unit_test(a_scan_leaves_cached_blocks_alone),
        cmocka_unit_test(damage_fails_only_the_read_that_reaches_it),
        cmocka_unit_test(a_failed_read_ahead_fails_no_read),
        cmocka_unit_test(compaction_streaming_and_backup_read_ahead),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
