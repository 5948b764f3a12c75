/* repair_round.h: lets a repair compare only what has arrived since the last one.
 *
 * A repair first begins a round on each replica (storage/maintenance/changes.h). When it succeeds,
 * all replicas have whatever one of them had from before that round, and each stores a mark that
 * says so. If the next repair finds that mark on every replica, and none has lost rows since, it
 * needs to compare only the partitions with data from that round or a later one. In any other case
 * it is a full repair, so a missing or stale mark costs only time.
 *
 * A node that has lost only its latest writes lists the changes by time instead (repair_recent).
 *
 * Thread:  worker 0, but the handlers on any. Suspend: all.
 */
#pragma once
#include "coordinator/repair/repair_compare.h"
#include "proto/internode/repair.h"

typedef struct repair_round {
    const repair_part *part;
    const repair_session *session;
    int64_t began_us;
    /* Results of repair_round_begin. */
    uint64_t since;   /* the round to compare from; 0: compare everything */
    repair_mark mark; /* to store */
    /* One for each of the other replicas, followed by this node's. NULL if no mark can be
     * stored. */
    uint64_t *epochs;
} repair_round;

/* Begins part->round on each replica. If a replica cannot begin it, the repair becomes a full
 * one. */
void co_fn repair_round_begin(coordinator *c, request *rq, repair_round *x);
/* After a successful repair: stores the marks, on a best-effort basis. */
void co_fn repair_round_end(coordinator *c, request *rq, const repair_round *x);
/* Makes a table's rows durable on another node, by sending it a mark without ranges. */
int co_fn repair_sync_replica(coordinator *c, request *rq, const endpoint *e, const uuid *table);

/* repair_changes.c: like repair_compare, for the partitions that have changed since p->since. */
int co_fn repair_changes(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err);
/* Repairs only the partitions that any replica may have received after since_s, by this node's
 * clock. It compares all partitions if since_s is 0, or if a replica cannot list its changes. */
int co_fn repair_recent(coordinator *c, const repair_part *p, int64_t since_s, repair_sums *sums,
                        err_info *err);

/* The handlers of REPAIR_ROUND, REPAIR_MARK and REPAIR_CHANGES. */
int co_fn repair_handle_round(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn repair_handle_mark(void *arg, request *rq, const struct message *q, buf *reply);
int co_fn repair_handle_changes(void *arg, request *rq, const struct message *q, buf *reply);
