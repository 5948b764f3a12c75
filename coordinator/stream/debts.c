#include "coordinator/stream/debts.h"

#include "base/must.h"
#include "coordinator/cluster/local_state.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/stream/sources.h"
#include "runtime/rare_path.h"

#define KEY BYTES_LIT("owed")
#define WHOLE_RING ((key_ranges){&KEY_RANGE_ALL, 1})

enum { NAMES_LISTED = 3 };

/* ---- describing ---- */

static const char *causes_text(const coordinator *c, arena *a)
{
    static const char *const names[] = {"a missed ring change", "a stream without enough replicas",
                                        "a corrupt SSTable"};
    unsigned causes = 0;
    const char *text = "";
    const debt *d;
    for (size_t i = 0; (d = owed_at(c, i)); i++)
        causes |= d->causes;
    for (unsigned i = 0; i < ARRAY_LEN(names); i++)
        if (causes & 1u << i)
            text = arena_printf(a, "%s%s%s", text, *text ? " and " : "", names[i]);
    return text;
}

static const char *tables_text(const coordinator *c, arena *a)
{
    const char *text = "";
    unsigned n = 0;
    const debt *d;
    for (size_t i = 0; (d = owed_at(c, i)); i++) {
        const table *t = schema_table_by_id(current_schema(c, c->home), &d->id);
        if (d->kind == DEBT_EVERYTHING)
            return "all tables";
        if (t && n++ < NAMES_LISTED)
            text = arena_printf(a, "%s%s%s%s.%s", text, *text ? ", " : "",
                                d->kind == DEBT_INDEXES ? "the indexes of " : "", t->keyspace,
                                t->name);
    }
    return n > NAMES_LISTED ? arena_printf(a, "%s and %u more tables", text, n - NAMES_LISTED)
           : n              ? text
                            : "system.paxos";
}

const char *debts_describe(coordinator *c, arena *a)
{
    const err_info *obstacle = &c->debts->obstacle;
    if (!owed_at(c, 0))
        return NULL;
    return arena_printf(a,
                        "After %s, this node serves no reads of some ranges of %s until it has "
                        "repaired them%s%s",
                        causes_text(c, a), tables_text(c, a), obstacle->code ? ": " : "",
                        obstacle->code ? obstacle->text : "");
}

static void announce(coordinator *c)
{
    arena a;
    arena_init(&a, 256);
    if (c->debts->announce)
        c->debts->announce(c->debts->announce_arg, causes_text(c, &a));
    arena_done(&a);
}

void debts_announce_with(coordinator *c, void (*fn)(void *arg, const char *why), void *arg)
{
    c->debts->announce = fn;
    c->debts->announce_arg = arg;
    announce(c);
}

/* ---- changing ---- */

static void put_ranges(coordinator *c, debt d, key_ranges ranges)
{
    d.ranges = ranges.p;
    d.n_ranges = ranges.n;
    owed_put(c, &d);
    announce(c);
}

void debts_add(coordinator *c, const debt *d)
{
    arena a;
    debt sum = *d;
    const debt *old = owed_find(c, d->kind, &d->id);
    arena_init(&a, 1024);
    sum.causes |= old ? old->causes : 0;
    put_ranges(c, sum,
               key_ranges_union(debt_ranges(d), old ? debt_ranges(old) : (key_ranges){0}, &a));
    arena_done(&a);
    c->debts->additions++;
    co_signal(c->home, &c->debts->added);
}

void debts_add_keyspace(coordinator *c, const keyspace *ks, key_ranges ranges, unsigned causes)
{
    arena a;
    arena_init(&a, 1024);
    table_list all = keyspace_stored_tables(current_schema(c, c->home), ks, &a);
    debts_add(c, &(debt){DEBT_PAXOS, owed_keyspace_id(ks), causes, ranges.p, ranges.n});
    for (unsigned i = 0; i < all.n; i++)
        debts_add(c, &(debt){DEBT_ROWS, all.p[i]->id, causes, ranges.p, ranges.n});
    arena_done(&a);
}

void debts_release(coordinator *c, debt_kind kind, const uuid *id, key_range k)
{
    arena a;
    const debt *d = owed_find(c, kind, id);
    arena_init(&a, 1024);
    if (d)
        put_ranges(c, *d, key_ranges_subtract(debt_ranges(d), (key_ranges){&k, 1}, &a));
    arena_done(&a);
}

int co_fn debts_owe_everything(coordinator *c, err_info *err)
{
    debts_add(c, &(debt){DEBT_EVERYTHING, .causes = CAUSE_RING_CHANGE, &KEY_RANGE_ALL, 1});
    return debts_save(c, err);
}

/* ---- storing ---- */

static bytes encode_debts(const coordinator *c, arena *a)
{
    buf out = {0};
    const debt *d;
    for (size_t i = 0; (d = owed_at(c, i)); i++) {
        buf_u8(&out, (uint8_t)d->kind);
        buf_u8(&out, (uint8_t)d->causes);
        buf_bytes(&out, uuid_bytes(&d->id));
        key_ranges_encode(debt_ranges(d), &out);
    }
    return out.n ? buf_finish(&out, a) : BYTES_EMPTY;
}

