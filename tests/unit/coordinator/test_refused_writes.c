/* A write that the client is told was refused must not become visible. */
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { WRITES = 20, VALUE_BYTES = 1000 };

/* The commit log then meets the full disk only when it writes a record that is visible already. */
static void co_fn fill_a_disk_without_fallocate(small_ring *r)
{
    unsigned failures = 0, refusals = 0;
    small_ring_start(r, 0);
    check(client_make_table(sim_env(r->sim), r->members[0].address,
                            "CREATE TABLE sim.t (k int PRIMARY KEY, v text)"));
    check(small_ring_query(r, 0, CL_ONE, "INSERT INTO sim.t (k) VALUES (-1)") == 0);
    sim_node_disk_space(r->members[0].host, 0);
    for (int k = 0; k < WRITES; k++) {
        autofree char *insert =
            xprintf("INSERT INTO sim.t (k, v) VALUES (%d, '%0*d')", k, VALUE_BYTES, k);
        autofree char *select = xprintf("SELECT k FROM sim.t WHERE k = %d", k);
        const int code = small_ring_query(r, 0, CL_ONE, insert);
        failures += code == ERR_WRITE_FAILURE;
        refusals += code == ERR_OVERLOADED;
        check(code != ERR_OVERLOADED || small_ring_select(r, 0, CL_ONE, select) == 0);
    }
    check(failures && refusals);
    sim_node_disk_space(r->members[0].host, UINT64_MAX);
}

static void an_overloaded_write_is_not_applied(void **state)
{
    (void)state;
    small_ring_run_unstarted(
        (sim_cluster_options){.n = 1, .num_tokens = 4, .workers = 1, .no_reserve = true},
        fill_a_disk_without_fallocate);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_overloaded_write_is_not_applied)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
