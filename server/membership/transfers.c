/* Finds the ranges that a topology change moves, and has their new replicas stream them
 * (coordinator/stream/stream.h). */
#include <stdio.h>

#include "base/must.h"
#include "base/text.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/recovery/recovery.h"
#include "coordinator/stream/readiness.h"
#include "coordinator/stream/stream.h"
#include "coordinator/stream/stream_plan.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"
#include "server/membership/schema_sync.h"

enum { PREPARE_AGAIN_US = 2000000, KEYSPACES_NAMED = 4 };

/* ---- ranges that move ---- */

typedef struct moving_range {
    const ring *before, *after;
    const keyspace *ks; /* the first keyspace with this replication */
    const replication *old, *new;
    bool is_expendable; /* a change does not wait for the keyspace's replicas */
    uint16_t old_replicas[RING_NODES_MAX], new_replicas[RING_NODES_MAX];
    unsigned n_old, n_new;
    bool all_receive; /* in a change of replication, the replicas that stay receive too */
} moving_range;

typedef void range_visitor(void *arg, const moving_range *x);

static bool is_receiver(const moving_range *x, unsigned new_replica)
{
    return x->all_receive ||
           !replicas_contain(x->old_replicas, x->n_old, x->new_replicas[new_replica]);
}

/* Finds the old and new replicas of a range. False: nothing of it is streamed. */
static bool find_moving(moving_range *x, bytes token)
{
    x->n_old = ring_replicas(x->before, x->old, token, x->old_replicas);
    x->n_new = ring_replicas(x->after, x->new, token, x->new_replicas);
    x->all_receive = x->old != x->new &&stream_compares_all(x->old, x->old_replicas, x->n_old,
                                                            x->new_replicas, x->n_new);
    for (unsigned i = 0; i < x->n_new; i++)
        if (is_receiver(x, i))
            return true;
    return x->all_receive;
}

/* Every range of the two placements ends at a token of one of them. */
static void visit_ring(moving_range *x, const ring *ends, range_visitor *visit, void *arg)
{
    for (unsigned i = 0; i < ends->n_tokens; i++)
        if (find_moving(x, ends->tokens[i].token))
            visit(arg, x);
}

/* Sets the members of *x that describe a keyspace. */
static void set_keyspace(moving_range *x, const coordinator *c, const keyspace *ks)
{
    x->ks = ks;
    x->old = ring_replication(x->before, ks);
    x->new = ring_replication(x->after, ks);
    x->is_expendable = coordinator_is_expendable(c, ks->name) && x->old == x->new;
}

/* Returns the index of the first keyspace in which the same ranges move as in keyspace i, which *x
 * describes. Most keyspaces have the same replication. */
static unsigned find_first_alike(const coordinator *c, const schema *s, unsigned i,
                                 const moving_range *x)
{
    for (unsigned k = 0; k < i && x->old == x->new; k++) {
        const replication *other = ring_replication(x->before, s->keyspaces[k]);
        if (other && other == ring_replication(x->after, s->keyspaces[k]) &&
            replication_equal(other, x->old) &&
            coordinator_is_expendable(c, s->keyspaces[k]->name) == x->is_expendable)
            return k;
    }
    return i;
}

static void visit_keyspace(moving_range *x, range_visitor *visit, void *arg)
{
    visit_ring(x, x->before, visit, arg);
    if (x->old == x->new)
        visit_ring(x, x->after, visit, arg);
}

/* Visits the moving ranges of all keyspaces, but each replication only once. */
static void visit_moving(const node *n, const ring *r, range_visitor *visit, void *arg)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    moving_range x = {.before = ring_before(r), .after = ring_after(r)};
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        set_keyspace(&x, n->coordinator, s->keyspaces[i]);
        if (x.old && find_first_alike(n->coordinator, s, i, &x) == i)
            visit_keyspace(&x, visit, arg);
    }
    schema_unref(s);
}

/* ---- the sources of moving ranges ---- */

typedef struct source_check {
    const membership *m;
    const bool *missing;
    const transition *change;
    bool enough;
    bool *is_awaited; /* by endpoint: a missing replica of a range with too few sources */
} source_check;

