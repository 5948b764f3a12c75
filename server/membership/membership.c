#include "server/membership/membership.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/membership/membership_internal.h"

enum { LOST_LEADER_POLL_US = 500000 };

void membership_log_progress(const membership *m, int64_t *next_log_us)
{
    if (env_mono_us(m->node->home) < *next_log_us)
        return;
    log_info(m->node->home->log, "The topology change is %s", m->progress);
    *next_log_us += LOG_EVERY_US;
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
    int64_t next_log_us = env_mono_us(m->node->home) + REQUEST_TIMEOUT_US;
    for (;;) {
        transition next = m->acceptor.known;
        if (is_same_change(m, began) && has_reached_step(&next, step))
            return 0;
        if (!is_same_change(m, began) || !transition_is_active(&next))
            return err_set(err, ERR_CANCELLED, "Another node has ended this topology change");
        must(step != STEP_STREAMING && (step != STEP_CANCELLED || next.step == STEP_STREAMING));
        next.step = step;
        int r = agreement_propose(m, &next, err);
        if (r == 0 || membership_is_stopping(m))
            return r;
        snprintf(m->progress, sizeof m->progress, "waiting: %s", err->text);
        membership_log_progress(m, &next_log_us);
        env_sleep_us(m->node->home, RETRY_US);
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
        env_sleep_us(m->node->home, RETRY_US);
    }
    return 0;
}

/* Sets the status that nodetool shows during streaming. */
static void gossip_begun_status(const membership *m, const transition *t)
{
    gossiper *g = m->node->gossiper;
    if (t->kind == TRANSITION_LEAVE)
        gossiper_set_status(g, t->old_host, "LEAVING");
    else if (t->kind == TRANSITION_MOVE)
        gossiper_set_status(g, t->old_host, "MOVING");
    else if (t->kind == TRANSITION_REMOVE)
        gossiper_set_status(g, t->old_host, "removing");
}

/* Whether this node should gossip NORMAL for the host that a cancelled change was to remove. */
static bool stays(const membership *m, const ring *r, const endpoint *gone)
{
    return gone == &r->endpoints[r->local] ? cluster_is_member(m->node) : !gone->alive;
}

/* Gossips the status that a step gives to dead hosts, which cannot announce it themselves. */
static void gossip_status_of_dead(const membership *m, const transition *t)
{
    gossiper *g = m->node->gossiper;
    ring *r = gossiper_ring(g);
    const endpoint *come = ring_host(r, &t->new_host), *gone = ring_host(r, &t->old_host);
    if (t->step >= STEP_SWITCHED && come && !come->alive)
        gossiper_set_status(g, t->new_host, "NORMAL");
    bool announces_itself = t->kind == TRANSITION_LEAVE && gone && gone->alive;
    if (t->step == STEP_DONE && gone && gone != come && !announces_itself)
        gossiper_set_status(g, t->old_host, t->kind == TRANSITION_LEAVE ? "LEFT" : "removed");
    if (t->step == STEP_CANCELLED && gone && stays(m, r, gone))
        gossiper_set_status(g, t->old_host, "NORMAL");
    ring_unref(r);
}

/* Completes a change, which cannot be cancelled from STEP_SWITCHED on. If another change has
 * followed it, it is done. */
static int co_fn complete_change(membership *m, uint64_t began, err_info *err)
{
    int r = 1;
    while (r > 0 && is_same_change(m, began)) {
        const transition t = m->acceptor.known;
        gossip_status_of_dead(m, &t);
        r = wait_for_acks(m, err);
        if (r == 0 && t.step != STEP_DONE)
            r = advance_to_step(m, began, STEP_DONE, err) < 0 ? err->code : 1;
    }
    return r < 0 && is_same_change(m, began) ? r : 0;
}

static int co_fn end_change(membership *m, err_info *err)
{
    const transition t = m->acceptor.known;
    int r = t.step == STEP_STREAMING ? advance_to_step(m, t.first_epoch, STEP_CANCELLED, err) : 0;
    if (r == 0 && is_same_change(m, t.first_epoch) && m->acceptor.known.step >= STEP_SWITCHED)
        return complete_change(m, t.first_epoch, err);
    if (r == 0)
        gossip_status_of_dead(m, &m->acceptor.known);
    return r;
}

/* ---- the leader ---- */

/* Whether the leader is alive, and has not restarted since it proposed the step. */
static bool has_live_leader(const membership *m)
{
    const transition *t = &m->acceptor.known;
    const node *n = m->node;
    if (uuid_eq(t->leader, n->host_id))
        return m->leading && t->generation == n->generation;
    ring *r = gossiper_ring(n->gossiper);
    const endpoint *e = ring_host(r, &t->leader);
    bool led = e && e->alive && e->generation == t->generation;
    ring_unref(r);
    return led;
}

