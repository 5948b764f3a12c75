#include "server/membership/bootstrap.h"

#include "coordinator/stream/stream.h"
#include "server/cluster.h"
#include "server/membership/membership.h"
#include "server/membership/place.h"
#include "server/membership/safeguards.h"
#include "server/state.h"

enum {
    ASK_AGAIN_US = 200000,
    SAY_EVERY_US = 30000000,
};

endpoint_status bootstrap_status(const node *n)
{
    const config *c = n->config;
    return n->known || c->is_seed || !c->auto_bootstrap ? ENDPOINT_NORMAL : ENDPOINT_JOINING;
}

/* ---- is there anything to take over? ---- */

static bool has_tables(const schema *s)
{
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (!keyspace_is_system(s->keyspaces[i]->name) && !s->keyspaces[i]->virtual_)
            return true;
    return false;
}

/* Somebody is in the ring, and all have the schema of this node, in which there is nothing yet. */
static bool ring_is_empty(node *n)
{
    const gossip *g = gossiper_state(n->gossiper);
    char ours[UUID_TEXT];
    unsigned others = 0;
    schema *s = coordinator_schema(n->coordinator, n->home);
    uuid_format(s->version, ours);
    /* Some, from a start that did not get far; and roles are rows that no schema tells of. */
    bool empty = !has_tables(s) && !node_asks_login(n);
    schema_unref(s);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (m == gossip_self(g))
            continue;
        others += member_is(m, "NORMAL");
        empty &= bytes_eq_str(member_value(m, STATE_SCHEMA), ours);
    }
    return empty && others;
}

static bool replaces(const node *n)
{
    static const uuid nobody;
    return !uuid_eq(n->replaces, nobody);
}

/* The ring has it already: the others must not count on it before it has its rows. */
static bool restores(node *n)
{
    if (n->restores) {
        gossiper_hide(n->gossiper, true);
        gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    }
    return n->restores;
}

bool bootstrap_is_needed(node *n)
{
    if (restores(n))
        return true;
    const config *c = n->config;
    bool empty = ring_is_empty(n) && !replaces(n);
    if (!n->known && !empty && bootstrap_status(n) == ENDPOINT_NORMAL)
        log_info(n->home->log,
                 "This node will not auto bootstrap because %s: it has no data yet of its ranges",
                 c->is_seed ? "it is configured to be a seed node" : "auto_bootstrap is false");
    if (bootstrap_status(n) == ENDPOINT_NORMAL)
        return false;
    if (empty)
        gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    return !empty;
}

/* ---- joining ---- */

static bool is_stopping(const node *n)
{
    return !n->watching;
}

static void co_fn wait_for_schema(node *n)
{
    while (!is_stopping(n) && !cluster_agrees_on_schema(n))
        env_sleep_us(n->home, ASK_AGAIN_US);
}

static int co_fn enter_at_once(node *n, err_info *err)
{
    int r = state_put(n, "joined", BYTES_LIT("1"), err);
    if (r < 0)
        return r;
    n->known = true;
    gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    return 0;
}

/* A seed that was starting itself may not have known anybody. */
static void co_fn wait_for_others(node *n)
{
    unsigned others = 0;
    while (!is_stopping(n) && !others) {
        ring *r = gossiper_ring(n->gossiper);
        for (unsigned i = 0; i < r->n_endpoints; i++)
            others += i != r->local && r->endpoints[i].alive &&
                      r->endpoints[i].status != ENDPOINT_JOINING;
        ring_unref(r);
        if (!others)
            env_sleep_us(n->home, ASK_AGAIN_US);
    }
}

/* Others may go first, or too few be up for the ring to change. */
static int co_fn take_turn(node *n, err_info *err)
{
    const transition t = {.kind = replaces(n) ? TRANSITION_REPLACE : TRANSITION_JOIN,
                          .come = n->host_id,
                          .gone = n->replaces};
    int64_t say_us = env_mono_us(n->home);
    for (;;) {
        int r = safeguards_check_tokens(n->safeguards, err);
        if (r == 0)
            r = membership_change(n->membership, &t, err);
        bool waits = r == ERR_EXISTS || r == ERR_UNAVAILABLE || r == ERR_CANCELLED;
        if (!waits || is_stopping(n))
            return r;
        if (env_mono_us(n->home) >= say_us) {
            log_info(n->home->log, "JOINING: waiting: %s", err->text);
            say_us = env_mono_us(n->home) + SAY_EVERY_US;
        }
        env_sleep_us(n->home, ASK_AGAIN_US + (int64_t)(env_random(n->home) % ASK_AGAIN_US));
    }
}

/* ---- what has come, for the next life ---- */

static int co_fn keep_taken(void *arg, bytes taken, err_info *err)
{
    return state_put(arg, "taken", taken, err);
}

static void co_fn recall_taken(node *n)
{
    err_info err = {0};
    bytes taken;
    arena a;
    arena_init(&a, 4096);
    int r = state_get(n, "taken", &a, &taken, &err);
    if (r == 0 && taken.n)
        r = coordinator_recall_taken(n->coordinator, taken, &err);
    if (r < 0)
        log_warn(n->home->log, "This node takes everything over again: %s", err.text);
    coordinator_keep_taken(n->coordinator, &(taken_keeper){keep_taken, n});
    arena_done(&a);
}

/* ---- the whole ---- */

int co_fn bootstrap_run(node *n, err_info *err)
{
    log_info(n->home->log, "JOINING: waiting for ring information");
    wait_for_others(n);
    if (ring_is_empty(n) && !replaces(n) && !n->restores)
        return enter_at_once(n, err);
    wait_for_schema(n);
    int r = place_confirm(n, err);
    if (r < 0)
        return r;
    recall_taken(n);
    log_info(n->home->log, "JOINING: Starting to bootstrap...");
    r = n->restores ? coordinator_restore(n->coordinator, err) : take_turn(n, err);
    if (r == ERR_NOT_SUPPORTED && !replaces(n)) {
        log_warn(
            n->home->log,
            "This node joins without the data of its ranges, for somebody is of a release that "
            "cannot give them: %s, then run nodetool rebuild here",
            err->text);
        return enter_at_once(n, err);
    }
    if (is_stopping(n))
        return err_set(err, ERR_CANCELLED, "This node was stopped before it had joined the ring");
    if (r == 0 && n->restores)
        r = enter_at_once(n, err);
    if (r == 0 && n->restores)
        r = state_put(n, "restores", BYTES_EMPTY, err);
    if (r < 0)
        return r;
    gossiper_hide(n->gossiper, false);
    coordinator_withhold(n->coordinator, false);
    coordinator_keep_taken(n->coordinator, &(taken_keeper){0});
    state_put(n, "taken", BYTES_EMPTY, &(err_info){0});
    log_info(n->home->log, "Bootstrap completed!");
    if (!replaces(n) && !n->restores)
        log_info(n->home->log, "The former owners of this node's ranges may run nodetool cleanup");
    return 0;
}
