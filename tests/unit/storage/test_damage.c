/* A corrupt block takes with it what is in it, and nothing else; a disk that fails does what
 * disk_failure_policy says. */
#include "runtime/sim/sim.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/storage/index_pages.h"
#include "tests/unit/test_main.h"

static const uuid TABLE = {{7}};
#define FILE_PATH "/n/data/unnamed/table-07000000000000000000000000000000/1-Data.ldb"
enum { ROWS = 1200 };

typedef struct world {
    sim *sim;
    env *e;
    storage *s;
    err_info err;
    failure_policy policy;
    compression_kind compression;
    unsigned failures, told; /* calls of on_failure; lines of the log about damage */
    void (*test)(struct world *w);
} world;

static void count_failure(void *arg, failure_policy policy, const err_info *why)
{
    world *w = arg;
    check(policy == w->policy && why->text[0]);
    w->failures++;
}

static void count_lines(void *arg, int64_t mono_us, const char *node, log_level level,
                        const char *text)
{
    (void)mono_us;
    (void)node;
    if (level == LOG_ERROR &&
        (strstr(text, "is corrupt between") || strstr(text, "cannot be read")))
        ((world *)arg)->told++;
}

static void world_main(void *arg)
{
    world *w = arg;
    err_info e = {0};
    storage_options o = {.data_dir = "/n/data",
                         .commitlog_dir = "/n/log",
                         .cluster_name = "Test Cluster",
                         .partitioner = PARTITIONER_BYTE_ORDERED,
                         .sync_period_ms = 1000,
                         .segment_bytes = 1 << 20,
                         .commitlog_total_bytes = 8 << 20,
                         .memtable_bytes = 8 << 20,
                         .block_cache_bytes = 1 << 20,
                         .hot_rows_bytes = 1 << 20,
                         .caches[CACHE_ROWS] = {1 << 20},
                         .disk_failure = w->policy,
                         .on_failure = count_failure,
                         .failure_arg = w};
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.compression = (compression_params){.kind = w->compression, .chunk_bytes = 16 << 10};
    ok(storage_open(w->e, &o, &w->s, &e));
    storage_set_table(w->s, &TABLE, &t);
    w->test(w);
    storage_close(w->s);
}

static void run(void (*test)(world *w), failure_policy policy, compression_kind compression)
{
    world w = {.policy = policy, .compression = compression, .test = test};
    w.sim = sim_new(1);
    w.e = sim_env(w.sim);
    sim_log(w.sim, LOG_ERROR, count_lines, &w);
    check(sim_run_main(w.sim, world_main, &w));
    sim_free(w.sim);
}

static bytes key_of(uint8_t *at, unsigned i)
{
    put_be32(at, i);
    return bytes_of(at, 4);
}

