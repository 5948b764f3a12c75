/* Ring and replication: placement against hand-made rings, and against a naive walk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>

#include "gossip/ring.h"
#include "tests/unit/test_main.h"

/* nodes: "dc/rack" each; node i has the tokens i, i + n, i + 2n, ... (vnodes of them). */
static ring *make_ring(const char *const *places, unsigned n, unsigned vnodes, arena *a)
{
    endpoint *e = arena_array(a, endpoint, n);
    for (unsigned i = 0; i < n; i++) {
        bytes *tokens = arena_array(a, bytes, vnodes);
        for (unsigned k = 0; k < vnodes; k++)
            tokens[k] = token_of_int((int64_t)(i + k * n) * 100, arena_alloc(a, TOKEN_FIXED_MAX));
        const char *slash = strchr(places[i], '/');
        e[i] = (endpoint){.address = arena_printf(a, "127.0.0.%u", i + 1),
                          .dc = arena_str(a, bytes_of(places[i], (size_t)(slash - places[i]))),
                          .rack = slash + 1,
                          .alive = true,
                          .n_tokens = vnodes,
                          .tokens = tokens};
    }
    return ring_new(PARTITIONER_MURMUR3, e, n, 0, NULL);
}

static bytes token(int64_t t, arena *a)
{
    return token_of_int(t, arena_alloc(a, TOKEN_FIXED_MAX));
}

static replication parse(unsigned n, const option *o)
{
    replication r;
    err_info e;
    options list = {n, o};
    assert_int_equal(replication_parse(&list, &r, &e), 0);
    return r;
}

static void expect(const ring *r, const replication *rep, bytes t, const char *want)
{
    uint16_t out[RING_NODES_MAX];
    char got[256] = "";
    unsigned n = ring_replicas(r, rep, t, out);
    for (unsigned i = 0; i < n; i++)
        sprintf(got + strlen(got), "%s%u", i ? " " : "", out[i]);
    assert_string_equal(got, want);
}

static void simple_walks_clockwise(void **state)
{
    (void)state;
    static const char *const places[] = {"dc/a", "dc/a", "dc/a"};
    static const option rf2[] = {{"class", "SimpleStrategy"}, {"replication_factor", "2"}};
    static const option rf5[] = {{"class", "SimpleStrategy"}, {"replication_factor", "5"}};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 3, 2, &a); /* 0:0 100:1 200:2 300:0 400:1 500:2 */
    replication two = parse(2, rf2), five = parse(2, rf5);
    expect(r, &two, token(0, &a), "0 1");
    expect(r, &two, token(1, &a), "1 2");
    expect(r, &two, token(200, &a), "2 0");
    expect(r, &two, token(501, &a), "0 1");
    expect(r, &two, token(INT64_MIN, &a), "0 1");
    expect(r, &five, token(150, &a), "2 0 1");
    ring_unref(r);
    arena_done(&a);
}

/* As Cassandra's OldNetworkTopologyStrategy: one elsewhere, one in another rack, then the rest. */
static void old_topology_leaves_home_once(void **state)
{
    (void)state;
    static const char *const places[] = {"east/a", "east/a", "west/x", "west/y", "east/b"};
    static const option o[] = {{"class", "OldNetworkTopologyStrategy"},
                               {"replication_factor", "3"}};
    static const option four[] = {{"class", "OldNetworkTopologyStrategy"},
                                  {"replication_factor", "4"}};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 5, 1, &a);
    replication three = parse(2, o), more = parse(2, four);
    expect(r, &three, token(0, &a), "0 2 4");
    expect(r, &three, token(200, &a), "2 3 4");
    expect(r, &three, token(400, &a), "4 0 2");
    expect(r, &more, token(0, &a), "0 2 4 1");
    ring_unref(r);
    arena_done(&a);
}

