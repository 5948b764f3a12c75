/* recovery_internal.h: what the files behind recovery.h share. */
#pragma once
#include "coordinator/cluster/versions.h"
#include "coordinator/recovery/recovery.h"

typedef struct recovery {
    bool auto_cleanup;
    co_mutex discarding;
    bool is_cleaning;
    unsigned imports; /* the number of running imports; automatic cleanup waits for them */
} recovery;

/* The work on one keyspace's leftovers, by the ring and the schema as they were at its start. */
typedef struct keyspace_work {
    coordinator *c;
    request *rq;
    ring *ring;
    const keyspace *ks;
    table_list tables;
    uint64_t version; /* holdings_version */
} keyspace_work;

/* ---- recovery.c ---- */
typedef int co_fn keyspace_step(const keyspace_work *w, void *arg);
/* Runs the step for each keyspace that has a range in one of the states, also after a failure.
 * Returns the most serious result. ERR_CANCELLED: the ring has changed, or the node stops. */
int co_fn recovery_each_keyspace(coordinator *c, unsigned states, keyspace_step *step, void *arg,
                                 err_info *err);
/* Whether any keyspace has a range in one of the states. */
bool recovery_has_any(const coordinator *c, unsigned states);
key_ranges work_ranges(const keyspace_work *w, unsigned states);
/* Returns the ranges minus the table's partition that every node stores, if it has one. */
key_ranges work_spare_shared(const keyspace_work *w, const table *t, key_ranges r);
/* Returns ERR_CANCELLED unless the conclusions that the work has drawn still hold. */
int work_check(const keyspace_work *w);
/* Returns 1 if the table's SSTables have a key in the ranges. With `flushes`, it first flushes the
 * memtables, so that they count too. */
int co_fn work_find_rows(const keyspace_work *w, const table *t, key_ranges r, bool flushes);
/* If the table's SSTables have a key in the ranges, takes a snapshot regardless of auto_snapshot,
 * and logs that. */
int co_fn work_keep_copy(const keyspace_work *w, const table *t, key_ranges r);
/* The address of another member that has joined without streaming, or NULL. */
const char *recovery_unstreamed_peer(const ring *r);

/* ---- the steps and loops of the other files ---- */
void co_fn fetch_loop(void *arg);
/* Starts the task that reports writes for which no hint could be stored (missed_writes.c). */
void missed_writes_start(coordinator *c);
/* Starts the task that deletes hints when writes need their disk space (hints_space.c). */
void hints_space_start(coordinator *c);
/* Deletes or accepts the rows that this node has from before it gained a range (RANGE_STALE). With
 * needs_pending, returns ERR_CANCELLED if a pending range must wait. */
int co_fn discard_stale(coordinator *c, bool needs_pending, err_info *err);
void co_fn leftovers_loop(void *arg);
void co_fn cleanup_loop(void *arg);
