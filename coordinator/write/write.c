/* The write path: plan every mutation first, so that Unavailable means that nothing was sent; then
 * every replica is sent its share, and the client's answer waits for as many as the consistency
 * level asks for, or until too many have said that they cannot. */
#include "coordinator/write/write.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hints/hints.h"
#include "coordinator/hooks.h"
#include "coordinator/paxos/acceptor.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/request/rate_limiter.h"
#include "coordinator/request/stats.h"
#include "coordinator/write/batchlog.h"
#include "coordinator/write/counter.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    BESIDE_VALUE = 64 << 10, /* so that a value of max_mutation_size fits a mutation */
    WRITE_MUTATIONS_MAX = 4,
};

/* One request on its way. */
typedef struct outgoing {
    coordinator *c;
    request *rq;
    const write_request *w;
    ring *ring;          /* that the plans were made with */
    replica_plan *plans; /* of each mutation */
    int64_t deadline;    /* of the wait for the replies */
    gather *replies;
    gather_reply **reply_of; /* each endpoint; NULL: it was not asked */
    bytes whole;             /* what those are asked who have all of it */
} outgoing;

/* ---- planning ---- */

/* Alone in its ring, a node has every token. */
static bytes token_in(const ring *r, bytes key, uint8_t room[TOKEN_FIXED_MAX])
{
    return r->n_endpoints == 1 ? BYTES_EMPTY : token_of(r->partitioner, key, room);
}

static int plan_key(coordinator *c, request *rq, const keyspace *ks, bytes key, replica_plan *p)
{
    uint8_t room[TOKEN_FIXED_MAX];
    p->ring = current_ring(c, rq->env);
    p->writes = true;
    int r = keyspace_replication(ks, &p->replication, rq->err);
    return r < 0 ? r : plan_make(p, rq, token_in(p->ring, key, room));
}

static int plan_all(outgoing *x, bool *ret_only_here)
{
    const write_request *w = x->w;
    int r = plan_check_write(w->cl, x->rq->err);
    TRACE(x->rq, "Determining replicas for mutation");
    *ret_only_here = true;
    for (size_t i = 0; i < w->n && r == 0; i++) {
        x->plans[i].cl = w->cl;
        r = plan_key(x->c, x->rq, w->keyspaces[i], w->mutations[i]->key, &x->plans[i]);
        *ret_only_here &= plan_only_here(&x->plans[i]);
    }
    return r;
}

int coordinate_check(coordinator *c, request *rq, const keyspace *ks, bytes key, consistency cl)
{
    replica_plan plan = {.cl = cl};
    int r = plan_check_write(cl, rq->err);
    return r < 0 ? r : plan_key(c, rq, ks, key, &plan);
}

disk_usage coordinator_fullest_disk(coordinator *c, env *e, const keyspace *ks, bytes key)
{
    const ring *r = current_ring(c, e);
    const replication *copies;
    uint8_t room[TOKEN_FIXED_MAX];
    uint16_t who[RING_NODES_MAX];
    disk_usage fullest = DISK_SPACIOUS;
    if (keyspace_replication(ks, &copies, NULL) < 0)
        return fullest;
    for (unsigned n = ring_replicas(r, copies, token_of(r->partitioner, key, room), who); n-- > 0;)
        if (r->endpoints[who[n]].disk > fullest)
            fullest = r->endpoints[who[n]].disk;
    return fullest;
}

/* ---- sending ---- */

/* What one replica holds of it, as one message, which it applies whole. */
typedef struct write_share {
    size_t n, at;
    const mutation **mutations;
} write_share;

static write_share *share_out(outgoing *x)
{
    write_share *all = arena_array(x->rq->arena, write_share, x->ring->n_endpoints);
    for (size_t i = 0; i < x->w->n; i++)
        for (unsigned k = 0; k < x->plans[i].n; k++)
            all[x->plans[i].replicas[k]].n++;
    for (size_t i = 0; i < x->w->n; i++)
        for (unsigned k = 0; k < x->plans[i].n; k++) {
            write_share *s = &all[x->plans[i].replicas[k]];
            if (!s->at)
                s->mutations = arena_array(x->rq->arena, const mutation *, s->n);
            s->mutations[s->at++] = x->w->mutations[i];
        }
    return all;
}

/* Most often every replica has all of it. */
static bytes share_encode(outgoing *x, const write_share *s)
{
    buf out = {0};
    if (s->n == x->w->n && x->whole.p)
        return x->whole;
    mutations_encode(s->mutations, s->n, &out);
    bytes share = gather_keep(x->replies, &out);
    if (s->n == x->w->n)
        x->whole = share;
    return share;
}

static bool is_live_in(const endpoint *e, const char *dc)
{
    return e->alive && !strcmp(e->dc, dc);
}

