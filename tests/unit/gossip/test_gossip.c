/* Gossip: clusters of state machines on a bad network. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "tests/unit/gossip/net.h"
#include "tests/unit/test_main.h"

#define S(n) ((int64_t)((n)*1000000))

static void start_all(net *w, unsigned n, uint64_t seed)
{
    net_init(w, n, seed);
    for (unsigned i = 0; i < n; i++)
        net_start(w, i, 1000, ENDPOINT_NORMAL);
}

/* ---- forming ---- */

static void three_nodes_find_each_other(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        net w;
        start_all(&w, 3, seed);
        net_run(&w, S(3));
        assert_true(net_converged(&w));
        net_run(&w, S(600));
        assert_true(net_converged(&w));
        for (unsigned i = 0; i < 3; i++) {
            assert_int_equal(w.ups[i], 2);
            assert_int_equal(w.downs[i], 0);
        }
        net_done(&w);
    }
}

static void many_converge_on_a_bad_network(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        net w;
        start_all(&w, 16, seed);
        w.loss_percent = 30;
        w.delay_us = S(2);
        net_run(&w, S(120));
        w.loss_percent = 0;
        net_run(&w, S(10));
        assert_true(net_converged(&w));
        net_done(&w);
    }
}

static void spread(net *w, unsigned i, const char *schema)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_text(w->nodes[i], STATE_SCHEMA, schema, &out);
    gossip_spread(w->nodes[i], &out);
    net_apply(w, i, &out);
    gossip_output_done(&out);
}

static void a_change_is_known_at_once_when_spread(void **state)
{
    (void)state;
    net w;
    start_all(&w, 5, 3);
    net_run(&w, S(5));
    spread(&w, 2, "59adb24e-f3cd-3e02-97f0-5b395827453f");
    net_run(&w, 10000);
    assert_true(net_converged(&w));
    net_done(&w);
}

static void joining_ones_are_in_the_ring_without_tokens(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 5);
    net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
    net_run(&w, S(4));
    for (unsigned i = 0; i < 4; i++) {
        ring *r = gossip_ring(w.nodes[i]);
        assert_int_equal(r->n_endpoints, 4);
        assert_int_equal(r->n_tokens, 6);
        assert_int_equal(r->local, i);
        assert_string_equal(r->endpoints[1].address, "10.0.0.2");
        assert_string_equal(r->endpoints[1].rack, "r1");
        assert_int_equal(r->endpoints[2].native_port, 9042);
        assert_int_equal(r->endpoints[3].status, ENDPOINT_JOINING);
        assert_true(uuid_eq(r->endpoints[0].host_id, uuid_random(0, 1)));
        assert_int_equal(token_to_int(r->tokens[3].token), 1500);
        assert_true(r->endpoints[0].alive && r->endpoints[3].alive);
        ring_unref(r);
    }
    net_done(&w);
}

static void tell_step(net *w, uint64_t epoch, transition_step step)
{
    const transition t = {
        .epoch = epoch, .first_epoch = 1, .step = step, .new_host = uuid_random(3, 1)};
    buf b = {0};
    gossip_output out;
    transition_encode(&t, &b);
    gossip_output_init(&out);
    gossip_set(w->nodes[0], STATE_TRANSITION, buf_view(&b), &out);
    gossip_output_done(&out);
    buf_done(&b);
}

static bool is_known(const net *w, unsigned viewer, unsigned i)
{
    return gossip_find(w->nodes[viewer], net_address(i));
}

/* Else writes would pass by one that has taken its ranges over and is back soon. */
static void a_silent_one_that_joins_is_forgotten_only_when_that_is_cancelled(void **state)
{
    (void)state;
    net w;
    buf kept = {0};
    start_all(&w, 3, 29);
    net_run(&w, S(5));
    net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
    tell_step(&w, 1, STEP_STREAMING);
    net_run(&w, S(5));
    net_kill(&w, 3);
    gossip_save(w.nodes[2], &kept);
    net_kill(&w, 2);
    net_start(&w, 2, 2000, ENDPOINT_NORMAL);
    assert_int_equal(gossip_recall(w.nodes[2], buf_view(&kept), NULL), 0);
    assert_true(is_known(&w, 2, 3));
    net_run(&w, S(100));
    for (unsigned i = 0; i < 3; i++)
        assert_true(is_known(&w, i, 3));
    tell_step(&w, 2, STEP_CANCELLED);
    net_run(&w, S(50));
    for (unsigned i = 0; i < 3; i++)
        assert_false(is_known(&w, i, 3));
    net_done(&w);
    buf_done(&kept);
}

