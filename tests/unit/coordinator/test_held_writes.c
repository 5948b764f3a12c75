/* Writes that a replica delays: its flushes or compactions are behind, or a lock is taken. */
#include "coordinator/internal.h"
#include "coordinator/replicas/key_lock.h"
#include "storage/flush/pressure.h"
#include "storage/table/table.h"
#include "storage/write.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SLOW = 2, PAUSE_US = 1600000 };

static int co_fn set_pause(coordinator *c, request *rq, const table *t, const void *pause_us)
{
    (void)rq;
    (void)t;
    gate_slow_down(c->storage, *(const int *)pause_us);
    return 0;
}

static void co_fn truncate_behind_a_held_write(small_ring *r)
{
    small_ring_call(r, SLOW, set_pause, &(int){PAUSE_US});
    check(small_ring_query(r, 0, CL_QUORUM, "INSERT INTO ks.t (k, c, v) VALUES (1, 1, 1)") == 0);
    small_ring_sleep_ms(r, 50);
    small_ring_call(r, SLOW, set_pause, &(int){0});
    check(small_ring_query(r, 0, CL_ALL, "TRUNCATE ks.t") == 0);
    small_ring_sleep_ms(r, 2 * PAUSE_US / 1000);
    check(small_ring_select(r, 0, CL_ALL, "SELECT v FROM ks.t") == 0);
}

static void a_held_write_does_not_outlive_a_truncation(void **state)
{
    (void)state;
    small_ring_run(NULL, truncate_behind_a_held_write);
}

static key_hold *view_lock;

static int co_fn lock_partition(coordinator *c, request *rq, const table *t, const void *key)
{
    uint64_t hash = key_lock_hash(&t->id, bytes_of(key, sizeof(int32_t)));
    return key_lock_take(c->view_locks, rq->env, hash, rq->deadline, &view_lock);
}

static void co_fn unlock_later(void *arg)
{
    env_sleep_us(arg, PAUSE_US / 2);
    key_lock_give(arg, view_lock);
}

static int co_fn begin_unlocking(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)c;
    (void)t;
    (void)arg;
    env_spawn(rq->env, unlock_later, rq->env);
    return 0;
}

static void co_fn truncate_behind_a_view_lock(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE MATERIALIZED VIEW ks.by_c AS SELECT * FROM ks.t WHERE "
                           "k IS NOT NULL AND c IS NOT NULL PRIMARY KEY (c, k)") == 0);
    small_ring_sleep_ms(r, 10000);
    check(small_ring_call(r, SLOW, lock_partition, "\0\0\0\1") == 0);
    check(small_ring_query(r, 0, CL_QUORUM, "INSERT INTO ks.t (k, c, v) VALUES (1, 1, 1)") == 0);
    small_ring_sleep_ms(r, 50);
    small_ring_call(r, SLOW, begin_unlocking, NULL);
    check(small_ring_query(r, 0, CL_ALL, "TRUNCATE ks.t") == 0);
    small_ring_sleep_ms(r, PAUSE_US / 1000);
    check(small_ring_select(r, 0, CL_ALL, "SELECT v FROM ks.t") == 0);
    check(small_ring_select(r, 0, CL_ALL, "SELECT v FROM ks.by_c") == 0);
}

static void a_write_behind_a_view_lock_does_not_outlive_a_truncation(void **state)
{
    (void)state;
    small_ring_run(NULL, truncate_behind_a_view_lock);
}

enum { FLOOD = 2000 };

static int co_fn count_held(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t;
    (void)arg;
    gate_slow_down(c->storage, 50 * PAUSE_US);
    return (int)gate_held(c->storage, rq->env);
}

static void co_fn flood_a_slow_coordinator(small_ring *r)
{
    for (int i = 0; i < FLOOD; i++) {
        autofree char *text = xprintf("INSERT INTO ks.t (k, c, v) VALUES (1, %d, 1)", i);
        check(small_ring_call(r, SLOW, count_held, NULL) < FLOOD / 2);
        check(small_ring_query(r, SLOW, CL_QUORUM, text) == 0);
    }
    check(small_ring_call(r, SLOW, count_held, NULL) > FLOOD / 10);
    small_ring_call(r, SLOW, set_pause, &(int){0});
    small_ring_sleep_ms(r, 200 * PAUSE_US / 1000);
    check(small_ring_select(r, SLOW, CL_ONE, "SELECT v FROM ks.t WHERE k = 1") == FLOOD);
}

static void a_slow_coordinator_stores_hints_for_itself(void **state)
{
    (void)state;
    small_ring_run(NULL, flood_a_slow_coordinator);
}

static int co_fn slow_table(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)rq;
    (void)arg;
    gate_slow_table(table_get(c->storage, &t->id), 2 * PAUSE_US);
    gate_slow_down(c->storage, 0);
    return 0;
}

static void co_fn write_beside_a_backlog(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE ks.other (k int PRIMARY KEY)") == 0);
    small_ring_sleep_ms(r, 3000);
    small_ring_call(r, SLOW, slow_table, NULL);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.other (k) VALUES (1)") == 0);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (1, 1)") ==
          ERR_WRITE_TIMEOUT);
}

static void a_backlog_delays_only_its_table(void **state)
{
    (void)state;
    small_ring_run(NULL, write_beside_a_backlog);
}

static void co_fn refuse_second_write(void *arg)
{
    storage *s = arg;
    gate_slow_down(s, 2 * PAUSE_US);
    env_sleep_us(s->env, INT64_C(3) * PAUSE_US);
    writers_refuse(s, true);
    gate_slow_down(s, 0);
    env_sleep_us(s->env, INT64_C(2) * PAUSE_US);
    writers_refuse(s, false);
}

static int co_fn begin_refusing(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t;
    (void)arg;
    env_spawn(rq->env, refuse_second_write, c->storage);
    return 0;
}

/* The only replica applies the write so late that its change is logged again, and refuses that. */
static void co_fn refuse_a_late_change(small_ring *r)
{
    unsigned timeouts = 0;
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE one WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 1}") == 0);
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE TABLE one.t (k int PRIMARY KEY) WITH cdc = {'enabled': true}") ==
          0);
    for (int k = 0; k < 30; k++) {
        autofree char *text = xprintf("INSERT INTO one.t (k) VALUES (%d)", k);
        small_ring_call(r, SLOW, begin_refusing, NULL);
        const int code = small_ring_query(r, SLOW, CL_ONE, text);
        check(code == 0 || code == ERR_WRITE_TIMEOUT);
        timeouts += code < 0;
        small_ring_sleep_ms(r, 6 * PAUSE_US / 1000);
    }
    check(timeouts > 0);
}

static void an_applied_write_is_not_reported_as_refused(void **state)
{
    (void)state;
    small_ring_run(NULL, refuse_a_late_change);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_backlog_delays_only_its_table),
        cmocka_unit_test(an_applied_write_is_not_reported_as_refused),
        cmocka_unit_test(a_slow_coordinator_stores_hints_for_itself),
        cmocka_unit_test(a_held_write_does_not_outlive_a_truncation),
        cmocka_unit_test(a_write_behind_a_view_lock_does_not_outlive_a_truncation)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
