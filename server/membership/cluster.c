#include "server/membership/cluster.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/stream/stream.h"
#include "cql/auth/login.h"
#include "server/core/encryption.h"
#include "server/core/state.h"
#include "server/listen/listen.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/founding.h"
#include "server/membership/initial_tokens.h"
#include "server/membership/membership.h"
#include "server/membership/peer_list.h"
#include "server/membership/safeguards.h"
#include "server/membership/schema_sync.h"
#include "server/membership/secret/secret.h"
#include "server/membership/token_claims.h"
#include "server/native/connection.h"
#include "server/observe/storage_guards.h"
#include "server/observe/tracing.h"
#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"
#include "storage/storage.h"

/* What a worker leaves unsent to a peer. All workers together stay within a quarter of the shared
 * request budget. */
enum { QUEUE_BYTES_MAX = 32 << 20 };

cluster *cluster_new(node *n)
{
    cluster *c = xzalloc(sizeof *c);
    c->schema_sync = schema_sync_new(n);
    c->peer_list = peer_list_new(n);
    co_mutex_init(&c->stopping_messaging);
    return c;
}

cluster *cluster_free(cluster *c)
{
    schema_sync_free(c->schema_sync);
    peer_list_free(c->peer_list);
    free(c);
    return NULL;
}

void cluster_on_refusal(node *n, refusal_fn *fn, void *arg)
{
    n->cluster->refusal.fn = fn;
    n->cluster->refusal.arg = arg;
}

membership *cluster_membership(const node *n)
{
    return n->cluster->membership;
}

/* ---- the standing ---- */

int co_fn cluster_set_standing(node *n, standing s, err_info *err)
{
    static const char *const stored[] = {
        [STANDING_NEW] = "", [STANDING_MEMBER] = "1", [STANDING_LEFT] = "left"};
    int r = state_put(n, "joined", bytes_str(stored[s]), err);
    if (r == 0)
        n->cluster->standing = s;
    return r;
}

static int co_fn load_standing(node *n, err_info *err)
{
    arena a;
    bytes stored;
    arena_init(&a, 64);
    int r = state_get(n, "joined", &a, &stored, err);
    if (r == 0 && stored.n)
        n->cluster->standing = bytes_eq_str(stored, "left") ? STANDING_LEFT : STANDING_MEMBER;
    arena_done(&a);
    return r;
}

int co_fn cluster_announce_stored(node *n, const char *key, application_state as, err_info *err)
{
    arena a;
    bytes stored;
    arena_init(&a, 64);
    int r = state_get(n, key, &a, &stored, err);
    if (r == 0 && stored.n)
        gossiper_set(n->gossiper, as, stored);
    arena_done(&a);
    return r;
}

/* ---- news from gossip ---- */

/* Pushes an event to the registered clients. If a peer announces this node's own client address,
 * such as localhost, drivers would take the event for one about this node, so it is dropped. */
static void tell_clients(void *arg, ring_news news, const endpoint *e)
{
    const config *c = ((node *)arg)->config;
    if (strcmp(e->address, c->broadcast_address) != 0 &&
        !strcmp(e->rpc_address, c->broadcast_rpc_address) &&
        e->native_port == c->native_transport_port)
        return;
    static const struct {
        enum native_event kind;
        const char *change;
    } events[] = {[NEWS_NEW_NODE] = {EVENT_TOPOLOGY_CHANGE, "NEW_NODE"},
                  [NEWS_REMOVED_NODE] = {EVENT_TOPOLOGY_CHANGE, "REMOVED_NODE"},
                  [NEWS_MOVED_NODE] = {EVENT_TOPOLOGY_CHANGE, "MOVED_NODE"},
                  [NEWS_UP] = {EVENT_STATUS_CHANGE, "UP"},
                  [NEWS_DOWN] = {EVENT_STATUS_CHANGE, "DOWN"}};
    events_address(arg, events[news].kind, events[news].change, e->rpc_address, e->native_port);
}

static void take_ring(void *arg, ring *r)
{
    node *n = arg;
    missed_ranges_see_ring(n->cluster->membership, r);
    coordinator_publish_ring(n->coordinator, r);
    ring_compare(n->ring, r, tell_clients, n);
    if (node_is_in_cluster(n) && !peer_list_is_busy(n->cluster->peer_list))
        peer_list_save(n->cluster->peer_list, r); /* a running save finds the change itself */
    safeguards_see_ring(n->cluster->safeguards, r, n->ring);
    ring_unref(n->ring);
    n->ring = r;
    membership_see_ring(n->cluster->membership, r);
}

/* Handles a change in gossip: compares schemas, retires this node if it was expelled, and passes
 * the change to the safeguards. */
static void take_change(void *arg, const gossip_change *c)
{
    node *n = arg;
    bool schema_news =
        c->kind == CHANGE_UP || (c->kind == CHANGE_STATE && c->state == STATE_SCHEMA);
    if (schema_news && node_is_in_cluster(n))
        schema_sync_compare(n->cluster->schema_sync, c->address);
    if (c->kind == CHANGE_EXPELLED) {
        n->cluster->expelled = true;
        node_retire(n, NULL);
    }
    safeguards_see_change(n->cluster->safeguards, c);
    env_signal_change(n->home);
}

