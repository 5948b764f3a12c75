/* Which release a peer counts as, and which features a ring then has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "base/must.h"
#include "tests/unit/gossip/net.h"
#include "tests/unit/test_main.h"

#define S(n) ((int64_t)((n)*1000000))

/* What the published releases gossip and speak. */
static const struct {
    const char *net_version;
    uint8_t protocol;
} published[] = {[RELEASE_0_1] = {"7", 1},
                 [RELEASE_0_2] = {"7", 6},
                 [RELEASE_0_3] = {"8", 7},
                 [RELEASE_0_4] = {"9", 8}};

static void restart_with(net *w, unsigned i, const char *net_version, uint8_t protocol)
{
    gossip_output out;
    int32_t generation = gossip_self(w->nodes[i])->generation + 1;
    net_kill(w, i);
    net_start(w, i, generation, ENDPOINT_NORMAL);
    gossip_output_init(&out);
    gossip_set_text(w->nodes[i], STATE_NET_VERSION, net_version, &out);
    gossip_output_done(&out);
    w->protocols[i] = protocol;
    net_run(w, S(5));
}

static void restart_as(net *w, unsigned i, release_number r)
{
    restart_with(w, i, published[r].net_version, published[r].protocol);
}

static void start_three(net *w)
{
    net_init(w, 3, 1);
    for (unsigned i = 0; i < 3; i++)
        net_start(w, i, 1000, ENDPOINT_NORMAL);
    net_run(w, S(5));
}

/* Node 0 is the observer. */
static release_number release_of(net *w, unsigned i)
{
    ring *r = gossip_ring(w->nodes[0]);
    release_number found = r->endpoints[i].release;
    ring_unref(r);
    return found;
}

static bool all_have(net *w, release_feature f)
{
    ring *r = gossip_ring(w->nodes[0]);
    bool all = ring_has_feature(r, f);
    assert_ptr_equal(ring_find_without_feature(r, f), all ? NULL : &r->endpoints[2]);
    ring_unref(r);
    return all;
}

static void downgrades_and_upgrades_are_followed(void **state)
{
    (void)state;
    static const release_number steps[] = {RELEASE_0_4, RELEASE_0_3, RELEASE_0_2, RELEASE_0_1,
                                           RELEASE_0_2, RELEASE_0_4, RELEASE_0_1, RELEASE_0_3};
    net w;
    start_three(&w);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(release_of(&w, i), RELEASE_CURRENT);
    assert_true(all_have(&w, FEATURE_STATEMENT_IDS));
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        restart_as(&w, 2, steps[i]);
        assert_int_equal(release_of(&w, 2), steps[i]);
        assert_int_equal(all_have(&w, FEATURE_INDEXES), steps[i] >= RELEASE_0_2);
        assert_int_equal(all_have(&w, FEATURE_VECTORS), steps[i] >= RELEASE_0_3);
        assert_int_equal(all_have(&w, FEATURE_TRANSACTIONS), steps[i] >= RELEASE_0_4);
        assert_false(all_have(&w, FEATURE_STATEMENT_IDS));
    }
    net_done(&w);
}

static void a_release_outlasts_its_node_and_the_observer(void **state)
{
    (void)state;
    for (release_number r = RELEASE_0_1; r <= RELEASE_0_4; r++) {
        release_number while_down = r == RELEASE_0_1 ? RELEASE_0_2 : r;
        net w;
        buf saved = {0};
        start_three(&w);
        restart_as(&w, 2, r);
        net_kill(&w, 2);
        net_run(&w, S(60));
        assert_int_equal(release_of(&w, 2), while_down);
        gossip_save(w.nodes[0], &saved);
        net_kill(&w, 0);
        net_start(&w, 0, 2000, ENDPOINT_NORMAL);
        assert_int_equal(gossip_recall(w.nodes[0], buf_view(&saved), NULL), 0);
        assert_int_equal(release_of(&w, 1), RELEASE_CURRENT);
        assert_int_equal(release_of(&w, 2), while_down);
        buf_done(&saved);
        net_done(&w);
    }
}

static void later_and_garbled_versions_are_bounded(void **state)
{
    (void)state;
    net w;
    start_three(&w);
    restart_with(&w, 2, "99999999999999999999", INTERNODE_VERSION_MAX);
    assert_int_equal(release_of(&w, 2), RELEASE_CURRENT);
    restart_with(&w, 2, "new", INTERNODE_VERSION_MAX);
    assert_int_equal(release_of(&w, 2), RELEASE_UNKNOWN);
    assert_false(all_have(&w, FEATURE_INDEXES));
    net_done(&w);
}

static void connections_prove_features(void **state)
{
    (void)state;
    assert_false(protocol_has_feature(0, FEATURE_FORWARD));
    assert_false(protocol_has_feature(published[RELEASE_0_1].protocol, FEATURE_READ_HASH));
    assert_true(protocol_has_feature(published[RELEASE_0_2].protocol, FEATURE_READ_HASH));
    assert_false(protocol_has_feature(published[RELEASE_0_3].protocol, FEATURE_PAXOS_TURNS));
    assert_true(protocol_has_feature(published[RELEASE_0_4].protocol, FEATURE_PAXOS_TURNS));
}

static void the_table_has_the_current_protocol_version(void **state)
{
    (void)state;
#define X(name, net_version, protocol) [name] = protocol,
    static const uint8_t protocols[] = {RELEASES(X)};
#undef X
    assert_int_equal(protocols[RELEASE_CURRENT], INTERNODE_VERSION_MAX);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(downgrades_and_upgrades_are_followed),
        cmocka_unit_test(a_release_outlasts_its_node_and_the_observer),
        cmocka_unit_test(later_and_garbled_versions_are_bounded),
        cmocka_unit_test(connections_prove_features),
        cmocka_unit_test(the_table_has_the_current_protocol_version),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
