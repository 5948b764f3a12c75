/* cleanup: a node lets go of the keys that are not its own (any more). */
#include "coordinator/maintenance/cleanup.h"

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/maintenance/auto_snapshot.h"
#include "coordinator/stream/local_ranges.h"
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
    const replication *rep = t ? ring_replication(t->in) : NULL;
    int code = rep ? check_ring(r, rq->err) : 0;
    if (!rep || code < 0)
        return code;
    key_ranges own = ring_local_ranges(r, rep, rq->arena);
    key_ranges foreign = key_ranges_subtract((key_ranges){&KEY_RANGE_ALL, 1}, own, rq->arena);
    *ret = foreign.p;
    return (int)foreign.n;
}

/* The rows that this node drops for such a peer may be the only replicas. */
static int co_fn keep_copy(coordinator *c, uuid table, const char *name, const char *peer,
                           err_info *err)
{
    storage_table_stats stats;
    storage_stats(c->storage, &table, &stats);
    int r = coordinator_auto_snapshot(c, (auto_snapshot){"cleanup", table, name, 0}, err);
    if (r == 0 && c->auto_snapshot && stats.sstables)
        log_warn(
            c->home->log,
            "Cleanup of %s took a snapshot (cleanup-...), because /%s joined without streaming "
            "its rows. Clear the snapshot when that node has them",
            name, peer);
    return r;
}

int co_fn cleanup_table(coordinator *c, request *rq, const uuid *table, const char *unstreamed_peer)
{
    must(rq->env == c->home);
    const ring *r = current_ring(c, c->home);
    const struct table *t = schema_table_by_id(current_schema(c, c->home), table);
    const replication *rep;
    int code = t ? keyspace_replication(t->in, &rep, rq->err) : 0;
    if (!t || code < 0 || rep->strategy == STRATEGY_LOCAL)
        return code;
    const char *name = arena_strdup(rq->arena, t->name);
    key_ranges k = ring_local_ranges(r, rep, rq->arena);
    code = check_ring(r, rq->err);
    if (code == 0)
        code = storage_flush(c->storage, table, rq->err);
    if (code == 0 && unstreamed_peer && !key_ranges_are_all(k))
        code = keep_copy(c, *table, name, unstreamed_peer, rq->err);
    return code < 0 ? code : storage_cleanup(c->storage, table, k.p, k.n, rq->err);
}
