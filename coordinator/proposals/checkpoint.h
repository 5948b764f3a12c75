/* checkpoint.h: lets a starting node skip most of system.paxos.
 *
 * A start must find the proposals that were accepted and not committed (uncommitted.h). The
 * checkpoint is a time before which there is no such ballot. Cells have their ballots' times, so
 * the start skips the SSTables that are older.
 *
 * The checkpoint is a row of system.ilion_state. Its timestamp is its horizon: the time up to which
 * it has considered the proposals. An acceptor that later accepts a ballot from before the horizon
 * deletes the row in the same write. Until the next checkpoint, a start then reads all SSTables.
 *
 * Thread: worker 0, except paxos_checkpoint_void.
 */
#pragma once
#include "coordinator/internal.h"

/* In system.ilion_state. The value is the time as a be64. */
#define PAXOS_CHECKPOINT_KEY "paxos_checkpoint"

/* Loads the checkpoint at startup. *ret_us is 0 if there is none. */
int co_fn paxos_checkpoint_load(coordinator *c, request *rq, int64_t *ret_us);
/* One caller at a time. After an error the previous checkpoint still holds. */
int co_fn paxos_checkpoint_save(coordinator *c, request *rq, int64_t horizon_us);
/* The mutation that must be written with a proposal of this ballot, or NULL. Call it after
 * uncommitted_add. */
const mutation *paxos_checkpoint_void(coordinator *c, const request *rq, uuid ballot);
