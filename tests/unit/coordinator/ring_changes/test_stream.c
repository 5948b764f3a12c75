/* What a node has to take over, from whom, and what of it is here: the pure parts of streaming. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "coordinator/stream/received.h"
#include "coordinator/stream/stream_internal.h"
#include "tests/unit/test_main.h"

#define S(text) bytes_str(text)

static arena A;
static const uuid T1 = {{1}}, T2 = {{2}};

/* "a-c e-" as ranges; "-" alone is the whole ring. */
static key_ranges ranges(const char *text)
{
    key_ranges r = {0};
    for (const char *p = text; *p; p += strcspn(p, " "), p += *p == ' ') {
        size_t from = strcspn(p, "-"), to = strcspn(p + from + 1, " ");
        key_range k = {arena_copy(&A, bytes_of(p, from)),
                       to ? arena_copy(&A, bytes_of(p + from + 1, to)) : BYTES_NULL};
        key_ranges_add(&r, k, &A);
    }
    return r;
}

static const char *text_of(key_ranges r)
{
    const char *text = "";
    for (unsigned i = 0; i < r.n; i++)
        text = arena_printf(&A, "%s%s%.*s-%.*s", text, i ? " " : "", (int)r.p[i].from.n,
                            (const char *)r.p[i].from.p, (int)r.p[i].to.n,
                            r.p[i].to.p ? (const char *)r.p[i].to.p : "");
    return text;
}

