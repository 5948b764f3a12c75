/* Agreement on topology changes: this node's Paxos acceptor state, and the votes that choose the
 * next record (transition.h). */
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/cluster/leases.h"
#include "coordinator/stream/readiness.h"
#include "runtime/rare_path.h"
#include "server/core/state.h"
#include "server/listen/listen.h"
#include "server/membership/membership_internal.h"

enum { TRIES = 40, PAUSE_US = 50000, PAUSE_JITTER_US = 400000 };

/* ---- the acceptor state ---- */

static int co_fn save_acceptor(membership *m, const transition_acceptor *b, err_info *err)
{
    must(m->acceptor_lock.held);
    buf out = {0};
    transition_acceptor_encode(b, &out);
    int r = state_put(m->node, "transitions", buf_view(&out), err);
    buf_done(&out);
    return r;
}

static void gossip_record(membership *m)
{
    buf out = {0};
    transition_encode(&m->acceptor.known, &out);
    gossiper_set(m->node->gossiper, STATE_TRANSITION, buf_view(&out));
    buf_done(&out);
}

int co_fn membership_load(membership *m, err_info *err)
{
    arena a;
    bytes saved;
    arena_init(&a, 4096);
    int r = state_get(m->node, "transitions", &a, &saved, err);
    if (r == 0 && saved.n)
        r = transition_acceptor_decode(saved, &m->acceptor, err);
    arena_done(&a);
    if (r == 0 && m->acceptor.known.epoch)
        gossip_record(m);
    return r;
}

const transition *membership_newest(const membership *m)
{
    return &m->acceptor.known;
}

/* ---- learning ---- */

/* token: the new one of a node that moves; otherwise empty. */
static int co_fn enter_ring(node *n, bytes token, err_info *err)
{
    int r = token.n ? state_put_tokens(n, &token, 1, err) : 0;
    if (r == 0)
        r = cluster_set_standing(n, STANDING_MEMBER, err);
    if (r < 0)
        return r;
    if (token.n)
        gossiper_set_tokens(n->gossiper, &token, 1);
    gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    return 0;
}

/* Disconnects the clients and announces LEFT. The other nodes must not see the closed port before
 * that, or their clients would get DOWN before REMOVED_NODE. */
int co_fn agreement_leave_ring(node *n, err_info *err)
{
    node_stop_listeners_quietly(n, PORTS_ALL);
    int r = cluster_set_standing(n, STANDING_LEFT, err);
    if (r == 0)
        gossiper_set_status(n->gossiper, n->host_id, "LEFT");
    gossiper_set_serving(n->gossiper, false);
    if (r == 0 && node_get_state(n) != NODE_LEAVING)
        log_warn(n->home->log, "This node has left the ring; run nodetool decommission to finish");
    return r;
}

/* Applies the record's effect on this node. Runs before the record is saved as known. */
static int co_fn apply_record(node *n, const transition *t, err_info *err)
{
    const transition_absent *absent = transition_find_absent(t, &n->host_id);
    if (t->step >= STEP_SWITCHED && transition_adds(t, &n->host_id))
        return enter_ring(n, bytes_of(t->to.b, t->to.n), err);
    /* With override_decommission, a node learns of its removal when it is already a new one. */
    if (t->step == STEP_DONE && transition_drops(t, &n->host_id))
        return n->cluster->standing == STANDING_NEW ? 0 : agreement_leave_ring(n, err);
    bool joined_unaware = absent && absent->has_joined && n->cluster->standing == STANDING_NEW;
    return joined_unaware ? enter_ring(n, BYTES_EMPTY, err) : 0;
}

static void log_record(const node *n, const transition *t)
{
    static const char *const steps[] = {"is cancelled", "begins", "settles", "is done"};
    ring_change_text what;
    for (unsigned i = 0; i <= t->n_companions; i++)
        log_info(n->home->log, "Ring change %llu: %s: %s", (unsigned long long)t->epoch,
                 ring_describe_change(n->ring, t, i, what), steps[t->step]);
}

