#include "server/membership/old_data.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/maintenance/cleanup.h"
#include "coordinator/stream/local_ranges.h"
#include "runtime/rare_path.h"
#include "server/membership/bootstrap.h"
#include "server/membership/cluster_internal.h"
#include "server/membership/ledger.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

enum { STOP_POLL_US = 10000 };

struct old_data {
    node *node;
    co_mutex lock;        /* held during a pass */
    bool pending_checked; /* for rows, since the ranges became pending */
};

/* One pass over the keyspaces, by the ring and the ledger as they were at its start. */
typedef struct pass {
    old_data *of;
    node *node;
    request *rq;
    ring *ring;
    schema *schema;
    ledger ledger;
    bool has_deleted;
} pass;

typedef int co_fn keyspace_step(pass *p, const keyspace *ks, const ledger_entry *e);

/* ---- rows ---- */

static bool has_unflushed_rows(const pass *p, const table *t)
{
    storage_table_stats stats;
    storage_stats(p->node->storage, &t->id, &stats);
    return stats.memtable_rows > 0;
}

/* Returns 1 if the table has a key in the ranges. */
static int co_fn find_in_table(pass *p, const table *t, key_ranges r, bool flushes)
{
    int found = cleanup_has_keys(p->node->coordinator, p->rq, t, r);
    if (found != 0 || !flushes || !r.n || !has_unflushed_rows(p, t))
        return found;
    found = storage_flush(p->node->storage, &t->id, p->rq->err);
    return found < 0 ? found : cleanup_has_keys(p->node->coordinator, p->rq, t, r);
}

static int co_fn find_rows(pass *p, const keyspace *ks, key_ranges r, bool flushes)
{
    const table_list tables = keyspace_stored_tables(p->schema, ks, p->rq->arena);
    int found = 0;
    for (unsigned i = 0; i < tables.n && found == 0 && r.n; i++)
        found = find_in_table(p, tables.p[i], r, flushes);
    return found;
}

/* Rows that were written for a later change must stay. */
static int check_current(const pass *p)
{
    const node *n = p->node;
    return node_is_in_cluster(n) && n->ring->change.first_epoch == p->ring->change.first_epoch &&
                   n->ring->change.step == p->ring->change.step
               ? 0
               : err_set(p->rq->err, ERR_CANCELLED, "The topology change has ended");
}

static int co_fn delete_from_table(pass *p, const table *t, key_ranges old, key_ranges doubtful)
{
    node *n = p->node;
    int r = storage_flush(n->storage, &t->id, p->rq->err);
    if (r == 0)
        r = cleanup_has_keys(n->coordinator, p->rq, t, old);
    if (r <= 0)
        return r;
    REACHED("a node deletes old rows before it gains their range");
    p->has_deleted = true;
    log_info(n->home->log, "Deleting old rows of %s.%s from the ranges that this node gains",
             t->keyspace, t->name);
    const key_ranges keep = key_ranges_complement(old, p->rq->arena);
    r = cleanup_keep_copy(n->coordinator, p->rq, t, doubtful);
    if (r == 0)
        r = check_current(p);
    return r < 0 ? r : storage_drop_outside(n->storage, &t->id, keep.p, keep.n, p->rq->err);
}

static int co_fn delete_rows(pass *p, const keyspace *ks, key_ranges old, key_ranges doubtful)
{
    const table_list tables = keyspace_stored_tables(p->schema, ks, p->rq->arena);
    int r = 0;
    for (unsigned i = 0; i < tables.n && r == 0 && old.n; i++) {
        r = delete_from_table(p, tables.p[i], old, doubtful);
        r = r < 0 && storage_was_dropped(p->node->storage, &tables.p[i]->id) ? 0 : r;
    }
    return r;
}

/* ---- the ledger ---- */

typedef struct entry_change {
    range_class class;
    key_ranges ranges;
    bool removes; /* from a class that is not foreign */
} entry_change;

/* Fails if the ring has moved on, because the ranges may then have another class. */
static int co_fn change_entry(pass *p, const keyspace *ks, entry_change c)
{
    arena a;
    arena_init_shared(&a, 4096);
    ledger now = ledger_read(p->node->cluster->ledger, &a);
    ledger_entry *e = ledger_find(&now, ks->name);
    int r = check_current(p);
    if (r == 0 && e && c.ranges.n) {
        key_ranges *list = &e->ranges[c.class];
        if (c.class < RANGES_CLEAN)
            *list = (c.removes ? key_ranges_subtract : key_ranges_union)(*list, c.ranges, &a);
        else
            ledger_classify(e, c.ranges, c.class, &a);
        r = ledger_write(p->node->cluster->ledger, &now, p->rq->err);
    }
    arena_done(&a);
    return r;
}

