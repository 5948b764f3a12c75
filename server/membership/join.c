#include "server/membership/join.h"

#include "base/must.h"
#include "coordinator/holdings/holdings.h"
#include "server/core/state.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/founding.h"
#include "server/membership/initial_tokens.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"
#include "server/membership/old_peers.h"
#include "server/membership/peer_list.h"
#include "server/membership/safeguards.h"
#include "server/membership/schema_sync.h"
#include "server/membership/secret/secret.h"
#include "server/membership/topology_file.h"
#include "storage/storage.h"

enum {
    MEMBER_WAITS_US = 2000000, /* for a seed, before a member starts with its saved peers */
    PEERS_WAIT_US = 1500000,   /* for known peers to come up, so that first requests find them */
    SCHEMA_WAIT_US = 2000000,  /* for the changes that a member has missed */
    NAME_WAITS_DELAYS = 4,     /* times ring_delay, for the name of a seed to resolve */
    LOG_EVERY_US = 30000000,
};

static int cancelled(err_info *err)
{
    return err_set(err, ERR_CANCELLED, "This node is stopping");
}

void join_set_waiting(node *n, bool is_waiting)
{
    n->cluster->join_waits = is_waiting;
    env_signal_change(n->home);
}

int co_fn join_wait_for(node *n, bool (*holds)(node *n), int64_t deadline, err_info *err)
{
    join_set_waiting(n, true);
    while (node_is_in_cluster(n) && !holds(n) && background_await(&n->cluster_tasks, deadline))
        ;
    join_set_waiting(n, false);
    return node_is_in_cluster(n) ? 0 : cancelled(err);
}

bool join_is_waiting(const node *n)
{
    return n->cluster->join_waits;
}

/* ---- the seeds ---- */

/* A node that was in the ring before may start alone: its seeds may come later. A new one must not
 * found a second cluster, so only the first seed may, and after a wait if a name does not resolve.
 */
static bool may_start_alone(const node *n, int seed_error, int64_t waited_us)
{
    if (cluster_is_member(n))
        return true;
    return bootstrap_is_founder(n) &&
           (seed_error == ERR_TIMEOUT ||
            (seed_error == ERR_NOT_FOUND && waited_us >= n->config->ring_delay_ms * 1000));
}

/* Such a node would join a new ring at once, so another empty seed's answer is not enough. */
static bool is_later_seed(const node *n)
{
    return !cluster_is_member(n) && seeds_looked_up(gossiper_seeds(n->gossiper)) &&
           bootstrap_is_seed(n) && !bootstrap_is_founder(n);
}

static void log_waiting_seed(const node *n)
{
    arena a;
    arena_init(&a, 256);
    log_warn(n->home->log,
             "Waiting for a member of the cluster: this node has no data, and only the first of "
             "the seeds (%s) starts a new cluster. Start a member, or the first seed",
             seeds_text(gossiper_seeds(n->gossiper), &a));
    arena_done(&a);
}

/* A bootstrap can wait for a member later. A node that does not bootstrap would found a second
 * ring, and one with a name must first know whether a member has that. */
static bool needs_members_now(const node *n)
{
    return !cluster_is_member(n) && !bootstrap_is_seed(n) &&
           (!n->config->auto_bootstrap || n->config->node_name);
}

/* Whether this node is a seed may become known only when a name resolves. */
static int co_fn wait_for_seeds(node *n, err_info *err)
{
    const int64_t delay_us = n->config->ring_delay_ms * 1000, began_us = env_mono_us(n->home);
    const int64_t step_us =
        delay_us < MEMBER_WAITS_US && !cluster_is_member(n) && !n->config->is_seed
            ? delay_us
            : MEMBER_WAITS_US;
    for (int64_t resolved_us = began_us, next_log_us = began_us;;) {
        const bool was_later_seed = is_later_seed(n);
        gossiper_need_member(n->gossiper, was_later_seed || needs_members_now(n));
        int r = gossiper_shadow(n->gossiper, env_mono_us(n->home) + step_us, err);
        int64_t now_us = env_mono_us(n->home);
        if (r == ERR_TIMEOUT && is_later_seed(n) && now_us >= next_log_us) {
            log_waiting_seed(n);
            next_log_us = now_us + LOG_EVERY_US;
        }
        if (is_later_seed(n) && (r == ERR_TIMEOUT || (r == 0 && !was_later_seed)))
            continue;
        if (r != ERR_TIMEOUT && r != ERR_NOT_FOUND && r != ERR_REFUSED)
            return r;
        if (may_start_alone(n, r, now_us - began_us)) {
            log_info(n->home->log, "%s; starting %s", err->text,
                     cluster_is_member(n) ? "with the saved peer list" : "a new cluster");
            return 0;
        }
        if (r == ERR_NOT_FOUND)
            resolved_us = now_us;
        if (r == ERR_REFUSED || now_us - resolved_us >= delay_us ||
            now_us - began_us >= NAME_WAITS_DELAYS * delay_us)
            return r;
    }
}