int co_fn agreement_learn(membership *m, const transition *t, err_info *err)
{
    int r = 0;
    transition_acceptor next = {.known = *t};
    must(env_here() == m->node->home);
    if (t->epoch > m->acceptor.known.epoch && (r = replication_catch_up(m, t, err)) < 0)
        return r;
    co_lock(m->node->home, &m->acceptor_lock);
    if (t->epoch > m->acceptor.known.epoch) {
        if (t->kind == TRANSITION_REPLICATION && t->step == STEP_DONE)
            r = replication_settle(m->node, t, err);
        if (r == 0)
            r = missed_ranges_check(m, t, err);
        if (r == 0)
            r = apply_record(m->node, t, err);
        if (r == 0)
            r = save_acceptor(m, &next, err);
        if (r == 0) {
            must(next.known.epoch > m->acceptor.known.epoch); /* guaranteed by the lock */
            m->acceptor = next;
            env_signal_change(m->node->home);
            log_record(m->node, t);
        }
    }
    if (r == 0) {
        missed_ranges_see_ring(m, m->node->ring);
        gossip_record(m);
    }
    co_unlock(m->node->home, &m->acceptor_lock);
    return r;
}

/* ---- voting ---- */

/* Other nodes may have finished an earlier attempt while its leader was down. A member of the ring
 * cannot join it, and only a member can leave it. */
static int check_applicable(const node *n, const transition *t, err_info *err)
{
    static const uuid no_host;
    if (t->step != STEP_STREAMING)
        return 0;
    const ring *r = n->ring;
    const endpoint *come = ring_host(r, &t->new_host), *gone = ring_host(r, &t->old_host);
    bool moves = transition_moves(t, &t->new_host);
    bool applicable = (moves || !come || !come->placed) &&
                      (uuid_eq(t->old_host, no_host) || (gone && gone->placed));
    for (unsigned i = 0; i < t->n_companions; i++) {
        const endpoint *e = ring_host(r, &t->companions[i]);
        applicable &= (e && e->placed) == (t->kind == TRANSITION_LEAVE);
    }
    return applicable
               ? 0
               : err_set(err, ERR_INVALID, "The ring has already changed; check nodetool status");
}

/* ERR_EXISTS: a conflicting operation has a lease on this node. Only the first phase of a new
 * change is refused, so a change that has begun can always end. */
static int check_operations(const membership *m, const transition_vote *v, err_info *err)
{
    const node *n = m->node;
    if (v->accept || v->value.step != STEP_STREAMING || transition_is_active(&v->known))
        return 0;
    return leases_check(n->coordinator, n->home, lease_kind_of_change(&v->value), 0, err);
}

/* Saves a promise or an acceptance before it is sent. */
static int co_fn cast_vote(membership *m, const transition_vote *v, buf *reply, err_info *err)
{
    co_lock(m->node->home, &m->acceptor_lock);
    transition_acceptor next = m->acceptor;
    bool yes = transition_acceptor_vote(&next, v);
    must(next.known.epoch == m->acceptor.known.epoch); /* only agreement_learn advances it */
    must(transition_ballot_cmp(&next.promised, &m->acceptor.promised) >= 0);
    must(!yes || transition_ballot_cmp(&next.promised, &v->ballot) == 0);
    int r = yes ? save_acceptor(m, &next, err) : 0;
    if (yes && r == 0)
        m->acceptor = next;
    buf_u8(reply, yes);
    transition_acceptor_encode(&m->acceptor, reply);
    co_unlock(m->node->home, &m->acceptor_lock);
    return r;
}

