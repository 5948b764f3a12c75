/* intersection.h: tests the candidates of a cursor against the index of a further search.
 *
 * The cells of a row can lie in different memtables and SSTables. So a row passes if any of these
 * has a posting for it. A test reads a block of rows only where reading the row would read it too.
 *
 * Owner:  the cursor; intersection_free. The version is borrowed.
 * Thread: the cursor's worker.
 * Errors: those of lookup_step. A file that cannot be read lets every row pass.
 */
#pragma once
#include "storage/index/lookup.h"

typedef struct intersection intersection;
/* Creates an intersection of the cursor's lookup `of` with the search `terms`. A search of static
 * rows tests the static row of each candidate's partition. */
intersection *intersection_new(const lookup *of, const table_version *v, const term_search *terms);
void intersection_free(intersection *filter);

/* Returns 1 if the row with this key may match, or 0. `found_by` is the source that found the row,
 * or NULL if a memtable did. Keys must not decrease from call to call. */
int co_fn intersection_test(intersection *filter, bytes key, const file_source *found_by);
/* Lets `found_by` skip its next candidates that must also fail the test, without reading their
 * blocks. Call it after intersection_test has returned 0. No other source may have a candidate
 * before `until`; null means that they have none. Returns the steps taken, about `most_steps` at
 * most. */
int co_fn intersection_skip(intersection *filter, file_source *found_by, bytes until,
                            int most_steps);
