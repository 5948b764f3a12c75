/* The reserve of a nearly full disk, beside work that takes space for a while. */
#include "storage/compaction/garbage.h"
#include "storage/files/spare.h"
#include "storage/flush/pressure.h"
#include "storage/flush/space.h"
#include "storage/snapshot/snapshot.h"
#include "tests/unit/storage/compaction/dense_node.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, KEYS = 4000, SECOND_US = 1000000 };

static void run_with_reserve(void (*test)(dense_node *n))
{
    dense_node *n = dense_new(1);
    n->o.reserve_bytes = RESERVE_AUTO;
    n->o.shard_bytes = MIB;
    check(dense_run(n, test));
    dense_free(n);
}

/* ---- snapshots ---- */

static uint64_t completed_compactions(dense_node *n)
{
    compaction_totals t;
    storage_compaction_totals(n->s, &t);
    return t.completed;
}

static void take_snapshot(void *arg)
{
    dense_node *n = arg;
    err_info e = {0};
    ok(snapshot_take(n->s, &TABLE, "old", false, &e));
}

static void take_snapshot_during_a_part(dense_node *n)
{
    for (unsigned i = 0; i < 4; i++)
        dense_fill(n, i * KEYS, KEYS);
    storage_limit_compactions(n->s, 1, MIB / 2);
    while (!completed_compactions(n))
        env_sleep_us(n->e, 100);
    env_sleep_us(n->e, SECOND_US / 2);
    sim_disk_space(n->sim, (uint64_t)5 * MIB);
    check(!space_measure(n->s)->admitted && space_slack_share(n->s) < SPACE_TIGHT);
    take_snapshot(n);
    env_sleep_us(n->e, (int64_t)20 * SECOND_US);
    check(completed_compactions(n) == 1);
    dense_check(n, 4 * KEYS);
}

static void a_running_compaction_does_not_copy_a_new_snapshot(void **state)
{
    (void)state;
    run_with_reserve(take_snapshot_during_a_part);
}

static void look_at_pins_during_a_snapshot(dense_node *n)
{
    dense_fill(n, 0, 1);
    sstable *x = table_find(n->s, &TABLE)->version->sstables[0];
    check(!garbage_is_pinned(n->s, x));
    env_spawn(n->e, take_snapshot, n);
    check(!snapshot_count_changes(n->s) && garbage_is_pinned(n->s, x));
    env_sleep_us(n->e, SECOND_US);
    check(garbage_is_pinned(n->s, x) && !sstable_garbage(x)->holds);
}

static void a_snapshot_pins_its_files_before_it_links_them(void **state)
{
    (void)state;
    run_with_reserve(look_at_pins_during_a_snapshot);
}

/* ---- deletions ---- */

static void set_free_space(dense_node *n, uint64_t bytes)
{
    spare_give_up(n->s);
    sim_disk_space(n->sim, bytes);
    space_measure(n->s);
}

static void return_space_soon(void *arg)
{
    dense_node *n = arg;
    env_sleep_us(n->e, SECOND_US);
    set_free_space(n, (uint64_t)2 * MIB);
}

static void delete_during_a_shortage(dense_node *n)
{
    dense_fill(n, 0, KEYS);
    set_free_space(n, (uint64_t)2 * MIB);
    env_sleep_us(n->e, SECOND_US);
    set_free_space(n, MIB);
    check(space_has_given_up(n->s) && space_get(n->s)->admitted == PRIORITY_ESSENTIAL);
    env_spawn(n->e, return_space_soon, n);
    dense_delete(n, 0);
    dense_check(n, KEYS);
}

static void a_deletion_outlasts_a_brief_shortage(void **state)
{
    (void)state;
    run_with_reserve(delete_during_a_shortage);
}

static void delete_in_two_steps(dense_node *n)
{
    for (unsigned i = 0; i < 4; i++)
        dense_fill(n, i * KEYS, KEYS);
    dense_settle(n);
    set_free_space(n, (uint64_t)2 * MIB);
    for (unsigned key = 0; key < KEYS; key++)
        dense_delete(n, key);
    env_sleep_us(n->e, (int64_t)10 * SECOND_US);
    check(space_slack_share(n->s) > SPACE_PRESSED);
    const uint64_t before = dense_stats(n).live_bytes;
    for (unsigned key = KEYS; key < 2 * KEYS; key++)
        dense_delete(n, key);
    env_sleep_us(n->e, (int64_t)20 * SECOND_US);
    check(dense_stats(n).live_bytes <
          before - MIB / 2); /* it stops when space is no longer tight */
    dense_check(n, 4 * KEYS);
}

