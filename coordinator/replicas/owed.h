/* owed.h: owed ranges, for which this replica may lack acknowledged writes.
 *
 * The node takes writes for them as usual, but refuses reads, so coordinators ask the next replica.
 * It purges no tombstone of such a table. Repair's digests and row reads are still served, so two
 * nodes that owe the same range do not wait for each other.
 *
 * This file has the debts in memory, and the checks. stream/debts.h stores them, and
 * repair/repair_owed.c pays them.
 *
 * Thread: the checks on any worker, the rest on worker 0. Nothing suspends.
 */
#pragma once
#include "coordinator/internal.h"

/* The numbers are stored. Debts are paid in this order. */
typedef enum debt_kind {
    DEBT_EVERYTHING, /* the next two, for all replicated tables, also those not known yet */
    DEBT_PAXOS,      /* the Paxos state of a keyspace */
    DEBT_ROWS,       /* the rows of a table */
    DEBT_INDEXES,    /* the entries of a table's indexes, which its own rows restore */
    DEBT_KINDS
} debt_kind;

enum { CAUSE_RING_CHANGE = 1, CAUSE_SOURCES_DOWN = 2, CAUSE_CORRUPTION = 4 };

typedef struct debt {
    debt_kind kind;
    uuid id;           /* of the table; owed_keyspace_id; zeros for DEBT_EVERYTHING */
    unsigned causes;   /* CAUSE_* */
    key_range *ranges; /* sorted and disjoint, of whole partitions */
    unsigned n_ranges;
} debt;

struct owed *owed_new(void);
struct owed *owed_free(struct owed *o); /* returns NULL */

uuid owed_keyspace_id(const keyspace *ks);
debt owed_copy(const debt *d, arena *a);
/* Replaces the debt of this kind and id by a copy of d, or removes it if d has no ranges. */
void owed_put(coordinator *c, const debt *d);
/* These two return NULL if there is no such debt. It is valid until the next owed_put. */
const debt *owed_find(const coordinator *c, debt_kind kind, const uuid *id);
const debt *owed_at(const coordinator *c, size_t i);
/* While on, the node acts as if it owed everything. For a debt that is about to be recorded. */
void owed_expect(coordinator *c, bool on);

/* ---- checks ---- */
static inline bool owed_any(const coordinator *c)
{
    return __builtin_expect(atomic_load_explicit(&c->owes, memory_order_acquire), 0);
}

/* Whether rows of a table are owed in a range. A null start is the start of the ring. */
bool owed_has_rows(const coordinator *c, const env *e, const uuid *table, key_range k);
/* Whether the Paxos state of a keyspace is owed in a range. */
bool owed_has_paxos(const coordinator *c, const keyspace *ks, key_range k);

int owed_refuse_read(const coordinator *c, request *rq, const read_command *cmd);
int owed_refuse_vote(const coordinator *c, request *rq, const keyspace *ks, bytes key);

/* ERR_BOOTSTRAPPING: the read needs something that is owed. */
static inline int owed_check_read(const coordinator *c, request *rq, const read_command *cmd)
{
    return owed_any(c) ? owed_refuse_read(c, rq, cmd) : 0;
}

/* ERR_BOOTSTRAPPING: the partition's Paxos state is owed. */
static inline int owed_check_vote(const coordinator *c, request *rq, const keyspace *ks, bytes key)
{
    return owed_any(c) ? owed_refuse_vote(c, rq, ks, key) : 0;
}
