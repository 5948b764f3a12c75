/* version.h: a table's memtables and SSTables at one moment: immutable, refcounted, replaced whole.
 *
 * Whoever reads or writes holds one, and meanwhile neither a memtable is freed nor a file removed.
 *
 * Thread: any.
 */
#pragma once
#include <stdatomic.h>

#include "storage/memtable/memtable.h"
#include "storage/sstable/sstable.h"

/* The first 8 bytes of the least and greatest key of an SSTable: one look leaves most files out. */
typedef struct key_span {
    uint64_t first, last;
} key_span;

typedef struct table_version {
    atomic_int refs;
    unsigned n_memtables, n_sstables;
    uint64_t files;       /* a number of the table's own for each set of SSTables it ever had */
    memtable **memtables; /* [0] takes the writes; the last is the oldest */
    sstable **sstables;   /* by greatest timestamp, newest first */
    key_span *spans;      /* of these */
} table_version;

/* What a version is made of; it references them. */
typedef struct version_parts {
    memtable *const *memtables;
    sstable *const *sstables;
    unsigned n_memtables, n_sstables;
} version_parts;
table_version *table_version_new(const version_parts *p);
void table_version_unref(table_version *v);
static inline bool table_version_has_same_files(const table_version *a, const table_version *b)
{
    return a->n_sstables == b->n_sstables &&
           memcmp(a->sstables, b->sstables, a->n_sstables * sizeof(sstable *)) == 0;
}