static void ranges_are_cut(void **state)
{
    (void)state;
    static const struct {
        const char *all, *gone, *left;
    } cases[] = {
        {"-", "", "-"},
        {"-", "-", ""},
        {"-", "b-d", "-b d-"},
        {"a-c", "c-e", "a-c"},
        {"a-f", "b-c d-e", "a-b c-d e-f"},
        {"a-c e-g", "b-f", "a-b f-g"},
        {"a-c e-", "-b f-", "b-c e-f"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(
            text_of(key_ranges_subtract(ranges(cases[i].all), ranges(cases[i].gone), &A)),
            cases[i].left);
    assert_string_equal(text_of(ranges("a-b b-c d-")), "a-c d-");
    assert_string_equal(
        text_of(key_ranges_intersect(ranges("a-c e-"), (key_range){S("b"), S("f")}, &A)),
        "b-c e-f");
}

static void the_middle_parts_what_is_long(void **state)
{
    (void)state;
    key_ranges all = ranges("-"), point = ranges("aaaaaaaaaa-aaaaaaaaab");
    bytes middle = key_ranges_middle(all, &A);
    assert_int_equal(key_head(middle, 0), UINT64_MAX / 2);
    middle = key_ranges_middle(ranges("a-b y-z"), &A);
    assert_true(bytes_cmp(middle, S("a")) > 0 && bytes_cmp(middle, S("z")) < 0);
    assert_null(key_ranges_middle(point, &A).p);
}

/* What is taken of one table, and from one giver, says nothing of others. */
static void what_was_taken_is_remembered(void **state)
{
    (void)state;
    received t = {0}, again;
    buf saved = {0};
    key_ranges wanted = ranges("a-c e-");
    range_list *list = range_list_new(wanted);
    received_add(&t, &T1, "", list, (key_range){BYTES_EMPTY, S("b")});
    received_add(&t, &T1, "", list, (key_range){S("b"), S("f")});
    received_add(&t, &T2, "10.0.0.1", list, (key_range){S("e"), BYTES_NULL});
    range_list_unref(list);
    assert_int_equal(t.parts.n, 2);
    received_encode(&t, &saved);
    assert_int_equal(received_decode(buf_view(&saved), &again, NULL), 0);
    received *both[] = {&t, &again};
    for (int i = 0; i < 2; i++) {
        assert_string_equal(text_of(received_missing(both[i], &T1, "10.0.0.2", wanted, &A)), "f-");
        assert_string_equal(text_of(received_missing(both[i], &T2, "10.0.0.2", wanted, &A)),
                            "a-c e-");
        assert_string_equal(text_of(received_missing(both[i], &T2, "10.0.0.1", wanted, &A)), "a-c");
        received_done(both[i]);
    }
    for (size_t n = 0; n < saved.n; n++)
        assert_int_equal(received_decode(bytes_of(saved.p, n), &again, NULL), ERR_CORRUPT);
    buf_done(&saved);
}

/* ---- plans ---- */

typedef struct place {
    int64_t token;
    bool alive;
} place;

/* Node 0 is this one, and it comes; the last is gone, if the change says so. */
static ring *changing_ring(const place *places, unsigned n, transition_kind kind)
{
    endpoint *e = arena_array(&A, endpoint, n);
    transition t = {
        .epoch = 1, .first_epoch = 1, .step = STEP_STREAMING, .kind = kind, .new_host = {{1}}};
    if (kind == TRANSITION_LEAVE) /* it is over, and whoever it was is not there any more */
        t = (transition){
            .epoch = 1, .first_epoch = 1, .step = STEP_DONE, .old_host = {{99}}, .kind = kind};
    for (unsigned i = 0; i < n; i++) {
        bytes *token = arena_array(&A, bytes, 1);
        *token = token_of_int(places[i].token, arena_alloc(&A, TOKEN_FIXED_MAX));
        e[i] = (endpoint){.address = arena_printf(&A, "10.0.0.%u", i),
                          .dc = "dc",
                          .rack = "r",
                          .host_id = {{(uint8_t)(i + 1)}},
                          .alive = places[i].alive,
                          .n_tokens = 1,
                          .tokens = token};
    }
    if (kind == TRANSITION_REPLACE)
        t.old_host = e[n - 1].host_id;
    return ring_new(PARTITIONER_MURMUR3, e, n, 0, &t);
}

/* "1 2*": from node 1 all there is, from node 2 together with others; "?": nobody can give some. */
static const char *givers_to(stream_plan_input q, ring *r, int copies)
{
    replication rep = {.strategy = STRATEGY_SIMPLE, .factor = copies};
    q.ring = r;
    q.replication = &rep;
    stream_plan p = stream_plan_make(&q, &A);
    const char *text = p.waiting.n ? "?" : "";
    for (unsigned i = 0; i < p.n; i++)
        text = arena_printf(&A, "%s%s%u%s", text, *text ? " " : "", p.sources[i].sender,
                            p.sources[i].whole ? "" : "*");
    ring_unref(r);
    return text;
}

static const char *givers(ring *r, int copies, bool wait_for_down)
{
    return givers_to((stream_plan_input){.goal = STREAM_GAINED, .wait_for_down = wait_for_down}, r,
                     copies);
}

static const char *givers_for(stream_goal goal, ring *r, int copies, bool wait_for_down)
{
    return givers_to((stream_plan_input){.goal = goal, .wait_for_down = wait_for_down}, r, copies);
}

static void whose_place_is_taken_gives(void **state)
{
    (void)state;
    static const place up[] = {{50, true}, {0, true}, {100, true}, {200, true}, {300, true}};
    assert_string_equal(givers(changing_ring(up, 5, TRANSITION_JOIN), 1, true), "2");
    static const place down[] = {{50, true}, {0, true}, {100, false}, {200, true}, {300, true}};
    assert_string_equal(givers(changing_ring(down, 5, TRANSITION_JOIN), 1, true), "?");
    assert_string_equal(givers(changing_ring(down, 5, TRANSITION_JOIN), 1, false), "?");
}

static void others_give_together_what_a_dead_one_had(void **state)
{
    (void)state;
    static const place one[] = {{100, true}, {0, true}, {200, true}, {100, false}};
    assert_string_equal(givers(changing_ring(one, 4, TRANSITION_REPLACE), 3, true), "1* 2*");
    static const place two[] = {{100, true}, {0, true}, {200, false}, {100, false}};
    assert_string_equal(givers(changing_ring(two, 4, TRANSITION_REPLACE), 3, true), "?");
    assert_string_equal(givers(changing_ring(two, 4, TRANSITION_REPLACE), 3, false), "1*");
    assert_string_equal(givers(changing_ring(one, 4, TRANSITION_REPLACE), 1, false), "");
}

/* Node i has the token i, and is in the data center that dcs[i] names. A capital letter marks a
 * host of the change. Returns the senders of the local node, and checks that its plan lists no
 * range twice. */
static const char *senders_in_group(const char *dcs, transition_kind kind, unsigned local,
                                    const replication *rep)
{
    const unsigned n = (unsigned)strlen(dcs);
    endpoint *e = arena_array(&A, endpoint, n);
    transition t = {.epoch = 1, .first_epoch = 1, .step = STEP_STREAMING, .kind = kind};
    for (unsigned i = 0; i < n; i++) {
        bytes *token = arena_array(&A, bytes, 1);
        *token = token_of_int(i, arena_alloc(&A, TOKEN_FIXED_MAX));
        e[i] = (endpoint){.address = arena_printf(&A, "10.0.0.%u", i),
                          .dc = arena_printf(&A, "%c", dcs[i] | 0x20),
                          .rack = "r",
                          .host_id = {{(uint8_t)(i + 1)}},
                          .alive = true,
                          .n_tokens = 1,
                          .tokens = token};
        if (dcs[i] < 'a')
            t.companions[t.n_companions++] = e[i].host_id;
    }
    *(kind == TRANSITION_JOIN ? &t.new_host : &t.old_host) = t.companions[--t.n_companions];
    ring *r = ring_new(PARTITIONER_MURMUR3, e, n, local, &t);
    stream_plan p = stream_plan_make(&(stream_plan_input){r, rep, STREAM_GAINED}, &A);
    const char *text = "";
    for (unsigned i = 0; i < p.n; i++)
        text = arena_printf(&A, "%s%u%s", text, p.sources[i].sender, p.sources[i].whole ? "" : "*");
    for (const stream_source *s = p.compared; s && s < p.compared + p.n_compared; s++)
        for (unsigned i = 1; i < s->ranges.n; i++)
            assert_true(bytes_cmp(s->ranges.p[i - 1].from, s->ranges.p[i].from) < 0);
    ring_unref(r);
    return text;
}

/* Otherwise a write that only a quorum has would lose replicas. */
static void nodes_that_change_together_have_different_predecessors(void **state)
{
    (void)state;
    const replication three = {.strategy = STRATEGY_SIMPLE, .factor = 3};
    const replication by_dc = {
        .strategy = STRATEGY_NETWORK_TOPOLOGY, .n_dcs = 2, .dcs = {{"a", 2}, {"b", 1}}};
    /* The first range moves from 3, 4 and 5 to 0, 1 and 2. */
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(senders_in_group("AAAaaa", TRANSITION_JOIN, i, &three)[0], '3' + i);
    /* Node 0 replaces no replica, and must not take the predecessor of node 1. */
    assert_string_equal(senders_in_group("ABab", TRANSITION_JOIN, 0, &by_dc), "2");
    assert_string_equal(senders_in_group("ABab", TRANSITION_JOIN, 1, &by_dc), "3");
    assert_string_equal(senders_in_group("AAAa", TRANSITION_LEAVE, 3, &three), "0*1*2*");
    /* Node 1 succeeds a replica, while the other data center loses its own. */
    const replication one_each = {
        .strategy = STRATEGY_NETWORK_TOPOLOGY, .n_dcs = 2, .dcs = {{"a", 1}, {"b", 1}}};
    assert_string_equal(senders_in_group("AaB", TRANSITION_LEAVE, 1, &one_each), "0");
}

/* Traces and the like. */
static void for_what_is_optional_nobody_waits(void **state)
{
    (void)state;
    static const place down[] = {{50, true}, {0, true}, {100, false}, {200, true}, {300, true}};
    stream_plan_input q = {.goal = STREAM_GAINED, .wait_for_down = true, .optional = true};
    assert_string_equal(givers_to(q, changing_ring(down, 5, TRANSITION_JOIN), 2), "1* 3");
    assert_string_equal(givers_to(q, changing_ring(down, 5, TRANSITION_JOIN), 1), "?");
    static const place alone[] = {{0, true}, {100, false}, {200, true}};
    q.goal = STREAM_REBUILD;
    assert_string_equal(givers_to(q, changing_ring(alone, 3, TRANSITION_LEAVE), 2), "? 2");
}

/* Who is asked for rows that this node should have. */
static void others_give_again(void **state)
{
    (void)state;
    static const place all[] = {{0, true}, {100, true}, {200, true}};
    assert_string_equal(
        givers_for(STREAM_REBUILD, changing_ring(all, 3, TRANSITION_LEAVE), 3, true), "1 2");
    assert_string_equal(givers_for(STREAM_LOST, changing_ring(all, 3, TRANSITION_LEAVE), 3, true),
                        "1* 2*");
    assert_string_equal(givers_for(STREAM_LOST, changing_ring(all, 3, TRANSITION_LEAVE), 1, false),
                        "");
}

static void progress_counts_every_job_and_sender(void **state)
{
    (void)state;
    stream_table t = {.bytes = 100, .left_bytes = 700, .senders = 3, .sized = 2};
    assert_int_equal(stream_expected_bytes(&t), 1200);
    t.sized = 3;
    assert_int_equal(stream_expected_bytes(&t), 800);
    assert_int_equal(stream_left_after(700, 100, false), 600);
    assert_int_equal(stream_left_after(700, 900, false), 1);
    assert_int_equal(stream_left_after(700, 100, true), 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(others_give_again),
        cmocka_unit_test(nodes_that_change_together_have_different_predecessors),
        cmocka_unit_test(for_what_is_optional_nobody_waits),
        cmocka_unit_test(ranges_are_cut),
        cmocka_unit_test(progress_counts_every_job_and_sender),
        cmocka_unit_test(the_middle_parts_what_is_long),
        cmocka_unit_test(what_was_taken_is_remembered),
        cmocka_unit_test(whose_place_is_taken_gives),
        cmocka_unit_test(others_give_together_what_a_dead_one_had),
    };
    arena_init(&A, 4096);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
