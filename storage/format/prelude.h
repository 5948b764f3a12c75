/* prelude.h: the deletion and the range tombstones of a partition, which precede its rows.
 *
 * A flush and a compaction collect them, and then leave out what they cover.
 *
 * Memory: the ranges are in the arena that the caller gives.
 * Thread: pure functions.
 */
#pragma once
#include "storage/format/entry.h"

typedef struct partition_prelude {
    deletion deletion;
    range_tombstone *ranges;
    uint32_t n_ranges;
} partition_prelude;
#define PRELUDE_EMPTY ((partition_prelude){.deletion = DELETION_NONE})

static inline bool prelude_has_part(uint8_t part)
{
    return part == PART_DELETION || part == PART_RANGE;
}

/* Adds a partition deletion or a range tombstone. `key` is the entry's key without the partition
 * prefix. Fails with ERR_CORRUPT. */
static inline int prelude_add(partition_prelude *p, bytes key, bytes value, arena *a, err_info *err)
{
    if (key.p[0] == PART_DELETION)
        return deletion_decode(value, &p->deletion) < 0
                   ? err_set(err, ERR_CORRUPT, "a stored partition deletion is malformed")
                   : 0;
    if (entry_collect_range(bytes_from(key, 1), value, a, &p->ranges, &p->n_ranges) < 0)
        return err_set(err, ERR_CORRUPT, "a stored range tombstone is malformed");
    return 0;
}

/* Makes the ranges disjoint, and drops those that the partition's deletion covers. Call it after
 * the last prelude_add. */
static inline void prelude_finish(partition_prelude *p, arena *a)
{
    p->ranges = ranges_normalize(p->ranges, p->n_ranges, p->deletion, a, &p->n_ranges);
}

/* Returns the newest deletion that applies to a row or the static row. `key` is the row's key
 * without the partition prefix. */
static inline deletion prelude_deletion_at(const partition_prelude *p, bytes key)
{
    if (!p->n_ranges || key.p[0] != PART_ROW)
        return p->deletion;
    return deletion_max(p->deletion, ranges_at(p->ranges, p->n_ranges, bytes_from(key, 1)));
}
