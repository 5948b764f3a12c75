/* Derives the states of this node's ranges from the difference between its record and the present
 * ring and schema. A range that it gains is complete only if it has streamed it. One that it loses
 * is copied only if the new owners have streamed it from here. */
#include "base/hash.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/placement/local_ranges.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/maintenance.h"

/* This node's ranges under one replication. Most keyspaces share theirs. */
typedef struct placement {
    const replication *in_force, *other; /* the replications in a ring change's two placements */
    key_ranges owned, pending;
    /* After a ring change has switched: the ranges that it took from this node. */
    key_ranges former;
} placement;

typedef struct update {
    coordinator *c;
    holdings_record *record;
    const ring *ring;
    const transition *change;
    const schema *schema;
    ring_view last;
    arena *arena;
    bool switches;       /* the change that was streaming has switched */
    bool may_be_renamed; /* no ring change or assassination has occurred */
    bool doubts_copies;  /* the owners of a copied range may no longer have its rows */
    bool drops_dead;     /* a dead node has left the ring, or is leaving it */
    vec(placement) placements;
} update;

/* The update of one keyspace. */
typedef struct step {
    update *u;
    const keyspace *ks;
    keyspace_holdings *k;
    placement now;
    key_ranges was_owned, was_pending;
    bool is_altered, is_lowered; /* its replication */
    bool is_at_once;             /* it was altered without a ring change */
    arena *a;
} step;

/* ---- placements ---- */

static placement find_placement(update *u, const keyspace *ks)
{
    const ring *r = u->ring, *other = r->other ? r->other : r;
    placement p = {ring_replication(r, ks), ring_replication(other, ks)};
    for (size_t i = 0; i < u->placements.n; i++)
        if (replication_equal(u->placements.p[i].in_force, p.in_force) &&
            replication_equal(u->placements.p[i].other, p.other))
            return u->placements.p[i];
    p.owned = ring_local_ranges(r, p.in_force, u->arena);
    const key_ranges others = other != r ? ring_local_ranges(other, p.other, u->arena) : p.owned;
    *(u->change->step == STEP_STREAMING ? &p.pending : &p.former) =
        key_ranges_subtract(others, p.owned, u->arena);
    vec_push(&u->placements, p);
    return p;
}

static int64_t placed_us_in(const ring *r, const keyspace *ks)
{
    for (unsigned i = 0; i < r->n_altered; i++)
        if (&r->altered[i].replication == ring_replication(r, ks))
            return r->altered[i].wanted_us;
    return ks->placed_us;
}

static bool drops_replicas(const replication *old, const replication *new)
{
    bool drops = old->strategy != new->strategy || replication_total(old) > replication_total(new);
    for (unsigned i = 0; i < old->n_dcs; i++)
        drops |= old->dcs[i].factor > replication_in_dc(new, old->dcs[i].dc);
    return drops;
}

/* Compares the replication in force with the recorded one, and records it. */
static void note_replication(step *x)
{
    keyspace_holdings *k = x->k;
    const int64_t placed_us = placed_us_in(x->u->ring, x->ks);
    const bool by_change = placed_us != x->ks->placed_us || x->ks->placed_by == PLACED_BY_CHANGE;
    replication old = {0};
    reader in = reader_of(buf_view(&k->replication));
    replication_decode(&in, &old);
    x->is_altered =
        !replication_equal(&old, x->now.in_force) || (by_change && placed_us > k->placed_us);
    x->is_lowered = drops_replicas(&old, x->now.in_force);
    x->is_at_once = x->is_altered && !by_change;
    k->placed_us = placed_us;
    k->additions += x->is_altered;
    pthread_mutex_lock(&x->u->record->lock);
    k->replication.n = 0;
    replication_encode(x->now.in_force, &k->replication);
    pthread_mutex_unlock(&x->u->record->lock);
}

/* ---- leftovers ---- */

static key_ranges ranges_in(const step *x, unsigned states)
{
    return record_ranges(x->k, STATES(states), x->a);
}

static void add(const step *x, range_state state, unsigned causes, key_ranges ranges)
{
    record_add(x->u->record, x->k, &(holding){state, .causes = causes, .ranges = ranges});
}

static void mark_kept(const step *x, key_ranges ranges)
{
    record_keep(x->u->record, x->k, ranges);
}

/* Marks ranges as RANGE_COPIED: this node has leftover rows there that the owners have too. A range
 * that is already RANGE_KEPT stays kept (settle_keyspace). */
