/* old_index.h: reads the table in which a release up to 0.5.0 stored an index.
 *
 * Writes no longer maintain such a table. But it is complete for the SSTables from before the
 * upgrade, so it spares queries their scan until the index files are built (conversion.h).
 *
 * An entry is a row with only a marker. Its position is the storage key of the indexed row, or the
 * prefix of the partition. If several cells of a row can have a term, 8 bytes follow it.
 *
 *   kind        partition key                       clustering
 *   legacy      the term                            the position
 *   SAI, SASI   00, or 01 for a term that was cut   the term and the position
 *
 * Thread: a cursor belongs to the request's worker.
 * Errors: those of storage_read.
 */
#pragma once
#include "coordinator/derived/index/index_scan.h"
#include "storage/index/index.h"

/* The coordinator has a list of them, which changes only before it serves requests. */
typedef struct old_index {
    struct old_index *next;
    uuid id;             /* of the index, and of its table */
    uint64_t generation; /* it covers the SSTables before this one */
    atomic_bool serves;  /* it is cleared before the table is dropped */
} old_index;

/* Whether the table has the terms that this release searches for. `state` is its build state. */
bool old_index_is_usable(const index_def *ix, bytes state);

/* Returns NULL if no old index can answer the lookup. Otherwise it sets the lookup's
 * scanned_generation. Both arguments must outlive the cursor. */
typedef struct old_index_cursor old_index_cursor;
old_index_cursor *old_index_open(const index_query *q, index_lookup *lookup);
/* As index_cursor_seek. It gives up if the table is gone, or if a range has too many entries. */
enum { OLD_INDEX_GIVES_UP = 1 };
int co_fn old_index_seek(old_index_cursor *x, bytes from, bytes *ret_key);
void old_index_close(old_index_cursor *x); /* NULL is fine */
