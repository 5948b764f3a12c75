#include "server/membership/membership.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "coordinator/stream/readiness.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

enum {
    GATHER_MIN_US = 1000000,  /* a change accepts companions for at least this long */
    GATHER_MORE_US = 5000000, /* and for this much longer, while one is getting ready */
    LOG_AFTER_US = 600000,    /* a shorter wait is not logged */
};

void membership_log_progress(membership *m)
{
    const int64_t now_us = env_mono_us(m->node->home);
    const uint64_t hash = hash_fast(bytes_str(m->progress));
    if (hash != m->progress_log.hash) {
        m->progress_log.hash = hash;
        m->progress_log.due_us = now_us + LOG_AFTER_US;
    } else if (now_us >= m->progress_log.due_us) {
        log_info(m->node->home->log, "The topology change is %s", m->progress);
        m->progress_log.due_us = now_us + LOG_EVERY_US;
    }
}

/* ---- steps ---- */

static bool is_same_change(const membership *m, uint64_t began)
{
    return m->acceptor.known.first_epoch == began;
}

/* Whether the change has reached this step. Another node may have advanced it further. */
static bool has_reached_step(const transition *t, transition_step step)
{
    return t->step == step || (t->step >= STEP_SWITCHED && t->step >= step);
}

/* Advances the change that began at this epoch. Returns 0 once any node has taken the step, or it
 * is too late to cancel. Retries until the node stops, or another node ends the change. */
static int co_fn advance_to_step(membership *m, uint64_t began, transition_step step, err_info *err)
{
    must(m->leading);
    SURPRISE_DELAY("a ring change is slow to take its next step", m->node->home, 3000000);
    for (;;) {
        transition next = m->acceptor.known;
        if (is_same_change(m, began) && has_reached_step(&next, step))
            return 0;
        if (!is_same_change(m, began) || !transition_is_active(&next)) {
            REACHED("a leader finds that another node has ended its ring change");
            return err_set(err, ERR_CANCELLED, "Another node has ended this topology change");
        }
        must(step != STEP_STREAMING && (step != STEP_CANCELLED || next.step == STEP_STREAMING));
        if (step == STEP_CANCELLED)
            REACHED("a ring change is cancelled");
        next.step = step;
        int r = agreement_propose(m, &next, err);
        if (r == 0 || membership_is_stopping(m))
            return r;
        membership_note_wait(m, err);
        membership_log_progress(m);
        background_await(&m->node->cluster_tasks, NO_DEADLINE);
    }
}

/* Waits until all nodes know the newest step. Returns 1 if a newer record has arrived.
 *
 * The next step may already be chosen, and known only to a leader that has left the ring by it.
 * Waiting for that leader would never end.
 */
static int co_fn wait_for_acks(membership *m, err_info *err)
{
    const uint64_t epoch = m->acceptor.known.epoch;
    while (!acks_use_accepted(m)) {
        int r = acks_wait(m, epoch, err);
        if (r != ERR_UNAVAILABLE || membership_is_stopping(m))
            return r;
        background_await(&m->node->cluster_tasks, NO_DEADLINE);
    }
    return 0;
}

/* Completes a change, which cannot be cancelled from STEP_SWITCHED on. If another change has
 * followed it, it is done. */
static int co_fn complete_change(membership *m, uint64_t began, err_info *err)
{
    int r = 1;
    while (r > 0 && is_same_change(m, began)) {
        const transition t = m->acceptor.known;
        r = wait_for_acks(m, err);
        if (r == 0 && t.step != STEP_DONE)
            r = advance_to_step(m, began, STEP_DONE, err) < 0 ? err->code : 1;
    }
    return r < 0 && is_same_change(m, began) ? r : 0;
}

int co_fn membership_end_change(membership *m, err_info *err)
{
    must(m->leading);
    const transition t = m->acceptor.known;
    int r = t.step == STEP_STREAMING ? advance_to_step(m, t.first_epoch, STEP_CANCELLED, err) : 0;
    if (r == 0 && is_same_change(m, t.first_epoch) && m->acceptor.known.step >= STEP_SWITCHED)
        return complete_change(m, t.first_epoch, err);
    if (r == 0)
        statuses_settle(m, &m->acceptor.known);
    return r;
}

/* ---- the leader ---- */

bool membership_has_live_leader(const membership *m)
{
    const transition *t = &m->acceptor.known;
    const node *n = m->node;
    if (uuid_eq(t->leader, n->host_id))
        return m->leading && t->generation == n->generation;
    const endpoint *e = ring_host(n->ring, &t->leader);
    return e && e->alive && e->generation == t->generation;
}