/* Returns how many old replicas of a range may be missing. The missing ones must not form a quorum,
 * which could acknowledge writes without the new replicas. Streaming also needs a majority of the
 * old replicas, unless it compares all of them, as a change of replication does, or copies from a
 * live node that leaves. */
static unsigned max_missing_replicas(const source_check *s, const moving_range *x, unsigned n_old)
{
    bool has_predecessors = s->change->kind == TRANSITION_LEAVE && x->n_new == x->n_old;
    for (unsigned i = 0; i < x->n_old; i++)
        has_predecessors &= !s->missing[x->old_replicas[i]] ||
                            replicas_contain(x->new_replicas, x->n_new, x->old_replicas[i]);
    const bool needs_majority =
        s->change->step == STEP_STREAMING && x->old == x->new && !has_predecessors;
    return needs_majority ? (n_old - 1) / 2 : n_old / 2;
}

/* Clears s->enough if too many old replicas of the range are missing. A dead node that is being
 * removed never blocks the change by itself, because rows that only it had are lost. It counts as a
 * missing source, but not as part of a quorum. */
static void check_sources(void *arg, const moving_range *x)
{
    source_check *s = arg;
    uint16_t old[RING_NODES_MAX];
    unsigned n_old = x->n_old, n_dead = 0, n_awaited = 0;
    if (x->is_expendable)
        return;
    memcpy(old, x->old_replicas, n_old * sizeof *old);
    if (x->old != x->new)
        n_old = stream_omit_dead_dropped_dcs(x->before, x->new, old, n_old);
    for (unsigned i = 0; i < n_old; i++) {
        if (acks_is_declared_dead(s->m, s->change, &x->before->endpoints[old[i]].host_id))
            n_dead += s->change->step == STEP_STREAMING;
        else if (s->missing[old[i]])
            old[n_awaited++] = old[i];
    }
    if (!n_awaited || n_awaited + n_dead <= max_missing_replicas(s, x, n_old))
        return;
    s->enough = false;
    for (unsigned i = 0; i < n_awaited; i++)
        s->is_awaited[old[i]] = true;
}

const char *transfers_find_shortage(const membership *m, const ring *r, const bool *missing,
                                    arena *a)
{
    const node *n = m->node;
    schema *s = coordinator_schema(n->coordinator, n->home);
    source_check check = {m, missing, &r->change,
                          .is_awaited = arena_array(a, bool, r->n_endpoints)};
    moving_range x = {.before = ring_before(r), .after = ring_after(r)};
    bool *is_short = arena_array(a, bool, s->n_keyspaces);
    name_list names = {a, KEYSPACES_NAMED};
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        set_keyspace(&x, n->coordinator, s->keyspaces[i]);
        if (!x.old)
            continue;
        const unsigned first = find_first_alike(n->coordinator, s, i, &x);
        check.enough = !is_short[first];
        if (first == i)
            visit_keyspace(&x, check_sources, &check);
        is_short[i] = !check.enough;
        if (is_short[i])
            name_list_add(&names, x.ks->name);
    }
    schema_unref(s);
    return names.n ? readiness_describe_awaited(r, check.is_awaited, name_list_text(&names), a)
                   : NULL;
}

/* Returns a flag for each endpoint that says whether it is down, or NULL if all are up. */
static bool *flag_down_endpoints(const ring *r, arena *a)
{
    bool *is_down = arena_array(a, bool, r->n_endpoints), is_any_down = false;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_any_down |= is_down[i] = !r->endpoints[i].alive;
    return is_any_down ? is_down : NULL;
}

int transfers_check_join(const membership *m, const transition *join, err_info *err)
{
    const ring *now = m->node->ring;
    const char *shortage = NULL;
    arena a;
    arena_init(&a, 1024);
    const bool *is_down = flag_down_endpoints(now, &a);
    if (is_down) {
        transition t = *join;
        t.step = STEP_STREAMING;
        ring *r = ring_next(&(ring_source){now->partitioner, now->endpoints, now->n_endpoints,
                                           now->local, &t, now});
        shortage = transfers_find_shortage(m, r, is_down, &a);
        ring_unref(r);
    }
    if (shortage)
        acks_fail_for_down_nodes(arena_printf(&a, "waiting for %s", shortage), err);
    arena_done(&a);
    return shortage ? ERR_UNAVAILABLE : 0;
}

