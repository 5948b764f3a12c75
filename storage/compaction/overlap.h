/* overlap.h: what else a table holds beside the SSTables of a compaction: may a tombstone go?
 *
 * A tombstone may be dropped only when nothing outside of the compaction, in an SSTable or in a
 * memtable, can be older than it: what it deletes would come back.
 *
 * Owner:  embeds; overlap_done releases the version. Made anew for every step of a compaction,
 * since memtables are flushed meanwhile. Thread: any, one at a time.
 */
#pragma once
#include "base/vec.h"
#include "storage/table/table.h"

typedef struct overlap {
    bool unknown; /* see overlap_is_unknown */
    table_version *version;
    vec(sstable *) others; /* of the version: not inputs, and might share partitions with them */
    int64_t newest;        /* timestamp of the inputs */
    sstable_iter **iters;  /* one for each of the others, made when a row is first looked up */
} overlap;

/* The first and the last partition of an SSTable, as prefixes of storage keys. Whether two files
 * may know of the same partition is asked of these: one may have its deletion, the other its rows.
 */
typedef struct partition_span {
    bytes first, last;
} partition_span;
partition_span partitions_of(partitioner p, const sstable *x);
partition_span partitions_of_all(partitioner p, sstable *const *files, size_t n); /* n > 0 */

/* Whether the table may have or receive rows of any age that no compaction can see: a file could
 * not be opened, or purges are held. */
bool overlap_is_unknown(const storage *s, const storage_table *t);
void overlap_init(overlap *o, const storage *s, storage_table *t, sstable *const *inputs,
                  unsigned n_inputs);
void overlap_done(overlap *o);
/* Returns the least timestamp that anything else of the partition can have, or INT64_MAX if there
 * is nothing. Unless row_key is null, it reads the other files, and only those with that row count.
 */
int64_t overlap_min_timestamp(overlap *o, bytes partition_prefix, bytes row_key);
/* Merges into *marker the markers that the row has elsewhere. key: the row's, which begins with the
 * prefix. Returns false if some of them cannot be known. */
bool overlap_merge_markers(overlap *o, bytes partition_prefix, bytes key, liveness *marker);
