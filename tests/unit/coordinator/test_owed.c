/* Owed ranges: after a missed removal, a forced one, and a replacement without its sources. */
#include <stdio.h>

#include "coordinator/holdings/holdings.h"
#include "coordinator/replicas/acceptor.h"
#include "coordinator/stream/stream.h"
#include "model/paxos.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { ROWS = 40, OUTAGE_MS = 40000, POLL_MS = 50, PATIENCE_MS = 120000 };

#define NO_HINTS "hinted_handoff_enabled: false\n"
#define AWAIT(r, condition)                                                                        \
    for (unsigned waited_ms = 0; !(condition); waited_ms += POLL_MS) {                             \
        check(waited_ms < PATIENCE_MS);                                                            \
        small_ring_sleep_ms(r, POLL_MS);                                                           \
    }

static void co_fn run(small_ring *r, unsigned member, consistency cl, const char *text)
{
    check(small_ring_query(r, member, cl, text) == 0);
}

static void co_fn insert_rows(small_ring *r, consistency cl)
{
    char text[80];
    for (unsigned k = 0; k < ROWS; k++) {
        snprintf(text, sizeof text, "INSERT INTO ks.t (k, c, v) VALUES (%u, 0, 1)", k);
        run(r, 0, cl, text);
    }
}

static bool owes(const small_ring *r, unsigned member)
{
    return holdings_refuse_any(r->members[member].node->coordinator);
}

static const ring *ring_at(const small_ring *r, unsigned member)
{
    return r->members[member].node->ring;
}

static const endpoint *seen_by(const small_ring *r, unsigned observer, unsigned member)
{
    return ring_host(ring_at(r, observer), &r->members[member].node->host_id);
}

