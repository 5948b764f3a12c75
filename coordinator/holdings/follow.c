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
    const replication *in_force, *next;
    key_ranges owned, pending;
} placement;

typedef struct update {
    coordinator *c;
    holdings_record *record;
    const ring *ring, *previous;
    const transition *change;
    const schema *schema;
    ring_view last;
    arena *arena;
    int64_t since_s;     /* for the ranges that stop getting writes */
    bool switches;       /* the change that was streaming has switched */
    bool has_lost_owner; /* a node may have lost its data */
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
    bool is_only_lowered;        /* no node has become a replica */
    bool is_at_once;             /* it was altered without a ring change */
    placed_by how;
    arena *a;
} step;

/* ---- placements ---- */

static placement find_placement(update *u, const keyspace *ks)
{
    const ring *r = u->ring, *after = u->change->step == STEP_STREAMING ? ring_after(r) : r;
    placement p = {ring_replication(r, ks), ring_replication(after, ks)};
    for (size_t i = 0; i < u->placements.n; i++)
        if (replication_equal(u->placements.p[i].in_force, p.in_force) &&
            replication_equal(u->placements.p[i].next, p.next))
            return u->placements.p[i];
    p.owned = ring_local_ranges(r, p.in_force, u->arena);
    if (after != r)
        p.pending =
            key_ranges_subtract(ring_local_ranges(after, p.next, u->arena), p.owned, u->arena);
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
    x->is_only_lowered = x->is_lowered && !drops_replicas(x->now.in_force, &old);
    x->is_at_once = x->is_altered && !by_change;
    /* No other CREATE can have conflicted with a system keyspace. A node of release 0.5.0 that
     * has never been restarted alters one at once. */
    const bool is_unmoved =
        keyspace_is_system(x->ks->name) && x->ks->placed_by == PLACED_BY_STATEMENT;
    x->how = is_unmoved ? PLACED_UNMOVED : x->ks->placed_by;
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

/* A range that has leftovers already keeps their state and their age. */
static void add_leftovers(const step *x, holding h)
{
    h.ranges = key_ranges_subtract(h.ranges, ranges_in(x, RANGES_LEFT_OVER), x->a);
    record_add(x->u->record, x->k, &h);
}

/* Whether the ranges that were pending have got all writes since. A change that starts again with
 * more companions or keyspaces makes no pause. */
static bool goes_on_streaming(const update *u)
{
    return u->change->step == STEP_STREAMING && u->change->first_epoch <= u->last.epoch + 1;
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
    add_leftovers(x, (holding){RANGE_COPIED, .since_s = u->since_s, .ranges = ended});
}

/* After a replication has changed at once, any of the old replicas may be the only one with a row.
 * So those that stay hand their rows over too, unless the operator wants nothing moved. If such a
 * statement only lowers a factor, the owners are complete, and go on purging tombstones. */
static void note_losses(const step *x)
{
    const update *u = x->u;
    const transition *t = u->change;
    const key_ranges lost = key_ranges_subtract(x->was_owned, x->now.owned, x->a);
    holding h = {RANGE_UNSHARED, .causes = CAUSE_RING_CHANGE, u->since_s, lost};
    if (x->is_at_once) {
        h.state = x->how == PLACED_UNMOVED && x->is_only_lowered ? RANGE_UNSHARED : RANGE_ORPHANED;
        h.causes = x->how == PLACED_EMPTY ? 0 : CAUSE_RING_CHANGE;
        h.ranges = x->how == PLACED_UNMOVED ? lost : x->was_owned;
    } else if (u->switches && t->step == STEP_SWITCHED && !transition_removes_dead_node(t) &&
               !transition_find_absent(t, &u->ring->endpoints[u->ring->local].host_id)) {
        h.state = RANGE_COPIED;
    } else if (lost.n && t->epoch != u->last.epoch) {
        REACHED("a node learns that it has lost ranges without streaming them");
    }
    add_leftovers(x, h);
}

/* A node that has gone in a change which this one has missed may have been decommissioned. */
static bool keeps_its_data(const update *u, const endpoint *was)
{
    const transition *t = u->change;
    const endpoint *e = ring_host(u->ring, &was->host_id);
    const bool is_dropped = transition_drops(t, &was->host_id);
    if (is_dropped && transition_removes_dead_node(t))
        return false;
    if (e)
        return (uint64_t)e->replaced <= u->last.replaced;
    return (is_dropped && t->step >= STEP_SWITCHED) || t->first_epoch > u->last.epoch + 1;
}

/* Leftovers may now have rows that no owner has. Where all owners are lost, they are the last copy.
 * Where two owners and a quorum remain, copies are only compared, by forgetting their age. The
 * owners may have purged tombstones early. */
static void doubt_leftovers(const step *x)
{
    const update *u = x->u;
    const ring *r = ring_before(u->previous);
    const replication *rep = ring_replication(r, x->ks);
    bool survives[RING_NODES_MAX];
    for (unsigned i = 0; i < r->n_endpoints; i++)
        survives[i] = keeps_its_data(u, &r->endpoints[i]);
    const key_ranges kept = ring_ranges_of(r, rep, survives, x->a);
    const key_ranges safe =
        replication_total(rep) > 2 ? ring_quorum_ranges(r, rep, survives, x->a) : (key_ranges){0};
    const key_ranges redundant = key_ranges_common(ranges_in(x, RANGE_COPIED), safe, x->a);
    record_remove(u->record, x->k, STATES(RANGE_COPIED), redundant);
    record_add(u->record, x->k, &(holding){RANGE_UNSHARED, .ranges = redundant});
    record_move(u->record, x->k, STATES(RANGE_COPIED), KEY_RANGES_ALL, RANGE_UNSHARED);
    record_move(u->record, x->k, STATES(RANGES_DOUBTFUL), key_ranges_complement(kept, x->a),
                RANGE_ORPHANED);
}

/* A node that has joined without streaming rebuilds from the owners in a ring without such nodes.
 * Once one of several has rebuilt, it takes this node's place there, without its leftovers. So
 * those are handed over now, while their owners still purge no tombstones. So are the leftovers of
 * a range that gets another owner, which streams it from nodes without the rows. */
static void orphan_unreachable(const step *x)
{
    const ring *r = ring_before(x->u->ring);
    const replication *rep = ring_replication(r, x->ks);
    const key_ranges awaited = ring_wholly_unstreamed_ranges(r, rep, x->a);
    if (!awaited.n || r->endpoints[r->local].unstreamed)
        return;
    ring *former = ring_without_unstreamed(r, x->a);
    const ring *after = ring_after(x->u->ring);
    const key_ranges reachable = key_ranges_common(
        ring_local_ranges(former, rep, x->a),
        ring_wholly_unstreamed_ranges(after, ring_replication(after, x->ks), x->a), x->a);
    record_move(x->u->record, x->k, STATES(RANGE_UNSHARED),
                key_ranges_subtract(awaited, reachable, x->a), RANGE_ORPHANED);
    ring_unref(former);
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

/* A replica that stays must compare with one that a lowered factor drops. After several missed
 * changes, the node may have been without any of its ranges in between. */
static bool lacks_kept_ranges(const step *x)
{
    const uint64_t missed = x->u->last.missed;
    return (missed & MISSED_SEVERAL && (x->is_altered || missed & MISSED_REMOVAL)) ||
           (missed && x->is_lowered);
}

/* Gossip can show a wrong ring for a moment, so without a ring change only proven copies are
 * discarded. The counters that automatic cleanup has left are not in the record. They go only if
 * the node certainly has not streamed, because a record can be older than the data. The only
 * replica keeps what it has. */
static key_ranges find_stale(const step *x, key_ranges gained)
{
    const bool has_changed = x->u->change->epoch != x->u->last.epoch;
    if (replication_total(x->now.in_force) < 2 || x->u->ring->n_endpoints < 2)
        return (key_ranges){0};
    if (x->is_at_once || (has_changed && !x->u->last.missed))
        gained = key_ranges_common(gained, ranges_in(x, RANGES_LEFT_OVER), x->a);
    return has_changed
               ? gained
               : key_ranges_subtract(gained, ranges_in(x, RANGES_DOUBTFUL | RANGE_ORPHANED), x->a);
}

static void note_gains(const step *x)
{
    const placed_by how = x->is_at_once && !x->u->last.missed ? x->how : PLACED_BY_CHANGE;
    key_ranges gained = key_ranges_subtract(x->now.owned, x->was_owned, x->a);
    gained = key_ranges_subtract(gained, find_streamed(x), x->a);
    if (how == PLACED_UNMOVED) {
        add(x, RANGE_INCOMPLETE, CAUSE_UNMOVED, gained);
    } else if (how != PLACED_EMPTY) {
        if (gained.n)
            REACHED("a node gains ranges without their stream");
        add(x, RANGE_INCOMPLETE, CAUSE_RING_CHANGE, lacks_kept_ranges(x) ? x->now.owned : gained);
        add(x, RANGE_STALE, 0, find_stale(x, gained));
    }
}

/* Only before the stream of a change has begun may its ranges be emptied. */
static void note_pending(const step *x)
{
    const key_ranges kept = goes_on_streaming(x->u) ? x->was_pending : (key_ranges){0};
    if (x->u->change->first_epoch != x->u->last.streaming)
        add(x, RANGE_STALE, 0, key_ranges_subtract(x->now.pending, kept, x->a));
}

/* ---- one keyspace ---- */

static bool has_rows(const step *x)
{
    const table_list tables = keyspace_stored_tables(x->u->schema, x->ks, x->a);
    for (unsigned i = 0; i < tables.n; i++)
        if (storage_has_rows(x->u->c->storage, &tables.p[i]->id))
            return true;
    return false;
}

/* For a keyspace that is new to the record, and for a node that enters the ring without a change.
 * At a start, it may have rows: of unknown age if there was no record, and otherwise from after the
 * record was last stored. */
static void begin_keyspace(const step *x)
{
    const ring_view *last = &x->u->last;
    const bool was_altered = last->expects_altered && x->ks->placed_by == PLACED_BY_CHANGE;
    const unsigned causes = (unsigned)last->new_causes | (was_altered ? CAUSE_RING_CHANGE : 0);
    for (unsigned cause = 1; cause <= causes; cause <<= 1)
        if (causes & cause)
            add(x, RANGE_INCOMPLETE, cause, x->now.owned);
    const holdings *h = x->u->c->holdings;
    if (h->ring || !has_rows(x))
        return;
    const key_ranges foreign = key_ranges_complement(x->now.owned, x->a);
    add_leftovers(x, h->had_row ? (holding){RANGE_UNSHARED, .since_s = x->u->since_s, foreign}
                                : (holding){RANGE_STRAY, .ranges = foreign});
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

/* Leftovers in an owned range are the node's own rows now. Those that the other owners may lack
 * stay in the record until they are handed over. */
static void settle_keyspace(const step *x)
{
    const key_ranges held = key_ranges_union(x->now.owned, x->now.pending, x->a);
    const key_ranges sound = key_ranges_subtract(x->now.owned, ranges_in(x, RANGE_STALE), x->a);
    replace_ranges(x, RANGE_OWNED, x->was_owned, x->now.owned);
    replace_ranges(x, RANGE_PENDING, x->was_pending, x->now.pending);
    record_remove(x->u->record, x->k, STATES(RANGE_STALE), key_ranges_complement(held, x->a));
    record_remove(x->u->record, x->k, STATES(RANGE_COPIED | RANGE_STRAY), sound);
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
    const bool is_new = !x.k->replication.n || enters;
    x.was_owned = ranges_in(&x, RANGE_OWNED);
    x.was_pending = ranges_in(&x, RANGE_PENDING);
    note_replication(&x);
    if (is_new) {
        begin_keyspace(&x);
    } else {
        note_ended_stream(&x);
        note_losses(&x);
        note_gains(&x);
        note_pending(&x);
        orphan_unreachable(&x);
        if (u->has_lost_owner)
            doubt_leftovers(&x);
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

/* By a removal or a replacement, possibly in a change that this node has not seen, or by an
 * assassination, which takes no change. */
static bool may_have_lost_owner(const transition *t, const ring_view *last, const ring_view *now)
{
    return (transition_removes_dead_node(t) && last->epoch < t->first_epoch) ||
           t->first_epoch > last->epoch + 1 || now->replaced > last->replaced ||
           (now->epoch == last->epoch && now->members < last->members);
}

/* A node that has just returned may have missed writes since it went down. */
static int64_t writes_end_s(const coordinator *c)
{
    const holdings *h = c->holdings;
    const int64_t now_s = env_now_us(c->home) / 1000000;
    return h->last_up_s && now_s - h->started_s < h->started_s - h->last_up_s ? h->last_up_s
                                                                              : now_s;
}

static bool has_missed_assassination(const update *u, const ring_view *now)
{
    const holdings *h = u->c->holdings;
    return (!h->ring || u->since_s == h->last_up_s) && now->epoch == u->last.epoch &&
           now->members && now->members < u->last.members;
}

static void update_record(coordinator *c, const ring *r, const schema *s)
{
    holdings *h = c->holdings;
    const transition *t = &r->change;
    ring_view now = view_ring(r, h->record.view);
    arena a, scratch;
    arena_init_shared(&a, 16 << 10);
    arena_init_shared(&scratch, 16 << 10);
    update u = {c, &h->record, r, h->ring ? h->ring : r, t, s, h->record.view, &a, writes_end_s(c)};
    u.switches = t->first_epoch == u.last.streaming && t->step >= STEP_SWITCHED;
    u.has_lost_owner = may_have_lost_owner(t, &u.last, &now);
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

static uint64_t hash_ring(const ring *r)
{
    uint64_t hash = ring_hash(r) + r->change.epoch;
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        hash += e->unstreamed + 2 * (uint64_t)e->replaced;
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

/* Whether the keyspace has SSTables with foreign rows that the record does not know, such as the
 * counters that automatic cleanup leaves. */
static bool co_fn has_unrecorded_rows(coordinator *c, const uuid *id, arena *a)
{
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    const table_list tables = t ? keyspace_stored_tables(s, t->in, a) : (table_list){0};
    const key_ranges known =
        record_ranges(t ? holdings_of(c, t->keyspace) : NULL,
                      STATES(RANGE_OWNED | RANGE_PENDING | RANGES_LEFT_OVER), a);
    bool found = false;
    for (unsigned i = 0; i < tables.n && !found && known.n && !key_ranges_are_all(known); i++)
        found = storage_has_keys_outside(c->storage, &tables.p[i]->id, known.p, known.n,
                                         &(err_info){0}) != 0;
    schema_unref(s);
    return found || !known.n;
}

/* A stream may have passed the imported rows, so during a ring change they are handed over. Those
 * of other nodes' ranges wait for nodetool cleanup. They must not make older rows look recent. */
static void note_import(const step *x, bool has_old_rows)
{
    const update *u = x->u;
    const bool moves = holdings_ring(u->c)->other || !u->c->holdings->is_current;
    const key_ranges held = key_ranges_subtract(ranges_in(x, RANGE_OWNED | RANGE_PENDING),
                                                ranges_in(x, RANGE_STALE), x->a);
    record_move(u->record, x->k, STATES(RANGE_COPIED), KEY_RANGES_ALL, RANGE_UNSHARED);
    if (moves)
        add_leftovers(x, (holding){RANGE_ORPHANED, .causes = CAUSE_RING_CHANGE, u->since_s, held});
    add_leftovers(x, (holding){RANGE_STRAY, .ranges = ranges_in(x, RANGE_STALE)});
    add_leftovers(x, (holding){RANGE_STRAY, .since_s = has_old_rows ? 0 : u->since_s,
                               .ranges = key_ranges_complement(held, x->a)});
    x->k->additions++;
}

void co_fn holdings_note_import(coordinator *c, const uuid *id)
{
    arena a;
    arena_init_shared(&a, 4096);
    const bool has_old_rows = has_unrecorded_rows(c, id, &a);
    const table *t = schema_table_by_id(current_schema(c, c->home), id);
    if (t && keyspace_is_replicated(t->in) && holdings_of(c, t->keyspace)) {
        update u = {c, &c->holdings->record, .since_s = env_now_us(c->home) / 1000000};
        note_import(&(step){&u, t->in, holdings_of(c, t->keyspace), .a = &a}, has_old_rows);
        holdings_changed(c);
        holdings_save(c, &(err_info){0}); /* a failure is retried in the background */
    }
    arena_done(&a);
}
