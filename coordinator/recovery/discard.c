/* Deletes what this node has in a range that it gains. Such rows have missed deletions whose
 * tombstones may be purged by now, so they must not become visible. Rows that the owners may lack
 * stay, unless they are too old for that; those get a snapshot. */
#include "base/must.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/recovery/recovery_internal.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/maintenance.h"

/* Streaming skips the ranges of system keyspaces whose replicas are down, and old roles are better
 * than none. */
static key_ranges find_irreplaceable(const keyspace_work *w)
{
    bool is_down[RING_NODES_MAX];
    const ring *r = w->ring;
    if (!keyspace_is_system(w->ks->name) || r->change.kind == TRANSITION_REPLICATION)
        return (key_ranges){0};
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_down[i] = !r->endpoints[i].alive;
    return ring_ranges_of(r, ring_replication(r, w->ks), is_down, w->rq->arena);
}

/* An owned range has taken writes that no other replica may have, so recent copies stay there too.
 * Without recorded leftovers, only a table of counters can have old rows there. */
static key_ranges find_unusable(const keyspace_work *w, const table *t)
{
    arena *a = w->rq->arena;
    key_ranges old = key_ranges_subtract(work_ranges(w, RANGE_STALE), find_irreplaceable(w), a);
    old = key_ranges_subtract(old, holdings_usable(w->c, t, RANGES_DOUBTFUL, a), a);
    if (!table_is_counter(t))
        old = key_ranges_subtract(
            old,
            key_ranges_subtract(work_ranges(w, RANGE_OWNED), work_ranges(w, RANGES_LEFT_OVER), a),
            a);
    return key_ranges_subtract(old,
                               key_ranges_common(holdings_usable(w->c, t, RANGE_COPIED, a),
                                                 work_ranges(w, RANGE_OWNED), a),
                               a);
}

/* The writes of a pending range are not in SSTables yet. So without recorded leftovers, only those
 * are searched: for the tables that automatic cleanup leaves, and for late writes. Returns 1 if it
 * has deleted rows. */
static int co_fn discard_table(const keyspace_work *w, const table *t)
{
    coordinator *c = w->c;
    arena *a = w->rq->arena;
    const key_ranges old = find_unusable(w, t), keep = key_ranges_complement(old, a);
    const bool is_recorded = key_ranges_common(old, work_ranges(w, RANGES_LEFT_OVER), a).n;
    int r = work_find_rows(w, t, old, is_recorded);
    if (r <= 0)
        return r;
    must(!key_ranges_common(old, work_ranges(w, RANGE_ORPHANED), a).n || work_check(w) < 0);
    REACHED("a node deletes old rows before it gains their range");
    log_info(c->home->log, "Deleting old rows of %s.%s from the ranges that this node gains",
             t->keyspace, t->name);
    c->holdings->record.view.discarded = c->holdings->record.view.streaming;
    r = holdings_save(c, w->rq->err);
    if (r == 0)
        r = storage_flush(c->storage, &t->id, w->rq->err);
    if (r == 0)
        r = work_keep_copy(
            w, t, key_ranges_common(old, work_ranges(w, RANGES_DOUBTFUL | RANGE_OWNED), a));
    if (r == 0)
        r = work_check(w);
    if (r == 0)
        r = storage_drop_outside(c->storage, &t->id, keep.p, keep.n, w->rq->err);
    return r < 0 && !storage_was_dropped(c->storage, &t->id) ? r : 1;
}

/* A write that was deleted from an owned range may still be on its way to the other replicas, from
 * which this node then fetches it. */
static int co_fn discard_keyspace(const keyspace_work *w, void *arg)
{
    (void)arg;
    coordinator *c = w->c;
    const key_ranges stale = work_ranges(w, RANGE_STALE);
    const key_ranges owned = key_ranges_common(stale, work_ranges(w, RANGE_OWNED), w->rq->arena);
    int r = 0, deleted = 0;
    for (unsigned i = 0; i < w->tables.n && r >= 0; i++)
        deleted |= r = discard_table(w, w->tables.p[i]);
    if (r >= 0 && deleted && owned.n)
        background_sleep_us(&c->tasks, c->timeouts.write_us);
    if (r < 0 || (r = work_check(w)) < 0)
        return r;
    keyspace_holdings *k = holdings_of(c, w->ks->name);
    record_remove(&c->holdings->record, k, STATES(RANGE_STALE), stale);
    record_remove(&c->holdings->record, k, STATES(RANGE_COPIED | RANGE_STRAY), owned);
    return 0;
}

int co_fn discard_stale(coordinator *c, err_info *err)
{
    co_lock(c->home, &c->recovery->discarding);
    int r = recovery_each_keyspace(c, RANGE_STALE, discard_keyspace, NULL, err);
    co_unlock(c->home, &c->recovery->discarding);
    if (r != ERR_CANCELLED)
        holdings_changed(c);
    return r;
}

/* The record must be durable before the first row is streamed, or a restart would delete that. */
int co_fn recovery_prepare_stream(coordinator *c, uint64_t change, err_info *err)
{
    const ring_view *v = &c->holdings->record.view;
    int r = c->holdings->is_current && v->streaming == change
                ? discard_stale(c, err)
                : err_set(err, ERR_CANCELLED, "The topology change has ended");
    if (r == 0)
        r = holdings_save(c, err);
    return r < 0 ? r : v->discarded == change;
}

bool recovery_is_discarding(const coordinator *c)
{
    return c->recovery->discarding.held;
}
