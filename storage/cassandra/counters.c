/* counters.c: a context is an i16 count, so many i16 indexes of shards, then the shards. */
#include "storage/cassandra/counters.h"

#include <stdlib.h>

enum { NODE_ID = 16, SHARD = 32, GLOBAL_BIT = 0x8000 };
typedef enum shard_kind { SHARD_REMOTE, SHARD_LOCAL, SHARD_GLOBAL } shard_kind; /* the later wins */

typedef struct context {
    bytes indexes, shards;
    bool streamed; /* from another node: its local shards are remote here */
} context;

static context context_of(bytes value)
{
    reader in = reader_of(value);
    int16_t count = (int16_t)rd_be16(&in);
    bytes indexes = rd_take(&in, 2 * (size_t)abs(count));
    return (context){indexes, rd_take(&in, rd_left(&in)), count < 0};
}

bool context_is_valid(bytes value)
{
    context c = context_of(value);
    bool valid = c.shards.p && c.shards.n % SHARD == 0;
    for (size_t i = 0; valid && i < c.indexes.n; i += 2)
        valid = (get_be16(c.indexes.p + i) & (GLOBAL_BIT - 1U)) < c.shards.n / SHARD;
    return valid;
}

static shard_kind listed_kind(const context *c, size_t at)
{
    bool global = get_be16(c->indexes.p + at) & GLOBAL_BIT;
    return global ? SHARD_GLOBAL : c->streamed ? SHARD_REMOTE : SHARD_LOCAL;
}

bool context_has_local(bytes value)
{
    context c = context_of(value);
    for (size_t i = 0; i < c.indexes.n; i += 2)
        if (listed_kind(&c, i) == SHARD_LOCAL)
            return true;
    return false;
}

typedef struct shard {
    const uint8_t *node;
    shard_kind kind;
    int64_t clock, count;
} shard;

/* By node; of one node, the winner last. */
static int shard_order(const void *pa, const void *pb)
{
    const shard *a = pa, *b = pb;
    int order = memcmp(a->node, b->node, NODE_ID);
    return order                  ? order
           : a->kind != b->kind   ? (int)a->kind - (int)b->kind
           : a->clock != b->clock ? (a->clock > b->clock) - (a->clock < b->clock)
                                  : (a->count > b->count) - (a->count < b->count);
}

static size_t take_shards(bytes value, shard *ret)
{
    context c = context_of(value);
    for (size_t i = 0; i < c.shards.n / SHARD; i++) {
        const uint8_t *s = c.shards.p + i * SHARD;
        ret[i] = (shard){s, SHARD_REMOTE, (int64_t)get_be64(s + 16), (int64_t)get_be64(s + 24)};
    }
    for (size_t i = 0; i < c.indexes.n; i += 2)
        ret[get_be16(c.indexes.p + i) & (GLOBAL_BIT - 1)].kind = listed_kind(&c, i);
    return c.shards.n / SHARD;
}

bytes contexts_merge(const bytes *contexts, size_t n_contexts, arena *a)
{
    size_t most = 0, n = 0;
    for (size_t i = 0; i < n_contexts; i++)
        most += contexts[i].n / SHARD;
    shard *all = arena_array(a, shard, most);
    for (size_t i = 0; i < n_contexts; i++)
        n += take_shards(contexts[i], all + n);
    qsort(all, n, sizeof *all, shard_order);
    uint8_t *start = arena_alloc(a, n * SHARD), *out = start;
    for (shard *s = all; s < all + n; s++) {
        shard *next = s + 1;
        if (next == all + n || memcmp(s->node, next->node, NODE_ID)) {
            memcpy(out, s->node, NODE_ID);
            put_be64(out + 16, (uint64_t)s->clock);
            put_be64(out + 24, (uint64_t)s->count);
            out += SHARD;
        } else if (s->kind == SHARD_LOCAL && next->kind == SHARD_LOCAL) {
            __builtin_add_overflow(next->clock, s->clock, &next->clock);
            __builtin_add_overflow(next->count, s->count, &next->count);
        }
    }
    return bytes_of(start, (size_t)(out - start));
}