static bool has_other_seeds(const node *n)
{
    char *const *addresses;
    return gossip_seeds(gossiper_state(n->gossiper), &addresses) > 0;
}

/* Learns the members from the seeds, and refuses a start that would harm their ring. */
static int co_fn ask_seeds(node *n, err_info *err)
{
    int r = wait_for_seeds(n, err);
    const int noted = founding_note_members(n, err);
    if (noted < 0)
        return noted;
    if (r == 0 && !founding_is_allowed(n) && !cluster_is_member(n) && !has_other_seeds(n))
        return err_set(err, ERR_CONFIG,
                       "This node has no data, and is its own only seed. Add a member of its "
                       "cluster to the seeds, or set may_found_cluster: true to start a new one");
    if (r == ERR_TIMEOUT && n->config->is_seed && !n->config->may_found_cluster) {
        const err_info why = *err;
        return err_set(err, r, "%s. To start a new cluster, set may_found_cluster: true", why.text);
    }
    if (r == ERR_EXISTS && initial_tokens_replaces_own_address(n)) {
        r = initial_tokens_adopt_host(n, err);
        if (r == 0)
            r = wait_for_seeds(n, err);
    }
    n->generation = gossip_self(gossiper_state(n->gossiper))->generation;
    return r == ERR_EXISTS ? safeguards_refuse_address(n->cluster->safeguards, err) : r;
}

void co_fn join_stop_asking_seeds(node *n)
{
    if (n->gossiper && !node_is_in_cluster(n))
        gossiper_stop(n->gossiper);
}

/* ---- the start ---- */

static bool all_are_alive(node *n)
{
    ring *r = coordinator_ring(n->coordinator, n->home);
    bool all_alive = true;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        all_alive &= r->endpoints[i].alive;
    ring_unref(r);
    return all_alive;
}

/* Waits up to PEERS_WAIT_US until all known nodes are up. */
static void co_fn wait_for_peers(node *n)
{
    int64_t until = env_mono_us(n->home) + PEERS_WAIT_US;
    env_yield(n->home);
    while (!all_are_alive(n) && background_await(&n->cluster_tasks, until))
        ;
}

/* Makes this node known to the other nodes. */
static int announce(node *n, err_info *err)
{
    if (!node_advance(n, NODE_STARTING, NODE_ANNOUNCED))
        return cancelled(err);
    schema_sync_start(n->cluster->schema_sync);
    holdings_start(n->coordinator, safeguards_last_run_us(n->cluster->safeguards));
    gossiper_start(n->gossiper);
    topology_file_watch(n);
    safeguards_start(n->cluster->safeguards);
    membership_start(n->cluster->membership);
    return 0;
}

static bool has_schema(node *n)
{
    return schema_sync_agrees(n->cluster->schema_sync);
}

static bool is_up_to_date(node *n)
{
    return has_schema(n) &&
           membership_newest(n->cluster->membership)->epoch >= n->ring->change.epoch;
}

/* For a node that serves without a bootstrap. It waits, for at most ring_delay, until it has the
 * schema and the newest topology change. */
static int co_fn announce_and_catch_up(node *n, err_info *err)
{
    int64_t until = env_mono_us(n->home) + n->config->ring_delay_ms * 1000;
    int r = announce(n, err);
    if (r < 0)
        return r;
    wait_for_peers(n);
    return join_wait_for(n, is_up_to_date, until, err);
}

/* Whether the node must bootstrap. If not, this records that it is a member. */
static int co_fn decide_bootstrap(node *n, bool *ret_needed, err_info *err)
{
    *ret_needed = bootstrap_is_needed(n);
    return !*ret_needed && !cluster_is_member(n) ? bootstrap_skip(n, err) : 0;
}

static int co_fn start_as_member(node *n, err_info *err)
{
    bool bootstraps, is_new = !cluster_is_member(n);
    int r = decide_bootstrap(n, &bootstraps, err);
    const bool may_lack_schema = is_new || n->coordinator->holdings->causes & CAUSE_LOST_WRITES;
    if (r == 0)
        r = may_lack_schema && !bootstraps ? announce_and_catch_up(n, err) : announce(n, err);
    if (r < 0 || !bootstraps)
        return r;
    node_enter(n, NODE_JOINING);
    join_set_waiting(n, true);
    r = bootstrap_run(n, err);
    join_set_waiting(n, false);
    return r < 0 || node_is_in_cluster(n) ? r : cancelled(err);
}

/* Keeps the other nodes from using this one as a replica. A member keeps its tokens and appears
 * down; any other node stays out of their ring. */
static void stay_out_of_ring(node *n)
{
    if (cluster_is_member(n))
        gossiper_hide(n->gossiper, true);
    else
        gossiper_set(n->gossiper, STATE_STATUS, BYTES_LIT(STATUS_COORDINATOR));
}