static const char *host_address(const node *n, const uuid *host, arena *a)
{
    ring *r = gossiper_ring(n->gossiper);
    const endpoint *e = ring_host(r, host);
    const char *address = e ? arena_strdup(a, e->address) : "a node that has left";
    ring_unref(r);
    return address;
}

static int refuse(const membership *m, err_info *err)
{
    const transition *t = &m->acceptor.known;
    static const uuid no_host;
    arena a;
    arena_init(&a, 256);
    const uuid *host = uuid_eq(t->new_host, no_host) ? &t->old_host : &t->new_host;
    err_set(err, ERR_EXISTS,
            "A topology change is already in progress: /%s %s. Retry when nodetool status shows no "
            "joining, leaving or moving node",
            host_address(m->node, host, &a), transition_verb(t));
    arena_done(&a);
    return ERR_EXISTS;
}

/* ---- leading ---- */

/* Waits until writes that began before all nodes knew the change have ended. */
static void co_fn wait_for_old_writes(membership *m)
{
    const config *c = m->node->config;
    env *home = m->node->home;
    int64_t ms = c->write_request_timeout_ms > c->counter_write_request_timeout_ms
                     ? c->write_request_timeout_ms
                     : c->counter_write_request_timeout_ms;
    int64_t until = env_mono_us(home) + ms * 1000;
    snprintf(m->progress, sizeof m->progress, "waiting for writes in progress");
    while (!membership_is_stopping(m) && env_mono_us(home) < until)
        env_sleep_us(home, RETRY_US);
}

static int co_fn run_streaming_step(membership *m, const transition *t, err_info *err)
{
    int r = acks_wait(m, t->epoch, err);
    if (r == 0) {
        wait_for_old_writes(m);
        r = transfers_wait(m, t, err);
    }
    return r > 0 ? err_set(err, ERR_CANCELLED, "Another node has ended this topology change") : r;
}

/* Whether the running change needs the dead node that `change` removes. If so, each would wait for
 * the other forever. */
