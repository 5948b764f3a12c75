/* Counter updates whose leader runs out of disk space. Drivers repeat a request after Overloaded,
 * so that error must mean that nothing was counted. */
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

#define RESERVE "disk_reserve: 1GiB\n"
enum { INSIDE_RESERVE_BYTES = 768 << 20, UPDATES = 600, KEYS = 8 };

typedef struct outcomes {
    int succeeded, unknown;
} outcomes;

static void co_fn create_counters(small_ring *r, unsigned replicas)
{
    char keyspace[128];
    snprintf(keyspace, sizeof keyspace,
             "CREATE KEYSPACE c WITH replication = "
             "{'class': 'SimpleStrategy', 'replication_factor': %u}",
             replicas);
    check(small_ring_query(r, 0, CL_ONE, keyspace) == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE c.t (k int PRIMARY KEY, n counter)") == 0);
    check(small_ring_select(r, 0, CL_ALL, "SELECT * FROM c.t") == 0);
}

/* Increments the keys below n_keys in one batch, with member 0 as the coordinator. */
static void co_fn increment(small_ring *r, unsigned n_keys, outcomes *o)
{
    buf text = {0};
    buf_printf(&text, "BEGIN COUNTER BATCH ");
    for (unsigned k = 0; k < n_keys; k++)
        buf_printf(&text, "UPDATE c.t SET n = n + 1 WHERE k = %u; ", k);
    buf_printf(&text, "APPLY BATCH%c", 0);
    const int code = small_ring_query(r, 0, CL_ONE, (const char *)text.p);
    o->succeeded += code == 0;
    o->unknown += code == ERR_WRITE_TIMEOUT || code == ERR_WRITE_FAILURE;
    buf_done(&text);
}

static void co_fn check_counts(small_ring *r, unsigned n_keys, const outcomes *o)
{
    check(small_ring_select(r, 0, CL_ALL, "SELECT cast(n AS int) FROM c.t") == n_keys);
    for (unsigned i = 0; i < n_keys; i++) {
        check(small_ring_int(r, i) >= o->succeeded);
        check(small_ring_int(r, i) <= o->succeeded + o->unknown);
    }
}

/* The updates go on while member 0 notices the shortage, looks for garbage and gives up. */
static outcomes co_fn count_into_the_reserve(small_ring *r, unsigned replicas, unsigned n_keys)
{
    outcomes o = {0};
    create_counters(r, replicas);
    increment(r, n_keys, &o);
    sim_node_disk_space(r->members[0].host, INSIDE_RESERVE_BYTES);
    for (unsigned i = 1; i < UPDATES; i++) {
        increment(r, n_keys, &o);
        small_ring_sleep_ms(r, 20);
    }
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (0, 0)") ==
          ERR_WRITE_FAILURE);
    sim_node_disk_space(r->members[0].host, UINT64_MAX);
    check_counts(r, n_keys, &o);
    return o;
}

static void co_fn count_with_other_replicas(small_ring *r)
{
    check(count_into_the_reserve(r, 3, 1).succeeded == UPDATES);
}

static void co_fn count_without_other_replicas(small_ring *r)
{
    check(count_into_the_reserve(r, 1, KEYS).succeeded < UPDATES);
}

/* The commit log takes the record, and then cannot write it to its file. Each worker has a stream
 * of its own, so these members have only one. */
static void co_fn count_into_a_full_log(small_ring *r)
{
    outcomes o = {0};
    for (unsigned i = 0; i < 3; i++)
        small_ring_start(r, i);
    create_counters(r, 3);
    increment(r, 1, &o);
    sim_node_fault(r->members[0].host, SIM_ENOSPC, SIM_APPEND, "commitlog", 1, -1);
    for (unsigned i = 0; i < 3; i++)
        increment(r, 1, &o);
    sim_node_heal(r->members[0].host);
    check_counts(r, 1, &o);
    check(o.unknown == 1 && o.succeeded == 3);
}

static void another_replica_leads_from_the_first_refusal_on(void **state)
{
    (void)state;
    small_ring_run(RESERVE, count_with_other_replicas);
}

static void a_partly_applied_batch_is_not_reported_as_refused(void **state)
{
    (void)state;
    small_ring_run(RESERVE, count_without_other_replicas);
}

static void only_a_logged_increment_has_an_unknown_outcome(void **state)
{
    (void)state;
    small_ring_run_unstarted((sim_cluster_options){.n = 3, .num_tokens = 4, .workers = 1},
                             count_into_a_full_log);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(another_replica_leads_from_the_first_refusal_on),
        cmocka_unit_test(a_partly_applied_batch_is_not_reported_as_refused),
        cmocka_unit_test(only_a_logged_increment_has_an_unknown_outcome)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
