#include "server/membership/membership.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/membership/membership_internal.h"

enum { LOST_LEADER_POLL_US = 500000 };

void membership_say(const membership *m, int64_t *say_us)
{
    if (env_mono_us(m->node->home) < *say_us)
        return;
    log_info(m->node->home->log, "The topology change is %s", m->progress);
    *say_us += SAY_EVERY_US;
}

/* ---- steps ---- */

static bool is_same_change(const membership *m, uint64_t began)
{
    return m->book.known.first_epoch == began;
}

/* Others may have gone on with it. */
static bool is_taken(const transition *t, transition_step step)
{
    return t->step == step || (t->step >= STEP_SWITCHED && t->step >= step);
}

/* Of the change that began then. Whoever takes it: it is taken when this returns 0, or it is too
 * late to cancel. Only the end of the node keeps it from that. */
static int co_fn take_step(membership *m, uint64_t began, transition_step step, err_info *err)
{
    int64_t say_us = env_mono_us(m->node->home) + ASK_TIMEOUT_US;
    for (;;) {
        transition next = m->book.known;
        if (is_same_change(m, began) && is_taken(&next, step))
            return 0;
        if (!is_same_change(m, began) || !transition_is_active(&next))
            return err_set(err, ERR_CANCELLED, "Another node has ended this topology change");
        must(step != STEP_STREAMING && (step != STEP_CANCELLED || next.step == STEP_STREAMING));
        next.step = step;
        int r = agreement_propose(m, &next, err);
        if (r == 0 || membership_stops(m))
            return r;
        snprintf(m->progress, sizeof m->progress, "waiting: %s", err->text);
        membership_say(m, &say_us);
        env_sleep_us(m->node->home, ASK_AGAIN_US);
    }
}

/* Until everybody knows the newest step. 1: there is a newer one by now.
 *
 * The next one may be true already, and known only to a leader who has left the ring by it: that
 * one would be waited for in vain. */
static int co_fn hold(membership *m, err_info *err)
{
    const uint64_t epoch = m->book.known.epoch;
    while (!hearing_take_accepted(m)) {
        int r = hearing_hold(m, epoch, err);
        if (r != ERR_UNAVAILABLE || membership_stops(m))
            return r;
        env_sleep_us(m->node->home, ASK_AGAIN_US);
    }
    return 0;
}

/* For everybody to see while it spreads. */
static void show_begun(const membership *m, const transition *t)
{
    gossiper *g = m->node->gossiper;
    if (t->kind == TRANSITION_LEAVE)
        gossiper_set_status(g, t->old_host, "LEAVING");
    else if (t->kind == TRANSITION_MOVE)
        gossiper_set_status(g, t->old_host, "MOVING");
    else if (t->kind == TRANSITION_REMOVE)
        gossiper_set_status(g, t->old_host, "removing");
}

/* Of a change that is cancelled: who was to go stays. */
static bool stays(const membership *m, const ring *r, const endpoint *gone)
{
    return gone == &r->endpoints[r->local] ? cluster_is_member(m->node) : !gone->alive;
}

/* What a step says of hosts that are dead they cannot say themselves. */
static void speak_for_the_dead(const membership *m, const transition *t)
{
    gossiper *g = m->node->gossiper;
    ring *r = gossiper_ring(g);
    const endpoint *come = ring_host(r, &t->new_host), *gone = ring_host(r, &t->old_host);
    if (t->step >= STEP_SWITCHED && come && !come->alive)
        gossiper_set_status(g, t->new_host, "NORMAL");
    bool speaks = t->kind == TRANSITION_LEAVE && gone && gone->alive; /* for itself */
    if (t->step == STEP_DONE && gone && gone != come && !speaks)
        gossiper_set_status(g, t->old_host, t->kind == TRANSITION_LEAVE ? "LEFT" : "removed");
    if (t->step == STEP_CANCELLED && gone && stays(m, r, gone))
        gossiper_set_status(g, t->old_host, "NORMAL");
    ring_unref(r);
}

/* From SETTLES on there is no way back: once another change has followed, this one is done. */
static int co_fn settle(membership *m, uint64_t began, err_info *err)
{
    int r = 1;
    while (r > 0 && is_same_change(m, began)) {
        const transition t = m->book.known;
        speak_for_the_dead(m, &t);
        r = hold(m, err);
        if (r == 0 && t.step != STEP_DONE)
            r = take_step(m, began, STEP_DONE, err) < 0 ? err->code : 1;
    }
    return r < 0 && is_same_change(m, began) ? r : 0;
}

