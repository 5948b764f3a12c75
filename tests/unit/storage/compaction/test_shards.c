/* Compaction by shards on a simulated disk: the space that it needs, what it writes, and what a
 * power failure leaves of it. */
#include <sys/param.h>

#include "storage/files/shards.h"
#include "storage/flush/space.h"
#include "tests/unit/storage/compaction/dense_node.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, LARGE_KEYS = 64000, SMALL_KEYS = 400 };

static compaction_totals totals(dense_node *n)
{
    compaction_totals t;
    storage_compaction_totals(n->s, &t);
    return t;
}

static void compact(dense_node *n)
{
    err_info e = {0};
    ok(storage_compact(n->s, &TABLE, &e));
}

/* One flush of overwrites, with a deletion for every eighth. */
static void change_some(dense_node *n, unsigned keys, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        (i % 8 ? dense_put : dense_delete)(n, (unsigned)(env_random(n->e) % keys));
    dense_flush(n);
}

/* ---- free space ---- */

static void churn_on_a_full_disk(dense_node *n)
{
    sim_disk_space(n->sim, (uint64_t)LARGE_KEYS * 7 / 8 * (ROW_BYTES + 40) * 100 / 85);
    for (unsigned key = 0; key < LARGE_KEYS; key++) {
        if (key % 8)
            dense_put(n, key);
        if (key % 1000 == 999) {
            dense_flush(n);
            dense_settle(n);
        }
    }
    for (unsigned i = 0; i < 40; i++) { /* three times the free space */
        change_some(n, LARGE_KEYS, 1000);
        dense_settle(n);
    }
    check(totals(n).failed == 0);
    change_some(n, LARGE_KEYS, 1000);
    sim_disk_space(n->sim, dense_stats(n).live_bytes / 20);
    compact(n);
    dense_check(n, LARGE_KEYS);
}

static unsigned next_write;

/* Fills the disk to 85 %, and then overwrites. */
static void write_without_rest(void *arg, unsigned writer)
{
    dense_node *n = arg;
    (void)writer;
    for (unsigned i; (i = next_write++) < LARGE_KEYS * 3 / 2;) {
        dense_put(n, i < LARGE_KEYS ? i : (unsigned)(env_random(n->e) % LARGE_KEYS));
        env_sleep_us(n->e, 100);
    }
}

static void outrun_compaction(dense_node *n)
{
    enum { WRITERS = 200 };
    sim_disk_space(n->sim, (uint64_t)LARGE_KEYS * (ROW_BYTES + 60) * 100 / 85);
    storage_limit_compactions(n->s, 2, (uint64_t)6 * MIB);
    next_write = 0;
    env_each(n->e, WRITERS, WRITERS, write_without_rest, n);
    dense_flush(n);
    dense_settle(n);
    dense_check(n, LARGE_KEYS);
}

static void writes_wait_for_space_and_are_not_refused(void **state)
{
    (void)state;
    dense_node *n = dense_new(1);
    n->o.memtable_bytes = (uint64_t)6 * MIB;
    n->o.reserve_bytes = RESERVE_AUTO;
    n->t.compaction.min_sstable_bytes = MIB;
    check(dense_run(n, outrun_compaction));
    dense_free(n);
}

static void runs_on_a_disk_that_is_85_percent_full(void **state)
{
    (void)state;
    dense_node *n = dense_new(1);
    n->o.reserve_bytes = RESERVE_AUTO;
    n->t.compaction.min_sstable_bytes = MIB;
    check(dense_run(n, churn_on_a_full_disk));
    dense_free(n);
}

