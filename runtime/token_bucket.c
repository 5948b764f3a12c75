#include "runtime/token_bucket.h"

#include "runtime/memory_line.h"

static const int64_t SECOND_NS = 1000000000;

void token_bucket_reset(token_bucket *b, const env *e)
{
    b->next_ns = 0;
    b->resets++;
    memory_line_wake(e);
}

void token_bucket_set(token_bucket *b, const env *e, int64_t per_second)
{
    if (atomic_exchange(&b->per_second, per_second) != per_second)
        token_bucket_reset(b, e);
}

/* Returns when the next token exists, and takes it unless that is after latest_us. */
static int64_t take_token(token_bucket *b, int64_t now_us, int64_t latest_us)
{
    const int64_t per_second = token_bucket_rate(b);
    if (!per_second)
        return now_us;
    const int64_t interval_ns = SECOND_NS / per_second;
    const int64_t oldest_ns = now_us * 1000 - SECOND_NS + interval_ns;
    int64_t next_ns = b->next_ns, token_ns;
    do {
        token_ns = next_ns > oldest_ns ? next_ns : oldest_ns;
    } while (token_ns / 1000 <= latest_us &&
             !atomic_compare_exchange_weak(&b->next_ns, &next_ns, token_ns + interval_ns));
    return token_ns / 1000;
}

bool token_bucket_try(token_bucket *b, int64_t now_us)
{
    return take_token(b, now_us, now_us) <= now_us;
}

int64_t token_bucket_reserve(token_bucket *b, int64_t now_us)
{
    return take_token(b, now_us, INT64_MAX);
}
