/* The record knows in which ranges the node may have leftovers. This file looks for their rows. */
#include "base/log_history.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/recovery/recovery_internal.h"

enum { RETRY_US = 1000000, RETRY_MAX_US = 64000000, LAG_MAX_US = 30000000 };

/* Returns 1 if a table has rows in the ranges that belong on other nodes alone. */
static int co_fn find_leftovers(const keyspace_work *w, key_ranges r)
{
    int found = 0;
    for (unsigned i = 0; i < w->tables.n && found == 0; i++)
        found = work_find_rows(w, w->tables.p[i], work_spare_shared(w, w->tables.p[i], r), true);
    return found;
}

/* ---- kept ranges ---- */

/* Searches the ranges of other nodes in which this node keeps leftover rows of a keyspace, and
 * forgets those ranges if they have no rows. */
static int co_fn inspect(const keyspace_work *w, void *arg)
{
    (void)arg;
    const key_ranges foreign = key_ranges_subtract(
        work_ranges(w, RANGE_KEPT), work_ranges(w, RANGE_OWNED | RANGE_PENDING), w->rq->arena);
    if (holdings_of(w->c, w->ks->name)->inspected == w->version)
        return 0;
    const uint64_t changes = w->c->holdings->changes;
    const int found = find_leftovers(w, foreign);
    const int r = found < 0 ? found : work_check(w);
    if (r < 0)
        return r;
    keyspace_holdings *k = holdings_of(w->c, w->ks->name);
    /* A cleanup may have deleted the rows since they were found. */
    k->inspected = changes == w->c->holdings->changes ? w->version : 0;
    k->keeps_rows = found;
    if (!found) {
        record_remove(&w->c->holdings->record, k, STATES(RANGE_KEPT), foreign);
        holdings_changed(w->c);
    }
    return 0;
}

bool recovery_keeps_rows(const coordinator *c, const char *keyspace)
{
    const keyspace_holdings *k = holdings_of(c, keyspace);
    return k && k->keeps_rows && record_overlaps(k, STATES(RANGE_KEPT), KEY_RANGE_ALL);
}

/* Deletes or accepts old rows in the ranges that this node has gained, and searches other nodes'
 * ranges for leftover rows that it keeps. Returns 1 if it must be called again. The search waits
 * for a ring change to end, and then for the writes that were routed by the old ring. */
static int co_fn process_leftovers(coordinator *c, err_info *err)
{
    const int r = recovery_has_any(c, RANGE_STALE) ? discard_stale(c, false, err) : 0;
    const ring *now = holdings_ring(c);
    if (r < 0 || !recovery_has_any(c, RANGE_KEPT) || !c->holdings->is_current || now->other ||
        !now->endpoints[now->local].placed)
        return r < 0 ? r : recovery_has_any(c, RANGE_STALE);
    if (env_mono_us(c->home) < c->holdings->ring_change_us + c->timeouts.write_us)
        return 1;
    return recovery_each_keyspace(c, RANGE_KEPT, inspect, NULL, err) < 0
               ? err->code
               : recovery_has_any(c, RANGE_STALE);
}

void co_fn leftovers_loop(void *arg)
{
    coordinator *c = arg;
    for (int64_t pause_us = RETRY_US;;) {
        const uint64_t changes = c->holdings->changes;
        err_info err = {0};
        const int r = process_leftovers(c, &err);
        const bool has_failed = r < 0 && r != ERR_CANCELLED;
        if (has_failed && pause_us == RETRY_US)
            log_task(c->home->log, "repair", LOG_WARN,
                     "Failed to examine this node's old rows, which will be retried: %s", err.text);
        pause_us = !has_failed ? RETRY_US : pause_us < RETRY_MAX_US ? 2 * pause_us : pause_us;
        const bool goes_on = r != 0 || changes != c->holdings->changes;
        if (!background_wait_for(&c->tasks, &c->holdings->changed,
                                 goes_on ? env_mono_us(c->home) + pause_us : NO_DEADLINE))
            return;
    }
}

/* ---- leaving the ring ---- */

static int co_fn check_leaving(const keyspace_work *w, void *arg)
{
    (void)arg;
    arena *a = w->rq->arena;
    const ring *r = w->ring;
    const char *unstreamed = recovery_unstreamed_peer(r);
    if (!unstreamed || coordinator_is_expendable(w->c, w->ks->name))
        return 0;
    const int found = find_leftovers(
        w, key_ranges_common(work_ranges(w, RANGE_KEPT),
                             ring_wholly_unstreamed_ranges(r, ring_replication(r, w->ks), a), a));
    return found <= 0 ? found
                      : err_set(w->rq->err, ERR_INVALID,
                                "This node has the only copies of some rows of keyspace %s, "
                                "because /%s has joined without streaming. Run nodetool rebuild "
                                "there first",
                                w->ks->name, unstreamed);
}

/* Returns ERR_INVALID if this node is leaving with the only copies of rows that a peer has yet to
 * fetch with a rebuild. Retries for a while, because the record lags for a moment at each step of
 * another node's ring change. */
int co_fn recovery_check_leaving(coordinator *c, err_info *err)
{
    const int64_t deadline = env_mono_us(c->home) + LAG_MAX_US;
    int r;
    while ((r = recovery_each_keyspace(c, RANGE_KEPT, check_leaving, NULL, err)) == ERR_CANCELLED &&
           env_mono_us(c->home) < deadline &&
           background_wait_for(&c->tasks, &c->holdings->changed, env_mono_us(c->home) + RETRY_US))
        *err = (err_info){0};
    return r;
}