/* A part's own index files can take the slack, and give it back when the part ends. */
static void lack_space_during_a_part(dense_node *n)
{
    enum { KEYS = 4000, POLL_US = 100, BEFORE_THE_PERIODIC_CHOICE_US = 20000000 };
    for (unsigned i = 0; i < 4; i++)
        dense_fill(n, i * KEYS, KEYS);
    storage_limit_compactions(n->s, 1, MIB / 2);
    while (!totals(n).completed)
        env_sleep_us(n->e, POLL_US);
    env_sleep_us(n->e, 500000);
    sim_disk_space(n->sim, (uint64_t)2 * MIB);
    check(space_measure(n->s)->admitted);
    env_sleep_us(n->e, 500000);
    sim_disk_space(n->sim, UINT64_MAX);
    check(!space_measure(n->s)->admitted && totals(n).completed == 1);
    storage_limit_compactions(n->s, 1, 0);
    env_sleep_us(n->e, BEFORE_THE_PERIODIC_CHOICE_US);
    check(storage_pending_compactions(n->s, &TABLE) == 0);
    dense_check(n, 4 * KEYS);
}

static void a_merge_resumes_when_space_returns(void **state)
{
    (void)state;
    dense_node *n = dense_new(1);
    n->o.reserve_bytes = RESERVE_AUTO;
    n->o.shard_bytes = MIB;
    check(dense_run(n, lack_space_during_a_part));
    dense_free(n);
}

/* ---- the same work as without shards ---- */

static struct {
    uint64_t written_bytes, files_read, files;
} cost;

static void grow_and_measure(dense_node *n)
{
    for (unsigned i = 0; i < 150; i++) {
        change_some(n, 8000, 80);
        dense_settle(n);
    }
    dense_check(n, 8000);
    storage_table_stats s = dense_stats(n);
    cost.written_bytes = totals(n).bytes_out;
    cost.files = s.sstables;
    cost.files_read = s.sstables_read - s.sstables; /* without the scan */
}

static void measure(partitioner p, uint64_t shard_bytes)
{
    dense_node *n = dense_new(2);
    n->o.partitioner = p;
    n->o.shard_bytes = shard_bytes;
    n->t.compaction.min_sstable_bytes = 100000;
    check(dense_run(n, grow_and_measure));
    dense_free(n);
}

static void writes_and_reads_as_much_as_without_shards(void **state)
{
    (void)state;
    measure(PARTITIONER_MURMUR3, UINT64_MAX);
    uint64_t written_bytes = cost.written_bytes, files_read = cost.files_read;
    assert_in_range(cost.files, 1, 12);
    for (partitioner p = 0; p <= PARTITIONER_BYTE_ORDERED; p++) {
        measure(p, 100000);
        assert_in_range(cost.files, 50, 400);
        assert_in_range(cost.written_bytes, 1, written_bytes * 11 / 10);
        assert_in_range(cost.files_read, 1, files_read * 11 / 10);
    }
}

/* ---- power failures ---- */

/* Whole files have rows that the tombstones of the shards delete, and the other way round. */
static void write_purgeable(dense_node *n)
{
    dense_fill(n, 0, SMALL_KEYS / 8);
    dense_fill(n, 0, SMALL_KEYS);
    for (unsigned key = 0; key < SMALL_KEYS; key += 3)
        dense_delete(n, key);
    dense_flush(n);
    for (unsigned key = 1; key < SMALL_KEYS; key += 40)
        dense_put(n, key);
    dense_flush(n);
    for (unsigned key = 1; key < SMALL_KEYS; key += 80)
        dense_delete(n, key);
    dense_flush(n);
    env_sleep_us(n->e, 2000000LL * n->t.gc_grace_s);
}

static uint64_t crash_at;

static void compact_until_crash(dense_node *n)
{
    sim_fault(n->sim, SIM_CRASH, SIM_WRITES, NULL, crash_at, 0);
    compact(n);
    sim_heal(n->sim);
}

static void check_and_finish(dense_node *n)
{
    dense_check(n, SMALL_KEYS);
    compact(n);
    uint64_t tombstones = dense_stats(n).tombstones_read;
    dense_check(n, SMALL_KEYS);
    check(dense_stats(n).tombstones_read == tombstones && dense_stats(n).sstables > 8);
}

static void no_deleted_row_returns_after_a_power_failure(void **state)
{
    (void)state;
    bool ended = false;
    for (crash_at = 1; !ended; crash_at += 3) {
        dense_node *n = dense_new(crash_at);
        n->o.shard_bytes = 30000;
        n->o.max_open_sstables = 4;
        n->t.compaction.enabled = false;
        check(dense_run(n, write_purgeable));
        ended = dense_run(n, compact_until_crash);
        sim_heal(n->sim);
        check(dense_run(n, check_and_finish));
        dense_free(n);
    }
    assert_true(crash_at > 100);
}

