/* Ring changes that need nodes which are down: which of them go on, what the others say that they
 * wait for, and that the operator can end the wait. */
#include <stdio.h>

#include "coordinator/cluster/leases.h"
#include "coordinator/stream/stream.h"
#include "server/membership/leaving.h"
#include "tests/unit/coordinator/ring_events.h"
#include "tests/unit/test_main.h"

enum { POLL_MS = 500, PATIENCE_MS = 10 * OUTAGE_MS, LISTED_MS = 8000 };

/* ---- what nodetool operations lists ---- */

static char listed[2048];

static bool append_status(const lease *l, void *arg)
{
    const size_t n = strlen(listed);
    (void)arg;
    snprintf(listed + n, sizeof listed - n, "%s\n", l->status);
    return false;
}

static int list_statuses(node *n, err_info *err)
{
    (void)err;
    listed[0] = 0;
    leases_find(n->coordinator, n->home, append_status, NULL, NULL);
    return 0;
}

/* Whether the statuses on the first member contain the text. */
static bool co_fn lists(small_ring *r, const char *text)
{
    moving_call(r, 0, list_statuses);
    return strstr(listed, text);
}

static bool co_fn lists_wait(small_ring *r, unsigned member, const char *keyspace)
{
    return lists(r, r->members[member].address) && lists(r, keyspace);
}

static void co_fn await_listed_wait(small_ring *r, unsigned member, const char *keyspace)
{
    for (unsigned ms = 0; !lists_wait(r, member, keyspace); ms += POLL_MS) {
        check(ms < PATIENCE_MS);
        small_ring_sleep_ms(r, POLL_MS);
    }
}

/* ---- members ---- */

static void co_fn start_first(small_ring *r, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        small_ring_start(r, i);
}

static void co_fn launch(small_ring *r, unsigned member)
{
    check(sim_member_start(&r->members[member], 0) == ERR_TIMEOUT);
}

static void co_fn await_serving(small_ring *r, unsigned member)
{
    for (unsigned ms = 0; !sim_member_serves(&r->members[member]); ms += POLL_MS) {
        check(ms < PATIENCE_MS);
        small_ring_sleep_ms(r, POLL_MS);
    }
}

static const ring *ring_of(const small_ring *r, unsigned member)
{
    return r->members[member].process->ring;
}

static void co_fn check_healthy(small_ring *r, unsigned n_nodes)
{
    small_ring_sleep_ms(r, OUTAGE_MS);
    const ring *now = ring_of(r, 0);
    check(now->n_endpoints == n_nodes);
    for (const endpoint *e = now->endpoints; e < now->endpoints + n_nodes; e++)
        check(e->alive && e->placed && !endpoint_may_lack_rows(e));
    check(!lists(r, "\n"));
}

/* ---- replacements ---- */

enum { FIRST_DEAD = 4, SECOND_DEAD, FIRST_NEW, SECOND_NEW, NODES = FIRST_NEW };

static void co_fn launch_replacement(small_ring *r, unsigned member, unsigned dead)
{
    r->members[member].config->replace_address_first_boot = r->members[dead].address;
    launch(r, member);
}

/* Returns whether the status has named the other dead node. It never names the replaced one. */
static bool co_fn watch_replacement(small_ring *r, unsigned member, unsigned dead, unsigned other)
{
    bool has_named = false;
    for (unsigned ms = 0; !sim_member_serves(&r->members[member]); ms += POLL_MS) {
        check(ms < PATIENCE_MS && !lists(r, r->members[dead].address));
        has_named |= lists_wait(r, other, "keyspace m");
        small_ring_sleep_ms(r, POLL_MS);
    }
    return has_named;
}

static void co_fn lose_two_nodes(small_ring *r)
{
    start_first(r, NODES);
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    sim_member_crash(&r->members[FIRST_DEAD], SIM_KILL);
    take_down(r, SECOND_DEAD);
}

static void co_fn check_replaced(small_ring *r)
{
    unsigned stored = 0;
    check_healthy(r, NODES);
    for (unsigned i = 0; i <= SECOND_NEW; i++)
        stored += sim_member_serves(&r->members[i]) ? moving_stored(r, i) : 0;
    check(stored == 3 * ROWS && moving_count(r, 0, CL_ALL) == ROWS);
}

