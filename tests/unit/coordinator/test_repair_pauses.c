/* The automatic repair pauses in proportion to its work. A stop does not wait for such a pause. */
#include "coordinator/repair/repair.h"
#include "server/core/node.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SLOW_DISK = 100, STALL_MS = 60000, STOP_US = 30000000 };

typedef struct stalling {
    sim_node *host;
    bool has_begun;
} stalling;

/* A repair writes to the manifest when it begins a round, and times that. The node stalls at once,
 * because the write may take no more time. */
static void stall_in_round(void *arg, sim_op op, const char *path)
{
    stalling *x = arg;
    (void)op;
    if (x->has_begun || !strstr(path, "MANIFEST"))
        return;
    x->has_begun = true;
    sim_node_pause(x->host, true);
}

/* The stall counts as work, so the longest pause follows. */
static void co_fn stall(small_ring *r)
{
    sim_member *m = &r->members[0];
    sim_node_slow(m->host, 1, SLOW_DISK);
    while (!repair_automatic_table(m->node->coordinator))
        small_ring_sleep_ms(r, 1);
    stalling x = {m->host};
    sim_node_watch(m->host, SIM_ANY, stall_in_round, &x);
    while (!x.has_begun)
        small_ring_sleep_ms(r, 1);
    sim_node_watch(m->host, 0, NULL, NULL);
    small_ring_sleep_ms(r, STALL_MS);
    sim_node_slow(m->host, 1, 1);
    sim_node_pause(m->host, false);
    small_ring_sleep_ms(r, 5000);
    check(repair_automatic_table(m->node->coordinator));
}

static void co_fn wait_after_a_stall(small_ring *r)
{
    stall(r);
    small_ring_sleep_ms(r, STALL_MS);
    check(!repair_automatic_table(r->members[0].node->coordinator));
}

static void co_fn stop_after_a_stall(small_ring *r)
{
    sim_member *m = &r->members[0];
    stall(r);
    int64_t began_us = env_mono_us(sim_env(r->sim));
    sim_member_stop(m);
    check(env_mono_us(sim_env(r->sim)) - began_us < STOP_US);
}

static void a_stop_ends_the_pause(void **state)
{
    (void)state;
    small_ring_run("auto_repair:\n  enabled: true\n  initial_scheduler_delay: 60s\n",
                   stop_after_a_stall);
}

static void a_stall_delays_the_schedule_only_briefly(void **state)
{
    (void)state;
    small_ring_run("auto_repair:\n  enabled: true\n  initial_scheduler_delay: 60s\n",
                   wait_after_a_stall);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_stop_ends_the_pause),
                                       cmocka_unit_test(a_stall_delays_the_schedule_only_briefly)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