/* The nodes hear of it at different times, so one still knows it when another's quarantine ends. */
static void a_failed_joiner_is_not_passed_around_for_ever(void **state)
{
    (void)state;
    net w;
    start_all(&w, 5, 31);
    net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
    net_run(&w, S(5));
    net_kill(&w, 5);
    for (unsigned i = 1; i < 5; i++) {
        net_run(&w, S(20));
        net_kill(&w, i);
        net_start(&w, i, 2000, ENDPOINT_NORMAL);
    }
    net_run(&w, S(100));
    for (unsigned seconds = 0; seconds < 100; seconds++, net_run(&w, S(1)))
        for (unsigned i = 0; i < 5; i++)
            assert_false(is_known(&w, i, 5));
    net_start(&w, 5, 2000, ENDPOINT_JOINING);
    net_run(&w, S(5));
    assert_true(is_known(&w, 0, 5));
    net_done(&w);
}

/* ---- failing ---- */

static void a_killed_node_is_down_after_18_seconds(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        net w;
        start_all(&w, 3, seed);
        net_run(&w, S(60));
        net_kill(&w, 2);
        net_run(&w, S(14));
        assert_int_equal(net_alive(&w, 2), 2);
        net_run(&w, S(14));
        assert_int_equal(net_alive(&w, 2), 0);
        net_start(&w, 2, 2000, ENDPOINT_NORMAL);
        net_run(&w, S(3));
        assert_true(net_converged(&w));
        assert_int_equal(w.restarts[2], 2);
        assert_int_equal(w.downs[2], 2);
        assert_int_equal(w.downs[0] + w.downs[1], 0);
        net_done(&w);
    }
}

/* They come at once and many a second, unlike heartbeats, whose silence is measured. */
static void many_changes_make_nobody_impatient(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 31);
    for (int i = 0; i < 500; i++) {
        spread(&w, 2,
               i % 2 ? "59adb24e-f3cd-3e02-97f0-5b395827453f"
                     : "0d1e6a2c-6b3c-3c55-8a52-1f6f3f0c8a11");
        net_run(&w, 5000);
    }
    net_run(&w, S(60));
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(w.downs[i], 0);
    net_done(&w);
}

static void a_fast_restart_is_noticed(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 9);
    net_run(&w, S(60));
    net_kill(&w, 1);
    net_start(&w, 1, 1001, ENDPOINT_NORMAL);
    net_run(&w, S(3));
    assert_true(net_converged(&w));
    assert_int_equal(w.restarts[1], 2);
    net_done(&w);
}

static void a_shutdown_is_believed_at_once(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    start_all(&w, 4, 11);
    net_run(&w, S(10));
    gossip_output_init(&out);
    gossip_leave(w.nodes[3], &out);
    net_apply(&w, 3, &out);
    gossip_output_done(&out);
    net_kill(&w, 3);
    net_run(&w, 10000);
    assert_int_equal(net_alive(&w, 3), 0);
    net_run(&w, S(60)); /* what others still tell of it does not raise it */
    assert_int_equal(net_alive(&w, 3), 0);
    net_done(&w);
}

static void a_stopped_process_blames_nobody(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 13);
    net_run(&w, S(60));
    w.frozen[0] = true;
    net_run(&w, S(100));
    assert_int_equal(w.downs[0], 2);
    w.frozen[0] = false;
    net_run(&w, S(10));
    assert_true(net_converged(&w));
    assert_int_equal(w.downs[1] + w.downs[2], 0);
    net_done(&w);
}

static void partitions_heal(void **state)
{
    (void)state;
    net w;
    start_all(&w, 6, 17);
    net_run(&w, S(60));
    for (unsigned i = 0; i < 6; i++)
        for (unsigned k = 0; k < 6; k++)
            w.cut[i][k] = (i < 3) != (k < 3);
    net_run(&w, S(40));
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(net_alive(&w, i), 3);
    memset(w.cut, 0, sizeof w.cut);
    net_run(&w, S(30));
    assert_true(net_converged(&w));
    net_done(&w);
}

/* What goes out of node 2 arrives, but nothing reaches it: others hear of it, yet it is not up. */
static void one_way_is_not_up(void **state)
{
    (void)state;
    net w;
    net_init(&w, 3, 19);
    for (unsigned i = 0; i < 3; i++) {
        net_start(&w, i, 1000, ENDPOINT_NORMAL);
        w.cut[i][2] = true;
    }
    net_run(&w, S(30));
    assert_int_equal(net_alive(&w, 2), 1); /* itself */
    net_done(&w);
}