/* Clears s->enough if a receiver of the range would wait for a missing replica. A receiver waits
 * for the sources in its own data center (stream_plan.h). If it has old rows, it also waits for any
 * missing replica unless a live one is complete (coordinator/recovery/discard.c). */
static void check_receivers(void *arg, const moving_range *x)
{
    source_check *s = arg;
    bool is_any_missing = false, is_any_complete = false;
    if (x->is_expendable)
        return;
    for (unsigned i = 0; i < x->n_old; i++) {
        const uint16_t old = x->old_replicas[i];
        is_any_missing |= s->missing[old];
        is_any_complete |= !s->missing[old] && !endpoint_may_lack_rows(&x->before->endpoints[old]);
    }
    s->enough &= is_any_complete || !is_any_missing;
    for (unsigned i = 0; i < x->n_new; i++) {
        const char *dc = x->after->endpoints[x->new_replicas[i]].dc;
        if (is_receiver(x, i))
            s->enough &=
                stream_quorums_have_source(x->before, x->old_replicas, x->n_old, dc, s->missing);
    }
}

/* Whether the ring change may be unable to end without this host. It counts the other nodes that
 * are down as missing too. A change may need only one of two dead nodes, and would otherwise block
 * the removal of both. */
bool transfers_depend_on(const membership *m, const ring *r, const uuid *host)
{
    bool missing[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        if (r->endpoints[i].is_owed && r->endpoints[i].alive) /* it sends nothing while it waits */
            return true;
        missing[i] = !r->endpoints[i].alive || uuid_eq(r->endpoints[i].host_id, *host);
    }
    source_check s = {.missing = missing, .enough = true};
    visit_moving(m->node, r, check_receivers, &s);
    arena a;
    arena_init(&a, 1024);
    const bool depends = !s.enough || transfers_find_shortage(m, r, missing, &a);
    arena_done(&a);
    return depends;
}

/* ---- the receivers of moving ranges ---- */

/* What a node gains in a change, by ascending importance. */
typedef enum gain { GAINS_NOTHING, GAINS_EXPENDABLE, GAINS_DATA } gain;

typedef struct gains {
    arena arena;
    gain *of;               /* by endpoint */
    const char **keyspaces; /* by endpoint: a keyspace in which it has that gain */
} gains;

static void note_gains(void *arg, const moving_range *x)
{
    gains *all = arg;
    const gain here = x->is_expendable ? GAINS_EXPENDABLE : GAINS_DATA;
    for (unsigned i = 0; i < x->n_new; i++) {
        const uint16_t receiver = x->new_replicas[i];
        if (is_receiver(x, i) && all->of[receiver] < here) {
            all->of[receiver] = here;
            all->keyspaces[receiver] = arena_strdup(&all->arena, x->ks->name);
        }
    }
}

/* ---- ranges without a source ---- */

/* Finds a range of `dead` whose other replicas are all down. Returns its number of replicas, or 0
 * if there is no such range. */
static unsigned find_lost_range(const ring *r, const replication *rep, const endpoint *dead)
{
    uint16_t replicas[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_tokens; i++) {
        const unsigned n = ring_replicas(r, rep, r->tokens[i].token, replicas);
        bool has_dead = false, has_source = false;
        for (unsigned k = 0; k < n; k++) {
            const endpoint *e = &r->endpoints[replicas[k]];
            has_dead |= e == dead;
            has_source |= e != dead && e->alive;
        }
        if (has_dead && !has_source)
            return n;
    }
    return 0;
}

