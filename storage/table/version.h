/* version.h: a table's memtables and SSTables at one moment: immutable, refcounted, replaced whole.
 *
 * Every reader and writer holds a version, which keeps its memtables from being freed and its files
 * from being removed.
 *
 * Thread: any.
 */
#pragma once
#include <stdatomic.h>

#include "storage/memtable/memtable.h"
#include "storage/sstable/sstable.h"

/* The first 8 bytes of the least and greatest key of an SSTable. Comparing them quickly rules out
 * most files. */
typedef struct key_span {
    uint64_t first, last;
} key_span;

typedef struct table_version {
    atomic_int refs;
    unsigned n_memtables, n_sstables;
    uint64_t files;       /* identifies the set of SSTables among all that the table has had */
    uint32_t epoch;       /* changes when the table's rows change other than by a write */
    memtable **memtables; /* [0] takes the writes; the last is the oldest */
    sstable **sstables;   /* by greatest timestamp, newest first */
    key_span *spans;      /* one for each of `sstables` */
    uint64_t bytes;       /* of the SSTables */
    /* With many SSTables: a view for each value of the first slice_bits bits of a key, which has
     * only the files that span such keys. NULL: there are none. */
    struct table_version *slices;
    unsigned slice_bits;
} table_version;

/* What a version is made of; it references them. */
typedef struct version_parts {
    memtable *const *memtables;
    sstable *const *sstables;
    unsigned n_memtables, n_sstables;
    bool keeps_rows; /* the merged rows are exactly those of the previous version */
} version_parts;
table_version *table_version_new(const version_parts *p);
void table_version_unref(table_version *v);
void table_version_number(table_version *v, uint64_t files, uint32_t epoch);
/* Returns a copy without slices that holds no references, and must not outlive the version. */
table_version table_version_borrow(const table_version *v);
/* What a read of one partition needs of the version. It has no reference count of its own. */
static inline table_version *table_version_slice(table_version *v, bytes prefix)
{
    return v->slices ? &v->slices[key_head(prefix, 0) >> (64 - v->slice_bits)] : v;
}
static inline bool table_version_has_same_files(const table_version *a, const table_version *b)
{
    return a->n_sstables == b->n_sstables &&
           memcmp(a->sstables, b->sstables, a->n_sstables * sizeof(sstable *)) == 0;
}