static void a_silent_fat_client_is_forgotten(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 23);
    net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
    net_run(&w, S(5));
    net_kill(&w, 3);
    net_run(&w, S(50));
    assert_int_equal(w.removed[3], 3);
    for (unsigned i = 0; i < 3; i++)
        assert_null(gossip_find(w.nodes[i], net_address(3)));
    net_kill(&w, 0); /* one with tokens stays, however long it is silent */
    net_run(&w, S(300));
    assert_non_null(gossip_find(w.nodes[1], net_address(0)));
    net_run(&w, S(60));
    net_start(&w, 3, 3000, ENDPOINT_NORMAL); /* after its quarantine it is welcome again */
    net_run(&w, S(10));
    assert_int_equal(net_alive(&w, 3), 3);
    net_done(&w);
}

static void a_live_fat_client_stays_with_a_short_ring_delay(void **state)
{
    (void)state;
    net w;
    net_init(&w, 4, 23);
    w.ring_delay_us = S(1);
    for (unsigned i = 0; i < w.n; i++)
        net_start(&w, i, 1000, i == 3 ? ENDPOINT_JOINING : ENDPOINT_NORMAL);
    net_run(&w, S(20));
    const unsigned removed = w.removed[3];
    net_run(&w, S(120));
    assert_int_equal(w.removed[3], removed);
    assert_int_equal(net_alive(&w, 3), 4);
    net_done(&w);
}

/* A node changes a state at the moment it is cut off, and another sets its status meanwhile. */
static void a_status_set_by_another_node_hides_no_state(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    start_all(&w, 3, 37);
    net_run(&w, S(5));
    while (gossip_find(w.nodes[0], net_address(2))->newest !=
           gossip_find(w.nodes[2], net_address(2))->newest)
        net_run(&w, 1000);
    for (unsigned i = 0; i < 2; i++)
        w.cut[i][2] = w.cut[2][i] = true;
    gossip_output_init(&out);
    gossip_set_text(w.nodes[2], STATE_RACK, "another", &out);
    gossip_set_status(w.nodes[0], uuid_random(2, 1), "removing", 0, &out);
    gossip_set_status(w.nodes[0], uuid_random(2, 1), "NORMAL", 0, &out);
    gossip_output_done(&out);
    net_run(&w, S(5));
    for (unsigned i = 0; i < 2; i++)
        w.cut[i][2] = w.cut[2][i] = false;
    net_run(&w, S(10));
    for (unsigned i = 0; i < 2; i++)
        assert_true(bytes_eq_str(member_value(gossip_find(w.nodes[i], net_address(2)), STATE_RACK),
                                 "another"));
    net_done(&w);
}

/* Another says it for it; one that was only away hears of it. */
static void a_removed_node_is_out_for_all(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    start_all(&w, 4, 31);
    net_run(&w, S(5));
    for (unsigned i = 0; i < 3; i++)
        w.cut[i][3] = w.cut[3][i] = true;
    net_run(&w, S(40));
    assert_int_equal(net_alive(&w, 3), 1);
    gossip_output_init(&out);
    gossip_set_status(w.nodes[0], uuid_random(3, 1), "removed", 1000, &out);
    net_apply(&w, 0, &out);
    gossip_output_done(&out);
    net_run(&w, S(5));
    for (unsigned i = 0; i < 3; i++) {
        ring *r = gossip_ring(w.nodes[i]);
        assert_int_equal(r->n_endpoints, 3);
        assert_int_equal(r->n_barred, 0); /* it knows of as many changes as they: none */
        assert_true(member_has_left(gossip_find(w.nodes[i], net_address(3))));
        ring_unref(r);
    }
    for (unsigned i = 0; i < 3; i++)
        w.cut[i][3] = w.cut[3][i] = false;
    net_run(&w, S(60));
    assert_int_equal(net_alive(&w, 3), 1);
    assert_true(w.expelled[3]);
    net_done(&w);
}

/* ---- identity ---- */

static gossip_body told(const char *address, int32_t generation, const char *host_id,
                        gossip_node *node, gossip_value *value)
{
    *value = (gossip_value){STATE_HOST_ID, 1, bytes_str(host_id)};
    *node = (gossip_node){bytes_str(address), generation, 5, 1, value};
    return (gossip_body){0, 1, NULL, node};
}