static int refuse(const membership *m, err_info *err)
{
    REACHED("a ring change is refused because another is in progress");
    const transition *t = &m->acceptor.known;
    const endpoint *e = ring_host(m->node->ring, transition_host(t, 0));
    if (t->kind == TRANSITION_REPLICATION)
        return err_set(err, ERR_EXISTS,
                       "A change of replication is in progress. Retry when nodetool operations no "
                       "longer lists it");
    return err_set(
        err, ERR_EXISTS,
        "A topology change is already in progress: %s%s %s. Retry when nodetool status shows no "
        "joining, leaving or moving node",
        e ? "/" : "", e ? e->address : "a node that has left", transition_verb(t));
}

/* ---- leading ---- */

/* Waits until writes that began before all nodes knew the change have ended. Nothing is streamed
 * yet, so waiting for companions or keyspaces costs no time. Returns true if it has added some to
 * *t. */
static bool co_fn wait_for_old_writes(membership *m, transition *t, bool gathers)
{
    env *home = m->node->home;
    const int64_t us = replication_moves_only_roles(t) /* they have no counters */
                           ? 1000 * m->node->config->write_request_timeout_ms
                           : membership_write_timeout_us(m);
    int64_t until = env_mono_us(home) + (gathers && us < GATHER_MIN_US ? GATHER_MIN_US : us);
    snprintf(m->progress, sizeof m->progress, "waiting for writes in progress");
    int64_t more_us;
    do {
        if (gathers && companions_add(m, t))
            return true;
        if (gathers && t->kind == TRANSITION_REPLICATION && replication_add_keyspaces(m, t))
            return true;
        more_us = gathers && companions_are_expected(m, t) ? GATHER_MORE_US : 0;
    } while (background_await(&m->node->cluster_tasks, until + more_us));
    return false;
}

/* Returns 1 if the step must be proposed again as *t: as a new change with more companions, or to
 * bar the hosts that have missed it, whose writes would not reach the new replicas. */
static int co_fn run_streaming_step(membership *m, transition *t, bool gathers, err_info *err)
{
    m->companions_up_us = env_mono_us(m->node->home);
    int r = acks_wait(m, t->epoch, err);
    if (r == 0 && m->acceptor.known.epoch == t->epoch) {
        *t = m->acceptor.known;
        if (acks_have_new_absent(m)) {
            REACHED("a ring change goes on without an absent node");
            return 1;
        }
        if (wait_for_old_writes(m, t, gathers) && m->acceptor.known.epoch == t->epoch) {
            REACHED("a ring change restarts with more nodes");
            t->first_epoch = 0;
            return 1;
        }
    }
    if (r == 0)
        r = transfers_wait(m, t, err);
    return r > 0 ? err_set(err, ERR_CANCELLED, "Another node has ended this topology change") : r;
}

/* Leads the change up to the switch. *t remains the last record that was chosen for this leader. */
static int co_fn stream_change(membership *m, transition *t, bool gathers, err_info *err)
{
    transition next = *t;
    int r;
    while ((r = run_streaming_step(m, &next, gathers, err)) > 0 &&
           (r = agreement_propose(m, &next, err)) == 0)
        *t = next;
    return r;
}

/* Whether the running change needs the dead node that `change` removes. If so, each would wait for
 * the other forever. */
static bool depends_on_dead_host(const membership *m, const transition *change)
{
    if (!transition_removes_dead_node(change) || transition_removes_dead_node(&m->acceptor.known))
        return false;
    return transfers_depend_on(m, m->node->ring, &change->old_host);
}

/* Whether this node began the same change and restarted during streaming. It then resumes with the
 * data that it has received. Any node may resume a change of replication. */
static bool is_resumed(const membership *m, const transition *change)
{
    const transition *t = &m->acceptor.known;
    return t->step == STEP_STREAMING && transition_same_goal(t, change) &&
           (uuid_eq(t->leader, m->node->host_id) || t->kind == TRANSITION_REPLICATION);
}

/* Whether the change has completed under another leader, or in an earlier run of this node. */
static bool is_done(const node *n, const transition *change)
{
    bool comes = uuid_eq(change->new_host, n->host_id) && change->kind != TRANSITION_MOVE;
    bool leaves = uuid_eq(change->old_host, n->host_id) && change->kind == TRANSITION_LEAVE;
    return (comes && cluster_is_member(n)) || (leaves && cluster_has_left(n));
}

