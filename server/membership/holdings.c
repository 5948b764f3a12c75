#include "server/membership/holdings.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "coordinator/stream/local_ranges.h"
#include "coordinator/stream/stream_plan.h"
#include "runtime/rare_path.h"
#include "server/membership/auto_cleanup.h"
#include "server/membership/ledger.h"
#include "server/membership/membership_internal.h"
#include "server/membership/old_data.h"
#include "storage/maintenance/maintenance.h"

enum { RETRY_AFTER_US = 5000000 };

struct holdings {
    node *node;
    version_watch watch;
    co_event changed;
    bool has_changed;
    uint64_t noted, inspected; /* by hash_inputs */
    bool holds_all;            /* purges, from the start until the first update */
    vec(uuid) held_tables;     /* whose purges it holds */
};

/* ---- the ranges of a replication ---- */

typedef struct placement {
    const replication *old, *new;
    key_ranges before, after; /* this node's; the same unless a change is active */
    key_ranges orphaned;      /* anybody's (stream_plan.h) */
    key_ranges rebuilt;       /* of the nodes that joined without streaming, and were rebuilt */
} placement;

/* One update of the ledger. */
typedef struct update {
    const node *node;
    const ring *ring;
    const transition *change;
    ledger last;
    arena *arena;
    bool rebuilt[RING_NODES_MAX];
    vec(placement) placements; /* most keyspaces share one */
} update;

static bool was_rebuilt(const node *n, const endpoint *e)
{
    const member *m = gossip_find(gossiper_state(n->gossiper), e->address);
    return m && bytes_eq_str(member_value(m, STATE_UNSTREAMED), "false");
}

static placement find_placement(update *u, const keyspace *ks)
{
    const ring *r = u->ring, *before = ring_before(r), *after = ring_after(r);
    placement p = {ring_replication(before, ks), ring_replication(after, ks)};
    for (size_t i = 0; i < u->placements.n; i++)
        if (replication_equal(u->placements.p[i].old, p.old) &&
            replication_equal(u->placements.p[i].new, p.new))
            return u->placements.p[i];
    p.before = ring_local_ranges(before, p.old, u->arena);
    p.after = r->other ? ring_local_ranges(after, p.new, u->arena) : p.before;
    p.orphaned = stream_orphaned_ranges(before, p.old, u->arena);
    p.rebuilt = ring_ranges_of(before, p.old, u->rebuilt, u->arena);
    vec_push(&u->placements, p);
    return p;
}

/* ---- classifying ---- */

static uint64_t hash_replication(const replication *rep)
{
    buf b = {0};
    replication_encode(rep, &b);
    uint64_t hash = hash_fast(buf_view(&b));
    buf_done(&b);
    return hash;
}

static bool is_placed_by(const transition *t, const keyspace *ks)
{
    altered_keyspace k;
    for (size_t at = 0; transition_next_altered(t, &at, &k);)
        if (k.wanted_us == ks->placed_us && strcmp(k.name, ks->name) == 0)
            return true;
    return false;
}

/* A replication that changed without streaming voids what earlier changes have proven. */
static bool note_replication(const update *u, ledger_entry *e, const keyspace *ks)
{
    const uint64_t now = hash_replication(ks->placed);
    const bool is_unexplained =
        e->replication && e->replication != now && !is_placed_by(u->change, ks);
    e->replication = now;
    if (is_unexplained)
        e->ranges[RANGES_COPIED] = (key_ranges){0};
    if (is_unexplained && u->last.epoch == u->change->epoch && transition_is_active(u->change))
        e->altered_during = u->change->first_epoch;
    return is_unexplained;
}

/* Pending ranges get writes. If the change does not bring them, or only after a pause, those are
 * old data. A change that starts again with more companions or keyspaces has no such pause. */
static void note_pending(const update *u, ledger_entry *e, const placement *p)
{
    const transition *t = u->change;
    const bool streams = t->step == STEP_STREAMING;
    const bool goes_on =
        t->first_epoch == u->last.streaming ||
        (t->first_epoch == u->last.epoch + 1 && u->last.prepared != u->last.streaming);
    key_ranges now = streams ? key_ranges_subtract(p->after, p->before, u->arena) : (key_ranges){0};
    key_ranges ended = e->ranges[RANGES_PENDING];
    if (goes_on)
        ended = key_ranges_subtract(ended, now, u->arena);
    ledger_classify(e, key_ranges_common(ended, e->ranges[RANGES_CLEAN], u->arena), RANGES_COPIED,
                    u->arena);
    e->ranges[RANGES_PENDING] = now;
}

