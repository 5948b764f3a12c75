/* repaired.h: since when the ranges that this node has were equal on all their replicas.
 *
 * Kept in system.ilion_repairs, by each replica for itself: the one that repaired a range tells the
 * others. So a restart forgets nothing, and every node can say how far a table is repaired.
 *
 * Thread:  worker 0. Suspend: all but repaired_since.
 */
#pragma once
#include "coordinator/internal.h"
#include "coordinator/repair/repair_sessions.h"

typedef struct repaired_range {
    token_range range;
    int64_t at_us; /* when that repair began */
} repaired_range;

typedef struct repaired_table {
    unsigned n;
    repaired_range *ranges;
} repaired_table;

/* What is known of a table; in the request's arena. */
int co_fn repaired_load(coordinator *c, request *rq, const uuid *table, repaired_table *ret);
/* 0: never. */
int64_t repaired_since(const repaired_table *t, const token_range *range);
/* Notes it here, and tells the session's others, who may miss it. */
typedef struct repaired_update {
    const uuid *table;
    ring *ring;
    const repair_session *session;
    int64_t at_us;
} repaired_update;
void co_fn repaired_record(coordinator *c, request *rq, const repaired_update *x);
/* The handler of REPAIRED. */
struct message;
int co_fn repaired_handle(void *arg, request *rq, const struct message *q, buf *reply);

/* ---- repair_summary.c ---- */
/* The table's records have changed. Any thread. */
void repair_summaries_forget(coordinator *c, const uuid *table);
struct repair_summaries *repair_summaries_new(void);
struct repair_summaries *repair_summaries_free(struct repair_summaries *all); /* returns NULL */
