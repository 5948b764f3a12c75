/* Finds the ranges that a topology change moves, and has their new replicas stream them
 * (coordinator/stream/stream.h). */
#include <stdio.h>

#include "base/must.h"
#include "coordinator/stream/stream.h"
#include "coordinator/stream/stream_plan.h"
#include "server/membership/membership_internal.h"

/* ---- ranges that move ---- */

typedef struct moving_range {
    const ring *before, *after;
    const replication *replication;
    bool system; /* a system keyspace: a change does not wait for its sources */
    uint16_t old_replicas[RING_NODES_MAX], new_replicas[RING_NODES_MAX];
    unsigned n_old, n_new;
} moving_range;

static bool is_gained(const moving_range *x, unsigned new_replica)
{
    return !replicas_contain(x->old_replicas, x->n_old, x->new_replicas[new_replica]);
}

/* Finds the old and new replicas of a range. False: no node gains it. */
static bool find_moving(moving_range *x, bytes token)
{
    x->n_old = ring_replicas(x->before, x->replication, token, x->old_replicas);
    x->n_new = ring_replicas(x->after, x->replication, token, x->new_replicas);
    for (unsigned i = 0; i < x->n_new; i++)
        if (is_gained(x, i))
            return true;
    return false;
}

/* Every range of the two placements ends at a token of one of them. */
static void visit_ring(moving_range *x, const ring *ends,
                       void (*visit)(void *arg, const moving_range *x), void *arg)
{
    for (unsigned i = 0; i < ends->n_tokens; i++)
        if (find_moving(x, ends->tokens[i].token))
            visit(arg, x);
}

/* Whether an earlier keyspace has the same replication, as most do. */
static bool is_repeated(const schema *s, unsigned i, const replication *rep)
{
    for (unsigned k = 0; k < i; k++) {
        const replication *other = ring_replication(s->keyspaces[k]);
        if (other && replication_equal(other, rep) &&
            keyspace_is_system(s->keyspaces[k]->name) == keyspace_is_system(s->keyspaces[i]->name))
            return true;
    }
    return false;
}

static void visit_moving(const node *n, const ring *r,
                         void (*visit)(void *arg, const moving_range *x), void *arg)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    moving_range x = {.before = ring_before(r), .after = ring_after(r)};
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        x.replication = ring_replication(s->keyspaces[i]);
        x.system = keyspace_is_system(s->keyspaces[i]->name);
        if (!x.replication || is_repeated(s, i, x.replication))
            continue;
        visit_ring(&x, x.before, visit, arg);
        visit_ring(&x, x.after, visit, arg);
    }
    schema_unref(s);
}

typedef struct source_check {
    const bool *missing;
    const transition *change;
    const uuid *dead_host;
    bool enough;
} source_check;

static bool is_declared_dead(const source_check *s, const endpoint *e)
{
    return uuid_eq(e->host_id, *s->dead_host) ||
           (transition_removes_dead_node(s->change) && uuid_eq(e->host_id, s->change->old_host));
}

/* A dead node that is being removed never blocks the change by itself: rows that only it had are
 * lost. */
static void check_sources(void *arg, const moving_range *x)
{
    source_check *s = arg;
    unsigned missing = 0, others = 0;
    if (x->system)
        return;
    for (unsigned i = 0; i < x->n_old; i++) {
        const endpoint *e = &x->before->endpoints[x->old_replicas[i]];
        bool is_dead = is_declared_dead(s, e);
        others += !is_dead && s->missing[x->old_replicas[i]];
        missing += is_dead || s->missing[x->old_replicas[i]];
    }
    unsigned most = s->change->step == STEP_STREAMING ? (x->n_old - 1) / 2 : x->n_old / 2;
    s->enough &= !others || missing <= most;
}

bool transfers_have_enough_sources(const membership *m, const ring *r, const bool *missing)
{
    source_check s = {missing, &r->change, &m->dead_host, true};
    visit_moving(m->node, r, check_sources, &s);
    return s.enough;
}