/* Fails a new join whose sources are down. A join retries by itself. While it waits to begin, it
 * costs the ring nothing, and does not keep the operator from removing or replacing the dead
 * nodes. */
static int check_can_begin(const membership *m, const transition *change, err_info *err)
{
    const bool is_new_join = change->kind == TRANSITION_JOIN && !is_done(m->node, change) &&
                             !transition_is_active(&m->acceptor.known);
    return is_new_join ? transfers_check_join(m, change, err) : 0;
}

/* Ends the previous change, which all nodes must know before a new record replaces it, and proposes
 * this one. Returns 1 if this one has already completed. */
static int co_fn begin(membership *m, const transition *change, transition *ret, err_info *err)
{
    int r = 0;
    /* A change of this node itself has no leader: it was chosen after its attempt had failed. */
    if (transition_is_active(&m->acceptor.known) && membership_has_live_leader(m) &&
        !uuid_eq(m->acceptor.known.leader, m->node->host_id) && !depends_on_dead_host(m, change))
        return is_done(m->node, change) ? 1 : refuse(m, err);
    if ((r = check_can_begin(m, change, err)) < 0)
        return r;
    acks_inherit_absent(m);
    if (transition_removes_dead_node(change))
        acks_mark_dead(m, &change->old_host);
    bool resumed = is_resumed(m, change);
    if (m->acceptor.known.epoch && !resumed)
        r = membership_end_change(m, err);
    if (r < 0)
        return r;
    if (is_done(m->node, change) ||
        (change->kind == TRANSITION_REPLICATION && !resumed && !replication_is_wanted(m, change)))
        return 1;
    if (!resumed && transition_is_active(&m->acceptor.known)) /* it began in the meantime */
        return refuse(m, err);
    if (!resumed && change->kind == TRANSITION_LEAVE &&
        (r = membership_check_leaving(m, m->intent == INTENT_LEAVE_FORCED, err)) < 0)
        return r;
    if ((r = check_can_begin(m, change, err)) < 0) /* ending the last change took time */
        return r;
    *ret = resumed ? m->acceptor.known : *change;
    ret->step = STEP_STREAMING;
    if (resumed)
        REACHED("a restarted leader resumes its ring change");
    if (!resumed)
        companions_add(m, ret);
    r = agreement_propose(m, ret, err);
    return r == ERR_EXISTS && transition_is_active(&m->acceptor.known) ? refuse(m, err) : r;
}

static int co_fn lead(membership *m, const transition *change, err_info *err)
{
    transition t;
    int r = begin(m, change, &t, err);
    if (r != 0)
        return r < 0 ? r : 0;
    m->requested[0] = 0;
    statuses_begin(m, t.kind, &t.old_host);
    if (transition_removes_dead_node(&t))
        membership_log_lost_rows(m, &t.old_host);
    /* More companions would cost a resumed change the data that it has streamed. */
    const bool gathers = m->intent != INTENT_NONE || t.kind == TRANSITION_REPLICATION;
    r = stream_change(m, &t, gathers && t.first_epoch == t.epoch, err);
    if (r < 0 && !membership_is_stopping(m) && uuid_eq(m->acceptor.known.leader, m->node->host_id))
        advance_to_step(m, t.first_epoch, STEP_CANCELLED, &(err_info){0});
    if (r == 0)
        r = advance_to_step(m, t.first_epoch, STEP_SWITCHED, err);
    if (r == 0 || (is_same_change(m, t.first_epoch) && m->acceptor.known.step >= STEP_SWITCHED))
        return complete_change(m, t.first_epoch, err);
    t.step = STEP_CANCELLED;
    if (!membership_is_stopping(m))
        statuses_settle(m, &t);
    return r;
}

/* ---- following ---- */

static bool is_companion(const membership *m, const transition *change)
{
    const transition *t = &m->acceptor.known;
    return transition_is_active(t) && t->kind == change->kind &&
           transition_has_companion(t, &m->node->host_id) && m->intent != INTENT_NONE &&
           uuid_eq(*transition_host(change, 0), m->node->host_id);
}

/* Waits for the end of the change in which this node is a companion, if there is one. */
static void co_fn follow(membership *m, const transition *change)
{
    node *n = m->node;
    if (!is_companion(m, change))
        return;
    REACHED("a node joins or leaves in the change of another");
    if (!m->leading) /* clears the reason why its own last attempt had to wait */
        m->progress[0] = 0;
    statuses_begin(m, change->kind, &n->host_id);
    while (is_companion(m, change) && !membership_is_stopping(m) && !n->cluster->expelled)
        background_await(&n->cluster_tasks, NO_DEADLINE);
    if (cluster_is_member(n) && !membership_is_stopping(m) && !n->cluster->expelled)
        gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
}

