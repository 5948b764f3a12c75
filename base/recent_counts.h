/* recent_counts.h: the keys that were counted most in the last 30 seconds, in fixed memory.
 *
 * Time is divided into periods, and the window consists of the last WINDOW_PERIODS, of which the
 * newest is still running. As in Space-Saving (top_counts.h), a new key replaces the lightest one
 * and inherits its weight, so a key with more than 1/RECENT_KEYS of the total amount stays. A key's
 * counts include only what was added while it was present.
 *
 * Owner:  embedded; a zeroed struct is empty. It allocates only while its keys grow.
 * Thread: one at a time.
 */
#pragma once
#include "base/arena.h"
#include "base/buf.h"

enum { PERIOD_US = 5000000, WINDOW_PERIODS = 6, WINDOW_S = WINDOW_PERIODS * PERIOD_US / 1000000 };
enum { RECENT_KEYS = 32, RECENT_KEY_BYTES = 1024 };

/* How many events there were, and the sum of their sizes. */
typedef struct event_sum {
    uint64_t count, amount;
} event_sum;

/* The newest period first. */
typedef struct window_sums {
    event_sum of[WINDOW_PERIODS];
} window_sums;
event_sum window_total(const window_sums *w);

typedef struct recent_counts {
    int64_t period;
    window_sums all;
    unsigned n;
    uint64_t hashes[RECENT_KEYS], weights[RECENT_KEYS];
    struct recent_slot {
        buf key;
        window_sums sums;
    } * slots;
} recent_counts;

void recent_counts_done(recent_counts *c);
/* events: at least one. If they are one sample that stands for several, a new key is credited with
 * a single event, so that keys which are sampled once do not look busy. */
void recent_counts_add(recent_counts *c, int64_t now_us, bytes key, event_sum events);

typedef struct recent_key {
    bytes key; /* null if the key is longer than RECENT_KEY_BYTES */
    window_sums sums;
    event_sum total;
} recent_key;

typedef struct recent_ranking {
    window_sums all; /* of all keys, listed or not */
    unsigned n;
    recent_key *at; /* by descending amount */
} recent_ranking;
/* Returns the ranking, copied to the arena. */
recent_ranking recent_counts_rank(recent_counts *c, int64_t now_us, arena *a);

/* ---- sampling ----
 * A sampler chooses the events that one thread adds. It takes each of the first events of a period,
 * and then ever fewer, down to one in SAMPLER_STRIDE_MAX on average. A zeroed struct is a new
 * sampler. */
enum { SAMPLER_STRIDE_MAX = 128 };
typedef struct event_sampler {
    int32_t skip;
    uint32_t taken; /* in this period */
    int64_t period;
    uint64_t random;
} event_sampler;

static inline bool sampler_is_due(event_sampler *s)
{
    return __builtin_expect(--s->skip < 0, 0);
}
/* Call it when a sample is due. Returns the number of events that the sample stands for. */
uint64_t sampler_take(event_sampler *s, int64_t now_us);
