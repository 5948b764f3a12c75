#include "server/membership/auto_cleanup.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/stream/local_ranges.h"
#include "server/core/state.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

enum { POLL_US = 1000000, BUSY_US = 5000000, FAILED_US = 300000000, STOP_POLL_US = 10000 };

struct auto_cleanup {
    node *node;
    buf pending;   /* keyspaces and their lost ranges, as they are stored; changes append to it */
    co_mutex lock; /* held while it is stored */
    bool running, announced;
    int64_t not_before_us;
};

/* ---- the lost ranges ---- */

/* A failure costs only disk space, so it must not hold up a topology change. */
static void co_fn save(auto_cleanup *c)
{
    err_info err = {0};
    buf copy = {0};
    co_lock(c->node->home, &c->lock);
    buf_bytes(&copy, buf_view(&c->pending));
    if (state_put(c->node, "cleanup", copy.n ? buf_view(&copy) : BYTES_EMPTY, &err) < 0)
        log_warn(c->node->home->log, "Failed to save the ranges for automatic cleanup: %s",
                 err.text);
    co_unlock(c->node->home, &c->lock);
    buf_done(&copy);
}

/* Streaming skips the ranges of system keyspaces whose replicas are down. NULL for those. */
static const replication *replication_of(const keyspace *ks)
{
    return keyspace_is_system(ks->name) ? NULL : ring_replication(ks);
}

static void add_lost_ranges(auto_cleanup *c, const ring *r, const keyspace *ks)
{
    const replication *rep = replication_of(ks);
    if (!rep)
        return;
    arena a;
    arena_init(&a, 4096);
    key_ranges lost = key_ranges_subtract(ring_local_ranges(ring_before(r), rep, &a),
                                          ring_local_ranges(ring_after(r), rep, &a), &a);
    if (lost.n) {
        buf_vbytes(&c->pending, bytes_str(ks->name));
        key_ranges_encode(lost, &c->pending);
    }
    arena_done(&a);
}

/* The keys of a keyspace that are not lost, or that this node owns again. */
static key_ranges ranges_to_keep(bytes pending, const ring *r, const keyspace *ks, arena *a)
{
    const key_ranges own = ring_local_ranges(r, replication_of(ks), a);
    key_ranges keep = {arena_new(a, key_range), 1};
    keep.p[0] = KEY_RANGE_ALL;
    for (reader in = reader_of(pending); rd_left(&in) && !in.bad;) {
        bool same = bytes_eq_str(rd_vbytes(&in), ks->name);
        key_ranges lost = key_ranges_decode(&in, a);
        if (same && !in.bad)
            keep = key_ranges_subtract(keep, key_ranges_subtract(lost, own, a), a);
    }
    return keep;
}

/* ---- one pass over the tables ---- */

typedef struct pass {
    node *node;
    ring *ring;
    schema *schema;
    err_info err;
} pass;

static bool is_settled(const node *n)
{
    bool settled = node_get_state(n) == NODE_NORMAL && !node_is_retired(n) && !n->ring->other;
    for (unsigned i = 0; i < n->ring->n_endpoints; i++)
        settled &= n->ring->endpoints[i].alive || !n->ring->endpoints[i].placed;
    return settled;
}

/* Whether the ranges to keep are still the ones that the pass has computed. */
static bool is_current(const pass *p)
{
    const node *n = p->node;
    schema *now = coordinator_schema(n->coordinator, n->home);
    bool same = uuid_eq(now->version, p->schema->version);
    schema_unref(now);
    return same && n->ring->placed == p->ring->placed &&
           n->ring->change.epoch == p->ring->change.epoch && is_settled(n);
}

static int co_fn clean_table(pass *p, const table *t, key_ranges keep)
{
    storage *s = p->node->storage;
    cleanup_cursor cursor = {t->id, keep.p, keep.n};
    if (!is_current(p) || !storage_compaction_enabled(s, &t->id))
        return ERR_OVERLOADED;
    int r = storage_flush(s, &t->id, &p->err) < 0 ? p->err.code : 1;
    while (r > 0)
        r = is_current(p) ? storage_cleanup_step(s, &cursor, &p->err) : ERR_OVERLOADED;
    return r;
}

/* Keeps the more serious of two results. ERR_OVERLOADED only asks for another pass. */
static int worse(int a, int b)
{
    return a == 0 || (a == ERR_OVERLOADED && b < 0) ? b : a;
}

/* A node must keep its own shards of counters. If it regained the range from a replica that lacks
 * their newest values, its next increments would overwrite those. */
static int co_fn clean_keyspace(pass *p, const keyspace *ks, bytes pending)
{
    arena a;
    arena_init_shared(&a, 4096);
    const key_ranges keep = ranges_to_keep(pending, p->ring, ks, &a);
    const table_list tables = keyspace_tables(p->schema, ks);
    int r = 0;
    for (unsigned i = 0; i < tables.n && !key_ranges_are_all(keep); i++)
        if (!table_is_counter(tables.p[i]))
            r = worse(r, clean_table(p, tables.p[i], keep));
    arena_done(&a);
    return r;
}