static bool depends_on_dead_host(const membership *m, const transition *change)
{
    if (!transition_removes_dead_node(change) || transition_removes_dead_node(&m->acceptor.known))
        return false;
    arena a;
    arena_init(&a, 256);
    ring *r = gossiper_ring(m->node->gossiper);
    bool *missing = arena_array(&a, bool, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        missing[i] = uuid_eq(r->endpoints[i].host_id, change->old_host);
    bool needs = !transfers_have_enough_sources(m, r, missing);
    ring_unref(r);
    arena_done(&a);
    return needs;
}

/* Whether this node began the same change and restarted during streaming. It then resumes with the
 * data that it has received. */
static bool is_resumed(const membership *m, const transition *change)
{
    const transition *t = &m->acceptor.known;
    return t->step == STEP_STREAMING && transition_same_goal(t, change) &&
           uuid_eq(t->leader, m->node->host_id);
}

/* Whether an earlier run of this node began the change, and it has completed since. */
static bool is_done(const node *n, const transition *change)
{
    bool comes = uuid_eq(change->new_host, n->host_id) && change->kind != TRANSITION_MOVE;
    bool leaves = uuid_eq(change->old_host, n->host_id) && change->kind == TRANSITION_LEAVE;
    return (comes && cluster_is_member(n)) || (leaves && cluster_has_left(n));
}

/* Ends the previous change, which all nodes must know before a new record replaces it, and proposes
 * this one. Returns 1 if the previous change was this same one and has completed. */
static int co_fn begin(membership *m, const transition *change, transition *ret, err_info *err)
{
    int r = 0;
    if (transition_is_active(&m->acceptor.known) && has_live_leader(m) &&
        !depends_on_dead_host(m, change))
        return refuse(m, err);
    acks_inherit_absent(m);
    if (transition_removes_dead_node(change))
        acks_mark_dead(m, &change->old_host);
    bool resumed = is_resumed(m, change);
    if (m->acceptor.known.epoch && !resumed)
        r = end_change(m, err);
    if (r < 0)
        return r;
    if (is_done(m->node, change))
        return 1;
    *ret = resumed ? m->acceptor.known : *change;
    ret->step = STEP_STREAMING;
    r = agreement_propose(m, ret, err);
    return r == ERR_EXISTS && transition_is_active(&m->acceptor.known) ? refuse(m, err) : r;
}

static int co_fn lead(membership *m, const transition *change, err_info *err)
{
    transition t;
    int r = begin(m, change, &t, err);
    if (r != 0)
        return r < 0 ? r : 0;
    gossip_begun_status(m, &t);
    r = run_streaming_step(m, &t, err);
    if (r < 0 && !membership_is_stopping(m))
        advance_to_step(m, t.first_epoch, STEP_CANCELLED, &(err_info){0});
    if (r == 0)
        r = advance_to_step(m, t.first_epoch, STEP_SWITCHED, err);
    if (r == 0 || (is_same_change(m, t.first_epoch) && m->acceptor.known.step >= STEP_SWITCHED))
        return complete_change(m, t.first_epoch, err);
    t.step = STEP_CANCELLED;
    if (!membership_is_stopping(m))
        gossip_status_of_dead(m, &t);
    return r;
}

static void end_leading(membership *m)
{
    must(m->leading);
    m->leading = m->forced = false;
    m->dead_host = (uuid){0};
    m->progress[0] = 0;
}

int co_fn membership_change(membership *m, const transition *change, err_info *err)
{
    must(env_here() == m->node->home);
    if (m->leading)
        return refuse(m, err);
    m->leading = true;
    int r = lead(m, change, err);
    end_leading(m);
    return r;
}

int co_fn membership_force(membership *m, err_info *err)
{
    const transition *t = &m->acceptor.known;
    if (!transition_is_active(t) || t->kind != TRANSITION_REMOVE)
        return err_set(err, ERR_INVALID, "No nodes to force removal on, call 'removenode' first");
    if (m->leading) {
        m->forced = true;
        while (m->leading && !membership_is_stopping(m))
            env_sleep_us(m->node->home, RETRY_US);
        return 0;
    }
    if (has_live_leader(m))
        return refuse(m, err);
    m->leading = m->forced = true;
    acks_inherit_absent(m);
    const uint64_t began = t->first_epoch;
    int r = t->step == STEP_STREAMING ? advance_to_step(m, began, STEP_SWITCHED, err) : 0;
    if (r == 0)
        r = complete_change(m, began, err);
    end_leading(m);
    return r;
}

const char *membership_progress(const membership *m)
{
    return m->progress;
}

/* ---- changes that have lost their leader ---- */

/* The delay is random, so that several nodes do not take over at the same time. */
static int64_t grace_us(const membership *m)
{
    const node *n = m->node;
    return uuid_eq(m->acceptor.known.leader, n->host_id)
               ? 0
               : n->config->ring_delay_ms * 1000 + (int64_t)(env_random(n->home) % 10000000);
}

static void co_fn watch_leader(void *arg)
{
    membership *m = arg;
    env *home = m->node->home;
    int64_t lost_us = env_mono_us(home), grace = grace_us(m);
    while (!membership_is_stopping(m) && transition_is_active(&m->acceptor.known)) {
        err_info err = {0};
        env_sleep_us(home, LOST_LEADER_POLL_US);
        if (m->leading || !transition_is_active(&m->acceptor.known) || has_live_leader(m)) {
            lost_us = env_mono_us(home);
            grace = grace_us(m);
        } else if (env_mono_us(home) - lost_us >= grace) {
            log_warn(home->log, "The coordinator of a topology change is gone; ending the change");
            m->leading = true;
            acks_inherit_absent(m);
            if (end_change(m, &err) < 0)
                log_warn(home->log, "Cannot end the topology change yet: %s", err.text);
            else if (cluster_has_left(m->node))
                log_warn(home->log,
                         "This node has left the ring; run nodetool decommission to finish");
            m->leading = false;
        }
    }
    must(m->watching);
    m->watching = false;
}

/* ---- records from gossip ---- */

static void co_fn learn(void *arg)
{
    membership *m = arg;
    err_info err = {0};
    ring *r = gossiper_ring(m->node->gossiper);
    int code = agreement_learn(m, &r->change, &err);
    if (code < 0 && code != ERR_BOOTSTRAPPING)
        log_warn(m->node->home->log, "Failed to save the topology change: %s", err.text);
    ring_unref(r);
    must(m->learning);
    m->learning = false;
}

void membership_see_ring(membership *m, const ring *r)
{
    if (membership_is_stopping(m))
        return;
    if (r->change.epoch > m->acceptor.known.epoch && !m->learning) {
        m->learning = true;
        env_spawn(m->node->home, learn, m);
    }
    if (transition_is_active(&r->change) && !m->watching) {
        m->watching = true;
        env_spawn(m->node->home, watch_leader, m);
    }
}

/* ---- life cycle ---- */

membership *membership_new(node *n)
{
    static const struct {
        verb verb;
        message_handler fn;
    } handlers[] = {{VERB_CHANGE_VOTE, agreement_handle_vote},
                    {VERB_CHANGE_TELL, acks_handle},
                    {VERB_CHANGE_TAKE, transfers_handle}};
    membership *m = xzalloc(sizeof *m);
    m->node = n;
    co_mutex_init(&m->acceptor_lock);
    for (size_t i = 0; i < ARRAY_LEN(handlers); i++)
        messaging_handle(n->messaging, handlers[i].verb, handlers[i].fn, m);
    return m;
}

void co_fn membership_stop(membership *m)
{
    while (m && (m->leading || m->watching || m->learning || m->catching_up || m->transfer.runs))
        env_sleep_us(m->node->home, 10000);
}

membership *membership_free(membership *m)
{
    free(m);
    return NULL;
}
