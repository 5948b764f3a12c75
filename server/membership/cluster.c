#include "server/cluster.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/must.h"
#include "coordinator/stream/stream.h"
#include "server/encryption.h"
#include "server/membership/bootstrap.h"
#include "server/membership/leaving.h"
#include "server/membership/membership.h"
#include "server/membership/place.h"
#include "server/membership/safeguards.h"
#include "server/native/connection.h"
#include "server/state.h"
#include "server/storage_guards.h"
#include "server/topology_file.h"
#include "storage/maintenance/maintenance.h"

enum { QUEUE_BYTES_MAX = 32 << 20 }; /* unsent to a peer, of each worker */

enum {
    KNOWN_NODE_WAITS_US = 2000000, /* for a seed, before it starts without having heard of others */
    MEET_OTHERS_US = 1500000,      /* for those it has heard of, so that first requests find them */
    NAME_WAITS_DELAYS = 4,         /* times ring_delay, for the name of a seed to resolve */
    PULL_PAUSE_US = 200000,        /* a push may be under way */
    PULL_AGAIN_US = 2000000,       /* after one that failed */
};

/* ---- schema ---- */

static bool same_schema(node *n, const char *peer)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), peer);
    bytes theirs = m ? member_value(m, STATE_SCHEMA) : BYTES_NULL;
    char ours[UUID_TEXT];
    schema *s = coordinator_schema(n->coordinator, n->home);
    bool same = !theirs.p || bytes_eq_str(theirs, uuid_format(s->version, ours));
    schema_unref(s);
    return same;
}

static int co_fn pull_from(node *n, const char *peer)
{
    err_info err = {0};
    arena a;
    arena_init(&a, 16 << 10);
    int r = coordinator_pull_schema(n->coordinator, REQUEST(n->home, &a, &err), peer);
    if (r < 0)
        log_warn(n->home->log, "Failed to pull the schema from /%s: %s", peer, err.text);
    arena_done(&a);
    return r;
}

/* A dead one is news when it is back. */
static bool is_alive(node *n, const char *peer)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), peer);
    return m && m->alive;
}

/* One pull at a time; a newer version heard of meanwhile is pulled after it. One that failed, for
 * want of space or time, is tried again: nobody will tell of that version a second time. */
static void co_fn pull(void *arg)
{
    node *n = arg;
    int r = 0;
    do {
        char peer[sizeof n->pull.from];
        n->pull.again = false;
        memcpy(peer, n->pull.from, sizeof peer);
        if (r < 0 || n->mode != NODE_COORDINATING) /* peers push only to members of the ring */
            env_sleep_us(n->home, r < 0 ? PULL_AGAIN_US : PULL_PAUSE_US);
        r = n->watching && !same_schema(n, peer) ? pull_from(n, peer) : 0;
        n->pull.again |= r < 0 && n->watching && is_alive(n, peer);
    } while (n->pull.again && n->watching);
    n->pull.running = false;
}

static void want_schema_of(node *n, const char *peer)
{
    snprintf(n->pull.from, sizeof n->pull.from, "%s", peer);
    n->pull.again = true;
    if (!n->pull.running) {
        n->pull.running = true;
        env_spawn(n->home, pull, n);
    }
}

bool cluster_agrees_on_schema(node *n)
{
    const gossip *g = gossiper_state(n->gossiper);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (m == gossip_self(g) || !m->alive || same_schema(n, m->address))
            continue;
        want_schema_of(n, m->address);
        return false;
    }
    return true;
}

/* ---- who holds what, kept for the next start ----
 * A node that starts alone, or with a part of the others, must not take its share of the ring for
 * the whole: it would ask the wrong replicas. */

static uint64_t placement_hash(const ring *r)
{
    buf b = {0};
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        if (i == r->local)
            continue;
        buf_vbytes(&b, bytes_str(e->address));
        buf_vbytes(&b, bytes_str(e->dc));
        buf_vbytes(&b, bytes_str(e->rack));
        buf_vbytes(&b, uuid_bytes(&e->host_id));
        buf_vint(&b, e->status);
        buf_be32(&b, (uint32_t)e->generation); /* reveals an old copy of its data directory */
        buf_vint(&b, e->merges_schema);
        for (unsigned k = 0; k < e->n_tokens; k++)
            buf_vbytes(&b, e->tokens[k]);
    }
    uint64_t h = hash_fast(buf_view(&b));
    buf_done(&b);
    return h;
}

