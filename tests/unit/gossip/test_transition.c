/* How the ring agrees on its next change: votes, against nodes that are lost at any moment. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <string.h>

#include "gossip/transition.h"
#include "tests/unit/test_main.h"

enum { NODES = 3, ROUNDS = 20000 };

static uint64_t seed = 1;

static unsigned choose(unsigned below)
{
    seed = seed * 6364136223846793005ULL + 1442695040888963407ULL;
    return (unsigned)(seed >> 33) % below;
}

static uuid host(unsigned i)
{
    return (uuid){{(uint8_t)(i + 1)}};
}

/* The record as the book of somebody who was always there would have it. */
typedef struct world {
    transition_acceptor books[NODES];
    transition true_ones[64]; /* by epoch */
    ballot next[NODES];       /* of a proposer */
} world;

/* Asks those who can be reached; the highest accepted value in *best. */
static unsigned ask(world *w, const transition_vote *v, transition_acceptor *best)
{
    unsigned yes = 0;
    for (unsigned i = 0; i < NODES; i++) {
        if (choose(3) == 0)
            continue;
        if (!transition_acceptor_vote(&w->books[i], v))
            continue;
        yes += choose(4) != 0; /* some answers are lost */
        if (transition_ballot_cmp(&w->books[i].accepted, &best->accepted) > 0) {
            best->accepted = w->books[i].accepted;
            best->value = w->books[i].value;
        }
    }
    return yes;
}

static void propose(world *w, unsigned who)
{
    transition_vote v = {.known = w->books[who].known};
    transition_acceptor best = {0};
    v.ballot = (ballot){++w->next[who].round, host(who)};
    v.value = (transition){.epoch = v.known.epoch + 1, .leader = host(who), .step = STEP_STREAMING};
    if (ask(w, &v, &best) <= NODES / 2)
        return;
    if (best.accepted.round)
        v.value = best.value;
    v.accept = true;
    if (ask(w, &v, &best) <= NODES / 2)
        return;
    transition *was = &w->true_ones[v.value.epoch];
    if (was->epoch)
        assert_true(transition_same_step(was, &v.value));
    *was = v.value;
    transition_acceptor_learn(&w->books[who], &v.value);
}

static void one_value_for_each_epoch(void **state)
{
    (void)state;
    for (int round = 0; round < ROUNDS / 50; round++) {
        world w = {0};
        for (int i = 0; i < 50; i++)
            propose(&w, choose(NODES));
        assert_true(w.true_ones[1].epoch);
    }
}

static void as_bytes(void **state)
{
    (void)state;
    transition_vote in = {.accept = true, .ballot = {7, host(1)}}, out;
    in.known =
        (transition){.epoch = 9, .first_epoch = 8, .step = STEP_SWITCHED, .kind = TRANSITION_MOVE};
    in.known.to = transition_token_of(BYTES_LIT("token"));
    in.value = (transition){.epoch = 10, .leader = host(2), .generation = 5, .n_absent = 1};
    in.value.absent[0] = (transition_absent){host(0), true};
    buf b = {0};
    transition_vote_encode(&in, &b);
    assert_int_equal(transition_vote_decode(buf_view(&b), &out, NULL), 0);
    assert_true(transition_same_step(&in.known, &out.known));
    assert_true(transition_same_step(&in.value, &out.value));
    assert_int_equal(out.value.n_absent, 1);
    assert_true(transition_find_absent(&out.value, &in.value.absent[0].host)->must_stream);
    for (size_t n = 0; n < b.n; n++)
        assert_int_equal(transition_vote_decode(bytes_of(b.p, n), &out, NULL), ERR_CORRUPT);
    buf_done(&b);
}

static void companions_share_the_fate_of_the_first_host(void **state)
{
    (void)state;
    const uuid first = host(0), second = host(1), third = host(2);
    for (transition_kind kind = TRANSITION_JOIN; kind <= TRANSITION_LEAVE; kind++) {
        const bool joins = kind == TRANSITION_JOIN;
        transition in = {.epoch = 3, .kind = kind, .n_companions = 1, .companions = {second}}, out;
        *(joins ? &in.new_host : &in.old_host) = first;
        in.absent[in.n_absent++] = (transition_absent){.host = third, .has_joined = true};
        buf b = {0};
        transition_encode(&in, &b);
        for (size_t n = 0; n < b.n; n++)
            assert_int_equal(transition_decode(bytes_of(b.p, n), &out, NULL), ERR_CORRUPT);
        assert_int_equal(transition_decode(buf_view(&b), &out, NULL), 0);
        assert_true(out.kind == kind && out.absent[0].has_joined && !out.absent[0].must_stream);
        for (unsigned i = 0; i < 2; i++) {
            assert_true(uuid_eq(*transition_host(&out, i), i ? second : first));
            assert_int_equal(transition_adds(&out, transition_host(&out, i)), joins);
            assert_int_equal(transition_drops(&out, transition_host(&out, i)), !joins);
        }
        assert_false(transition_adds(&out, &third) || transition_drops(&out, &third));
        buf_done(&b);
    }
}

/* A node that was started anew goes on only with what it is told to do now. */
static void another_aim_is_another_change(void **state)
{
    (void)state;
    const transition t = {.kind = TRANSITION_REMOVE, .old_host = {{1}}};
    const transition later = {
        .epoch = 7, .kind = TRANSITION_REMOVE, .old_host = {{1}}, .leader = {{2}}};
    const transition other = {.kind = TRANSITION_REMOVE, .old_host = {{3}}};
    const transition moves = {.kind = TRANSITION_MOVE, .old_host = {{1}}, .to = {1, {5}}};
    const transition moves_on = {.kind = TRANSITION_MOVE, .old_host = {{1}}, .to = {1, {6}}};
    assert_true(transition_same_goal(&t, &later));
    assert_false(transition_same_goal(&t, &other));
    assert_false(transition_same_goal(&moves, &moves_on));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_value_for_each_epoch),
        cmocka_unit_test(as_bytes),
        cmocka_unit_test(companions_share_the_fate_of_the_first_host),
        cmocka_unit_test(another_aim_is_another_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