/* ---- the steps for one keyspace ---- */

/* Pending ranges are checked once and early, and only in SSTables, where their new writes are not
 * yet. That finds the tables that automatic cleanup leaves, and late writes. */
static int co_fn inspect(pass *p, const keyspace *ks, const ledger_entry *e)
{
    arena *a = p->rq->arena;
    key_ranges unknown = key_ranges_complement(e->ranges[RANGES_HELD], a), suspect = {0};
    for (range_class c = RANGES_CLEAN; c < RANGE_CLASSES; c++)
        unknown = key_ranges_subtract(unknown, e->ranges[c], a);
    if (!p->of->pending_checked && p->ledger.prepared != p->ring->change.first_epoch)
        suspect = key_ranges_common(e->ranges[RANGES_PENDING], e->ranges[RANGES_CLEAN], a);
    int r = find_rows(p, ks, suspect, false);
    if (r > 0)
        r = change_entry(p, ks, (entry_change){RANGES_COPIED, suspect});
    if (r == 0 && unknown.n && (r = find_rows(p, ks, unknown, true)) == 0)
        r = change_entry(p, ks, (entry_change){RANGES_CLEAN, unknown});
    const key_ranges stale = e->ranges[RANGES_STALE];
    if (r >= 0 && stale.n && (r = delete_rows(p, ks, stale, stale)) == 0)
        r = change_entry(p, ks, (entry_change){RANGES_STALE, stale, .removes = true});
    return r < 0 ? r : 0;
}

/* Streaming skips the ranges of system keyspaces whose replicas are down, and old roles are better
 * than none. */
static key_ranges find_irreplaceable(const pass *p, const keyspace *ks)
{
    bool is_down[RING_NODES_MAX];
    const ring *r = p->ring;
    if (!keyspace_is_system(ks->name) || r->change.kind == TRANSITION_REPLICATION)
        return (key_ranges){0};
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_down[i] = !r->endpoints[i].alive;
    return ring_ranges_of(r, ring_replication(r, ks), is_down, p->rq->arena);
}

static int co_fn prepare_change(pass *p, const keyspace *ks, const ledger_entry *e)
{
    arena *a = p->rq->arena;
    key_ranges old = key_ranges_subtract(e->ranges[RANGES_PENDING], e->ranges[RANGES_CLEAN], a);
    old = key_ranges_subtract(old, e->ranges[RANGES_ORPHANED], a);
    if (old.n)
        old = key_ranges_subtract(old, find_irreplaceable(p, ks), a);
    int r = delete_rows(p, ks, old, key_ranges_subtract(old, e->ranges[RANGES_COPIED], a));
    return r < 0 ? r : change_entry(p, ks, (entry_change){RANGES_CLEAN, old});
}

static int co_fn prepare_return(pass *p, const keyspace *ks, const ledger_entry *e)
{
    arena *a = p->rq->arena;
    key_ranges old = ring_local_ranges(p->ring, ring_replication(p->ring, ks), a);
    const key_ranges pending = e->ranges[RANGES_PENDING];
    old = key_ranges_subtract(key_ranges_union(old, pending, a), e->ranges[RANGES_HELD], a);
    old = key_ranges_subtract(old, key_ranges_common(pending, e->ranges[RANGES_CLEAN], a), a);
    old = key_ranges_subtract(old, e->ranges[RANGES_ORPHANED], a);
    if (keyspace_is_system(ks->name) && replication_total(ring_replication(p->ring, ks)) == 1)
        return 0;
    int r = delete_rows(p, ks, old, old);
    return r < 0 ? r : change_entry(p, ks, (entry_change){RANGES_HELD, old});
}

/* Fails if this node has rows whose replicas have all joined without streaming. */
static int co_fn check_leaving(pass *p, const keyspace *ks, const ledger_entry *e)
{
    arena *a = p->rq->arena;
    const ring *r = p->ring;
    bool has_streamed[RING_NODES_MAX];
    const char *unstreamed = bootstrap_unstreamed_peer(p->node, a);
    if (!unstreamed || keyspace_is_system(ks->name))
        return 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        has_streamed[i] = !r->endpoints[i].unstreamed;
    const key_ranges safe = ring_ranges_of(r, ring_replication(r, ks), has_streamed, a);
    int found = find_rows(p, ks, key_ranges_subtract(e->ranges[RANGES_ORPHANED], safe, a), true);
    return found <= 0 ? found
                      : err_set(p->rq->err, ERR_INVALID,
                                "This node has the only copies of some rows of keyspace %s, "
                                "because /%s has joined without streaming. Run nodetool rebuild "
                                "there first",
                                ks->name, unstreamed);
}

