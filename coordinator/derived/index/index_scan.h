/* index_scan.h: the read path of the kinds of index that return rows in token order.
 *
 * Entries are derived without a read of the old row, so they may be stale. A replica therefore
 * reads the rows that the entries name, and returns those that match now. A kind only says how to
 * find its entries.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/derived/index/index_kind.h"

typedef struct index_entry {
    bytes position;
    int64_t timestamp;
} index_entry;

typedef struct index_entries {
    uint32_t n;
    index_entry *p; /* sorted by position */
    bool more;
} index_entries;

/* The entries that match a search and lie between two positions (null: no bound). */
typedef struct entry_range {
    const index_search *search;
    key_range between;
    uint32_t wanted; /* a hint: this many are likely to be enough */
} entry_range;

typedef struct entry_source {
    /* False: the base table is scanned instead. NULL: always true. */
    bool (*can_answer)(const index_query *q, const index_search *search);
    /* The first entries of the range. */
    int co_fn (*read)(const index_query *q, const entry_range *range, index_entries *ret);
    /* The partition that has the query's entries, from which the scan deletes the stale ones that
     * it meets. NULL: they stay. */
    bytes (*partition_key)(const index_query *q);
} entry_source;

int co_fn index_scan_run(const index_query *q, const entry_source *source, read_result **ret);

/* Replica filtering protection (index_reconcile.c). One replica may return a row that another has
 * overwritten with a value that no longer matches. So each merged row is read again by its key, at
 * the same consistency level, and stays only if it still matches. */
int co_fn index_reconcile_by_key(const index_query *q, const read_request *from,
                                 read_result *merged);

/* Do the entries name rows? Otherwise they name partitions. */
static inline bool index_names_rows(const index_def *ix)
{
    return ix->column->kind == COLUMN_CLUSTERING || ix->column->kind == COLUMN_REGULAR;
}
