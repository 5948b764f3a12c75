/* Which release a peer counts as, and what follows for the ring. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "base/must.h"
#include "base/version.h"
#include "tests/unit/gossip/net.h"
#include "tests/unit/test_main.h"

#define S(n) ((int64_t)((n)*1000000))

static void restart_with(net *w, unsigned i, const char *net_version)
{
    gossip_output out;
    int32_t generation = gossip_self(w->nodes[i])->generation + 1;
    net_kill(w, i);
    net_start(w, i, generation, ENDPOINT_NORMAL);
    gossip_output_init(&out);
    gossip_set_text(w->nodes[i], STATE_NET_VERSION, net_version, &out);
    gossip_output_done(&out);
    net_run(w, S(5));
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

static bool is_up(net *w, unsigned i)
{
    return gossip_find(w->nodes[0], net_address(i))->alive;
}

static bool all_run(net *w, release_number release)
{
    ring *r = gossip_ring(w->nodes[0]);
    const endpoint *earlier = ring_find_earlier(r, release);
    assert_true(!earlier || earlier == &r->endpoints[2]);
    ring_unref(r);
    return !earlier;
}

static void restart_as(net *w, unsigned i, release_number r)
{
    char text[8];
    snprintf(text, sizeof text, "%u", release_net_version(r));
    restart_with(w, i, text);
}

static void downgrades_and_upgrades_are_followed(void **state)
{
    (void)state;
    static const release_number steps[] = {RELEASE_PREVIOUS, RELEASE_CURRENT, RELEASE_PREVIOUS - 1,
                                           RELEASE_CURRENT,  RELEASE_0_2,     RELEASE_PREVIOUS};
    net w;
    start_three(&w);
    assert_true(all_run(&w, RELEASE_CURRENT));
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        restart_as(&w, 2, steps[i]);
        assert_int_equal(release_of(&w, 2), steps[i]);
        assert_int_equal(all_run(&w, RELEASE_CURRENT), steps[i] == RELEASE_CURRENT);
        assert_int_equal(is_up(&w, 2), steps[i] >= RELEASE_PREVIOUS);
    }
    net_done(&w);
}

static void a_release_outlasts_its_node_and_the_observer(void **state)
{
    (void)state;
    net w;
    buf saved = {0};
    start_three(&w);
    restart_as(&w, 2, RELEASE_PREVIOUS);
    net_kill(&w, 2);
    net_run(&w, S(60));
    assert_false(all_run(&w, RELEASE_CURRENT));
    gossip_save(w.nodes[0], &saved);
    net_kill(&w, 0);
    net_start(&w, 0, 2000, ENDPOINT_NORMAL);
    assert_int_equal(gossip_recall(w.nodes[0], buf_view(&saved), NULL), 0);
    assert_int_equal(release_of(&w, 1), RELEASE_CURRENT);
    assert_int_equal(release_of(&w, 2), RELEASE_PREVIOUS);
    buf_done(&saved);
    net_done(&w);
}

static void later_and_garbled_versions_are_bounded(void **state)
{
    (void)state;
    net w;
    start_three(&w);
    restart_with(&w, 2, "99999999999999999999");
    assert_int_equal(release_of(&w, 2), RELEASE_CURRENT);
    restart_with(&w, 2, "new");
    assert_int_equal(release_of(&w, 2), RELEASE_UNKNOWN);
    assert_false(all_run(&w, RELEASE_CURRENT));
    net_done(&w);
}

static void handshakes_identify_the_published_releases(void **state)
{
    (void)state;
    assert_int_equal(release_of_handshake(1, false), RELEASE_0_1);
    assert_int_equal(release_of_handshake(6, false), RELEASE_0_2);
    assert_int_equal(release_of_handshake(7, false), RELEASE_0_3);
    assert_int_equal(release_of_handshake(8, false), RELEASE_0_4);
    assert_int_equal(release_of_handshake(8, true), RELEASE_0_5);
    assert_int_equal(release_of_handshake(UINT8_MAX, true), RELEASE_CURRENT);
}

static void the_last_row_is_this_release(void **state)
{
    (void)state;
    assert_string_equal(release_version_text(RELEASE_CURRENT), ILION_VERSION);
    assert_int_equal(release_of_handshake(INTERNODE_VERSION_MIN, true), RELEASE_PREVIOUS);
    assert_int_equal(release_net_version(RELEASE_CURRENT),
                     release_net_version(RELEASE_PREVIOUS) + 1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(downgrades_and_upgrades_are_followed),
        cmocka_unit_test(a_release_outlasts_its_node_and_the_observer),
        cmocka_unit_test(later_and_garbled_versions_are_bounded),
        cmocka_unit_test(handshakes_identify_the_published_releases),
        cmocka_unit_test(the_last_row_is_this_release),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
