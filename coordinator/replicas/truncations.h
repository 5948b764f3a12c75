/* truncations.h: keeps the rows of a truncated table from returning from other nodes.
 *
 * Nodes truncate a table one after the other. Meanwhile repair, hints and read repair may copy rows
 * from a node that has not truncated to one that has. So a truncation has one time on all nodes,
 * and a sender states the last truncation that it knew when it read the rows (message.since_us). A
 * replica refuses rows from before its own last truncation (ERR_TRUNCATE: retry later), and gives
 * none to a peer that knows a newer one. Read repairs state no time, and are ignored for a while.
 *
 * A client's write can reach a slow replica long after a quorum has acknowledged it. So it states
 * when it was sent, and a replica refuses it in the same way.
 *
 * A node enforces this for twice the truncate timeout. By then either all nodes have truncated, or
 * the statement has failed and the replicas must converge again.
 *
 * Thread: any worker. Does not suspend.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

struct truncations *truncations_new(void);
struct truncations *truncations_free(struct truncations *all); /* returns NULL */

/* The time for a truncation that begins now; later than the table's previous one. */
int64_t truncations_next(coordinator *c, env *e, const uuid *table);
/* Call these before and after this node removes the table's rows. */
void truncations_begin(coordinator *c, env *e, const uuid *table, int64_t time_us);
void truncations_end(coordinator *c, const uuid *table, int64_t time_us);
/* Forgets the truncations of dropped tables, unless they are still enforced. */
void truncations_forget_dropped(coordinator *c, env *e);
/* For message.since_us of rows: the last truncation here, or this node's start. */
int64_t truncations_since(coordinator *c, const uuid *table);
/* The time of the last truncation of any table since this node started, or 0. */
int64_t truncations_latest(coordinator *c);
/* For message.since_us of a new write: now, or this node's last truncation if that is later. */
int64_t truncations_now(coordinator *c, env *e);
/* Returns message.since_us for a read: the time of the truncation that this node enforces, or 0 if
 * there is none. */
int64_t truncations_enforced(coordinator *c, env *e, const uuid *table);

/* Returns the time of the last truncation that the Paxos acceptor has recorded
 * (paxos_note_truncation), or 0 if there is none. */
int64_t truncations_ballot_floor(coordinator *c, const uuid *table);
void truncations_raise_ballot_floor(coordinator *c, const uuid *table, int64_t time_us);

/* Returns 0 if the sender may read the table's rows, and otherwise ERR_TRUNCATE. */
int truncations_check_read(coordinator *c, request *rq, const message *q, const uuid *table);
/* Returns 1 if the message's rows must be written, 0 if they must be ignored, or ERR_TRUNCATE if
 * they are refused. */
int truncations_check_rows(coordinator *c, request *rq, const message *q, const uuid *table);