/* With all of this one's data center that have the whole write, as it has: one message goes there.
 * False: it is near, or has only a part. */
static bool send_far(outgoing *x, const write_share *shares, uint16_t to)
{
    const ring *r = x->ring;
    const char *dc = r->endpoints[to].dc;
    uint16_t who[RING_NODES_MAX];
    unsigned n = 0, begin = x->replies->n;
    if (r->n_dcs < 2 || shares[to].n < x->w->n || !strcmp(r->endpoints[r->local].dc, dc))
        return false;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (shares[i].n == x->w->n && is_live_in(&r->endpoints[i], dc))
            who[n++] = (uint16_t)i;
    gather_ask_remote_dc(x->replies, who, n, VERB_MUTATION, share_encode(x, &shares[to]));
    for (; begin < x->replies->n; begin++)
        x->reply_of[x->replies->replies[begin]->endpoint] = x->replies->replies[begin];
    return true;
}

static void send_one(outgoing *x, const write_share *s, uint16_t to)
{
    bytes share = share_encode(x, s);
    if (x->ring->endpoints[to].alive)
        gather_ask(x->replies, to, VERB_MUTATION, share);
    else
        gather_miss(x->replies, to, VERB_MUTATION, share);
    x->reply_of[to] = x->replies->replies[x->replies->n - 1];
}

/* This node last: the others work while its disk does. */
static void send_all(outgoing *x, bool done_here)
{
    const ring *r = x->ring;
    write_share *shares = share_out(x);
    x->reply_of = arena_array(x->rq->arena, gather_reply *, r->n_endpoints);
    if (done_here)
        shares[r->local].n = 0;
    for (unsigned i = 1; i <= r->n_endpoints; i++) {
        uint16_t to = (uint16_t)((r->local + i) % r->n_endpoints);
        if (!shares[to].n || x->reply_of[to])
            continue;
        if (!r->endpoints[to].alive || !send_far(x, shares, to))
            send_one(x, &shares[to], to);
    }
}

/* ---- waiting ---- */

/* Would it be enough for a mutation if those in one of these states, a set of bits, were all? */
static bool write_enough(const outgoing *x, const replica_plan *p, unsigned states,
                         answer_count *ret)
{
    uint16_t who[RING_NODES_MAX];
    unsigned n = 0;
    *ret = (answer_count){.cl = p->cl, .need = p->need};
    for (unsigned i = 0; i < p->n; i++) {
        const gather_reply *r = x->reply_of[p->replicas[i]];
        reply_state state = r ? r->state : REPLY_ANSWERED; /* it was done before */
        ret->failures += state == REPLY_FAILED;
        if (states & 1u << state)
            who[n++] = p->replicas[i];
    }
    return plan_enough(p, who, n, &ret->received);
}

static int write_too_few(const outgoing *x, bool hopeless, const answer_count *n)
{
    const err_info *here = x->replies->why_here;
    err_info *err = x->rq->err;
    if (here && x->replies->n == 1 && here->code != ERR_WRITE_FAILURE) {
        *err = *here;
        return err->code;
    }
    if (n->cl == CL_ANY && x->replies->missed == x->replies->n) /* and no hint may be kept */
        return plan_unavailable(n->cl, n->need, 0, err);
    err->write_type = write_kind_name(x->w->kind);
    gather_report_failed(x->replies, x->rq);
    if (hopeless)
        coordinator_failure(err, ERR_WRITE_FAILURE, n);
    else
        coordinator_timeout(err, ERR_WRITE_TIMEOUT, n);
    return gather_explain(x->replies, err);
}

/* ANY is content with a promise: of a replica that has not answered, a hint on the disk. */
static bool co_fn hint_will_do(const outgoing *x, const replica_plan *p)
{
    bool promised = false;
    for (unsigned i = 0; p->cl == CL_ANY && i < p->n; i++)
        promised |= hints_add(x->reply_of[p->replicas[i]]);
    return promised && hints_flush(x->c->hints, x->rq->env, x->rq->err) == 0;
}

static int co_fn wait_for(outgoing *x, const replica_plan *p)
{
    const unsigned done = 1u << REPLY_ANSWERED;
    const unsigned possible = done | 1u << REPLY_PENDING | 1u << REPLY_LOST;
    answer_count received, hoped;
    while (!write_enough(x, p, done, &received)) {
        bool hopeless = !write_enough(x, p, possible, &hoped);
        if (hopeless || gather_wait(x->replies, x->deadline) < 0)
            return hint_will_do(x, p) ? 0 : write_too_few(x, hopeless, &received);
    }
    return 0;
}

/* A write that every replica has refused is reported as failed, and no hint brings it back. */
static void hint_unless_refused(gather *g)
{
    if (g->failed < g->n)
        hints_add_missed(g);
}

