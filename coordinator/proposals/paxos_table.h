/* paxos_table.h: the rows of system.paxos, which hold this node's state as a Paxos acceptor
 * (model/paxos.h). It builds and decodes them; its callers write them.
 *
 * A row has the key of a partition, and the id of that partition's table as its clustering. Every
 * cell has its ballot's time as its timestamp, so commits merge with the stored state in any order.
 *
 * Owner:  one `paxos_table` for each node. Mutations and commands live in the request's arena.
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/paxos.h"
#include "model/read/page_position.h"

/* Takes a reference to the schema, for its definition of system.paxos. */
struct paxos_table *paxos_table_new(schema *s);
struct paxos_table *paxos_table_free(struct paxos_table *all); /* returns NULL */
const uuid *paxos_table_id(const coordinator *c);
/* A number that changes with the table's content, and is 0 if it was never used. Worker 0. */
uint64_t paxos_activity(const coordinator *c);

/* ---- mutations ---- */
/* Stores the promise of a partition of t, and its accepted proposal if it has one. A null key
 * means the promise that records the table's last truncation. */
const mutation *paxos_state_row(coordinator *c, request *rq, const table *t, bytes key,
                                const paxos_state *s);
/* Records a commit to a partition of t. */
const mutation *paxos_commit_row(coordinator *c, request *rq, const table *t, bytes key,
                                 const proposal *p);
/* Removes the mutations from the row's commit, and keeps its ballots. Returns NULL if there is
 * nothing to remove. */
const mutation *paxos_prune_row(const coordinator *c, arena *a, bytes key, const row *r);
/* Deletes all that the row has. */
const mutation *paxos_delete_row(const coordinator *c, const request *rq, bytes key, const row *r);
/* An empty mutation. It makes a write to the same replicas count as part of a transaction. */
const mutation *paxos_sync_marker(const coordinator *c, arena *a, bytes key);

/* ---- reading ---- */
/* Selects the row that paxos_state_row writes. */
read_command paxos_state_command(coordinator *c, request *rq, const table *t, bytes key);
paxos_state paxos_state_of(const coordinator *c, const row *r);
/* Finds the table whose Paxos state the row holds. Returns false if the row is malformed. */
bool paxos_table_of(const coordinator *c, arena *a, const row *r, uuid *ret);
/* The ballot of the commit that the row records, or zeros. *ret_proposal is its encoded proposal,
 * or null. */
uuid paxos_commit_of(const coordinator *c, const row *r, bytes *ret_proposal);

/* The state of one partition, or the promise that records a table's truncation. */
typedef struct stored_state {
    uuid table;
    bytes key;
    const row *row;
    paxos_state state;
} stored_state;

typedef struct stored_states {
    unsigned n;
    stored_state *p;
} stored_states;

typedef struct paxos_scan {
    int64_t since_us; /* cells older than this may be missing; 0 to read all cells */
    page_position at; /* the caller releases it */
} paxos_scan;

/* Reads the next page into the request's arena. Returns 1 if there are more pages. */
int co_fn paxos_scan_next(coordinator *c, request *rq, paxos_scan *scan, stored_states *ret);
