/* The default superuser stays dropped, however old its tombstone is. */
#include "coordinator/recovery/cleanup.h"
#include "cql/auth/auth.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { NODES = 3, ABSENT = 2, SETTLE_MS = 10000 };
static const int64_t BEYOND_GRACE_US = INT64_C(100) * 86400 * 1000000;

static int co_fn can_log_in(node *n, err_info *err)
{
    credentials stored;
    arena a;
    arena_init(&a, 1024);
    const int r =
        credentials_read(n->cql, REQUEST(n->home, &a, err), BYTES_LIT(DEFAULT_ROLE), &stored);
    arena_done(&a);
    return r < 0 ? r : stored.can_login;
}

static int co_fn drop_role(node *n, err_info *err)
{
    arena a;
    arena_init(&a, 1024);
    request *rq = REQUEST(n->home, &a, err);
    const int r = auth_query(n->cql, rq, "DELETE FROM system_auth.roles WHERE role = 'cassandra'",
                             NO_VALUES, NULL);
    default_role_follow(n->cql, rq, DEFAULT_ROLE);
    arena_done(&a);
    return r;
}

static int co_fn compact_roles(node *n, err_info *err)
{
    const uuid id = schema_table(n->fixed, "system_auth", "roles")->id;
    const int r = storage_flush(n->storage, &id, err);
    return r < 0 ? r : storage_compact(n->storage, &id, err);
}

/* The replica of the role is the first member. The first two see a hundred days pass. */
static void co_fn return_with_a_stale_copy(small_ring *r)
{
    small_ring_fix_tokens(r, NODES);
    for (unsigned i = 0; i < NODES; i++)
        small_ring_start(r, i);
    small_ring_sleep_ms(r, SETTLE_MS);
    check(moving_call(r, ABSENT, can_log_in) == 1);
    sim_member_stop(&r->members[ABSENT]);
    check(moving_call(r, 0, drop_role) == 0);
    small_ring_sleep_ms(r, SETTLE_MS);
    for (unsigned i = 0; i < NODES; i++)
        sim_node_skew(r->members[i].host, BEYOND_GRACE_US);
    for (unsigned i = 0; i < ABSENT; i++)
        check(moving_call(r, i, compact_roles) == 0);
    small_ring_start(r, ABSENT);
    small_ring_sleep_ms(r, SETTLE_MS);
    for (unsigned i = 0; i < NODES; i++)
        check(moving_call(r, i, can_log_in) == 0);
}

static void a_stale_copy_does_not_revive_it(void **state)
{
    (void)state;
    small_ring_run_unstarted(
        (sim_cluster_options){.n = NODES,
                              .num_tokens = 4,
                              .config = NO_HINTS "authenticator: PasswordAuthenticator\n"},
        return_with_a_stale_copy);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stale_copy_does_not_revive_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
