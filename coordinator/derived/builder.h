/* builder.h: builds materialized views from the rows that this node has.
 *
 * It takes one view at a time from build_queue.h, and reads its base table page by page.
 * Concurrent writes update the view themselves, so their order does not matter. Progress
 * is saved (build_state.h), and a restart resumes from there.
 *
 * Thread: worker 0.
 */
#pragma once
#include "coordinator/internal.h"

struct builder *builder_new(void);
struct builder *builder_free(struct builder *b); /* returns NULL */
void builder_start(coordinator *c);
/* Call it after adding a view to the queue. */
void builder_wake(coordinator *c);
/* Returns the last error of a build, and sets *ret_failures to the number of consecutive failures.
 * A failed build is retried every second, and the other builds wait for it. */
const err_info *builder_failure(const coordinator *c, uint64_t *ret_failures);
