/* token_bucket.h: a limit on events per second, which all workers share.
 *
 * The bucket holds one second's tokens. A caller may also reserve a token that does not exist yet.
 * Reservations get ascending times, so callers are served in order without a queue.
 *
 * Owner:  embeds; zeros are a bucket without a limit. Thread: any worker.
 */
#pragma once
#include <stdatomic.h>

#include "runtime/env.h"

typedef struct token_bucket {
    _Atomic int64_t per_second; /* 0: no limit */
    _Atomic int64_t next_ns;    /* when the next token exists, by env_mono_us */
    _Atomic unsigned resets;    /* the number of token_bucket_reset calls */
    /* Counters for metrics, which the bucket's callers update. */
    _Atomic uint64_t delayed, delayed_us, refused;
} token_bucket;

/* The tokens per second, or 0 if there is no limit. */
static inline int64_t token_bucket_rate(const token_bucket *b)
{
    return atomic_load_explicit(&b->per_second, memory_order_relaxed);
}
/* Fills the bucket, makes all reservations due, and wakes the waiters of all workers
 * (runtime/memory_line.h). */
void token_bucket_reset(token_bucket *b, const env *e);
/* Sets the rate, and resets the bucket if it differs. */
void token_bucket_set(token_bucket *b, const env *e, int64_t per_second);
/* Takes a token if there is one. */
bool token_bucket_try(token_bucket *b, int64_t now_us);
/* Takes the next token. Returns the time from which the caller may use it. */
int64_t token_bucket_reserve(token_bucket *b, int64_t now_us);
