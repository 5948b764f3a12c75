/* A node that has missed writes for which there are no hints fetches them when it is back. */
#include "coordinator/hints/hints.h"
#include "coordinator/holdings/holdings.h"
#include "server/core/node.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

/* No scheduled repair begins during a test. */
#define LATE_REPAIR "auto_repair: {initial_scheduler_delay: 1d}\n"
#define SHORT_WINDOW "max_hint_window: 5s\n"
#define NOTES "/var/ilion/hints/NOTES"

enum { MEMBERS = 3, ABSENT = 2, RECOVERY_MS = 30000 };

static hints_stats stats(const small_ring *r)
{
    return hints_get_stats(coordinator_hints(r->members[0].node->coordinator));
}

static void co_fn begin_outage(small_ring *r)
{
    moving_create(r, MEMBERS);
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE m.t WITH gc_grace_seconds = 864000") == 0);
    sim_member_stop(&r->members[ABSENT]);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

static void co_fn restart_coordinator(small_ring *r)
{
    small_ring_sleep_ms(r, 1000);
    sim_member_crash(&r->members[0], SIM_KILL | SIM_LOSE_UNSYNCED);
    small_ring_start(r, 0);
}

/* Returns the rows of the absent node, when nothing is left to report or to fetch. */
static unsigned co_fn end_outage(small_ring *r)
{
    small_ring_start(r, ABSENT);
    small_ring_sleep_ms(r, RECOVERY_MS);
    check(!r->members[ABSENT].node->coordinator->holdings->causes);
    check(!env_exists(sim_node_env(r->members[0].host), NOTES));
    return moving_stored(r, ABSENT);
}

/* The first write is much older than the last, and its SSTable too. */
static void co_fn miss_writes(small_ring *r)
{
    begin_outage(r);
    moving_each(r, CL_QUORUM, "INSERT INTO m.t (k) VALUES (%u) USING TIMESTAMP 1", 0, 2);
    check(moving_call(r, 0, moving_flush) == 0 && moving_call(r, 1, moving_flush) == 0);
    small_ring_sleep_ms(r, 5 * OUTAGE_MS);
    moving_each(r, CL_QUORUM, "INSERT INTO m.t (k) VALUES (%u)", 1, 2);
    check(!stats(r).kept);
    restart_coordinator(r);
}

static void co_fn fetch_writes(small_ring *r)
{
    miss_writes(r);
    check(end_outage(r) == ROWS);
}

static void co_fn fetch_nothing(small_ring *r)
{
    miss_writes(r);
    check(end_outage(r) == 0);
}

static void co_fn miss_a_keyspace(small_ring *r)
{
    sim_member_stop(&r->members[ABSENT]);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE m WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 3}") == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)") == 0);
    moving_insert(r, CL_QUORUM);
    check(end_outage(r) == ROWS);
}

static void co_fn exceed_limit(small_ring *r)
{
    begin_outage(r);
    moving_insert(r, CL_QUORUM);
    check(stats(r).kept && stats(r).refused);
    check(end_outage(r) == ROWS);
}

/* ---- hints on a disk that fills ---- */

enum { VALUE_BYTES = 12000, MANY = 500, MORE = 350, LITTLE_SPACE_BYTES = 5 << 20 };

/* Each row must be acknowledged, and does not compress. */
static void co_fn write_large_rows(small_ring *r, unsigned from, unsigned to)
{
    for (unsigned k = from; k < to; k++) {
        buf text = {0};
        buf_printf(&text, "INSERT INTO m.t (k, v) VALUES (%u, 0x", k);
        for (unsigned i = 0; i < VALUE_BYTES / 8; i++)
            buf_printf(&text, "%016llx", (unsigned long long)env_random(sim_env(r->sim)));
        buf_printf(&text, ")%c", 0);
        check(small_ring_query(r, 0, CL_QUORUM, (const char *)text.p) == 0);
        buf_done(&text);
        small_ring_sleep_ms(r, 100);
    }
}

static int co_fn flush_all_tables(node *n, err_info *err)
{
    return storage_flush(n->storage, NULL, err);
}