static void co_fn replace_in_turn(small_ring *r)
{
    lose_two_nodes(r);
    launch_replacement(r, FIRST_NEW, FIRST_DEAD);
    check(watch_replacement(r, FIRST_NEW, FIRST_DEAD, SECOND_DEAD));
    launch_replacement(r, SECOND_NEW, SECOND_DEAD);
    watch_replacement(r, SECOND_NEW, SECOND_DEAD, FIRST_DEAD);
    check_replaced(r);
}

static void co_fn replace_together(small_ring *r)
{
    lose_two_nodes(r);
    launch_replacement(r, FIRST_NEW, FIRST_DEAD);
    launch_replacement(r, SECOND_NEW, SECOND_DEAD);
    await_serving(r, FIRST_NEW);
    await_serving(r, SECOND_NEW);
    check_replaced(r);
}

static void co_fn replace_at_old_and_new_address(small_ring *r)
{
    sim_disk *empty = sim_node_copy_disk(r->members[SECOND_DEAD].host);
    lose_two_nodes(r);
    sim_node_restore_disk(r->members[SECOND_DEAD].host, empty);
    sim_disk_free(empty);
    launch_replacement(r, FIRST_NEW, FIRST_DEAD);
    launch_replacement(r, SECOND_DEAD, SECOND_DEAD);
    await_serving(r, FIRST_NEW);
    await_serving(r, SECOND_DEAD);
    check_replaced(r);
}

/* Returns how many rows cannot be read at QUORUM. No read may miss its row. */
static unsigned co_fn count_unreadable(small_ring *r)
{
    char text[64];
    unsigned n = 0;
    for (unsigned k = 0; k < ROWS; k++) {
        snprintf(text, sizeof text, "SELECT k FROM m.t WHERE k = %u", k);
        const bool fails = small_ring_query(r, 0, CL_QUORUM, text) < 0;
        check(fails || r->last.rows.n_rows == 1);
        n += fails;
    }
    return n;
}

/* The only live replica of some rows has missed them, and the replacement copies that one. */
static void co_fn replace_from_a_replica_that_lacks_rows(small_ring *r)
{
    enum { MISSES = 3 };
    start_first(r, NODES);
    moving_create(r, 3);
    take_down(r, MISSES);
    moving_insert(r, CL_QUORUM);
    sim_member_crash(&r->members[FIRST_DEAD], SIM_KILL);
    take_down(r, SECOND_DEAD);
    bring_up(r, MISSES);
    launch_replacement(r, FIRST_NEW, FIRST_DEAD);
    await_serving(r, FIRST_NEW);
    check(count_unreadable(r) > 0);
    bring_up(r, SECOND_DEAD);
    check_healthy(r, NODES);
    check(count_unreadable(r) == 0);
}

/* ---- joins ---- */

static void co_fn join_beside_a_dead_replica(small_ring *r)
{
    moving_create(r, 2);
    moving_insert(r, CL_ALL);
    lose(r, 2);
    const uint64_t epoch = ring_of(r, 0)->change.epoch;
    launch(r, 3);
    small_ring_sleep_ms(r, LISTED_MS);
    for (unsigned ms = 0; ms < 2 * OUTAGE_MS; ms += POLL_MS) {
        check(lists_wait(r, 2, "keyspace m") && ring_of(r, 0)->change.epoch == epoch);
        small_ring_sleep_ms(r, POLL_MS);
    }
    check(moving_call(r, 0, remove_dead) == 0);
    await_serving(r, 3);
    check_healthy(r, 3);
    check(moving_count(r, 3, CL_ALL) == ROWS);
}

static void co_fn join_beside_dead_roles(small_ring *r)
{
    small_ring_fix_tokens(r, 4);
    start_first(r, 3);
    take_down(r, 2);
    launch(r, 3);
    await_listed_wait(r, 2, "keyspace system_auth");
    sim_member_crash(&r->members[3], SIM_KILL);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(!lists(r, "\n"));
}

