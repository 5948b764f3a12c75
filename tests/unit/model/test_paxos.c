/* What a replica agrees to, and what decisions tell of those before them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* After those above. */
#include <cmocka.h>

#include "model/paxos.h"
#include "tests/unit/test_main.h"

static uuid at(int64_t us)
{
    return uuid_time(us, 0, (uint64_t)us);
}

static void nothing_older_is_agreed_to(void **state)
{
    (void)state;
    paxos_state s = {0};
    proposal old = {.ballot = at(10)}, new = {.ballot = at(20)};
    assert_true(paxos_promise(&s, at(10)) && paxos_promise(&s, at(10)));
    assert_true(paxos_accept(&s, &old) && paxos_is_open(&s));
    assert_true(paxos_promise(&s, at(20)));
    assert_false(paxos_accept(&s, &old));
    assert_false(paxos_promise(&s, uuid_time(20, 0, 7))); /* somebody else's at the same time */
    assert_true(paxos_accept(&s, &new));
    s.committed = new;
    assert_false(paxos_is_open(&s));
}

/* Whoever finishes it asks the same replicas. */
static void a_ballot_tells_whom_it_concerns(void **state)
{
    (void)state;
    uuid local = ballot_make(30, true, 0x1234567812345678), global = ballot_make(30, false, 7);
    assert_true(ballot_is_local(local));
    assert_false(ballot_is_local(global) || ballot_is_local(at(30)) || ballot_is_local((uuid){0}));
    assert_false(ballot_after(local, global) || ballot_after(global, local));
}

/* Also by those who heard of it only when it was decided. */
static void what_is_decided_counts_as_promised(void **state)
{
    (void)state;
    paxos_state s = {.promised = at(5), .committed = {.ballot = at(30)}};
    assert_false(paxos_promise(&s, at(20)));
    assert_true(paxos_promise(&s, at(31)));
}

static void decisions_tell_of_those_before(void **state)
{
    (void)state;
    proposal last = {0};
    for (int64_t i = 1; i <= 8; i++) /* finished under ballots later than their origins */
        last = proposal_after(&last, at(10 * i + 5), at(10 * i), BYTES_EMPTY);
    assert_int_equal(proposal_tells(&last, at(80), at(80)), FATE_DECIDED);
    assert_int_equal(proposal_tells(&last, at(50), at(50)), FATE_DECIDED);
    assert_int_equal(proposal_tells(&last, at(51), at(51)), FATE_NOT_DECIDED);
    assert_int_equal(proposal_tells(&last, at(20), at(20)), FATE_UNKNOWN);
}

static void bytes_and_back(void **state)
{
    (void)state;
    buf out = {0}, again = {0};
    paxos_state s = {.promised = at(9),
                     .accepted = {at(8), at(7), {{at(6), at(5)}}, BYTES_LIT("m")}},
                got;
    paxos_state_encode(&s, &out);
    reader r = reader_of(buf_view(&out));
    paxos_state_decode(&r, &got);
    assert_true(!r.bad && !rd_left(&r));
    paxos_state_encode(&got, &again);
    assert_true(bytes_eq(buf_view(&out), buf_view(&again)));
    r = reader_of(bytes_of(out.p, out.n - 1));
    paxos_state_decode(&r, &got);
    assert_true(r.bad);
    buf_done(&out);
    buf_done(&again);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_older_is_agreed_to),
        cmocka_unit_test(a_ballot_tells_whom_it_concerns),
        cmocka_unit_test(what_is_decided_counts_as_promised),
        cmocka_unit_test(decisions_tell_of_those_before),
        cmocka_unit_test(bytes_and_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