/* ---- passes; the lock is held ---- */

/* Returns 1 if it has deleted rows. */
static int co_fn run_pass(old_data *d, keyspace_step *step, err_info *err)
{
    node *n = d->node;
    arena a, room;
    arena_init_shared(&a, 16 << 10);
    arena_init_shared(&room, 16 << 10);
    pass p = {d,
              n,
              REQUEST(n->home, &room, err),
              ring_ref(n->ring),
              coordinator_schema(n->coordinator, n->home),
              ledger_read(n->cluster->ledger, &a)};
    int r = 0;
    for (unsigned i = 0; i < p.ledger.n && r == 0; i++) {
        const keyspace *ks = schema_keyspace(p.schema, p.ledger.entries[i].keyspace);
        if (ks && keyspace_is_replicated(ks))
            r = step(&p, ks, &p.ledger.entries[i]);
        arena_reset(&room);
    }
    if (r == 0)
        r = check_current(&p);
    if (r == 0 && step == inspect)
        d->pending_checked = p.ring->change.step == STEP_STREAMING;
    schema_unref(p.schema);
    ring_unref(p.ring);
    arena_done(&room);
    arena_done(&a);
    return r < 0 ? r : p.has_deleted;
}

/* The mark must be durable before the first row is streamed, or a restart would delete that. */
static int co_fn prepare_once(old_data *d, arena *a, err_info *err)
{
    ledger_store *store = d->node->cluster->ledger;
    const transition *t = &d->node->ring->change;
    const uint64_t change = t->first_epoch;
    ledger l = ledger_read(store, a);
    if (t->step != STEP_STREAMING || l.streaming != change)
        return err_set(err, ERR_CANCELLED, "The topology change has ended");
    if (l.prepared == change)
        return ledger_write(store, &l, err);
    int r = run_pass(d, inspect, err);
    if (r >= 0)
        r = run_pass(d, prepare_change, err);
    if (r < 0)
        return r;
    l = ledger_read(store, a);
    l.prepared = change;
    for (unsigned i = 0; i < l.n; i++) {
        key_ranges *of = l.entries[i].ranges;
        of[RANGES_HELD] = key_ranges_union(of[RANGES_HELD], of[RANGES_PENDING], a);
    }
    return ledger_write(store, &l, err) < 0 ? err->code : r;
}

/* ---- entry points ---- */

static int co_fn run_locked(old_data *d, keyspace_step *step, err_info *err)
{
    co_lock(d->node->home, &d->lock);
    int r = run_pass(d, step, err);
    co_unlock(d->node->home, &d->lock);
    return r;
}

int co_fn old_data_inspect(old_data *d, err_info *err)
{
    return run_locked(d, inspect, err);
}

int co_fn old_data_prepare_return(old_data *d, err_info *err)
{
    return run_locked(d, prepare_return, err);
}

int co_fn old_data_check_leaving(old_data *d, err_info *err)
{
    int r = run_locked(d, check_leaving, err);
    return r == ERR_CANCELLED ? 0 : r; /* all keyspaces have passed, and the ring has moved on */
}

int co_fn old_data_prepare_change(old_data *d, err_info *err)
{
    arena a;
    arena_init_shared(&a, 16 << 10);
    co_lock(d->node->home, &d->lock);
    int r = prepare_once(d, &a, err);
    co_unlock(d->node->home, &d->lock);
    arena_done(&a);
    return r;
}

bool old_data_is_busy(const old_data *d)
{
    return d && d->lock.held;
}

void co_fn old_data_stop(old_data *d)
{
    while (old_data_is_busy(d)) {
        storage_stop_compactions(d->node->storage, COMPACTION_CLEANUP);
        env_sleep_us(d->node->home, STOP_POLL_US);
    }
}

old_data *old_data_new(node *n)
{
    old_data *d = xzalloc(sizeof *d);
    d->node = n;
    co_mutex_init(&d->lock);
    return d;
}

old_data *old_data_free(old_data *d)
{
    free(d);
    return NULL;
}
