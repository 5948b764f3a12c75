/* acceptor.h: this node as a Paxos acceptor (model/paxos.h). Its state is in system.paxos.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"
#include "model/paxos.h"

/* The handler of PAXOS_PREPARE and PAXOS_PROPOSE. ERR_REFUSED: this node is not a replica. */
int co_fn paxos_handle(void *arg, request *rq, const message *q, buf *reply);
/* The mutation of system.paxos that records a commit, in the arena. */
typedef struct paxos_key {
    const table *paxos, *table; /* system.paxos, and the table written to */
    bytes key;
} paxos_key;
const mutation *paxos_commit_row(request *rq, const paxos_key *k, const proposal *p);
/* After these mutations were applied: wakes the readers that wait for the commits among them. */
void paxos_note_commits(coordinator *c, request *rq, const mutation *const *ms, size_t n);
/* At startup: finds the proposals that were accepted and not committed (uncommitted.h). */
int co_fn paxos_recover(coordinator *c, env *e, err_info *err);
