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
/* No open proposal has an older ballot. INT64_MAX: none is open. */
int64_t uncommitted_oldest_us(coordinator *c);

/* Waits briefly for a commit, and does not complete the round. */
void co_fn uncommitted_await(coordinator *c, request *rq, const uuid *table, bytes key);
/* Afterwards each open proposal of the partition (null key: of the table) is either applied here or
 * will never be. ERR_TIMEOUT: not in time. A read at a consistency level that need not see them
 * (plan_meets; ANY: unknown) only waits briefly, so it succeeds without a quorum. */
int co_fn uncommitted_resolve(coordinator *c, request *rq, const uuid *table, bytes key,
                              consistency cl);
/* The same before a table is streamed, but without the proposals that have been open for a minute.
 * Their quorum may be lost, and they must not block a change of the ring. */
int co_fn uncommitted_resolve_recent(coordinator *c, request *rq, const uuid *table);
/* Starts to complete abandoned proposals in the background. Worker 0. */
void uncommitted_start(coordinator *c);