static int co_fn end_change(membership *m, err_info *err)
{
    const transition t = m->book.known;
    int r = t.step == STEP_STREAMING ? take_step(m, t.first_epoch, STEP_CANCELLED, err) : 0;
    if (r == 0 && is_same_change(m, t.first_epoch) && m->book.known.step >= STEP_SWITCHED)
        return settle(m, t.first_epoch, err);
    if (r == 0)
        speak_for_the_dead(m, &m->book.known);
    return r;
}

/* ---- who leads it? ---- */

/* In the life in which it began. */
static bool is_led(const membership *m)
{
    const transition *t = &m->book.known;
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
    const transition *t = &m->book.known;
    static const uuid nobody;
    arena a;
    arena_init(&a, 256);
    const uuid *who = uuid_eq(t->new_host, nobody) ? &t->old_host : &t->new_host;
    err_set(err, ERR_EXISTS,
            "A topology change is already in progress: /%s %s. Retry when nodetool status shows no "
            "joining, leaving or moving node",
            host_address(m->node, who, &a), transition_verb(t));
    arena_done(&a);
    return ERR_EXISTS;
}

/* ---- leading ---- */

/* Writes that began before everybody knew are over then. */
static void co_fn wait_for_old_writes(membership *m)
{
    const config *c = m->node->config;
    env *home = m->node->home;
    int64_t ms = c->write_request_timeout_ms > c->counter_write_request_timeout_ms
                     ? c->write_request_timeout_ms
                     : c->counter_write_request_timeout_ms;
    int64_t until = env_mono_us(home) + ms * 1000;
    snprintf(m->progress, sizeof m->progress, "waiting for writes in progress");
    while (!membership_stops(m) && env_mono_us(home) < until)
        env_sleep_us(home, ASK_AGAIN_US);
}

static int co_fn spread(membership *m, const transition *t, err_info *err)
{
    int r = hearing_hold(m, t->epoch, err);
    if (r == 0) {
        wait_for_old_writes(m);
        r = takers_wait(m, t, err);
    }
    return r > 0 ? err_set(err, ERR_CANCELLED, "Another node has ended this topology change") : r;
}

/* What runs may wait for the very node that is dead, and to go: neither would end. */
static bool needs_buried(const membership *m, const transition *what)
{
    if (!transition_removes_dead_node(what) || transition_removes_dead_node(&m->book.known))
        return false;
    arena a;
    arena_init(&a, 256);
    ring *r = gossiper_ring(m->node->gossiper);
    bool *missing = arena_array(&a, bool, r->n_endpoints);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        missing[i] = uuid_eq(r->endpoints[i].host_id, what->old_host);
    bool needs = !takers_suffice(m, r, missing);
    ring_unref(r);
    arena_done(&a);
    return needs;
}

/* This node began it and was started anew while it spread: it goes on, with what has come. */
static bool is_resumed(const membership *m, const transition *what)
{
    const transition *t = &m->book.known;
    return t->step == STEP_STREAMING && transition_same_goal(t, what) &&
           uuid_eq(t->leader, m->node->host_id);
}

/* From an earlier life of this node, and ended since. */
static bool is_done(const node *n, const transition *what)
{
    bool comes = uuid_eq(what->new_host, n->host_id) && what->kind != TRANSITION_MOVE;
    bool leaves = uuid_eq(what->old_host, n->host_id) && what->kind == TRANSITION_LEAVE;
    return (comes && cluster_is_member(n)) || (leaves && cluster_has_left(n));
}

/* The last change has to be known by all before the next record replaces it. It may have been this
 * one: 1. */
static int co_fn begin(membership *m, const transition *what, transition *ret, err_info *err)
{
    int r = 0;
    if (transition_is_active(&m->book.known) && is_led(m) && !needs_buried(m, what))
        return refuse(m, err);
    hearing_inherit(m);
    if (transition_removes_dead_node(what))
        hearing_bury(m, &what->old_host);
    bool resumed = is_resumed(m, what);
    if (m->book.known.epoch && !resumed)
        r = end_change(m, err);
    if (r < 0)
        return r;
    if (is_done(m->node, what))
        return 1;
    *ret = resumed ? m->book.known : *what;
    ret->step = STEP_STREAMING;
    r = agreement_propose(m, ret, err);
    return r == ERR_EXISTS && transition_is_active(&m->book.known) ? refuse(m, err) : r;
}