static int co_fn run_pass(node *n, bytes pending)
{
    pass p = {n, ring_ref(n->ring), coordinator_schema(n->coordinator, n->home)};
    int r = 0;
    for (unsigned i = 0; i < p.schema->n_keyspaces; i++)
        if (replication_of(p.schema->keyspaces[i]))
            r = worse(r, clean_keyspace(&p, p.schema->keyspaces[i], pending));
    if (r < 0 && r != ERR_OVERLOADED && r != ERR_CANCELLED)
        log_warn(n->home->log, "Automatic cleanup failed and will be retried: %s", p.err.text);
    schema_unref(p.schema);
    ring_unref(p.ring);
    return r;
}

/* ---- the background task ---- */

/* A change may append more ranges during the pass. */
static void co_fn clean(auto_cleanup *c)
{
    env *home = c->node->home;
    buf done = {0};
    buf_bytes(&done, buf_view(&c->pending));
    if (!c->announced)
        log_info(home->log, "Starting automatic cleanup of the ranges that this node has lost");
    c->announced = true;
    int r = run_pass(c->node, buf_view(&done));
    int64_t retry_us = env_mono_us(home) + (r == ERR_OVERLOADED ? BUSY_US : FAILED_US);
    if (r == 0) {
        memmove(c->pending.p, c->pending.p + done.n, c->pending.n - done.n);
        c->pending.n -= done.n;
        c->announced = false;
        save(c);
        log_info(home->log, "Automatic cleanup completed");
    } else if (retry_us > c->not_before_us) {
        c->not_before_us = retry_us;
    }
    buf_done(&done);
}

/* Such a node changes the placement without moving data, so the lost ranges prove nothing. */
static bool co_fn give_up_for_unstreamed_peer(auto_cleanup *c)
{
    arena a;
    arena_init(&a, 256);
    const char *peer = bootstrap_unstreamed_peer(c->node, &a);
    if (peer) {
        log_warn(c->node->home->log,
                 "Skipping automatic cleanup, because /%s joined without streaming. Run nodetool "
                 "rebuild there, and then nodetool cleanup on this node",
                 peer);
        c->pending.n = 0;
        save(c);
    }
    arena_done(&a);
    return peer;
}

/* Reads that were planned before the change ended may still arrive. */
static void wait_for_old_reads(auto_cleanup *c)
{
    const config *own = c->node->config;
    int64_t ms = own->range_request_timeout_ms > own->read_request_timeout_ms
                     ? own->range_request_timeout_ms
                     : own->read_request_timeout_ms;
    c->not_before_us = env_mono_us(c->node->home) + ms * 1000;
}

static void co_fn run(void *arg)
{
    auto_cleanup *c = arg;
    const node *n = c->node;
    while (c->pending.n && node_is_in_cluster(n)) {
        if (give_up_for_unstreamed_peer(c))
            continue;
        if (n->ring->other)
            wait_for_old_reads(c);
        if (is_settled(n) && env_mono_us(n->home) >= c->not_before_us)
            clean(c);
        else
            background_sleep_us(&c->node->cluster_tasks, POLL_US);
    }
    c->running = false;
}

void auto_cleanup_start(auto_cleanup *c)
{
    wait_for_old_reads(c);
    if (c->running || !c->pending.n || !node_is_in_cluster(c->node))
        return;
    c->running = true;
    background_spawn(&c->node->cluster_tasks, run, c);
}

/* ---- topology changes ---- */

/* Only a join or a move takes ranges from nodes that stay. */
static bool has_handed_over(const node *n, const transition *known, const transition *next)
{
    return (next->kind == TRANSITION_JOIN || next->kind == TRANSITION_MOVE) &&
           next->step >= STEP_SWITCHED && known->step == STEP_STREAMING &&
           known->first_epoch == next->first_epoch &&
           n->ring->change.first_epoch == next->first_epoch &&
           !transition_find_absent(next, &n->host_id);
}

void co_fn auto_cleanup_see_record(auto_cleanup *c, const transition *known, const transition *next)
{
    const node *n = c->node;
    const size_t before = c->pending.n;
    if (!n->config->auto_cleanup || !has_handed_over(n, known, next))
        return;
    const ring *now = n->ring;
    ring *both = ring_next(
        &(ring_source){now->partitioner, now->endpoints, now->n_endpoints, now->local, known, now});
    schema *s = coordinator_schema(n->coordinator, n->home);
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        add_lost_ranges(c, both, s->keyspaces[i]);
    schema_unref(s);
    ring_unref(both);
    auto_cleanup_start(c);
    if (c->pending.n > before)
        save(c);
}

/* ---- life cycle ---- */

int co_fn auto_cleanup_load(auto_cleanup *c, err_info *err)
{
    arena a;
    bytes saved;
    arena_init(&a, 4096);
    int r = state_get(c->node, "cleanup", &a, &saved, err);
    if (r == 0 && saved.n && c->node->config->auto_cleanup)
        buf_bytes(&c->pending, saved);
    else if (r == 0 && saved.n)
        save(c);
    arena_done(&a);
    return r;
}

void co_fn auto_cleanup_stop(auto_cleanup *c)
{
    while (c && c->running) {
        if (c->announced)
            storage_stop_compactions(c->node->storage, COMPACTION_CLEANUP);
        env_sleep_us(c->node->home, STOP_POLL_US);
    }
}

auto_cleanup *auto_cleanup_new(node *n)
{
    auto_cleanup *c = xzalloc(sizeof *c);
    c->node = n;
    co_mutex_init(&c->lock);
    return c;
}

auto_cleanup *auto_cleanup_free(auto_cleanup *c)
{
    if (c)
        buf_done(&c->pending);
    free(c);
    return NULL;
}