static uint64_t placement_now(node *n)
{
    ring *r = gossiper_ring(n->gossiper);
    uint64_t h = placement_hash(r);
    ring_unref(r);
    return h;
}

/* One at a time; what changes meanwhile is kept after it. */
static void co_fn keep_peers(void *arg)
{
    node *n = arg;
    int r = 0;
    for (uint64_t now; r == 0 && n->watching && (now = placement_now(n)) != n->peers.kept;) {
        err_info err = {0};
        buf b = {0};
        gossiper_save(n->gossiper, &b);
        r = state_put(n, "peers", buf_view(&b), &err);
        buf_done(&b);
        if (r == 0)
            n->peers.kept = now;
        else
            log_warn(n->home->log, "Failed to save the peer list: %s", err.text);
    }
    n->peers.running = false;
}

bool cluster_keeps_peers(node *n)
{
    bool kept = placement_now(n) == n->peers.kept;
    if (!kept && !n->peers.running) {
        n->peers.running = true;
        env_spawn(n->home, keep_peers, n);
    }
    return kept;
}

static int co_fn recall_peers(node *n, err_info *err)
{
    arena a;
    bytes saved;
    arena_init(&a, 16 << 10);
    int r = state_get(n, "peers", &a, &saved, err);
    if (r == 0 && saved.n)
        r = gossiper_recall(n->gossiper, saved, err);
    arena_done(&a);
    return r;
}

/* ---- news ---- */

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

/* A release that fails to start, or a ring that is upgraded in part, can still be taken back. */
void cluster_check_format(node *n)
{
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        if (i != n->ring->local && !n->ring->endpoints[i].merges_schema)
            return;
    if (n->started)
        storage_allow_new_format(n->storage);
}

static void take_ring(void *arg, ring *r)
{
    node *n = arg;
    coordinator_publish_ring(n->coordinator, r);
    ring_compare(n->ring, r, tell_clients, n);
    if (n->watching && !n->peers.running && placement_hash(r) != n->peers.kept) {
        n->peers.running = true;
        env_spawn(n->home, keep_peers, n);
    }
    safeguards_see_ring(n->safeguards, r, n->ring);
    ring_unref(n->ring);
    n->ring = r;
    cluster_check_format(n);
    membership_look(n->membership, r);
}

static void take_change(void *arg, const gossip_change *c)
{
    node *n = arg;
    bool schema_news =
        c->kind == CHANGE_UP || (c->kind == CHANGE_STATE && c->state == STATE_SCHEMA);
    if (schema_news && n->watching && !same_schema(n, c->address))
        want_schema_of(n, c->address);
    if (c->kind == CHANGE_EXPELLED)
        node_retire(n);
    safeguards_see_change(n->safeguards, c);
}

static double load_bytes(void *arg)
{
    node *n = arg;
    return (double)storage_load_bytes(n->storage);
}

static void tell_clients_of_change(void *arg, const char *change, const char *target,
                                   const char *keyspace, const char *name)
{
    events_schema_change(arg, change, target, keyspace, name);
}

/* After every publication: whichever node made the change. */
static void tell_schema(void *arg)
{
    node *n = arg;
    if (!n->coordinator || !n->watching)
        return;
    schema *s = coordinator_schema(n->coordinator, n->home);
    gossiper_set_schema(n->gossiper, s->version);
    if (n->schema_told)
        schema_diff(n->schema_told, s, tell_clients_of_change, n);
    schema_unref(n->schema_told);
    n->schema_told = s;
}

/* ---- management requests of other nodes ---- */

typedef struct management_message {
    node *node;
    const message *message;
    buf *reply;
    err_info *err;
    int result;
} management_message;

static void take_management_at_home(void *arg)
{
    management_message *m = arg;
    const node *n = m->node;
    m->result = n->management.take
                    ? n->management.take(n->management.arg, m->message, m->reply, m->err)
                    : err_set(m->err, ERR_NOT_SUPPORTED, "the management port is off");
}

