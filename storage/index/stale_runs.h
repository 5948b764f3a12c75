/* stale_runs.h: the runs of postings in a terms file whose rows no longer match a search.
 *
 * A value that was overwritten or deleted, or has expired, stays in its file until a compaction. It
 * cannot become live again, because a new write has a posting of its own. So what one query has
 * found out by reading the rows spares later queries these reads. It is kept only in memory, and
 * only for a few ranges of each file. It is kept for many single values, because each has a long
 * run of postings. The runs of a range also hold for the searches within it.
 *
 * Owner:  embeds; stale_runs_done.
 * Thread: any.
 */
#pragma once
#include <pthread.h>

#include "base/bytes.h"
#include "base/map.h"
#include "base/vec.h"
#include "storage/index/index.h"

/* An inclusive range of places in an SSTable (sstable_iter_place). */
typedef struct place_range {
    uint64_t first, last;
} place_range;

typedef struct stale_runs {
    pthread_mutex_t lock;
    map values;                        /* the searches for one value, by term */
    vec(struct stale_search *) ranges; /* the range searches, most recently extended last */
} stale_runs;

void stale_runs_init(stale_runs *s);
void stale_runs_done(stale_runs *s);
/* Records that the search's postings in this range of row positions are stale: their rows no longer
 * match, from the lookup's time on. The search must be an equality, or a range that accepts all its
 * terms. */
void stale_runs_add(stale_runs *s, const index_lookup *q, place_range run);
/* Returns the first recorded range of row positions whose postings are stale for the lookup, and
 * that does not end before `place`. If there is none, both ends of the result are UINT64_MAX. */
place_range stale_runs_find(stale_runs *s, const index_lookup *q, uint64_t place);
/* Returns the approximate fraction of this range of row positions whose postings are known to be
 * stale for the lookup. */
double stale_runs_measure(stale_runs *s, const index_lookup *q, place_range places);
