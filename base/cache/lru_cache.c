#include "base/cache/lru_cache.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/must.h"
#include "base/short_mutex.h"

enum { SHARD_BITS = 5, SHARDS = 1 << SHARD_BITS, ITEMS_MIN = 4 };
#define ITEM_MAX (1u << 20)
/* What a thing takes besides its block: slots of the map, about half of which are free. */
#define SLOT_BYTES (2 * sizeof(map_slot))

typedef struct shard {
    pthread_mutex_t lock;
    map by_key;
    list used; /* least recently used first */
    uint64_t bytes, requests, misses;
} __attribute__((aligned(64))) shard;

struct lru_cache {
    shard shards[SHARDS];
    _Atomic uint64_t capacity;
    atomic_bool full;
};

lru_cache *lru_cache_new(uint64_t capacity)
{
    lru_cache *c = xzalloc_apart(sizeof *c);
    c->capacity = capacity;
    for (unsigned i = 0; i < SHARDS; i++) {
        short_mutex_init(&c->shards[i].lock);
        list_init(&c->shards[i].used);
    }
    return c;
}

void cached_unref(cached *x)
{
    if (x && atomic_fetch_sub_explicit(&x->refs, 1, memory_order_acq_rel) == 1)
        free(x);
}

/* Returns the memory that an item takes. The allocator rounds up to one of four sizes between two
 * powers of two, so a block of just over 4 KiB takes 5 KiB. */
static uint64_t taken(const cached *x)
{
    const uint64_t step = (UINT64_C(1) << (63 - __builtin_clzll(x->size | 64))) / 4;
    return ((x->size + step - 1) & -step) + SLOT_BYTES;
}

static void drop(shard *s, cached *x)
{
    must(s->bytes >= taken(x));
    map_del(&s->by_key, x->key);
    list_remove(&x->link);
    s->bytes -= taken(x);
    cached_unref(x);
}

lru_cache *lru_cache_free(lru_cache *c)
{
    if (!c)
        return NULL;
    lru_cache_clear(c, BYTES_EMPTY);
    for (unsigned i = 0; i < SHARDS; i++) {
        map_done(&c->shards[i].by_key);
        pthread_mutex_destroy(&c->shards[i].lock);
    }
    free(c);
    return NULL;
}

static uint64_t shard_max(const lru_cache *c)
{
    return atomic_load_explicit(&c->capacity, memory_order_relaxed) / SHARDS;
}

bool lru_cache_is_on(const lru_cache *c)
{
    return shard_max(c) > 0;
}

size_t lru_cache_item_max(const lru_cache *c)
{
    uint64_t share = shard_max(c) / ITEMS_MIN;
    return share < ITEM_MAX ? (size_t)share : ITEM_MAX;
}

bool lru_cache_is_full(const lru_cache *c)
{
    return atomic_load_explicit(&c->full, memory_order_relaxed);
}

static void shrink(lru_cache *c, shard *s)
{
    uint64_t max = shard_max(c);
    if (s->bytes > max && !lru_cache_is_full(c))
        atomic_store(&c->full, true);
    while (s->bytes > max)
        drop(s, container_of(s->used.next, cached, link));
}

void lru_cache_set_capacity(lru_cache *c, uint64_t capacity)
{
    atomic_store(&c->capacity, capacity);
    atomic_store(&c->full, false);
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *s = &c->shards[i];
        pthread_mutex_lock(&s->lock);
        shrink(c, s);
        pthread_mutex_unlock(&s->lock);
    }
}

/* By the upper bits: the map uses the lower ones. */
static shard *cache_shard_of(lru_cache *c, bytes key)
{
    return &c->shards[hash_fast(key) >> (64 - SHARD_BITS)];
}

cached *lru_cache_get(lru_cache *c, bytes key)
{
    shard *s = cache_shard_of(c, key);
    pthread_mutex_lock(&s->lock);
    cached *x = map_get(&s->by_key, key);
    s->requests++;
    if (x) {
        list_remove(&x->link);
        list_push(&s->used, &x->link);
        atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
    }
    pthread_mutex_unlock(&s->lock);
    return x;
}

void lru_cache_missed(lru_cache *c, bytes key)
{
    shard *s = cache_shard_of(c, key);
    pthread_mutex_lock(&s->lock);
    s->misses++;
    pthread_mutex_unlock(&s->lock);
}

static void insert(lru_cache *c, cached *x, bool is_used)
{
    must(x->key.n > 0 && x->size > 0);
    if (x->size > lru_cache_item_max(c))
        return;
    shard *s = cache_shard_of(c, x->key);
    pthread_mutex_lock(&s->lock);
    cached *old = map_get(&s->by_key, x->key);
    if (old)
        drop(s, old);
    atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
    map_put(&s->by_key, x->key, x);
    list_push(is_used ? &s->used : s->used.next, &x->link);
    s->bytes += taken(x);
    shrink(c, s);
    pthread_mutex_unlock(&s->lock);
}

void lru_cache_put(lru_cache *c, cached *x)
{
    insert(c, x, true);
}

void lru_cache_put_unused(lru_cache *c, cached *item)
{
    insert(c, item, false);
}

void lru_cache_remove(lru_cache *c, bytes key)
{
    shard *s = cache_shard_of(c, key);
    pthread_mutex_lock(&s->lock);
    cached *x = map_get(&s->by_key, key);
    if (x)
        drop(s, x);
    pthread_mutex_unlock(&s->lock);
}

static bool begins_with(bytes key, bytes beginning)
{
    return key.n >= beginning.n && memcmp(key.p, beginning.p, beginning.n) == 0;
}

void lru_cache_clear(lru_cache *c, bytes beginning)
{
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *s = &c->shards[i];
        pthread_mutex_lock(&s->lock);
        for (list *l = s->used.next, *next; l != &s->used; l = next) {
            next = l->next;
            cached *x = container_of(l, cached, link);
            if (begins_with(x->key, beginning))
                drop(s, x);
        }
        pthread_mutex_unlock(&s->lock);
    }
}

void lru_cache_get_figures(lru_cache *c, cache_figures *ret)
{
    *ret = (cache_figures){.capacity = atomic_load(&c->capacity)};
    for (unsigned i = 0; i < SHARDS; i++) {
        shard *s = &c->shards[i];
        pthread_mutex_lock(&s->lock);
        ret->entries += s->by_key.n;
        ret->bytes += s->bytes;
        ret->hits += s->requests - s->misses;
        ret->requests += s->requests;
        pthread_mutex_unlock(&s->lock);
    }
}

void lru_cache_walk(lru_cache *c, uint64_t max, void (*fn)(void *arg, bytes key), void *arg)
{
    uint64_t share = max / SHARDS + 1;
    for (unsigned i = 0; i < SHARDS && max > 0; i++) {
        shard *s = &c->shards[i];
        pthread_mutex_lock(&s->lock);
        list *l = s->used.prev;
        for (uint64_t n = 0; n < share && max > 0 && l != &s->used; n++, max--, l = l->prev)
            fn(arg, container_of(l, cached, link)->key);
        pthread_mutex_unlock(&s->lock);
    }
}
