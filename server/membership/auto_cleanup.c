#include "server/membership/auto_cleanup.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/maintenance/cleanup.h"
#include "coordinator/stream/local_ranges.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/ledger.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

enum { POLL_US = 1000000, BUSY_US = 5000000, FAILED_US = 300000000, STOP_POLL_US = 10000 };

struct auto_cleanup {
    node *node;
    bool running, announced;
    int64_t not_before_us;
    uint64_t epoch; /* of the ring at the last auto_cleanup_start */
};

/* ---- the ledger ---- */

/* Streaming skips the ranges of system keyspaces whose replicas are down, so those stay. */
static key_ranges due_ranges(const ledger_entry *e, arena *a)
{
    return keyspace_is_system(e->keyspace)
               ? (key_ranges){0}
               : key_ranges_union(e->ranges[RANGES_COPIED], e->ranges[RANGES_DOUBTFUL], a);
}

static bool is_due(const node *n)
{
    arena a;
    arena_init_shared(&a, 4096);
    const ledger l = ledger_read(n->cluster->ledger, &a);
    bool any = false;
    for (unsigned i = 0; i < l.n && !any; i++)
        any = due_ranges(&l.entries[i], &a).n;
    arena_done(&a);
    return any;
}

/* A failure to store it only repeats some work after a restart. */
static void co_fn classify(const node *n, const char *keyspace, key_ranges r, range_class to)
{
    arena a;
    arena_init_shared(&a, 4096);
    ledger l = ledger_read(n->cluster->ledger, &a);
    ledger_entry *e = ledger_find(&l, keyspace);
    if (e)
        ledger_classify(e, key_ranges_common(r, due_ranges(e, &a), &a), to, &a);
    ledger_write(n->cluster->ledger, &l, &(err_info){0});
    arena_done(&a);
}

/* ---- one pass over the tables ---- */