static void take_claim(void *arg, const char *peer)
{
    const node *n = arg;
    safeguards_see_claim(n->cluster->safeguards, peer);
}

/* ---- opening ---- */

/* Whether a client has changed a role through this node, which at once marks the ring as used (it
 * has a history, see gossip.h). founding_check_history finds the roles only once a second, and only
 * on their replicas. */
static bool has_history(void *arg)
{
    const node *n = arg;
    return n->cql && cql_has_written_roles(n->cql);
}

static double load_bytes(void *arg)
{
    node *n = arg;
    return (double)storage_load_bytes(n->storage);
}

static disk_usage measure_disk(void *arg)
{
    node *n = arg;
    return n->cluster->disk = storage_guards_disk(n, n->cluster->disk);
}

static uint64_t find_unbuilt_indexes(void *arg)
{
    const node *n = arg;
    return n->coordinator ? coordinator_find_unbuilt_indexes(n->coordinator) : 0;
}

static bool refuses_writes(void *arg)
{
    node *n = arg;
    storage_totals totals;
    storage_get_totals(n->storage, &totals);
    return totals.refusing_writes;
}

static unsigned count_held_writes(void *arg, const env *e)
{
    const node *n = arg;
    return storage_held_writes(n->storage, e);
}

/* For prefer_local: a node of the same data center is reached at its listen_address. */
static const char *find_peer(void *arg, env *e, const char *peer)
{
    node *n = arg;
    ring *r = n->coordinator ? coordinator_ring(n->coordinator, e) : NULL;
    const char *at = peer;
    for (unsigned i = 0; r && i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].address, peer) && !strcmp(r->endpoints[i].dc, n->config->dc))
            at = r->endpoints[i].listen_address;
    ring_unref(r); /* the worker has another reference */
    return at;
}

static void open_messaging(node *n)
{
    static const internode_compression compressions[] = {[COMPRESS_NONE] = COMPRESS_NO_LINKS,
                                                         [COMPRESS_DC] = COMPRESS_REMOTE_LINKS,
                                                         [COMPRESS_ALL] = COMPRESS_ALL_LINKS};
    const config *c = n->config;
    messaging_options mo = {
        .cluster_name = c->cluster_name,
        .cluster_tag = c->cluster_tag,
        .partitioner = n->info.partitioner,
        .listen_address = c->listen_address,
        .broadcast_address = c->broadcast_address,
        .storage_port = (uint16_t)c->storage_port,
        .compression = compressions[c->internode_compression],
        .dc = c->dc,
        .host = n->host_id,
        .generation = n->generation,
        .connect_timeout_us = c->internode_tcp_connect_timeout_ms * 1000,
        .find = c->prefer_local ? find_peer : NULL,
        .held_writes = count_held_writes,
        .on_claim = take_claim,
        .arg = n,
        .tls = encryption_of_peers(n),
        .queue_bytes = MIN(n->client_memory.shared_max / 4 / MAX(n->n_workers, 2), QUEUE_BYTES_MAX),
        .memory = &n->replica_memory,
        .tracer = tracing_tracer(n->tracing),
    };
    n->messaging = messaging_new(n->home, &mo);
    messaging_handle_at_home(n->messaging, VERB_MANAGEMENT, management_handle, n->cluster);
}

static int open_gossip(node *n, const endpoint *self, err_info *err)
{
    const config *c = n->config;
    const bool adopts_address = initial_tokens_replaces_own_address(n);
    vec(const char *) seeds = {0};
    for (size_t i = 0; i < c->seeds.n; i++)
        vec_push(&seeds, c->seeds.p[i]);
    if (*n->cluster->founding.seed)
        vec_push(&seeds, n->cluster->founding.seed);
    gossiper_options go = {
        .messaging = n->messaging,
        .partitioner = n->info.partitioner,
        .self = self,
        .seeds = seeds.p,
        .n_seeds = seeds.n,
        .phi_convict_threshold = c->phi_convict_threshold,
        .ring_delay_us = c->ring_delay_ms * 1000,
        .first_arrival_us = c->fd_initial_value_ms * 1000,
        .reuse_address = c->allow_address_reuse && !adopts_address,
        .adopts_address = adopts_address,
        .was_member = cluster_is_member(n),
        .merges_rings = c->allow_ring_merge,
        .empty_schema = n->fixed->version,
        .on_ring = take_ring,
        .on_change = take_change,
        .has_history = has_history,
        .load_bytes = load_bytes,
        .refuses_writes = refuses_writes,
        .unbuilt_indexes = find_unbuilt_indexes,
        .disk = measure_disk,
        .arg = n,
    };
    int r = gossiper_new(n->home, &go, &n->gossiper, err);
    if (r == 0 && c->node_name)
        gossiper_set(n->gossiper, STATE_NAME, bytes_str(c->node_name));
    vec_done(&seeds);
    return r;
}

