/* replicate.h: the last stage of a write, which sends it to its replicas.
 *
 * It plans every mutation first, so ERR_UNAVAILABLE means that nothing was sent. Each replica then
 * gets its share in one message. Nothing here checks or captures a write, so Paxos commits, hints
 * and replays call this stage directly.
 *
 * Thread: any worker. Suspend: functions marked co_fn.
 */
#pragma once
#include "coordinator/request/errors.h"

/* Describes a write that has taken effect already: Paxos has decided it, or a counter's leader has
 * applied it. It is sent even after the client's deadline, and every replica that lacks it gets a
 * hint. Zeros are the usual case. */
typedef struct decided_write {
    bool applied_here;  /* this node has its share */
    bool in_background; /* do not wait for the replicas */
    /* Optional. It gets a copy of `note` once all replicas have the write, unless the ring is
     * changing. Must not suspend. */
    void (*completed)(coordinator *c, const env *e, bytes note);
    bytes note;
} decided_write;

/* Waits for as many replicas as the consistency level needs, and stores hints for those that miss
 * the write. A logged batch is atomic, and so is a write together with its CDC log rows. `decided`
 * is NULL for a write that may still fail as a whole. */
int co_fn replicate(coordinator *c, request *rq, const write_request *w,
                    const decided_write *decided);

/* ---- background writes that have to reach every replica, not only a consistency level ---- */
typedef struct delivery_order {
    write_request write; /* at ANY */
    bool hints;          /* once a quorum has everything, durable hints count for the others */
    bool all_up;         /* send nothing while a replica is down */
    int64_t since_us;    /* of the messages (truncations.h) */
} delivery_order;

/* Which replicas have acknowledged each of the mutations. */
typedef enum delivery_reach { REACHED_FEW, REACHED_QUORUM, REACHED_ALL } delivery_reach;

/* Sends a write to its replicas, and waits for all live ones, at most for the write timeout.
 * Repeats the write if the ring has changed meanwhile. Sends nothing, and returns REACHED_FEW, if a
 * mutation has no replica. */
delivery_reach co_fn replicate_to_all(coordinator *c, request *rq, const delivery_order *o);
