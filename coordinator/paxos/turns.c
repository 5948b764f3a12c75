/* turns.c: see turns.h. */
#include "coordinator/paxos/turns.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/round.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/traffic.h"

enum {
    SLOTS = 256, /* partitions that share one take turns with each other too */
    CONTENDED_US = 1000000,
    LEASE_MIN_US = 100000,
    LEASE_MAX_US = 5000000,
    LEASE_PHASES = 8,
};

/* The arbiter's state. One worker owns it. */
typedef struct arbiter {
    co_mutex queue;
    co_event released;
    turn_body holder; /* the last one; its ticket is 0 after the release */
    int64_t until_us;
} arbiter;

/* A proposer's knowledge of a partition. A race between workers only costs or saves a turn. */
typedef struct contention {
    _Atomic uint64_t partition;
    _Atomic int64_t until_us;
    _Atomic uint32_t lease_us;
} contention;

typedef struct turns {
    arbiter arbiters[SLOTS];
    contention contended[SLOTS];
} turns;

turns *turns_new(void)
{
    turns *t = xzalloc(sizeof *t);
    for (unsigned i = 0; i < SLOTS; i++) {
        co_mutex_init(&t->arbiters[i].queue);
        co_event_init(&t->arbiters[i].released);
    }
    return t;
}

turns *turns_free(turns *t)
{
    free(t);
    return NULL;
}

/* ---- the arbiter ---- */

typedef struct turn_call {
    arbiter *arbiter;
    turn_body body;
    bool granted, shared;
} turn_call;

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* A proposer waits at most as long as its own lease would last. */
static void co_fn grant(void *arg)
{
    turn_call *x = arg;
    arbiter *a = x->arbiter;
    env *e = env_here();
    int64_t lease_us = least(x->body.lease_us, LEASE_MAX_US), deadline = env_mono_us(e) + lease_us;
    if (co_lock_until(e, &a->queue, deadline) < 0)
        return;
    if (a->holder.ticket)
        co_wait(e, &a->released, least(a->until_us, deadline));
    x->granted = !a->holder.ticket || env_mono_us(e) >= a->until_us;
    if (x->granted) {
        x->shared = a->holder.partition == x->body.partition && a->holder.node != x->body.node;
        a->holder = x->body;
        a->until_us = env_mono_us(e) + lease_us;
    }
    co_unlock(e, &a->queue);
}

static void release(void *arg)
{
    const turn_call *x = arg;
    if (x->arbiter->holder.ticket != x->body.ticket)
        return;
    x->arbiter->holder.ticket = 0;
    co_signal(env_here(), &x->arbiter->released);
}

int co_fn turn_handle(void *arg, request *rq, const message *q, buf *reply)
{
    const coordinator *c = arg;
    turn_call x = {0};
    int r = turn_body_decode(q->body, &x.body, rq->err);
    if (r < 0)
        return r;
    unsigned slot = x.body.partition % SLOTS;
    x.arbiter = &c->turns->arbiters[slot];
    env_call(rq->env, rq->env->peers[slot % rq->env->workers], x.body.lease_us ? grant : release,
             &x);
    if (x.body.lease_us && !x.granted)
        return err_set(rq->err, ERR_OVERLOADED, "other coordinators hold the partition's turn");
    buf_u8(reply, x.shared);
    return 0;
}

/* ---- the proposer ---- */

static uint64_t partition_of(const proposer *x)
{
    return key_lock_hash(&x->table->id, x->key);
}

/* The lease allows for the phases of a few competitors, at the speed of this proposer's last one.
 */
void turn_note_contention(const proposer *x)
{
    uint64_t partition = partition_of(x);
    contention *known = &x->c->turns->contended[partition % SLOTS];
    int64_t now = env_mono_us(x->rq->env);
    known->partition = partition;
    known->until_us = now + CONTENDED_US;
    known->lease_us =
        (uint32_t)least(LEASE_MIN_US + LEASE_PHASES * (now - x->begun_us), LEASE_MAX_US);
}

/* False if a replica runs an earlier release. Its proposers know no turns, and would lose every
 * conflict to those that retry without a pause. */
static bool choose_arbiter(const proposer *x, uint16_t *ret)
{
    const ring *r = x->plan.ring;
    bool found = false;
    for (unsigned i = x->plan.n; i-- > 0;) {
        uint16_t at = x->plan.replicas[i];
        const endpoint *e = &r->endpoints[at];
        if (!e->alive ||
            (x->serial == CL_LOCAL_SERIAL && strcmp(e->dc, r->endpoints[r->local].dc) != 0))
            continue;
        if (at != r->local &&
            !messaging_has_feature(x->c->messaging, x->rq->env, e->address, FEATURE_PAXOS_TURNS))
            return false;
        *ret = at;
        found = true;
    }
    return found;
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

void co_fn turn_await(proposer *x)
{
    env *e = x->rq->env;
    uint64_t partition = partition_of(x);
    contention *known = &x->c->turns->contended[partition % SLOTS];
    if (x->turn.ring || known->partition != partition || env_mono_us(e) >= known->until_us ||
        proposer_plan(x) < 0 || !choose_arbiter(x, &x->turn.arbiter))
        return;
    uint32_t lease_us = known->lease_us;
    x->turn.ring = ring_ref(x->plan.ring);
    x->turn.ticket = env_random(e) | 1;
    gather *g = ask_arbiter(x, lease_us, least(env_mono_us(e) + lease_us, x->until_us));
    gather_wait_all(g);
    x->turn.held = g->answered;
    bool shared = x->turn.held && bytes_eq_str(g->replies[0]->body, "\1");
    gather_leave(g);
    if (shared)
        traffic_count_contention(x->c, x->rq, &x->table->id, x->key);
    if (shared || !x->turn.held) /* without an arbiter, the next proposers do not wait for one */
        known->until_us = shared ? env_mono_us(e) + CONTENDED_US : 0;
}

static int by_slot(const void *a, const void *b)
{
    uint64_t x = partition_of(*(proposer *const *)a), y = partition_of(*(proposer *const *)b);
    return x % SLOTS != y % SLOTS ? (int)(x % SLOTS) - (int)(y % SLOTS) : (x > y) - (x < y);
}

/* It takes one turn in each slot, or it could wait for itself. */
void co_fn turn_await_all(proposer **all, unsigned n)
{
    const proposer *last = NULL;
    qsort(all, n, sizeof *all, by_slot);
    for (unsigned i = 0; i < n; i++) {
        if (last && partition_of(last) % SLOTS == partition_of(all[i]) % SLOTS)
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