void membership_log_lost_rows(const membership *m, const uuid *host)
{
    const node *n = m->node;
    const ring *r = ring_before(n->ring);
    const endpoint *dead = ring_host(r, host);
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (unsigned i = 0; dead && i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        const replication *rep = ring_replication(r, ks);
        if (!rep || !keyspace_tables(s, ks).n ||
            coordinator_is_expendable(n->coordinator, ks->name))
            continue;
        const unsigned replicas = find_lost_range(r, rep, dead);
        if (replicas == 1)
            log_warn(
                n->home->log,
                "/%s had the only replica of some ranges of keyspace %s, so no node can stream "
                "their rows. Restore them from a backup",
                dead->address, ks->name);
        else if (replicas)
            log_warn(
                n->home->log,
                "/%s and all other replicas of some ranges of keyspace %s are down. Unless one "
                "of them returns, restore their rows from a backup that was taken before",
                dead->address, ks->name);
    }
    schema_unref(s);
}

/* ---- streaming at the leader's request ---- */

static bool is_transfer_wanted(const membership *m)
{
    const transition *t = &m->node->ring->change;
    return !membership_is_stopping(m) && t->step == STEP_STREAMING &&
           t->first_epoch == m->transfer.change;
}

/* Deletes this node's old rows in the ranges that it gains, and returns 1 if there were any. A
 * joining node retries after an error, as its streams do. Stores the error of each attempt for the
 * leader's polls. */
static int co_fn delete_old_data(membership *m, err_info *err)
{
    node *n = m->node;
    while (is_transfer_wanted(m)) {
        const int r = recovery_prepare_stream(n->coordinator, m->transfer.change, err);
        m->transfer.obstacle = r < 0 ? *err : (err_info){0};
        if (r >= 0 || (r != ERR_CANCELLED && cluster_is_member(n)))
            return r;
        if (r != ERR_CANCELLED)
            log_error(n->home->log, "Streaming failed and will be retried: %s", err->text);
        background_sleep_us(&n->cluster_tasks, PREPARE_AGAIN_US);
    }
    return err_set(err, ERR_CANCELLED,
                   "The topology change that these ranges were streamed for has ended");
}

/* Deletes old data in the gained ranges, and then streams them. The deletion also removes recent
 * writes, so the stream then begins after a write timeout. The other replicas have those writes by
 * then, and a comparison finds any that the sender has missed. */
static int co_fn receive_ranges(membership *m, err_info *err)
{
    node *n = m->node;
    m->transfer.n_skipped = 0;
    m->transfer.share = (stream_share){0};
    int r = delete_old_data(m, err);
    gained_stream g = {m->transfer.change, .starts_over = r > 0};
    if (r > 0)
        background_sleep_us(&n->cluster_tasks, membership_write_timeout_us(m));
    if (r >= 0)
        r = stream_gained_ranges(n->coordinator, &g, err);
    m->transfer.n_skipped = g.n_skipped;
    memcpy(m->transfer.skipped, g.skipped, sizeof g.skipped);
    m->transfer.share = (stream_share){g.received, g.received};
    return r;
}

static void co_fn stream_new_ranges(void *arg)
{
    membership *m = arg;
    err_info why = {0};
    int r = receive_ranges(m, &why);
    if (r < 0)
        log_warn(m->node->home->log, "Streaming for the topology change has ended: %s", why.text);
    must(m->transfer.runs);
    m->transfer.done = r == 0;
    m->transfer.why = r < 0 ? why : (err_info){0};
    m->transfer.runs = false;
}

/* The receiver's answer. */
static void put_answer(const membership *m, bool done, buf *reply)
{
    stream_share share = m->transfer.share;
    if (!done)
        stream_gained_progress(m->node->coordinator, &share.done, &share.total);
    buf_u8(reply, done);
    buf_vint(reply, share.done);
    buf_vint(reply, share.total);
    for (size_t i = 0; done && i < m->transfer.n_skipped; i++)
        buf_bytes(reply, uuid_bytes(&m->transfer.skipped[i]));
}

/* A companion that has restarted first loads its progress. After a wipe it is another host. */
static bool is_ready_to_stream(const membership *m)
{
    const transition *t = &m->acceptor.known;
    if (cluster_is_member(m->node) || m->node->cluster->same_address_replace)
        return true;
    return transition_adds(t, &m->node->host_id) && (m->leading || m->intent == INTENT_JOIN);
}

