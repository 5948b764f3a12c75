/* proposal.h: turns a write that Paxos is to order into the content of a proposal.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/paxos/paxos.h"

/* Captures the changes of w into w->log, encodes both, and admits the result. Call it after the
 * prepare phase. Errors: those of capture_changes and admit_proposal.
 *
 * ROLE_PLAIN is for conditional writes, whose mutations are all of x's partition. ROLE_DECISION is
 * for a transaction, of whose mutations only the first is; it becomes ROLE_PLAIN if nothing else is
 * written. */
int co_fn proposal_build(const proposer *x, write_request *w, proposal_role role,
                         proposal_content *ret);