static void add_copies(const step *x, key_ranges ranges)
{
    record_add(x->u->record, x->k,
               &(holding){RANGE_COPIED, .epoch = x->u->change->epoch, .ranges = ranges});
}

/* Whether the ranges that were pending have got all writes since. A change that starts again with
 * more companions or keyspaces makes no pause. */
static bool goes_on_streaming(const update *u)
{
    return u->change->step == STEP_STREAMING && u->change->first_epoch <= u->last.epoch + 1;
}

/* Whether the ring change that was streaming has certainly not taken effect. The rows that it has
 * brought are then duplicates: the owners have sent them, or have acknowledged their writes. */
static bool has_change_failed(const update *u)
{
    const transition *t = u->change;
    return goes_on_streaming(u) || !u->ring->endpoints[u->ring->local].placed ||
           (t->step == STEP_CANCELLED && t->first_epoch == u->last.streaming);
}

/* What a failed change has brought is left over, and so is the stream of a node that went down. */
static void note_ended_stream(const step *x)
{
    const update *u = x->u;
    key_ranges ended = x->was_pending;
    if (goes_on_streaming(u))
        ended = key_ranges_subtract(ended, x->now.pending, x->a);
    if (!u->last.missed)
        ended = key_ranges_subtract(ended, x->now.owned, x->a);
    (has_change_failed(u) ? add_copies : mark_kept)(x, ended);
}

/* Records the ranges that the node no longer owns: as copied (their rows may be deleted) if they
 * were streamed, and otherwise as kept. A removal can take effect without its streams, and no
 * receiver has streamed from a node that was absent. A range that the change itself has not taken
 * was lost to a renaming or an unstreamed node. */
static void note_losses(const step *x)
{
    const update *u = x->u;
    const transition *t = u->change;
    const key_ranges lost = key_ranges_subtract(x->was_owned, x->now.owned, x->a);
    const bool has_streamed =
        u->switches && !x->is_at_once && !transition_removes_dead_node(t) &&
        !transition_find_absent(t, &u->ring->endpoints[u->ring->local].host_id);
    const key_ranges copied =
        has_streamed ? key_ranges_common(lost, x->now.former, x->a) : (key_ranges){0};
    if (lost.n && !has_streamed)
        REACHED("a node learns that it has lost ranges without streaming them");
    add_copies(x, copied);
    mark_kept(x, key_ranges_subtract(lost, copied, x->a));
}

/* ---- gains ---- */

/* The pending ranges whose rows have arrived. Only a removal can switch before they have. */
static key_ranges find_streamed(const step *x)
{
    const ring_view *last = &x->u->last;
    const bool is_over = x->u->switches || x->u->change->first_epoch != last->streaming;
    const bool has_arrived =
        (is_over && last->received == last->streaming) || (x->u->switches && !last->removes);
    return has_arrived && !last->missed ? x->was_pending : (key_ranges){0};
}

/* Whether the nodes are in more than one data center. Unlike ring.n_dcs, it counts the nodes that
 * are not placed yet. */
static bool has_several_dcs(const ring *r)
{
    for (unsigned i = 1; i < r->n_endpoints; i++)
        if (strcmp(r->endpoints[i].dc, r->endpoints[0].dc) != 0)
            return true;
    return false;
}

/* Whether a renaming has left a data center with so few nodes that a write at LOCAL_QUORUM, and
 * perhaps at QUORUM, may exist only on former replicas. */
static bool is_left_in_minority(const step *x)
{
    const ring *before = x->u->c->holdings->ring;
    const replication *rep = x->now.in_force;
    for (unsigned i = 0; before && x->u->may_be_renamed && i < rep->n_dcs; i++) {
        const unsigned n = ring_count_nodes(x->u->ring, rep->dcs[i].dc);
        if (n < ring_count_nodes(before, rep->dcs[i].dc) &&
            !meets_every_quorum(n, (unsigned)rep->dcs[i].factor))
            return true;
    }
    return false;
}

/* Returns why the ranges that the node still owns are incomplete, or 0 if they are complete. A
 * replica that stays must compare with one that a lowered factor drops. After several missed
 * changes, the node may have been without any of its ranges in between.
 *
 * A change of replication brings every write to a majority of the new replicas, so every quorum has
 * the write without this node. That holds neither for a removal, nor for a quorum of one data
 * center.
 */
