/* turns.c: see turns.h. */
#include "coordinator/paxos/turns.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/round.h"
#include "coordinator/replicas/arbiter.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/traffic.h"

enum {
    CONTENDED_US = 1000000,
    LEASE_MIN_US = 100000,
    LEASE_PHASES = 8,
};

/* A proposer's knowledge of a partition. A race between workers only costs or saves a turn. */
typedef struct contention {
    _Atomic uint64_t partition;
    _Atomic int64_t until_us;
    _Atomic uint32_t lease_us;
} contention;

contention *contentions_new(void)
{
    return xzalloc(TURN_SLOTS * sizeof(contention));
}

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static uint64_t partition_of(const proposer *x)
{
    return key_lock_hash(&x->table->id, x->key);
}

/* The lease allows for the phases of a few competitors, at the speed of this proposer's last one.
 */
void turn_note_contention(const proposer *x)
{
    uint64_t partition = partition_of(x);
    contention *known = &x->c->contentions[partition % TURN_SLOTS];
    int64_t now = env_mono_us(x->rq->env);
    known->partition = partition;
    known->until_us = now + CONTENDED_US;
    known->lease_us =
        (uint32_t)least(LEASE_MIN_US + LEASE_PHASES * (now - x->begun_us), TURN_LEASE_MAX_US);
}

/* Whether a replica can be the arbiter, which lets competing Paxos coordinators take turns. All
 * coordinators should choose the same one, so a replica is skipped only if its writes have timed
 * out or nearly so, and not for a lag that other coordinators may not see. */
static bool can_arbitrate(const proposer *x, uint16_t at)
{
    const ring *r = x->turn.ring;
    const endpoint *p = &r->endpoints[at];
    env *e = x->rq->env;
    return p->alive &&
           (x->serial != CL_LOCAL_SERIAL || !strcmp(p->dc, r->endpoints[r->local].dc)) &&
           proximity_lag_us(current_proximity(x->c, e), r, at, env_mono_us(e)) <
               x->c->timeouts.write_us * 3 / 4;
}

/* A lease of 0 releases the turn. */
static gather *ask_arbiter(const proposer *x, uint32_t lease_us, int64_t deadline)
{
    ring *r = x->turn.ring;
    buf body = {0};
    uint64_t node = hash_fast(bytes_str(r->endpoints[r->local].address));
    gather *g = gather_new(x->c, x->rq, r, deadline);
    turn_body_encode(&(turn_body){partition_of(x), node, x->turn.ticket, lease_us}, &body);
    gather_ask(g, x->turn.arbiter, VERB_PAXOS_TURN, gather_keep(g, &body));
    return g;
}

/* Requests this coordinator's turn to run Paxos from the first reachable replica that can be the
 * arbiter. Returns true if the arbiter has granted the turn and reports other competing nodes. */
static bool co_fn request_turn(proposer *x, uint32_t lease_us)
{
    const int64_t deadline = least(env_mono_us(x->rq->env) + lease_us, x->until_us);
    bool shared = false, is_reached = false;
    for (unsigned i = 0; i < x->plan.n && !is_reached; i++) {
        if (!can_arbitrate(x, x->plan.replicas[i]))
            continue;
        x->turn.arbiter = x->plan.replicas[i];
        gather *g = ask_arbiter(x, lease_us, deadline);
        gather_wait_all(g);
        x->turn.held = g->answered;
        shared = x->turn.held && bytes_eq_str(g->replies[0]->body, "\1");
        is_reached = !g->missed || env_mono_us(g->env) >= deadline;
        gather_leave(g);
    }
    return shared;
}

void co_fn turn_await(proposer *x)
{
    env *e = x->rq->env;
    uint64_t partition = partition_of(x);
    contention *known = &x->c->contentions[partition % TURN_SLOTS];
    if (x->turn.ring || known->partition != partition || env_mono_us(e) >= known->until_us ||
        proposer_plan(x) < 0)
        return;
    account_stop_slowing();
    x->turn.ring = ring_ref(x->plan.ring);
    x->turn.ticket = env_random(e) | 1;
    x->turn.arbiter = x->plan.replicas[0];
    const bool shared = request_turn(x, known->lease_us);
    if (shared)
        traffic_count_contention(x->c, x->rq, &x->table->id, x->key);
    if (shared || !x->turn.held) /* without an arbiter, the next proposers do not wait for one */
        known->until_us = shared ? env_mono_us(e) + CONTENDED_US : 0;
}

static int by_slot(const void *a, const void *b)
{
    uint64_t x = partition_of(*(proposer *const *)a), y = partition_of(*(proposer *const *)b);
    return x % TURN_SLOTS != y % TURN_SLOTS ? (int)(x % TURN_SLOTS) - (int)(y % TURN_SLOTS)
                                            : (x > y) - (x < y);
}

/* It takes one turn in each slot, or it could wait for itself. */
void co_fn turn_await_all(proposer **all, unsigned n)
{
    const proposer *last = NULL;
    qsort(all, n, sizeof *all, by_slot);
    for (unsigned i = 0; i < n; i++) {
        if (last && partition_of(last) % TURN_SLOTS == partition_of(all[i]) % TURN_SLOTS)
            continue;
        turn_await(all[i]);
        last = all[i]->turn.ring ? all[i] : last;
    }
}

/* Also after a timeout, because the grant may be on its way. */
void turn_release(proposer *x)
{
    if (!x->turn.ring)
        return;
    gather_leave(ask_arbiter(x, 0, env_mono_us(x->rq->env) + x->c->timeouts.write_us));
    ring_unref(x->turn.ring);
    x->turn = (proposer_turn){0};
}