static void deletions_free_space_after_the_first_have_relieved_the_disk(void **state)
{
    (void)state;
    run_with_reserve(delete_in_two_steps);
}

/* ---- writes ---- */

/* The reference stands for a long read. No background task runs between the later writes. */
static void write_after_a_memtable_is_freed(dense_node *n)
{
    dense_put(n, 0);
    memtable *held = memtable_ref(table_find(n->s, &TABLE)->version->memtables[0]);
    dense_fill(n, 0, 2 * KEYS);
    set_free_space(n, (uint64_t)8 * MIB);
    memtable_unref(held);
    for (unsigned key = 0; key < KEYS; key++)
        dense_put(n, key);
    check(space_get(n->s)->unflushed > (uint64_t)KEYS * ROW_BYTES * 3 / 4);
}

static void freed_memory_does_not_count_as_disk_space(void **state)
{
    (void)state;
    run_with_reserve(write_after_a_memtable_is_freed);
}

static mutation small_write(void)
{
    static row r;
    r = (row){.clustering = CLUSTERING_EMPTY, .live.timestamp = 1, .deletion = DELETION_NONE};
    return (mutation){
        .table = TABLE, .key = bytes_str("k"), .deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
}

static void write_inside_the_reserve(dense_node *n)
{
    err_info e = {0};
    const mutation m = small_write(), *list = &m;
    dense_fill(n, 0, KEYS);
    set_free_space(n, (uint64_t)2 * MIB);
    env_sleep_us(n->e, SECOND_US);
    check(storage_apply(n->s, REQUEST(n->e, NULL, &e), &list, 1, WRITE_VOLATILE) == ERR_NO_SPACE);
    set_free_space(n, (uint64_t)4 * MIB);
    ok(storage_apply(n->s, REQUEST(n->e, NULL, &e), &list, 1, WRITE_VOLATILE));
}

static void even_a_small_write_is_refused_inside_the_reserve(void **state)
{
    (void)state;
    run_with_reserve(write_inside_the_reserve);
}

/* As a write that has also waited for a commit log segment is. */
static void admit_a_write_again(dense_node *n)
{
    err_info e = {0};
    const mutation m = small_write(), *list = &m;
    dense_fill(n, 0, KEYS);
    int64_t held_since_us = env_mono_us(n->e);
    env_sleep_us(n->e, (int64_t)5 * SECOND_US);
    set_free_space(n, (uint64_t)2 * MIB);
    check(gate_admit(n->s, REQUEST(n->e, NULL, &e), &list, 1, &held_since_us) == ERR_OVERLOADED);
}

static void a_write_waits_for_space_only_once(void **state)
{
    (void)state;
    run_with_reserve(admit_a_write_again);
}

/* ---- the commit log ---- */

static void run_short_after_a_flush(dense_node *n)
{
    err_info e = {0};
    const mutation m = {.table = TABLE, .key = bytes_str("k"), .deletion = {1, 1}}, *list = &m;
    ok(storage_apply(n->s, REQUEST(n->e, NULL, &e), &list, 1, WRITE_LOGGED));
    dense_flush(n);
    set_free_space(n, MIB);
    check(space_get(n->s)->log && !space_get(n->s)->unflushed);
    env_sleep_us(n->e, (int64_t)2 * SECOND_US);
    check(!space_measure(n->s)->log && space_get(n->s)->free > MIB);
}

static void a_flushed_segment_gives_its_space_back(void **state)
{
    (void)state;
    run_with_reserve(run_short_after_a_flush);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_compaction_does_not_copy_a_new_snapshot),
        cmocka_unit_test(a_snapshot_pins_its_files_before_it_links_them),
        cmocka_unit_test(a_deletion_outlasts_a_brief_shortage),
        cmocka_unit_test(deletions_free_space_after_the_first_have_relieved_the_disk),
        cmocka_unit_test(freed_memory_does_not_count_as_disk_space),
        cmocka_unit_test(even_a_small_write_is_refused_inside_the_reserve),
        cmocka_unit_test(a_write_waits_for_space_only_once),
        cmocka_unit_test(a_flushed_segment_gives_its_space_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
