/* changes.h: turns the mutations of one partition into a mutation of its table's log.
 *
 * Owner: the arena; the result shares the values of its inputs. Thread: pure functions.
 */
#pragma once
#include "model/schema/schema.h"

typedef struct change_source {
    const table *base;
    const mutation *const *mutations; /* of one partition, in the order in which they apply */
    size_t n;
    /* The current state of the rows that the mutations write, from which the images are built. NULL
     * if there are no such rows. */
    const partition *before;
    int64_t now_us;
    uint64_t random;
    size_t max_bytes; /* limit on the arena's size; the result is incomplete beyond it */
    /* The stored row is too large for images: a pre-image has only its key, and there is no
     * post-image. */
    bool omits_images;
} change_source;

/* The cdc$time of a change is its timestamp, limited to within CDC_CLOSE_US of now_us. The result
 * has no rows if nothing is changed. ERR_INVALID: a key or a bound is malformed. ERR_TOO_LARGE. */
int changes_to_log(const change_source *from, arena *a, mutation *ret, err_info *err);