static int co_fn lead(membership *m, const transition *what, err_info *err)
{
    transition t;
    int r = begin(m, what, &t, err);
    if (r != 0)
        return r < 0 ? r : 0;
    show_begun(m, &t);
    r = spread(m, &t, err);
    if (r < 0 && !membership_stops(m))
        take_step(m, t.first_epoch, STEP_CANCELLED, &(err_info){0});
    if (r == 0)
        r = take_step(m, t.first_epoch, STEP_SWITCHED, err);
    if (r == 0 || (is_same_change(m, t.first_epoch) && m->book.known.step >= STEP_SWITCHED))
        return settle(m, t.first_epoch, err);
    t.step = STEP_CANCELLED;
    if (!membership_stops(m))
        speak_for_the_dead(m, &t);
    return r;
}

static void end_leading(membership *m)
{
    must(m->leading);
    m->leading = m->forced = false;
    m->buried = (uuid){0};
    m->progress[0] = 0;
}

int co_fn membership_change(membership *m, const transition *what, err_info *err)
{
    must(env_here() == m->node->home);
    if (m->leading)
        return refuse(m, err);
    m->leading = true;
    int r = lead(m, what, err);
    end_leading(m);
    return r;
}

int co_fn membership_force(membership *m, err_info *err)
{
    const transition *t = &m->book.known;
    if (!transition_is_active(t) || t->kind != TRANSITION_REMOVE)
        return err_set(err, ERR_INVALID, "No nodes to force removal on, call 'removenode' first");
    if (m->leading) {
        m->forced = true;
        while (m->leading && !membership_stops(m))
            env_sleep_us(m->node->home, ASK_AGAIN_US);
        return 0;
    }
    if (is_led(m))
        return refuse(m, err);
    m->leading = m->forced = true;
    hearing_inherit(m);
    const uint64_t began = t->first_epoch;
    int r = t->step == STEP_STREAMING ? take_step(m, began, STEP_SWITCHED, err) : 0;
    if (r == 0)
        r = settle(m, began, err);
    end_leading(m);
    return r;
}

const char *membership_progress(const membership *m)
{
    return m->progress;
}

/* ---- changes that have lost their leader ---- */

/* Others may be at it, too: each waits for another time. */
static int64_t grace_us(const membership *m)
{
    const node *n = m->node;
    return uuid_eq(m->book.known.leader, n->host_id)
               ? 0
               : n->config->ring_delay_ms * 1000 + (int64_t)(env_random(n->home) % 10000000);
}

static void co_fn mind(void *arg)
{
    membership *m = arg;
    env *home = m->node->home;
    int64_t lost_us = env_mono_us(home), grace = grace_us(m);
    while (!membership_stops(m) && transition_is_active(&m->book.known)) {
        err_info err = {0};
        env_sleep_us(home, LOST_LEADER_POLL_US);
        if (m->leading || !transition_is_active(&m->book.known) || is_led(m)) {
            lost_us = env_mono_us(home);
            grace = grace_us(m);
        } else if (env_mono_us(home) - lost_us >= grace) {
            log_warn(home->log, "The coordinator of a topology change is gone; ending the change");
            m->leading = true;
            hearing_inherit(m);
            if (end_change(m, &err) < 0)
                log_warn(home->log, "Cannot end the topology change yet: %s", err.text);
            else if (cluster_has_left(m->node))
                log_warn(home->log,
                         "This node has left the ring; run nodetool decommission to finish");
            m->leading = false;
        }
    }
    must(m->minding);
    m->minding = false;
}

/* ---- what gossip brings ---- */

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

void membership_look(membership *m, const ring *r)
{
    if (membership_stops(m))
        return;
    if (r->change.epoch > m->book.known.epoch && !m->learning) {
        m->learning = true;
        env_spawn(m->node->home, learn, m);
    }
    if (transition_is_active(&r->change) && !m->minding) {
        m->minding = true;
        env_spawn(m->node->home, mind, m);
    }
}

/* ---- life ---- */

membership *membership_new(node *n)
{
    static const struct {
        verb verb;
        message_handler fn;
    } handlers[] = {{VERB_CHANGE_VOTE, agreement_vote},
                    {VERB_CHANGE_TELL, hearing_answer},
                    {VERB_CHANGE_TAKE, takers_answer}};
    membership *m = xzalloc(sizeof *m);
    m->node = n;
    co_mutex_init(&m->keeping);
    for (size_t i = 0; i < ARRAY_LEN(handlers); i++)
        messaging_handle(n->messaging, handlers[i].verb, handlers[i].fn, m);
    return m;
}

void co_fn membership_stop(membership *m)
{
    while (m && (m->leading || m->minding || m->learning || m->catching_up || m->taking.runs))
        env_sleep_us(m->node->home, 10000);
}

membership *membership_free(membership *m)
{
    free(m);
    return NULL;
}