/* During a ring change, a new replica may be missing from those that have answered. */
static void hint_or_prune(gather *g)
{
    hints_add_missed(g);
    if (g->answered == g->n && ring_is_steady_since(g->c, g->env, g->ring))
        g->c->hooks->queue_prunes(g->c, g->note);
}

static void prune_when_settled(const outgoing *x)
{
    buf prunes = {0};
    paxos_encode_prunes(x->c, x->rq->arena, x->w, &prunes);
    x->replies->note = gather_keep(x->replies, &prunes);
    x->replies->settled = hint_or_prune;
}

static void prune_now(const outgoing *x)
{
    buf prunes = {0};
    paxos_encode_prunes(x->c, x->rq->arena, x->w, &prunes);
    x->c->hooks->queue_prunes(x->c, buf_view(&prunes));
    buf_done(&prunes);
}

static int co_fn send_and_wait(outgoing *x, bool done_here)
{
    bool decided = done_here || x->w->kind == WRITE_CAS; /* it has taken effect already */
    int r = 0;
    int64_t usual = env_mono_us(x->rq->env) + x->c->timeouts.write_us;
    x->deadline = coordinator_client_deadline(x->rq, x->c->timeouts.write_us);
    /* A client's impatience is no reason to store hints. */
    x->replies = gather_new(x->c, x->rq, x->ring,
                            x->rq->has_timeout && x->deadline < usual ? usual : x->deadline);
    if (SURPRISE("a write times out early"))
        x->deadline = env_mono_us(x->rq->env);
    x->replies->retry = true;
    x->replies->settled = decided ? hints_add_missed : hint_unless_refused;
    if (x->w->commits)
        prune_when_settled(x);
    send_all(x, done_here);
    if (x->replies->missed) /* those known to be down, before the client hears anything */
        hints_add_missed(x->replies);
    for (size_t i = 0; i < x->w->n && r == 0 && !x->w->later; i++)
        r = wait_for(x, &x->plans[i]);
    gather_leave(x->replies);
    return r;
}

/* ---- the whole ---- */

/* Nobody else has any of it, so nobody else can answer for it. */
static int co_fn write_only_here(const outgoing *x)
{
    const write_request *w = x->w;
    int r = replica_apply(x->c, x->rq, w->mutations, w->n);
    if (w->commits && r == 0)
        prune_now(x);
    if (r != ERR_WRITE_FAILURE)
        return r;
    x->rq->err->write_type = write_kind_name(w->kind);
    return coordinator_failure_here(x->c, x->rq, r, &(answer_count){w->cl, 0, x->plans[0].need, 1});
}

static int write_overdue(const outgoing *x)
{
    x->rq->err->write_type = write_kind_name(x->w->kind);
    return coordinator_timeout(x->rq->err, ERR_WRITE_TIMEOUT,
                               &(answer_count){x->w->cl, 0, x->plans[0].need, 0});
}

/* Those who gain ranges wait for writes that were planned before, but not for so long. */
static int plan_again(outgoing *x)
{
    bool only_here;
    ring *now = coordinator_ring(x->c, x->rq->env);
    bool same = now->change.epoch == x->ring->change.epoch;
    ring_unref(same ? now : x->ring);
    if (same)
        return 0;
    x->ring = now;
    return plan_all(x, &only_here);
}

/* Sends a write again if the ring has changed while it ran. Nodes that gain ranges wait only one
 * write timeout for the writes that were planned without them, and not at all for a paused node. */
static int co_fn send_to_new_ring(outgoing *x)
{
    int r = 0;
    while (r == 0 && ring_changed_since(x->c, x->rq->env, x->ring->change.epoch)) {
        REACHED("a write is sent again because the ring has changed");
        x->whole = BYTES_NULL;
        r = plan_again(x) < 0 ? write_overdue(x) : send_and_wait(x, false);
    }
    return r;
}

static bool has_live_replica(const outgoing *x)
{
    for (size_t i = 0; i < x->w->n; i++)
        if (x->plans[i].alive)
            return true;
    return false;
}

/* At ANY the answer is Unavailable also if replicas were silent, and these may have written. */
static int co_fn write_logged(outgoing *x)
{
    stored_batch kept;
    int r = batchlog_store(x->c, x->rq, x->w, &kept);
    if (r < 0)
        return r;
    r = plan_again(x);
    bool sent = r == 0 && has_live_replica(x);
    if (r == 0)
        r = send_and_wait(x, false);
    batchlog_release(x->c, x->rq, &kept, r == 0 || (r == ERR_UNAVAILABLE && !sent));
    return r;
}

/* Does each replica get the whole write? Not for certain while ranges are streamed, table by table.
 */