static range_cause find_cause_for_retained(const step *x)
{
    const uint64_t missed = x->u->last.missed;
    if (is_left_in_minority(x))
        return CAUSE_UNSOURCED;
    if (!missed && x->is_at_once && x->ks->placed_by == PLACED_BY_STATEMENT)
        return CAUSE_ALTERED; /* its CREATE KEYSPACE has lost to a concurrent one */
    if (!(missed & MISSED_SEVERAL && (x->is_altered || missed & MISSED_REMOVAL)) &&
        !(missed && x->is_lowered))
        return 0;
    return missed & MISSED_REMOVAL || has_several_dcs(x->u->ring) ? CAUSE_RING_CHANGE
                                                                  : CAUSE_ALTERED;
}

/* Returns why the ranges that the node has gained without a stream are incomplete, or 0 if they are
 * complete. */
static range_cause find_cause_for_gained(const step *x)
{
    const placed_by how = x->is_at_once && !x->u->last.missed ? x->ks->placed_by : PLACED_BY_CHANGE;
    if (how == PLACED_EMPTY) /* a first write may have raced with the statement */
        return keyspace_stored_tables(x->u->schema, x->ks, x->a).n ? CAUSE_ALTERED : 0;
    return how == PLACED_UNMOVED ? CAUSE_UNMOVED : CAUSE_RING_CHANGE;
}

/* Returns the gained ranges in which the node may have old rows, from before the gain. The counters
 * that automatic cleanup has left are not in the record. They count as old rows only if the node
 * certainly has not streamed the range, because a record can be older than the data. A statement
 * that acts at once makes no client wait for kept ranges in which no rows were found. */
static key_ranges find_stale(const step *x, key_ranges gained)
{
    const bool may_have_streamed = x->u->change->epoch != x->u->last.epoch && !x->u->last.missed;
    const bool seems_empty = x->is_at_once && !x->u->last.missed && !x->k->keeps_rows;
    const key_ranges old = ranges_in(x, seems_empty ? RANGE_COPIED : RANGES_LEFT_OVER);
    return x->is_at_once || may_have_streamed ? key_ranges_common(gained, old, x->a) : gained;
}

/* Marks the ranges that the node has gained without a stream as incomplete (writes may be missing)
 * and stale (old rows may remain). A single node has no other source, so there an ALTER KEYSPACE
 * takes effect before it returns. */
static void note_gains(const step *x)
{
    const range_cause staying = find_cause_for_retained(x), gaining = find_cause_for_gained(x);
    const bool is_orphaned = gaining == CAUSE_RING_CHANGE && x->u->drops_dead;
    key_ranges gained = key_ranges_subtract(x->now.owned, x->was_owned, x->a);
    gained = key_ranges_subtract(gained, find_streamed(x), x->a);
    if (x->is_at_once && x->u->ring->n_endpoints == 1) {
        if (key_ranges_common(gained, ranges_in(x, RANGE_KEPT), x->a).n &&
            holdings_have_rows(x->u->c, x->ks->name, x->a))
            holdings_log_served(x->u->c, x->ks->name);
        return;
    }
    if (gained.n)
        REACHED("a node gains ranges without their stream");
    if (staying)
        add(x, RANGE_INCOMPLETE, staying, key_ranges_subtract(x->now.owned, gained, x->a));
    if (gaining)
        add(x, RANGE_INCOMPLETE, gaining | (is_orphaned ? CAUSE_REPLICA_LOST : 0), gained);
    if (gaining & CAUSES_UNSOUND) /* otherwise the keyspace had no rows */
        add(x, RANGE_STALE, 0, find_stale(x, gained));
}

/* Only before the stream of a change has begun may its ranges be emptied. */
static void note_pending(const step *x)
{
    const key_ranges kept = goes_on_streaming(x->u) ? x->was_pending : (key_ranges){0};
    if (x->u->change->first_epoch != x->u->last.streaming)
        add(x, RANGE_STALE, 0, key_ranges_subtract(x->now.pending, kept, x->a));
}

/* Records a loss if the keyspace's last replica has left. No node gains its ranges, so no stream or
 * fetch would detect the loss. Rows that a renaming has left on this node are not lost: they return
 * with the ALTER KEYSPACE. */
static void note_last_replica(const step *x)
{
    const update *u = x->u;
    const ring *before = u->c->holdings->ring;
    if (before && !x->is_altered && (u->drops_dead || u->switches) &&
        !ring_count_replicas(u->ring, x->now.in_force) &&
        ring_count_replicas(before, x->now.in_force) &&
        !holdings_have_rows(u->c, x->ks->name, x->a))
        losses_add_keyspace(u->c, u->schema, x->ks, 0);
}