/* The sender is in the receiver's ring. */
static void receive(net *w, unsigned i, verb v, const gossip_body *b)
{
    buf text = {0};
    gossip_output out;
    gossip_body sent = *b;
    sent.ring = (ring_identity){true, false, uuid_bytes(&gossip_self(w->nodes[i])->host)};
    gossip_body_encode(&sent, &text);
    gossip_output_init(&out);
    assert_int_equal(gossip_receive(w->nodes[i], &(gossip_message){"10.0.0.9", v, buf_view(&text)},
                                    w->now_us, &out, NULL),
                     0);
    out.sends.n = 0;
    net_apply(w, i, &out);
    gossip_output_done(&out);
    buf_done(&text);
}

/* No shadow round warns it. The second host has the same generation, or a lower one. */
static void a_wiped_joiner_supersedes_its_earlier_run(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        net w;
        start_all(&w, 3, seed);
        net_run(&w, S(5));
        net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
        net_run(&w, S(seed % 4 < 2 ? 1.1 : 4));
        net_kill(&w, 3);
        w.hosts[3] = 9;
        net_start(&w, 3, seed % 2 ? 1000 : 900, ENDPOINT_JOINING);
        net_run(&w, S(8));
        assert_true(net_converged(&w));
        assert_int_equal(w.collisions, 0);
        net_done(&w);
    }
}

static void cut_pair(net *w, unsigned a, unsigned b, bool is_cut)
{
    w->cut[a][b] = w->cut[b][a] = is_cut;
}

/* Only the second seed knows the first run, whose versions the second run has passed by the time
 * that it reaches that seed. So no digest shows the difference. */
static void an_earlier_run_with_lower_versions_is_found(void **state)
{
    (void)state;
    net w;
    start_all(&w, 2, 7);
    net_run(&w, S(5));
    cut_pair(&w, 0, 1, true);
    cut_pair(&w, 0, 2, true);
    net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
    while (!is_known(&w, 1, 2))
        net_run(&w, S(1));
    net_kill(&w, 2);
    cut_pair(&w, 0, 2, false);
    cut_pair(&w, 1, 2, true);
    w.hosts[2] = 9;
    net_start(&w, 2, 1000, ENDPOINT_JOINING);
    net_run(&w, S(10));
    cut_pair(&w, 0, 1, false);
    cut_pair(&w, 1, 2, false);
    net_run(&w, S(10));
    assert_true(net_converged(&w));
    net_done(&w);
}

/* The token owner at an address is replaced while a node is paused and still regards it as up. */
static void a_paused_node_accepts_a_new_host_at_an_address(void **state)
{
    (void)state;
    net w;
    start_all(&w, 3, 41);
    net_run(&w, S(5));
    w.frozen[1] = true;
    net_kill(&w, 2);
    net_run(&w, S(40));
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_status(w.nodes[0], uuid_random(2, 1), "removed", 0, &out);
    gossip_output_done(&out);
    w.hosts[2] = 9;
    net_start(&w, 2, 2000, ENDPOINT_JOINING);
    net_run(&w, S(10));
    w.frozen[1] = false;
    net_run(&w, S(3));
    assert_int_equal(gossip_find(w.nodes[1], net_address(2))->generation, 2000);
    assert_int_equal(w.collisions, 0);
    net_done(&w);
}

static void other_hosts_do_not_take_addresses(void **state)
{
    (void)state;
    net w;
    gossip_node node;
    gossip_value value;
    const char *host = "11111111-1111-1111-1111-111111111111";
    start_all(&w, 3, 29);
    net_run(&w, S(5));
    gossip_body b = told("10.0.0.3", 5000, host, &node, &value);
    receive(&w, 0, VERB_GOSSIP_ACK2, &b);
    receive(&w, 0, VERB_GOSSIP_ACK2, &b); /* said once */
    assert_int_equal(w.collisions, 1);
    assert_int_equal(gossip_find(w.nodes[0], "10.0.0.3")->generation, 1000);
    b = told("10.0.0.1", 5000, host, &node, &value); /* this node itself */
    receive(&w, 0, VERB_GOSSIP_ACK2, &b);
    assert_int_equal(w.collisions, 2);
    b = told("10.0.0.2", 500, host, &node, &value); /* an earlier life */
    receive(&w, 0, VERB_GOSSIP_ACK2, &b);
    assert_int_equal(gossip_find(w.nodes[0], "10.0.0.2")->generation, 1000);
    b = told("not an ip", 500, host, &node, &value);
    receive(&w, 0, VERB_GOSSIP_ACK2, &b);
    assert_int_equal(gossip_size(w.nodes[0]), 3);
    net_run(&w, S(5));
    assert_true(net_converged(&w));
    net_done(&w);
}

