/* tombstones.h: what a read counts toward tombstone_warn_threshold and tombstone_failure_threshold.
 *
 * The rules are Cassandra's. A read counts each deleted or expired cell, each dead row that has no
 * such cell, and each position at which a range deletion begins, ends or is replaced by another
 * (storage/read/read_ranges.h). It does not count partition deletions, the deletion that precedes
 * an assigned collection in a live row, or anything that another deletion covers.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

/* The tombstones that the table's schema and the statement exempt from the count. A zeroed struct
 * exempts none. */
typedef struct tombstone_rules {
    int64_t gc_before_s; /* tombstones made earlier have outlived gc_grace_seconds */
    uint32_t n_dropped;
    const column_deletion *dropped; /* dropped columns, with the timestamps of their drops */
    /* A cell of another column does not count if it is older than its row's marker. NULL: the
     * statement asks for all columns. */
    const column_filter *queried;
} tombstone_rules;

/* For a read that the thresholds do not apply to. */
#define TOMBSTONES_UNCOUNTED ((tombstone_rules){.gc_before_s = INT64_MAX})

static inline bool tombstone_counts(const tombstone_rules *rules, deletion d)
{
    return !deletion_is_none(d) && d.local_s >= rules->gc_before_s;
}

/* Returns the tombstone count of a normalized row, which may be the static row. */
uint32_t tombstones_of_row(const tombstone_rules *rules, const row *r, int64_t now_s);
