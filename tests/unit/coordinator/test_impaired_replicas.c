/* Requests that meet an impaired replica at a particular moment. The workload impaired-node covers
 * every kind of request in general. */
#include "coordinator/paxos/turns.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

#define FIXED_ORDER "dynamic_snitch: false\nhinted_handoff_enabled: false\n"
enum { WORKERS = 2 }; /* each notices an impaired replica by itself */
enum { KEYS = 8, ROWS = 64, COUNTERS = 64, SLOW_DISK_FACTOR = 20000, PROMPT_US = 500000 };

static int co_fn query_key(small_ring *r, unsigned member, consistency cl, const char *format,
                           int key)
{
    char text[128];
    snprintf(text, sizeof text, format, key);
    return small_ring_query(r, member, cl, text);
}

/* ---- read repair ---- */

/* With so many keys, each of the other members is the second choice for some. */
static void co_fn write_to_first_member_only(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE ks.t WITH speculative_retry = 'NONE'") == 0);
    sim_member_stop(&r->members[1]);
    sim_member_stop(&r->members[2]);
    for (int k = 0; k < KEYS; k++)
        check(query_key(r, 0, CL_ONE, "INSERT INTO ks.t (k, c) VALUES (%d, 0)", k) == 0);
    small_ring_start(r, 1);
    small_ring_start(r, 2);
    small_ring_select(r, 0, CL_ALL, "SELECT * FROM ks.t WHERE k = -1");
}

static void co_fn repair_beside_slow_disk(small_ring *r)
{
    write_to_first_member_only(r);
    sim_node_slow(r->members[1].host, 1, SLOW_DISK_FACTOR);
    for (int k = 0; k < KEYS; k++) {
        const int64_t begun_us = env_mono_us(sim_env(r->sim));
        check(query_key(r, 0, CL_QUORUM, "SELECT * FROM ks.t WHERE k = %d", k) == 0);
        check(r->last.rows.n_rows == 1);
        check(env_mono_us(sim_env(r->sim)) - begun_us < PROMPT_US);
    }
    check(small_ring_select(r, 2, CL_ONE, "SELECT * FROM ks.t") == KEYS); /* a quorum has each */
}

/* Member 1 freezes while its digest is on the way. */
static void co_fn read_while_freezing(small_ring *r, int key)
{
    client c;
    char text[64];
    int id;
    err_info err;
    env *e = sim_env(r->sim);
    const native_params p = client_params(CL_QUORUM);
    snprintf(text, sizeof text, "SELECT * FROM ks.t WHERE k = %d", key);
    check(client_open(&c, e, r->members[0].address, 9042, PROMPT_US, &err) == 0);
    client_ask(&c, text, &p);
    small_ring_sleep_ms(r, 10);
    sim_node_pause(r->members[1].host, true);
    check(client_receive(&c, env_mono_us(e) + PROMPT_US, &id, &r->last, &err) == 0);
    check(r->last.opcode == OP_RESULT && r->last.rows.n_rows == 1);
    client_close(&c);
    sim_node_pause(r->members[1].host, false);
}

static void co_fn freeze_after_digest(small_ring *r)
{
    write_to_first_member_only(r);
    sim_link_get(r->members[1].host, r->members[0].host)->delay_us = 20000;
    for (int k = 0; k < KEYS; k++)
        read_while_freezing(r, k);
}

/* ---- scans ---- */

