#include "server/membership/schema_sync.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "server/membership/cluster_internal.h"
#include "server/native/connection.h"

enum { PULL_AGAIN_US = 2000000 }; /* after a pull that failed */

struct schema_sync {
    node *node;
    version_watch watch;
    schema *announced; /* to clients and other nodes */
    bool started, pulling, pull_again;
    char pull_from[64];
};

schema_sync *schema_sync_new(node *n)
{
    schema_sync *s = xzalloc(sizeof *s);
    s->node = n;
    return s;
}

schema_sync *schema_sync_free(schema_sync *s)
{
    if (s)
        schema_unref(s->announced);
    free(s);
    return NULL;
}

/* ---- pulling ---- */

static bool has_same_version(node *n, const char *peer)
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
    int r = coordinator_reconcile_schema(n->coordinator, REQUEST(n->home, &a, &err), peer);
    if (r < 0)
        log_warn(n->home->log, "Failed to pull the schema from /%s: %s", peer, err.text);
    arena_done(&a);
    return r;
}

static bool is_alive(node *n, const char *peer)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), peer);
    return m && m->alive;
}

/* Runs one pull at a time. Gossip reports a version only once, so a failed pull is repeated, unless
 * the peer is down: it is compared again when it comes up. */
static void co_fn pull(void *arg)
{
    schema_sync *s = arg;
    node *n = s->node;
    int r = 0;
    do {
        char peer[sizeof s->pull_from];
        s->pull_again = false;
        memcpy(peer, s->pull_from, sizeof peer);
        if (r < 0)
            background_sleep_us(&n->cluster_tasks, PULL_AGAIN_US);
        r = node_is_in_cluster(n) && !has_same_version(n, peer) ? pull_from(n, peer) : 0;
        s->pull_again |= r < 0 && node_is_in_cluster(n) && is_alive(n, peer);
    } while (s->pull_again && node_is_in_cluster(n));
    s->pulling = false;
}

bool schema_sync_compare(schema_sync *s, const char *peer)
{
    if (has_same_version(s->node, peer))
        return true;
    snprintf(s->pull_from, sizeof s->pull_from, "%s", peer);
    s->pull_again = true;
    if (!s->pulling) {
        s->pulling = true;
        background_spawn(&s->node->cluster_tasks, pull, s);
    }
    return false;
}

bool schema_sync_agrees(schema_sync *s)
{
    const gossip *g = gossiper_state(s->node->gossiper);
    for (size_t i = 0; i < gossip_size(g); i++) {
        const member *m = gossip_member(g, i);
        if (m != gossip_self(g) && m->alive && !schema_sync_compare(s, m->address))
            return false;
    }
    return true;
}

bool co_fn schema_sync_fetch(schema_sync *s)
{
    ring *r = ring_ref(s->node->ring);
    bool is_fetched = false;
    for (unsigned i = 0; i < r->n_endpoints && !is_fetched; i++)
        is_fetched = cluster_is_live_peer(r, i) && pull_from(s->node, r->endpoints[i].address) == 0;
    ring_unref(r);
    return is_fetched;
}

/* ---- announcing ---- */

static void send_event(void *arg, const char *change, const char *target, const char *keyspace,
                       const char *name)
{
    events_schema_change(arg, change, target, keyspace, name);
}

/* Runs after every change of the schema or the ring. A notification that was posted before
 * schema_sync_stop may still arrive. */
static void announce(void *arg)
{
    schema_sync *s = arg;
    node *n = s->node;
    if (!s->started)
        return;
    schema *now = coordinator_schema(n->coordinator, n->home);
    gossiper_set_schema(n->gossiper, now->version);
    if (s->announced)
        schema_diff(s->announced, now, send_event, n);
    schema_unref(s->announced);
    s->announced = now;
    /* A delayed change can take this node to a version that its peers have left behind. Their own
     * version then stays the same, so gossip reports nothing. */
    if (!s->pulling && node_is_in_cluster(n))
        schema_sync_agrees(s);
}

void schema_sync_start(schema_sync *s)
{
    s->watch = (version_watch){.fn = announce, .arg = s, .env = s->node->home};
    s->started = true;
    coordinator_watch(s->node->coordinator, &s->watch);
    announce(s);
}

void schema_sync_stop(schema_sync *s)
{
    if (s->started)
        coordinator_unwatch(s->node->coordinator, &s->watch);
    s->started = false;
}
