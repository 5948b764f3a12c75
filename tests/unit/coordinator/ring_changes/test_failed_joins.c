/* What a node's failed join leaves behind, on itself and on the other nodes. */
#include <stdio.h>

#include "server/membership/leaving.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum {
    JOINER = 3,
    FORGETTING_MS = 35000, /* longer than ring_delay */
    QUARANTINE_MS = 65000  /* of a forgotten node */
};

static const ring *ring_of(const small_ring *r, unsigned member)
{
    return r->members[member].process->ring;
}

static void co_fn begin_join(small_ring *r, unsigned member)
{
    check(sim_member_start(&r->members[member], 0) == ERR_TIMEOUT);
}

/* The others have heard of the node when it is killed, and then forget it. */
static void co_fn fail_join(small_ring *r, unsigned member)
{
    begin_join(r, member);
    small_ring_sleep_ms(r, 1500);
    sim_member_crash(&r->members[member], SIM_KILL);
    small_ring_sleep_ms(r, FORGETTING_MS);
}

static void co_fn await_step(small_ring *r, unsigned member, transition_step step)
{
    for (unsigned ms = 0; ring_of(r, member)->change.step != step; ms += 10) {
        check(ms < 10 * QUARANTINE_MS);
        small_ring_sleep_ms(r, 10);
    }
}

/* Only the first node has forgotten the silent joiner, so only it ignores that for a while. */
static void co_fn truncate_beside_an_unknown_joiner(small_ring *r)
{
    char insert[64];
    for (unsigned i = 1; i < JOINER; i++)
        sim_member_crash(&r->members[i], SIM_KILL);
    begin_join(r, JOINER);
    small_ring_sleep_ms(r, 1500);
    sim_node_pause(r->members[JOINER].host, true);
    small_ring_sleep_ms(r, FORGETTING_MS);
    for (unsigned i = 1; i < JOINER; i++)
        small_ring_start(r, i);
    sim_node_pause(r->members[JOINER].host, false);
    await_step(r, 1, STEP_STREAMING);
    small_ring_sleep_ms(r, 3000);
    for (unsigned k = 0; k < 20; k++) {
        snprintf(insert, sizeof insert, "INSERT INTO ks.t (k, c) VALUES (%u, 0)", k);
        check(small_ring_query(r, 1, CL_QUORUM, insert) == 0);
    }
    check(ring_of(r, 0)->n_endpoints == JOINER);
    check(small_ring_query(r, 0, CL_ONE, "TRUNCATE ks.t") == ERR_TRUNCATE);
    await_step(r, 0, STEP_DONE);
    check(small_ring_query(r, 0, CL_ONE, "TRUNCATE ks.t") == 0);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.t") == 0);
}

static void co_fn decommission(void *node)
{
    check(leaving_decommission(node, true, &(err_info){0}) == 0);
}

/* A failed join at the address of a departed node makes the ring forget the departure. */
static void co_fn return_with_an_old_peer_list(small_ring *r)
{
    sim_member *departed = &r->members[2];
    sim_disk *empty = sim_node_copy_disk(r->members[JOINER].host);
    fail_join(r, JOINER);
    small_ring_sleep_ms(r, QUARANTINE_MS);
    sim_node_run(departed->host, decommission, departed->node);
    small_ring_sleep_ms(r, QUARANTINE_MS);
    sim_member_crash(departed, SIM_KILL);
    sim_node_restore_disk(departed->host, empty);
    sim_disk_free(empty);
    fail_join(r, 2);
    small_ring_sleep_ms(r, 2 * QUARANTINE_MS);
    check(ring_of(r, 0)->n_endpoints == 2);
    small_ring_start(r, JOINER);
    check(ring_of(r, 0)->n_endpoints == 3);
}

static void truncate_fails_if_it_would_miss_a_joining_node(void **state)
{
    (void)state;
    small_ring_run(NULL, truncate_beside_an_unknown_joiner);
}

static void a_node_that_never_joined_brings_no_departed_node_back(void **state)
{
    (void)state;
    small_ring_run(NULL, return_with_an_old_peer_list);
}

/* At factor 2, the pending placement has no quorum without the joiner. */
static void co_fn read_beside_a_dead_joiner(small_ring *r)
{
    moving_create(r, 2);
    moving_insert(r, CL_ALL);
    moving_limit_streams(r, 16);
    begin_join(r, JOINER);
    await_step(r, 0, STEP_STREAMING);
    sim_member_crash(&r->members[JOINER], SIM_KILL);
    moving_each(r, CL_QUORUM, "SELECT v FROM m.t WHERE k = %u", 0, 3);
    check(ring_of(r, 0)->other);
}

RING_TEST(quorum_reads_do_not_need_a_dead_joiner, NULL, read_beside_a_dead_joiner)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(quorum_reads_do_not_need_a_dead_joiner),
        cmocka_unit_test(truncate_fails_if_it_would_miss_a_joining_node),
        cmocka_unit_test(a_node_that_never_joined_brings_no_departed_node_back)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
