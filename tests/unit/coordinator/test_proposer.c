/* A Paxos proposer meets what failed proposers have left, and shares rounds with other clients. */
#include "coordinator/paxos/paxos.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/replicas/acceptor.h"
#include "coordinator/replicas/replica.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

/* ---- rounds that were interrupted ---- */

/* A proposal that sets v in the row (k, 0). */
typedef struct past_proposal {
    int32_t k, v;
    int64_t ballot_us;
} past_proposal;

static past_proposal co_fn next_proposal(small_ring *r, int32_t k, int32_t v)
{
    small_ring_sleep_ms(r, 1);
    return (past_proposal){k, v, env_now_us(sim_env(r->sim))};
}

static bytes int_value(arena *a, int32_t n)
{
    uint8_t encoded[sizeof n];
    put_be32(encoded, (uint32_t)n);
    return arena_copy(a, bytes_of(encoded, sizeof encoded));
}

static const mutation *mutation_of(const past_proposal *p, const table *t, arena *a)
{
    row_builder b;
    bytes key = int_value(a, p->k), clustering = int_value(a, 0);
    row_builder_init(&b, t, a, arena_new(a, mutation), &key, p->ballot_us);
    row_builder_row(&b, &clustering);
    row_builder_set_int(&b, "v", p->v);
    return b.m;
}

static proposal proposal_of(const past_proposal *p, const mutation *m, arena *a)
{
    uuid ballot = ballot_make(p->ballot_us, false, 0);
    return proposal_after(&(proposal){0}, ballot, ballot, paxos_encode_mutations(&m, 1, a));
}

static int co_fn accept_here(coordinator *c, request *rq, const table *t, const void *arg)
{
    const mutation *m = mutation_of(arg, t, rq->arena);
    buf body = {0}, reply = {0};
    paxos_body_encode(&(paxos_body){t->id, m->key, proposal_of(arg, m, rq->arena)}, &body);
    int r = paxos_handle(c, rq, &(message){NULL, VERB_PAXOS_PROPOSE, buf_view(&body)}, &reply);
    buf_done(&body);
    buf_done(&reply);
    return r;
}

static int co_fn commit_here(coordinator *c, request *rq, const table *t, const void *arg)
{
    const mutation *m = mutation_of(arg, t, rq->arena);
    proposal p = proposal_of(arg, m, rq->arena);
    return replica_apply(c, rq, (const mutation *[]){m, paxos_commit_row(c, rq, t, m->key, &p)}, 2);
}

/* In each partition, one of the surviving nodes has accepted a proposal that lost to one that the
 * other two accepted. There are enough partitions for the promises to arrive in either order. */
static void co_fn complete_the_highest_ballot(small_ring *r)
{
    enum { CONTESTED = 16 };
    for (int32_t k = 0; k < CONTESTED; k++) {
        past_proposal lost = next_proposal(r, k, 1), decided = next_proposal(r, k, 2);
        for (int32_t i = 0; i < 3; i++)
            check(small_ring_call(r, (unsigned)i, accept_here, i == k % 2 ? &lost : &decided) == 0);
    }
    sim_member_crash(&r->members[2], SIM_KILL);
    for (int32_t k = 0; k < CONTESTED; k++) {
        autofree char *text = xprintf("SELECT v FROM ks.t WHERE k = %d", k);
        check(small_ring_select(r, 0, CL_SERIAL, text) == 1 && small_ring_int(r, 0) == 2);
    }
}

/* The next proposal concerns another row, so no read repair spreads the first one. */
static void co_fn repeat_a_commit_that_one_replica_has(small_ring *r)
{
    past_proposal decided = next_proposal(r, 0, 1);
    check(small_ring_call(r, 0, accept_here, &decided) == 0);
    check(small_ring_call(r, 2, accept_here, &decided) == 0);
    check(small_ring_call(r, 0, commit_here, &decided) == 0);
    sim_member_crash(&r->members[2], SIM_KILL);
    check(small_ring_query(r, 0, CL_QUORUM,
                           "INSERT INTO ks.t (k, c, v) VALUES (0, 1, 2) IF NOT EXISTS") == 0);
    sim_member_crash(&r->members[0], SIM_KILL);
    small_ring_start(r, 2);
    check(small_ring_select(r, 1, CL_SERIAL, "SELECT v FROM ks.t WHERE k = 0") == 2);
}

/* ---- whom a phase asks ---- */

enum { KEYS = 20, SPECULATION_MAX_US = 100000 };

static uint64_t paxos_reads_of(const small_ring *r, unsigned member)
{
    storage_table_stats stats;
    const coordinator *c = r->members[member].node->coordinator;
    storage_stats(c->storage, paxos_table_id(c), &stats);
    return stats.reads;
}

