#include "server/membership/leaving.h"

#include <stdio.h>

#include "base/text.h"
#include "coordinator/derived/builder.h"
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/hints/hints.h"
#include "coordinator/recovery/recovery.h"
#include "coordinator/replicate/batchlog.h"
#include "server/core/state.h"
#include "server/listen/listen.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/membership.h"

enum { RETRY_US = 200000, FIRST_LOG_US = 2000000, LOG_EVERY_US = 30000000 };

/* ---- at the start ---- */

/* Announces the generation in which this host was admitted (gossip.h). */
int co_fn leaving_load_admission(node *n, err_info *err)
{
    return cluster_announce_stored(n, "admitted", STATE_ADMITTED, err);
}

static int co_fn admit(node *n, err_info *err)
{
    char text[16];
    snprintf(text, sizeof text, "%d", n->generation);
    gossiper_set(n->gossiper, STATE_ADMITTED, bytes_str(text));
    return state_put(n, "admitted", bytes_str(text), err);
}

static int co_fn reset_to_new(node *n, err_info *err)
{
    int r = admit(n, err);
    if (r < 0)
        return r;
    if (!bootstrap_is_seed(n) && n->config->auto_bootstrap)
        gossiper_set_status(n->gossiper, n->host_id, "BOOT");
    return cluster_set_standing(n, STANDING_NEW, err);
}

int leaving_refuse_rejoin(const char *how, err_info *err)
{
    return err_set(err, ERR_INVALID,
                   "This node was %s and will not rejoin the ring unless "
                   "cassandra.override_decommission=true has been set, or all existing data is "
                   "removed and the node is bootstrapped again",
                   how);
}

/* Other nodes may have completed its decommission while it was down. A node that was removed or
 * assassinated still counts its rows as its own, also those that were truncated since. */
static bool has_left_by_itself(const node *n)
{
    const transition *last = membership_newest(n->cluster->membership);
    return cluster_has_left(n) ||
           (last->kind == TRANSITION_LEAVE && transition_drops(last, &n->host_id));
}

/* An assassination is no ring change, so the record of the node's join may still give it tokens. */
static bool is_placed_by_newest_change(const node *n)
{
    transition newest;
    gossip_transition(gossiper_state(n->gossiper), &newest);
    return !cluster_has_left(n) && newest.step != STEP_CANCELLED &&
           transition_adds(&newest, &n->host_id);
}

/* Refuses the start of a node that is no longer in the ring, or makes it a new one. */
int co_fn leaving_check_rejoin(node *n, err_info *err)
{
    const char *status = gossip_shadow_status(gossiper_state(n->gossiper));
    bool removed = text_starts_with(status, "removed") || text_starts_with(status, "LEFT");
    const member *self = gossip_self(gossiper_state(n->gossiper));
    if (!cluster_has_left(n) && !removed && !member_value(self, STATE_ADMITTED).n)
        admit(n, &(err_info){0}); /* a full disk must not prevent a start */
    if (!cluster_has_left(n) && !removed && !cluster_is_member(n) &&
        text_starts_with(status, "NORMAL")) {
        /* Other nodes have completed its join while it was down. */
        gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
        return cluster_set_standing(n, STANDING_MEMBER, err);
    }
    if (!cluster_has_left(n) && !removed)
        return 0;
    if (is_placed_by_newest_change(n))
        return err_set(err, ERR_INVALID,
                       "This node was removed from the ring and will not rejoin the ring unless "
                       "all existing data is removed and the node is bootstrapped again");
    const bool was_decommissioned = !text_starts_with(status, "removed") && has_left_by_itself(n);
    if (n->config->override_decommission || (n->config->auto_rejoin && was_decommissioned))
        return reset_to_new(n, err);
    return leaving_refuse_rejoin(was_decommissioned ? "decommissioned" : "removed from the ring",
                                 err);
}

/* ---- shared by all operations ---- */

static int check_normal(const node *n, err_info *err)
{
    node_state state = node_get_state(n);
    if (state == NODE_DECOMMISSIONED)
        return err_set(err, ERR_INVALID, "Node was already decommissioned");
    if (state != NODE_NORMAL)
        return err_set(err, ERR_INVALID,
                       "Node in %s state; wait for status to become normal or restart",
                       node_is_stopping(n)          ? "STOPPING"
                       : state == NODE_DRAIN_FAILED ? "DRAINING"
                                                    : node_mode_name(n));
    return 0;
}

/* The other nodes must see the leader of a change as a live node of their ring. */
static int check_visible(const node *n, err_info *err)
{
    bool visible =
        node_is_in_cluster(n) && !node_is_starting(n) && node_get_state(n) != NODE_COORDINATING;
    return visible ? 0 : check_normal(n, err);
}

int leaving_check_in_ring(const node *n, err_info *err)
{
    return node_get_state(n) == NODE_COORDINATING && cluster_is_member(n) ? 0
                                                                          : check_visible(n, err);
}

