/* pace.h: lets loops with tiny steps yield, without reading the clock at each step.
 *
 * A loop reports each step with the number of bytes that it touched. After 256 small steps, or one
 * large one, it yields if that is due (env_yield_if_due).
 *
 * Owner:  embeds; starts as zero.
 * Thread: one coroutine's. On a plain stack nothing yields.
 */
#pragma once
#include "runtime/request.h"

typedef struct pace {
    size_t work;
} pace;

enum { PACE_STEP_BYTES = 64, PACE_INTERVAL_BYTES = 256 * PACE_STEP_BYTES };

static inline bool pace_is_due(pace *p, size_t size)
{
    p->work += PACE_STEP_BYTES + size;
    if (p->work < PACE_INTERVAL_BYTES)
        return false;
    p->work = 0;
    return true;
}

/* For loops that allocate: request_checkpoint, when that is due. */
static inline int co_fn pace_check(pace *p, const request *rq, size_t size)
{
    return pace_is_due(p, size) ? request_checkpoint(rq) : 0;
}

/* For loops that cannot fail. */
static inline void co_fn pace_yield(pace *p, size_t size)
{
    if (pace_is_due(p, size))
        env_yield_if_due(env_here());
}