static int co_fn take_management(void *arg, request *rq, const message *q, buf *reply)
{
    management_message m = {arg, q, reply, rq->err};
    env_call(rq->env, m.node->home, take_management_at_home, &m);
    return m.result;
}

static int admit_only_management(void *arg, request *rq, const message *q)
{
    (void)arg;
    return q->verb == VERB_MANAGEMENT
               ? 0
               : err_set(rq->err, ERR_REFUSED, "the node is drained or decommissioned");
}

/* So that the node can report the end of a drain to another node, and be stopped from there. */
static void co_fn reopen_for_management(node *n)
{
    err_info err = {0};
    messaging_guard(n->messaging, admit_only_management, NULL);
    if (messaging_start(n->messaging, &err) < 0)
        log_warn(n->home->log, "Other nodes cannot manage this node any more: %s", err.text);
}

/* ---- life ---- */

/* prefer_local: behind its broadcast_address a neighbour may only be reached by a long way. */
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

int cluster_open(node *n, const endpoint *self, err_info *err)
{
    must_be(n, NODE_MAGIC);
    const config *c = n->config;
    messaging_options mo = {
        .cluster_name = c->cluster_name,
        .partitioner = n->info.partitioner,
        .listen_address = c->listen_address,
        .broadcast_address = c->broadcast_address,
        .storage_port = (uint16_t)c->storage_port,
        .generation = n->generation,
        .connect_timeout_us = c->internode_tcp_connect_timeout_ms * 1000,
        .find = c->prefer_local ? find_peer : NULL,
        .arg = n,
        .tls = encryption_of_peers(n),
        .queue_bytes = n->client_memory.shared_max / 8 < QUEUE_BYTES_MAX
                           ? n->client_memory.shared_max / 8
                           : QUEUE_BYTES_MAX,
        .memory = &n->replica_memory,
        .tracer = &n->tracing.tracer,
    };
    n->messaging = messaging_new(n->home, &mo);
    messaging_handle(n->messaging, VERB_MANAGEMENT, take_management, n);
    gossiper_options go = {
        .messaging = n->messaging,
        .partitioner = n->info.partitioner,
        .self = self,
        .seeds = c->seeds.p,
        .n_seeds = c->seeds.n,
        .phi_convict_threshold = c->phi_convict_threshold,
        .ring_delay_us = c->ring_delay_ms * 1000,
        .first_arrival_us = c->fd_initial_value_ms * 1000,
        .reuse_address = c->allow_address_reuse && !place_is_own(n),
        .on_ring = take_ring,
        .on_change = take_change,
        .load_bytes = load_bytes,
        .disk = storage_guards_disk_wanted(c) ? storage_guards_disk : NULL,
        .arg = n,
    };
    n->membership = membership_new(n);
    n->safeguards = safeguards_new(n);
    return gossiper_new(n->home, &go, &n->gossiper, err);
}

/* A node that was in the ring before, or is a seed, may start alone: its seeds may come later. A
 * new one must not found a second cluster, so of the seeds whose peers do not resolve only the
 * first may, after a wait. */
static bool may_start_alone(const node *n, int silence, int64_t waited_us)
{
    if (n->known)
        return true;
    if (silence == ERR_NOT_FOUND)
        return seeds_role(gossiper_seeds(n->gossiper), n->config->broadcast_address).first &&
               waited_us >= n->config->ring_delay_ms * 1000;
    return silence == ERR_TIMEOUT && bootstrap_is_seed(n);
}