/* ---- decommission ---- */

static int check_leaving(node *n, bool force, err_info *err)
{
    int r = check_normal(n, err);
    if (r < 0 || cluster_has_left(n)) /* a crash interrupted it after it left the ring */
        return r;
    return membership_check_leaving(n->cluster->membership, force, err);
}

static void log_view_builds(node *n)
{
    view_progress p;
    uint64_t failures;
    const err_info *why = builder_failure(n->coordinator, &failures);
    coordinator_get_view_progress(n->coordinator, &p);
    if (failures)
        log_warn(n->home->log,
                 "LEAVING: waiting for the build of a materialized view, which fails: %s",
                 why->text);
    else if (*p.keyspace)
        log_info(n->home->log,
                 "LEAVING: waiting for the build of materialized view %s.%s: %llu of %llu bytes",
                 p.keyspace, p.view, (unsigned long long)p.done, (unsigned long long)p.total);
    else
        log_info(n->home->log, "LEAVING: waiting for the build of a materialized view");
}

/* Waits until this node has built all views, or its state changes. No other node would build the
 * views from this node's rows, because the receivers may have ended their builds before those rows
 * arrive. */
static void co_fn await_view_builds(node *n)
{
    const node_state state = node_get_state(n);
    int64_t next_log_us = env_mono_us(n->home) + FIRST_LOG_US;
    uuid view;
    while (node_get_state(n) == state && build_queue_first(n->coordinator, &view) &&
           background_await(&n->cluster_tasks, NO_DEADLINE)) {
        if (env_mono_us(n->home) >= next_log_us) {
            log_view_builds(n);
            next_log_us += LOG_EVERY_US;
        }
    }
}

/* Leaves together with the other nodes that are leaving, or waits for its turn after them. A change
 * of another kind that is already running is an error. */
static int co_fn leave(node *n, bool force, err_info *err)
{
    membership *m = n->cluster->membership;
    const transition t = {.kind = TRANSITION_LEAVE, .old_host = n->host_id};
    const transition *running = membership_newest(m);
    const bool may_wait = !transition_is_active(running) || running->kind == TRANSITION_LEAVE ||
                          running->kind == TRANSITION_REPLICATION;
    int64_t next_log_us = env_mono_us(n->home) + FIRST_LOG_US;
    int r;
    node_enter(n, NODE_LEAVING);
    log_info(n->home->log, "LEAVING: the ring is changing");
    membership_set_intent(m, force ? INTENT_LEAVE_FORCED : INTENT_LEAVE);
    while ((r = membership_change(m, &t, err)) == ERR_EXISTS && may_wait &&
           node_get_state(n) == NODE_LEAVING) {
        if (env_mono_us(n->home) >= next_log_us) {
            log_info(n->home->log, "LEAVING: waiting: %s", err->text);
            next_log_us = env_mono_us(n->home) + LOG_EVERY_US;
        }
        background_sleep_us(&n->cluster_tasks,
                            RETRY_US + (int64_t)(env_random(n->home) % RETRY_US));
    }
    membership_set_intent(m, INTENT_NONE);
    if (r < 0)
        node_advance(n, NODE_LEAVING, NODE_NORMAL);
    cluster_retire_if_due(n);
    return r;
}

/* Builds the views that were created during the change, hands over batches and hints, and stops
 * serving. The other nodes have its data by now. */
static void co_fn finish_decommission(node *n)
{
    err_info err = {0};
    node_stop_listeners_quietly(n, PORTS_ALL); /* it may have left just before they opened */
    await_view_builds(n);
    hints_stop(coordinator_hints(n->coordinator)); /* a delivery can add to the batch log */
    if (batchlog_hand_over(n->coordinator, &err) < 0)
        log_warn(n->home->log, "Logged batches remain on this node, which has left the ring: %s",
                 err.text);
    if (hints_hand_over(coordinator_hints(n->coordinator), &err) < 0)
        log_warn(n->home->log, "Hints remain on this node, which has left the ring: %s", err.text);
    cluster_leave(n);
    cluster_stop_messaging(n);
    node_advance(n, NODE_LEFT, NODE_DECOMMISSIONED);
    log_info(n->home->log, "DECOMMISSIONED");
}

int co_fn leaving_decommission(node *n, bool force, err_info *err)
{
    if (node_get_state(n) == NODE_NORMAL) /* its replication factors decide whether it may leave */
        membership_yield_to_replication(n->cluster->membership,
                                        &(transition){.kind = TRANSITION_LEAVE});
    int r = check_leaving(n, force, err);
    if (r == 0 && !force && !cluster_has_left(n))
        r = recovery_check_leaving(n->coordinator, err);
    /* Also before the change, because a node that crashes after leaving does not start again. */
    if (r == 0 && !cluster_has_left(n))
        await_view_builds(n);
    if (r == 0 && !cluster_has_left(n))
        r = batchlog_hand_over(n->coordinator, err);
    if (r == 0 && !cluster_has_left(n))
        r = recovery_hand_over_losses(n->coordinator, err);
    if (r == 0)
        r = check_normal(n, err);
    if (r == 0)
        r = leave(n, force, err);
    if (r == 0)
        finish_decommission(n);
    return r;
}