/* Whether the new replicas of the ranges that this node loses have got its rows. */
static bool has_handed_over(const update *u, const ledger_entry *e)
{
    const transition *t = u->change;
    return t->step == STEP_SWITCHED && u->last.streaming == t->first_epoch &&
           !transition_removes_dead_node(t) && e->altered_during != t->first_epoch &&
           !transition_find_absent(t, &u->node->host_id);
}

/* The ranges of the list that no foreign class has. */
static key_ranges unclassified(const update *u, const ledger_entry *e, key_ranges r)
{
    for (range_class c = RANGES_CLEAN; c < RANGE_CLASSES; c++)
        r = key_ranges_subtract(r, e->ranges[c], u->arena);
    return r;
}

static void note_losses(const update *u, ledger_entry *e, const placement *p, key_ranges held)
{
    arena *a = u->arena;
    const transition *t = u->change;
    if (has_handed_over(u, e))
        ledger_classify(e, key_ranges_subtract(p->before, p->after, a), RANGES_COPIED, a);
    if (transition_removes_dead_node(t) && u->last.epoch < t->first_epoch) /* an owner is lost */
        ledger_classify(e, e->ranges[RANGES_COPIED], RANGES_DOUBTFUL, a);
    ledger_classify(e, unclassified(u, e, key_ranges_subtract(p->orphaned, held, a)),
                    RANGES_ORPHANED, a);
    key_ranges fetched = key_ranges_subtract(p->rebuilt, p->orphaned, a);
    ledger_classify(e, key_ranges_common(e->ranges[RANGES_ORPHANED], fetched, a), RANGES_DOUBTFUL,
                    a);
    key_ranges missed = unclassified(u, e, key_ranges_subtract(e->ranges[RANGES_HELD], held, a));
    if (missed.n && u->last.epoch != t->epoch && e->altered_during != t->first_epoch) {
        REACHED("a node learns that it has lost ranges without streaming them");
        ledger_classify(e, missed, RANGES_DOUBTFUL, a);
    }
}

/* After an assassination, a node can regain a range that it has handed over. Only proven copies
 * count, because gossip can show a wrong ring for a moment. The only replica keeps what it has. */
static void note_unstreamed_gains(const update *u, ledger_entry *e, const placement *p)
{
    if (u->last.epoch != u->change->epoch || u->ring->other || keyspace_is_system(e->keyspace) ||
        replication_total(p->old) < 2)
        return;
    key_ranges regained = key_ranges_common(p->before, e->ranges[RANGES_COPIED], u->arena);
    e->ranges[RANGES_STALE] = key_ranges_union(e->ranges[RANGES_STALE], regained, u->arena);
}

static ledger_entry update_entry(update *u, const keyspace *ks, const placement *p)
{
    const transition *t = u->change;
    const ledger_entry *last = ledger_find(&u->last, ks->name);
    ledger_entry e = last ? *last : (ledger_entry){ks->name};
    const bool has_pending = t->step != STEP_STREAMING || u->last.prepared == t->first_epoch;
    const key_ranges held =
        has_pending ? key_ranges_union(p->before, p->after, u->arena) : p->before;
    if (!note_replication(u, &e, ks))
        note_unstreamed_gains(u, &e, p);
    note_pending(u, &e, p);
    note_losses(u, &e, p, held);
    ledger_classify(&e, t->step == STEP_STREAMING ? p->before : p->after, RANGE_CLASSES, u->arena);
    e.ranges[RANGES_HELD] = held;
    return e;
}

/* ---- purges ---- */

static bool expects_older_rows(const update *u, const ledger_entry *e, const placement *p)
{
    const bool is_unstreamed = u->ring->endpoints[u->ring->local].unstreamed;
    return e->ranges[RANGES_PENDING].n ||
           (u->change->step == STEP_STREAMING && !replication_equal(p->old, p->new)) ||
           (is_unstreamed && !keyspace_is_system(e->keyspace) &&
            key_ranges_common(p->orphaned, p->before, u->arena).n);
}

static void hold_purges(holdings *h, table_list tables)
{
    for (unsigned i = 0; i < tables.n; i++) {
        storage_hold_purges(h->node->storage, &tables.p[i]->id);
        vec_push(&h->held_tables, tables.p[i]->id);
    }
}

/* Releases the n oldest holds. */
static void release_purges(holdings *h, size_t n)
{
    for (size_t i = 0; i < h->held_tables.n; i++) {
        if (i < n)
            storage_release_purges(h->node->storage, &h->held_tables.p[i]);
        else
            h->held_tables.p[i - n] = h->held_tables.p[i];
    }
    h->held_tables.n -= n;
}