/* ---- parts ---- */

static void compact_beside(void *arg)
{
    dense_node *n = arg;
    check(storage_compact(n->s, &TABLE, NULL) == ERR_CANCELLED);
}

static void run_parts_and_stop(dense_node *n)
{
    arena a;
    const compaction_status *running;
    arena_init(&a, 1024);
    dense_fill(n, 0, 8000);
    dense_fill(n, 0, 8000);
    uint64_t before = dense_stats(n).live_bytes;
    unsigned most = 0;
    env_spawn(n->e, compact_beside, n);
    while (totals(n).completed < 20) {
        most = MAX(most, storage_list_compactions(n->s, &a, &running));
        env_sleep_us(n->e, 20);
    }
    check(most >= 2 && most <= 4 && storage_pending_compactions(n->s, &TABLE) > 20);
    storage_stop_compactions(n->s, COMPACTION_NORMAL);
    dense_settle(n);
    uint64_t after = dense_stats(n).live_bytes;
    check(after < before * 19 / 20 && after > before * 2 / 3);
    dense_check(n, 8000);
    arena_done(&a);
}

/* The manifest has the runs, so their many files are no reason for a merge. */
static void expect_no_compaction(dense_node *n)
{
    dense_settle(n);
    check(dense_stats(n).sstables > 100 && totals(n).completed == 0);
}

static void parts_run_together_and_outlive_a_stop(void **state)
{
    (void)state;
    dense_node *n = dense_new(3);
    n->o.shard_bytes = 100000;
    check(dense_run(n, run_parts_and_stop));
    check(dense_run(n, expect_no_compaction));
    dense_free(n);
}

/* ---- UnifiedCompactionStrategy ---- */

static void unified_counts(void **state)
{
    (void)state;
    shard_params p = {4, 1024ull * MIB, 100ull * MIB, 0};
    static const unsigned counts[][2] = {{150, 1},  {200, 2},  {400, 4},
                                         {5700, 4}, {5900, 8}, {65536, 64}};
    for (size_t i = 0; i < ARRAY_LEN(counts); i++)
        assert_int_equal(shards_count_unified(&p, (uint64_t)counts[i][0] * MIB), counts[i][1]);
    p.growth = 0.5;
    assert_int_equal(shards_count_unified(&p, 65536ull * MIB), 16);
    p.growth = 1;
    assert_int_equal(shards_count_unified(&p, 65536ull * MIB), 4);
    p.base_count = 10;
    assert_int_equal(shards_count_unified(&p, 900ull * MIB), 2);
}

static void flush_in_five_shards(dense_node *n)
{
    dense_fill(n, 0, 2000);
    check(dense_stats(n).sstables == 5);
    for (unsigned i = 1; i < 4; i++)
        dense_fill(n, 0, 2000);
    dense_settle(n);
    check(dense_stats(n).sstables == 5 && totals(n).completed == 5);
    dense_check(n, 2000);
}

static void unified_shards_need_not_be_a_power_of_two(void **state)
{
    (void)state;
    for (partitioner p = 0; p < PARTITIONER_BYTE_ORDERED; p++) {
        dense_node *n = dense_new(4);
        n->o.partitioner = p;
        n->t.compaction.shards = (shard_params){5, 64ull * MIB, 100000, 0};
        check(dense_run(n, flush_in_five_shards));
        dense_free(n);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unified_counts),
        cmocka_unit_test(unified_shards_need_not_be_a_power_of_two),
        cmocka_unit_test(parts_run_together_and_outlive_a_stop),
        cmocka_unit_test(no_deleted_row_returns_after_a_power_failure),
        cmocka_unit_test(writes_and_reads_as_much_as_without_shards),
        cmocka_unit_test(writes_wait_for_space_and_are_not_refused),
        cmocka_unit_test(runs_on_a_disk_that_is_85_percent_full),
        cmocka_unit_test(a_merge_resumes_when_space_returns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
