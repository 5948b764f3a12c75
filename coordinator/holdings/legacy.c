/* Reads the rows of system.ilion_state in which releases 0.4.0 and 0.5.0 record their ranges. */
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
}

/* Reads the stale ranges of each keyspace from an old ledger row. They are the third of its seven
 * lists. The ledger does not say whether an owner has been lost since, so the first update keeps
 * all foreign rows. */
static void read_ledger(coordinator *c, reader *in, arena *a)
{
    enum { LISTS = 7, STALE_LIST = 2 };
    range_lists seen = {0};
    forget_placements(c->holdings);
    for (int i = 0; i < 3; i++)
        rd_vint(in);
    while (rd_left(in) && !in->bad) {
        const char *keyspace = arena_str(a, rd_vbytes(in));
        rd_be64(in);
        rd_vint(in);
        for (size_t i = 0; i < LISTS; i++) {
            const key_ranges ranges = key_ranges_decode_shared(in, &seen, a);
            if (in->bad || i != STALE_LIST)
                continue;
            add(c, keyspace, &(holding){RANGE_STALE, .ranges = ranges});
            add(c, keyspace, &(holding){RANGE_KEPT, .ranges = ranges});
        }
    }
    in->bad = false;
}

/* Passes a row of system.ilion_state to `read`, unless the row is missing or older than the
 * record. */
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
                  : 0;
}

int co_fn holdings_load_legacy(coordinator *c, request *rq)
{
    int r = load_row(c, rq, "owed", read_owed);
    if (r == 0)
        r = load_row(c, rq, "unstreamed", read_unstreamed);
    return r < 0 ? r : load_row(c, rq, "ledger", read_ledger);
}
