/* Hosts that take each other's addresses, and rings that were founded separately. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "runtime/random.h"
#include "tests/unit/gossip/net.h"
#include "tests/unit/test_main.h"

#define S(n) ((int64_t)(n)*1000000)

enum { HOSTS = 5, ADDRESSES = 6, NOWHERE = ADDRESSES };

typedef struct moving_ring {
    net net;
    random_state dice;
    buf saved[HOSTS];
    unsigned address[HOSTS]; /* NOWHERE: the host is down */
    int32_t generation[HOSTS];
} moving_ring;

static unsigned draw(moving_ring *x, unsigned n)
{
    return (unsigned)random_below(&x->dice, n);
}

static void assert_whole(gossip *g)
{
    ring *r = gossip_ring(g);
    assert_int_equal(r->n_endpoints, HOSTS);
    for (unsigned host = 0; host < HOSTS; host++) {
        const uuid id = uuid_random(host, 1);
        assert_non_null(ring_host(r, &id));
    }
    ring_unref(r);
}

static void run_and_check(moving_ring *x, int64_t us)
{
    for (; us > 0; us -= S(1) / 10) {
        net_run(&x->net, S(1) / 10);
        for (unsigned i = 0; i < ADDRESSES; i++)
            if (x->net.nodes[i])
                assert_whole(x->net.nodes[i]);
    }
}

static void stop_host(moving_ring *x, unsigned host)
{
    gossip *g = x->net.nodes[x->address[host]];
    x->saved[host].n = 0;
    gossip_save(g, &x->saved[host]);
    x->generation[host] = gossip_self(g)->generation;
    net_kill(&x->net, x->address[host]);
    x->address[host] = NOWHERE;
}

/* The hosts' clocks differ, so the last holder of an address may have a higher generation. */
static void start_host(moving_ring *x, unsigned host)
{
    const char *seeds[ADDRESSES];
    unsigned at;
    while (x->net.nodes[at = draw(x, ADDRESSES)])
        ;
    x->net.hosts[at] = host;
    x->address[host] = at;
    net_start(&x->net, at, x->generation[host] + 1 + (int32_t)draw(x, 20), ENDPOINT_NORMAL);
    assert_int_equal(gossip_recall(x->net.nodes[at], buf_view(&x->saved[host]), NULL), 0);
    for (unsigned i = 0; i < ADDRESSES; i++)
        seeds[i] = net_address(i);
    gossip_set_seeds(x->net.nodes[at], seeds, ADDRESSES);
}

static void no_node_loses_a_member_while_addresses_change(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        moving_ring x = {0};
        random_seed(&x.dice, seed);
        net_init(&x.net, ADDRESSES, seed);
        for (unsigned host = 0; host < HOSTS; host++)
            net_start(&x.net, x.address[host] = host, 1000, ENDPOINT_NORMAL);
        net_run(&x.net, S(5));
        x.net.were_members = true;
        x.net.loss_percent = seed % 2 ? 10 : 0;
        for (unsigned step = 0; step < 30; step++) {
            const unsigned host = draw(&x, HOSTS);
            (x.address[host] == NOWHERE ? start_host : stop_host)(&x, host);
            run_and_check(&x, draw(&x, 2) ? 0 : S(draw(&x, 6)));
        }
        for (unsigned host = 0; host < HOSTS; host++)
            if (x.address[host] == NOWHERE)
                start_host(&x, host);
        x.net.loss_percent = 0;
        run_and_check(&x, S(30));
        assert_true(net_converged(&x.net));
        for (unsigned host = 0; host < HOSTS; host++)
            buf_done(&x.saved[host]);
        net_done(&x.net);
    }
}