/* Returns why the running transfer makes no progress, or NULL. */
static const err_info *find_obstacle(const membership *m)
{
    const coordinator *c = m->node->coordinator;
    if (stream_gained_is_blocked(c))
        return stream_gained_obstacle(c);
    return m->transfer.obstacle.code ? &m->transfer.obstacle : NULL;
}

/* Answers the leader, which polls until this node's transfer is done. A failure is reported once,
 * and the next poll restarts the transfer. The text of ERR_BOOTSTRAPPING says what the transfer
 * waits for. */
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
        return err_set(rq->err, ERR_BOOTSTRAPPING, "it is not ready to stream");
    const bool has_ended = !m->transfer.runs && m->transfer.change == change;
    if (has_ended && m->transfer.why.code) {
        m->transfer.change = 0;
        *rq->err = m->transfer.why;
        return rq->err->code;
    }
    const bool done = has_ended && m->transfer.done;
    if (!done && !m->transfer.runs) {
        if (t->kind == TRANSITION_REPLICATION && !schema_sync_agrees(m->node->cluster->schema_sync))
            return err_set(rq->err, ERR_BOOTSTRAPPING, "it may lack some of the tables");
        m->transfer.change = change;
        m->transfer.why = m->transfer.obstacle = (err_info){0};
        m->transfer.runs = true;
        background_spawn(&m->node->cluster_tasks, stream_new_ranges, m);
    }
    const err_info *obstacle = done ? NULL : find_obstacle(m);
    if (obstacle)
        return err_set(rq->err, ERR_BOOTSTRAPPING, "%s", obstacle->text);
    put_answer(m, done, reply);
    return 0;
}

/* ---- polling the receivers ---- */

typedef struct receivers {
    membership *m;
    ring *ring;
    gains gains;
    bool asks_all; /* the other live members have work too, but are not waited for if they are down
                    */
    uint64_t change;
    const endpoint *busy, *blocked, *down, *failed;
    err_info obstacle, why; /* the answers of `blocked` and `failed` */
    stream_share streamed;
} receivers;

/* Sets *first to `e` if it is NULL or comes later in the ring's endpoints, so that the message does
 * not depend on the order of the answers. Returns whether *first is now `e`. */
static bool keep_first(const endpoint **first, const endpoint *e)
{
    if (!*first || e < *first)
        *first = e;
    return *first == e;
}

/* A replica that a receiver has skipped counts as absent, so it keeps a snapshot of what it loses.
 */
static void take_answer(receivers *x, const endpoint *e, bytes answer)
{
    reader in = reader_of(answer);
    if (!rd_u8(&in))
        keep_first(&x->busy, e);
    x->streamed.done += rd_vint(&in);
    x->streamed.total += rd_vint(&in);
    while (!in.bad && rd_left(&in) >= sizeof(uuid)) {
        const uuid skipped = rd_uuid(&in);
        acks_mark_skipped(x->m, &skipped);
    }
}

/* Marks a receiver that is down as skipped if the change may go on without it, and returns whether
 * it is marked. The removal of a dead node and a change of replication go on, because the receiver
 * may never return. If it does, it fetches its ranges before it answers reads. In any other change,
 * the sender may have the only copy, which no fetch would find later. So a decommission skips only
 * a node that gains nothing but expendable keyspaces. */
