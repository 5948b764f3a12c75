/* merkle.h: digests of a table's parts, by which replicas find where they differ.
 *
 * One replica divides its rows into leaves of about the same number, and sends their ends and
 * digests; the others digest what they have between the same ends and answer with the leaves that
 * differ. A leaf that differs is divided further in the same way, until it is a few rows: the lower
 * levels of the tree are made only where the upper ones differ.
 *
 * A leaf begins where the one before ends. It holds whole partitions, or some rows of one, so that
 * a read command can ask for just that. A range tombstone is in the leaf in which it begins.
 *
 * Owner:  the arena it was made in. Format: docs/internals/formats.md, "digests of leaves".
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"
#include "base/uuid.h"
#include "model/key.h"
#include "model/row/settled.h"

typedef struct merkle_leaf {
    bytes end; /* a storage key, exclusive; null: the ring's end */
    uint64_t digest[2];
    uint64_t entries; /* rows, deletions and range tombstones that count (settled.h) */
} merkle_leaf;

enum { MERKLE_LEAVES_MAX = 4096 };

typedef struct merkle_tree {
    uuid table;
    partitioner partitioner;
    purge_time time;
    bytes from; /* a storage key, inclusive */
    uint32_t n;
    merkle_leaf *leaves;
} merkle_tree;

/* Returns whether a leaf boundary lies inside a partition. Otherwise it lies between whole
 * partitions. */
bool merkle_is_inside(partitioner p, bytes key);

void merkle_tree_encode(const merkle_tree *t, buf *out);
int merkle_tree_decode(bytes encoded, arena *a, merkle_tree *ret, err_info *err);

/* Another replica's digest and entry count for a leaf that differs. Differences are listed in the
 * order of the leaves. */
typedef struct merkle_difference {
    uint32_t leaf;
    /* The digest is 0 if the replica has more entries in the leaf than the requester. `entries`
     * then counts only some of them. */
    uint64_t digest[2];
    uint64_t entries;
} merkle_difference;
typedef struct merkle_differences {
    uint32_t n;
    merkle_difference *p;
} merkle_differences;
void merkle_answer_encode(const merkle_tree *asked, const merkle_tree *own, buf *out);
int merkle_answer_decode(bytes encoded, const merkle_tree *asked, arena *a, merkle_differences *ret,
                         err_info *err);
