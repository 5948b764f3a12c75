/* A node whose commit log is torn fetches the lost writes, and reads little else. */
#include <stdio.h>

#include "coordinator/holdings/holdings.h"
#include "coordinator/repair/repair_round.h"
#include "tests/sim/disk_files.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

#define COMMITLOG "/var/ilion/commitlog"
#define LOST "the lost one"

enum { MEMBERS = 3, TORN = 2, OLD_ROWS = 3000, BATCH_ROWS = 50, QUIET_MS = 90000, HOUR_S = 3600 };

/* ---- the situation ---- */

static void co_fn flush_all(small_ring *r)
{
    for (unsigned i = 0; i < MEMBERS; i++)
        check(moving_call(r, i, moving_flush) == 0);
}

/* The rows are in SSTables, and every stream of the commit log has taken a write since. */
static void co_fn write_old_rows(small_ring *r, unsigned n)
{
    moving_create(r, MEMBERS);
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE m.t WITH gc_grace_seconds = 864000") == 0);
    for (unsigned k = 0; k < n;) {
        buf text = {0};
        buf_printf(&text, "BEGIN UNLOGGED BATCH ");
        for (const unsigned end = k + BATCH_ROWS; k < end; k++)
            buf_printf(&text, "INSERT INTO m.t (k, v) VALUES (%u, uuid_as_blob(uuid()));", k);
        buf_printf(&text, "APPLY BATCH%c", 0);
        check(small_ring_query(r, 0, CL_ALL, (const char *)text.p) == 0);
        buf_done(&text);
    }
    flush_all(r);
    small_ring_sleep_ms(r, QUIET_MS);
    moving_each(r, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (%u, 0)", 0, 4);
    small_ring_sleep_ms(r, 25000);
}

/* Its timestamp is long past, which must not matter. */
static void co_fn write_row_to_lose(small_ring *r, int key)
{
    char text[120];
    snprintf(text, sizeof text,
             "INSERT INTO m.t (k, v) VALUES (%d, textAsBlob('" LOST "')) USING TIMESTAMP 1", key);
    check(small_ring_query(r, 0, CL_ALL, text) == 0);
}

/* Kills the member, and erases its files of the commit log from this text on. */
static void tear_log(sim_member *m, bytes text)
{
    sim_member_crash(m, SIM_KILL);
    env *e = sim_node_env(m->host);
    sim_paths files = sim_find_files(m->host, COMMITLOG, "");
    unsigned found = 0;
    arena a;
    arena_init(&a, 4096);
    for (size_t i = 0; i < files.n; i++) {
        bytes all;
        check(env_read_file(e, files.p[i], SIZE_MAX / 2, &a, &all, NULL) == 0);
        uint8_t *at = all.n ? memmem(all.p, all.n, text.p, text.n) : NULL;
        if (at)
            memset(at, 0, (size_t)(all.p + all.n - at));
        found += at && env_write_file(e, files.p[i], all, NULL) == 0;
    }
    check(found);
    arena_done(&a);
    sim_paths_done(&files);
}

static bool owes(const small_ring *r, unsigned member)
{
    return r->members[member].node->coordinator->holdings->causes;
}

static void co_fn await_fetch(small_ring *r)
{
    for (unsigned i = 0; owes(r, TORN); i++) {
        check(i < 600);
        small_ring_sleep_ms(r, 100);
    }
}

/* ---- what is read ---- */

static void count_reads(small_ring *r, uint64_t counters[MEMBERS])
{
    for (unsigned i = 0; i < MEMBERS; i++)
        sim_node_count_bytes_read(r->members[i].host, "/m/t-", counters ? &counters[i] : NULL);
}

/* Counts the bytes that each member reads for the fetch, and then for a scan of the table. */
static void co_fn lose_one_row_of_many(small_ring *r)
{
    uint64_t fetching[MEMBERS] = {0}, scanning[MEMBERS] = {0};
    write_old_rows(r, OLD_ROWS);
    write_row_to_lose(r, -1);
    tear_log(&r->members[TORN], BYTES_LIT(LOST));
    count_reads(r, fetching);
    small_ring_start(r, TORN);
    await_fetch(r);
    count_reads(r, scanning);
    for (unsigned i = 0; i < MEMBERS; i++)
        check(moving_stored(r, i) == OLD_ROWS + 1 && 3 * fetching[i] < scanning[i]);
    count_reads(r, NULL);
}

typedef struct pull {
    int64_t age_s;
    repair_sums *sums;
} pull;

static int co_fn pull_recent(coordinator *c, request *rq, const table *unused, const void *arg)
{
    const pull *x = arg;
    const atomic_bool stop = false;
    schema *s = coordinator_schema(c, rq->env);
    ring *r = coordinator_ring(c, rq->env);
    const uint16_t other = (uint16_t)((r->local + 1) % MEMBERS);
    const repair_part part = {
        schema_table(s, "m", "t"), r, &other, 1, BYTES_EMPTY, .pull = true, .stop = &stop};
    (void)unused;
    int result =
        repair_recent(c, &part, env_now_us(rq->env) / 1000000 - x->age_s, x->sums, rq->err);
    ring_unref(r);
    schema_unref(s);
    return result;
}

static uint64_t co_fn count_compared(small_ring *r, int64_t age_s)
{
    repair_sums sums = {0};
    check(small_ring_call(r, TORN, pull_recent, &(pull){age_s, &sums}) == 0);
    return sums.entries;
}

static void co_fn compare_since_several_times(small_ring *r)
{
    write_old_rows(r, BATCH_ROWS);
    write_row_to_lose(r, -1);
    check(count_compared(r, 0) == 1);
    check(count_compared(r, HOUR_S) == BATCH_ROWS + 1);
    check(count_compared(r, -HOUR_S) == BATCH_ROWS + 1);
}

/* ---- what is fetched ---- */

/* The other replicas have flushed the row long before the node returns. */
static void co_fn lose_a_row_for_long(small_ring *r, int64_t skew_s)
{
    sim_node_skew(r->members[TORN].host, skew_s * 1000000);
    write_old_rows(r, BATCH_ROWS);
    write_row_to_lose(r, -1);
    tear_log(&r->members[TORN], BYTES_LIT(LOST));
    check(moving_call(r, 0, moving_flush) == 0 && moving_call(r, 1, moving_flush) == 0);
    small_ring_sleep_ms(r, 2 * QUIET_MS);
    small_ring_start(r, TORN);
    await_fetch(r);
    check(moving_stored(r, TORN) == BATCH_ROWS + 1);
}

static void co_fn return_late(small_ring *r)
{
    lose_a_row_for_long(r, 0);
}

static void co_fn return_late_with_a_fast_clock(small_ring *r)
{
    lose_a_row_for_long(r, HOUR_S);
}

/* The node cannot fetch the first loss before the second, because a replica is down. */
static void co_fn fail_twice(small_ring *r)
{
    write_old_rows(r, BATCH_ROWS);
    write_row_to_lose(r, -1);
    tear_log(&r->members[TORN], BYTES_LIT(LOST));
    check(moving_call(r, 0, moving_flush) == 0 && moving_call(r, 1, moving_flush) == 0);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_start(r, TORN);
    small_ring_sleep_ms(r, 2 * QUIET_MS);
    moving_each(r, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (%u, 0)", 0, 4);
    small_ring_sleep_ms(r, 25000);
    check(small_ring_query(r, 0, CL_QUORUM,
                           "INSERT INTO m.t (k, v) VALUES (-2, textAsBlob('the second'))") == 0);
    check(owes(r, TORN));
    tear_log(&r->members[TORN], BYTES_LIT("the second"));
    small_ring_start(r, TORN);
    small_ring_start(r, 1);
    await_fetch(r);
    check(moving_stored(r, TORN) == BATCH_ROWS + 2);
}

/* ---- beside a lost disk ---- */

static void co_fn lose_a_disk_too(small_ring *r)
{
    sim_member *wiped = &r->members[1];
    sim_disk *empty = sim_node_copy_disk(r->members[MEMBERS].host);
    sim_member_stop(wiped);
    wiped->config->node_name = "wiped";
    wiped->config->auto_replace = true;
    small_ring_start(r, 1);
    write_old_rows(r, BATCH_ROWS);
    write_row_to_lose(r, -1);
    tear_log(&r->members[TORN], BYTES_LIT(LOST));
    sim_member_crash(wiped, SIM_KILL);
    sim_node_restore_disk(wiped->host, empty);
    small_ring_start(r, TORN);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(owes(r, TORN));
    check(sim_member_start(wiped, 300000000) == 0);
    await_fetch(r);
    check(moving_stored(r, TORN) == BATCH_ROWS + 1 && moving_stored(r, 1) == BATCH_ROWS + 1);
    sim_disk_free(empty);
}

RING_TEST(the_fetch_reads_no_old_rows, NO_HINTS, lose_one_row_of_many)
RING_TEST(all_rows_are_compared_if_the_time_does_not_tell, NO_HINTS, compare_since_several_times)
RING_TEST(a_flushed_row_is_fetched, NO_HINTS, return_late)
RING_TEST(also_if_the_clocks_differ, NO_HINTS, return_late_with_a_fast_clock)
RING_TEST(the_losses_of_two_failures_are_fetched, NO_HINTS, fail_twice)
RING_TEST(a_torn_log_does_not_keep_a_node_from_replacing_itself, NO_HINTS, lose_a_disk_too)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_fetch_reads_no_old_rows),
        cmocka_unit_test(all_rows_are_compared_if_the_time_does_not_tell),
        cmocka_unit_test(a_flushed_row_is_fetched),
        cmocka_unit_test(also_if_the_clocks_differ),
        cmocka_unit_test(the_losses_of_two_failures_are_fetched),
        cmocka_unit_test(a_torn_log_does_not_keep_a_node_from_replacing_itself),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
