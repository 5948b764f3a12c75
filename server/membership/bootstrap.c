#include "server/membership/bootstrap.h"

#include <stdio.h>

#include "coordinator/holdings/holdings.h"
#include "coordinator/recovery/heal.h"
#include "coordinator/stream/stream.h"
#include "server/core/state.h"
#include "server/membership/cluster.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/founding.h"
#include "server/membership/initial_tokens.h"
#include "server/membership/membership.h"
#include "server/membership/safeguards.h"
#include "server/membership/schema_sync.h"

enum {
    RETRY_US = 200000,
    LOG_EVERY_US = 30000000,
};

static bool has_other_member(const gossip *g)
{
    for (size_t i = 0; i < gossip_size(g); i++)
        if (gossip_member(g, i) != gossip_self(g) && gossip_member(g, i)->has_tokens)
            return true;
    return false;
}

static bool replaces(const node *n)
{
    static const uuid no_host;
    return !uuid_eq(n->cluster->replaces, no_host);
}

bool bootstrap_is_seed(const node *n)
{
    if (!founding_is_allowed(n) || n->cluster->replaces_by_name)
        return false;
    if (!n->gossiper)
        return n->config->is_seed;
    const gossip *g = gossiper_state(n->gossiper);
    if (has_other_member(g) && gossip_has_history(g))
        return false;
    seed_role role = seeds_role(gossiper_seeds(n->gossiper), n->config->broadcast_address);
    return n->config->is_seed || role.named || (role.pooled && !has_other_member(g));
}

bool bootstrap_is_founder(const node *n)
{
    const seeds *all = gossiper_seeds(n->gossiper);
    return bootstrap_is_seed(n) && seeds_role(all, n->config->broadcast_address).first;
}

endpoint_status bootstrap_status(const node *n)
{
    const bool streams = replaces(n) || (n->config->auto_bootstrap && !bootstrap_is_seed(n));
    return streams && !cluster_is_member(n) ? ENDPOINT_JOINING : ENDPOINT_NORMAL;
}

/* ---- a node that joined without streaming ---- */

static bool has_tables(const schema *s)
{
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (!keyspace_is_system(s->keyspaces[i]->name) && !s->keyspaces[i]->virtual_)
            return true;
    return false;
}

/* Whether the other members may have rows or roles that this node must stream. A new node's schema
 * differs from that of a ring that has tables, unless the node has already pulled them as a
 * coordinator. Roles do not show in the schema, so they are assumed if logins are required and the
 * ring has a history (gossip.h). */
static bool others_may_have_rows(const node *n, const schema *own)
{
    const gossip *g = gossiper_state(n->gossiper);
    const bool may_have_roles = node_requires_login(n) && gossip_has_history(g);
    char version[UUID_TEXT];
    uuid_format(own->version, version);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (m != gossip_self(g) && m->has_tokens &&
            (may_have_roles || has_tables(own) ||
             !bytes_eq_str(member_value(m, STATE_SCHEMA), version)))
            return true;
    }
    return false;
}

/* Tells the peers why this node has incomplete ranges. UNSTREAMED is "false" after a rebuild. */
static void gossip_causes(const node *n)
{
    const bool is_unstreamed = n->coordinator->holdings->causes & CAUSE_UNSTREAMED;
    arena a;
    arena_init(&a, 256);
    if (is_unstreamed || member_value(gossip_self(gossiper_state(n->gossiper)), STATE_UNSTREAMED).n)
        gossiper_set(n->gossiper, STATE_UNSTREAMED, bytes_str(is_unstreamed ? "true" : "false"));
    const bool is_unrepaired = n->coordinator->holdings->causes & CAUSES_LACKING;
    if (is_unrepaired || member_value(gossip_self(gossiper_state(n->gossiper)), STATE_UNREPAIRED).n)
        gossiper_set(n->gossiper, STATE_UNREPAIRED, bytes_str(is_unrepaired ? "true" : ""));
    gossiper_set(n->gossiper, STATE_OWED, bytes_str(holdings_causes_text(n->coordinator, &a)));
    arena_done(&a);
}

int co_fn bootstrap_skip(node *n, err_info *err)
{
    schema *s = coordinator_schema(n->coordinator, n->home);
    bool lacks_rows = others_may_have_rows(n, s);
    schema_unref(s);
    if (lacks_rows)
        holdings_lack_all(n->coordinator, CAUSE_UNSTREAMED, KEY_RANGES_ALL);
    gossip_causes(n);
    int r = holdings_save(n->coordinator, err);
    return r < 0 ? r : cluster_set_standing(n, STANDING_MEMBER, err);
}

/* Gossip may be publishing a ring, and must not publish the next one meanwhile. */
static void co_fn gossip_causes_later(void *arg)
{
    const node *n = arg;
    env_yield(n->home);
    gossip_causes(n);
}