static bool has_same_replicas(const outgoing *x)
{
    const replica_plan *first = x->plans;
    for (const replica_plan *p = first + 1; p < first + x->w->n; p++) {
        unsigned common = 0;
        for (unsigned i = 0; i < p->n; i++)
            for (unsigned k = 0; k < first->n; k++)
                common += p->replicas[i] == first->replicas[k];
        if (common != p->n || common != first->n)
            return false;
    }
    return !x->ring->other;
}

/* A replica stores its share whole, so the batch log is needed in advance only if shares differ.
 * After a timeout it spreads the write, which may be on one replica only, even without hints. */
static int co_fn write_atomic(outgoing *x)
{
    if (x->w->kind == WRITE_BATCH || !has_same_replicas(x))
        return write_logged(x);
    int r = send_and_wait(x, false);
    if (r == ERR_WRITE_TIMEOUT) {
        REACHED("a write with CDC rows enters the batch log after a timeout");
        batchlog_store_here(x->c, x->rq, x->w);
    }
    return r;
}

int co_fn write_replicate(coordinator *c, request *rq, const write_request *w, bool done_here)
{
    replica_plan first = {0};
    outgoing x = {.c = c, .rq = rq, .w = w, .plans = &first};
    bool only_here;
    if (w->n > 1)
        x.plans = arena_array(rq->arena, replica_plan, w->n);
    int r = plan_all(&x, &only_here);
    if (r < 0 || w->n == 0)
        return r;
    if (coordinator_is_overdue(rq) && !done_here && w->kind != WRITE_CAS)
        return write_overdue(&x);
    if (only_here)
        return done_here ? 0 : write_only_here(&x);
    x.ring = coordinator_ring(c, rq->env);
    r = w->atomic                            ? write_atomic(&x)
        : w->kind == WRITE_BATCH && w->n > 1 ? write_logged(&x)
                                             : send_and_wait(&x, done_here);
    if (r == 0)
        r = send_to_new_ring(&x);
    ring_unref(x.ring);
    return r;
}

static int refuse_mutation(const coordinator *c, request *rq, size_t size)
{
    return err_set(
        rq->err, ERR_TOO_LARGE,
        "Mutation of %zu bytes is too large for the maximum size of %zu (max_mutation_size)", size,
        c->mutation_max);
}

/* Rows may share their values, so a small request can describe a huge write. The commit log and
 * messages need it encoded. */
int co_fn write_check_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    size_t all = 0;
    for (size_t i = 0; i < n; i++) {
        size_t size = mutation_size(ms[i]);
        if (size > c->mutation_max + BESIDE_VALUE)
            return refuse_mutation(c, rq, size);
        all += size;
        if (all > WRITE_MUTATIONS_MAX * c->mutation_max)
            return err_set(rq->err, ERR_TOO_LARGE,
                           "The mutations of one request are too large for the maximum size of %zu "
                           "bytes (%d times max_mutation_size)",
                           WRITE_MUTATIONS_MAX * c->mutation_max, WRITE_MUTATIONS_MAX);
    }
    return all > ACCOUNT_ALLOWANCE ? request_reserve(rq, all) : 0;
}

static bool may_capture(const schema *s, const write_request *w)
{
    for (size_t i = 0; i < w->n; i++)
        if (__builtin_expect(schema_may_capture(s, &w->mutations[i]->table), 0))
            return !w->captured;
    return false;
}

int co_fn coordinate_write(coordinator *c, request *rq, const write_request *w)
{
    must_be(c, COORDINATOR_MAGIC);
    must(rq->env && rq->arena && rq->err);
    must(!w->n || (w->mutations && w->keyspaces));
    if (__builtin_expect(c->has_transactional, 0) && !w->copied && w->kind != WRITE_CAS) {
        int done = c->hooks->write_in_transaction(c, rq, w);
        if (done <= 0)
            return done;
    }
    int64_t start_ns = env_tick_ns(rq->env);
    int r = rq->account && !w->decided ? write_check_size(c, rq, w->mutations, w->n) : 0;
    if (r == 0 && w->kind != WRITE_CAS) /* that was checked before it was decided */
        r = replica_check_write(c, rq, w->mutations, w->n, w->copied);
    if (r == 0 && c->limits_writes && w->kind != WRITE_CAS && !w->copied)
        r = rate_limiter_count_writes(c, rq, w);
    if (r < 0)
        return r;
    r = w->kind == WRITE_COUNTER                     ? counter_write(c, rq, w)
        : may_capture(current_schema(c, rq->env), w) ? c->hooks->write_captured(c, rq, w)
                                                     : write_replicate(c, rq, w, false);
    int64_t ns = env_tick_ns(rq->env) - start_ns, us = ns / 1000;
    work_add_time(rq, ns);
    latency_add(c, rq->env, REQUEST_WRITE, us);
    for (size_t i = 0; i < w->n; i++)
        latency_add_of_table(c, rq->env, &w->mutations[i]->table, REQUEST_WRITE, us);
    return r;
}