int co_fn agreement_handle_vote(void *arg, request *rq, const message *q, buf *reply)
{
    membership *m = arg;
    transition_vote vote;
    int r = transition_vote_decode(q->body, &vote, rq->err);
    if (r == 0 && membership_is_stopping(m))
        r = err_set(rq->err, ERR_BOOTSTRAPPING, "not in the ring yet");
    if (r == 0)
        r = agreement_learn(m, &vote.known, rq->err);
    if (r == 0)
        r = check_applicable(m->node, &vote.value, rq->err);
    if (r == 0)
        r = check_operations(m, &vote, rq->err);
    return r < 0 ? r : cast_vote(m, &vote, reply, rq->err);
}

/* ---- proposing ---- */

typedef struct poll {
    membership *m;
    ring *ring;
    transition_vote vote;
    unsigned voters, yes;
    transition_acceptor best; /* newest known record; value of the highest accepted ballot */
    bool rejected;            /* a voter finds the change inapplicable */
    err_info conflict;        /* with another operation, if a voter reports one */
} poll;

static int co_fn ask_voter(poll *p, const endpoint *e, arena *a, bytes *ret)
{
    node *n = p->m->node;
    buf body = {0};
    err_info err = {0};
    request rq = {.env = n->home, .arena = a, .err = &err};
    rq.deadline = env_mono_us(rq.env) + REQUEST_TIMEOUT_US;
    transition_vote_encode(&p->vote, &body);
    message q = {e->address, VERB_CHANGE_VOTE, buf_view(&body), .host = &e->host_id};
    buf answer = {0};
    int r;
    if (e == &p->ring->endpoints[p->ring->local]) {
        r = agreement_handle_vote(p->m, &rq, &q, &answer);
        *ret = arena_copy(a, buf_view(&answer));
    } else {
        r = messaging_ask(n->messaging, &rq, &q, ret);
    }
    if (r == ERR_EXISTS)
        p->conflict = err;
    buf_done(&answer);
    buf_done(&body);
    return r;
}

/* Ignores a malformed answer. */
static void count_vote(poll *p, bytes answer)
{
    transition_acceptor b;
    if (!answer.n || answer.p[0] > 1 ||
        transition_acceptor_decode(bytes_of(answer.p + 1, answer.n - 1), &b, NULL) < 0)
        return;
    p->yes += answer.p[0];
    if (b.known.epoch > p->best.known.epoch)
        p->best.known = b.known;
    if (b.known.epoch == p->vote.known.epoch &&
        transition_ballot_cmp(&b.accepted, &p->best.accepted) > 0) {
        p->best.accepted = b.accepted;
        p->best.value = b.value;
    }
    if (transition_ballot_cmp(&b.promised, &p->best.promised) > 0)
        p->best.promised = b.promised;
}

static const uuid *removed_by(const transition *t)
{
    return transition_removes_dead_node(t) ? &t->old_host : NULL;
}

static void co_fn poll_one(void *arg, unsigned i)
{
    poll *p = arg;
    const endpoint *e = &p->ring->endpoints[i];
    arena a;
    bytes answer = BYTES_NULL;
    if (!readiness_has_vote(e, removed_by(&p->vote.value)))
        return;
    p->voters++;
    if (!e->alive)
        return;
    arena_init(&a, 4096);
    int r = ask_voter(p, e, &a, &answer);
    if (r == 0)
        count_vote(p, answer);

    else if (r == ERR_INVALID)
        p->rejected = true;
    arena_done(&a);
}

static bool co_fn poll_all(poll *p, bool accept)
{
    p->vote.accept = accept;
    p->voters = p->yes = 0;
    env_each(p->m->node->home, p->ring->n_endpoints, PARALLEL_REQUESTS, poll_one, p);
    return p->yes > p->voters / 2;
}