/* The join could do without either of the two nodes. */
static void co_fn lose_two_nodes_during_a_join(small_ring *r)
{
    start_first(r, NODES);
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    for (unsigned i = 0; i < NODES; i++)
        coordinator_limit_streams(r->members[i].node->coordinator, STREAM_LIMIT_ALL, 1);
    launch(r, FIRST_NEW);
    moving_await_step(r, 0, STEP_STREAMING);
    small_ring_sleep_ms(r, 1000);
    sim_member_crash(&r->members[FIRST_DEAD], SIM_KILL);
    for (unsigned i = 0; i < FIRST_DEAD; i++)
        coordinator_limit_streams(r->members[i].node->coordinator, STREAM_LIMIT_ALL, 0);
    lose(r, SECOND_DEAD);
    await_listed_wait(r, SECOND_DEAD, "keyspace m");
    check(moving_call(r, 0, remove_dead) == 0);
    launch_replacement(r, SECOND_NEW, FIRST_DEAD);
    await_serving(r, SECOND_NEW);
    await_serving(r, FIRST_NEW);
    check_healthy(r, NODES);
    check(moving_count(r, 0, CL_ALL) == ROWS);
}

/* ---- other changes ---- */

static err_info outcome;
static node_fn *command;

static void co_fn run_command(void *n)
{
    outcome = (err_info){.code = 1};
    outcome.code = command(n, &outcome);
}

static void begin_command(small_ring *r, unsigned member, node_fn *fn)
{
    command = fn;
    sim_node_run(r->members[member].host, run_command, r->members[member].node);
}

/* The command waits for the member, and then fails with the same reason. */
static void co_fn expect_wait_and_failure(small_ring *r, unsigned member)
{
    await_listed_wait(r, member, "keyspace m");
    small_ring_sleep_ms(r, 2 * OUTAGE_MS);
    check(outcome.code == ERR_UNAVAILABLE && strstr(outcome.text, r->members[member].address) &&
          strstr(outcome.text, "keyspace m"));
    check(!lists(r, "\n"));
}

static void co_fn leave_beside_a_dead_receiver(small_ring *r)
{
    moving_create(r, 1);
    take_down(r, 2);
    begin_command(r, 1, decommission);
    expect_wait_and_failure(r, 2);
}

static int co_fn move_to_zero(node *n, err_info *err)
{
    return leaving_move(n, "0", err);
}

static void co_fn move_beside_a_dead_replica(small_ring *r)
{
    static const char *tokens[][1] = {{"-100"}, {"200"}, {"100"}};
    for (unsigned i = 0; i < 3; i++) {
        r->members[i].config->num_tokens = 1;
        r->members[i].config->initial_token.p = tokens[i];
        r->members[i].config->initial_token.n = 1;
    }
    start_first(r, 3);
    moving_create(r, 1);
    take_down(r, 2);
    begin_command(r, 1, move_to_zero);
    expect_wait_and_failure(r, 2);
}

static void co_fn remove_beside_a_dead_replica(small_ring *r)
{
    start_first(r, NODES);
    moving_create(r, 3);
    sim_member_crash(&r->members[FIRST_DEAD], SIM_KILL);
    lose(r, SECOND_DEAD);
    begin_command(r, 1, remove_dead);
    await_listed_wait(r, FIRST_DEAD, "keyspace m");
    for (unsigned ms = 0; outcome.code; ms += POLL_MS) {
        check(ms < PATIENCE_MS && !lists(r, r->members[SECOND_DEAD].address));
        small_ring_sleep_ms(r, POLL_MS);
    }
}

static void co_fn alter_beside_a_dead_replica(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ALL);
    take_down(r, 2);
    moving_alter(r, 0, 3);
    await_listed_wait(r, 2, "keyspace m");
}