int co_fn cluster_open(node *n, const endpoint *identity, err_info *err)
{
    must_be(n, NODE_MAGIC);
    int r = load_standing(n, err);
    if (r == 0)
        r = founding_load(n, err);
    if (r < 0)
        return r;
    endpoint self = *identity;
    self.status = bootstrap_status(n);
    n->ring = ring_new(n->info.partitioner, &self, 1, 0, NULL);
    open_messaging(n);
    n->cluster->secret = secret_new(n);
    n->cluster->membership = membership_new(n);
    n->cluster->token_claims = token_claims_new(n);
    n->cluster->safeguards = safeguards_new(n);
    r = open_gossip(n, &self, err);
    return r < 0 ? r : secret_load(n->cluster->secret, err);
}

/* ---- closing ---- */

void co_fn cluster_leave(node *n)
{
    must_be(n, NODE_MAGIC);
    node_advance(n, NODE_LEAVING, NODE_LEFT);
    node_advance(n, NODE_DRAIN_CLIENTS, NODE_DRAINING);
    node_advance(n, NODE_STOP_CLIENTS, NODE_STOPPING);
    must(!node_is_in_cluster(n));
    schema_sync_stop(n->cluster->schema_sync);
    background_cancel(&n->cluster_tasks);
    if (n->coordinator)
        streams_cancel(n->coordinator);
    safeguards_leave(n->cluster->safeguards);
    if (n->gossiper)
        gossiper_stop(n->gossiper);
}

void co_fn cluster_stop_messaging(node *n)
{
    must(!node_is_in_cluster(n));
    co_lock(n->home, &n->cluster->stopping_messaging);
    if (n->messaging)
        messaging_stop(n->messaging);
    if (n->coordinator)
        coordinator_stop(n->coordinator);
    while (n->cluster->join_waits || membership_is_busy(n->cluster->membership))
        env_await_change(n->home, NO_DEADLINE);
    background_join(&n->cluster_tasks);
    if (!node_is_stopping(n))
        management_reopen(n);
    co_unlock(n->home, &n->cluster->stopping_messaging);
}

void co_fn cluster_close(node *n)
{
    must(node_get_state(n) == NODE_STOPPING);
    n->gossiper = gossiper_free(n->gossiper);
    n->cluster->membership = membership_free(n->cluster->membership);
    n->cluster->token_claims = token_claims_free(n->cluster->token_claims);
    n->cluster->safeguards = safeguards_free(n->cluster->safeguards);
    n->cluster->secret = secret_free(n->cluster->secret);
    n->messaging = messaging_free(n->messaging);
}

/* ---- gossip of a running node ---- */

/* Gossip also stops during the node's ring change, so that another node ends that. A start must end
 * first, and so must the decommission of a node that the others have expelled. */
static void co_fn retire(void *arg)
{
    node *n = arg;
    bool waits = node_is_starting(n) || n->cluster->expelled;
    n->cluster->retirement_is_due = !node_is_steady(n);
    if (!node_is_steady(n) && (waits || !node_is_changing(n)))
        return;
    log_error(n->home->log, "Stopping gossip and client listeners; the management port stays open");
    node_stop_listeners(n, PORTS_ALL);
    gossiper_stop(n->gossiper);
}

/* A stop of the node may begin meanwhile, and must wait for it. */
static void co_fn retire_in_background(void *arg)
{
    node *n = arg;
    background_run(&n->cluster_tasks, retire, n);
}

void node_retire(node *n, const err_info *disk_failure)
{
    if (!node_mark_retired(n))
        return;
    if (disk_failure)
        log_error(n->home->log, "A disk has failed: %s", disk_failure->text);
    env_post(n->home, retire_in_background, n);
}

void co_fn cluster_retire_if_due(node *n)
{
    if (n->cluster->retirement_is_due)
        retire(n);
}

int co_fn cluster_gossip_off(node *n, err_info *err)
{
    if (!gossiper_running(n->gossiper))
        return 0;
    if (node_is_changing(n))
        return err_set(err, ERR_INVALID,
                       "Unable to stop gossip because the node is not in the normal state. Try to "
                       "stop the node instead.");
    log_warn(n->home->log, "Stopping gossip by operator request");
    gossiper_stop(n->gossiper);
    return 0;
}

int co_fn cluster_gossip_on(node *n, err_info *err)
{
    int32_t now = (int32_t)(env_now_us(n->home) / 1000000);
    if (gossiper_running(n->gossiper))
        return 0;
    int r = state_set_generation(n, now > n->generation ? now : n->generation + 1, err);
    if (r < 0)
        return r;
    if (!node_is_in_cluster(n))
        return err_set(err, ERR_CANCELLED, "This node is stopping");
    log_warn(n->home->log, "Starting gossip by operator request");
    gossiper_restart(n->gossiper, n->generation);
    return 0;
}