static void topology_takes_racks_first(void **state)
{
    (void)state;
    static const char *const places[] = {"east/a", "east/a", "west/x", "east/b", "west/x"};
    static const option o[] = {{"class", "org.apache.cassandra.locator.NetworkTopologyStrategy"},
                               {"east", "2"},
                               {"west", "2"}};
    static const option three[] = {{"class", "NetworkTopologyStrategy"}, {"east", "3"}};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 5, 1, &a);
    replication rep = parse(3, o), all = parse(2, three);
    expect(r, &rep, token(0, &a), "0 3 2 4"); /* 1 is in rack a again: b comes first */
    expect(r, &rep, token(50, &a), "1 3 2 4");
    expect(r, &all, token(0, &a), "0 1 3"); /* more replicas than racks: repeats allowed */
    assert_int_equal(replication_total(&rep), 4);
    assert_int_equal(replication_in_dc(&rep, "west"), 2);
    assert_int_equal(replication_in_dc(&rep, "north"), 0);
    ring_unref(r);
    arena_done(&a);
}

/* Earlier releases kept such keyspaces: whatever was written before is with the first node. */
/* Node 3 goes from the ring's end to between nodes 0 and 1, or leaves; node 4 comes. */
static ring *make_changing_ring(const transition *t, arena *a)
{
    endpoint e[5] = {0};
    for (unsigned i = 0; i < 5; i++) {
        bytes *own = arena_array(a, bytes, 1);
        *own = token((int64_t)i * 100, a);
        e[i] = (endpoint){.address = "127.0.0.1", .host_id = {{(uint8_t)(i + 1)}}, .dc = "dc"};
        e[i].rack = "r";
        e[i].n_tokens = 1;
        e[i].tokens = own;
    }
    e[4].status = ENDPOINT_JOINING;
    return ring_new(PARTITIONER_MURMUR3, e, 5, 0, t);
}

static void a_change_leads_from_one_placement_to_another(void **state)
{
    (void)state;
    static const option rf2[] = {{"class", "SimpleStrategy"}, {"replication_factor", "2"}};
    const uuid third = {{4}}, fourth = {{5}};
    arena a;
    arena_init(&a, 4096);
    const struct {
        transition change;
        const char *before, *after; /* replicas of token 250 */
    } changes[] = {
        {{.kind = TRANSITION_LEAVE, .old_host = third}, "3 0", "0 1"},
        {{.kind = TRANSITION_JOIN, .new_host = fourth}, "3 0", "3 4"},
        {{.kind = TRANSITION_REPLACE, .new_host = fourth, .old_host = third}, "3 0", "4 0"},
        {{.kind = TRANSITION_MOVE,
          .new_host = third,
          .old_host = third,
          .from = transition_token_of(token(300, &a)),
          .to = transition_token_of(token(50, &a))},
         "3 0",
         "0 3"},
    };
    replication rep = parse(2, rf2);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
        for (transition_step step = STEP_CANCELLED; step <= STEP_DONE; step++) {
            transition t = changes[i].change;
            t.step = step;
            ring *r = make_changing_ring(&t, &a);
            bool after = step >= STEP_SWITCHED;
            expect(r, &rep, token(250, &a), after ? changes[i].after : changes[i].before);
            assert_true(transition_is_active(&t) == (r->other != NULL));
            if (r->other) {
                expect(ring_before(r), &rep, token(250, &a), changes[i].before);
                expect(ring_after(r), &rep, token(250, &a), changes[i].after);
            }
            ring_unref(r);
        }
    arena_done(&a);
}

static void no_copies_is_one(void **state)
{
    (void)state;
    static const char *const places[] = {"east/a", "west/a", "east/b"};
    static const option o[] = {{"class", "NetworkTopologyStrategy"}, {"east", "0"}};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 3, 1, &a);
    for (unsigned n = 1; n <= 2; n++) {
        replication rep = parse(n, o);
        expect(r, &rep, token(50, &a), "1");
        assert_int_equal(replication_total(&rep), 1);
    }
    ring_unref(r);
    arena_done(&a);
}

static void ownership_adds_up(void **state)
{
    (void)state;
    static const char *const places[] = {"dc/a", "dc/a", "dc/a", "dc/a"};
    static const option o[] = {{"class", "SimpleStrategy"}, {"replication_factor", "3"}};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 4, 8, &a);
    replication rep = parse(2, o);
    double sum = 0;
    for (unsigned i = 0; i < 4; i++)
        sum += ring_ownership(r, &rep, i);
    assert_true(sum > 2.999999 && sum < 3.000001);
    ring_unref(r);
    arena_done(&a);
}

