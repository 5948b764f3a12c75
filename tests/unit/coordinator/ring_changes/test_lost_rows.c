/* A node records that rows were lost with all their replicas, and records nothing otherwise. */
#include "coordinator/recovery/recovery.h"
#include "tests/unit/coordinator/ring_events.h"
#include "tests/unit/test_main.h"

static int knows_loss(node *n, err_info *err)
{
    (void)err;
    const uuid id = moving_table_id(n);
    return losses_find_ms(n->coordinator, &id) != 0;
}

static int count_losses(node *n, err_info *err)
{
    (void)err;
    return (int)n->coordinator->holdings->losses.n;
}

static int co_fn accept_loss(node *n, err_info *err)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    const int r =
        recovery_accept_losses(n->coordinator, keyspace_tables(s, schema_keyspace(s, "m")), err);
    schema_unref(s);
    return r;
}

/* The sum over the members that have a bit in the mask, after their recovery has had its time. */
static unsigned co_fn sum(small_ring *r, unsigned mask, node_fn *fn)
{
    unsigned n = 0;
    small_ring_sleep_ms(r, CLEANUP_MS);
    for (unsigned i = 0; i < 4; i++)
        n += mask >> i & 1 ? (unsigned)moving_call(r, i, fn) : 0;
    return n;
}

static void co_fn fill(small_ring *r, unsigned factor)
{
    bring_up(r, 3);
    moving_create(r, factor);
    moving_insert(r, CL_ALL);
}

static void co_fn drop_last_node(small_ring *r, unsigned factor, node_fn *how)
{
    fill(r, factor);
    lose(r, 3);
    check(moving_call(r, 0, how) == 0);
}

/* Members 2 and 3 are both dead before either is dropped. */
static void co_fn drop_two_nodes(small_ring *r, unsigned factor, node_fn *how)
{
    char second[UUID_TEXT];
    fill(r, factor);
    uuid_format(r->members[2].node->host_id, second);
    sim_member_crash(&r->members[2], SIM_KILL);
    lose(r, 3);
    check(moving_call(r, 0, assassinate) == 0);
    check(sum(r, 3, count_losses) == 0); /* the other one may return */
    memcpy(dead_host, second, sizeof second);
    dead_address = r->members[2].address;
    check(moving_call(r, 0, how) == 0);
}

static void co_fn replace_in_place(small_ring *r, unsigned factor)
{
    sim_member *m = &r->members[3];
    sim_disk *empty = sim_node_copy_disk(m->host);
    fill(r, factor);
    take_down(r, 3);
    sim_node_restore_disk(m->host, empty);
    sim_disk_free(empty);
    m->config->replace_address_first_boot = m->address;
    bring_up(r, 3);
}

/* ---- losses ---- */

static void co_fn remove_an_only_replica(small_ring *r)
{
    drop_last_node(r, 1, remove_dead);
    check(sum(r, 7, knows_loss) && sum(r, 7, knows_loss) == sum(r, 7, count_losses));
}

static void co_fn assassinate_an_only_replica(small_ring *r)
{
    drop_last_node(r, 1, assassinate);
    check(sum(r, 7, knows_loss) && sum(r, 7, knows_loss) == sum(r, 7, count_losses));
}

static void co_fn replace_an_only_replica(small_ring *r)
{
    replace_in_place(r, 1);
    check(sum(r, 8, knows_loss) == 1 && sum(r, 15, count_losses) == 1);
}

static void co_fn replace_at_another_address(small_ring *r)
{
    moving_create(r, 1);
    moving_insert(r, CL_ALL);
    take_down(r, 2);
    r->members[3].config->replace_address_first_boot = r->members[2].address;
    bring_up(r, 3);
    check(sum(r, 8, knows_loss) == 1 && sum(r, 11, count_losses) == 1);
}

static void co_fn remove_both_replicas(small_ring *r)
{
    drop_two_nodes(r, 2, remove_dead);
    check(sum(r, 3, knows_loss) && moving_count(r, 0, CL_ALL) < ROWS);
}

static void co_fn assassinate_both_replicas(small_ring *r)
{
    drop_two_nodes(r, 2, assassinate);
    check(sum(r, 3, knows_loss) && moving_count(r, 0, CL_ALL) < ROWS);
}

