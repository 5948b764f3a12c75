#include "base/cache/fifo_cache.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/must.h"
#include "base/prefetch.h"
#include "base/short_mutex.h"

enum {
    BUCKET_SLOTS = 8,
    BYTES_PER_BUCKET = 1024,    /* of the capacity, the bucket included */
    ITEMS_MIN = 8,              /* of the largest size, in a shard */
    SMALL_PAGE_BYTES = 2 << 20, /* of a log, so that few entries take little memory */
    TAG_BITS = 16,
};

/* A slot has the count of bytes written before its record, modulo 2^48, above bits of the hash. */
typedef struct bucket {
    uint64_t slots[BUCKET_SLOTS];
} bucket;

typedef struct record {
    uint16_t key_size, value_size;
    uint8_t content[];
} record;

typedef struct shard {
    pthread_mutex_t lock;
    bucket *buckets; /* the start of its mapping */
    uint8_t *log;
    uint64_t written; /* bytes, counting what was skipped at the log's end */
    size_t at;        /* of the next record */
} __attribute__((aligned(64))) shard;

struct fifo_cache {
    unsigned n_shards;
    size_t n_buckets, log_bytes; /* of each */
    shard shards[];
};

static size_t shard_bytes(const fifo_cache *c)
{
    return c->n_buckets * BYTES_PER_BUCKET;
}

static void shard_init(const fifo_cache *c, shard *s)
{
    size_t size = shard_bytes(c), index_bytes = size - c->log_bytes;
    size_t small = (index_bytes / SMALL_PAGE_BYTES + 1) * SMALL_PAGE_BYTES;
    uint8_t *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    must(p != MAP_FAILED);
    madvise(p, size, MADV_NOHUGEPAGE);
    if (size > small)
        madvise(p + small, size - small, MADV_HUGEPAGE);
    short_mutex_init(&s->lock);
    s->buckets = (bucket *)p;
    s->log = p + index_bytes;
    s->written = c->log_bytes + 1; /* so an empty slot is too old */
}

fifo_cache *fifo_cache_new(uint64_t capacity, unsigned shards)
{
    size_t n_buckets = capacity / shards / BYTES_PER_BUCKET;
    if (n_buckets == 0)
        return NULL;
    fifo_cache *c = xzalloc_apart(sizeof *c + shards * sizeof(shard));
    c->n_shards = shards;
    c->n_buckets = n_buckets;
    c->log_bytes = n_buckets * (BYTES_PER_BUCKET - sizeof(bucket));
    for (unsigned i = 0; i < shards; i++)
        shard_init(c, &c->shards[i]);
    return c;
}

fifo_cache *fifo_cache_free(fifo_cache *c)
{
    for (unsigned i = 0; c && i < c->n_shards; i++) {
        munmap(c->shards[i].buckets, shard_bytes(c));
        pthread_mutex_destroy(&c->shards[i].lock);
    }
    free(c);
    return NULL;
}

/* Where a key belongs. Shard, bucket and tag come from different bits of its hash. */
typedef struct place {
    shard *shard;
    bucket *bucket;
    uint16_t tag;
} place;

static place place_of(fifo_cache *c, bytes key)
{
    uint64_t hash = hash_fast(key);
    shard *s = &c->shards[(hash >> 48) * c->n_shards >> 16];
    size_t i = (uint64_t)(uint32_t)(hash >> TAG_BITS) * c->n_buckets >> 32;
    return (place){s, &s->buckets[i], (uint16_t)hash};
}

/* Bytes written since the start of the slot's record. */
static uint64_t age_of(const shard *s, uint64_t slot)
{
    return (s->written - (slot >> TAG_BITS)) & UINT64_MAX >> TAG_BITS;
}

/* The slot with the tag, or else the oldest. A bucket has each tag once. */
static uint64_t *slot_of(const place *p)
{
    uint64_t *oldest = p->bucket->slots;
    for (uint64_t *slot = oldest; slot < p->bucket->slots + BUCKET_SLOTS; slot++) {
        if ((uint16_t)*slot == p->tag)
            return slot;
        oldest = age_of(p->shard, *slot) > age_of(p->shard, *oldest) ? slot : oldest;
    }
    return oldest;
}

bytes fifo_cache_get(fifo_cache *c, bytes key, arena *a)
{
    place p = place_of(c, key);
    shard *s = p.shard;
    bytes value = BYTES_NULL;
    prefetch_to_read(p.bucket, sizeof *p.bucket);
    pthread_mutex_lock(&s->lock);
    uint64_t slot = *slot_of(&p), age = age_of(s, slot);
    if ((uint16_t)slot == p.tag && age <= c->log_bytes) {
        const record *r = (const record *)(s->log + (age > s->at ? c->log_bytes : 0) + s->at - age);
        prefetch_to_read(r, 4 * CACHE_LINE);
        if (bytes_eq(bytes_of(r->content, r->key_size), key))
            value = arena_copy(a, bytes_of(r->content + r->key_size, r->value_size));
    }
    pthread_mutex_unlock(&s->lock);
    return value;
}

void fifo_cache_put(fifo_cache *c, bytes key, bytes value)
{
    place p = place_of(c, key);
    shard *s = p.shard;
    size_t n = key.n + value.n, size = sizeof(record) + n + n % 2;
    pthread_mutex_lock(&s->lock);
    uint64_t *slot = slot_of(&p);
    if (n <= FIFO_CACHE_ITEM_MAX && size <= c->log_bytes / ITEMS_MIN) {
        if (s->at + size > c->log_bytes) {
            s->written += c->log_bytes - s->at;
            s->at = 0;
        }
        record *r = (record *)(s->log + s->at);
        *r = (record){(uint16_t)key.n, (uint16_t)value.n};
        put_bytes(put_bytes(r->content, key), value);
        *slot = s->written << TAG_BITS | p.tag;
        s->written += size;
        s->at += size;
    } else if ((uint16_t)*slot == p.tag) { /* the value before must not be found */
        *slot = (s->written - c->log_bytes - 1) << TAG_BITS | p.tag;
    }
    pthread_mutex_unlock(&s->lock);
}
