/* repaired.h: when each of this node's ranges was last repaired on all its replicas.
 *
 * Each replica stores its own records in system.ilion_repairs; the node that repaired a range
 * notifies the others. So the records survive a restart, and every node can report the repair state
 * of a table.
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

/* Loads a table's records into the request's arena. */
int co_fn repaired_load(coordinator *c, request *rq, const uuid *table, repaired_table *ret);
/* When the last repair that covered the range began; 0: never. */
int64_t repaired_since(const repaired_table *t, const token_range *range);
/* Records a repair on this node, and notifies the session's other replicas, on a best-effort
 * basis. */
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