/* Nodes 0 and 2 form one ring, and 1 and 3 another. Nodes 0 and 1 are the seeds of all. */
static void rings_merge_only_without_a_history(void **state)
{
    (void)state;
    for (unsigned histories = 0; histories < 4; histories++) {
        net w;
        net_init(&w, 4, histories);
        for (unsigned i = 0; i < 4; i++) {
            net_start(&w, i, 1000, ENDPOINT_NORMAL);
            for (unsigned k = 0; k < 4; k++)
                w.cut[i][k] = i % 2 != k % 2;
        }
        net_run(&w, S(5));
        for (unsigned i = 0; i < 2; i++)
            if (histories >> i & 1)
                gossip_note_history(w.nodes[2 + i]);
        net_run(&w, S(5));
        memset(w.cut, 0, sizeof w.cut);
        net_run(&w, S(30));
        for (unsigned i = 0; i < 4; i++) {
            assert_int_equal(gossip_size(w.nodes[i]), histories ? 2 : 4);
            assert_int_equal(gossip_has_history(w.nodes[i]), histories >> i % 2 & 1);
            assert_int_equal(w.has_met_other_ring[i], histories >> (1 - i % 2) & 1);
        }
        net_done(&w);
    }
}

/* Node 0 still takes the address of node 2 for that of a live member, when another ring has it. */
static void a_push_does_not_reach_another_ring(void **state)
{
    (void)state;
    net w;
    gossip_output out;
    net_init(&w, 3, 1);
    net_start(&w, 0, 1000, ENDPOINT_NORMAL);
    net_start(&w, 2, 1000, ENDPOINT_NORMAL);
    net_run(&w, S(5));
    net_kill(&w, 2);
    w.hosts[2] = 7;
    net_start(&w, 2, 2000, ENDPOINT_NORMAL);
    w.next_tick_us[0] = w.next_tick_us[2] = INT64_MAX;
    gossip_note_history(w.nodes[0]);
    gossip_note_history(w.nodes[2]);
    gossip_output_init(&out);
    gossip_push(w.nodes[0], &out);
    assert_int_equal(out.sends.n, 1);
    net_apply(&w, 0, &out);
    gossip_output_done(&out);
    net_run(&w, S(1));
    assert_int_equal(gossip_size(w.nodes[2]), 1);
    net_done(&w);
}

static void start_admitted(net *w, unsigned i, int32_t generation, const char *admitted)
{
    gossip_output out;
    net_start(w, i, generation, ENDPOINT_NORMAL);
    gossip_output_init(&out);
    gossip_set_text(w->nodes[i], STATE_ADMITTED, admitted, &out);
    gossip_output_done(&out);
}

/* Host 3 is removed while node 2 is cut off. It then restarts, and may meet node 2 first. */
static void a_removed_host_returns_only_if_it_was_admitted_again(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < 8; variant++) {
        const bool is_admitted = variant & 1, meets_unaware = variant & 2;
        const unsigned at = variant & 4 ? 4 : 3;
        const uuid host = uuid_random(3, 1);
        net w;
        gossip_output out;
        buf saved = {0};
        net_init(&w, 5, variant);
        for (unsigned i = 0; i < 4; i++)
            start_admitted(&w, i, 1000, "1000");
        net_run(&w, S(5));
        gossip_save(w.nodes[3], &saved);
        net_kill(&w, 3);
        for (unsigned i = 0; i < 2 && meets_unaware; i++)
            w.cut[i][2] = w.cut[2][i] = w.cut[i][at] = w.cut[at][i] = true;
        gossip_output_init(&out);
        gossip_set_status(w.nodes[0], host, "removed", 0, &out);
        gossip_output_done(&out);
        net_run(&w, S(10));
        w.hosts[at] = 3;
        start_admitted(&w, at, 2000, is_admitted ? "2000" : "1000");
        assert_int_equal(gossip_recall(w.nodes[at], buf_view(&saved), NULL), 0);
        net_run(&w, S(10));
        memset(w.cut, 0, sizeof w.cut);
        net_run(&w, S(20));
        for (unsigned i = 0; i < 3; i++)
            assert_int_equal(gossip_find_host(w.nodes[i], host)->has_tokens, is_admitted);
        assert_int_equal(w.expelled[at], !is_admitted);
        buf_done(&saved);
        net_done(&w);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_node_loses_a_member_while_addresses_change),
        cmocka_unit_test(a_push_does_not_reach_another_ring),
        cmocka_unit_test(a_removed_host_returns_only_if_it_was_admitted_again),
        cmocka_unit_test(rings_merge_only_without_a_history)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
