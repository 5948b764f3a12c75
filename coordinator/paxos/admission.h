/* admission.h: refuses a Paxos proposal that could not be completed because of its size.
 *
 * Once a replica has accepted a proposal, nothing else can be decided for its partition until it is
 * committed. So all limits are checked before it is sent, and the later steps have none, or an
 * extended one (base/memory_budget.h).
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/paxos/paxos.h"

/* The content holds these mutations. ERR_TOO_LARGE; ERR_OVERLOADED after a wait for memory. */
int co_fn proposer_admit(const proposer *x, const proposal_content *content,
                         const mutation *const *ms, size_t n);
