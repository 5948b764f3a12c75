/* traffic.h: samples this replica's hot partitions, and how fast the other replicas answer.
 *
 * The samples have two uses:
 * - The recent counts cover the last 30 seconds, and are always on. They leave out system tables
 *   and the node's own requests. Most reads, writes and responses are skipped, at the cost of a
 *   decrement. The rarer events are all counted.
 * - A profile (nodetool profileload) covers the time that an operator chooses. While it runs, no
 *   read or write is skipped.
 *
 * Thread: any worker. Suspend: none.
 */
#pragma once
#include "base/recent_counts.h"
#include "base/top_counts.h"
#include "coordinator/coordinator.h"

typedef enum traffic_kind {
    /* Only in the recent counts: reads that met tombstone_warn_threshold. The amount is their
     * tombstones, and a range read has an empty key. */
    TRAFFIC_TOMBSTONE_READS,
    TRAFFIC_READS,
    TRAFFIC_WRITES,
    /* A lightweight transaction of this coordinator waited for another, or was preempted. */
    TRAFFIC_CONTENTIONS,
    /* These are only in a profile, which keeps the maximum of each partition. */
    TRAFFIC_WRITE_SIZE, /* bytes */
    TRAFFIC_READ_TIME,  /* microseconds; a range read has no key */
    TRAFFIC_KINDS
} traffic_kind;

/* ---- for requests ---- */
/* Call it once for each read or mutation. Returns 0 to skip it, or the number of requests that the
 * sample stands for. Pass that weight to one of the next two. */
uint64_t traffic_sample(coordinator *c, const request *rq);
void traffic_add_write(coordinator *c, const request *rq, uint64_t weight, const mutation *m);
void traffic_add_read(coordinator *c, const request *rq, uint64_t weight, const read_command *cmd,
                      int64_t took_us);
/* Counts a request that a rate limit has refused. It reaches no replica, so it is in no profile. */
void traffic_count_refused(coordinator *c, const request *rq, traffic_kind kind, const uuid *table,
                           bytes key);
void traffic_count_tombstones(coordinator *c, const request *rq, const read_command *cmd,
                              uint32_t tombstones);
void traffic_count_contention(coordinator *c, const request *rq, const uuid *table, bytes key);
/* Records that a replica has answered or timed out. Only other nodes of this data center count. */
void traffic_count_response(coordinator *c, env *e, const ring *r, uint16_t endpoint,
                            int64_t asked_us);

/* ---- the recent counts; the results live in the arena ---- */
/* By partition key. */
recent_ranking traffic_rank_partitions(coordinator *c, env *e, const uuid *table, traffic_kind kind,
                                       arena *a);
/* By address. The amount is in microseconds. */
recent_ranking traffic_rank_replicas(coordinator *c, env *e, arena *a);
/* The reads and writes of all tables. */
uint64_t traffic_requests(coordinator *c, env *e);

/* ---- profiles: one at a time ---- */
typedef struct traffic_profile {
    uuid table;      /* zeros: all */
    unsigned kinds;  /* a bit for each traffic_kind */
    size_t capacity; /* partitions that are counted, of each kind */
} traffic_profile;
/* Returns ERR_EXISTS if a profile is already running. */
int traffic_profile_begin(coordinator *c, const traffic_profile *what, err_info *err);
/* Each kind is sorted by descending count; free it with top_counts_done. */
void traffic_profile_end(coordinator *c, top_counts ret[TRAFFIC_KINDS]);
/* Returns the table of a count. *ret_key is null for a range read. */
uuid traffic_profile_partition(const top_count *count, bytes *ret_key);

/* ---- life cycle ---- */
struct traffic *traffic_new(const env *home);
void traffic_free(struct traffic *t);
/* Call it after a schema change. */
void traffic_forget_dropped(coordinator *c);
