/* uncommitted.h: the Paxos proposals that this replica has accepted and not yet committed.
 *
 * A proposal is decided once a quorum has accepted it, and the client may get its response before
 * the commit arrives (paxos/paxos.h). So a read that must see the proposal waits for the commit. If
 * that does not arrive, because the proposer has failed or lost, this node completes the round.
 *
 * Owner:  one per node; in memory, and rebuilt at startup. Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"

typedef struct uncommitted uncommitted;

typedef struct open_proposal {
    uuid table;
    bytes key;
    uuid ballot;
} open_proposal;

uncommitted *uncommitted_new(void);
uncommitted *uncommitted_free(uncommitted *u); /* returns NULL */
/* False until this node first accepts a proposal. */
bool uncommitted_may_exist(const coordinator *c);

/* Call it before the acceptor reads its state. Returns the ballot that was open before. */
uuid uncommitted_add(coordinator *c, request *rq, const open_proposal *p);
/* Undoes uncommitted_add: the proposal was not accepted, or was already decided. */
void uncommitted_withdraw(coordinator *c, request *rq, const open_proposal *p, uuid before);
/* Ends the partition's proposals up to this ballot. */
void uncommitted_end(coordinator *c, request *rq, const open_proposal *p);
/* Returns a time such that no open proposal has an older ballot, or INT64_MAX if none is open. */
int64_t uncommitted_oldest_us(coordinator *c);

/* Waits briefly for a commit, and does not complete the round. */
void co_fn uncommitted_await(coordinator *c, request *rq, const uuid *table, bytes key);
/* Resolves the open proposals of the partition, or of the whole table if the key is null.
 * Afterwards each is either applied here or never will be. Returns ERR_TIMEOUT if that takes too
 * long. A read at a consistency level that need not see them (see plan_meets; ANY means that the
 * level is unknown) waits only briefly, so it succeeds without a quorum. */
int co_fn uncommitted_resolve(coordinator *c, request *rq, const uuid *table, bytes key,
                              consistency cl);
/* Like uncommitted_resolve, for use before a table is streamed. Skips the proposals that have been
 * open for a minute: their quorum may be lost, and they must not block a ring change. */
int co_fn uncommitted_resolve_recent(coordinator *c, request *rq, const uuid *table);
/* Starts to complete abandoned proposals in the background. Worker 0. */
void uncommitted_start(coordinator *c);
