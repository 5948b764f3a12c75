/* digest.h: digests of what a table holds, for comparing it with other replicas (merkle.h).
 *
 * One walk over memtables and SSTables as they are at one moment. Rows are digested as they are
 * encoded, unless something in them deletes or expires; memory does not grow with the table, but a
 * partition's range tombstones are held while it is walked.
 *
 * Thread:  any worker; the walk itself runs on a thread for long work, and yields to workers.
 * Errors:  ERR_CORRUPT, ERR_IO: a file cannot be read.
 * Suspend: both functions.
 */
#pragma once
#include "model/read/merkle.h"
#include "runtime/request.h"
#include "storage/core/options.h"

/* storage_divide divides the data from t->from on into at most `leaves` leaves of about
 * `leaf_entries` entries. The tree ends where its last leaf ends, or at `to` (a storage key; null
 * means the end of the ring). The caller sets all fields of t except the leaves. */
typedef struct digest_division {
    bytes to;
    uint32_t leaf_entries, leaves;
} digest_division;
int co_fn storage_divide(storage *s, request *rq, const digest_division *d, merkle_tree *t);

/* Computes the leaves of `asked` from this node's data. A leaf with more entries than were asked
 * for gets digest 0, and only some of its entries are counted. */
int co_fn storage_digest(storage *s, request *rq, const merkle_tree *asked, merkle_tree *ret);