/* ---- one keyspace ---- */

/* Sets the initial range states of a keyspace that is new to the holdings record, or of any
 * keyspace when the node enters the ring without a ring change. In the second case, the node may
 * have leftovers of a failed join. At startup, any node may have rows that the record does not
 * know. */
static void begin_keyspace(const step *x, bool is_recorded)
{
    const ring_view *last = &x->u->last;
    const bool was_altered = last->expects_altered && x->ks->placed_by == PLACED_BY_CHANGE;
    const unsigned causes = (unsigned)last->new_causes | (was_altered ? CAUSE_RING_CHANGE : 0);
    for (unsigned cause = 1; cause <= causes; cause <<= 1)
        if (causes & cause)
            add(x, RANGE_INCOMPLETE, cause, x->now.owned);
    if (is_recorded)
        add(x, RANGE_STALE, 0,
            key_ranges_common(x->now.owned, ranges_in(x, RANGES_LEFT_OVER), x->a));
    if (x->u->c->holdings->ring || !holdings_have_rows(x->u->c, x->ks->name, x->a))
        return;
    mark_kept(x, key_ranges_complement(x->now.owned, x->a));
    note_pending(x);
}

/* What a repair has proven for the old ranges allows no purge in the new ones. */
static void forget_repair_time(const step *x)
{
    const table_list tables = keyspace_stored_tables(x->u->schema, x->ks, x->a);
    for (unsigned i = 0; i < tables.n; i++)
        storage_set_repaired(x->u->c->storage, &tables.p[i]->id, 0);
}

static void replace_ranges(const step *x, range_state state, key_ranges old, key_ranges now)
{
    add(x, state, 0, key_ranges_subtract(now, old, x->a));
    record_remove(x->u->record, x->k, STATES(state), key_ranges_subtract(old, now, x->a));
}

/* Stores a keyspace's owned and pending ranges, and corrects its other range states to meet the
 * invariants of holdings.h, also for a record of an earlier release. Leftovers in an owned range
 * that is not stale are the node's own rows now. A range that stays pending while an owner is lost
 * may have that owner's rows, which must outlast a failure of the change. */
static void settle_keyspace(const step *x)
{
    holdings_record *record = x->u->record;
    const key_ranges held = key_ranges_union(x->now.owned, x->now.pending, x->a);
    const key_ranges stale = key_ranges_common(ranges_in(x, RANGE_STALE), x->now.owned, x->a);
    const key_ranges refused = record_ranges(x->k, REFUSED_RANGES, x->a);
    replace_ranges(x, RANGE_OWNED, x->was_owned, x->now.owned);
    replace_ranges(x, RANGE_PENDING, x->was_pending, x->now.pending);
    record_remove(record, x->k, STATES(RANGE_COPIED), ranges_in(x, RANGE_KEPT));
    record_remove(record, x->k, STATES(RANGE_STALE), key_ranges_complement(held, x->a));
    record_remove(record, x->k, STATES(RANGES_LEFT_OVER),
                  key_ranges_subtract(x->now.owned, stale, x->a));
    add(x, RANGE_INCOMPLETE, CAUSE_RING_CHANGE, key_ranges_subtract(stale, refused, x->a));
    const bool has_owners = ring_count_replicas(x->u->ring, x->now.in_force);
    if (x->u->doubts_copies || !has_owners)
        mark_kept(x, ranges_in(x, RANGE_COPIED));
    if (x->u->doubts_copies && goes_on_streaming(x->u))
        mark_kept(x, key_ranges_common(x->was_pending, x->now.pending, x->a));
    must(has_owners || !ranges_in(x, RANGE_COPIED).n);
}

/* A node that has missed a DROP and a CREATE has the record of another keyspace by this name. */
static keyspace_holdings *open_keyspace(holdings_record *record, const keyspace *ks)
{
    keyspace_holdings *k = record_find(record, ks->name);
    if (k && k->replication.n && k->placed_us < ks->dropped_us)
        record_drop(record, k);
    return record_open(record, ks->name);
}