static bool skip_receiver(const receivers *x, const endpoint *e)
{
    const transition *t = &x->ring->change;
    const bool is_expendable =
        t->kind == TRANSITION_LEAVE && x->gains.of[e - x->ring->endpoints] == GAINS_EXPENDABLE;
    if (!transition_removes_dead_node(t) && t->kind != TRANSITION_REPLICATION && !is_expendable)
        return false;
    acks_mark_missed_ranges(x->m, &e->host_id);
    return acks_has_missed_ranges(x->m, &e->host_id);
}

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
    if (!(x->gains.of[i] || (x->asks_all && e->placed && e->alive)))
        return;
    if (acks_has_missed_ranges(x->m, &e->host_id) && (!x->gains.of[i] || skip_receiver(x, e)))
        return;
    put_be64(body, x->change);
    arena_init(&a, 256);
    request rq = {.env = home, .arena = &a, .err = &err};
    rq.deadline = env_mono_us(home) + REQUEST_TIMEOUT_US;
    message q = {e->address, VERB_CHANGE_TAKE, bytes_of(body, sizeof body), .host = &e->host_id};
    int r = ERR_REFUSED;
    if (i == x->ring->local) {
        r = transfers_handle(x->m, &rq, &q, &here);
        answer = buf_view(&here);
    } else if (e->alive) {
        r = messaging_ask(x->m->node->messaging, &rq, &q, &answer);
    }
    if (r == ERR_REFUSED || r == ERR_TIMEOUT || r == ERR_CLOSED) {
        if (x->gains.of[i])
            keep_first(&x->down, e);
    } else if (r == 0) {
        take_answer(x, e, answer);
    } else if (r == ERR_BOOTSTRAPPING) {
        if (keep_first(&x->blocked, e))
            x->obstacle = err;
    } else {
        x->failed = e;
        x->why = err;
    }
    buf_done(&here);
    arena_done(&a);
}

/* Whether the change leaves too few nodes for the replication factor of a keyspace that is not
 * expendable. */
static bool loses_replicas(const node *n, const ring *r)
{
    uint16_t list[RING_NODES_MAX];
    const ring *before = ring_before(r), *after = ring_after(r);
    const schema *s = current_schema(n->coordinator, n->home);
    for (unsigned i = 0; i < s->n_keyspaces && after->n_tokens; i++) {
        const replication *rep = ring_replication(before, s->keyspaces[i]);
        const bytes token = after->tokens[0].token;
        if (rep && !coordinator_is_expendable(n->coordinator, s->keyspaces[i]->name) &&
            ring_replicas(after, rep, token, list) < ring_replicas(before, rep, token, list))
            return true;
    }
    return false;
}

/* Recomputes the receivers only when the ring has changed. */
static void find_receivers(receivers *x)
{
    ring *now = gossiper_ring(x->m->node->gossiper);
    ring_unref(x->ring);
    if (now == x->ring)
        return;
    x->ring = now;
    arena_reset(&x->gains.arena);
    x->gains.of = arena_array(&x->gains.arena, gain, now->n_endpoints);
    x->gains.keyspaces = arena_array(&x->gains.arena, const char *, now->n_endpoints);
    visit_moving(x->m->node, now, note_gains, &x->gains);
    x->asks_all = now->change.kind == TRANSITION_LEAVE && loses_replicas(x->m->node, now);
}

static const char *gained_keyspace(const receivers *x, const endpoint *e)
{
    return x->gains.keyspaces[e - x->ring->endpoints];
}

/* Writes to m->progress which receiver the change waits for. It prefers one that is down, then one
 * that is blocked, then one that is busy. */
static void note_progress(const receivers *x)
{
    membership *m = x->m;
    if (x->down)
        snprintf(m->progress, sizeof m->progress,
                 "waiting for /%s to stream its new ranges of keyspace %s; it is down",
                 x->down->address, gained_keyspace(x, x->down));
    else if (x->blocked)
        snprintf(m->progress, sizeof m->progress, "waiting for /%s to stream its new ranges: %s",
                 x->blocked->address, x->obstacle.text);
    else if (x->busy)
        snprintf(m->progress, sizeof m->progress, "waiting for /%s to stream its new ranges",
                 x->busy->address);
}

typedef enum receivers_state { RECEIVERS_DONE, RECEIVERS_BUSY, RECEIVERS_DOWN } receivers_state;