static void co_fn insert_keys(small_ring *r, int32_t first, consistency cl)
{
    for (int32_t k = first; k < first + KEYS; k++) {
        autofree char *text =
            xprintf("INSERT INTO ks.t (k, c, v) VALUES (%d, 0, 1) IF NOT EXISTS", k);
        int64_t begun_us = env_mono_us(sim_env(r->sim));
        check(small_ring_query(r, 0, cl, text) == 0);
        check(env_mono_us(sim_env(r->sim)) - begun_us < SPECULATION_MAX_US + 50000);
    }
    small_ring_sleep_ms(r, 10);
}

/* An acceptor reads its state once for each request. */
static uint64_t co_fn count_votes_of_others(small_ring *r, int32_t first, consistency cl)
{
    uint64_t before = paxos_reads_of(r, 1) + paxos_reads_of(r, 2);
    insert_keys(r, first, cl);
    return paxos_reads_of(r, 1) + paxos_reads_of(r, 2) - before;
}

static void co_fn ask_a_quorum(small_ring *r)
{
    check(count_votes_of_others(r, 0, CL_QUORUM) == 2 * KEYS);
    check(count_votes_of_others(r, KEYS, CL_ONE) == 3 * KEYS);
    for (unsigned i = 0; i < 3; i++)
        check(small_ring_select(r, i, CL_ONE, "SELECT k FROM ks.t") == 2 * KEYS);
}

/* Only the prepare phase waits for it, because the proposal goes to those that have promised. */
static void co_fn ask_around_a_silent_replica(small_ring *r)
{
    for (unsigned silent = 1; silent < 3; silent++) {
        sim_link_get(r->members[silent].host, r->members[0].host)->cut = true;
        insert_keys(r, (int32_t)silent * KEYS, CL_QUORUM);
        sim_link_get(r->members[silent].host, r->members[0].host)->cut = false;
        small_ring_sleep_ms(r, 10000); /* until all connections have retransmitted */
    }
}

/* ---- shared rounds ---- */

/* A worker has 64 queues, so several of these partitions have the same one. */
enum { PARTITIONS = 40, RIVALS = 6, LINK_US = 5000 };

typedef struct contest {
    small_ring *ring;
    int32_t started, finished;
    unsigned winners[PARTITIONS];
    int32_t winning_value[PARTITIONS];
} contest;

static void co_fn claim_row(void *arg)
{
    contest *x = arg;
    int32_t v = x->started++, k = v % PARTITIONS;
    client c = {0};
    native_response result;
    autofree char *text =
        xprintf("INSERT INTO ks.t (k, c, v) VALUES (%d, 0, %d) IF NOT EXISTS", k, v);
    check(client_run(&c, sim_env(x->ring->sim), x->ring->members[0].address, text, CL_QUORUM,
                     60000000, &result) == 0);
    if (result.rows.values[0].p[0]) {
        x->winners[k]++;
        x->winning_value[k] = v;
    } else { /* after [applied], k and c, the answer has the value of this partition's winner */
        check((int32_t)get_be32(result.rows.values[3].p) % PARTITIONS == k);
    }
    client_close(&c);
    x->finished++;
}

static void co_fn share_rounds_within_a_partition(small_ring *r)
{
    contest x = {r};
    for (unsigned i = 1; i < 3; i++)
        sim_link_get(r->members[0].host, r->members[i].host)->delay_us = LINK_US;
    for (unsigned i = 0; i < PARTITIONS * RIVALS; i++)
        env_spawn(sim_env(r->sim), claim_row, &x);
    while (x.finished < PARTITIONS * RIVALS)
        small_ring_sleep_ms(r, 10);
    check(small_ring_select(r, 0, CL_ALL, "SELECT k, v FROM ks.t") == PARTITIONS);
    for (size_t i = 0; i < PARTITIONS; i++) {
        int32_t k = small_ring_int(r, 2 * i);
        check(x.winners[k] == 1 && x.winning_value[k] == small_ring_int(r, 2 * i + 1));
    }
}

static void the_highest_accepted_ballot_is_completed(void **state)
{
    (void)state;
    small_ring_run(NULL, complete_the_highest_ballot);
}

static void a_commit_reaches_a_quorum_before_the_next_proposal(void **state)
{
    (void)state;
    small_ring_run("hinted_handoff_enabled: false\n", repeat_a_commit_that_one_replica_has);
}

static void an_uncontended_round_asks_only_a_quorum(void **state)
{
    (void)state;
    small_ring_run(NULL, ask_a_quorum);
}

static void a_silent_replica_only_delays_a_round(void **state)
{
    (void)state;
    small_ring_run(NULL, ask_around_a_silent_replica);
}

static void each_partition_has_its_own_winner(void **state)
{
    (void)state;
    small_ring_run(NULL, share_rounds_within_a_partition);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_highest_accepted_ballot_is_completed),
        cmocka_unit_test(a_commit_reaches_a_quorum_before_the_next_proposal),
        cmocka_unit_test(an_uncontended_round_asks_only_a_quorum),
        cmocka_unit_test(a_silent_replica_only_delays_a_round),
        cmocka_unit_test(each_partition_has_its_own_winner)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
