/* acceptor.h: this node as a Paxos acceptor (model/paxos.h): it answers the prepare and the propose
 * phase. Its state is in system.paxos (paxos_table.h).
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

/* The handler of PAXOS_PREPARE and PAXOS_PROPOSE. Returns ERR_REFUSED if this node is not a
 * replica, and ERR_BOOTSTRAPPING if it has yet to fetch the Paxos state (holdings.h). */
int co_fn paxos_handle(void *arg, request *rq, const message *q, buf *reply);
/* Call it before a table is truncated, so that the table's earlier commits are no longer
 * repeated. */
void co_fn paxos_note_truncation(coordinator *c, request *rq, const table *t, int64_t time_us);
/* At startup: finds those truncations, and the proposals that were accepted and not committed
 * (uncommitted.h). */
int co_fn paxos_recover(coordinator *c, env *e, err_info *err);
