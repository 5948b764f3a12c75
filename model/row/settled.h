/* settled.h: what of a row replicas agree on that have got the same writes.
 *
 * Their files may differ all the same: one has compacted away what a deletion covers, what has
 * expired, or a tombstone after its gc_grace; another has it still. All are told one purge_time,
 * a little later than that of any compaction so far, and leave out what one at that time might.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

typedef struct purge_time {
    int64_t now_s;       /* what expires before it counts as deleted */
    int64_t gc_before_s; /* tombstones made before it do not count */
} purge_time;

static inline bool deletion_lasts(deletion d, const purge_time *t)
{
    return !deletion_is_none(d) && d.local_s >= t->gc_before_s;
}

/* In place, less what d covers. False: nothing is left. */
bool row_settle(row *r, deletion d, const purge_time *t);

/* The same on an encoded row, and equal for equal rows: mostly the given bytes, else in `out`,
 * which is emptied first. Null: nothing is left. ERR_CORRUPT. */
typedef struct settle_room {
    arena *arena; /* scratch */
    buf *out;
} settle_room;
int row_settle_encoded(bytes encoded, deletion d, const purge_time *t, const settle_room *room,
                       bytes *ret, err_info *err);

/* For skew, and for the time until a node notices that it is cut off. */
enum { CLOCK_SLACK_S = 300 };

/* Every replica keeps the tombstones made after this time for a quarter of the grace period more,
 * which is the time allowed for a transfer. */
static inline int64_t tombstones_kept_after_s(int64_t now_s, int64_t gc_grace_s)
{
    return now_s + CLOCK_SLACK_S - gc_grace_s / 4 * 3;
}
