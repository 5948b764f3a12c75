/* Acknowledgments of a topology change. The leader sends the newest record to every node. A node
 * acknowledges it once all its workers use the record, and its disk holds what it needs to use the
 * record after a crash. */
#include <stdio.h>
#include <string.h>

#include "base/must.h"
#include "coordinator/holdings/holdings.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"
#include "server/membership/peer_list.h"

/* ---- acknowledging ---- */

static void no_op(worker *w, void *arg)
{
    (void)w, (void)arg;
}

/* Fails unless this node's ring has the record, and agrees with the hash of the sender's. */
static int check_ring(const membership *m, const transition *record, uint64_t hash, err_info *err)
{
    const ring *r = m->node->ring;
    bool same = r->change.epoch == record->epoch && ring_hash(r) == hash;
    return same && statuses_match(m, record)
               ? 0
               : err_set(err, ERR_BOOTSTRAPPING, "it has not yet learned %s",
                         same ? "which nodes joined or left" : "the current token ownership");
}

int co_fn acks_handle(void *arg, request *rq, const message *q, buf *reply)
{
    membership *m = arg;
    node *n = m->node;
    transition record;
    (void)reply;
    if (q->body.n < 8)
        return err_set(rq->err, ERR_PROTOCOL, "received a truncated topology change");
    int r = transition_decode(bytes_of(q->body.p + 8, q->body.n - 8), &record, rq->err);
    if (r < 0)
        return r;
    if (membership_is_stopping(m))
        return err_set(rq->err, ERR_BOOTSTRAPPING, "not in the ring yet");
    r = agreement_learn(m, &record, rq->err);
    if (r == 0)
        r = check_ring(m, &record, get_be64(q->body.p), rq->err);
    if (r < 0)
        return r;
    if (!peer_list_save(n->cluster->peer_list, n->ring))
        return err_set(rq->err, ERR_BOOTSTRAPPING, "the peer list is being saved");
    missed_ranges_see_ring(m, n->ring);
    holdings_save(n->coordinator, &(err_info){0}); /* an older record only costs work */
    workers_visit(n, no_op, NULL); /* they receive rings in order, so each now has the newest */
    return 0;
}

/* ---- requesting acknowledgments ---- */

typedef struct ack_round {
    membership *m;
    ring *ring;
    buf body;
    bool *missing; /* by endpoint: down, or not answering */
    unsigned n_missing;
    const char *lagging; /* the address of a live node that has not acknowledged the step */
    err_info why;        /* its answer */
} ack_round;

static void note_missing(ack_round *x, unsigned i)
{
    x->missing[i] = true;
    x->n_missing++;
}

bool acks_is_declared_dead(const membership *m, const transition *t, const uuid *host)
{
    return uuid_eq(*host, m->dead_host) ||
           (transition_removes_dead_node(t) && uuid_eq(*host, t->old_host));
}

/* A host that is permanently dead is not asked. If it returns, it has no effect until it has
 * learned the record. */
static bool is_declared_dead(const ack_round *x, const endpoint *e)
{
    return acks_is_declared_dead(x->m, &x->ring->change, &e->host_id);
}

/* Sends the newest record to a node, or to this one if the address is NULL. host: as in a message.
 */
static int co_fn send_record(ack_round *x, const char *address, const uuid *host, err_info *err)
{
    const node *n = x->m->node;
    arena a;
    bytes answer;
    arena_init(&a, 256);
    request rq = {.env = n->home, .arena = &a, .err = err};
    rq.deadline = env_mono_us(n->home) + REQUEST_TIMEOUT_US;
    message q = {address, VERB_CHANGE_TELL, buf_view(&x->body), .host = host};
    int r =
        address ? messaging_ask(n->messaging, &rq, &q, &answer) : acks_handle(x->m, &rq, &q, NULL);
    arena_done(&a);
    return r;
}

static void co_fn request_ack(void *arg, unsigned i)
{
    ack_round *x = arg;
    const endpoint *e = &x->ring->endpoints[i];
    err_info err = {0};
    bool local = i == x->ring->local;
    int r = is_declared_dead(x, e) || !(local || e->alive)
                ? ERR_REFUSED
                : send_record(x, local ? NULL : e->address, &e->host_id, &err);
    if (r == ERR_REFUSED || r == ERR_TIMEOUT || r == ERR_CLOSED) {
        note_missing(x, i);
    } else if (r < 0) {
        x->lagging = e->address;
        x->why = err;
    }
}

