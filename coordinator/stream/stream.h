/* stream.h: a node takes over the rows of the ranges that it gains from those who have them; one
 * that has lost or never got them is given them again.
 *
 * It asks for page after page of stored entries (STREAM_ENTRIES), on a connection of its own, of
 * several tables and from several nodes at once, and makes SSTables of them. stream_plan.h tells
 * who is asked for what. Who cannot answer is asked again, from the last page on, or others are in
 * his place once he is given up.
 *
 *   stream.c        plans what is missing, round after round, until nothing is
 *   stream_take.c   gets it
 *   stream_give.c   the other side
 *
 * Thread:  worker 0. Suspend: co_fn.
 */
#pragma once
#include "coordinator/coordinator.h"

/* All that this node gains by the change that spreads now (transition.h, ring_gains), whatever kind
 * it is. Called again for the same change, it goes on where it stood. ERR_CANCELLED: it is over, or
 * coordinator_end_taking was called; what has come may stay. ERR_IO, ERR_NO_SPACE: this node cannot
 * keep it; nothing is harmed. One that joins tries again until it can. */
int co_fn coordinator_take_over(coordinator *c, err_info *err);

/* All that this node has by the ring and has lost: what a majority had acknowledged is there then.
 * As long as the others take it for down, and so do not count on it. Errors: as above. */
int co_fn coordinator_restore(coordinator *c, err_info *err);
/* Likewise, but only what those know of decisions there (paxos.h) who are up: the rows have come on
 * another way. */
int co_fn coordinator_learn_decisions(coordinator *c, err_info *err);
/* How far that is outlives the node: it is kept now and then, and recalled before the first call. A
 * change that is still the same then goes on where it stood. */
typedef struct taken_keeper {
    int co_fn (*keep)(void *arg, bytes taken, err_info *err);
    void *arg;
} taken_keeper;
void coordinator_keep_taken(coordinator *c, const taken_keeper *k);
int coordinator_recall_taken(coordinator *c, bytes taken, err_info *err); /* ERR_CORRUPT */
/* What waits for a disk with room, or for others, is tried again now. */
void coordinator_resume_taking(coordinator *c);

/* The rows of all ranges that this node has by the ring, again, from other replicas: of one data
 * centre, or the closest (NULL). It serves meanwhile. ERR_INVALID: no such data centre, or it is
 * under way already; ERR_UNAVAILABLE: the others that have a range are down; ERR_CANCELLED. */
int co_fn coordinator_rebuild(coordinator *c, const char *dc, err_info *err);
/* Both end soon, and none begins any more. */
void coordinator_end_taking(coordinator *c);

/* While a table is truncated: nothing that comes is kept, and what comes of it later is old. */
void co_fn streams_hold(coordinator *c, const uuid *table);
void streams_release(coordinator *c);

/* The handlers of STREAM_ENTRIES, STREAM_READ and PLACE_CHECK. Any worker. */
struct message;
int co_fn stream_give(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn stream_give_rows(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn place_check(void *arg, request *rq, const struct message *q, buf *reply);

struct streams *streams_new(void);
struct streams *streams_free(struct streams *s);

/* ---- what is under way ---- any thread */
typedef struct stream_progress {
    char peer[64], table[104]; /* "keyspace.table" */
    bool sending;              /* to the peer; else from it */
    uint64_t bytes, left_bytes;
    int64_t last_us;
} stream_progress;
/* In the arena. */
unsigned coordinator_list_streams(coordinator *c, arena *a, const stream_progress **ret);

/* Given at most, in bytes per second, to all nodes together; 0: no limit. */
typedef enum stream_limit { STREAM_LIMIT_ALL, STREAM_LIMIT_OTHER_DCS, STREAM_LIMITS } stream_limit;
void coordinator_limit_streams(coordinator *c, stream_limit which, uint64_t bytes_per_s);
uint64_t coordinator_stream_limit(const coordinator *c, stream_limit which);