/* ---- removenode ---- */

static int check_removed(const node *n, uuid host, err_info *err)
{
    const endpoint *e = ring_host(n->ring, &host);
    if (!e)
        return err_set(err, ERR_NOT_FOUND, "Host ID not found.");
    if (e == &n->ring->endpoints[n->ring->local])
        return err_set(err, ERR_INVALID, "Cannot remove self");
    if (e->alive)
        return err_set(err, ERR_INVALID,
                       "Node /%s is alive and owns this ID. Use decommission command to remove it "
                       "from the ring",
                       e->address);
    return 0;
}

int co_fn leaving_remove(node *n, const char *host_id, err_info *err)
{
    transition t = {.kind = TRANSITION_REMOVE};
    if (uuid_parse(bytes_str(host_id), &t.old_host) < 0)
        return err_set(err, ERR_INVALID, "Invalid UUID string: %s", host_id);
    int r = check_visible(n, err);
    if (r == 0)
        r = check_removed(n, t.old_host, err);
    if (r == 0)
        r = membership_change(n->cluster->membership, &t, err);
    if (r == 0)
        membership_await_roles(n->cluster->membership);
    return r;
}

int co_fn leaving_force_removal(node *n, err_info *err)
{
    int r = check_visible(n, err);
    return r < 0 ? r : membership_force(n->cluster->membership, err);
}

const char *leaving_removal_status(node *n, arena *a)
{
    const transition *t = membership_newest(n->cluster->membership);
    if (!transition_is_active(t) || t->kind != TRANSITION_REMOVE)
        return "RemovalStatus: No token removals in process.";
    ring *r = gossiper_ring(n->gossiper);
    const endpoint *e = ring_host(r, &t->old_host);
    const char *progress = membership_progress(n->cluster->membership);
    const char *text =
        arena_printf(a, "RemovalStatus: Removing token (/%s). %s", e ? e->address : "?",
                     *progress ? progress : "Another node coordinates it.");
    ring_unref(r);
    return text;
}

/* ---- assassinate ---- */

int co_fn leaving_assassinate(node *n, const char *address, err_info *err)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), address);
    if (check_visible(n, err) < 0)
        return ERR_INVALID;
    if (!m || m == gossip_self(gossiper_state(n->gossiper)))
        return err_set(err, ERR_NOT_FOUND, "No other node /%s is known", address);
    if (m->alive)
        return err_set(err, ERR_INVALID,
                       "Endpoint still alive: /%s heartbeat changed while trying to assassinate it",
                       address);
    log_warn(n->home->log, "Assassinating /%s via gossip", address);
    membership_log_lost_rows(n->cluster->membership, &m->host);
    gossiper_set_status(n->gossiper, member_host(m), "LEFT");
    return 0;
}

/* ---- move ---- */

static int check_token(const node *n, transition *t, bytes token, arena *a, err_info *err)
{
    const ring *r = n->ring;
    const endpoint *self = &r->endpoints[r->local];
    if (self->n_tokens != 1)
        return err_set(err, ERR_INVALID,
                       "This node has more than one token and cannot be moved thusly.");
    if (token.n > TRANSITION_TOKEN_MAX || self->tokens[0].n > TRANSITION_TOKEN_MAX)
        return err_set(err, ERR_TOO_LARGE, "Cannot move to a token of more than %d bytes",
                       TRANSITION_TOKEN_MAX);
    for (unsigned i = 0; i < r->n_tokens; i++)
        if (bytes_eq(r->tokens[i].token, token))
            return err_set(err, ERR_INVALID, "target token %s is already owned by another node.",
                           token_to_text(r->partitioner, token, a));
    t->from = transition_token_of(self->tokens[0]);
    t->to = transition_token_of(token);
    return 0;
}

int co_fn leaving_move(node *n, const char *text, err_info *err)
{
    transition t = {.kind = TRANSITION_MOVE, .new_host = n->host_id, .old_host = n->host_id};
    arena a;
    bytes token;
    int r = check_normal(n, err);
    arena_init(&a, 256);
    if (r == 0)
        r = token_from_text(n->info.partitioner, bytes_str(text), &a, &token, err);
    if (r == 0)
        r = check_token(n, &t, token, &a, err);
    if (r == 0) {
        node_enter(n, NODE_MOVING);
        log_info(n->home->log, "MOVING: the ring is changing");
        r = membership_change(n->cluster->membership, &t, err);
        node_advance(n, NODE_MOVING, NODE_NORMAL);
        cluster_retire_if_due(n);
    }
    arena_done(&a);
    return r;
}
