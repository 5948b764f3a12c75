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
/* Before a table is truncated: its earlier commits are no longer repeated. */
void co_fn paxos_note_truncation(coordinator *c, request *rq, const table *t, int64_t time_us);
/* At startup: finds those truncations, and the proposals that were accepted and not committed
 * (uncommitted.h). */
int co_fn paxos_recover(coordinator *c, env *e, err_info *err);