/* Nothing is written after the failure, so the scan itself must notice it. */
static void co_fn scan_after(small_ring *r, unsigned how)
{
    small_ring_start(r, 3);
    small_ring_select(r, 0, CL_ALL, "SELECT * FROM ks.t");
    for (int k = 0; k < ROWS; k++)
        check(query_key(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (%d, 0)", k) == 0);
    sim_member_crash(&r->members[3], how);
    for (unsigned i = 0; i < 4; i++) {
        check(small_ring_query(r, 0, i % 2 ? CL_ONE : CL_QUORUM, "SELECT * FROM ks.t") == 0);
        check(r->last.rows.n_rows == ROWS);
    }
}

static void co_fn scan_beside_killed_node(small_ring *r)
{
    scan_after(r, SIM_KILL);
}

static void co_fn scan_beside_silent_node(small_ring *r)
{
    scan_after(r, SIM_HANG);
}

/* Only the first reads may wait for the node, although no write shows that it is frozen. */
static void co_fn read_beside_frozen_nodes(small_ring *r)
{
    env *e = sim_env(r->sim);
    small_ring_start(r, 3);
    small_ring_select(r, 0, CL_ALL, "SELECT * FROM ks.t");
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE ks.t WITH speculative_retry = 'NONE'") == 0);
    for (unsigned frozen = 1; frozen < 4; frozen++) {
        small_ring_sleep_ms(r, 2000);
        sim_node_pause(r->members[frozen].host, true);
        unsigned delayed = 0;
        for (int k = 0; k < ROWS; k++) {
            const int64_t begun_us = env_mono_us(e);
            check(query_key(r, 0, CL_QUORUM, "SELECT * FROM ks.t WHERE k = %d", k) == 0);
            delayed += env_mono_us(e) - begun_us > PROMPT_US / 5;
        }
        check(delayed <= WORKERS);
        sim_node_pause(r->members[frozen].host, false);
    }
}

/* ---- counters ---- */

static void co_fn count_beside_frozen_node(small_ring *r)
{
    small_ring_start(r, 3);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE ks.c (k int PRIMARY KEY, n counter)") == 0);
    for (unsigned i = 0; i < 4; i++)
        small_ring_select(r, i, CL_ALL, "SELECT * FROM ks.c");
    small_ring_sleep_ms(r, 1000);
    sim_node_pause(r->members[3].host, true);
    for (int k = 0; k < COUNTERS; k++)
        check(query_key(r, 0, CL_QUORUM, "UPDATE ks.c SET n = n + 1 WHERE k = %d", k) == 0);
    check(small_ring_select(r, 0, CL_QUORUM, "SELECT cast(sum(n) AS int) FROM ks.c") == 1);
    check(small_ring_int(r, 0) == COUNTERS);
}

/* ---- Paxos ---- */

/* Returns once all workers of member 0 have waited long for member 2. */
static void co_fn freeze_noticeably(small_ring *r)
{
    sim_node_pause(r->members[2].host, true);
    for (int k = 0; k < 2 * KEYS; k++)
        check(query_key(r, 0, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (%d, 0)", k) == 0);
    small_ring_sleep_ms(r, 3000);
}

/* Member 0 misses a commit whose ballot is ahead of its clock. So it promises its own first ballot,
 * member 1 refuses it, and only member 2 could complete the quorum. */
static void co_fn retry_beside_frozen_node(small_ring *r)
{
    const char *update = "UPDATE ks.t SET v = %d WHERE k = 0 AND c = 0 IF v != -1";
    sim_node_skew(r->members[1].host, 50000000);
    sim_member_stop(&r->members[0]);
    check(query_key(r, 1, CL_QUORUM, update, 1) == 0);
    small_ring_start(r, 0);
    small_ring_select(r, 0, CL_ALL, "SELECT * FROM ks.t WHERE k = -1");
    freeze_noticeably(r);
    const int64_t begun_us = env_mono_us(sim_env(r->sim));
    check(query_key(r, 0, CL_QUORUM, update, 2) == 0);
    check(env_mono_us(sim_env(r->sim)) - begun_us < PROMPT_US / 10);
}

static int co_fn count_granted_turns(coordinator *c, request *rq, const table *t, const void *arg)
{
    int n = 0;
    (void)arg;
    for (uint32_t k = 0; k < 4 * KEYS; k++) {
        proposer x = {c,
                      rq,
                      t,
                      bytes_of(&k, sizeof k),
                      CL_SERIAL,
                      rq->deadline,
                      .begun_us = env_mono_us(rq->env)};
        turn_note_contention(&x);
        turn_await(&x);
        n += x.turn.held;
        proposer_done(&x);
    }
    return n;
}

static void co_fn take_turns_beside_frozen_node(small_ring *r)
{
    freeze_noticeably(r);
    check(small_ring_call(r, 0, count_granted_turns, NULL) == 4 * KEYS);
}

static void co_fn take_turns_beside_killed_node(small_ring *r)
{
    sim_member_crash(&r->members[2], SIM_KILL);
    check(small_ring_call(r, 0, count_granted_turns, NULL) == 4 * KEYS);
}

/* ---- a full node ---- */

static void co_fn search_through_full_node(small_ring *r)
{
    const char *search = "SELECT k FROM ks.v ORDER BY e ANN OF [1, 1] LIMIT 1";
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE TABLE ks.v (k int PRIMARY KEY, e vector<float, 2>)") == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE INDEX ON ks.v (e) USING 'sai'") == 0);
    small_ring_select(r, 0, CL_ALL, search);
    sim_node_disk_space(r->members[0].host, 0);
    while (small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (0, 0)") !=
           ERR_WRITE_FAILURE)
        small_ring_sleep_ms(r, 100);
    check(small_ring_query(r, 1, CL_QUORUM, "INSERT INTO ks.v (k, e) VALUES (0, [1, 1])") == 0);
    small_ring_sleep_ms(r, 20000);
    check(small_ring_select(r, 0, CL_ONE, search) == 1);
    sim_node_disk_space(r->members[0].host, UINT64_MAX);
    small_ring_sleep_ms(r, 20000);
    for (unsigned i = 0; i < 3; i++) {
        const ring *seen = r->members[i].node->ring;
        for (unsigned k = 0; k < seen->n_endpoints; k++)
            check(!seen->endpoints[k].refuses_writes);
    }
}

static void another_replica_takes_the_repair_of_a_slow_one(void **state)
{
    (void)state;
    small_ring_run(FIXED_ORDER, repair_beside_slow_disk);
}

static void a_replica_may_freeze_between_its_digest_and_its_data(void **state)
{
    (void)state;
    small_ring_run(FIXED_ORDER, freeze_after_digest);
}

static void a_scan_of_four_nodes_does_without_one(void **state)
{
    (void)state;
    small_ring_run(NULL, scan_beside_killed_node);
    small_ring_run(NULL, scan_beside_silent_node);
}

static void a_node_that_froze_unnoticed_leads_no_counter_update(void **state)
{
    (void)state;
    small_ring_run(NULL, count_beside_frozen_node);
}

static void a_refused_proposer_does_not_wait_for_a_frozen_node(void **state)
{
    (void)state;
    small_ring_run("hinted_handoff_enabled: false\n", retry_beside_frozen_node);
}

static void the_next_replica_stands_in_for_the_arbiter(void **state)
{
    (void)state;
    small_ring_run(NULL, take_turns_beside_frozen_node);
    small_ring_run(NULL, take_turns_beside_killed_node);
}

static void an_unanswered_read_shows_a_frozen_node(void **state)
{
    (void)state;
    small_ring_run(NULL, read_beside_frozen_nodes);
}

static void a_full_node_searches_other_replicas_until_it_has_space(void **state)
{
    (void)state;
    small_ring_run(NULL, search_through_full_node);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(another_replica_takes_the_repair_of_a_slow_one),
        cmocka_unit_test(a_replica_may_freeze_between_its_digest_and_its_data),
        cmocka_unit_test(a_scan_of_four_nodes_does_without_one),
        cmocka_unit_test(an_unanswered_read_shows_a_frozen_node),
        cmocka_unit_test(a_node_that_froze_unnoticed_leads_no_counter_update),
        cmocka_unit_test(a_refused_proposer_does_not_wait_for_a_frozen_node),
        cmocka_unit_test(the_next_replica_stands_in_for_the_arbiter),
        cmocka_unit_test(a_full_node_searches_other_replicas_until_it_has_space)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
