/* Conditional writes: read, decide and write as one step for all that come the same way. */
#include "coordinator/paxos/paxos.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/latencies.h"

/* Clocks of clients and nodes may be so far apart. What is further ahead is meant to stay. */
#define CLOCKS_APART_US 60000000

/* What is decided on what is there must be newer than that, whoever wrote it: else it would be
 * applied, and not be seen. */
static int64_t timestamp_after(const read_result *present, int64_t us)
{
    int64_t newest = present ? read_result_newest(present) : NO_TIMESTAMP;
    return newest >= us && newest < us + CLOCKS_APART_US ? newest + 1 : us;
}

static bool is_alone(const coordinator *c, const request *rq)
{
    return c->workers[rq->env->worker].ring->n_endpoints == 1;
}

/* ---- a node that is alone: the partition's lock makes it one step ---- */

/* CONTEST_AGAIN: it has got company meanwhile. */
static int co_fn cas_here(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    const keyspace *in = q->table->in;
    const mutation *m = NULL;
    read_result *present = NULL;
    int r = 0;
    if (q->command)
        r = coordinate_read(c, rq, &(read_request){in, q->command, q->serial}, &present);
    if (r == 0 && !is_alone(c, rq))
        return CONTEST_AGAIN;
    if (r == 0)
        r = q->decide(q->arg, present, timestamp_after(present, q->after_us), &m);
    *ret_applied = m != NULL;
    if (r == 0 && m)
        r = coordinate_write(c, rq, &(write_request){&m, &in, 1, q->commit, WRITE_CAS});
    return r < 0 ? r : CONTEST_DECIDED;
}

/* ---- a ring ---- */

/* A read with a limit may need more than one answer of each replica: it comes after the promise. */
static int co_fn begin_and_read(contest *x, const cas_request *q, read_result **ret)
{
    bool at_once = q->command && q->command->limit == UINT32_MAX;
    int r = contest_begin(x, at_once ? q->command : NULL, ret);
    if (r != CONTEST_BEGUN || at_once || !q->command)
        return r;
    read_request after = {q->table->in, q->command, paxos_majority(q->serial)};
    int read = coordinate_read(x->c, x->rq, &after, ret);
    return read < 0 ? read : r;
}

static int co_fn decide_and_write(contest *x, const cas_request *q, bool *ret_applied)
{
    const mutation *m;
    read_result *present = NULL;
    int r = begin_and_read(x, q, &present);
    *ret_applied = r == CONTEST_DECIDED;
    if (r != CONTEST_BEGUN)
        return r;
    int64_t ballot_us = uuid_unix_us(x->ballot), next_us = timestamp_after(present, ballot_us);
    if (next_us > ballot_us && env_mono_us(x->rq->env) < x->until_us) {
        x->least_us = next_us;
        return CONTEST_AGAIN;
    }
    r = q->decide(q->arg, present, uuid_unix_us(x->ballot), &m);
    if (r == 0 && m)
        r = write_check_size(x->c, x->rq, &m, 1);
    *ret_applied = r == 0 && m;
    if (r < 0)
        return r;
    if (m)
        return contest_propose(x, m, q->commit);
    /* What some may have accepted of this contest must not be finished by anybody once the client
     * has heard that its condition does not hold. */
    return ballot_is_none(x->doubt) ? CONTEST_DECIDED
                                    : contest_propose(x, NULL, paxos_majority(x->serial));
}

static int co_fn cas_in_ring(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    contest x = {.c = c,
                 .rq = rq,
                 .table = q->table,
                 .key = q->key,
                 .serial = q->serial,
                 .until_us = env_mono_us(rq->env) + c->cas_timeout_us,
                 .least_us = q->after_us};
    int r = CONTEST_AGAIN;
    while (r == CONTEST_AGAIN)
        r = decide_and_write(&x, q, ret_applied);
    contest_end(&x);
    return r < 0 ? r : 0;
}

/* ---- the whole ---- */

static int check_levels(coordinator *c, request *rq, const cas_request *q, unsigned *ret_need)
{
    uint8_t room[TOKEN_FIXED_MAX];
    replica_plan p = {.ring = c->workers[rq->env->worker].ring, .cl = q->serial};
    int r = keyspace_replication(q->table->in, &p.replication, rq->err);
    if (r == 0)
        r = plan_make(&p, rq, token_of(p.ring->partitioner, q->key, room));
    *ret_need = p.need;
    return r < 0 ? r : coordinate_check(c, rq, q->table->in, q->key, q->commit);
}

static int co_fn cas_in_turn(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    unsigned need;
    key_stripe *held;
    int r = check_levels(c, rq, q, &need);
    if (r < 0)
        return r;
    int64_t deadline = coordinator_deadline(rq, c->cas_timeout_us);
    if (key_lock_take(c->keys, rq->env, key_lock_hash(&q->table->id, q->key), deadline, &held) < 0)
        return paxos_timeout(rq, &(answer_count){q->serial, 0, need, 0}, 0);
    r = is_alone(c, rq) ? cas_here(c, rq, q, ret_applied) : CONTEST_AGAIN;
    if (r == CONTEST_AGAIN)
        r = cas_in_ring(c, rq, q, ret_applied);
    key_lock_give(rq->env, held);
    return r < 0 ? r : 0;
}

int co_fn coordinate_cas(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    int64_t start_ns = env_tick_ns(rq->env);
    int r = cas_in_turn(c, rq, q, ret_applied);
    latency_add(c, rq->env, REQUEST_CAS, (env_tick_ns(rq->env) - start_ns) / 1000);
    return r;
}