static void co_fn take_down(small_ring *r, unsigned member)
{
    sim_member_crash(&r->members[member], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

/* Whether the member has all rows by itself. */
static void co_fn check_alone(small_ring *r, unsigned member)
{
    for (unsigned i = 0; i < 4; i++)
        if (i != member && sim_member_serves(&r->members[i]))
            sim_member_crash(&r->members[i], SIM_KILL);
    check(small_ring_select(r, member, CL_ONE, "SELECT k FROM ks.t") == ROWS);
}

/* ---- reads ---- */

static int co_fn owe(coordinator *c, request *rq, const holding *x)
{
    record_add(&c->holdings->record, holdings_of(c, "ks"), x);
    holdings_changed(c);
    return holdings_save(c, rq->err);
}

static int co_fn owe_keyspace(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t, (void)arg;
    return owe(
        c, rq,
        &(holding){RANGE_INCOMPLETE, .causes = CAUSE_SOURCES_DOWN, .ranges = KEY_RANGES_ALL});
}

static int co_fn names_peer(coordinator *c, request *rq, const table *t, const void *address)
{
    (void)t;
    const char *text = holdings_describe_owed(c, rq->arena);
    return text && strstr(text, address);
}

static int co_fn send_all(coordinator *c, request *rq, const table *t, const void *peer)
{
    return stream_check_sending(c, rq, peer, &t->id, (key_ranges){&KEY_RANGE_ALL, 1});
}

static void co_fn read_around_a_debt(small_ring *r)
{
    static const char *const reads[] = {"SELECT v FROM ks.t WHERE k = 1",
                                        "SELECT v FROM ks.t LIMIT 1",
                                        "SELECT k FROM ks.t WHERE v = 1 LIMIT 1",
                                        "SELECT k FROM ks.e ORDER BY e ANN OF [1, 1] LIMIT 1"};
    run(r, 0, CL_ONE, "CREATE INDEX ON ks.t (v)");
    run(r, 0, CL_ONE, "CREATE TABLE ks.n (k int PRIMARY KEY, n counter)");
    run(r, 0, CL_ONE, "CREATE TABLE ks.e (k int PRIMARY KEY, e vector<float, 2>)");
    run(r, 0, CL_ONE, "CREATE CUSTOM INDEX ON ks.e (e) USING 'StorageAttachedIndex'");
    small_ring_sleep_ms(r, 5000);
    take_down(r, 2);
    insert_rows(r, CL_QUORUM);
    run(r, 0, CL_QUORUM, "INSERT INTO ks.e (k, e) VALUES (1, [1, 2])");
    take_down(r, 1);
    small_ring_start(r, 2);
    check(small_ring_call(r, 2, owe_keyspace, NULL) == 0);
    sim_member_crash(&r->members[2], SIM_LOSE_UNSYNCED);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(owes(r, 2) && seen_by(r, 0, 2)->is_owed);
    check(small_ring_call(r, 2, names_peer, r->members[1].address));
    for (size_t i = 0; i < ARRAY_LEN(reads); i++) {
        run(r, 2, CL_ONE, reads[i]);
        check(r->last.rows.n_rows == 1);
        check(small_ring_query(r, 0, CL_QUORUM, reads[i]) < 0);
    }
    check(small_ring_query(r, 0, CL_QUORUM, "DELETE FROM ks.t WHERE k = -1 AND c = 0 IF EXISTS") <
          0);
    run(r, 2, CL_QUORUM, "UPDATE ks.n SET n = n + 1 WHERE k = 1");
    check(small_ring_call(r, 2, send_all, r->members[0].address) == ERR_BOOTSTRAPPING);
    check(small_ring_call(r, 2, send_all, r->members[1].address) == 0);
    small_ring_start(r, 1);
    AWAIT(r, !owes(r, 2) && !seen_by(r, 0, 2)->is_owed);
    check_alone(r, 2);
    check(small_ring_select(r, 2, CL_ONE, "SELECT k FROM ks.t WHERE v = 1") == ROWS);
    sim_member_crash(&r->members[2], SIM_LOSE_UNSYNCED);
    small_ring_start(r, 2);
    check(!owes(r, 2));
}

static int co_fn owe_rows(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    return owe(
        c, rq,
        &(holding){RANGE_INCOMPLETE, PART_ROWS, t->id, CAUSE_CORRUPTION, .ranges = KEY_RANGES_ALL});
}

/* The condition needs a quorum's rows, so it fails, but it must not take the missing row for
 * absent. */
static void co_fn owe_on_two_nodes(small_ring *r)
{
    take_down(r, 2);
    insert_rows(r, CL_QUORUM);
    take_down(r, 1);
    small_ring_start(r, 2);
    for (unsigned i = 0; i <= 2; i += 2)
        check(small_ring_call(r, i, owe_rows, NULL) == 0);
    check(
        small_ring_query(r, 2, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (1, 0) IF NOT EXISTS") ==
        ERR_READ_FAILURE);
    sim_member_stop(&r->members[0]);
    small_ring_start(r, 0);
    small_ring_start(r, 1);
    AWAIT(r, !owes(r, 0) && !owes(r, 2));
    check_alone(r, 2);
}

/* A scan merges neighboring ranges for as long as one replica has them all. */
static void co_fn scan_around_a_debt(small_ring *r)
{
    small_ring_start(r, 3);
    small_ring_sleep_ms(r, 5000);
    insert_rows(r, CL_ALL);
    take_down(r, 1);
    check(small_ring_call(r, 2, owe_rows, NULL) == 0);
    small_ring_sleep_ms(r, 5000);
    check(owes(r, 2));
    for (unsigned i = 0; i < 4; i++)
        check(i == 1 || (small_ring_query(r, i, CL_ONE, "SELECT k FROM ks.t") == 0 &&
                         r->last.rows.n_rows == ROWS));
}

/* ---- removals ---- */

static char dead_host[UUID_TEXT];
static bool removed;

static void co_fn remove_dead(void *node)
{
    check(leaving_remove(node, dead_host, &(err_info){0}) == 0);
    removed = true;
}

static void co_fn begin_removal(small_ring *r)
{
    removed = false;
    sim_node_run(r->members[0].host, remove_dead, r->members[0].node);
    AWAIT(r, ring_at(r, 2)->other);
}

static void co_fn lose_a_fourth_node(small_ring *r)
{
    small_ring_start(r, 3);
    small_ring_sleep_ms(r, 5000);
    insert_rows(r, CL_ALL);
    uuid_format(r->members[3].node->host_id, dead_host);
    take_down(r, 3);
}

/* Accepts an empty proposal for every partition of which the node is a replica. */
static int co_fn accept_proposals(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    unsigned accepted = 0;
    for (uint32_t k = 0; k < ROWS; k++) {
        uint8_t key[4];
        buf body = {0}, reply = {0};
        put_be32(key, k);
        uuid ballot = ballot_make(env_now_us(rq->env), false, k);
        paxos_body b = {.table = t->id,
                        .key = bytes_of(key, sizeof key),
                        .proposal =
                            proposal_after(&(proposal){0}, ballot, ballot, BYTES_LIT("\0"))};
        paxos_body_encode(&b, &body);
        accepted +=
            paxos_handle(c, rq, &(message){NULL, VERB_PAXOS_PROPOSE, buf_view(&body)}, &reply) == 0;
        buf_done(&body);
        buf_done(&reply);
    }
    return (int)accepted;
}

static void co_fn miss_a_removal(small_ring *r)
{
    lose_a_fourth_node(r);
    begin_removal(r);
    small_ring_sleep_ms(r, 1000); /* it has acknowledged the first step, and not streamed yet */
    sim_member_crash(&r->members[2], SIM_KILL);
    check(small_ring_call(r, 0, accept_proposals, NULL) > 0);
    AWAIT(r, ring_at(r, 0)->change.step >= STEP_SWITCHED);
    check(ring_at(r, 0)->change.n_absent == 2);
}

static void co_fn return_to_open_proposals(small_ring *r)
{
    miss_a_removal(r);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, 15000); /* well before repair stops waiting for the proposals */
    check(removed && !owes(r, 2));
    check_alone(r, 2);
}

static void co_fn return_without_a_source(small_ring *r)
{
    miss_a_removal(r);
    sim_member_crash(&r->members[1], SIM_KILL);
    small_ring_start(r, 2);
    AWAIT(r, ring_at(r, 2)->change.step >= STEP_SWITCHED);
    for (unsigned i = 0; i < 20; i++)
        check(small_ring_query(r, 2, CL_ONE, "SELECT k FROM ks.t") < 0 ||
              r->last.rows.n_rows == ROWS);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(owes(r, 2) && seen_by(r, 0, 2)->alive);
    small_ring_start(r, 1);
    AWAIT(r, removed && !owes(r, 2));
    check_alone(r, 2);
}

static void co_fn force_removal(void *node)
{
    check(leaving_force_removal(node, &(err_info){0}) == 0);
}

static void limit_streams(small_ring *r, uint64_t bytes_per_s)
{
    for (unsigned i = 0; i < 3; i++)
        coordinator_limit_streams(r->members[i].node->coordinator, STREAM_LIMIT_ALL, bytes_per_s);
}

static void co_fn force_a_slow_removal(small_ring *r)
{
    lose_a_fourth_node(r);
    limit_streams(r, 16);
    begin_removal(r);
    small_ring_sleep_ms(r, 8000);
    check(!removed);
    sim_node_run(r->members[0].host, force_removal, r->members[0].node);
    AWAIT(r, removed);
    limit_streams(r, 0);
    AWAIT(r, !owes(r, 2));
    check_alone(r, 2);
}

/* ---- replacements ---- */

/* Only the replaced node and the one that is down have the rows. */
static void co_fn replace_without_a_source(small_ring *r)
{
    sim_member *m = &r->members[2];
    sim_disk *empty = sim_node_copy_disk(r->members[3].host);
    take_down(r, 1);
    insert_rows(r, CL_QUORUM);
    sim_member_crash(&r->members[0], SIM_KILL);
    small_ring_start(r, 1);
    take_down(r, 2);
    sim_node_restore_disk(m->host, empty);
    sim_disk_free(empty);
    m->config->replace_address_first_boot = m->address;
    m->config->seeds.p = (const char *[]){r->members[1].address};
    m->config->seeds.n = 1;
    check(sim_member_start(m, PATIENCE_MS * 1000LL) == 0);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(small_ring_query(r, 2, CL_QUORUM, "SELECT k FROM ks.t") < 0);
    small_ring_start(r, 0);
    AWAIT(r, !owes(r, 2));
    check_alone(r, 2);
}

#define TEST(name, story)                                                                          \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run(NO_HINTS, story);                                                           \
    }

TEST(owed_ranges_are_read_elsewhere_until_enough_sources_are_up, read_around_a_debt)
TEST(a_scan_does_not_depend_on_a_replica_that_owes, scan_around_a_debt)
TEST(two_nodes_that_owe_a_range_do_not_wait_for_each_other, owe_on_two_nodes)
TEST(a_node_that_missed_a_removal_votes_before_it_has_the_rows, return_to_open_proposals)
TEST(a_node_that_missed_a_removal_is_up_while_it_waits_for_sources, return_without_a_source)
TEST(the_receivers_of_a_forced_removal_fetch_their_ranges, force_a_slow_removal)
TEST(a_replacement_owes_the_ranges_whose_sources_were_down, replace_without_a_source)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(owed_ranges_are_read_elsewhere_until_enough_sources_are_up),
        cmocka_unit_test(a_scan_does_not_depend_on_a_replica_that_owes),
        cmocka_unit_test(two_nodes_that_owe_a_range_do_not_wait_for_each_other),
        cmocka_unit_test(a_node_that_missed_a_removal_votes_before_it_has_the_rows),
        cmocka_unit_test(a_node_that_missed_a_removal_is_up_while_it_waits_for_sources),
        cmocka_unit_test(the_receivers_of_a_forced_removal_fetch_their_ranges),
        cmocka_unit_test(a_replacement_owes_the_ranges_whose_sources_were_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
