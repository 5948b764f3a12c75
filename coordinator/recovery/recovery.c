#include <stdlib.h>

#include "base/alloc.h"
#include "base/log_history.h"
#include "coordinator/maintenance/auto_snapshot.h"
#include "coordinator/recovery/recovery_internal.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/maintenance.h"

enum {
    SAVE_PAUSE_US = 1000000,
    RETRY_US = 1000000,
    RETRY_MAX_US = 64000000,
    STOP_POLL_US = 10000,
};

/* ---- the work on one keyspace ---- */

key_ranges work_ranges(const keyspace_work *w, unsigned states)
{
    return record_ranges(holdings_of(w->c, w->ks->name), STATES(states), w->rq->arena);
}

int work_check(const keyspace_work *w)
{
    if (background_is_stopping(&w->c->tasks))
        return err_set(w->rq->err, ERR_CANCELLED, "This node is stopping");
    const bool holds = w->version && w->version == holdings_version(w->c, w->ks->name);
    return holds ? 0 : err_set(w->rq->err, ERR_CANCELLED, "The ring has changed");
}

static int co_fn find_in_sstables(const keyspace_work *w, const table *t, key_ranges r)
{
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
    REACHED("rows that are too old to be handed over get a snapshot");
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

/* ---- leftovers ---- */

static bool has_any(const coordinator *c, unsigned states, bool of_system)
{
    const keyspace_holdings *k;
    for (size_t at = 0; (k = record_walk(&c->holdings->record, &at));)
        if ((of_system || !keyspace_is_system(k->name)) &&
            record_overlaps(k, STATES(states), KEY_RANGE_ALL))
            return true;
    return false;
}

/* Forgets the foreign leftovers of a keyspace that turn out to have no rows. */
static int co_fn forget_if_empty(const keyspace_work *w, void *arg)
{
    (void)arg;
    const unsigned states = RANGES_DOUBTFUL | RANGE_ORPHANED;
    const key_ranges foreign = key_ranges_subtract(
        work_ranges(w, states), work_ranges(w, RANGE_OWNED | RANGE_PENDING), w->rq->arena);
    int found = 0;
    for (unsigned i = 0; i < w->tables.n && found == 0; i++)
        found = work_find_rows(w, w->tables.p[i], foreign, true);
    if (found == 0 && (found = work_check(w)) == 0)
        record_remove(&w->c->holdings->record, holdings_of(w->c, w->ks->name), STATES(states),
                      foreign);
    return found < 0 ? found : 0;
}

/* Of all keyspaces. It changes when there may be new leftovers. */
static uint64_t sum_versions(const coordinator *c)
{
    const keyspace_holdings *k;
    uint64_t sum = 0;
    for (size_t at = 0; (k = record_walk(&c->holdings->record, &at));)
        if (record_overlaps(k, STATES(RANGES_DOUBTFUL | RANGE_ORPHANED), KEY_RANGE_ALL))
            sum += holdings_version(c, k->name);
    return sum;
}

/* Returns 1 if it must wait: for a ring change to end, and then for the writes that were routed by
 * the old ring. *inspected is the sum_versions of the last inspection. */
static int co_fn tend_leftovers(coordinator *c, uint64_t *inspected, err_info *err)
{
    const ring *r = holdings_ring(c);
    const unsigned states = hand_over_states(r);
    const uint64_t versions = sum_versions(c);
    if (has_any(c, RANGE_STALE, true))
        return discard_stale(c, err) < 0 ? err->code : 1;
    if ((versions == *inspected && !has_any(c, states, false)) || !c->holdings->is_current ||
        r->other || !r->endpoints[r->local].placed)
        return 0;
    if (env_mono_us(c->home) < c->holdings->ring_change_us + c->timeouts.write_us)
        return 1;
    int code = 0;
    if (versions != *inspected)
        code =
            recovery_each_keyspace(c, RANGES_DOUBTFUL | RANGE_ORPHANED, forget_if_empty, NULL, err);
    *inspected = code == 0 ? versions : 0;
    if (code == 0)
        code = recovery_each_keyspace(c, states, hand_over_keyspace, NULL, err);
    holdings_changed(c);
    return code < 0 ? code : has_any(c, hand_over_states(holdings_ring(c)), false);
}

static void co_fn leftovers_loop(void *arg)
{
    coordinator *c = arg;
    err_info *why = &c->recovery->obstacle;
    uint64_t inspected = 0;
    for (int64_t pause_us = RETRY_US;;) {
        const uint64_t changes = c->holdings->changes;
        err_info err = {0};
        const int r = tend_leftovers(c, &inspected, &err);
        const bool has_failed = r < 0 && r != ERR_CANCELLED;
        if (has_failed && r != why->code)
            log_task(c->home->log, "repair", LOG_WARN,
                     "Rows that their owners may lack stay on this node for now: %s", err.text);
        *why = has_failed ? err : (err_info){0};
        const bool backs_off = has_failed && r != ERR_UNAVAILABLE && r != ERR_BOOTSTRAPPING;
        pause_us = !backs_off ? RETRY_US : pause_us < RETRY_MAX_US ? 2 * pause_us : pause_us;
        const bool goes_on = r != 0 || changes != c->holdings->changes;
        if (!background_wait_for(&c->tasks, &c->holdings->changed,
                                 goes_on ? env_mono_us(c->home) + pause_us : NO_DEADLINE))
            return;
    }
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
    if (c->recovery->auto_cleanup)
        background_spawn(&c->tasks, cleanup_loop, c);
}

void co_fn recovery_stop(coordinator *c)
{
    while (c->recovery->is_cleaning || recovery_is_discarding(c)) {
        storage_stop_compactions(c->storage, COMPACTION_CLEANUP);
        env_sleep_us(c->home, STOP_POLL_US);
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
