/* last_candidates.h: the candidates of a reversed read of one partition, in descending order.
 *
 * An index can only be read forward. So its entries are listed up to the read's position, and the
 * last ones are kept. The listing runs in steps, between which the caller scans rows from the other
 * end. Where many rows match, the scan finishes first.
 *
 * Owner:  embeds; begins zeroed; last_candidates_done.
 * Thread: the request's worker.
 */
#pragma once
#include "base/vec.h"
#include "coordinator/derived/index/candidates.h"

typedef struct last_candidates {
    vec(buf) kept;         /* a ring buffer of clusterings */
    uint64_t first, end;   /* the kept range, as positions from the start of the listing */
    bool is_listed;        /* the listing has reached the read's position */
    bool has_been_started; /* a listing has moved the lookups */
} last_candidates;

/* Reads the next batch of index entries that sort before `before`, and keeps the last ones for a
 * reversed read. `before` must not grow from call to call. A null `before` means no bound. */
int co_fn last_candidates_list(last_candidates *tail, candidates *from, bytes before,
                               arena *scratch);
/* Returns the greatest listed clustering before `before`, in the arena. Call it only while
 * is_listed is true. Returns null if there is none, or if earlier candidates must be listed again,
 * which clears is_listed. */
bytes last_candidates_take(last_candidates *tail, bytes before, arena *a);
void last_candidates_done(last_candidates *tail);
