/* A ring change needs the votes of a majority, whatever a single voter answers. */
#include "gossip/lanes.h"
#include "server/membership/cluster.h"
#include "server/membership/membership_internal.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { VOTERS = 3, JOINER = 3, WAIT_US = 20000000 };

static int co_fn vote_twice(void *arg, request *rq, const message *q, buf *reply)
{
    size_t at = reply->n;
    int r = agreement_handle_vote(arg, rq, q, reply);
    if (r == 0)
        reply->p[at] *= 2;
    return r;
}

static int co_fn abstain(void *arg, request *rq, const message *q, buf *reply)
{
    (void)arg, (void)q, (void)reply;
    return err_set(rq->err, ERR_IO, "the vote cannot be stored");
}

static void set_voter(small_ring *r, unsigned member, message_handler fn)
{
    r->members[member].node->messaging->home_handlers[VERB_CHANGE_VOTE].fn = fn;
}

static uint64_t epoch_at(small_ring *r, unsigned member)
{
    return cluster_membership(r->members[member].node)->acceptor.known.epoch;
}

static void co_fn join_with_one_voter(small_ring *r)
{
    small_ring_sleep_ms(r, WAIT_US / 1000);
    uint64_t before = epoch_at(r, 0);
    for (unsigned i = 0; i < VOTERS; i++)
        set_voter(r, i, i ? abstain : vote_twice);
    check(sim_member_start(&r->members[JOINER], WAIT_US) < 0);
    check(epoch_at(r, 0) == before);
    for (unsigned i = 0; i < VOTERS; i++)
        set_voter(r, i, agreement_handle_vote);
    small_ring_sleep_ms(r, WAIT_US / 1000);
    check(epoch_at(r, 0) > before);
}

static void a_voter_counts_once(void **state)
{
    (void)state;
    small_ring_run(NULL, join_with_one_voter);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_voter_counts_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
