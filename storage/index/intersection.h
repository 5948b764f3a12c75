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
/* `of` is the cursor's lookup. A search of static rows tests that of a row's partition. */
intersection *intersection_new(const lookup *of, const table_version *v, const term_search *terms);
void intersection_free(intersection *x);

/* Returns 1 if the row with this key may match, or 0. `found_by` is the source whose candidate it
 * is, or NULL for a memtable. Keys must not decrease from call to call. */
int co_fn intersection_test(intersection *x, bytes key, const file_source *found_by);
/* After a test has returned 0: lets `found_by` skip its next candidates that must fail too, without
 * reading their blocks. No candidate of another source may lie before `until`, which is null if
 * there is none. Returns the number of steps that this took, about `most_steps` at most. */
int co_fn intersection_skip(intersection *x, file_source *found_by, bytes until, int most_steps);