/* Whether this node is a seed may become known only when a name resolves. */
static int co_fn wait_for_seeds(node *n, err_info *err)
{
    const int64_t delay_us = n->config->ring_delay_ms * 1000, began_us = env_mono_us(n->home);
    const int64_t step_us = delay_us < KNOWN_NODE_WAITS_US && !n->known && !n->config->is_seed
                                ? delay_us
                                : KNOWN_NODE_WAITS_US;
    for (int64_t resolved_us = began_us;;) {
        int r = gossiper_shadow(n->gossiper, env_mono_us(n->home) + step_us, err);
        int64_t now_us = env_mono_us(n->home);
        if (r != ERR_TIMEOUT && r != ERR_NOT_FOUND && r != ERR_REFUSED)
            return r;
        if (may_start_alone(n, r, now_us - began_us)) {
            log_warn(n->home->log, "%s; starting with the saved peer list", err->text);
            return 0;
        }
        if (r == ERR_NOT_FOUND)
            resolved_us = now_us;
        if (r == ERR_REFUSED || now_us - resolved_us >= delay_us ||
            now_us - began_us >= NAME_WAITS_DELAYS * delay_us)
            return r;
    }
}

static int co_fn ask_seeds(node *n, err_info *err)
{
    int r = wait_for_seeds(n, err);
    if (r == 0 && gossip_displaces_member(gossiper_state(n->gossiper)))
        return err_set(err, ERR_CONFIG,
                       "The address /%s belonged to another node of the ring, which has not "
                       "appeared at a new one. Start that node first, or give this node another "
                       "address. To start anyway, use -Dcassandra.allow_address_reuse=true",
                       n->config->broadcast_address);
    if (r == ERR_EXISTS && place_is_own(n)) {
        r = place_adopt(n, err);
        if (r == 0)
            r = wait_for_seeds(n, err);
    }
    n->generation = gossip_self(gossiper_state(n->gossiper))->generation;
    return r == ERR_EXISTS ? safeguards_refuse_address(n->safeguards, err) : r;
}

static bool all_met(node *n)
{
    ring *r = coordinator_ring(n->coordinator, n->home);
    bool met = true;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        met &= r->endpoints[i].alive;
    ring_unref(r);
    return met;
}

static void co_fn meet_others(node *n)
{
    int64_t until = env_mono_us(n->home) + MEET_OTHERS_US;
    env_yield(n->home);
    while (!all_met(n) && env_mono_us(n->home) < until)
        env_sleep_us(n->home, 10000);
}

/* Others may hear of this node from then on. */
static void start_gossip(node *n)
{
    n->schema_watch = (version_watch){.fn = tell_schema, .arg = n, .env = n->home};
    n->watching = true;
    coordinator_watch(n->coordinator, &n->schema_watch);
    tell_schema(n);
    gossiper_start(n->gossiper);
    topology_file_watch(n);
    safeguards_start(n->safeguards);
}

/* Whether the node must bootstrap. If not, this records that it is a member. */
static int co_fn decide_bootstrap(node *n, bool *ret_needed, err_info *err)
{
    bool needed = bootstrap_is_needed(n);
    int r = !needed && !n->known ? bootstrap_skip(n, err) : 0;
    if (r < 0)
        return r;
    n->known |= !needed;
    *ret_needed = needed;
    return 0;
}

static int co_fn start_as_member(node *n, err_info *err)
{
    bool bootstraps;
    int r = decide_bootstrap(n, &bootstraps, err);
    if (r < 0)
        return r;
    start_gossip(n);
    if (!bootstraps)
        return 0;
    n->mode = NODE_JOINING;
    n->joining = true;
    r = bootstrap_run(n, err);
    n->joining = false;
    return r;
}

/* Keeps the other nodes from using this one as a replica. A member keeps its tokens and appears
 * down; any other node stays out of their ring. */
static void stay_out_of_ring(node *n)
{
    if (n->known)
        gossiper_hide(n->gossiper, true);
    else
        gossiper_set(n->gossiper, STATE_STATUS, BYTES_LIT(STATUS_COORDINATOR));
}

static bool is_up_to_date(node *n)
{
    return cluster_agrees_on_schema(n) &&
           membership_newest(n->membership)->epoch >= n->ring->change.epoch;
}

/* Waits, for at most ring_delay, until the node has the schema and the newest topology change. */
static int co_fn start_as_coordinator(node *n, err_info *err)
{
    int64_t until = env_mono_us(n->home) + n->config->ring_delay_ms * 1000;
    n->joining = true; /* a stop waits for this coroutine */
    start_gossip(n);
    meet_others(n);
    while (n->watching && !is_up_to_date(n) && env_mono_us(n->home) < until)
        env_sleep_us(n->home, PULL_PAUSE_US);
    n->joining = false;
    return n->watching ? 0 : err_set(err, ERR_CANCELLED, "This node is stopping");
}

