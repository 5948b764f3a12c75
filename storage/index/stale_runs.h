/* stale_runs.h: the runs of postings in a terms file whose rows no longer have their term.
 *
 * A value that was overwritten or deleted, or has expired, stays in its file until a compaction.
 * It cannot become live again, because a new write has a posting of its own. So what one query has
 * found out by reading the rows spares later queries these reads. It is kept only in memory, and
 * only for a few terms of each file.
 *
 * Owner:  embeds; stale_runs_done.
 * Thread: any.
 */
#pragma once
#include <pthread.h>

#include "base/bytes.h"
#include "base/vec.h"

/* Places in an SSTable (sstable_iter_place); both are included. */
typedef struct place_range {
    uint64_t first, last;
} place_range;

typedef struct stale_runs {
    pthread_mutex_t lock;
    vec(struct stale_term *) terms; /* the most recently extended last */
} stale_runs;

void stale_runs_init(stale_runs *s);
void stale_runs_done(stale_runs *s);
/* The term's postings at these places are stale from the time now_s on. */
void stale_runs_add(stale_runs *s, bytes term, place_range run, int64_t now_s);
/* Returns the first run that is stale at now_s and does not end before the place. If there is none,
 * both ends of the result are UINT64_MAX. */
place_range stale_runs_find(stale_runs *s, bytes term, uint64_t place, int64_t now_s);
