#include "coordinator/maintenance/cleanup.h"

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/maintenance/auto_snapshot.h"
#include "coordinator/stream/local_ranges.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

static int check_ring(const ring *r, err_info *err)
{
    const endpoint *self = &r->endpoints[r->local];
    if (self->status != ENDPOINT_NORMAL || self->n_tokens == 0)
        return err_set(err, ERR_INVALID, "Cleanup cannot run before a node has joined the ring");
    if (r->other)
        return err_set(err, ERR_INVALID, "Cleanup cannot run while ranges move in the ring");
    return 0;
}

int cleanup_foreign_ranges(coordinator *c, request *rq, const uuid *table, const key_range **ret)
{
    const ring *r = current_ring(c, rq->env);
    const struct table *t = schema_table_by_id(current_schema(c, rq->env), table);
    const replication *rep = t ? ring_replication(r, t->in) : NULL;
    int code = rep ? check_ring(r, rq->err) : 0;
    if (!rep || code < 0)
        return code;
    key_ranges own = ring_local_ranges(r, rep, rq->arena);
    key_ranges foreign = key_ranges_complement(own, rq->arena);
    *ret = foreign.p;
    return (int)foreign.n;
}

int co_fn cleanup_has_keys(coordinator *c, request *rq, const table *t, key_ranges r)
{
    key_ranges others = key_ranges_complement(r, rq->arena);
    return r.n ? storage_has_keys_outside(c->storage, &t->id, others.p, others.n, rq->err) : 0;
}

int co_fn cleanup_keep_copy(coordinator *c, request *rq, const table *t, key_ranges r)
{
    int code = cleanup_has_keys(c, rq, t, r);
    if (code <= 0)
        return code;
    REACHED("rows that may be the only replicas get a snapshot");
    code =
        coordinator_auto_snapshot(c, (auto_snapshot){"cleanup", t->id, t->name, 0, true}, rq->err);
    if (code == 0)
        log_warn(c->home->log,
                 "Took a snapshot (cleanup-...) of %s.%s before deleting rows of other nodes' "
                 "ranges, because their owners may lack some of them. If no row is missing, remove "
                 "it with nodetool clearsnapshot",
                 t->keyspace, t->name);
    return code;
}

/* The rows that this node drops for such a peer may be the only replicas. */
static int co_fn keep_copy_for(coordinator *c, const table *t, const char *peer, err_info *err)
{
    storage_table_stats stats;
    storage_stats(c->storage, &t->id, &stats);
    int r = coordinator_auto_snapshot(c, (auto_snapshot){"cleanup", t->id, t->name, 0, true}, err);
    if (r == 0 && stats.sstables)
        log_warn(
            c->home->log,
            "Cleanup of %s took a snapshot (cleanup-...), because /%s joined without streaming "
            "its rows. Clear the snapshot when that node has them",
            t->name, peer);
    return r;
}

static int co_fn keep_doubtful(coordinator *c, request *rq, const table *t, key_ranges own,
                               const cleanup_doubt *d)
{
    if (key_ranges_are_all(own))
        return 0;
    if (d->unstreamed_peer)
        return keep_copy_for(c, t, d->unstreamed_peer, rq->err);
    key_ranges safe = key_ranges_union(own, d->copied, rq->arena);
    return cleanup_keep_copy(c, rq, t, key_ranges_complement(safe, rq->arena));
}

/* The ring is checked again after the steps that suspend, because a range may be coming back. */
static int co_fn clean_placed(coordinator *c, request *rq, const table *t, const cleanup_doubt *d)
{
    const ring *r = current_ring(c, c->home);
    const uint64_t epoch = r->change.epoch;
    const key_ranges own = ring_local_ranges(r, ring_replication(r, t->in), rq->arena);
    int code = check_ring(r, rq->err);
    if (code == 0)
        code = storage_flush(c->storage, &t->id, rq->err);
    if (code == 0)
        code = keep_doubtful(c, rq, t, own, d);
    if (code == 0 && ring_changed_since(c, c->home, epoch))
        code = err_set(rq->err, ERR_INVALID, "Cleanup cannot run while ranges move in the ring");
    return code < 0 ? code : storage_cleanup(c->storage, &t->id, own.p, own.n, rq->err);
}

int co_fn cleanup_table(coordinator *c, request *rq, const uuid *table, const cleanup_doubt *d)
{
    must(rq->env == c->home);
    schema *s = coordinator_schema(c, c->home);
    const struct table *t = schema_table_by_id(s, table);
    const replication *rep;
    int code = t ? keyspace_replication(t->in, &rep, rq->err) : 0;
    if (t && code == 0 && keyspace_is_replicated(t->in))
        code = clean_placed(c, rq, t, d);
    schema_unref(s);
    return code;
}