/* Resets the leader's state. A joining node keeps m->requested, because it retries the change. */
void membership_end_leading(membership *m)
{
    must(m->leading);
    m->leading = m->forced = m->replication.is_leading = false;
    m->streamed = (stream_share){0};
    m->dead_host = (uuid){0};
    m->progress[0] = 0;
    m->progress_log.hash = 0;
    if (node_get_state(m->node) != NODE_JOINING || cluster_is_member(m->node))
        m->requested[0] = 0;
    env_signal_change(m->node->home);
}

int co_fn membership_change(membership *m, const transition *change, err_info *err)
{
    must(env_here() == m->node->home);
    if (change->kind != TRANSITION_REPLICATION)
        membership_yield_to_replication(m, change);
    follow(m, change);
    if (membership_is_stopping(m))
        return err_set(err, ERR_CANCELLED, "This node is stopping");
    if (!gossiper_running(m->node->gossiper))
        return err_set(err, ERR_INVALID, "Gossip is not running; run nodetool enablegossip first");
    if (m->leading)
        return refuse(m, err);
    m->leading = true;
    m->replication.is_leading = change->kind == TRANSITION_REPLICATION;
    if (!m->replication.is_leading)
        ring_describe_change(m->node->ring, change, 0, m->requested);
    int r = lead(m, change, err);
    membership_end_leading(m);
    /* The others have completed its leave while this node was unreachable. */
    bool has_left = change->kind == TRANSITION_LEAVE && m->node->cluster->expelled;
    return has_left && !membership_is_stopping(m) ? agreement_leave_ring(m->node, err) : r;
}

static int refuse_force(const membership *m, err_info *err)
{
    arena a;
    arena_init(&a, 512);
    const char *advice = readiness_majority_advice(m->node->ring, NULL, &a);
    err_set(err, ERR_INVALID, "No nodes to force removal on, call 'removenode' first%s%s",
            *advice ? ". That needs a majority of the other nodes" : "", advice);
    arena_done(&a);
    return ERR_INVALID;
}

int co_fn membership_force(membership *m, err_info *err)
{
    const transition *t = &m->acceptor.known;
    if (!transition_is_active(t) || t->kind != TRANSITION_REMOVE)
        return refuse_force(m, err);
    if (m->leading) {
        m->forced = true;
        while (m->leading && !membership_is_stopping(m))
            background_await(&m->node->cluster_tasks, NO_DEADLINE);
        return 0;
    }
    if (membership_has_live_leader(m))
        return refuse(m, err);
    m->leading = m->forced = true;
    acks_inherit_absent(m);
    const uint64_t began = t->first_epoch;
    int r = t->step == STEP_STREAMING ? advance_to_step(m, began, STEP_SWITCHED, err) : 0;
    if (r == 0)
        r = complete_change(m, began, err);
    membership_end_leading(m);
    return r;
}

const char *membership_progress(const membership *m)
{
    return m->progress;
}

const char *membership_waiting_change(const membership *m)
{
    const bool tries = m->leading || node_get_state(m->node) == NODE_JOINING;
    return tries && *m->requested && *m->progress ? m->requested : NULL;
}

void membership_note_wait(membership *m, const err_info *why)
{
    snprintf(m->progress, sizeof m->progress, "waiting: %s", why->text);
}

stream_share membership_streamed(const membership *m)
{
    return m->streamed;
}

/* ---- life cycle ---- */

membership *membership_new(node *n)
{
    membership *m = xzalloc(sizeof *m);
    m->node = n;
    co_mutex_init(&m->acceptor_lock);
    messaging_handle_at_home(n->messaging, VERB_CHANGE_VOTE, agreement_handle_vote, m);
    messaging_handle_at_home(n->messaging, VERB_CHANGE_TELL, acks_handle, m);
    messaging_handle_at_home(n->messaging, VERB_CHANGE_TAKE, transfers_handle, m);
    return m;
}

bool membership_is_busy(const membership *m)
{
    return m && (m->leading || m->intent != INTENT_NONE);
}

bool membership_is_leading(const membership *m)
{
    return m->leading;
}

membership *membership_free(membership *m)
{
    free(m);
    return NULL;
}