static void follow_keyspace(update *u, const keyspace *ks, arena *a)
{
    step x = {u, ks, open_keyspace(u->record, ks), find_placement(u, ks), .a = a};
    const bool enters = !u->last.members && !u->last.streaming && x.now.owned.n;
    const bool is_recorded = x.k->replication.n, is_new = !is_recorded || enters;
    x.was_owned = ranges_in(&x, RANGE_OWNED);
    x.was_pending = ranges_in(&x, RANGE_PENDING);
    note_replication(&x);
    if (is_new) {
        begin_keyspace(&x, is_recorded);
    } else {
        note_ended_stream(&x);
        note_losses(&x);
        note_gains(&x);
        note_pending(&x);
        note_last_replica(&x);
        if (key_ranges_subtract(x.now.owned, x.was_owned, a).n)
            forget_repair_time(&x);
    }
    if (!is_new && x.is_altered)
        u->c->holdings->ring_change_us = env_mono_us(u->c->home);
    settle_keyspace(&x);
}

/* ---- all keyspaces ---- */

static ring_view view_ring(const ring *r, ring_view last)
{
    const bool streams = r->change.step == STEP_STREAMING;
    ring_view v = last;
    v.epoch = r->change.epoch;
    v.streaming = streams ? r->change.first_epoch : 0;
    v.removes = streams && r->change.kind == TRANSITION_REMOVE;
    v.missed = v.missed_until = v.members = 0;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++) {
        v.members += e->placed && r->endpoints[r->local].placed;
        v.replaced = (uint64_t)e->replaced > v.replaced ? (uint64_t)e->replaced : v.replaced;
    }
    return v;
}

static bool shows_assassination(const ring_view *last, const ring_view *now)
{
    return now->epoch == last->epoch && now->members < last->members;
}

static bool shows_dead_node_dropped(const update *u, const ring_view *now)
{
    const transition *t = u->change;
    return u->last.missed & MISSED_REMOVAL || shows_assassination(&u->last, now) ||
           (transition_removes_dead_node(t) && t->step != STEP_CANCELLED &&
            u->last.epoch < t->epoch);
}

/* Whether the previous change was a cancelled attempt to drop the same dead node. The only copied
 * ranges are then those of that attempt, whose rows have come from the other replicas. */
static bool repeats_removal(const update *u)
{
    const ring *before = u->c->holdings->ring;
    return before && transition_removes_dead_node(&before->change) &&
           before->change.step == STEP_CANCELLED &&
           uuid_eq(before->change.old_host, u->change->old_host);
}

/* By a removal or a replacement, possibly in a change that this node has not seen, or by an
 * assassination, which takes no change. */
static bool may_have_lost_owner(const update *u, const ring_view *now)
{
    const transition *t = u->change;
    const ring_view *last = &u->last;
    return (transition_removes_dead_node(t) && last->epoch < t->first_epoch &&
            !repeats_removal(u)) ||
           t->first_epoch > last->epoch + 1 || now->replaced > last->replaced ||
           shows_assassination(last, now);
}

/* Whether a member was assassinated while this node was down. The node counts as returning until it
 * has run for as long as it was down, because it may not know all keyspaces yet. */
static bool has_missed_assassination(const update *u, const ring_view *now)
{
    const holdings *h = u->c->holdings;
    const int64_t up_s = env_now_us(u->c->home) / 1000000 - h->started_s;
    const bool has_returned = !h->ring || (h->last_up_s && up_s < h->started_s - h->last_up_s);
    return has_returned && now->epoch == u->last.epoch && now->members &&
           now->members < u->last.members;
}

static void update_record(coordinator *c, const ring *r, const schema *s)
{
    holdings *h = c->holdings;
    const transition *t = &r->change;
    ring_view now = view_ring(r, h->record.view);
    arena a, scratch;
    arena_init_shared(&a, 16 << 10);
    arena_init_shared(&scratch, 16 << 10);
    update u = {c, &h->record, r, t, s, h->record.view, &a};
    u.switches = t->first_epoch == u.last.streaming && t->step >= STEP_SWITCHED;
    u.may_be_renamed = now.epoch == u.last.epoch && now.members == u.last.members;
    u.doubts_copies = may_have_lost_owner(&u, &now);
    u.drops_dead = shows_dead_node_dropped(&u, &now);
    if (transition_removes_dead_node(t) && t->step == STEP_CANCELLED)
        losses_cancel_change(c, t->first_epoch);
    if (has_missed_assassination(&u, &now)) /* it may have gained ranges of unknown keyspaces */
        now.new_causes = u.last.new_causes |= CAUSE_RING_CHANGE;
    for (unsigned i = 0; i < s->n_keyspaces; i++, arena_reset(&scratch))
        if (keyspace_is_replicated(s->keyspaces[i]))
            follow_keyspace(&u, s->keyspaces[i], &scratch);
    keyspace_holdings *k;
    for (size_t at = 0; (k = record_walk(&h->record, &at));)
        if (!schema_keyspace(s, k->name))
            record_drop(&h->record, k);
    pthread_mutex_lock(&h->record.lock);
    h->record.view = now;
    h->expected = 0;
    pthread_mutex_unlock(&h->record.lock);
    vec_done(&u.placements);
    arena_done(&scratch);
    arena_done(&a);
}