typedef struct pass {
    node *node;
    ring *ring;
    schema *schema;
    ledger ledger;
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

/* A node must keep its own shards of counters. If it regained the range without streaming, its next
 * increments would overwrite their values. They are flushed so that old_data.h finds them. */
static int co_fn clean_table(pass *p, const table *t, key_ranges keep)
{
    storage *s = p->node->storage;
    cleanup_cursor cursor = {t->id, keep.p, keep.n};
    if (!is_current(p) || !(table_is_counter(t) || storage_compaction_enabled(s, &t->id)))
        return ERR_OVERLOADED;
    int r = storage_flush(s, &t->id, &p->err) < 0 ? p->err.code : !table_is_counter(t);
    while (r > 0)
        r = is_current(p) ? storage_cleanup_step(s, &cursor, &p->err) : ERR_OVERLOADED;
    return r;
}

/* After the snapshots the ranges count as copied, so that a repeated pass takes no more. */
static int co_fn keep_doubtful(pass *p, table_list tables, const ledger_entry *e, arena *a)
{
    node *n = p->node;
    const key_ranges doubtful = e->ranges[RANGES_DOUBTFUL];
    int r = 0;
    for (unsigned i = 0; i < tables.n && r == 0 && doubtful.n; i++) {
        r = storage_flush(n->storage, &tables.p[i]->id, &p->err);
        if (r == 0)
            r = cleanup_keep_copy(n->coordinator, REQUEST(n->home, a, &p->err), tables.p[i],
                                  doubtful);
    }
    if (r == 0 && !is_current(p))
        r = ERR_OVERLOADED;
    if (r == 0 && doubtful.n)
        classify(n, e->keyspace, doubtful, RANGES_COPIED);
    return r;
}

/* Keeps the more serious of two results. ERR_OVERLOADED only asks for another pass. */
static int worse(int a, int b)
{
    return a == 0 || (a == ERR_OVERLOADED && b < 0) ? b : a;
}

/* The ledger may be older than the ring, so the ranges that this node owns now are spared. */
static int co_fn clean_keyspace(pass *p, const ledger_entry *e, arena *a)
{
    const keyspace *ks = schema_keyspace(p->schema, e->keyspace);
    const replication *rep = ks ? ring_replication(p->ring, ks) : NULL;
    key_ranges due = due_ranges(e, a);
    if (!due.n || !rep)
        return due.n ? ERR_OVERLOADED : 0;
    due = key_ranges_subtract(due, ring_local_ranges(p->ring, rep, a), a);
    const table_list tables = keyspace_tables(p->schema, ks);
    int r = keep_doubtful(p, tables, e, a);
    if (r < 0)
        return r;
    for (unsigned i = 0; i < tables.n; i++)
        r = worse(r, clean_table(p, tables.p[i], key_ranges_complement(due, a)));
    if (r == 0 && is_current(p))
        classify(p->node, e->keyspace, due, RANGES_CLEAN);
    return r;
}

static int co_fn run_pass(node *n)
{
    arena a;
    arena_init_shared(&a, 4096);
    pass p = {n, ring_ref(n->ring), coordinator_schema(n->coordinator, n->home),
              ledger_read(n->cluster->ledger, &a)};
    int r = p.ledger.epoch == p.ring->change.epoch ? 0 : ERR_OVERLOADED;
    for (unsigned i = 0; i < p.ledger.n && p.ledger.epoch == p.ring->change.epoch; i++)
        r = worse(r, clean_keyspace(&p, &p.ledger.entries[i], &a));
    if (r < 0 && r != ERR_OVERLOADED && r != ERR_CANCELLED)
        log_warn(n->home->log, "Automatic cleanup failed and will be retried: %s", p.err.text);
    schema_unref(p.schema);
    ring_unref(p.ring);
    arena_done(&a);
    return r;
}

/* ---- the background task ---- */

static void co_fn clean(auto_cleanup *c)
{
    env *home = c->node->home;
    if (!c->announced)
        log_info(home->log, "Starting automatic cleanup of the ranges that this node has lost");
    c->announced = true;
    int r = run_pass(c->node);
    int64_t retry_us = env_mono_us(home) + (r == 0 || r == ERR_OVERLOADED ? BUSY_US : FAILED_US);
    if (r == 0 && !is_due(c->node)) {
        c->announced = false;
        log_info(home->log, "Automatic cleanup completed");
    } else if (retry_us > c->not_before_us) {
        c->not_before_us = retry_us;
    }
}

/* Such a node changes the placement without moving data, so the lost ranges prove nothing. */
static bool co_fn give_up_for_unstreamed_peer(const node *n)
{
    arena a;
    arena_init_shared(&a, 4096);
    const char *peer = bootstrap_unstreamed_peer(n, &a);
    if (peer) {
        log_warn(n->home->log,
                 "Skipping automatic cleanup, because /%s joined without streaming. Run nodetool "
                 "rebuild there, and then nodetool cleanup on this node",
                 peer);
        ledger l = ledger_read(n->cluster->ledger, &a);
        for (unsigned i = 0; i < l.n; i++)
            ledger_classify(&l.entries[i], due_ranges(&l.entries[i], &a), RANGE_CLASSES, &a);
        ledger_write(n->cluster->ledger, &l, &(err_info){0});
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
    while (node_is_in_cluster(n) && is_due(n)) {
        if (give_up_for_unstreamed_peer(n))
            continue;
        if (n->ring->other)
            wait_for_old_reads(c);
        if (is_settled(n) && env_mono_us(n->home) >= c->not_before_us)
            clean(c);
        else
            background_sleep_us(&c->node->cluster_tasks, POLL_US);
    }
    c->running = c->announced = false;
}

void auto_cleanup_start(auto_cleanup *c)
{
    if (c->epoch != c->node->ring->change.epoch || !c->running)
        wait_for_old_reads(c);
    c->epoch = c->node->ring->change.epoch;
    if (c->running || !c->node->config->auto_cleanup)
        return;
    c->running = true;
    background_spawn(&c->node->cluster_tasks, run, c);
}

/* ---- life cycle ---- */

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
    return c;
}

auto_cleanup *auto_cleanup_free(auto_cleanup *c)
{
    free(c);
    return NULL;
}