static void shadow(net *w, unsigned i)
{
    gossip_output out;
    w->next_tick_us[i] = INT64_MAX;
    gossip_output_init(&out);
    gossip_shadow(w->nodes[i], &out);
    net_apply(w, i, &out);
    gossip_output_done(&out);
    net_run(w, S(1));
}

static void a_shadow_round_learns_and_tells_nothing(void **state)
{
    (void)state;
    net w;
    int32_t generation;
    err_info e;
    start_all(&w, 3, 31);
    net_run(&w, S(5));
    net_start(&w, w.n++, 1000, ENDPOINT_NORMAL);
    shadow(&w, 3);
    assert_true(gossip_shadow_done(w.nodes[3]));
    assert_int_equal(gossip_size(w.nodes[3]), 4);
    assert_null(gossip_find(w.nodes[0], net_address(3)));
    assert_int_equal(gossip_shadow_check(w.nodes[3], uuid_random(3, 1), &generation, &e), 0);
    assert_int_equal(generation, 1000);
    w.next_tick_us[3] = w.now_us;
    net_run(&w, 10000); /* at the first tick all that it was told of are asked */
    assert_int_equal(net_alive(&w, 0), 4);
    net_run(&w, S(3));
    assert_true(net_converged(&w));
    net_done(&w);
}

static void a_shadow_round_finds_an_earlier_life(void **state)
{
    (void)state;
    net w;
    int32_t generation;
    err_info e;
    start_all(&w, 3, 37);
    net_run(&w, S(5));
    net_kill(&w, 2);
    net_start(&w, 2, 900, ENDPOINT_NORMAL); /* the clock went back */
    shadow(&w, 2);
    assert_int_equal(gossip_shadow_check(w.nodes[2], uuid_random(2, 1), &generation, &e), 0);
    assert_int_equal(generation, 1001);
    assert_int_equal(gossip_shadow_check(w.nodes[2], uuid_random(2, 2), &generation, &e),
                     ERR_EXISTS);
    gossip_restart(w.nodes[2], 1001);
    w.next_tick_us[2] = w.now_us;
    net_run(&w, S(3));
    assert_true(net_converged(&w));
    net_done(&w);
}

static void a_wiped_joiner_has_lost_data_only_after_its_change_settled(void **state)
{
    (void)state;
    for (transition_step step = STEP_STREAMING; step <= STEP_SWITCHED; step++) {
        net w;
        int32_t generation;
        err_info e;
        start_all(&w, 3, 29);
        net_run(&w, S(5));
        net_start(&w, w.n++, 1000, ENDPOINT_JOINING);
        tell_step(&w, 1, step);
        net_run(&w, S(5));
        net_kill(&w, 3);
        net_start(&w, 3, 2000, ENDPOINT_JOINING);
        shadow(&w, 3);
        assert_int_equal(gossip_shadow_check(w.nodes[3], uuid_random(3, 2), &generation, &e),
                         step == STEP_SWITCHED ? ERR_EXISTS : 0);
        net_done(&w);
    }
}

static void a_coordinator_that_misses_a_change_is_barred(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    start_all(&w, 4, 29);
    gossip_output_init(&out);
    gossip_set_text(w.nodes[3], STATE_STATUS, STATUS_COORDINATOR, &out);
    gossip_output_done(&out);
    net_run(&w, S(5));
    tell_step(&w, 1, STEP_CANCELLED);
    for (unsigned down = 0; down < 2; down++) {
        net_run(&w, S(25));
        ring *r = gossip_ring(w.nodes[0]);
        assert_int_equal(r->n_endpoints, 3);
        assert_int_equal(r->n_barred, down);
        ring_unref(r);
        if (!down)
            net_kill(&w, 3);
    }
    net_done(&w);
}

static void assert_placed(const gossip *g, unsigned n, unsigned n_alive)
{
    ring *r = gossip_ring((gossip *)g);
    unsigned alive = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        alive += r->endpoints[i].alive;
    assert_int_equal(r->n_endpoints, n);
    assert_int_equal(r->n_tokens, 2 * n);
    assert_int_equal(alive, n_alive);
    ring_unref(r);
}