/* ---- entry points ---- */

/* Hashes everything in the ring that affects placement. That includes the names of data centers and
 * racks, because a renaming moves replicas although no token moves. */
static uint64_t hash_ring(const ring *r)
{
    uint64_t hash = ring_hash(r) + r->change.epoch;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->placed)
            hash += hash_seeded(bytes_str(e->rack),
                                hash_seeded(bytes_str(e->dc), hash_fast(uuid_bytes(&e->host_id)))) +
                    e->unstreamed + 2 * (uint64_t)e->replaced;
    return hash;
}

/* Most rings differ only in which nodes are up, and most schemas only in their tables. */
static void follow(coordinator *c, ring *r, const schema *s, bool has_new_tables)
{
    holdings *h = c->holdings;
    const uint64_t ring_inputs = hash_ring(r);
    uint64_t inputs = ring_inputs;
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        inputs = hash_seeded(bytes_str(s->keyspaces[i]->name),
                             inputs + (uint64_t)s->keyspaces[i]->placed_us);
    const bool differs = inputs != h->inputs || h->expected, was_current = h->is_current;
    if (ring_inputs != h->ring_inputs)
        h->ring_change_us = env_mono_us(c->home);
    if (differs)
        update_record(c, r, s);
    ring *previous = h->ring;
    h->ring = ring_ref(r);
    ring_unref(previous);
    h->ring_inputs = ring_inputs;
    h->inputs = inputs;
    h->is_current = true;
    if (differs || has_new_tables || !was_current)
        holdings_changed(c);
}

void holdings_start(coordinator *c, int64_t last_up_us)
{
    c->holdings->started_s = env_now_us(c->home) / 1000000;
    c->holdings->last_up_s = last_up_us / 1000000;
}

static bool has_members(const ring *r)
{
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (r->endpoints[i].placed)
            return true;
    return false;
}

/* A joining node's ring has no members until it hears of one. That does not mean they are lost. */
void holdings_follow(coordinator *c, ring *r)
{
    must(env_here() == c->home);
    if (!c->holdings->started_s || !has_members(r) ||
        r->change.epoch < c->holdings->record.view.missed_until)
        return;
    schema *s = coordinator_newest_schema(c);
    follow(c, r, s, false);
    schema_unref(s);
}

void holdings_follow_schema(coordinator *c)
{
    schema *s = coordinator_newest_schema(c);
    losses_forget_dropped(c, s);
    if (c->holdings->is_current)
        follow(c, c->holdings->ring, s, true);
    schema_unref(s);
}

void holdings_expect(coordinator *c, const ring *r, unsigned missed)
{
    holdings *h = c->holdings;
    const ring_view *v = &h->record.view;
    const bool is_cut_short = v->removes && v->received != v->streaming &&
                              r->change.first_epoch == v->streaming &&
                              r->change.step >= STEP_SWITCHED;
    h->is_current = false;
    pthread_mutex_lock(&h->record.lock);
    h->expected |= missed | (is_cut_short ? MISSED_REMOVAL : 0);
    pthread_mutex_unlock(&h->record.lock);
    c->refuses_reads |= h->expected != 0;
}

int co_fn holdings_note_missed(coordinator *c, unsigned missed, uint64_t epoch, err_info *err)
{
    holdings *h = c->holdings;
    pthread_mutex_lock(&h->record.lock);
    h->record.view.missed |= missed;
    h->record.view.missed_until = epoch;
    h->record.view.new_causes |= missed & MISSED_REMOVAL ? CAUSE_RING_CHANGE : 0;
    h->record.view.expects_altered = 1;
    h->expected |= missed;
    pthread_mutex_unlock(&h->record.lock);
    h->is_current = false;
    holdings_changed(c);
    return holdings_save(c, err);
}

uint64_t holdings_version(const coordinator *c, const char *keyspace)
{
    const keyspace_holdings *k = holdings_of(c, keyspace);
    return k && c->holdings->is_current ? hash_seeded(bytes_of(&k->additions, sizeof k->additions),
                                                      c->holdings->ring_inputs) |
                                              1
                                        : 0;
}
