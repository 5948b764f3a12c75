/* Background work on the records of other nodes: learning them from gossip, and taking over where
 * no leader is left to act. */
#include "base/must.h"
#include "runtime/rare_path.h"
#include "server/membership/membership_internal.h"

enum { LOST_LEADER_POLL_US = 500000 };

/* ---- changes that have lost their leader ---- */

/* The delay is random, so that several nodes do not take over at the same time. */
static int64_t grace_us(const membership *m)
{
    const node *n = m->node;
    return uuid_eq(m->acceptor.known.leader, n->host_id)
               ? 0
               : n->config->ring_delay_ms * 1000 + (int64_t)(env_random(n->home) % 10000000);
}

/* A leader may die after the last step, and before it has announced which node has left. */
static bool lacks_statuses(const membership *m)
{
    const transition *t = &m->acceptor.known;
    return t->step == STEP_DONE &&
           (t->kind == TRANSITION_LEAVE || transition_removes_dead_node(t)) &&
           !statuses_match(m, t);
}

/* See replication_changes.c. */
static bool is_resumed_by_others(const transition *t)
{
    return t->kind == TRANSITION_REPLICATION && t->step == STEP_STREAMING;
}

static void co_fn watch_leader(void *arg)
{
    membership *m = arg;
    env *home = m->node->home;
    int64_t lost_us = env_mono_us(home), grace = grace_us(m);
    while ((transition_is_active(&m->acceptor.known) || lacks_statuses(m)) &&
           background_sleep_us(&m->node->cluster_tasks, LOST_LEADER_POLL_US)) {
        err_info err = {0};
        if (lacks_statuses(m))
            statuses_settle(m, &m->acceptor.known);
        if (m->leading || !transition_is_active(&m->acceptor.known) ||
            is_resumed_by_others(&m->acceptor.known) || membership_has_live_leader(m)) {
            lost_us = env_mono_us(home);
            grace = grace_us(m);
        } else if (env_mono_us(home) - lost_us >= grace) {
            REACHED("a node takes over a ring change that has lost its leader");
            log_warn(home->log, "The coordinator of a topology change is gone; ending the change");
            m->leading = true;
            acks_inherit_absent(m);
            if (membership_end_change(m, &err) < 0)
                log_warn(home->log, "Cannot end the topology change yet: %s", err.text);
            membership_end_leading(m);
        }
    }
    must(m->watching);
    m->watching = false;
}

/* ---- records from gossip ---- */

/* Repeats while the node lacks what it needs first, such as the schema. */
static void co_fn learn(void *arg)
{
    membership *m = arg;
    err_info err = {0};
    int code;
    do {
        ring *r = gossiper_ring(m->node->gossiper);
        code = agreement_learn(m, &r->change, &err);
        ring_unref(r);
    } while (code == ERR_BOOTSTRAPPING && background_await(&m->node->cluster_tasks, NO_DEADLINE));
    if (code < 0 && code != ERR_BOOTSTRAPPING)
        log_warn(m->node->home->log, "Failed to save the topology change: %s", err.text);
    must(m->learning);
    m->learning = false;
}

void membership_see_ring(membership *m, const ring *r)
{
    if (membership_is_stopping(m))
        return;
    if (r->change.epoch > m->acceptor.known.epoch && !m->learning) {
        m->learning = true;
        background_spawn(&m->node->cluster_tasks, learn, m);
    }
    if (!m->watching && (transition_is_active(&r->change) || lacks_statuses(m))) {
        m->watching = true;
        background_spawn(&m->node->cluster_tasks, watch_leader, m);
    }
}