/* All stop; the first to come back knows the others' places, and who is gone for good is down. */
static void a_new_life_knows_who_holds_what(void **state)
{
    (void)state;
    net w;
    buf kept = {0};
    start_all(&w, 4, 43);
    net_run(&w, S(5));
    gossip_save(w.nodes[3], &kept);
    for (unsigned i = 0; i < 4; i++)
        net_kill(&w, i);
    net_start(&w, 3, 2000, ENDPOINT_NORMAL);
    assert_placed(w.nodes[3], 1, 1);
    assert_int_equal(gossip_recall(w.nodes[3], buf_view(&kept), NULL), 0);
    assert_placed(w.nodes[3], 4, 1);
    net_run(&w, S(60));
    assert_placed(w.nodes[3], 4, 1);
    net_start(&w, 0, 2000, ENDPOINT_NORMAL);
    net_start(&w, 1, 1000, ENDPOINT_NORMAL); /* as if it had never been away */
    net_run(&w, S(10));
    assert_placed(w.nodes[0], 4, 3);
    assert_placed(w.nodes[1], 4, 3);
    assert_placed(w.nodes[3], 4, 3);
    assert_int_equal(gossip_recall(w.nodes[3], bytes_of(kept.p, kept.n / 2), NULL), ERR_CORRUPT);
    net_done(&w);
    buf_done(&kept);
}

/* Node 2 misses the removal of node 3, and then all nodes restart. */
static void a_removal_survives_a_restart_of_all_nodes(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    buf kept[3] = {{0}};
    start_all(&w, 4, 61);
    net_run(&w, S(5));
    net_kill(&w, 3);
    gossip_save(w.nodes[2], &kept[2]);
    net_kill(&w, 2);
    gossip_output_init(&out);
    gossip_set_status(w.nodes[0], uuid_random(3, 1), "removed", 0, &out);
    gossip_output_done(&out);
    net_run(&w, S(5));
    for (unsigned i = 0; i < 2; i++) {
        gossip_save(w.nodes[i], &kept[i]);
        net_kill(&w, i);
    }
    w.now_us += 30 * S(86400.0); /* the monotonic clock counts the machine's uptime */
    for (unsigned i = 0; i < 3; i++) {
        net_start(&w, i, 2000, ENDPOINT_NORMAL);
        assert_int_equal(gossip_recall(w.nodes[i], buf_view(&kept[i]), NULL), 0);
        buf_done(&kept[i]);
    }
    net_run(&w, S(300));
    for (unsigned i = 0; i < 3; i++)
        assert_placed(w.nodes[i], 3, 3);
    net_done(&w);
}

/* Node 2 is down while node 3 is removed, and while another host fails to join at that address. */
static void a_failed_join_does_not_erase_a_removal(void **state)
{
    (void)state;
    for (unsigned restarts = 0; restarts < 2; restarts++) {
        net w;
        gossip_output out;
        buf kept[3] = {{0}};
        start_all(&w, 4, 67);
        net_run(&w, S(5));
        net_kill(&w, 3);
        gossip_save(w.nodes[2], &kept[2]);
        net_kill(&w, 2);
        gossip_output_init(&out);
        gossip_set_status(w.nodes[0], uuid_random(3, 1), "removed", 0, &out);
        gossip_output_done(&out);
        net_run(&w, S(5));
        w.hosts[3] = 9;
        net_start(&w, 3, 1500, ENDPOINT_JOINING);
        net_run(&w, S(5));
        net_kill(&w, 3);
        for (unsigned i = 0; i < 2 * restarts; i++) {
            gossip_save(w.nodes[i], &kept[i]);
            net_kill(&w, i);
        }
        for (unsigned i = restarts ? 0 : 2; i < 3; i++) {
            net_run(&w, S(i == 2 ? 200 : 0));
            net_start(&w, i, 2000, ENDPOINT_NORMAL);
            assert_int_equal(gossip_recall(w.nodes[i], buf_view(&kept[i]), NULL), 0);
            buf_done(&kept[i]);
        }
        net_run(&w, S(10));
        for (unsigned i = 0; i < 3; i++)
            assert_placed(w.nodes[i], 3, 3);
        net_done(&w);
    }
}

static unsigned holders(const net *w, unsigned viewer, unsigned host)
{
    ring *r = gossip_ring(w->nodes[viewer]);
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        n += uuid_eq(r->endpoints[i].host_id, uuid_random(host, 1));
    ring_unref(r);
    return n;
}