static void put(world *w, unsigned i)
{
    err_info e = {0};
    uint8_t key[4], value[100];
    for (size_t k = 0; k < sizeof value; k++)
        value[k] = (uint8_t)env_random(w->e);
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = 1,
              .value = bytes_of(value, sizeof value)};
    row r = {.clustering = CLUSTERING_EMPTY,
             .live = {1, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {
        .table = TABLE, .key = key_of(key, i), .deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
    const mutation *p = &m;
    ok(storage_apply(w->s, REQUEST(w->e, NULL, &e), &p, 1, WRITE_LOGGED));
}

static void fill(world *w)
{
    err_info e = {0};
    for (unsigned i = 0; i < ROWS; i++)
        put(w, i);
    ok(storage_flush(w->s, &TABLE, &e));
}

/* How many rows, or the error. single: by the row's full key. */
static int read_rows(world *w, const read_command *asked)
{
    read_command c = *asked;
    arena a;
    read_result *r;
    c.table = TABLE;
    c.partitioner = PARTITIONER_BYTE_ORDERED;
    c.limit = c.partition_limit = UINT32_MAX;
    c.now_s = 10;
    arena_init(&a, 4096);
    w->err.text[0] = 0;
    int result = storage_read(w->s, REQUEST(w->e, &a, &w->err), &c, &r);
    if (result == 0)
        result = (int)r->live_rows;
    arena_done(&a);
    return result;
}

static int read_one(world *w, unsigned i, bool by_row)
{
    static const clustering_slice whole = {{(const uint8_t *)"\x38", 1},
                                           {(const uint8_t *)"\x38\0", 2}};
    uint8_t key[4];
    read_command c = {.key = key_of(key, i), .n_slices = by_row, .slices = &whole};
    return read_rows(w, &c);
}

static storage_table_stats stats_of(world *w)
{
    storage_table_stats s;
    storage_stats(w->s, &TABLE, &s);
    return s;
}

/* ---- corrupt blocks ---- */

static void corrupt_block(world *w)
{
    fill(w);
    check(sim_corrupt(w->sim, FILE_PATH, stats_of(w).live_bytes / 2, 3) == 0);
    unsigned first = ROWS, last = 0, lost = 0;
    for (unsigned i = 0; i < ROWS; i++) {
        int r = read_one(w, i, i % 2);
        check(r == 1 || r == ERR_CORRUPT);
        if (r == 1)
            continue;
        check(strstr(w->err.text, FILE_PATH) && strstr(w->err.text, "between offsets"));
        first = i < first ? i : first;
        last = i;
        lost++;
    }
    check(lost > 0 && lost < ROWS / 8 && lost == last - first + 1);
    check(first > ROWS / 4 && last < ROWS - ROWS / 4);
    check(stats_of(w).corrupt_blocks == 1 && w->told == 1);
    uint8_t from[4], to[4];
    buf a = {0}, b = {0};
    key_encode_partition(PARTITIONER_BYTE_ORDERED, key_of(from, first), &a);
    key_encode_partition(PARTITIONER_BYTE_ORDERED, key_of(to, last + 1), &b);
    read_command before = {.to = buf_view(&a)}, behind = {.from = buf_view(&b)}, all = {0};
    check(read_rows(w, &before) == (int)first || read_rows(w, &before) == ERR_CORRUPT);
    check(read_rows(w, &behind) == (int)(ROWS - last - 1));
    check(read_rows(w, &all) == ERR_CORRUPT);
    check(stats_of(w).corrupt_blocks == 1 && w->told == 1);
    check(w->failures == 0 || w->policy == POLICY_STOP_PARANOID || w->policy == POLICY_DIE);
    put(w, (first + last) / 2);
    check(read_one(w, (first + last) / 2, true) == ERR_CORRUPT); /* what lies below is unknown */
    buf_done(&a);
    buf_done(&b);
}

static void a_corrupt_block_is_all_that_is_lost(void **state)
{
    (void)state;
    for (int kind = COMPRESSION_NONE; kind <= COMPRESSION_ZSTD; kind++)
        run(corrupt_block, POLICY_STOP, (compression_kind)kind);
    run(corrupt_block, POLICY_BEST_EFFORT, COMPRESSION_LZ4);
    run(corrupt_block, POLICY_STOP_PARANOID, COMPRESSION_LZ4);
}

/* Every one of several is remembered, whichever way they are met. */
static void corrupt_blocks(world *w)
{
    fill(w);
    uint64_t size = stats_of(w).live_bytes;
    for (unsigned i = 1; i <= 3; i++)
        check(sim_corrupt(w->sim, FILE_PATH, i * size / 5, 1) == 0);
    for (unsigned i = ROWS; i-- > 0;)
        read_one(w, i, true);
    check(stats_of(w).corrupt_blocks == 3 && w->told == 3);
}

static void all_damage_is_remembered(void **state)
{
    (void)state;
    run(corrupt_blocks, POLICY_STOP, COMPRESSION_NONE);
    run(corrupt_blocks, POLICY_STOP, COMPRESSION_LZ4);
}

/* An index that is damaged after the file was opened, before it is read: nothing can be found.
 * The file has no filter, because loading that would keep the index in memory. */
static void corrupt_index(world *w)
{
    storage_table_options t = storage_table_defaults();
    t.compression = (compression_params){.kind = w->compression, .chunk_bytes = 16 << 10};
    t.bloom_fp_chance = 1;
    storage_set_table(w->s, &TABLE, &t);
    fill(w);
    check(sim_corrupt(w->sim, FILE_PATH, stats_of(w).live_bytes - 50, 1) == 0);
    for (unsigned i = 0; i < 3; i++)
        check(read_one(w, i, true) == ERR_CORRUPT && strstr(w->err.text, FILE_PATH));
    check(stats_of(w).corrupt_blocks == 1);
}

static void a_corrupt_index_is_told_once(void **state)
{
    (void)state;
    run(corrupt_index, POLICY_STOP, COMPRESSION_NONE);
    run(corrupt_index, POLICY_STOP, COMPRESSION_LZ4);
}

/* ---- failing disks ---- */

static void failing_reads(world *w)
{
    read_command all = {0};
    err_info e = {0};
    fill(w);
    sim_fault(w->sim, SIM_EIO, SIM_READ, "/1-Data.ldb", 1, -1);
    int r = read_one(w, 5, true);
    switch (w->policy) {
    case POLICY_BEST_EFFORT:
        check(r == 0 && read_rows(w, &all) == 0); /* without the file there is nothing */
        put(w, 5);
        ok(storage_flush(w->s, &TABLE, &e));
        check(read_one(w, 5, true) == 1 && read_rows(w, &all) == 1);
        break;
    default:
        check(r == ERR_IO && strstr(w->err.text, FILE_PATH));
        check(read_rows(w, &all) == ERR_IO);
    }
    bool acts = w->policy != POLICY_BEST_EFFORT && w->policy != POLICY_IGNORE;
    check(acts == (w->failures > 0));
    check(stats_of(w).unreadable_sstables == 1 && w->told == 1);
    sim_heal(w->sim);
    if (!acts) /* it was nothing but that read */
        check(read_one(w, 6, true) == 1 && read_rows(w, &all) == ROWS);
}

static void policies_of_a_failing_disk(void **state)
{
    static const failure_policy all[] = {POLICY_STOP, POLICY_STOP_PARANOID, POLICY_BEST_EFFORT,
                                         POLICY_IGNORE, POLICY_DIE};
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        run(failing_reads, all[i], COMPRESSION_LZ4);
}

static void read_without_the_deletion(world *w)
{
    err_info e = {0};
    uint8_t key[4];
    const mutation deleted = {.table = TABLE,
                              .key = key_of(key, 5),
                              .deletion = {.timestamp = 2, .local_s = env_now_us(w->e) / 1000000}};
    ok(storage_apply(w->s, REQUEST(w->e, NULL, &e), &(const mutation *){&deleted}, 1,
                     WRITE_LOGGED));
    ok(storage_flush(w->s, &TABLE, &e));
    fill(w);
    sim_fault(w->sim, SIM_EIO, SIM_READ, "/1-Data.ldb", 1, -1);
    check(read_one(w, 5, true) == 1);
    sim_heal(w->sim);
    check(read_one(w, 5, true) == 0);
    ok(storage_compact(w->s, &TABLE, &e));
    check(read_one(w, 5, true) == 0);
}

static void read_with_the_row_cache(world *w)
{
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.caching.rows_per_partition = UINT32_MAX;
    storage_set_table(w->s, &TABLE, &t);
    read_without_the_deletion(w);
}

static void a_best_effort_answer_is_not_cached(void **state)
{
    (void)state;
    run(read_without_the_deletion, POLICY_BEST_EFFORT, COMPRESSION_LZ4);
    run(read_with_the_row_cache, POLICY_BEST_EFFORT, COMPRESSION_LZ4);
}

static void verify_after_an_error(world *w)
{
    arena a;
    storage_verified found;
    fill(w);
    sim_fault(w->sim, SIM_EIO, SIM_READ, "/1-Data.ldb", 1, -1);
    check(read_one(w, 5, true) == 0);
    sim_heal(w->sim);
    check(read_one(w, 5, true) == 1 && stats_of(w).unreadable_sstables == 1);
    arena_init(&a, 4096);
    request *rq = REQUEST(w->e, &a, &w->err);
    check(storage_verify_with(w->s, rq, &TABLE, &(verify_options){0}, &found) == 0);
    check(found.n_faults == 0 && stats_of(w).unreadable_sstables == 0);
    arena_done(&a);
}

static void a_verified_file_is_no_longer_unreadable(void **state)
{
    (void)state;
    run(verify_after_an_error, POLICY_BEST_EFFORT, COMPRESSION_LZ4);
}

/* The estimate reads the index of the new file, and has no error to return. */
static void fail_an_estimate(world *w)
{
    fill(w);
    evict_index_pages(w->s, &TABLE);
    buf from = {0};
    uint8_t key[4];
    key_encode_partition(PARTITIONER_BYTE_ORDERED, key_of(key, ROWS / 2), &from);
    const key_range range = {buf_view(&from), BYTES_NULL};
    sim_fault(w->sim, SIM_EIO, SIM_READ, "Data.ldb", 1, 0);
    storage_ranges_bytes(w->s, &TABLE, &range, 1);
    check(w->told == 1 && w->failures == (w->policy == POLICY_STOP));
    buf_done(&from);
}

static void the_policy_applies_although_no_request_fails(void **state)
{
    (void)state;
    run(fail_an_estimate, POLICY_STOP, COMPRESSION_LZ4);
    run(fail_an_estimate, POLICY_IGNORE, COMPRESSION_LZ4);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_corrupt_block_is_all_that_is_lost),
        cmocka_unit_test(all_damage_is_remembered),
        cmocka_unit_test(a_corrupt_index_is_told_once),
        cmocka_unit_test(policies_of_a_failing_disk),
        cmocka_unit_test(a_best_effort_answer_is_not_cached),
        cmocka_unit_test(a_verified_file_is_no_longer_unreadable),
        cmocka_unit_test(the_policy_applies_although_no_request_fails),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