static int co_fn poll_receivers(receivers *x, err_info *err)
{
    membership *m = x->m;
    find_receivers(x);
    x->busy = x->blocked = x->down = x->failed = NULL;
    x->streamed = (stream_share){0};
    env_each(m->node->home, x->ring->n_endpoints, PARALLEL_REQUESTS, poll_receiver, x);
    m->streamed = x->streamed;
    if (x->failed)
        return err_set(err, x->why.code, "/%s cannot stream its new ranges: %s", x->failed->address,
                       x->why.text);
    note_progress(x);
    return x->down ? RECEIVERS_DOWN : x->busy || x->blocked ? RECEIVERS_BUSY : RECEIVERS_DONE;
}

/* A change of replication does not wait twice for a node that has missed its first step. */
static bool has_waited_for(const receivers *x, int64_t all_up_us)
{
    const node *n = x->m->node;
    const transition *t = &x->ring->change;
    return env_mono_us(n->home) - all_up_us > n->config->ring_delay_ms * 1000 ||
           (t->kind == TRANSITION_REPLICATION && !x->down->alive &&
            transition_find_absent(t, &x->down->host_id));
}

/* A change of replication switches only with enough replicas. Returns 1 while it waits for them. */
static int check_altered(membership *m, int64_t *enough_us, err_info *err)
{
    const node *n = m->node;
    if (m->acceptor.known.kind != TRANSITION_REPLICATION)
        return 0;
    if (!replication_is_wanted(m, &m->acceptor.known)) {
        REACHED("a change of replication is cancelled by a later statement");
        return err_set(err, ERR_CANCELLED, "A later statement has replaced this replication");
    }
    if (replication_check_replicas(m, err) == 0) {
        *enough_us = env_mono_us(n->home);
        return 0;
    }
    membership_note_wait(m, err);
    return env_mono_us(n->home) - *enough_us > n->config->ring_delay_ms * 1000 ? err->code : 1;
}

/* Whether a receiver waits for a dead node that the operator has asked this leader to remove. That
 * removal waits for the end of this change (membership_yield_to_replication). */
static bool blocks_removal(const receivers *x)
{
    const membership *m = x->m;
    return x->blocked && m->replication.is_leading && !uuid_eq(m->dead_host, (uuid){0}) &&
           transfers_depend_on(m, x->ring, &m->dead_host);
}

/* Polls the receivers until all have streamed their ranges. Returns 1 if a newer record has
 * arrived. Fails if a receiver stays down for longer than ring_delay and cannot be skipped. */
static int co_fn wait_for_receivers(receivers *x, uint64_t epoch, err_info *err)
{
    membership *m = x->m;
    const node *n = m->node;
    int64_t all_up_us = env_mono_us(n->home), enough_us = all_up_us;
    while (!m->forced) {
        if (membership_is_stopping(m))
            return err_set(err, ERR_CANCELLED, "This node is stopping");
        if (m->acceptor.known.epoch != epoch)
            return 1;
        int r = poll_receivers(x, err);
        if (m->acceptor.known.epoch != epoch)
            return 1;
        if (companions_check(m, err) < 0)
            return err->code;
        if (r >= 0 && blocks_removal(x))
            return err_set(err, ERR_UNAVAILABLE, "It yields to the removal of a dead node");
        const int waits = r < 0 ? r : check_altered(m, &enough_us, err);
        if (waits < 0 || (!waits && r == RECEIVERS_DONE))
            return waits;
        membership_log_progress(m);
        if (r != RECEIVERS_DOWN)
            all_up_us = env_mono_us(n->home);
        if (r == RECEIVERS_DOWN && !waits && has_waited_for(x, all_up_us) &&
            !skip_receiver(x, x->down))
            return err_set(err, ERR_UNAVAILABLE,
                           "/%s, which must stream new ranges of keyspace %s, is down",
                           x->down->address, gained_keyspace(x, x->down));
        background_sleep_us(&m->node->cluster_tasks, RETRY_US);
    }
    return 0;
}

int co_fn transfers_wait(membership *m, const transition *t, err_info *err)
{
    receivers x = {.m = m, .change = t->first_epoch};
    must(m->leading && t->step == STEP_STREAMING);
    arena_init(&x.gains.arena, 1024);
    int r = wait_for_receivers(&x, t->epoch, err);
    ring_unref(x.ring);
    arena_done(&x.gains.arena);
    return r;
}