/* A receiver also waits for the sources in its own data center (stream_plan.h). */
static void check_local_sources(void *arg, const moving_range *x)
{
    source_check *s = arg;
    for (unsigned i = 0; i < x->n_new && !x->system; i++) {
        const char *dc = x->after->endpoints[x->new_replicas[i]].dc;
        if (is_gained(x, i))
            s->enough &=
                stream_quorums_have_source(x->before, x->old_replicas, x->n_old, dc, s->missing);
    }
}

bool transfers_depend_on(const membership *m, const ring *r, const uuid *host)
{
    bool missing[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_endpoints; i++)
        missing[i] = uuid_eq(r->endpoints[i].host_id, *host);
    source_check s = {.missing = missing, .enough = true};
    visit_moving(m->node, r, check_local_sources, &s);
    return !s.enough || !transfers_have_enough_sources(m, r, missing);
}

static void note_gains(void *arg, const moving_range *x)
{
    bool *gains = arg;
    for (unsigned i = 0; i < x->n_new; i++)
        gains[x->new_replicas[i]] |= is_gained(x, i);
}

/* ---- streaming at the leader's request ---- */

static void co_fn stream_new_ranges(void *arg)
{
    membership *m = arg;
    err_info why = {0};
    uint64_t change = m->transfer.change;
    int r = stream_gained_ranges(m->node->coordinator, &why);
    if (r < 0)
        log_warn(m->node->home->log, "Streaming for the topology change has ended: %s", why.text);
    must(m->transfer.runs);
    m->transfer.done = r == 0 && change == m->transfer.change;
    m->transfer.why = why;
    m->transfer.runs = false;
}

/* A companion that has restarted first loads its progress. After a wipe it is another host. */
static bool is_ready_to_stream(const membership *m)
{
    const transition *t = &m->acceptor.known;
    if (cluster_is_member(m->node) || m->node->cluster->same_address_replace)
        return true;
    return transition_adds(t, &m->node->host_id) && (m->leading || m->intent == INTENT_JOIN);
}

/* The leader polls until the transfer is done. A failure is reported once; the next poll restarts
 * the transfer. */
int transfers_handle(void *arg, request *rq, const message *q, buf *reply)
{
    membership *m = arg;
    const transition *t = &m->acceptor.known;
    if (q->body.n != 8)
        return err_set(rq->err, ERR_PROTOCOL, "received a truncated topology change");
    const uint64_t change = get_be64(q->body.p);
    if (membership_is_stopping(m) || t->first_epoch != change || t->step != STEP_STREAMING)
        return err_set(rq->err, ERR_BOOTSTRAPPING, "the topology change is unknown");
    if (!is_ready_to_stream(m))
        return err_set(rq->err, ERR_BOOTSTRAPPING, "this node is not ready to stream");
    const bool has_ended = !m->transfer.runs && m->transfer.change == change;
    if (has_ended && m->transfer.why.code) {
        m->transfer.change = 0;
        *rq->err = m->transfer.why;
        return rq->err->code;
    }
    const bool done = has_ended && m->transfer.done;
    if (!done && !m->transfer.runs) {
        m->transfer.change = change;
        m->transfer.why = (err_info){0};
        m->transfer.runs = true;
        background_spawn(&m->node->cluster_tasks, stream_new_ranges, m);
    }
    buf_u8(reply, done);
    return 0;
}

/* ---- polling the receivers ---- */

typedef struct receivers {
    membership *m;
    ring *ring;
    arena arena; /* of gains */
    bool *gains; /* by endpoint of the ring */
    uint64_t change;
    const endpoint *busy, *down, *failed;
    err_info why; /* the error of `failed` */
} receivers;

