/* digest.h: digests of what a table holds, for comparing it with other replicas (merkle.h).
 *
 * One walk over memtables and SSTables as they are at one moment. Rows are digested as they are
 * encoded, unless something in them deletes or expires; memory does not grow with the table, but a
 * partition's range tombstones are held while it is walked.
 *
 * Thread:  any worker; the walk itself is long work on another thread and gives way to workers.
 * Errors:  ERR_CORRUPT, ERR_IO: a file cannot be read.
 * Suspend: both.
 */
#pragma once
#include "model/read/merkle.h"
#include "runtime/request.h"
#include "storage/core/options.h"

/* Divides what lies from t->from on into leaves of about so many entries, at most so many leaves:
 * they end where the last one ends, or at `to` (a storage key; null: the ring's end). The caller
 * has set all of t but the leaves. */
typedef struct digest_division {
    bytes to;
    uint32_t leaf_entries, leaves;
} digest_division;
int co_fn storage_divide(storage *s, request *rq, const digest_division *d, merkle_tree *t);

/* The same leaves with what this node has; a leaf with more entries than were asked for has digest
 * 0 and only some of them counted. */
int co_fn storage_digest(storage *s, request *rq, const merkle_tree *asked, merkle_tree *ret);
