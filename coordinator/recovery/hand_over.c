/* Pushes leftovers to the owners of their ranges, which may lack them. Rows that are too old for
 * that (holdings_usable) are only compared. If the owners lack some of those, they stay here. */
#include "base/log_history.h"
#include "coordinator/placement/local_ranges.h"
#include "coordinator/recovery/recovery_internal.h"
#include "coordinator/repair/repair_round.h"
#include "coordinator/stream/sources.h"
#include "runtime/rare_path.h"

/* ---- one table ---- */

static int refuse_to_write(void *arg, request *rq, mutation *m)
{
    (void)arg, (void)m;
    return err_set(rq->err, ERR_EXISTS, "an owner lacks a row");
}

typedef enum push_mode {
    PUSH_NOTHING, /* ERR_EXISTS: an owner lacks a row */
    PUSH_TO_ALL,  /* ERR_UNAVAILABLE, after the other pieces: an owner is down */
    PUSH_TO_LIVE
} push_mode;

static int check_owners(const keyspace_work *w, const ring_piece *p, const table *t)
{
    const ring *r = w->ring;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (p->is_replica[i] && !r->endpoints[i].alive)
            return err_set(w->rq->err, ERR_UNAVAILABLE, "/%s, an owner of rows of %s%s%s, is down",
                           r->endpoints[i].address, w->ks->name, t ? "." : "", t ? t->name : "");
    return 0;
}

/* Each owner that is up is compared alone, so that it gets only this node's rows. */
static int co_fn push_piece(repair_part part, const keyspace_work *w, const ring_piece *p,
                            repair_sums *sums, bool *ret_asked)
{
    const ring *r = w->ring;
    int code = 0;
    for (uint16_t i = 0; i < r->n_endpoints && code == 0; i++) {
        if (!p->is_replica[i] || i == r->local || !r->endpoints[i].alive)
            continue;
        part.others = &i;
        part.from = p->range.from;
        part.to = p->range.to;
        ret_asked[i] = true;
        code = repair_compare(w->c, &part, sums, w->rq->err);
    }
    return code;
}

static int co_fn push(const keyspace_work *w, const table *t, key_ranges ranges, push_mode mode)
{
    const ring *r = w->ring;
    const repair_part part = {t,
                              w->ring,
                              .n_others = 1,
                              .push = true,
                              .stop = &w->c->tasks.stopping,
                              .filter = mode == PUSH_NOTHING ? refuse_to_write : NULL};
    bool *asked = arena_array(w->rq->arena, bool, r->n_endpoints);
    repair_sums sums = {0};
    int code = work_find_rows(w, t, ranges, true), waits = 0;
    if (code <= 0)
        return code;
    const ring_pieces all = sources_cut(ring_after(r), w->ks, ranges, w->rq->arena);
    for (const ring_piece *p = all.p; p < all.p + all.n && code >= 0; p++) {
        code = work_check(w);
        if (code == 0 &&
            (code = work_find_rows(w, t, (key_ranges){(key_range *)&p->range, 1}, false)) > 0 &&
            (mode == PUSH_TO_LIVE || (code = check_owners(w, p, t)) == 0))
            code = push_piece(part, w, p, &sums, asked);
        waits = code == ERR_UNAVAILABLE ? code : waits;
        code = code == ERR_UNAVAILABLE ? 0 : code;
    }
    for (uint16_t i = 0; i < r->n_endpoints && code == 0; i++)
        code = asked[i] ? repair_sync_replica(w->c, w->rq, &r->endpoints[i], &t->id) : 0;
    if (sums.rows) {
        REACHED("a node hands over rows that their owners lack");
        log_task(w->c->home->log, "repair", LOG_INFO,
                 "Handed %llu rows of %s.%s over to their owners", (unsigned long long)sums.rows,
                 t->keyspace, t->name);
    }
    return storage_was_dropped(w->c->storage, &t->id) ? 0 : code < 0 ? code : waits;
}

int co_fn hand_over_table(const keyspace_work *w, const table *t, key_ranges r)
{
    return push(w, t, key_ranges_subtract(r, work_ranges(w, RANGE_STALE), w->rq->arena),
                PUSH_TO_ALL);
}

/* ---- automatic hand-over ---- */

/* An operator who adds a node without streaming moves its rows with a rebuild. */
unsigned hand_over_states(const ring *r)
{
    return RANGE_ORPHANED | (recovery_unstreamed_peer(r) ? 0 : RANGE_UNSHARED);
}

/* Returns 1 if the owners lack rows that are too old to be handed over. */
static int co_fn hand_over_or_compare(const keyspace_work *w, const table *t, key_ranges due)
{
    arena *a = w->rq->arena;
    const key_ranges usable =
        key_ranges_common(due, holdings_usable(w->c, t, RANGE_UNSHARED, a), a);
    const key_ranges old =
        key_ranges_subtract(key_ranges_subtract(due, usable, a), work_ranges(w, RANGE_OWNED), a);
    int r = hand_over_table(w, t, usable);
    if (r == 0)
        r = push(w, t, old, PUSH_NOTHING);
    if (r != ERR_EXISTS)
        return r;
    REACHED("leftovers that differ from their owners' rows are too old to be handed over");
    log_warn(
        w->c->home->log,
        "This node keeps rows of %s.%s from ranges that it has lost, because their owners lack "
        "some of them. Those may have been deleted since, and are too old for "
        "gc_grace_seconds to tell. nodetool cleanup moves them to a snapshot",
        t->keyspace, t->name);
    return 1;
}

