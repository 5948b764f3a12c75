/* last_candidates.h: the candidates of a reversed read of one partition, in descending order.
 *
 * An index can only be read forward. So its entries are listed up to the read's position, and the
 * last ones are kept. The listing takes steps, between which the caller scans rows from the other
 * end. That finishes first where many rows match.
 *
 * Owner:  embeds; begins zeroed; last_candidates_done.
 * Thread: the request's worker.
 */
#pragma once
#include "base/vec.h"
#include "coordinator/derived/index/candidates.h"

typedef struct last_candidates {
    vec(buf) kept;         /* clusterings, as a ring */
    uint64_t first, end;   /* of those that are kept, counted from the start of the listing */
    bool is_listed;        /* up to the position, so they can be taken */
    bool has_been_started; /* a listing has moved the lookups */
} last_candidates;

/* Lists some more of the candidates before a clustering, which must not grow from call to call.
 * Null: all of them. */
int co_fn last_candidates_list(last_candidates *x, candidates *from, bytes before, arena *scratch);
/* Once they are listed: the greatest clustering before the given one, in the arena. Null: there is
 * none, or is_listed has become false because earlier ones must be listed again. */
bytes last_candidates_take(last_candidates *x, bytes before, arena *a);
void last_candidates_done(last_candidates *x);