static void announce_causes(void *arg)
{
    node *n = arg;
    if (!background_is_stopping(&n->cluster_tasks))
        background_spawn(&n->cluster_tasks, gossip_causes_later, n);
}

int co_fn bootstrap_load(node *n, err_info *err)
{
    int r = cluster_announce_stored(n, "replaced", STATE_REPLACED, err);
    holdings_announce_with(n->coordinator, announce_causes, n);
    gossip_causes(n);
    bool has_peers = gossip_size(gossiper_state(n->gossiper)) > 1;
    return r < 0 ? r : heal_check_start(n->coordinator, has_peers, err);
}

/* ---- a replacement at the same address ---- */

/* It takes no ring change, so the peers learn from gossip that this node's rows were lost. */
static void gossip_replacing(const node *n)
{
    char text[32];
    snprintf(text, sizeof text, "%d,streaming", n->generation);
    gossiper_set(n->gossiper, STATE_REPLACED, bytes_str(text));
}

static int co_fn end_replacement(node *n, err_info *err)
{
    char text[32];
    snprintf(text, sizeof text, "%d", n->generation);
    int r = state_put(n, "replaced", bytes_str(text), err);
    if (r == 0)
        r = state_put(n, "restores", BYTES_EMPTY, err);
    if (r == 0)
        gossiper_set(n->gossiper, STATE_REPLACED, bytes_str(text));
    return r;
}

/* ---- deciding whether to stream ---- */

/* Whether the ring has a member, and all nodes have this node's schema, which has no user
 * tables. */
