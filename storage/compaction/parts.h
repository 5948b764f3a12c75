/* parts.h: divides the inputs of a merge into parts that can be merged one by one.
 *
 * A part has every input that overlaps one of its files. So each part is an ordinary compaction,
 * atomic by itself, and a tombstone meets all the rows that the whole merge would have given it.
 *
 * Thread: any, one at a time. Finding bounds reads the files' indexes, on a plain stack.
 */
#pragma once
#include "storage/compaction/rewrite.h"

typedef struct merge_part {
    sstable **files;
    unsigned n;
    uint64_t bytes;
    shard_bounds bounds; /* set only for a part that merely splits its files */
} merge_part;

typedef struct part_list {
    merge_part *p;
    unsigned n;
} part_list;

typedef struct part_limits {
    partitioner partitioner;
    shard_bounds equal;   /* of the equal shards of the rule */
    uint64_t small_bytes; /* within an equal shard, neighboring parts are joined up to this size */
    uint64_t tiny_bytes;  /* neighboring parts are always joined up to this size */
    uint64_t large_bytes; /* a larger part should be split */
    uint64_t room_bytes;  /* a larger part must be split */
    double wide_share;    /* the largest share of a part that splitting it may write twice */
} part_limits;

/* The parts that promise to free the most come first. Sorts the files, and points into the list. */
part_list parts_find(sstable_list *files, const part_limits *limits, arena *a);
/* A file that spans many shards of the others ties them into one large part. This moves such files
 * out of the list, into parts that only divide them at the others' bounds. */
part_list co_fn parts_take_wide(sstable_list *files, const part_limits *limits, arena *a);
/* The bounds for the outputs of a part. */
shard_bounds co_fn parts_find_bounds(const merge_part *part, partitioner p, shard_rule rule,
                                     arena *a);
/* Returns the bounds of `count` equal shards that lie within the plan's inputs. Reads no file. */
shard_bounds co_fn parts_find_equal_bounds(const compaction_plan *plan, partitioner p,
                                           unsigned count, arena *a);