/* ---- updating ---- */

/* Of all that an update depends on. */
static uint64_t hash_inputs(const node *n, const schema *s)
{
    const ring *r = n->ring;
    uint64_t hash = ring_hash(r) + r->change.epoch;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        hash += r->endpoints[i].unstreamed;
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        hash = hash_seeded(bytes_str(s->keyspaces[i]->name),
                           hash + (uint64_t)s->keyspaces[i]->placed_us);
    return hash;
}

static ledger update_ledger(holdings *h, const schema *s, arena *a)
{
    const node *n = h->node;
    update u = {n, n->ring, &n->ring->change, ledger_read(n->cluster->ledger, a), a};
    ledger next = {u.change->epoch, u.last.streaming, u.last.prepared};
    const size_t old_holds = h->held_tables.n;
    next.entries = arena_array(a, ledger_entry, s->n_keyspaces);
    if (u.change->step == STEP_STREAMING)
        next.streaming = u.change->first_epoch;
    for (unsigned i = 0; i < u.ring->n_endpoints; i++)
        u.rebuilt[i] = was_rebuilt(n, &u.ring->endpoints[i]);
    for (unsigned i = 0; i < s->n_keyspaces; i++) {
        const keyspace *ks = s->keyspaces[i];
        if (!keyspace_is_replicated(ks))
            continue;
        const placement p = find_placement(&u, ks);
        next.entries[next.n++] = update_entry(&u, ks, &p);
        if (expects_older_rows(&u, &next.entries[next.n - 1], &p))
            hold_purges(h, keyspace_stored_tables(s, ks, a));
    }
    release_purges(h, old_holds);
    if (h->holds_all)
        storage_release_purges(n->storage, NULL);
    h->holds_all = false;
    vec_done(&u.placements);
    return next;
}

/* A failure to store the ledger costs only disk space, so it must not hold up a ring change. */
bool co_fn holdings_update(holdings *h)
{
    node *n = h->node;
    const membership *m = n->cluster->membership;
    if (m->acceptor.known.epoch != n->ring->change.epoch || !statuses_match(m, &m->acceptor.known))
        return false;
    schema *s = coordinator_schema(n->coordinator, n->home);
    const uint64_t inputs = hash_inputs(n, s);
    if (inputs != h->noted) {
        err_info err = {0};
        arena a;
        arena_init_shared(&a, 16 << 10);
        h->noted = inputs;
        const ledger next = update_ledger(h, s, &a);
        if (ledger_write(n->cluster->ledger, &next, &err) < 0)
            log_warn(n->home->log, "Failed to save the ranges for automatic cleanup: %s", err.text);
        auto_cleanup_start(n->cluster->auto_cleanup);
        arena_done(&a);
    }
    schema_unref(s);
    return true;
}

/* ---- the background task ---- */

/* Returns false if it must be repeated. */
static bool co_fn follow_ring(holdings *h)
{
    if (!holdings_update(h))
        return false;
    const uint64_t noted = h->noted;
    if (h->inspected != noted && old_data_inspect(h->node->cluster->old_data, &(err_info){0}) < 0)
        return false;
    h->inspected = noted;
    return true;
}

static void co_fn run(void *arg)
{
    holdings *h = arg;
    node *n = h->node;
    int64_t until_us;
    do {
        h->has_changed = false;
        until_us = follow_ring(h) ? NO_DEADLINE : env_mono_us(n->home) + RETRY_AFTER_US;
    } while (background_wait_for(&n->cluster_tasks, &h->changed, h->has_changed ? 0 : until_us));
    coordinator_unwatch(n->coordinator, &h->watch);
}

static void wake(void *arg)
{
    holdings *h = arg;
    h->has_changed = true;
    co_signal(h->node->home, &h->changed);
}

void holdings_start(holdings *h)
{
    h->watch = (version_watch){.fn = wake, .arg = h, .env = h->node->home};
    coordinator_watch(h->node->coordinator, &h->watch);
    background_spawn(&h->node->cluster_tasks, run, h);
}

holdings *holdings_new(node *n)
{
    holdings *h = xzalloc(sizeof *h);
    h->node = n;
    h->holds_all = true;
    storage_hold_purges(n->storage, NULL);
    co_event_init(&h->changed);
    return h;
}

holdings *holdings_free(holdings *h)
{
    if (h)
        vec_done(&h->held_tables);
    free(h);
    return NULL;
}