int co_fn join_prepare(node *n, err_info *err)
{
    must_be(n, NODE_MAGIC);
    coordinator_serve(n->coordinator, n->messaging);
    /* The list of a node that is to join may name members that have left long ago. */
    const bool rejoins =
        cluster_has_left(n) && (n->config->override_decommission || n->config->auto_rejoin);
    int r = n->cluster->standing == STANDING_NEW || rejoins
                ? 0
                : peer_list_load(n->cluster->peer_list, err);
    if (r == 0)
        r = membership_load(n->cluster->membership, err);
    if (r == 0)
        r = initial_tokens_load_replacement(n, err);
    if (r == 0)
        r = bootstrap_load(n, err);
    if (r == 0)
        r = safeguards_load(n->cluster->safeguards, err);
    if (r == 0)
        r = leaving_load_admission(n, err);
    if (r == 0)
        r = founding_check_history(n, err);
    if (r == 0)
        secret_choose_peers(n->cluster->secret);
    if (r == 0)
        r = messaging_start(n->messaging, err);
    n->cluster->management.reachable = r == 0;
    if (r == 0)
        r = ask_seeds(n, err);
    if (r == 0)
        secret_start(n->cluster->secret);
    if (r == 0 && (n->is_new_to_release || !cluster_is_member(n)))
        r = old_peers_check_members(n, err);
    if (r == 0)
        r = leaving_check_rejoin(n, err);
    if (r == 0)
        r = initial_tokens_choose(n, err);
    if (r == 0 && !n->config->join_ring)
        stay_out_of_ring(n);
    return r < 0 ? r : safeguards_admit(n->cluster->safeguards, err);
}

int64_t join_last_up_us(const node *n)
{
    return safeguards_last_up_us(n->cluster->safeguards);
}

bool join_replaces(const node *n, uuid host)
{
    return uuid_eq(n->cluster->replaces, host);
}

int co_fn cluster_join(node *n, err_info *err)
{
    int r = state_set_generation(n, n->generation, err);
    if (r == 0)
        r = n->config->join_ring ? start_as_member(n, err) : announce_and_catch_up(n, err);
    if (r < 0)
        return r;
    coordinator_start(n->coordinator);
    if (n->config->join_ring) {
        wait_for_peers(n);
        safeguards_await_visibility(n->cluster->safeguards);
    }
    safeguards_settle_time(n->cluster->safeguards);
    const int64_t until_us = env_mono_us(n->home) + SCHEMA_WAIT_US;
    while (node_is_in_cluster(n) && !has_schema(n) && background_await(&n->cluster_tasks, until_us))
        ;
    /* Its seed may not have known that the others have completed its decommission. */
    return cluster_has_left(n) ? leaving_refuse_rejoin("decommissioned", err) : 0;
}

static bool become_normal(node *n, node_state from)
{
    if (!node_advance(n, from, NODE_NORMAL))
        return false;
    log_info(n->home->log, "Node /%s:%d state jump to NORMAL",
             n->ring->endpoints[n->ring->local].address, (int)n->config->storage_port);
    return true;
}

int join_finish(node *n, err_info *err)
{
    bool started = n->config->join_ring
                       ? become_normal(n, NODE_ANNOUNCED) || become_normal(n, NODE_JOINING)
                       : node_advance(n, NODE_ANNOUNCED, NODE_COORDINATING);
    if (!started)
        return cancelled(err);
    storage_confirm_start(n->storage);
    return 0;
}

/* ---- nodetool join ---- */

/* The bootstrap of a coordinator-only node, whose gossip already runs. */
static int co_fn bootstrap_coordinator(node *n, err_info *err)
{
    bool bootstraps = false;
    gossiper_set_status(n->gossiper, n->host_id, "BOOT");
    int r = initial_tokens_allocate(n, err);
    if (r == 0)
        r = safeguards_check_tokens(n->cluster->safeguards, err);
    if (r == 0)
        r = decide_bootstrap(n, &bootstraps, err);
    return r == 0 && bootstraps ? bootstrap_run(n, err) : r;
}

int co_fn node_enter_ring(node *n, err_info *err)
{
    node_state state = node_get_state(n);
    if (n->config->join_ring || state == NODE_JOINING || state == NODE_NORMAL)
        return err_set(err, ERR_INVALID, "This node has already joined the ring.");
    if (state != NODE_COORDINATING)
        return err_set(err, ERR_INVALID, "A node in %s state cannot join the ring",
                       node_mode_name(n));
    if (!gossiper_running(n->gossiper))
        return err_set(err, ERR_INVALID, "Gossip is not running; run nodetool enablegossip first");
    node_enter(n, NODE_JOINING);
    join_set_waiting(n, true);
    int r = cluster_is_member(n) ? 0 : bootstrap_coordinator(n, err);
    join_set_waiting(n, false);
    if (cluster_is_member(n))
        gossiper_hide(n->gossiper, false);
    else
        stay_out_of_ring(n);
    if (r == 0)
        become_normal(n, NODE_JOINING);
    else
        node_advance(n, NODE_JOINING, NODE_COORDINATING);
    cluster_retire_if_due(n);
    return r;
}