static void co_fn remove_a_data_center(small_ring *r)
{
    r->members[3].config->dc = "other";
    bring_up(r, 3);
    run(r, 0,
        "CREATE KEYSPACE m WITH replication = {'class': 'NetworkTopologyStrategy', 'other': 1}");
    run(r, 0, "CREATE TABLE m.t (k int PRIMARY KEY, v blob)");
    moving_insert(r, CL_ALL);
    lose(r, 3);
    check(moving_call(r, 0, remove_dead) == 0);
    check(sum(r, 7, knows_loss));
}

/* ---- no losses ---- */

static void co_fn remove_two_of_three_replicas(small_ring *r)
{
    drop_two_nodes(r, 3, remove_dead);
    check(sum(r, 3, count_losses) == 0 && moving_count(r, 0, CL_QUORUM) == ROWS);
}

static void co_fn replace_one_of_two_replicas(small_ring *r)
{
    replace_in_place(r, 2);
    check(sum(r, 15, count_losses) == 0);
}

static void co_fn get_the_other_replica_back(small_ring *r)
{
    fill(r, 2);
    sim_member_crash(&r->members[2], SIM_KILL);
    lose(r, 3);
    check(moving_call(r, 0, assassinate) == 0);
    r->members[2].config->allow_stale_data = true;
    bring_up(r, 2);
    check(sum(r, 7, count_losses) == 0 && moving_count(r, 0, CL_ALL) == ROWS);
}

/* ---- how long a loss is known ---- */

static void co_fn restart_and_truncate(small_ring *r)
{
    drop_last_node(r, 1, remove_dead);
    for (unsigned i = 0; i < 3; i++) {
        sim_member_crash(&r->members[i], SIM_KILL);
        bring_up(r, i);
    }
    check(sum(r, 7, knows_loss));
    run(r, 0, "TRUNCATE m.t");
    for (unsigned i = 0; i < 3; i++) {
        sim_member_crash(&r->members[i], SIM_KILL);
        bring_up(r, i);
    }
    check(sum(r, 7, count_losses) == 0);
}

static void co_fn drop_the_table(small_ring *r)
{
    replace_an_only_replica(r);
    run(r, 0, "DROP TABLE m.t");
    check(sum(r, 15, count_losses) == 0);
}

static void co_fn leave_and_accept(small_ring *r)
{
    replace_an_only_replica(r);
    check(moving_call(r, 3, decommission) == 0);
    check(sum(r, 7, knows_loss) == 3);
    check(moving_call(r, 1, accept_loss) == 0 && sum(r, 7, count_losses) == 0);
}

#define TESTS(X)                                                                                   \
    X(the_removal_of_an_only_replica_is_a_loss, NO_HINTS, remove_an_only_replica)                  \
    X(so_is_its_assassination, NO_HINTS, assassinate_an_only_replica)                              \
    X(so_is_its_replacement, NO_HINTS, replace_at_another_address)                                 \
    X(so_is_the_removal_of_both_replicas, NO_HINTS, remove_both_replicas)                          \
    X(so_is_their_assassination, NO_HINTS, assassinate_both_replicas)                              \
    X(so_is_the_removal_of_the_only_data_center, NO_HINTS, remove_a_data_center)                   \
    X(one_surviving_replica_is_enough, NO_HINTS, remove_two_of_three_replicas)                     \
    X(also_for_a_replacement, NO_HINTS, replace_one_of_two_replicas)                               \
    X(also_if_it_returns_later, NO_HINTS, get_the_other_replica_back)                              \
    X(a_loss_outlasts_restarts_until_a_truncation, NO_HINTS, restart_and_truncate)                 \
    X(a_drop_ends_it, NO_HINTS, drop_the_table)                                                    \
    X(it_outlasts_a_decommission_until_it_is_accepted, NO_HINTS, leave_and_accept)

TESTS(RING_TEST)

TEST_MAIN()
{
#define X(name, ...) cmocka_unit_test(name),
    const struct CMUnitTest tests[] = {TESTS(X)};
#undef X
    return cmocka_run_group_tests(tests, NULL, NULL);
}