/* Coordinator-only nodes are not in the ring, but route requests by it. Those that are down are not
 * asked: replicas refuse their requests until they know the step (ring.h). */
static void co_fn request_coordinator_acks(ack_round *x)
{
    for (unsigned i = 0; i < x->ring->n_coordinators && !x->lagging; i++)
        if (send_record(x, x->ring->coordinators[i], NULL, &x->why) < 0)
            x->lagging = x->ring->coordinators[i];
}

static void co_fn request_all_acks(ack_round *x, arena *a)
{
    const node *n = x->m->node;
    x->ring = gossiper_ring(n->gossiper);
    x->missing = arena_array(a, bool, x->ring->n_endpoints);
    buf_be64(&x->body, ring_hash(x->ring));
    transition_encode(&x->m->acceptor.known, &x->body);
    env_each(n->home, x->ring->n_endpoints, PARALLEL_REQUESTS, request_ack, x);
}

static const transition_absent *find_absent(const membership *m, const uuid *host)
{
    for (unsigned i = 0; i < m->n_absent; i++)
        if (uuid_eq(m->absent[i].host, *host))
            return &m->absent[i];
    return NULL;
}

/* Returns a node whose acknowledgment is missing and that is not declared dead, or NULL. With
 * `only_new`, skips the nodes that have already been waited for. */
static const endpoint *find_missing(const ack_round *x, bool only_new)
{
    for (unsigned i = 0; i < x->ring->n_endpoints; i++) {
        const endpoint *e = &x->ring->endpoints[i];
        if (x->missing[i] && !is_declared_dead(x, e) &&
            !(only_new && find_absent(x->m, &e->host_id)))
            return e;
    }
    return NULL;
}

/* Writes to m->progress what the round waits for. `shortage` is from transfers_find_shortage. */
static void note_progress(membership *m, const ack_round *x, const char *shortage)
{
    if (shortage && !x->lagging) {
        snprintf(m->progress, sizeof m->progress, "waiting for %s", shortage);
        return;
    }
    const endpoint *awaited = find_missing(x, true);
    const endpoint *down = awaited ? awaited : find_missing(x, false);
    must(x->lagging || down);
    snprintf(m->progress, sizeof m->progress,
             "waiting for /%s to acknowledge the topology change: %s",
             x->lagging ? x->lagging : down->address, x->lagging ? x->why.text : "it is down");
}

int acks_fail_for_down_nodes(const char *progress, err_info *err)
{
    return err_set(err, ERR_UNAVAILABLE, "Too many nodes are down for the ring to change: %s",
                   progress);
}

void acks_inherit_absent(membership *m)
{
    must(m->leading);
    const transition *t = &m->acceptor.known;
    const gossip *g = gossiper_state(m->node->gossiper);
    m->n_absent = 0;
    for (unsigned i = 0; i < t->n_absent; i++)
        if (gossip_epoch(g, t->absent[i].host) < t->epoch)
            m->absent[m->n_absent++] = t->absent[i];
}

bool acks_use_accepted(membership *m)
{
    const transition *next = &m->acceptor.value;
    if (!m->acceptor.accepted.round || next->first_epoch != m->acceptor.known.first_epoch)
        return false;
    m->n_absent = next->n_absent;
    memcpy(m->absent, next->absent, next->n_absent * sizeof *m->absent);
    return true;
}

static transition_absent *add_absent(membership *m, const uuid *host)
{
    const transition_absent *known = find_absent(m, host);
    if (!known && m->n_absent == TRANSITION_ABSENT_MAX)
        return NULL;
    if (!known)
        m->absent[m->n_absent++] = (transition_absent){.host = *host};
    return &m->absent[known ? known - m->absent : m->n_absent - 1];
}

void acks_mark_skipped(membership *m, const uuid *host)
{
    add_absent(m, host);
}

