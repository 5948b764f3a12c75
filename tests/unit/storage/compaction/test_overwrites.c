/* What size tiers keep and write under overwrites and other loads, and the elastic limit. */
#include <math.h>

#include "storage/compaction/backlog.h"
#include "tests/unit/storage/compaction/dense_node.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, KEYS = 6000 };

static compaction_totals totals(dense_node *n)
{
    compaction_totals t;
    storage_compaction_totals(n->s, &t);
    return t;
}

static void overwrite(dense_node *n, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        dense_put(n, (unsigned)(env_random(n->e) % KEYS));
    dense_flush(n);
    dense_settle(n);
}

/* ---- overwrites ---- */

/* The first three limits are what size tiers alone write. With the largest flushes, tiers merge the
 * table after every third one too. */
static const struct load {
    unsigned flush_rows;
    double most_written; /* by compaction, for each byte of the load */
} loads[] = {{KEYS / 20, 1.84}, {KEYS / 7, 1.22}, {KEYS / 2, 0.56}, {KEYS, 0.4}}, *load;

static void overwrite_eight_times(dense_node *n)
{
    const unsigned flushes = 8 * KEYS / load->flush_rows;
    dense_fill(n, 0, KEYS);
    const double live = (double)dense_stats(n).live_bytes;
    double mean = 0, peak = 0;
    for (unsigned i = 0; i < flushes; i++) {
        overwrite(n, load->flush_rows);
        const double ratio = (double)dense_stats(n).live_bytes / live;
        mean += ratio / flushes;
        peak = fmax(peak, ratio);
    }
    const double written = (double)totals(n).bytes_out / (8 * live);
    print_message("%u flushes: mean %.2f, peak %.2f, written %.2f\n", flushes, mean, peak, written);
    check(mean <= 1.8 && peak <= 2.5 && written <= load->most_written && !totals(n).failed);
    dense_check(n, KEYS);
}

static void overwritten_rows_do_not_pile_up(void **state)
{
    (void)state;
    for (load = loads; load < loads + ARRAY_LEN(loads); load++) {
        dense_node *n = dense_new(1);
        check(dense_run(n, overwrite_eight_times));
        dense_free(n);
    }
}

static void append(dense_node *n)
{
    for (unsigned i = 0; i < 15; i++) {
        dense_fill(n, i * KEYS / 4, KEYS / 4);
        dense_settle(n);
        check(totals(n).completed == (i + 1) / 4);
    }
}

/* Each file has every key, but the merge would keep all cells. */
static void add_columns(dense_node *n)
{
    for (n->column = 1; n->column <= 3; n->column++) {
        dense_fill(n, 0, KEYS);
        dense_settle(n);
    }
    check(totals(n).completed == 0);
}

static void wait_for_the_threshold(dense_node *n)
{
    storage_set_thresholds(n->s, &TABLE, 6, 32);
    for (unsigned i = 1; i <= 6; i++) {
        dense_fill(n, 0, KEYS);
        dense_settle(n);
        check(dense_stats(n).sstables == (i < 6 ? i : 1));
    }
}

static void wait_until_enabled(dense_node *n)
{
    storage_enable_compaction(n->s, &TABLE, false);
    for (unsigned i = 0; i < 3; i++)
        dense_fill(n, 0, KEYS);
    dense_settle(n);
    check(dense_stats(n).sstables == 3);
    storage_enable_compaction(n->s, &TABLE, true);
    dense_settle(n);
    check(dense_stats(n).sstables == 1);
    dense_check(n, KEYS);
}

/* Whether the compactions hurry once three flushes have arrived that they have had no time for. */
static bool hurries_after_flushes(dense_node *n, unsigned first_key, unsigned step)
{
    storage_enable_compaction(n->s, &TABLE, false);
    for (unsigned i = 0; i < 3; i++)
        dense_fill(n, first_key + i * step, KEYS);
    env_sleep_us(n->e, 1000000);
    const bool hurries = backlog_is_long(table_find(n->s, &TABLE));
    storage_enable_compaction(n->s, &TABLE, true);
    dense_settle(n);
    check(!backlog_is_long(table_find(n->s, &TABLE)));
    return hurries;
}

static void hurry_while_overwrites_pile_up(dense_node *n)
{
    check(!hurries_after_flushes(n, 0, 0));
    check(hurries_after_flushes(n, 0, 0));
    hurries_after_flushes(n, KEYS, KEYS); /* its sample shows that the table now grows */
    check(!hurries_after_flushes(n, 4 * KEYS, KEYS));
}

/* The live size before a truncation does not count after it. */
static void truncate_and_overwrite(dense_node *n)
{
    err_info e = {0};
    dense_fill(n, 0, 3 * KEYS);
    dense_fill(n, 0, KEYS);
    dense_settle(n);
    ok(storage_truncate(n->s, &TABLE, &e));
    dense_settle(n);
    memset(n->written, 0, sizeof n->written);
    for (unsigned i = 0; i < 3; i++)
        dense_fill(n, 0, KEYS);
    dense_settle(n);
    check(dense_stats(n).sstables < 3);
    dense_check(n, 3 * KEYS);
}