static bool ring_is_empty(node *n)
{
    const gossip *g = gossiper_state(n->gossiper);
    char ours[UUID_TEXT];
    unsigned others = 0;
    schema *s = coordinator_schema(n->coordinator, n->home);
    uuid_format(s->version, ours);
    /* An interrupted start may have left tables. Roles are rows that the schema does not reveal. */
    bool empty = !has_tables(s) && !node_requires_login(n);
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

/* The ring already lists this host, so peers must not use it as a replica until it has its rows. */
static bool hide_if_replacing_own_address(node *n)
{
    if (n->cluster->same_address_replace) {
        gossiper_hide(n->gossiper, true);
        gossip_replacing(n);
        gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    }
    return n->cluster->same_address_replace;
}

bool bootstrap_is_needed(node *n)
{
    if (hide_if_replacing_own_address(n))
        return true;
    bool empty = ring_is_empty(n) && !replaces(n);
    if (!cluster_is_member(n) && !empty && bootstrap_status(n) == ENDPOINT_NORMAL)
        log_info(n->home->log,
                 "This node will not auto bootstrap because %s; it has no data for its ranges yet",
                 bootstrap_is_seed(n) ? "it is configured to be a seed node"
                                      : "auto_bootstrap is false");
    bool needed = bootstrap_status(n) != ENDPOINT_NORMAL && !empty;
    /* The node chose its first status before it knew the ring. */
    if (member_is(gossip_self(gossiper_state(n->gossiper)), needed ? "NORMAL" : "BOOT"))
        gossiper_set_status(n->gossiper, n->host_id, needed ? "BOOT" : "NORMAL");
    return needed;
}

/* ---- joining ---- */

static bool has_live_member(node *n)
{
    const ring *r = n->ring;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (cluster_is_live_peer(r, i))
            return true;
    return false;
}

/* Waits until all live nodes gossip this node's schema version, and a member has confirmed it. A
 * node that lacks the schema would find nothing to stream, and join without its data. */
static void co_fn wait_for_schema(node *n)
{
    schema_sync *s = n->cluster->schema_sync;
    while (node_is_in_cluster(n) && !(schema_sync_agrees(s) && schema_sync_fetch(s)))
        background_await(&n->cluster_tasks, NO_DEADLINE);
}

static int co_fn join_without_streaming(node *n, err_info *err)
{
    int r = cluster_set_standing(n, STANDING_MEMBER, err);
    if (r < 0)
        return r;
    gossiper_set_status(n->gossiper, n->host_id, "NORMAL");
    return 0;
}

/* The node's own name in the seed list may resolve only after another seed has answered. */
static bool is_first_seed(const node *n)
{
    return !replaces(n) && !n->cluster->same_address_replace && bootstrap_is_founder(n) &&
           !has_other_member(gossiper_state(n->gossiper));
}

/* Waits until a member is up, because a seed that was itself starting may not have known any. If
 * all nodes are empty and none may found a cluster, only the operator can end the wait, so the
 * warning says how. */
static void co_fn wait_for_others(node *n)
{
    int64_t next_log_us = env_mono_us(n->home) + n->config->ring_delay_ms * 1000 / 3;
    while (node_is_in_cluster(n) && !is_first_seed(n) && !has_live_member(n)) {
        if (env_mono_us(n->home) >= next_log_us) {
            log_warn(n->home->log, "JOINING: no member has answered. Start one%s",
                     n->config->may_found_cluster
                         ? ""
                         : ", or restart the seeds with may_found_cluster: true for a new cluster");
            next_log_us = env_mono_us(n->home) + LOG_EVERY_US;
        }
        background_await(&n->cluster_tasks, next_log_us);
    }
}

static int co_fn try_topology_change(node *n, err_info *err)
{
    membership *m = n->cluster->membership;
    int r = initial_tokens_follow_name(n, err);
    if (r < 0)
        return r;
    const transition t = {.kind = replaces(n) ? TRANSITION_REPLACE : TRANSITION_JOIN,
                          .new_host = n->host_id,
                          .old_host = n->cluster->replaces};
    membership_set_intent(m, replaces(n) ? INTENT_NONE : INTENT_JOIN);
    r = replaces(n) ? 0 : safeguards_check_tokens(n->cluster->safeguards, err);
    return r < 0 ? r : membership_change(m, &t, err);
}

/* Retries while another change is in progress, or too few nodes are up for the ring to change. */
static int co_fn retry_topology_change(node *n, err_info *err)
{
    int64_t next_log_us = env_mono_us(n->home);
    for (;;) {
        int r = try_topology_change(n, err);
        bool waits = r == ERR_EXISTS || r == ERR_UNAVAILABLE || r == ERR_CANCELLED;
        if (!waits || !node_is_in_cluster(n))
            return r;
        if (r == ERR_UNAVAILABLE)
            membership_note_wait(n->cluster->membership, err);
        if (env_mono_us(n->home) >= next_log_us) {
            log_info(n->home->log, "JOINING: waiting: %s", err->text);
            next_log_us = env_mono_us(n->home) + LOG_EVERY_US;
        }
        background_sleep_us(&n->cluster_tasks,
                            RETRY_US + (int64_t)(env_random(n->home) % RETRY_US));
    }
}

static int co_fn run_topology_change(node *n, err_info *err)
{
    int r = retry_topology_change(n, err);
    membership_set_intent(n->cluster->membership, INTENT_NONE);
    return r;
}

/* ---- the streaming checkpoint, for resuming after a restart ---- */

static int co_fn save_stream_checkpoint(void *arg, bytes checkpoint, err_info *err)
{
    return state_put(arg, "taken", checkpoint, err);
}

static void co_fn load_stream_checkpoint(node *n)
{
    err_info err = {0};
    bytes checkpoint;
    arena a;
    arena_init(&a, 4096);
    int r = state_get(n, "taken", &a, &checkpoint, &err);
    if (r == 0 && checkpoint.n)
        r = streams_load_checkpoint(n->coordinator, checkpoint, &err);
    if (r < 0)
        log_warn(n->home->log, "This node streams all of its ranges again: %s", err.text);
    streams_set_checkpointer(n->coordinator, &(stream_checkpointer){save_stream_checkpoint, n});
    arena_done(&a);
}

/* ---- the bootstrap ---- */

int co_fn bootstrap_run(node *n, err_info *err)
{
    log_info(n->home->log, "JOINING: waiting for ring information");
    wait_for_others(n);
    if (!node_is_in_cluster(n))
        return err_set(err, ERR_CANCELLED, "This node was stopped before it had joined the ring");
    if (is_first_seed(n) || (ring_is_empty(n) && !replaces(n) && !n->cluster->same_address_replace))
        return join_without_streaming(n, err);
    wait_for_schema(n);
    int r = initial_tokens_confirm(n, err);
    if (r < 0)
        return r;
    load_stream_checkpoint(n);
    log_info(n->home->log, "JOINING: Starting to bootstrap...");
    if (n->cluster->same_address_replace)
        membership_log_lost_rows(n->cluster->membership, &n->host_id);
    r = n->cluster->same_address_replace ? stream_lost_ranges(n->coordinator, err)
                                         : run_topology_change(n, err);
    if (!node_is_in_cluster(n))
        return err_set(err, ERR_CANCELLED, "This node was stopped before it had joined the ring");
    if (r == 0 && n->cluster->same_address_replace)
        r = join_without_streaming(n, err);
    if (r == 0 && n->cluster->same_address_replace)
        r = end_replacement(n, err);
    if (r < 0)
        return r;
    gossiper_hide(n->gossiper, false);
    holdings_withhold(n->coordinator, WITHHOLD_REPLACING, false);
    streams_set_checkpointer(n->coordinator, &(stream_checkpointer){0});
    state_put(n, "taken", BYTES_EMPTY, &(err_info){0});
    log_info(n->home->log, "Bootstrap completed!");
    if (!replaces(n) && !n->cluster->same_address_replace)
        log_info(n->home->log, "You can now run nodetool cleanup on the former owners of this "
                               "node's ranges; with auto_cleanup they do that by themselves");
    return 0;
}
