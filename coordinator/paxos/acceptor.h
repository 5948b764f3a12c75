/* acceptor.h: this node as a Paxos acceptor (model/paxos.h). Its state is in system.paxos.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"
#include "model/paxos.h"

/* Takes a reference to the schema, for its definition of system.paxos. */
struct acceptors *acceptors_new(env *home, schema *s);
struct acceptors *co_fn acceptors_free(struct acceptors *all, env *home); /* returns NULL */

/* The handler of PAXOS_PREPARE and PAXOS_PROPOSE. ERR_REFUSED: this node is not a replica. */
int co_fn paxos_handle(void *arg, request *rq, const message *q, buf *reply);
/* The mutation of system.paxos that records a commit to a partition of t, in the arena. */
const mutation *paxos_commit_row(coordinator *c, request *rq, const table *t, bytes key,
                                 const proposal *p);
/* After these mutations were applied: wakes the readers that wait for the commits among them. */
void paxos_note_commits(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* Whether a transaction may depend on this write: it changes a transactional table, its CDC log or
 * its Paxos state, or has a sync marker. */
bool paxos_needs_sync(coordinator *c, const request *rq, const mutation *const *ms, size_t n);
/* An empty mutation of system.paxos. It makes a write to the same replicas count as part of a
 * transaction. In the arena. */
const mutation *paxos_sync_marker(const coordinator *c, arena *a, bytes key);
/* Adds `change` to the number of commits among these mutations that wait for their sync. */
void paxos_count_unsynced(coordinator *c, const request *rq, const mutation *const *ms, size_t n,
                          int change);
/* Before a table is truncated: its earlier commits are no longer repeated. */
void co_fn paxos_note_truncation(coordinator *c, request *rq, const table *t, int64_t time_us);
/* At startup: finds those truncations, and the proposals that were accepted and not committed
 * (uncommitted.h). */
int co_fn paxos_recover(coordinator *c, env *e, err_info *err);

/* ---- the rows of system.paxos, for pruning (prune.h) ---- */
const uuid *paxos_table_id(const coordinator *c);
/* A number that changes with the table's content, and is 0 if it was never used. Worker 0. */
uint64_t paxos_activity(const coordinator *c);
/* The table whose state the row has. False: the row is malformed. */
bool paxos_table_of(const coordinator *c, arena *a, const row *r, uuid *ret);
/* A mutation that removes the mutations from the row's commit, and keeps its ballots. NULL: there
 * is nothing to remove. */
const mutation *paxos_prune_row(const coordinator *c, arena *a, bytes key, const row *r);
/* A mutation that deletes all that the row has. */
const mutation *paxos_delete_row(const coordinator *c, const request *rq, bytes key, const row *r);
/* Appends the result of paxos_prune_row for each commit in the write, encoded, as vbytes. */
void paxos_encode_prunes(const coordinator *c, arena *a, const write_request *w, buf *out);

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
    int64_t since_us;    /* older cells may be missing; 0: none is */
    buf key, clustering; /* where the last page ended; zero at first */
} paxos_scan;

/* Reads the next page into the request's arena. Returns 1 if there are more pages. */
int co_fn paxos_scan_next(coordinator *c, request *rq, paxos_scan *scan, stored_states *ret);
void paxos_scan_done(paxos_scan *scan);