/* Orphaned rows do not wait for an owner that is down, because the others may purge the tombstones
 * of those rows meanwhile. For that owner, they then count as any other leftovers. */
static int co_fn share_orphans(const keyspace_work *w)
{
    const ring *r = w->ring;
    arena *a = w->rq->arena;
    bool is_up[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_endpoints; i++)
        is_up[i] = r->endpoints[i].alive;
    const key_ranges due =
        key_ranges_common(work_ranges(w, RANGE_ORPHANED),
                          ring_quorum_ranges(r, ring_replication(r, w->ks), is_up, a), a);
    int code = 0;
    for (unsigned i = 0; i < w->tables.n && code == 0; i++)
        code = push(w, w->tables.p[i], due, PUSH_TO_LIVE);
    if (code == 0 && (code = work_check(w)) == 0)
        record_move(&w->c->holdings->record, holdings_of(w->c, w->ks->name), STATES(RANGE_ORPHANED),
                    due, RANGE_UNSHARED);
    return code;
}

/* The system keyspaces of a node that has started alone have rows that the ring must not get. */
int co_fn hand_over_keyspace(const keyspace_work *w, void *arg)
{
    (void)arg;
    holdings_record *record = &w->c->holdings->record;
    const unsigned states = hand_over_states(w->ring);
    const key_ranges due = work_ranges(w, states);
    const ring_pieces all = sources_cut(w->ring, w->ks, due, w->rq->arena);
    int r = 0, differs = 0;
    if (keyspace_is_system(w->ks->name))
        return 0;
    for (unsigned i = 0; i < all.n && r == 0; i++)
        r = check_owners(w, &all.p[i], NULL);
    if (r < 0)
        return share_orphans(w) < 0 ? w->rq->err->code : r;
    for (unsigned i = 0; i < w->tables.n && r >= 0; i++)
        differs |= r = hand_over_or_compare(w, w->tables.p[i], due);
    if (r < 0 || (r = work_check(w)) < 0)
        return r;
    keyspace_holdings *k = holdings_of(w->c, w->ks->name);
    record_remove(record, k, STATES(states), work_ranges(w, RANGE_OWNED));
    record_move(record, k, STATES(RANGE_ORPHANED), due, RANGE_COPIED);
    record_move(record, k, STATES(states), due, differs ? RANGE_STRAY : RANGE_COPIED);
    return 0;
}

const err_info *recovery_awaits_hand_over(const coordinator *c, const keyspace *ks)
{
    const holding_filter due = {hand_over_states(holdings_ring(c)), .causes = CAUSE_RING_CHANGE};
    const bool awaits = !keyspace_is_system(ks->name) &&
                        record_overlaps(holdings_of(c, ks->name), &due, KEY_RANGE_ALL);
    return awaits ? &c->recovery->obstacle : NULL;
}

/* ---- during a ring change ---- */

/* The change may fail, so the record stays as it is. */
static int co_fn hand_over_usable(const keyspace_work *w, void *arg)
{
    const unsigned states = *(const unsigned *)arg;
    arena *a = w->rq->arena;
    int r = 0;
    for (unsigned i = 0; i < w->tables.n && r == 0 && !keyspace_is_system(w->ks->name); i++) {
        const key_ranges usable = holdings_usable(w->c, w->tables.p[i], RANGES_DOUBTFUL, a);
        r = hand_over_table(w, w->tables.p[i],
                            key_ranges_common(usable, work_ranges(w, states), a));
    }
    return r;
}

int co_fn recovery_hand_over(coordinator *c, unsigned states, err_info *err)
{
    return recovery_each_keyspace(c, states, hand_over_usable, &states, err);
}

static int co_fn check_leaving(const keyspace_work *w, void *arg)
{
    (void)arg;
    arena *a = w->rq->arena;
    const ring *r = w->ring;
    const char *unstreamed = recovery_unstreamed_peer(r);
    if (!unstreamed || keyspace_is_system(w->ks->name))
        return 0;
    const key_ranges sole =
        key_ranges_common(work_ranges(w, RANGES_DOUBTFUL),
                          ring_wholly_unstreamed_ranges(r, ring_replication(r, w->ks), a), a);
    int found = 0;
    for (unsigned i = 0; i < w->tables.n && found == 0; i++)
        found = work_find_rows(w, w->tables.p[i], sole, true);
    return found <= 0 ? found
                      : err_set(w->rq->err, ERR_INVALID,
                                "This node has the only copies of some rows of keyspace %s, "
                                "because /%s has joined without streaming. Run nodetool rebuild "
                                "there first",
                                w->ks->name, unstreamed);
}

int co_fn recovery_check_leaving(coordinator *c, err_info *err)
{
    return recovery_each_keyspace(c, RANGES_DOUBTFUL, check_leaving, NULL, err);
}