/* Returns 1 if the attempt got no majority. */
static int co_fn try_once(membership *m, poll *p, const transition *next, err_info *err)
{
    /* The voters depend on the record, and those of two records need not have a common majority. */
    int learned = p->ring->change.epoch > m->acceptor.known.epoch
                      ? agreement_learn(m, &p->ring->change, err)
                      : 0;
    if (learned < 0)
        return learned == ERR_BOOTSTRAPPING ? 1 : learned;
    if (next->epoch != m->acceptor.known.epoch + 1)
        return err_set(err, ERR_EXISTS, "Another topology change started first");
    p->vote.known = m->acceptor.known;
    p->vote.value = *next;
    p->vote.ballot = (ballot){p->best.promised.round + 1, m->node->host_id};
    p->best = (transition_acceptor){.promised = p->vote.ballot};
    bool promised = poll_all(p, false);
    if (p->conflict.code) /* not ERR_EXISTS, for which a leaving node would wait */
        return err_set(err, ERR_UNAVAILABLE, "%s", p->conflict.text);
    if (p->rejected && next->n_companions)
        return err_set(err, ERR_EXISTS, "Another node of the change has already joined or left");
    if (p->rejected)
        return err_set(err, ERR_INVALID, "The ring has already changed; check nodetool status");
    if (p->best.known.epoch > p->vote.known.epoch) {
        int r = agreement_learn(m, &p->best.known, err);
        return r < 0 && r != ERR_BOOTSTRAPPING
                   ? r
                   : err_set(err, ERR_EXISTS, "Another topology change started first");
    }
    if (!promised)
        return 1;
    if (p->best.accepted.round) {
        REACHED("a proposer adopts an accepted step of a ring change");
        p->vote.value = p->best.value;
    }
    SURPRISE_DELAY("a step of a ring change is slow to be accepted", m->node->home, 1000000);
    if (!poll_all(p, true))
        return 1;
    bool own = transition_same_step(&p->vote.value, next);
    int r = agreement_learn(m, &p->vote.value, err);
    return r < 0 || own ? r : err_set(err, ERR_EXISTS, "Another topology change started first");
}

static void set_absent(const membership *m, transition *next)
{
    must(m->n_absent <= TRANSITION_ABSENT_MAX);
    next->n_absent = m->n_absent;
    memcpy(next->absent, m->absent, m->n_absent * sizeof *m->absent);
}

static int lacks_majority(const poll *p, const transition *next, err_info *err)
{
    arena a;
    arena_init(&a, 512);
    const ring *r = p->m->node->ring;
    err_set(err, ERR_UNAVAILABLE,
            "The ring cannot change: only %u of its %u nodes respond, and a majority is required%s",
            p->yes, p->voters, readiness_majority_advice(r, removed_by(next), &a));
    arena_done(&a);
    return ERR_UNAVAILABLE;
}

int co_fn agreement_propose(membership *m, transition *next, err_info *err)
{
    node *n = m->node;
    poll *p = xzalloc(sizeof *p);
    int r = 1;
    must(m->leading);
    p->m = m;
    next->epoch = m->acceptor.known.epoch + 1;
    next->first_epoch = next->first_epoch ? next->first_epoch : next->epoch;
    next->leader = n->host_id;
    next->generation = n->generation;
    set_absent(m, next);
    for (int i = 0; r > 0 && i < TRIES && !membership_is_stopping(m); i++) {
        if (i) {
            REACHED("a vote on a ring change is repeated");
            background_sleep_us(&n->cluster_tasks,
                                PAUSE_US + (int64_t)(env_random(n->home) % PAUSE_JITTER_US));
        }
        p->ring = gossiper_ring(n->gossiper);
        r = try_once(m, p, next, err);
        ring_unref(p->ring);
    }
    if (r == ERR_EXISTS && transition_same_step(&m->acceptor.known, next))
        r = 0; /* a competing proposer has completed this proposal */
    if (r > 0 && membership_is_stopping(m))
        r = err_set(err, ERR_CANCELLED, "This node is stopping");
    else if (r > 0)
        r = lacks_majority(p, next, err);
    must(r < 0 || m->acceptor.known.epoch >= next->epoch); /* saved before it is acted on */
    free(p);
    return r;
}
