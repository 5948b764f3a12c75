/* When a node without data bootstraps. The members 0 and 1 are the seeds. */
#include "coordinator/holdings/holdings.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

#define PASSWORDS "authenticator: PasswordAuthenticator\n"

enum { PATIENCE_US = 120000000 };

static bool is_unstreamed(const small_ring *r, unsigned member)
{
    return r->members[member].node->coordinator->holdings->causes & CAUSE_UNSTREAMED;
}

static void co_fn wipe(small_ring *r, unsigned member, const sim_disk *empty)
{
    sim_member_crash(&r->members[member], SIM_KILL);
    sim_node_restore_disk(r->members[member].host, empty);
}

/* ---- joining ---- */

static void co_fn start_after_the_rows(small_ring *r)
{
    small_ring_start(r, 0);
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    small_ring_start(r, 1);
    check(moving_count(r, 1, CL_ONE) == ROWS && moving_stored(r, 1) > 0);
    check(!is_unstreamed(r, 1));
}

static void co_fn start_without_auto_bootstrap(small_ring *r)
{
    small_ring_start(r, 0);
    moving_create(r, 1);
    moving_insert(r, CL_ONE);
    r->members[1].config->auto_bootstrap = false;
    small_ring_start(r, 1);
    check(moving_stored(r, 1) == 0 && is_unstreamed(r, 1));
}

static void co_fn start_second_seed(void *arg)
{
    small_ring_start(arg, 1);
}

static void co_fn check_no_ring_change(small_ring *r)
{
    small_ring_sleep_ms(r, 20000);
    for (unsigned i = 0; i < 2; i++) {
        const ring *now = r->members[i].node->ring;
        check(now->n_endpoints == 2 && now->change.epoch == 0 && !is_unstreamed(r, i));
    }
}

static void co_fn start_together(small_ring *r)
{
    env_spawn(sim_env(r->sim), start_second_seed, r);
    small_ring_start(r, 0);
    check_no_ring_change(r);
}

static void co_fn start_after_the_default_role(small_ring *r)
{
    small_ring_start(r, 0);
    small_ring_sleep_ms(r, 10000);
    small_ring_start(r, 1);
    check_no_ring_change(r);
}

/* ---- replacing ---- */

static void co_fn lose_a_member(small_ring *r, unsigned member)
{
    sim_disk *empty = sim_node_copy_disk(r->members[3].host);
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    wipe(r, member, empty);
    sim_disk_free(empty);
    small_ring_sleep_ms(r, OUTAGE_MS);
}

static void co_fn replace_a_seed_in_place(small_ring *r)
{
    lose_a_member(r, 1);
    r->members[1].config->replace_address_first_boot = r->members[1].address;
    small_ring_start(r, 1);
    check(moving_stored(r, 1) == ROWS);
}

static void co_fn replace_without_auto_bootstrap(small_ring *r)
{
    sim_member *m = &r->members[3];
    lose_a_member(r, 2);
    m->config->replace_address_first_boot = r->members[2].address;
    m->config->auto_bootstrap = false;
    check(sim_member_start(m, PATIENCE_US) == ERR_CONFIG);
    check(strstr(m->failure.text, "-Dcassandra.allow_unsafe_replace=true"));
    sim_member_crash(m, SIM_KILL);
    m->config->allow_unsafe_replace = true;
    small_ring_start(r, 3);
    check(moving_stored(r, 3) == ROWS && m->node->ring->n_endpoints == 3);
}

/* ---- founding by mistake ---- */

static void isolate_the_seeds(small_ring *r, bool is_cut)
{
    for (unsigned i = 0; i < 2; i++)
        sim_cut(r->members[i].host, r->members[2].host, is_cut);
}

/* A client creates its tables before the surviving member has reached the seeds. */
static void co_fn wipe_both_seeds(small_ring *r)
{
    sim_disk *empty = sim_node_copy_disk(r->members[3].host);
    wipe(r, 0, empty);
    wipe(r, 1, empty);
    sim_disk_free(empty);
    isolate_the_seeds(r, true);
    env_spawn(sim_env(r->sim), start_second_seed, r);
    small_ring_start(r, 0);
    small_ring_sleep_ms(r, 3000);
    check(r->members[0].node->ring->n_endpoints == 2);
    moving_create(r, 2);
    isolate_the_seeds(r, false);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(node_is_retired(r->members[0].node) && node_is_retired(r->members[1].node));
    check(!node_is_retired(r->members[2].node));
}

static void co_fn start_second_seed_first(small_ring *r)
{
    moving_create(r, 3);
    moving_insert(r, CL_ALL);
    sim_member_crash(&r->members[0], SIM_KILL);
    sim_member_crash(&r->members[2], SIM_KILL);
    r->members[3].config->seeds.p[1] = r->members[3].address;
    r->members[3].config->is_seed = true;
    check(sim_member_start(&r->members[3], 0) == ERR_TIMEOUT);
    small_ring_sleep_ms(r, 3 * OUTAGE_MS);
    check(!sim_member_serves(&r->members[3]) && !r->members[3].failed);
    small_ring_start(r, 0);
    small_ring_start(r, 2);
    small_ring_sleep_ms(r, OUTAGE_MS);
    check(sim_member_serves(&r->members[3]) && moving_count(r, 3, CL_ALL) == ROWS);
}

#define SEEDS_TEST(name, settings, story)                                                          \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run_unstarted(                                                                  \
            (sim_cluster_options){.n = 2, .num_tokens = 4, .config = (settings)}, story);          \
    }

SEEDS_TEST(a_late_seed_bootstraps, NO_HINTS, start_after_the_rows)
SEEDS_TEST(auto_bootstrap_applies_to_seeds, NO_HINTS, start_without_auto_bootstrap)
SEEDS_TEST(seeds_that_start_together_need_no_ring_change, PASSWORDS, start_together)
SEEDS_TEST(the_default_role_is_no_history, PASSWORDS, start_after_the_default_role)
RING_TEST(a_seed_can_be_a_replacement, NO_HINTS, replace_a_seed_in_place)
RING_TEST(allow_unsafe_replace_lifts_the_refusal, NO_HINTS, replace_without_auto_bootstrap)
RING_TEST(a_later_seed_waits_for_a_member, NO_HINTS, start_second_seed_first)
RING_TEST(wiped_seeds_do_not_serve_an_empty_ring, NO_HINTS, wipe_both_seeds)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_late_seed_bootstraps),
        cmocka_unit_test(auto_bootstrap_applies_to_seeds),
        cmocka_unit_test(seeds_that_start_together_need_no_ring_change),
        cmocka_unit_test(the_default_role_is_no_history),
        cmocka_unit_test(a_seed_can_be_a_replacement),
        cmocka_unit_test(allow_unsafe_replace_lifts_the_refusal),
        cmocka_unit_test(a_later_seed_waits_for_a_member),
        cmocka_unit_test(wiped_seeds_do_not_serve_an_empty_ring),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
