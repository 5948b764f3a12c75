/* A stop and a decommission end promptly, whatever waits for other nodes. Times are simulated. */
#include <stdio.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/replicate/batchlog_scan.h"
#include "coordinator/stream/stream.h"
#include "server/membership/cluster.h"
#include "server/membership/membership.h"
#include "server/open.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { PROMPT_MS = 15000, ADMIN_PORT = 7199 };
enum { SUBJECT = 2 }; /* no seed, so the others do not gossip to it once it has left */

static int64_t now_ms(small_ring *r)
{
    return env_mono_us(sim_env(r->sim)) / 1000;
}

static void co_fn stop_promptly(small_ring *r, unsigned member)
{
    int64_t began_ms = now_ms(r);
    sim_member_stop(&r->members[member]);
    check(r->members[member].stopped && now_ms(r) - began_ms < PROMPT_MS);
}

static void freeze_others(small_ring *r)
{
    sim_node_pause(r->members[1].host, true);
    sim_node_pause(r->members[0].host, true);
}

/* ---- management requests ---- */

static void co_fn open_port(void *arg)
{
    sim_member *m = arg;
    check(admin_start(m->node, NULL, NULL, &m->admin, &(err_info){0}) == 0);
}

/* Sends a request to the subject, and does not wait for the answer. */
static stream *co_fn post(small_ring *r, const char *path)
{
    env *e = sim_env(r->sim);
    sim_member *m = &r->members[SUBJECT];
    stream *s;
    sim_node_run(m->host, open_port, m);
    small_ring_sleep_ms(r, 10);
    check(env_connect(e, m->address, ADMIN_PORT, NO_DEADLINE, &s, &(err_info){0}) == 0);
    buf_printf(stream_output(s), "POST /api/v1/%s HTTP/1.1\r\nHost: %s\r\n\r\n", path, m->address);
    stream_kick(s);
    return s;
}

static int co_fn log_batch(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)t, (void)arg;
    int64_t now_us = env_now_us(rq->env);
    const table *log = batchlog_entry_table(current_schema(c, rq->env));
    mutation m = batchlog_entry_removal(log, uuid_bytes(&(uuid){{1}}), now_us, now_us);
    m.table = (uuid){{2}}; /* a replay keeps it, and waits for the schema */
    const mutation *list = &m;
    return batchlog_put(c, rq, &(batchlog_entry){uuid_time(now_us, 0, 1), now_us, &list, 1});
}

/* Returns during the last steps, with a batch that the subject has yet to hand over. */
static stream *co_fn leave_with_a_batch(small_ring *r)
{
    const node *n = r->members[SUBJECT].node;
    stream *s = post(r, "decommission?force=true");
    while (n->ring->change.step != STEP_SWITCHED)
        env_sleep_us(sim_env(r->sim), 100);
    check(small_ring_call(r, SUBJECT, log_batch, NULL) == 0);
    return s;
}

static void co_fn decommission_with_a_batch(small_ring *r)
{
    for (unsigned i = 0; i < 3; i++) /* a sync takes longer than a round of gossip */
        sim_node_slow(r->members[i].host, 10, 20);
    stream *s = leave_with_a_batch(r);
    check(stream_wait(s, 1, env_mono_us(sim_env(r->sim)) + PROMPT_MS * 1000) == 0);
    check(node_get_state(r->members[SUBJECT].node) == NODE_DECOMMISSIONED);
    stream_close(s);
}

static void co_fn stop_during_the_hand_over(small_ring *r)
{
    stream *s = leave_with_a_batch(r);
    const node *n = r->members[SUBJECT].node;
    while (membership_is_busy(cluster_membership(n)))
        env_sleep_us(sim_env(r->sim), 10);
    freeze_others(r);
    small_ring_sleep_ms(r, 100);
    check(node_get_state(n) == NODE_LEAVING);
    stop_promptly(r, SUBJECT);
    stream_close(s);
}