/* Node 2 comes back at 10.0.0.5. */
static void a_host_that_moves_leaves_its_old_address(void **state)
{
    (void)state;
    for (unsigned alive = 0; alive < 2;
         alive++) { /* the old one may still be running: a copied disk */
        net w;
        buf kept = {0};
        start_all(&w, 4, 53 + alive);
        net_run(&w, S(5));
        gossip_save(w.nodes[0], &kept);
        if (!alive)
            net_kill(&w, 2);
        w.n = 5;
        w.hosts[4] = 2;
        net_start(&w, 4, 2000, ENDPOINT_NORMAL);
        net_run(&w, S(10));
        for (unsigned i = 0; i < 5; i++) {
            if (i == 2)
                continue;
            assert_null(gossip_find(w.nodes[i], "10.0.0.3"));
            assert_placed(w.nodes[i], 4, 4);
            assert_int_equal(holders(&w, i, 2), 1);
        }
        assert_true(w.removed[2] >= 3 && w.is_superseded[2] == alive);
        net_kill(&w, 0); /* whose memory has the old address */
        net_start(&w, 0, 2000, ENDPOINT_NORMAL);
        assert_int_equal(gossip_recall(w.nodes[0], buf_view(&kept), NULL), 0);
        net_run(&w, S(10));
        assert_null(gossip_find(w.nodes[0], "10.0.0.3"));
        assert_int_equal(holders(&w, 0, 2), 1);
        net_done(&w);
        buf_done(&kept);
    }
}

/* Whom an answer brought up, and who then says nothing more, is down in the end. */
static void a_recalled_one_that_falls_silent_is_down(void **state)
{
    (void)state;
    net w;
    buf kept = {0};
    start_all(&w, 2, 47);
    net_run(&w, S(5));
    gossip_save(w.nodes[1], &kept);
    net_kill(&w, 1);
    net_start(&w, 1, 2000, ENDPOINT_NORMAL);
    assert_int_equal(gossip_recall(w.nodes[1], buf_view(&kept), NULL), 0);
    gossip_output out;
    gossip_output_init(&out);
    gossip_echoed(w.nodes[1], net_address(0), true, w.now_us, &out);
    gossip_output_done(&out);
    assert_placed(w.nodes[1], 2, 2);
    net_kill(&w, 0);
    net_run(&w, S(60));
    assert_placed(w.nodes[1], 2, 1);
    net_done(&w);
    buf_done(&kept);
}

static void garbage_is_refused(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    start_all(&w, 1, 41);
    gossip_output_init(&out);
    assert_int_equal(
        gossip_receive(w.nodes[0],
                       &(gossip_message){"10.0.0.9", VERB_GOSSIP_SYN, bytes_str("\xff\xff")}, 0,
                       &out, NULL),
        ERR_CORRUPT);
    assert_int_equal(
        gossip_receive(w.nodes[0],
                       &(gossip_message){"10.0.0.9", VERB_MUTATION, bytes_of("\0\0", 2)}, 0, &out,
                       NULL),
        ERR_PROTOCOL);
    assert_int_equal(out.sends.n, 0);
    gossip_output_done(&out);
    net_done(&w);
}

/* ---- the detector ---- */

static void phi_grows_with_silence(void **state)
{
    (void)state;
    arrival_window a = {0};
    assert_false(arrival_window_suspect(&a, S(1000), 8));
    int64_t now = S(1);
    for (int i = 0; i < 3000; i++, now += S(1))
        arrival_window_report(&a, now, S(2), 1);
    now -= S(1);
    assert_false(arrival_window_suspect(&a, now + S(18), 8));
    assert_true(arrival_window_suspect(&a, now + S(19), 8));
    assert_true(arrival_window_suspect(&a, now + S(12), 5));
    arrival_window_report(&a, now + S(100), S(2), 1); /* an outage is no sample */
    assert_true(arrival_window_suspect(&a, now + S(119), 8));
    arrival_window_clear(&a);
    for (int i = 0; i < 3000;
         i++, now += S(3)) /* news of three signs at once: as if each had come */
        arrival_window_report(&a, now, S(2), 3);
    assert_false(arrival_window_suspect(&a, now - S(3) + S(18), 8));
    assert_true(arrival_window_suspect(&a, now - S(3) + S(19), 8));
    arrival_window_clear(&a);
    for (int i = 0; i < 3000; i++) { /* many signs a second: the detector is quicker */
        arrival_window_report(&a, now, S(2), 1);
        now += 250000;
    }
    assert_true(arrival_window_suspect(&a, now + S(5), 8));
    arrival_window_done(&a);
}

/* ---- what clients hear ---- */

static void hear(void *arg, ring_news news, const endpoint *e)
{
    static const char *const words[] = {[NEWS_NEW_NODE] = "new",
                                        [NEWS_REMOVED_NODE] = "removed",
                                        [NEWS_MOVED_NODE] = "moved",
                                        [NEWS_UP] = "up",
                                        [NEWS_DOWN] = "down"};
    char *heard = arg;
    assert_string_equal(e->address, "10.0.0.3");
    strcat(strcat(heard, words[news]), " ");
}

