/* Keeps the replicas consistent when SSTables are imported. An import adds rows as files, which no
 * other replica gets. A running stream may already be past their keys, so during a ring change this
 * node repairs the table with the replicas that the change adds. */
#include "storage/maintenance/import.h"
#include "base/log_history.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/recovery/recovery_internal.h"
#include "coordinator/repair/repair_round.h"

enum { RETRY_US = 1000000 };

static keyspace_holdings *find_holdings(const coordinator *c, const uuid *id)
{
    const table *t = schema_table_by_id(current_schema(c, c->home), id);
    return t ? holdings_of(c, t->keyspace) : NULL;
}

static uint64_t find_version(const coordinator *c, const uuid *id)
{
    const keyspace_holdings *k = find_holdings(c, id);
    return k ? holdings_version(c, k->name) : 0;
}

static key_ranges find_own_ranges(const keyspace_holdings *k, arena *a)
{
    return key_ranges_subtract(record_ranges(k, STATES(RANGE_OWNED), a),
                               record_ranges(k, STATES(RANGE_STALE), a), a);
}

/* Returns the current holdings_version if all imported rows are in this node's ranges, and
 * otherwise 0. */
static uint64_t co_fn check_files(const coordinator *c, const import_event *e)
{
    arena a;
    arena_init_shared(&a, 4096);
    const uint64_t version = find_version(c, e->table);
    const key_ranges own = find_own_ranges(find_holdings(c, e->table), &a);
    const bool are_own = version && !import_has_keys_outside(e, own.p, own.n);
    arena_done(&a);
    return are_own ? version : 0;
}

/* Records the ranges of other nodes as kept leftovers, because the import may have added rows
 * there. Does nothing if check_files has found no foreign rows, as in a restore. Otherwise the
 * copies that the keyspace already has in those ranges would count as leftovers too. */
static void co_fn keep_foreign_ranges(coordinator *c, const import_event *e)
{
    keyspace_holdings *k = find_holdings(c, e->table);
    if (!k || (e->memo && e->memo == holdings_version(c, k->name)))
        return;
    arena a;
    arena_init_shared(&a, 4096);
    record_keep(&c->holdings->record, k, key_ranges_complement(find_own_ranges(k, &a), &a));
    arena_done(&a);
    holdings_changed(c);
    holdings_save(c, &(err_info){0}); /* a failure is retried in the background */
}

static int co_fn repair_with(coordinator *c, request *rq, repair_part part, uint16_t member)
{
    arena *a = rq->arena;
    const ring *before = ring_before(part.ring), *after = ring_after(part.ring);
    const replication *old = ring_replication(before, part.table->in);
    const key_ranges gained = key_ranges_subtract(
        ring_member_ranges(after, ring_replication(after, part.table->in), member, a),
        ring_member_ranges(before, old, member, a), a);
    const key_ranges due = key_ranges_common(gained, ring_local_ranges(before, old, a), a);
    int r = 0;
    part.others = &member;
    for (unsigned i = 0; i < due.n && r == 0; i++) {
        part.from = due.p[i].from;
        part.to = due.p[i].to;
        r = repair_compare(c, &part, &(repair_sums){0}, rq->err);
    }
    return r < 0 || !due.n
               ? r
               : repair_sync_replica(c, rq, &part.ring->endpoints[member], &part.table->id);
}

/* Repairs the table with each live replica that the running ring change adds. A new replica that is
 * down either fails the change, or fetches its ranges when it returns. */
static int co_fn repair_new_replicas(coordinator *c, const uuid *id, err_info *err)
{
    schema *s = coordinator_schema(c, c->home);
    const repair_part part = {schema_table_by_id(s, id), ring_ref(holdings_ring(c)), .n_others = 1,
                              .stop = &c->tasks.stopping};
    const bool moves = part.ring->other && part.table && keyspace_is_replicated(part.table->in);
    int r = 0;
    arena a;
    arena_init_shared(&a, 4096);
    for (unsigned i = 0; moves && i < part.ring->n_endpoints && r == 0; i++, arena_reset(&a))
        if (part.ring->endpoints[i].alive)
            r = repair_with(c, REQUEST(c->home, &a, err), part, (uint16_t)i);
    arena_done(&a);
    ring_unref(part.ring);
    schema_unref(s);
    return r;
}

void co_fn recovery_begin_import(coordinator *c, import_event *e)
{
    c->recovery->imports++;
    e->memo = check_files(c, e);
    keep_foreign_ranges(c, e);
}

/* Retries the repair until it succeeds or the node stops. If the ring change takes effect before
 * the repair has ended, this node keeps its rows in the ranges that it loses. */
void co_fn recovery_end_import(coordinator *c, import_event *e)
{
    err_info err = {0};
    for (bool is_logged = false; c->holdings->ring && repair_new_replicas(c, e->table, &err) < 0;
         is_logged = true) {
        if (!is_logged)
            log_task(c->home->log, "repair", LOG_WARN,
                     "Imported rows have not reached the new replicas yet: %s", err.text);
        if (!background_sleep_us(&c->tasks, RETRY_US))
            break;
    }
    keep_foreign_ranges(c, e);
    c->recovery->imports--;
}
