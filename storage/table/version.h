/* view.h: a table's memtables and SSTables at one moment: immutable, refcounted, replaced whole.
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

typedef struct table_view {
    atomic_int refs;
    unsigned n_memtables, n_sstables;
    uint64_t files;       /* a number of the table's own for each set of SSTables it ever had */
    memtable **memtables; /* [0] takes the writes; the last is the oldest */
    sstable **sstables;   /* by greatest timestamp, newest first */
    key_span *spans;      /* of these */
} table_view;

/* What a view is made of; it references them. */
typedef struct view_parts {
    memtable *const *memtables;
    sstable *const *sstables;
    unsigned n_memtables, n_sstables;
} view_parts;
table_view *table_view_new(const view_parts *p);
void table_view_unref(table_view *v);
static inline bool table_view_has_same_files(const table_view *a, const table_view *b)
{
    return a->n_sstables == b->n_sstables &&
           memcmp(a->sstables, b->sstables, a->n_sstables * sizeof(sstable *)) == 0;
}