static void delete_most(dense_node *n)
{
    dense_fill(n, 0, 2 * KEYS);
    dense_settle(n);
    const uint64_t before = dense_stats(n).live_bytes;
    for (unsigned key = 0; key < 2 * KEYS; key++)
        if (key % 10)
            dense_delete(n, key);
    dense_flush(n);
    dense_settle(n);
    check(dense_stats(n).live_bytes < before / 5);
    dense_check(n, 2 * KEYS);
}

/* Whole flushes would tie the merge into one part, which needs room for a copy of the table. */
static void merge_large_flushes_in_parts(dense_node *n)
{
    enum { ROWS = 66000 };
    dense_fill(n, 0, ROWS);
    check(dense_stats(n).sstables == 8);
    dense_fill(n, 0, ROWS);
    dense_fill(n, 0, ROWS);
    dense_settle(n);
    check(totals(n).completed >= 8 && dense_stats(n).live_bytes < 2.5 * ROWS * ROW_BYTES);
    check(totals(n).bytes_out < 1.1 * ROWS * ROW_BYTES);
}

static void large_flushes_are_split(void **state)
{
    (void)state;
    dense_node *n = dense_new(1);
    n->o.memtable_bytes = 512 * MIB;
    check(dense_run(n, merge_large_flushes_in_parts));
    dense_free(n);
}

/* ---- small tables ---- */

static void update_a_small_table(dense_node *n)
{
    enum { FLUSHES = 30, ROWS = KEYS / 40 };
    dense_fill(n, 0, KEYS);
    for (unsigned i = 0; i < FLUSHES; i++)
        overwrite(n, ROWS);
    check(totals(n).bytes_out < 2 * FLUSHES * ROWS * ROW_BYTES && dense_stats(n).sstables < 8);
}

static void merge_below_min_sstable_size(dense_node *n)
{
    n->t.compaction.min_sstable_bytes = 50 * MIB;
    storage_set_table(n->s, &TABLE, &n->t);
    dense_fill(n, 0, KEYS);
    for (unsigned i = 0; i < 3; i++)
        overwrite(n, 10);
    check(dense_stats(n).sstables == 1);
}

/* A queue that once had a backlog: its tombstones are in far smaller files than its rows. */
static void merge_a_small_table_whose_reads_pass_dead_rows(dense_node *n)
{
    dense_fill(n, 0, KEYS);
    const uint64_t before = dense_stats(n).live_bytes;
    for (unsigned key = 0; key < KEYS; key++) {
        dense_delete(n, key);
        if ((key + 1) % (KEYS / 3))
            continue;
        dense_check(n, KEYS);
        dense_flush(n);
        dense_settle(n);
    }
    check(dense_stats(n).live_bytes < before / 5);
    dense_check(n, KEYS);
}

/* ---- the elastic limit: times are simulated ---- */

static void start_limited(dense_node *n, unsigned files)
{
    storage_enable_compaction(n->s, &TABLE, false);
    for (unsigned i = 0; i < files; i++)
        dense_fill(n, i * 1000, 1000);
    storage_limit_compactions(n->s, 1, MIB / 64);
    storage_set_compaction_limit_elastic(n->s, true);
    storage_enable_compaction(n->s, &TABLE, true);
}

static void lift_the_limit_for_a_backlog(dense_node *n)
{
    start_limited(n, 12);
    env_sleep_us(n->e, 10000000);
    check(dense_stats(n).sstables == 1);
}

/* The first step spends what the earlier writes have earned. */
static void follow_the_writes(dense_node *n)
{
    storage_enable_compaction(n->s, &TABLE, false);
    for (unsigned i = 0; i < 4; i++)
        dense_fill(n, i * 10000, 10000);
    storage_limit_compactions(n->s, 1, MIB);
    storage_set_compaction_limit_elastic(n->s, true);
    storage_enable_compaction(n->s, &TABLE, true);
    env_sleep_us(n->e, 5000000);
    check(!totals(n).completed); /* it has read about 21 of 40 MiB */
    for (unsigned i = 0; i < 5000; i++) {
        dense_put(n, 40000 + i);
        env_sleep_us(n->e, 1000);
    }
    check(totals(n).completed == 1);
}

static void keep_to_a_limit_that_is_set(dense_node *n)
{
    start_limited(n, 12);
    storage_set_compaction_limit_elastic(n->s, false);
    env_sleep_us(n->e, 10000000);
    check(dense_stats(n).sstables == 12);
}

static void run_one(void **state)
{
    dense_node *n = dense_new(1);
    check(dense_run(n, (void (*)(dense_node *)) * state));
    dense_free(n);
}

#define TEST(fn) ((struct CMUnitTest){#fn, run_one, NULL, NULL, (void *)(fn)})
TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overwritten_rows_do_not_pile_up),
        cmocka_unit_test(large_flushes_are_split),
        TEST(append),
        TEST(add_columns),
        TEST(wait_for_the_threshold),
        TEST(wait_until_enabled),
        TEST(hurry_while_overwrites_pile_up),
        TEST(truncate_and_overwrite),
        TEST(delete_most),
        TEST(update_a_small_table),
        TEST(merge_below_min_sstable_size),
        TEST(merge_a_small_table_whose_reads_pass_dead_rows),
        TEST(lift_the_limit_for_a_backlog),
        TEST(follow_the_writes),
        TEST(keep_to_a_limit_that_is_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