/* The renamed nodes have old rows, and no live replica is complete. */
static void co_fn rename_beside_a_dead_node(small_ring *r, unsigned remover)
{
    start_first(r, 5);
    run(r, 0,
        "CREATE KEYSPACE m WITH replication = {'class': 'NetworkTopologyStrategy', '0': 3, '1': "
        "2}");
    run(r, 0, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)");
    moving_insert(r, CL_ALL);
    lose(r, 2);
    for (unsigned i = 0; i < 2; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
    for (unsigned i = 0; i < 2; i++) {
        r->members[i].config->dc = "new";
        r->members[i].config->ignore_dc = true;
        bring_up(r, i);
    }
    run(r, 0,
        "ALTER KEYSPACE m WITH replication = {'class': 'NetworkTopologyStrategy', 'new': 3, '1': "
        "2}");
    small_ring_sleep_ms(r, 3 * OUTAGE_MS);
    check(lists_wait(r, 2, "keyspace m"));
    begin_command(r, remover, remove_dead);
    small_ring_sleep_ms(r, 3 * OUTAGE_MS);
    check(outcome.code == 0 && moving_call(r, 0, await_in_force) == 0);
    check(moving_count(r, 0, CL_QUORUM) == ROWS);
}

static void co_fn rename_and_remove_on_the_leader(small_ring *r)
{
    rename_beside_a_dead_node(r, 0);
}

static void co_fn rename_and_remove_elsewhere(small_ring *r)
{
    rename_beside_a_dead_node(r, 3);
}

#define CLUSTER_TEST(name, story, ...)                                                             \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run_unstarted((sim_cluster_options){.num_tokens = 8, __VA_ARGS__}, story);      \
    }
#define LARGE_TEST(name, story) CLUSTER_TEST(name, story, .n = SECOND_NEW + 1, .config = NO_HINTS)

static const unsigned THREE_AND_TWO[] = {0, 0, 0, 1, 1};

LARGE_TEST(two_nodes_are_replaced_in_turn, replace_in_turn)
LARGE_TEST(two_nodes_are_replaced_together, replace_together)
LARGE_TEST(one_of_two_replacements_keeps_its_address, replace_at_old_and_new_address)
LARGE_TEST(a_replacement_with_too_few_sources_refuses_reads, replace_from_a_replica_that_lacks_rows)
RING_TEST(a_join_waits_without_a_change, NULL, join_beside_a_dead_replica)
CLUSTER_TEST(a_join_names_the_keyspace_of_the_roles, join_beside_dead_roles, .n = 4,
             .config = "authenticator: PasswordAuthenticator\n")
LARGE_TEST(a_join_yields_to_the_removal_of_one_of_two_nodes, lose_two_nodes_during_a_join)
RING_TEST(a_decommission_names_its_dead_receiver, NULL, leave_beside_a_dead_receiver)
CLUSTER_TEST(a_move_names_its_dead_source, move_beside_a_dead_replica, .n = 3)
LARGE_TEST(a_removal_names_the_other_dead_node, remove_beside_a_dead_replica)
RING_TEST(a_change_of_replication_names_its_dead_source, NULL, alter_beside_a_dead_replica)
CLUSTER_TEST(a_renaming_yields_to_a_removal_on_its_leader, rename_and_remove_on_the_leader, .n = 5,
             .region_of = THREE_AND_TWO)
CLUSTER_TEST(a_renaming_yields_to_a_removal_elsewhere, rename_and_remove_elsewhere, .n = 5,
             .region_of = THREE_AND_TWO)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_nodes_are_replaced_in_turn),
        cmocka_unit_test(two_nodes_are_replaced_together),
        cmocka_unit_test(one_of_two_replacements_keeps_its_address),
        cmocka_unit_test(a_replacement_with_too_few_sources_refuses_reads),
        cmocka_unit_test(a_join_waits_without_a_change),
        cmocka_unit_test(a_join_names_the_keyspace_of_the_roles),
        cmocka_unit_test(a_join_yields_to_the_removal_of_one_of_two_nodes),
        cmocka_unit_test(a_decommission_names_its_dead_receiver),
        cmocka_unit_test(a_move_names_its_dead_source),
        cmocka_unit_test(a_removal_names_the_other_dead_node),
        cmocka_unit_test(a_change_of_replication_names_its_dead_source),
        cmocka_unit_test(a_renaming_yields_to_a_removal_on_its_leader),
        cmocka_unit_test(a_renaming_yields_to_a_removal_elsewhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
