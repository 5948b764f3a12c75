#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/maintenance/auto_snapshot.h"
#include "coordinator/recovery/cleanup.h"
#include "coordinator/recovery/recovery_internal.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/excise.h"
#include "storage/maintenance/maintenance.h"

enum { SAVE_PAUSE_US = 1000000, STOP_AGAIN_US = 100000 };

/* ---- the work on one keyspace ---- */

key_ranges work_ranges(const keyspace_work *w, unsigned states)
{
    return record_ranges(holdings_of(w->c, w->ks->name), STATES(states), w->rq->arena);
}

key_ranges work_spare_shared(const keyspace_work *w, const table *t, key_ranges r)
{
    if (strcmp(t->keyspace, "system_auth") != 0 || strcmp(t->name, "roles") != 0)
        return r;
    key_range k =
        key_range_of_partition(w->ring->partitioner, BYTES_LIT(DEFAULT_ROLE), w->rq->arena);
    return key_ranges_subtract(r, (key_ranges){&k, 1}, w->rq->arena);
}

int work_check(const keyspace_work *w)
{
    if (background_is_stopping(&w->c->tasks))
        return err_set(w->rq->err, ERR_CANCELLED, "This node is stopping");
    const bool holds = w->version && w->version == holdings_version(w->c, w->ks->name);
    return holds ? 0 : err_set(w->rq->err, ERR_CANCELLED, "The ring has changed");
}

/* Returns 1 if the table's SSTables have a key in the ranges. A file that could not be opened
 * counts as having one. */
static int co_fn find_in_sstables(const keyspace_work *w, const table *t, key_ranges r)
{
    if (storage_check_opened(w->c->storage, &t->id, &(err_info){0}) < 0)
        return 1;
    const key_ranges others = key_ranges_complement(r, w->rq->arena);
    return storage_has_keys_outside(w->c->storage, &t->id, others.p, others.n, w->rq->err);
}

int co_fn work_find_rows(const keyspace_work *w, const table *t, key_ranges r, bool flushes)
{
    storage *s = w->c->storage;
    if (!r.n || !storage_has_rows(s, &t->id))
        return 0;
    int found = flushes ? storage_flush(s, &t->id, w->rq->err) : 0;
    if (found == 0)
        found = find_in_sstables(w, t, r);
    return found < 0 && storage_was_dropped(s, &t->id) ? 0 : found;
}

int co_fn work_keep_copy(const keyspace_work *w, const table *t, key_ranges r)
{
    int code = work_find_rows(w, t, r, false);
    if (code <= 0)
        return code;
    REACHED("rows that their owners may lack get a snapshot");
    code = coordinator_auto_snapshot(w->c, (auto_snapshot){"cleanup", t->id, t->name, 0, true},
                                     w->rq->err);
    if (code == 0)
        log_warn(w->c->home->log,
                 "Took a snapshot (cleanup-...) of %s.%s before deleting rows of other nodes' "
                 "ranges, because their owners may lack some of them. If no row is missing, remove "
                 "it with nodetool clearsnapshot",
                 t->keyspace, t->name);
    return code;
}

const char *recovery_unstreamed_peer(const ring *r)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].placed && r->endpoints[i].unstreamed)
            return r->endpoints[i].address;
    return NULL;
}

int co_fn recovery_each_keyspace(coordinator *c, unsigned states, keyspace_step *step, void *arg,
                                 err_info *err)
{
    schema *s = coordinator_schema(c, c->home);
    int worst = 0;
    arena a;
    arena_init_shared(&a, 16 << 10);
    for (unsigned i = 0; i < s->n_keyspaces; i++, arena_reset(&a)) {
        const keyspace *ks = s->keyspaces[i];
        if (!keyspace_is_replicated(ks) ||
            !record_overlaps(holdings_of(c, ks->name), STATES(states), KEY_RANGE_ALL))
            continue;
        err_info why = {0};
        schema *now = coordinator_newest_schema(c);
        keyspace_work w = {c, REQUEST(c->home, &a, &why), ring_ref(holdings_ring(c)),
                           schema_keyspace(now, ks->name),
                           .version = holdings_version(c, ks->name)};
        int r = 0;
        if (w.ks && keyspace_is_replicated(w.ks) && (r = work_check(&w)) == 0) {
            w.tables = keyspace_stored_tables(now, w.ks, &a);
            r = step(&w, arg);
        }
        if (r < 0 && (worst == 0 || worst == ERR_CANCELLED))
            worst = err_set(err, r, "%s", why.text);
        ring_unref(w.ring);
        schema_unref(now);
    }
    arena_done(&a);
    schema_unref(s);
    return worst;
}

bool recovery_has_any(const coordinator *c, unsigned states)
{
    const keyspace_holdings *k;
    for (size_t at = 0; (k = record_walk(&c->holdings->record, &at));)
        if (record_overlaps(k, STATES(states), KEY_RANGE_ALL))
            return true;
    return false;
}

/* ---- the record ---- */

static void co_fn save_loop(void *arg)
{
    coordinator *c = arg;
    holdings *h = c->holdings;
    bool has_failed = false;
    for (uint64_t saved = 0; !background_is_stopping(&c->tasks);) {
        const uint64_t changes = h->changes;
        err_info err = {0};
        if (saved == changes) {
            background_wait_for(&c->tasks, &h->changed, NO_DEADLINE);
            continue;
        }
        if (holdings_save(c, &err) == 0)
            saved = changes;
        else if (!has_failed && !background_is_stopping(&c->tasks))
            log_warn(c->home->log, "Failed to save which ranges this node holds: %s", err.text);
        has_failed = err.code;
        background_sleep_us(&c->tasks, SAVE_PAUSE_US);
    }
}

/* ---- life cycle ---- */

void recovery_start(coordinator *c)
{
    background_spawn(&c->tasks, save_loop, c);
    background_spawn(&c->tasks, fetch_loop, c);
    background_spawn(&c->tasks, leftovers_loop, c);
    if (c->hints) {
        missed_writes_start(c);
        hints_space_start(c);
    }
    if (c->recovery->auto_cleanup)
        background_spawn(&c->tasks, cleanup_loop, c);
}

/* Cleanup runs one compaction after another, so the request to stop is repeated. */
void co_fn recovery_stop(coordinator *c)
{
    while (c->recovery->is_cleaning || recovery_is_discarding(c)) {
        storage_stop_compactions(c->storage, COMPACTION_CLEANUP);
        co_wait(c->home, &c->holdings->changed, env_mono_us(c->home) + STOP_AGAIN_US);
    }
}

recovery *recovery_new(const coordinator_options *o)
{
    recovery *x = xzalloc(sizeof *x);
    x->auto_cleanup = o->auto_cleanup;
    co_mutex_init(&x->discarding);
    return x;
}

recovery *recovery_free(recovery *x)
{
    free(x);
    return NULL;
}