void acks_mark_missed_ranges(membership *m, const uuid *host)
{
    REACHED("a removal goes on without a node that gains ranges");
    transition_absent *a = add_absent(m, host);
    if (!a)
        return;
    a->only_altered =
        (a->only_altered || !a->must_stream) && m->acceptor.known.kind == TRANSITION_REPLICATION;
    a->must_stream = true;
}

bool acks_have_new_absent(const membership *m)
{
    for (unsigned i = 0; i < m->n_absent; i++)
        if (!transition_find_absent(&m->acceptor.known, &m->absent[i].host))
            return true;
    return false;
}

void acks_mark_dead(membership *m, const uuid *host)
{
    m->dead_host = *host;
    add_absent(m, host);
}

bool acks_has_missed_ranges(const membership *m, const uuid *host)
{
    const transition_absent *a = find_absent(m, host);
    return a && a->must_stream;
}

/* A node may miss all records of the change in which it joined, and then learns that here. */
static void update_absent(membership *m, const ack_round *x)
{
    must(!x->lagging && x->n_missing <= TRANSITION_ABSENT_MAX); /* no node is overlooked */
    const transition *t = &m->acceptor.known;
    transition_absent now[TRANSITION_ABSENT_MAX];
    unsigned n = 0;
    for (unsigned i = 0; i < x->ring->n_endpoints && n < TRANSITION_ABSENT_MAX; i++) {
        const uuid *host = &x->ring->endpoints[i].host_id;
        const transition_absent *was = find_absent(m, host);
        bool joins = t->n_companions && t->step >= STEP_SWITCHED && transition_adds(t, host);
        if (x->missing[i] || (was && was->must_stream))
            now[n++] =
                (transition_absent){*host, was && was->must_stream,
                                    joins || (was && was->has_joined), was && was->only_altered};
    }
    m->n_absent = n;
    memcpy(m->absent, now, n * sizeof *now);
}

/* Asks all nodes once to acknowledge the topology change. Returns 0 if the change may go on, and 1
 * to try again. Fails for too many down nodes only after ring_delay, so that a caller that retries
 * does not spin, and the operator can force a removal meanwhile.
 *
 * A removal or a replacement goes on with too few sources, because the missing nodes may be lost
 * too. The ranges that they share then stay incomplete on its receivers. */
static int co_fn try_once(membership *m, bool within_ring_delay, err_info *err)
{
    arena a;
    ack_round x = {.m = m};
    arena_init(&a, 1024);
    statuses_settle(m, &m->acceptor.known);
    request_all_acks(&x, &a);
    if (within_ring_delay && !m->forced)
        request_coordinator_acks(&x);
    const char *shortage = x.n_missing ? transfers_find_shortage(m, x.ring, x.missing, &a) : NULL;
    const bool needs_sources = !m->forced && !transition_removes_dead_node(&x.ring->change);
    const bool waits = (within_ring_delay && !m->forced && find_missing(&x, true)) ||
                       x.n_missing > TRANSITION_ABSENT_MAX || (shortage && needs_sources);
    int r = x.lagging || waits ? 1 : 0;
    if (r)
        note_progress(m, &x, shortage);
    else
        update_absent(m, &x);
    if (r && !within_ring_delay && !x.lagging)
        r = acks_fail_for_down_nodes(m->progress, err);
    buf_done(&x.body);
    ring_unref(x.ring);
    arena_done(&a);
    return r;
}

int co_fn acks_wait(membership *m, uint64_t epoch, err_info *err)
{
    node *n = m->node;
    const int64_t start = env_mono_us(n->home);
    must(m->leading);
    while (m->acceptor.known.epoch == epoch) {
        if (membership_is_stopping(m))
            return err_set(err, ERR_CANCELLED, "This node is stopping");
        if (n->cluster->expelled)
            return err_set(err, ERR_CANCELLED, "This node is no longer in the ring");
        int r = companions_check(m, err);
        if (r == 0)
            r = try_once(m, env_mono_us(n->home) - start < n->config->ring_delay_ms * 1000, err);
        if (r <= 0)
            return r;
        membership_log_progress(m);
        background_sleep_us(&n->cluster_tasks, RETRY_US);
    }
    return 1;
}
