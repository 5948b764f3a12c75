/* Replicas that do not have all their rows yet: after an outage, a lost disk or a ring change. */
#include <stdio.h>

#include "coordinator/holdings/holdings.h"
#include "coordinator/recovery/cleanup.h"
#include "coordinator/stream/stream.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum {
    OUTAGE_MS = 60000, /* the failure detector notices it */
    REPLAY_MS = 90000  /* longer than a full round of the batch log */
};

static void co_fn replay_a_batch_after_an_outage(small_ring *r)
{
    sim_member_crash(&r->members[2], SIM_HANG);
    check(small_ring_query(r, 0, CL_ALL,
                           "BEGIN BATCH INSERT INTO ks.t (k, c) VALUES (1, 0); "
                           "INSERT INTO ks.t (k, c) VALUES (2, 0); APPLY BATCH") ==
          ERR_WRITE_TIMEOUT);
    small_ring_sleep_ms(r, REPLAY_MS);
    check(small_ring_select(r, 0, CL_QUORUM, "SELECT k FROM ks.t") == 2);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, REPLAY_MS);
    for (unsigned i = 0; i < 2; i++) {
        check(small_ring_select(r, i, CL_ONE, "SELECT id FROM system.batches") == 0);
        sim_member_crash(&r->members[i], SIM_KILL);
    }
    check(small_ring_select(r, 2, CL_ONE, "SELECT k FROM ks.t") == 2);
}

static int withhold(coordinator *c, request *rq, const table *t, const void *on)
{
    (void)rq, (void)t;
    holdings_withhold(c, WITHHOLD_REPLACING, *(const bool *)on);
    return 0;
}

/* The coordinator takes the node for an ordinary replica, as it does if a replacement at the same
 * address starts before the failure detector has noticed anything. */
