/* commit_watch.h: tells a proposer from the commits that reach this replica whether its proposal
 * was decided.
 *
 * A preempted proposer learns that from the newest commit, which names the last few decisions
 * (model/paxos.h). Faster competitors may decide more than those before its next prepare phase. But
 * a coordinator that is a replica sees their commits one by one.
 *
 * Owner:  one `commit_watches` for each node; a watch is its proposer's. Thread: any worker.
 */
#pragma once
#include "coordinator/internal.h"
#include "model/paxos.h"

typedef struct commit_watch {
    uuid table;
    bytes key;
    uuid ballot, origin; /* of the proposal */
    /* Private. */
    struct watch_stripe *stripe; /* NULL: it does not watch */
    list link;
    known_fate fate;
} commit_watch;

struct commit_watches *commit_watches_new(void);
struct commit_watches *commit_watches_free(struct commit_watches *all); /* returns NULL */

/* The public members must be set. */
void commit_watch_begin(coordinator *c, commit_watch *w);
/* Waits briefly, because the commit that tells may still be on its way. */
known_fate co_fn commit_watch_await(const commit_watch *w, env *e);
void commit_watch_end(commit_watch *w); /* does nothing if it does not watch */

/* For the acceptor: an encoded proposal was committed here. */
void commit_watches_note(coordinator *c, const uuid *table, bytes key, bytes committed);