/* After a while, by those who are connected to the first node. */
static void expect_heard(net *w, ring **seen, const char *want)
{
    char heard[64] = "";
    for (int i = 0; i < 40; i++) {
        net_run(w, S(0.1));
        ring *now = gossip_ring(w->nodes[0]);
        ring_compare(*seen, now, hear, heard);
        ring_unref(*seen);
        *seen = now;
    }
    assert_string_equal(heard, want);
}

static void announce(net *w, unsigned i, application_state state, const char *text)
{
    gossip_output out;
    gossip_output_init(&out);
    gossip_set_text(w->nodes[i], state, text, &out);
    net_apply(w, i, &out);
    gossip_output_done(&out);
}

static void serve(net *w, unsigned i, const char *serves)
{
    announce(w, i, STATE_RPC_READY, serves);
}

static void clients_hear_of_a_node_when_it_serves(void **state)
{
    (void)state;
    net w;
    start_all(&w, 2, 17);
    net_run(&w, S(60));
    ring *seen = gossip_ring(w.nodes[0]);
    net_start(&w, w.n++, 1000, ENDPOINT_NORMAL);
    expect_heard(&w, &seen, "");
    serve(&w, 2, "true");
    expect_heard(&w, &seen, "new up ");
    serve(&w, 2, "false");
    expect_heard(&w, &seen, "down ");
    serve(&w, 2, "true");
    expect_heard(&w, &seen, "up ");
    net_kill(&w, 2);
    net_start(&w, 2, 2000, ENDPOINT_NORMAL); /* nobody missed it */
    expect_heard(&w, &seen, "down ");
    serve(&w, 2, "true");
    expect_heard(&w, &seen, "up ");
    announce(&w, 2, STATE_RPC_ADDRESS, "192.0.2.3");
    expect_heard(&w, &seen, "new ");
    net_kill(&w, 2);
    net_start(&w, 2, 3000, ENDPOINT_JOINING);
    expect_heard(&w, &seen, "down ");
    net_kill(&w, 2);
    net_run(&w, S(60));
    expect_heard(&w, &seen, "removed ");
    ring_unref(seen);
    net_done(&w);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(three_nodes_find_each_other),
        cmocka_unit_test(many_converge_on_a_bad_network),
        cmocka_unit_test(a_change_is_known_at_once_when_spread),
        cmocka_unit_test(joining_ones_are_in_the_ring_without_tokens),
        cmocka_unit_test(a_killed_node_is_down_after_18_seconds),
        cmocka_unit_test(many_changes_make_nobody_impatient),
        cmocka_unit_test(a_fast_restart_is_noticed),
        cmocka_unit_test(a_shutdown_is_believed_at_once),
        cmocka_unit_test(a_stopped_process_blames_nobody),
        cmocka_unit_test(partitions_heal),
        cmocka_unit_test(one_way_is_not_up),
        cmocka_unit_test(a_silent_fat_client_is_forgotten),
        cmocka_unit_test(a_live_fat_client_stays_with_a_short_ring_delay),
        cmocka_unit_test(a_silent_one_that_joins_is_forgotten_only_when_that_is_cancelled),
        cmocka_unit_test(a_wiped_joiner_supersedes_its_earlier_run),
        cmocka_unit_test(an_earlier_run_with_lower_versions_is_found),
        cmocka_unit_test(a_paused_node_accepts_a_new_host_at_an_address),
        cmocka_unit_test(other_hosts_do_not_take_addresses),
        cmocka_unit_test(a_shadow_round_learns_and_tells_nothing),
        cmocka_unit_test(a_shadow_round_finds_an_earlier_life),
        cmocka_unit_test(a_wiped_joiner_has_lost_data_only_after_its_change_settled),
        cmocka_unit_test(a_coordinator_that_misses_a_change_is_barred),
        cmocka_unit_test(a_failed_joiner_is_not_passed_around_for_ever),
        cmocka_unit_test(a_new_life_knows_who_holds_what),
        cmocka_unit_test(a_removal_survives_a_restart_of_all_nodes),
        cmocka_unit_test(a_failed_join_does_not_erase_a_removal),
        cmocka_unit_test(a_host_that_moves_leaves_its_old_address),
        cmocka_unit_test(a_recalled_one_that_falls_silent_is_down),
        cmocka_unit_test(clients_hear_of_a_node_when_it_serves),
        cmocka_unit_test(a_status_set_by_another_node_hides_no_state),
        cmocka_unit_test(a_removed_node_is_out_for_all),
        cmocka_unit_test(garbage_is_refused),
        cmocka_unit_test(phi_grows_with_silence),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
