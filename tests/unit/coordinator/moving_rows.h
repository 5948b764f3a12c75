/* moving_rows.h: the table m.t (k int PRIMARY KEY, v blob) on a small ring, for tests in which its
 * rows change their replicas. Its tombstones can be purged at once.
 *
 * Suspend: all, on the simulator's home. Errors: a failed check aborts.
 */
#pragma once
#include "tests/unit/coordinator/small_ring.h"

enum { ROWS = 60, OUTAGE_MS = 60000, CLEANUP_MS = 30000 };
#define NO_HINTS "hinted_handoff_enabled: false\nauto_repair: {enabled: false}\n"

void co_fn moving_create(small_ring *r, unsigned factor);
/* Runs a statement with one %u for each key from `first` to ROWS, in steps of `step`. */
void co_fn moving_each(small_ring *r, consistency cl, const char *format, unsigned first,
                       unsigned step);
void co_fn moving_insert(small_ring *r, consistency cl);
void co_fn moving_alter(small_ring *r, unsigned member, unsigned factor);
size_t co_fn moving_count(small_ring *r, unsigned member, consistency cl);

/* The live rows that a member stores, in any range. */
unsigned co_fn moving_stored(small_ring *r, unsigned member);
unsigned co_fn moving_snapshots(small_ring *r, unsigned member);
/* Flushes and compacts the table on the members that run. */
void co_fn moving_compact(small_ring *r);
/* Limits the streams of the members that run; 0: no limit. */
void moving_limit_streams(small_ring *r, uint64_t bytes_per_s);

/* Calls fn on worker 0 of a member, and returns its result. */
typedef int co_fn node_fn(node *n, err_info *err);
int co_fn moving_call(small_ring *r, unsigned member, node_fn *fn);
/* For moving_call. */
int co_fn moving_flush(node *n, err_info *err);
int co_fn moving_compact_node(node *n, err_info *err);
int moving_factor(node *n, err_info *err);             /* that is in force */
int co_fn moving_repair_age_s(node *n, err_info *err); /* -1: a range was never repaired */
uuid moving_table_id(node *n);
/* Waits until the newest ring change that a member knows has this step. */
void co_fn moving_await_step(small_ring *r, unsigned member, transition_step step);

/* A cmocka test that runs a story on a new ring. */
#define RING_TEST(name, config, story)                                                             \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run(config, story);                                                             \
    }