/* The vote is repeated for minutes, because the failure detector is very patient. */
static void co_fn stop_during_a_vote(small_ring *r)
{
    char path[80], id[UUID_TEXT];
    snprintf(path, sizeof path, "removenode?host_id=%s",
             uuid_format(r->members[0].node->host_id, id));
    sim_member_stop(&r->members[0]);
    small_ring_sleep_ms(r, 1000);
    sim_node_pause(r->members[1].host, true);
    stream *s = post(r, path);
    small_ring_sleep_ms(r, 1000);
    check(!stream_input(s).n);
    stop_promptly(r, SUBJECT);
    stream_close(s);
}

/* ---- clients and streams ---- */

static void co_fn stop_during_a_patient_write(small_ring *r)
{
    client c;
    const native_params p = client_params(CL_ALL);
    check(client_open(&c, sim_env(r->sim), r->members[SUBJECT].address, 9042, 1000000,
                      &(err_info){0}) == 0);
    freeze_others(r);
    client_ask(&c, "INSERT INTO ks.t (k, c) VALUES (1, 1)", &p);
    small_ring_sleep_ms(r, 100);
    stop_promptly(r, SUBJECT);
    client_close(&c);
}

static void co_fn stop_a_throttled_sender(small_ring *r)
{
    char text[80];
    for (int k = 0; k < 100; k++) {
        snprintf(text, sizeof text, "INSERT INTO ks.t (k, c, v) VALUES (%d, 1, 1)", k);
        check(small_ring_query(r, SUBJECT, CL_ALL, text) == 0);
    }
    for (unsigned i = 0; i < SUBJECT; i++)
        coordinator_limit_streams(r->members[i].node->coordinator, STREAM_LIMIT_ALL, 1);
    stream *s = post(r, "rebuild");
    small_ring_sleep_ms(r, 3000);
    check(stream_is_rebuilding(r->members[SUBJECT].node->coordinator));
    stop_promptly(r, 1);
    stop_promptly(r, SUBJECT); /* it waits for the other sender */
    stop_promptly(r, 0);
    stream_close(s);
}

/* ---- the last resort ---- */

typedef struct stuck_stop {
    node *node;
    bool has_given_up, durable;
} stuck_stop;

static void co_fn never_end(void *arg)
{
    env_sleep_until(((node *)arg)->home, NO_DEADLINE);
}

static void note_giving_up(void *arg, bool durable)
{
    stuck_stop *x = arg;
    x->has_given_up = true;
    x->durable = durable;
}

static void co_fn stop_in_vain(void *arg)
{
    stuck_stop *x = arg;
    background_spawn(&x->node->cluster_tasks, never_end, x->node);
    node_shut_down(x->node, &(admin *){NULL}, watchdog_start(x->node, note_giving_up, x));
}

static void co_fn give_up_a_stuck_stop(small_ring *r)
{
    stuck_stop x = {r->members[SUBJECT].node};
    check(small_ring_query(r, SUBJECT, CL_ALL, "INSERT INTO ks.t (k, c) VALUES (1, 1)") == 0);
    sim_node_run(r->members[SUBJECT].host, stop_in_vain, &x);
    small_ring_sleep_ms(r, WATCHDOG_PATIENCE_US / 1000 - 1000);
    check(!x.has_given_up);
    small_ring_sleep_ms(r, 5000);
    check(x.has_given_up && x.durable);
    sim_member_crash(&r->members[SUBJECT], SIM_LOSE_UNSYNCED);
    small_ring_start(r, SUBJECT);
    check(small_ring_select(r, SUBJECT, CL_ALL, "SELECT * FROM ks.t") == 1);
}

#define TEST(scene, config)                                                                        \
    static void test_##scene(void **state)                                                         \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run(config, scene);                                                             \
    }
TEST(decommission_with_a_batch, NULL)
TEST(stop_during_the_hand_over, NULL)
TEST(stop_during_a_vote, "phi_convict_threshold: 16\n")
TEST(stop_during_a_patient_write, "write_request_timeout: 10m\n")
TEST(stop_a_throttled_sender, NULL)
TEST(give_up_a_stuck_stop, NULL)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_decommission_with_a_batch),
        cmocka_unit_test(test_stop_during_the_hand_over),
        cmocka_unit_test(test_stop_during_a_vote),
        cmocka_unit_test(test_stop_during_a_patient_write),
        cmocka_unit_test(test_stop_a_throttled_sender),
        cmocka_unit_test(test_give_up_a_stuck_stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
