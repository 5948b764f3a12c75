/* batchlog.h: what makes a logged batch over several partitions atomic in a ring.
 *
 * Before any of its mutations is sent, the batch is kept whole in system.batches of two live nodes
 * of this data centre: others first, of other racks before all; this one if there are no two. When
 * enough replicas have all of it, it is forgotten there. If that does not happen, because the
 * coordinator died or replicas did not answer, those who keep it write it themselves, again and
 * again until every replica has its part (batchlog_replay.c).
 *
 * Owner:   the coordinator. Thread: any worker; the rounds run on worker 0.
 * Errors:  ERR_WRITE_TIMEOUT with write type BATCH_LOG: too few have kept it, nothing was written.
 */
#pragma once
#include "coordinator/internal.h"

typedef struct kept_batch {
    uuid id;
    int64_t timestamp_us;
    ring *ring;    /* a reference */
    unsigned n;    /* who was asked to keep it */
    uint16_t *who; /* in the ring; the request's arena has them */
} kept_batch;

/* batchlog_forget releases what this gives. */
int co_fn batchlog_keep(coordinator *c, request *rq, const write_request *w, kept_batch *ret);
/* done: all of it was written, or nothing is to be; else those who keep it are left to write it. */
void co_fn batchlog_forget(coordinator *c, request *rq, kept_batch *b, bool done);

/* The rounds that write what died coordinators have left here. Worker 0. */
struct batchlog_replay *batchlog_replay_new(void);
struct batchlog_replay *batchlog_replay_free(struct batchlog_replay *b); /* returns NULL */
void batchlog_start(coordinator *c);
void co_fn batchlog_stop(coordinator *c);
bool batchlog_is_stopping(const coordinator *c);

/* Moves this node's entries to other nodes, before it leaves the ring. Worker 0. */
int co_fn batchlog_hand_over(coordinator *c, err_info *err);
/* Takes the mutations of a table out of this node's entries. Worker 0. */
int co_fn batchlog_truncate(coordinator *c, uuid table, err_info *err);
