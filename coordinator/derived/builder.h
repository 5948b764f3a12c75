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
/* After something was added to the queue. */
void builder_wake(coordinator *c);
/* How often in a row a build has failed, and the last error. It is repeated every second, and the
 * other builds wait for it. */
const err_info *builder_failure(const coordinator *c, uint64_t *ret_failures);