static void co_fn poll_receiver(void *arg, unsigned i)
{
    receivers *x = arg;
    const endpoint *e = &x->ring->endpoints[i];
    env *home = x->m->node->home;
    uint8_t body[8];
    arena a;
    buf here = {0};
    bytes answer = BYTES_NULL;
    err_info err = {0};
    if (!x->gains[i] || acks_has_missed_ranges(x->m, &e->host_id))
        return;
    put_be64(body, x->change);
    arena_init(&a, 256);
    request rq = {.env = home, .arena = &a, .err = &err};
    rq.deadline = env_mono_us(home) + REQUEST_TIMEOUT_US;
    message q = {e->address, VERB_CHANGE_TAKE, bytes_of(body, sizeof body)};
    int r = ERR_REFUSED;
    if (i == x->ring->local) {
        r = transfers_handle(x->m, &rq, &q, &here);
        answer = buf_view(&here);
    } else if (e->alive) {
        r = messaging_ask(x->m->node->messaging, &rq, &q, &answer);
    }
    if (r == ERR_REFUSED || r == ERR_TIMEOUT || r == ERR_CLOSED) {
        x->down = e;
    } else if (r == 0 || r == ERR_BOOTSTRAPPING) {
        if (r < 0 || !answer.n || !answer.p[0])
            x->busy = e;
    } else {
        x->failed = e;
        x->why = err;
    }
    buf_done(&here);
    arena_done(&a);
}

/* Recomputes the receivers only when the ring has changed. */
static void find_receivers(receivers *x)
{
    ring *now = gossiper_ring(x->m->node->gossiper);
    ring_unref(x->ring);
    if (now == x->ring)
        return;
    x->ring = now;
    arena_reset(&x->arena);
    x->gains = arena_array(&x->arena, bool, now->n_endpoints);
    visit_moving(x->m->node, now, note_gains, x->gains);
}

typedef enum receivers_state { RECEIVERS_DONE, RECEIVERS_BUSY, RECEIVERS_DOWN } receivers_state;

static int co_fn poll_receivers(receivers *x, err_info *err)
{
    membership *m = x->m;
    find_receivers(x);
    x->busy = x->down = x->failed = NULL;
    env_each(m->node->home, x->ring->n_endpoints, PARALLEL_REQUESTS, poll_receiver, x);
    if (x->failed)
        return err_set(err, x->why.code, "/%s cannot stream its new ranges: %s", x->failed->address,
                       x->why.text);
    const endpoint *e = x->down ? x->down : x->busy;
    if (e)
        snprintf(m->progress, sizeof m->progress, "waiting for /%s to stream its new ranges%s",
                 e->address, x->down ? "; it is down" : "");
    return x->down ? RECEIVERS_DOWN : x->busy ? RECEIVERS_BUSY : RECEIVERS_DONE;
}

/* A dead node can be removed even if a node that gains its ranges is down too, because that one may
 * never return. If it does, it streams those ranges before it serves again. */
static bool skip_down_receiver(const receivers *x)
{
    bool dead = transition_removes_dead_node(&x->ring->change);
    if (dead)
        acks_mark_missed_ranges(x->m, &x->down->host_id);
    return dead;
}

/* Fails if a receiver stays down for longer than ring_delay. */
static int co_fn wait_for_receivers(receivers *x, uint64_t epoch, err_info *err)
{
    membership *m = x->m;
    const node *n = m->node;
    int64_t all_up_us = env_mono_us(n->home), next_log_us = all_up_us + LOG_EVERY_US;
    while (!m->forced) {
        if (membership_is_stopping(m))
            return err_set(err, ERR_CANCELLED, "This node is stopping");
        if (m->acceptor.known.epoch != epoch)
            return 1;
        int r = poll_receivers(x, err);
        if (companions_check(m, err) < 0)
            return err->code;
        if (r <= 0)
            return r;
        membership_log_progress(m, &next_log_us);
        if (r == RECEIVERS_BUSY)
            all_up_us = env_mono_us(n->home);
        if (env_mono_us(n->home) - all_up_us > n->config->ring_delay_ms * 1000 &&
            !skip_down_receiver(x))
            return err_set(err, ERR_UNAVAILABLE, "/%s, which must stream new ranges, is down",
                           x->down->address);
        env_sleep_us(n->home, RETRY_US);
    }
    return 0;
}

int co_fn transfers_wait(membership *m, const transition *t, err_info *err)
{
    receivers x = {.m = m, .change = t->first_epoch};
    must(m->leading && t->step == STEP_STREAMING);
    arena_init(&x.arena, 1024);
    int r = wait_for_receivers(&x, t->epoch, err);
    ring_unref(x.ring);
    arena_done(&x.arena);
    return r;
}