/* The bootstrap of a coordinator-only node, whose gossip already runs. */
static int co_fn take_ranges(node *n, err_info *err)
{
    bool bootstraps = false;
    gossiper_set_status(n->gossiper, n->host_id, "BOOT");
    int r = place_allocate(n, err);
    if (r == 0)
        r = safeguards_check_tokens(n->safeguards, err);
    if (r == 0)
        r = decide_bootstrap(n, &bootstraps, err);
    return r == 0 && bootstraps ? bootstrap_run(n, err) : r;
}

int co_fn cluster_enter_ring(node *n, err_info *err)
{
    n->joining = true;
    int r = n->known ? 0 : take_ranges(n, err);
    n->joining = false;
    if (n->known)
        gossiper_hide(n->gossiper, false);
    else
        stay_out_of_ring(n);
    return r;
}

int co_fn cluster_join(node *n, err_info *err)
{
    must_be(n, NODE_MAGIC);
    coordinator_serve(n->coordinator, n->messaging);
    int r = recall_peers(n, err);
    if (r == 0)
        r = membership_recall(n->membership, err);
    if (r == 0)
        r = place_recall(n, err);
    if (r == 0)
        r = bootstrap_recall(n, err);
    if (r == 0)
        r = safeguards_recall(n->safeguards, err);
    if (r == 0)
        r = messaging_start(n->messaging, err);
    n->management.reachable = r == 0;
    if (r == 0)
        r = ask_seeds(n, err);
    if (r == 0)
        r = leaving_check(n, err);
    if (r == 0)
        r = place_take(n, err);
    if (r == 0 && !n->config->join_ring)
        stay_out_of_ring(n);
    if (r == 0)
        r = safeguards_admit(n->safeguards, err);
    if (r == 0)
        r = state_set_generation(n, n->generation, err);
    if (r == 0)
        r = n->config->join_ring ? start_as_member(n, err) : start_as_coordinator(n, err);
    if (r < 0)
        return r;
    coordinator_start(n->coordinator);
    if (n->config->join_ring)
        meet_others(n);
    return 0;
}

void co_fn cluster_stop_asking_seeds(node *n)
{
    if (n->gossiper && !n->watching)
        gossiper_stop(n->gossiper);
}

void co_fn cluster_leave(node *n)
{
    must_be(n, NODE_MAGIC);
    if (n->watching)
        coordinator_unwatch(n->coordinator, &n->schema_watch);
    n->watching = false;
    topology_file_unwatch(n);
    if (n->coordinator)
        streams_cancel(n->coordinator);
    safeguards_leave(n->safeguards);
    if (n->gossiper)
        gossiper_stop(n->gossiper);
}

void co_fn cluster_silence(node *n)
{
    co_lock(n->home, &n->silencing);
    if (n->messaging)
        messaging_stop(n->messaging);
    if (n->coordinator)
        coordinator_stop(n->coordinator);
    while (n->pull.running || n->peers.running || n->joining || n->topology_file.running ||
           n->declaring.running)
        env_sleep_us(n->home, 10000);
    membership_stop(n->membership);
    safeguards_stop(n->safeguards);
    if (n->mode != NODE_STOPPING && n->management.take && n->management.reachable)
        reopen_for_management(n);
    co_unlock(n->home, &n->silencing);
}

void co_fn cluster_close(node *n)
{
    n->gossiper = gossiper_free(n->gossiper);
    n->membership = membership_free(n->membership);
    n->safeguards = safeguards_free(n->safeguards);
    n->messaging = messaging_free(n->messaging);
    n->schema_told = schema_unref(n->schema_told);
}

int co_fn cluster_gossip_off(node *n, err_info *err)
{
    (void)err;
    if (gossiper_running(n->gossiper))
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
    log_warn(n->home->log, "Starting gossip by operator request");
    gossiper_restart(n->gossiper, n->generation);
    return 0;
}
