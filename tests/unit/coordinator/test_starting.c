/* A restarted node listens while it waits for gossip, and its ring has only itself. The others
 * have not noticed the restart, and go on sending requests. */
#include "coordinator/internal.h"
#include "gossip/gossiper.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SEED, PEER, STARTER, KEYS = 30 };

static void co_fn start_again(void *arg)
{
    small_ring_start(arg, STARTER);
}

static void co_fn stop_gossip(void *arg)
{
    gossiper_stop(arg);
}

static void start_gossip(void *arg)
{
    gossiper_start(arg);
}

/* The start goes on as soon as any node answers its gossip. */
static void withhold_gossip(small_ring *r, bool withholds)
{
    const sim_member *peer = &r->members[PEER];
    sim_cut(r->members[SEED].host, r->members[STARTER].host, withholds);
    sim_node_run(peer->host, withholds ? stop_gossip : start_gossip, peer->node->gossiper);
}

static void co_fn begin_restart(small_ring *r)
{
    withhold_gossip(r, true);
    small_ring_sleep_ms(r, 100);
    sim_member_crash(&r->members[STARTER], SIM_KILL);
    env_spawn(sim_env(r->sim), start_again, r);
    small_ring_sleep_ms(r, 1000);
}

static void co_fn end_restart(small_ring *r)
{
    check(node_get_state(r->members[STARTER].process) == NODE_STARTING);
    withhold_gossip(r, false);
    small_ring_sleep_ms(r, 60000); /* for the hints too */
    check(sim_member_serves(&r->members[STARTER]));
}

/* ---- every verb ---- */

static int co_fn ask_starter(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t;
    return messaging_ask(c->messaging, rq, arg, &(bytes){0});
}

/* A handler would answer an empty request, or call it malformed. */
static int co_fn send_empty(small_ring *r, verb v)
{
    return small_ring_call(r, PEER, ask_starter, &(message){r->members[STARTER].address, v});
}

static void co_fn send_each_verb(small_ring *r)
{
    begin_restart(r);
    check(send_empty(r, VERB_SCHEMA_HAS_ROWS) == 0);
    for (unsigned v = 0; v < VERBS; v++)
        if (verb_name(v) && verb_describe(v)->work != WORK_CONTROL)
            check(send_empty(r, (verb)v) == ERR_REFUSED);
    check(send_empty(r, VERB_TRANSACTION_PAUSE) == ERR_REFUSED); /* it completes proposals */
    end_restart(r);
    check(send_empty(r, VERB_READ) != ERR_REFUSED);
}

/* ---- counters ---- */

/* Reads each key from its nearest replica, which repairs nothing. */
static size_t co_fn count_counters(small_ring *r, unsigned member)
{
    size_t n = 0;
    for (int k = 0; k < KEYS; k++) {
        char *text autofree = xprintf("SELECT n FROM two.c WHERE k = %d", k);
        n += small_ring_select(r, member, CL_ONE, text);
    }
    return n;
}

static void co_fn count_during_the_start(small_ring *r)
{
    check(small_ring_query(r, SEED, CL_ONE,
                           "CREATE KEYSPACE two WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 2}") == 0);
    check(small_ring_query(r, SEED, CL_ONE, "CREATE TABLE two.c (k int PRIMARY KEY, n counter)") ==
          0);
    small_ring_select(r, PEER, CL_ALL, "SELECT * FROM two.c");
    begin_restart(r);
    for (int k = 0; k < KEYS; k++) {
        char *text autofree = xprintf("UPDATE two.c SET n = n + 1 WHERE k = %d", k);
        check(small_ring_query(r, PEER, CL_ONE, text) == 0);
    }
    end_restart(r);
    check(count_counters(r, SEED) == KEYS && count_counters(r, STARTER) == KEYS);
}

static void no_request_for_rows_is_handled(void **state)
{
    (void)state;
    small_ring_run(NULL, send_each_verb);
}

static void increments_reach_all_replicas(void **state)
{
    (void)state;
    small_ring_run("dynamic_snitch: false\n", count_during_the_start);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(increments_reach_all_replicas),
                                       cmocka_unit_test(no_request_for_rows_is_handled)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
