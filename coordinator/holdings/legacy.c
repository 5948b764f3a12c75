/* The rows of system.ilion_state in which releases 0.4.0 and 0.5.0 record their ranges. None says
 * how old its leftovers are. Two of them are kept current, so that a node can return to 0.5.0. */
#include "base/must.h"
#include "coordinator/cluster/local_state.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"

typedef void row_reader(coordinator *c, reader *in, arena *a);

static void add(coordinator *c, const char *keyspace, const holding *x)
{
    holdings_record *r = &c->holdings->record;
    record_add(r, record_open(r, keyspace), x);
}

/* The Paxos state of a keyspace has the name-based UUID of its name. NULL: it was dropped. */
static const char *find_keyspace(const schema *s, holding_part part, uuid id)
{
    const table *t = schema_table_by_id(s, &id);
    for (unsigned i = 0; i < s->n_keyspaces && part == PART_PAXOS; i++)
        if (uuid_eq(uuid_name(bytes_str(s->keyspaces[i]->name)), id))
            return s->keyspaces[i]->name;
    return t ? t->keyspace : NULL;
}

/* Skips the pending index rebuilds of release 0.5.0, because the upgrade rebuilds all indexes. */
static void read_owed(coordinator *c, reader *in, arena *a)
{
    enum { OWED_INDEXES = 3 };
    while (rd_left(in) && !in->bad) {
        holding x = {RANGE_INCOMPLETE, rd_u8(in)};
        x.causes = rd_u8(in) & CAUSES_REFUSING;
        const uuid id = rd_uuid(in);
        x.table = x.part >= PART_ROWS ? id : (uuid){0};
        x.ranges = key_ranges_decode(in, a);
        if ((int)x.part == OWED_INDEXES)
            continue;
        in->bad |= x.part >= PARTS || !x.causes;
        const char *keyspace = find_keyspace(current_schema(c, c->home), x.part, id);
        if (!in->bad && x.part == PART_ALL)
            holdings_lack_all(c, x.causes, x.ranges);
        else if (!in->bad && keyspace)
            add(c, keyspace, &x);
    }
}

static void read_unstreamed(coordinator *c, reader *in, arena *a)
{
    (void)a;
    if (bytes_eq_str(rd_take(in, rd_left(in)), "true"))
        holdings_lack_all(c, CAUSE_UNSTREAMED, KEY_RANGES_ALL);
}

/* After a downgrade, the record has not followed the ring. What it says is missing still is. */
static void forget_placements(holdings *h)
{
    keyspace_holdings *k;
    for (size_t at = 0; (k = record_walk(&h->record, &at));) {
        record_remove(&h->record, k, STATES(~(unsigned)RANGE_INCOMPLETE), KEY_RANGES_ALL);
        k->replication.n = 0;
    }
    h->record.view = (ring_view){.new_causes = h->record.view.new_causes};
    h->had_row = false;
}

/* Its lists are: held, pending, stale, clean, copied, doubtful and orphaned. The first update finds
 * what the others say. It does not know the ring of the ledger, so it may miss the loss of an
 * owner.
 */
static void read_ledger(coordinator *c, reader *in, arena *a)
{
    static const range_state states[] = {
        0, 0, RANGE_STALE, 0, RANGE_COPIED, RANGE_UNSHARED, RANGE_UNSHARED};
    range_lists seen = {0};
    forget_placements(c->holdings);
    for (int i = 0; i < 3; i++)
        rd_vint(in);
    while (rd_left(in) && !in->bad) {
        const char *keyspace = arena_str(a, rd_vbytes(in));
        rd_be64(in);
        rd_vint(in);
        for (size_t i = 0; i < ARRAY_LEN(states); i++) {
            const key_ranges ranges = key_ranges_decode_shared(in, &seen, a);
            if (in->bad || !states[i])
                continue;
            add(c, keyspace, &(holding){states[i], .ranges = ranges});
            if (states[i] == RANGE_STALE)
                add(c, keyspace,
                    &(holding){RANGE_INCOMPLETE, .causes = CAUSE_RING_CHANGE, .ranges = ranges});
        }
    }
    in->bad = false; /* the rows that it does not explain are stray */
}

/* Release 0.4.0 stored only the ranges that were due for automatic cleanup. */
static void read_cleanup(coordinator *c, reader *in, arena *a)
{
    while (rd_left(in) && !in->bad) {
        const char *keyspace = arena_str(a, rd_vbytes(in));
        const key_ranges lost = key_ranges_decode(in, a);
        if (!in->bad)
            add(c, keyspace, &(holding){RANGE_COPIED, .ranges = lost});
    }
    in->bad = false;
}

/* Returns 1 if there is such a row, and it is newer than the record. */
static int co_fn load_row(coordinator *c, request *rq, const char *key, row_reader *read)
{
    const local_state from = {c->storage, current_schema(c, c->home), c->info->partitioner};
    const cell *found;
    int r = local_state_find(&from, rq, bytes_str(key), &found);
    if (!found || found->timestamp <= c->holdings->saved_us)
        return r;
    reader in = reader_of(found->value);
    read(c, &in, rq->arena);
    return in.bad ? err_set(rq->err, ERR_CORRUPT, "the row '%s' of system.ilion_state is malformed",
                            key)
                  : 1;
}

int co_fn holdings_load_legacy(coordinator *c, request *rq)
{
    int r = load_row(c, rq, "owed", read_owed);
    if (r >= 0)
        r = load_row(c, rq, "unstreamed", read_unstreamed);
    if (r >= 0)
        r = load_row(c, rq, "ledger", read_ledger);
    if (r == 0 && !c->holdings->had_row)
        r = load_row(c, rq, "cleanup", read_cleanup);
    return r < 0 ? r : 0;
}

/* ---- writing ---- */

/* Release 0.5.0 knows only the first three causes. */
static void put_owed(const char *keyspace, const holding *x, buf *out)
{
    const unsigned causes = x->causes & CAUSES_REFUSING;
    const uuid id = x->part == PART_PAXOS ? uuid_name(bytes_str(keyspace)) : x->table;
    if (x->state != RANGE_INCOMPLETE || !causes)
        return;
    buf_u8(out, (uint8_t)x->part);
    buf_u8(out, (uint8_t)(causes & CAUSE_LOST_WRITES ? CAUSE_CORRUPTION : causes));
    buf_bytes(out, uuid_bytes(&id));
    key_ranges_encode(x->ranges, out);
}

void holdings_encode_legacy(const coordinator *c, arena *a, mutation ret[LEGACY_ROWS])
{
    const holdings *h = c->holdings;
    const schema *s = current_schema(c, c->home);
    const keyspace_holdings *k;
    buf owed = {0};
    put_owed("",
             &(holding){RANGE_INCOMPLETE, .causes = (unsigned)h->record.view.new_causes,
                        .ranges = KEY_RANGES_ALL},
             &owed);
    for (size_t at = 0; (k = record_walk(&h->record, &at));)
        for (size_t i = 0; i < k->all.n; i++)
            put_owed(k->name, &k->all.p[i], &owed);
    const char *const keys[LEGACY_ROWS] = {"owed", "unstreamed", "ledger", "cleanup"};
    const bytes values[LEGACY_ROWS] = {owed.n ? arena_copy(a, buf_view(&owed)) : BYTES_NULL,
                                       h->causes & CAUSE_UNSTREAMED ? BYTES_LIT("true")
                                                                    : BYTES_NULL};
    for (size_t i = 0; i < LEGACY_ROWS; i++)
        ret[i] = local_state_mutation(s, bytes_str(keys[i]), values[i], h->saved_us, a);
    buf_done(&owed);
}