static void co_fn read_beside_a_replacement(small_ring *r)
{
    static const char *const reads[] = {"SELECT v FROM ks.t WHERE k = 1", "SELECT v FROM ks.t"};
    sim_member_crash(&r->members[2], SIM_KILL);
    small_ring_call(r, 1, withhold, &(bool){true});
    check(small_ring_query(r, 0, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (1, 0)") == 0);
    for (size_t i = 0; i < ARRAY_LEN(reads); i++)
        check(small_ring_query(r, 0, CL_QUORUM, reads[i]) < 0);
    small_ring_call(r, 1, withhold, &(bool){false});
    for (size_t i = 0; i < ARRAY_LEN(reads); i++)
        check(small_ring_select(r, 0, CL_QUORUM, reads[i]) == 1);
}

static void isolate_replacement(small_ring *r, bool cut)
{
    for (unsigned i = 0; i < 2; i++)
        sim_cut(r->members[i].host, r->members[2].host, cut);
}

typedef struct awaited_line {
    const char *text;
    bool is_logged;
} awaited_line;

/* Notes that the replacement has logged an awaited_line. */
static void note_line(void *arg, int64_t mono_us, const char *node, log_level level,
                      const char *text)
{
    awaited_line *line = arg;
    (void)mono_us, (void)level;
    line->is_logged |= strcmp(node, "n3") == 0 && strstr(text, line->text);
}

/* The replacement is cut off after it has seen a peer, and before it has the schema. */
static void co_fn replace_during_a_partition(small_ring *r)
{
    static awaited_line first_peer = {"is now UP"};
    sim_member *m = &r->members[2];
    sim_disk *empty = sim_node_copy_disk(r->members[3].host);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (1, 0)") == 0);
    sim_member_crash(m, SIM_KILL);
    sim_node_restore_disk(m->host, empty);
    sim_disk_free(empty);
    small_ring_sleep_ms(r, OUTAGE_MS);
    m->config->replace_address_first_boot = m->address;
    sim_log(r->sim, LOG_INFO, note_line, &first_peer);
    check(sim_member_start(m, 0) == ERR_TIMEOUT); /* it goes on starting */
    for (unsigned i = 0; !first_peer.is_logged; i++) {
        check(i < OUTAGE_MS);
        small_ring_sleep_ms(r, 1);
    }
    isolate_replacement(r, true);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(!m->serving && !m->failed);
    isolate_replacement(r, false);
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    for (unsigned i = 0; i < 2; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
    check(small_ring_select(r, 2, CL_ONE, "SELECT k FROM ks.t") == 1);
}

/* The second member has restarted, and knows the first only from its saved peer list, with the
 * schema version of an empty ring. It tells the replacement, which then reaches only the first. */
static void co_fn replace_with_outdated_gossip(small_ring *r)
{
    static awaited_line gossip_start = {"waiting for ring information"};
    sim_member *m = r->members;
    sim_disk *empty = sim_node_copy_disk(m[3].host);
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (1, 0)") == 0);
    for (unsigned i = 0; i < 3; i++)
        sim_member_crash(&m[i], SIM_KILL);
    sim_node_restore_disk(m[2].host, empty);
    sim_disk_free(empty);
    sim_cut(m[0].host, m[1].host, true);
    sim_cut(m[0].host, m[2].host, true);
    small_ring_start(r, 0);
    small_ring_start(r, 1);
    m[2].config->replace_address_first_boot = m[2].address;
    sim_log(r->sim, LOG_INFO, note_line, &gossip_start);
    check(sim_member_start(&m[2], 0) == ERR_TIMEOUT); /* it goes on starting */
    for (unsigned i = 0; !gossip_start.is_logged; i++) {
        check(i < 100 * OUTAGE_MS);
        env_sleep_us(sim_env(r->sim), 10);
    }
    sim_cut(m[1].host, m[2].host, true);
    sim_cut(m[0].host, m[2].host, false);
    small_ring_sleep_ms(r, OUTAGE_MS);
    sim_cut(m[1].host, m[2].host, false);
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    for (unsigned i = 0; i < 2; i++)
        sim_member_crash(&m[i], SIM_KILL);
    check(small_ring_select(r, 2, CL_ONE, "SELECT k FROM ks.t") == 1);
}

static int ranges_move(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t, (void)arg;
    ring *now = coordinator_ring(c, rq->env);
    bool moving = now->other != NULL;
    ring_unref(now);
    return moving;
}

static int co_fn clean_up(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    return cleanup_table(c, rq, &t->id);
}

static void co_fn await_moving(small_ring *r, bool moving)
{
    for (unsigned i = 0; small_ring_call(r, 0, ranges_move, NULL) != moving; i++) {
        check(i < 10000);
        small_ring_sleep_ms(r, 10);
    }
}

static void co_fn clean_up_during_a_join(small_ring *r)
{
    check(sim_member_start(&r->members[3], 0) == ERR_TIMEOUT); /* it goes on joining */
    await_moving(r, true);
    check(small_ring_call(r, 0, clean_up, NULL) == ERR_INVALID);
    await_moving(r, false);
    check(small_ring_call(r, 0, clean_up, NULL) == 0);
}

static void co_fn decommission(void *node)
{
    check(leaving_decommission(node, true, &(err_info){0}) == 0);
}

/* Streaming begins 5 s after the change. Some rows arrive after the index was built. */
static void co_fn create_an_index_during_a_stream(small_ring *r)
{
    enum { ROWS = 100, BYTES_PER_S = 512 };
    char insert[80];
    small_ring_start(r, 3);
    for (unsigned k = 0; k < ROWS; k++) {
        snprintf(insert, sizeof insert, "INSERT INTO ks.t (k, c, v) VALUES (%u, 0, 1)", k);
        check(small_ring_query(r, 0, CL_ALL, insert) == 0);
    }
    node *leaving = r->members[2].node;
    coordinator_limit_streams(leaving->coordinator, STREAM_LIMIT_ALL, BYTES_PER_S);
    sim_node_run(r->members[2].host, decommission, leaving);
    await_moving(r, true);
    small_ring_sleep_ms(r, 5500);
    check(small_ring_query(r, 0, CL_ONE, "CREATE INDEX ON ks.t (v)") == 0);
    await_moving(r, false);
    for (unsigned i = 0; i < 4; i++)
        check(i == 2 || small_ring_select(r, i, CL_ONE, "SELECT k FROM ks.t WHERE v = 1") == ROWS);
}

/* The first seed restarts, and waits for the second, which is down. */
static void co_fn skip_bootstrap_while_seeds_start(small_ring *r)
{
    for (unsigned i = 0; i < 3; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
    check(sim_member_start(&r->members[0], 0) == ERR_TIMEOUT);
    small_ring_sleep_ms(r, 500);
    r->members[3].config->auto_bootstrap = false;
    small_ring_start(r, 3);
    check(r->members[3].node->ring->n_endpoints == 4);
    check(small_ring_query(r, 3, CL_ONE, "DESCRIBE TABLE ks.t") == 0);
}

/* Returns the first error of writes at ANY that does not come from the coordinator's own disk. */
static int co_fn write_at_any(small_ring *r)
{
    char insert[64];
    int result = 0;
    for (unsigned k = 0; k < 100 && (result == 0 || result == ERR_OVERLOADED); k++) {
        snprintf(insert, sizeof insert, "INSERT INTO one.t (k) VALUES (%u)", k);
        result = small_ring_query(r, 0, CL_ANY, insert);
    }
    return result;
}

static void co_fn lose_the_only_replica(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE KEYSPACE one WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 1}") == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE one.t (k int PRIMARY KEY)") == 0);
    sim_member_crash(&r->members[2], SIM_HANG);
}

static void co_fn write_at_any_without_hints(small_ring *r)
{
    lose_the_only_replica(r);
    check(write_at_any(r) == ERR_WRITE_TIMEOUT);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(write_at_any(r) == ERR_UNAVAILABLE);
}

/* The hint stays in memory, and is delivered later. */
static void co_fn write_at_any_on_a_full_disk(small_ring *r)
{
    lose_the_only_replica(r);
    small_ring_sleep_ms(r, OUTAGE_MS);
    sim_node_disk_space(r->members[0].host, 0);
    check(write_at_any(r) == ERR_WRITE_FAILURE);
}

static void unavailable_means_that_nothing_was_written(void **state)
{
    (void)state;
    small_ring_run("hinted_handoff_enabled: false\n", write_at_any_without_hints);
    small_ring_run(NULL, write_at_any_on_a_full_disk);
}

static void a_node_without_bootstrap_waits_for_the_ring_and_the_schema(void **state)
{
    (void)state;
    small_ring_run(NULL, skip_bootstrap_while_seeds_start);
}

static void an_index_created_during_a_stream_has_the_streamed_rows(void **state)
{
    (void)state;
    small_ring_run(NULL, create_an_index_during_a_stream);
}

static void without_hints_a_batch_waits_for_its_last_replica(void **state)
{
    (void)state;
    small_ring_run("hinted_handoff_enabled: false\n", replay_a_batch_after_an_outage);
}

static void a_replica_without_its_data_takes_writes_but_no_reads(void **state)
{
    (void)state;
    small_ring_run(NULL, read_beside_a_replacement);
}

static void a_replacement_without_live_peers_waits_for_the_schema(void **state)
{
    (void)state;
    small_ring_run(NULL, replace_during_a_partition);
}

static void a_replacement_asks_a_member_for_its_schema(void **state)
{
    (void)state;
    small_ring_run("auto_repair: {enabled: false}\n", replace_with_outdated_gossip);
}

static void cleanup_is_refused_while_ranges_move(void **state)
{
    (void)state;
    small_ring_run(NULL, clean_up_during_a_join);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_hints_a_batch_waits_for_its_last_replica),
        cmocka_unit_test(a_replica_without_its_data_takes_writes_but_no_reads),
        cmocka_unit_test(a_replacement_without_live_peers_waits_for_the_schema),
        cmocka_unit_test(a_replacement_asks_a_member_for_its_schema),
        cmocka_unit_test(a_node_without_bootstrap_waits_for_the_ring_and_the_schema),
        cmocka_unit_test(unavailable_means_that_nothing_was_written),
        cmocka_unit_test(an_index_created_during_a_stream_has_the_streamed_rows),
        cmocka_unit_test(cleanup_is_refused_while_ranges_move)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