/* What gossip tells most often is not about tokens. */
static void snapshots_share_tokens(void **state)
{
    (void)state;
    static const char *const places[] = {"dc/a", "dc/a", "dc/b"};
    arena a;
    arena_init(&a, 1024);
    ring *r = make_ring(places, 3, 8, &a);
    endpoint e[3];
    memcpy(e, r->endpoints, sizeof e);
    e[1].alive = false;
    ring *next = ring_next(&(ring_source){PARTITIONER_MURMUR3, e, 3, 0, NULL, r});
    assert_ptr_equal(next->tokens, r->tokens);
    bytes other = token(50, &a);
    e[1].tokens = &other;
    e[1].n_tokens = 1;
    ring *moved = ring_next(&(ring_source){PARTITIONER_MURMUR3, e, 3, 0, NULL, next});
    ring_unref(r);
    ring_unref(next);
    assert_int_equal(moved->n_tokens, 17);
    assert_int_equal(moved->tokens[ring_find(moved, token(1, &a))].endpoint, 1);
    ring_unref(moved);
    arena_done(&a);
}

/* Wherever tokens are, and however unevenly. */
static void the_search_finds_the_first(void **state)
{
    (void)state;
    enum { TOKENS = 700 };
    arena a;
    arena_init(&a, 1024);
    bytes *all = arena_array(&a, bytes, TOKENS);
    for (unsigned i = 0; i < TOKENS; i++)
        all[i] = token(i < 600 ? 3 * i : (int64_t)i << 50, &a);
    token_list *list = token_list_new(all, TOKENS);
    token_ring *t = token_ring_new(&list, 1);
    for (unsigned i = 0; i < TOKENS; i++) {
        assert_int_equal(token_ring_find(t, all[i]), i);
        assert_int_equal(token_ring_find(t, token(token_to_int(all[i]) + 1, &a)), i + 1);
        assert_int_equal(token_ring_find(t, token(token_to_int(all[i]) - 1, &a)), i);
    }
    assert_int_equal(token_ring_find(t, token(INT64_MIN, &a)), 0);
    assert_int_equal(token_ring_find(t, token(INT64_MAX, &a)), TOKENS);
    token_ring_unref(t);
    token_list_unref(list);
    arena_done(&a);
}

static void bad_options(void **state)
{
    (void)state;
    static const struct {
        option o[3];
        unsigned n;
        const char *says;
    } bad[] = {
        {{{"replication_factor", "1"}}, 1, "Missing mandatory replication strategy class"},
        {{{"class", "NoSuch"}},
         1,
         "Unable to find replication strategy class 'org.apache.cassandra.locator.NoSuch'"},
        {{{"class", "SimpleStrategy"}}, 1, "requires a replication_factor"},
        {{{"class", "SimpleStrategy"}, {"replication_factor", "abc"}},
         2,
         "must be numeric; found abc"},
        {{{"class", "SimpleStrategy"}, {"replication_factor", "-1"}},
         2,
         "must be non-negative; found -1"},
        {{{"class", "SimpleStrategy"}, {"replication_factor", "1"}, {"dc1", "2"}},
         3,
         "Unrecognized strategy option {dc1}"},
    };
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        replication r;
        err_info e;
        options list = {bad[i].n, bad[i].o};
        assert_int_equal(replication_parse(&list, &r, &e), ERR_CONFIG);
        assert_non_null(strstr(e.text, bad[i].says));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(simple_walks_clockwise),
        cmocka_unit_test(old_topology_leaves_home_once),
        cmocka_unit_test(topology_takes_racks_first),
        cmocka_unit_test(a_change_leads_from_one_placement_to_another),
        cmocka_unit_test(no_copies_is_one),
        cmocka_unit_test(ownership_adds_up),
        cmocka_unit_test(snapshots_share_tokens),
        cmocka_unit_test(the_search_finds_the_first),
        cmocka_unit_test(bad_options),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
