#include "base/cache/fifo_cache.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/must.h"
#include "base/prefetch.h"
#include "base/short_mutex.h"

enum {
    BUCKET_SLOTS = 8,
    BYTES_PER_BUCKET = 1024,    /* of the capacity, the bucket included */
    ITEMS_MIN = 8,              /* of the largest size, in a shard */
    SMALL_PAGE_BYTES = 2 << 20, /* of a log, so that few entries take little memory */
    TAG_BITS = 16,
    TICKETS = 256, /* of a shard */
};

/* A slot has the count of bytes written before its record, modulo 2^48, above bits of the hash. */
typedef struct bucket {
    _Atomic uint64_t slots[BUCKET_SLOTS];
} bucket;

typedef struct record {
    uint16_t key_size, value_size, value_capacity;
    uint8_t content[];
} record;

/* The members and slots are written under the lock. fifo_cache_expect reads them without it. */
typedef struct shard {
    pthread_mutex_t lock;
    bucket *buckets; /* the start of its mapping */
    uint8_t *log;
    _Atomic uint64_t written;  /* bytes, counting what was skipped at the log's end */
    _Atomic size_t at;         /* of the next record */
    uint32_t tickets[TICKETS]; /* count the changes of keys, by their tags */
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

static place place_of(fifo_cache *c, uint64_t hash)
{
    shard *s = &c->shards[(hash >> 48) * c->n_shards >> 16];
    size_t i = (uint64_t)(uint32_t)(hash >> TAG_BITS) * c->n_buckets >> 32;
    return (place){s, &s->buckets[i], (uint16_t)hash};
}

/* Bytes written since the start of the slot's record. */
static uint64_t age_of(const shard *s, uint64_t slot)
{
    return (s->written - (slot >> TAG_BITS)) & UINT64_MAX >> TAG_BITS;
}

/* The slot with the tag, or NULL. A bucket has each tag once. */
static _Atomic uint64_t *slot_with_tag(const place *p)
{
    for (unsigned i = 0; i < BUCKET_SLOTS; i++)
        if ((uint16_t)p->bucket->slots[i] == p->tag)
            return &p->bucket->slots[i];
    return NULL;
}

static _Atomic uint64_t *oldest_slot(const place *p)
{
    _Atomic uint64_t *oldest = p->bucket->slots;
    for (_Atomic uint64_t *slot = oldest + 1; slot < p->bucket->slots + BUCKET_SLOTS; slot++)
        oldest = age_of(p->shard, *slot) > age_of(p->shard, *oldest) ? slot : oldest;
    return oldest;
}

/* The record with the tag, or NULL. Without the lock, it is only some address in the log. */
static const record *fetch_record(const fifo_cache *c, const place *p)
{
    const _Atomic uint64_t *slot = slot_with_tag(p);
    uint64_t age = slot ? age_of(p->shard, *slot) : UINT64_MAX, at = p->shard->at;
    if (age > c->log_bytes)
        return NULL;
    const uint8_t *found = p->shard->log + (age > at ? c->log_bytes : 0) + at - age;
    prefetch_to_read(found, 4 * CACHE_LINE);
    return (const void *)found;
}

void fifo_cache_expect(fifo_cache *c, const uint64_t *hashes, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        __builtin_prefetch(place_of(c, hashes[i]).bucket);
    for (unsigned i = 0; i < n; i++) {
        place p = place_of(c, hashes[i]);
        fetch_record(c, &p);
    }
}

static bool has_key(const record *r, fifo_key key)
{
    return r && bytes_eq(bytes_of(r->content, r->key_size), key.bytes);
}

bytes fifo_cache_get(fifo_cache *c, fifo_key key, arena *a, uint32_t *ret_ticket)
{
    place p = place_of(c, key.hash);
    bytes value = BYTES_NULL;
    __builtin_prefetch(p.bucket);
    pthread_mutex_lock(&p.shard->lock);
    const record *r = fetch_record(c, &p);
    if (has_key(r, key))
        value = arena_copy(a, bytes_of(r->content + r->key_size, r->value_size));
    *ret_ticket = p.shard->tickets[p.tag % TICKETS];
    pthread_mutex_unlock(&p.shard->lock);
    return value;
}

/* Appends a record of `size` bytes to the log. Returns the count of bytes written before it. */
static uint64_t append_record(const fifo_cache *c, shard *s, size_t size, bytes key, bytes value)
{
    uint64_t written = s->written, at = s->at;
    if (at + size > c->log_bytes) {
        written += c->log_bytes - at;
        at = 0;
    }
    record *r = (record *)(s->log + at);
    *r = (record){(uint16_t)key.n, (uint16_t)value.n, (uint16_t)value.n};
    put_bytes(put_bytes(r->content, key), value);
    atomic_store_explicit(&s->written, written + size, memory_order_relaxed);
    atomic_store_explicit(&s->at, at + size, memory_order_relaxed);
    return written;
}

/* A null value, or one that does not fit, only removes the one before. */
static void store(const fifo_cache *c, const place *p, fifo_key key, bytes value)
{
    shard *s = p->shard;
    size_t n = key.bytes.n + value.n, size = sizeof(record) + n + n % 2;
    bool fits = value.p && n <= FIFO_CACHE_ITEM_MAX && size <= c->log_bytes / ITEMS_MIN;
    _Atomic uint64_t *slot = slot_with_tag(p);
    uint64_t position =
        fits ? append_record(c, s, size, key.bytes, value) : s->written - c->log_bytes - 1;
    if (slot || fits)
        atomic_store_explicit(slot ? slot : oldest_slot(p), position << TAG_BITS | p->tag,
                              memory_order_relaxed);
}

void fifo_cache_put(fifo_cache *c, fifo_key key, bytes value, uint32_t ticket)
{
    place p = place_of(c, key.hash);
    pthread_mutex_lock(&p.shard->lock);
    if (p.shard->tickets[p.tag % TICKETS] == ticket) {
        p.shard->tickets[p.tag % TICKETS]++;
        store(c, &p, key, value);
    }
    pthread_mutex_unlock(&p.shard->lock);
}

/* A value that fits stays in its place, so that writes do not push other entries out. */
void fifo_cache_change(fifo_cache *c, fifo_key key, fifo_change_fn *fn, void *arg)
{
    place p = place_of(c, key.hash);
    pthread_mutex_lock(&p.shard->lock);
    p.shard->tickets[p.tag % TICKETS]++;
    record *r = (record *)fetch_record(c, &p);
    if (has_key(r, key)) {
        const bytes value = fn(arg, bytes_of(r->content + r->key_size, r->value_size));
        if (value.p && value.n <= r->value_capacity) {
            put_bytes(r->content + r->key_size, value);
            r->value_size = (uint16_t)value.n;
        } else {
            store(c, &p, key, value);
        }
    }
    pthread_mutex_unlock(&p.shard->lock);
}