/* The first sync follows the encoding, so it covers the rows of every range that the row lacks. */
int co_fn debts_save(coordinator *c, err_info *err)
{
    debts *all = c->debts;
    arena a;
    arena_init(&a, 4096);
    co_lock(c->home, &all->saving);
    int64_t now_us = env_now_us(c->home);
    all->saved_us = now_us > all->saved_us ? now_us : all->saved_us + 1;
    const mutation m = local_state_mutation(current_schema(c, c->home), KEY, encode_debts(c, &a),
                                            all->saved_us, &a);
    int r = storage_sync(c->storage, err);
    if (r == 0)
        r = storage_apply(c->storage, REQUEST(c->home, &a, err), &(const mutation *){&m}, 1,
                          WRITE_SYNCED);
    co_unlock(c->home, &all->saving);
    arena_done(&a);
    return r;
}

static int decode_debts(coordinator *c, bytes stored, arena *a, err_info *err)
{
    for (reader in = reader_of(stored); rd_left(&in);) {
        debt d = {.kind = rd_u8(&in)};
        d.causes = rd_u8(&in);
        bytes id = rd_take(&in, sizeof d.id.b);
        key_ranges ranges = key_ranges_decode(&in, a);
        if (in.bad || d.kind >= DEBT_KINDS)
            return err_set(err, ERR_CORRUPT, "the row 'owed' of system.ilion_state is malformed");
        memcpy(d.id.b, id.p, id.n);
        put_ranges(c, d, ranges);
    }
    return 0;
}

int co_fn debts_load(coordinator *c, err_info *err)
{
    arena a;
    const cell *found;
    local_state from = {c->storage, current_schema(c, c->home), c->info->partitioner};
    arena_init(&a, 4096);
    int r = local_state_find(&from, REQUEST(c->home, &a, err), KEY, &found);
    if (found) {
        c->debts->saved_us = found->timestamp;
        r = decode_debts(c, found->value, &a, err);
    }
    arena_done(&a);
    return r;
}

debts *debts_new(void)
{
    debts *all = xzalloc(sizeof *all);
    co_event_init(&all->added);
    co_mutex_init(&all->saving);
    return all;
}

/* ---- streaming ---- */

static bool removes_dead_node(const ring *r)
{
    return transition_is_active(&r->change) && transition_removes_dead_node(&r->change);
}

static key_ranges find_unsourced(const ring *r, const keyspace *ks, bool lost, arena *a)
{
    key_ranges found = {0};
    const source_state *states = sources_of(r, a);
    ring_pieces all = sources_cut(r, ks, WHOLE_RING, a);
    for (const ring_piece *p = all.p; p < all.p + all.n; p++)
        if ((lost ? p->is_replica[r->local] : p->is_pending) && sources_find_missing(r, p, states))
            key_ranges_add(&found, p->range, a);
    return found;
}

/* The last round found nothing left to stream from the replicas that are up in this ring. */
int co_fn debts_owe_unsourced(coordinator *c, bool lost, err_info *err)
{
    const ring *r = current_ring(c, c->home);
    const schema *s = current_schema(c, c->home);
    uint64_t before = c->debts->additions;
    for (unsigned i = 0; i < s->n_keyspaces && (lost || removes_dead_node(r)); i++) {
        const keyspace *ks = s->keyspaces[i];
        if (!keyspace_is_replicated(ks) || keyspace_is_system(ks->name))
            continue;
        arena a;
        arena_init(&a, 4096);
        key_ranges ranges = find_unsourced(r, ks, lost, &a);
        if (ranges.n)
            debts_add_keyspace(c, ks, ranges, CAUSE_SOURCES_DOWN);
        arena_done(&a);
    }
    if (c->debts->additions == before)
        return 0;
    REACHED("a stream ends without enough sources");
    return debts_save(c, err);
}

/* A replacement at the same address is a member that appears down while it streams. */
static bool replaces_itself(const ring *r, const char *peer)
{
    for (const endpoint *e = r->endpoints; e < r->endpoints + r->n_endpoints; e++)
        if (e->placed && !e->alive && !strcmp(e->address, peer))
            return true;
    return false;
}

/* An order for system.paxos does not name its keyspace. */
static bool is_range_owed(const coordinator *c, const env *e, const uuid *table, key_range k)
{
    const schema *s = current_schema(c, e);
    bool is_paxos = uuid_eq(*table, *paxos_table_id(c));
    for (unsigned i = 0; is_paxos && i < s->n_keyspaces; i++)
        if (owed_has_paxos(c, s->keyspaces[i], k))
            return true;
    return owed_has_rows(c, e, table, k);
}

int debts_check_sending(coordinator *c, request *rq, const char *peer, const uuid *table,
                        key_ranges ranges)
{
    const ring *r = current_ring(c, rq->env);
    if (!owed_any(c) || removes_dead_node(r) || (peer && replaces_itself(r, peer)))
        return 0;
    for (unsigned i = 0; i < ranges.n; i++)
        if (is_range_owed(c, rq->env, table, ranges.p[i]))
            return err_set(rq->err, ERR_BOOTSTRAPPING,
                           "the sender has yet to fetch these ranges from the other replicas");
    return 0;
}