/* The flush empties the commit log, whose space would be free for data too. */
static void co_fn store_large_hints(small_ring *r)
{
    write_large_rows(r, 0, MANY);
    check(moving_call(r, 0, flush_all_tables) == 0);
    small_ring_sleep_ms(r, RECOVERY_MS);
    check(stats(r).owed == 1);
}

static void co_fn keep_hints_on_a_full_disk(small_ring *r)
{
    sim_node_disk_space(r->members[0].host, LITTLE_SPACE_BYTES / 2);
    small_ring_sleep_ms(r, RECOVERY_MS);
    check(stats(r).owed == 1);
    sim_node_disk_space(r->members[0].host, UINT64_MAX);
    check(end_outage(r) == MANY);
}

/* The last rows fit only in the space of the hints. */
static void co_fn fill_disk(small_ring *r)
{
    begin_outage(r);
    store_large_hints(r);
    sim_node_disk_space(r->members[0].host, LITTLE_SPACE_BYTES);
    write_large_rows(r, MANY, MANY + MORE);
    check(!stats(r).owed);
    restart_coordinator(r);
    sim_node_disk_space(r->members[0].host, UINT64_MAX);
    check(end_outage(r) == MANY + MORE);
}

static void co_fn fill_disk_after_writes_at_any(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE one WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 1}") == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE one.t (k int PRIMARY KEY)") == 0);
    begin_outage(r);
    moving_each(r, CL_ANY, "INSERT INTO one.t (k) VALUES (%u)", 0, 1);
    store_large_hints(r);
    keep_hints_on_a_full_disk(r);
    check(small_ring_select(r, 0, CL_ONE, "SELECT * FROM one.t") == ROWS);
}

/* The earlier run may have been one of release 0.6.0, and have taken writes at ANY. */
static void co_fn fill_disk_after_a_restart(small_ring *r)
{
    begin_outage(r);
    store_large_hints(r);
    restart_coordinator(r);
    keep_hints_on_a_full_disk(r);
}

static void co_fn fill_disk_without_repair(small_ring *r)
{
    begin_outage(r);
    store_large_hints(r);
    keep_hints_on_a_full_disk(r);
}

RING_TEST(hints_yield_their_space_to_writes, LATE_REPAIR, fill_disk)
RING_TEST(only_copies_are_kept, LATE_REPAIR, fill_disk_after_writes_at_any)
RING_TEST(hints_of_an_earlier_run_are_kept, LATE_REPAIR, fill_disk_after_a_restart)
RING_TEST(hints_are_kept_without_automatic_repair, "auto_repair: {enabled: false}\n",
          fill_disk_without_repair)
RING_TEST(writes_after_the_hint_window_are_fetched, LATE_REPAIR SHORT_WINDOW, fetch_writes)
RING_TEST(a_new_keyspace_is_fetched, LATE_REPAIR SHORT_WINDOW, miss_a_keyspace)
RING_TEST(dropped_hints_are_fetched, LATE_REPAIR "max_hints_size_per_host: 1KiB\n", exceed_limit)
RING_TEST(nothing_is_fetched_without_automatic_repair,
          "auto_repair: {enabled: false}\n" SHORT_WINDOW, fetch_nothing)
RING_TEST(nothing_is_fetched_if_hints_are_off, LATE_REPAIR "hinted_handoff_enabled: false\n",
          fetch_nothing)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(writes_after_the_hint_window_are_fetched),
        cmocka_unit_test(a_new_keyspace_is_fetched),
        cmocka_unit_test(dropped_hints_are_fetched),
        cmocka_unit_test(hints_yield_their_space_to_writes),
        cmocka_unit_test(only_copies_are_kept),
        cmocka_unit_test(hints_of_an_earlier_run_are_kept),
        cmocka_unit_test(hints_are_kept_without_automatic_repair),
        cmocka_unit_test(nothing_is_fetched_without_automatic_repair),
        cmocka_unit_test(nothing_is_fetched_if_hints_are_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
