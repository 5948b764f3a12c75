#include "base/cache/fifo_cache.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/must.h"
#include "base/prefetch.h"
#include "base/short_mutex.h"

enum {
    BUCKET_SLOTS = 8,
    BYTES_PER_BUCKET = 1024, /* of the capacity, the bucket included */
    ITEMS_MIN = 8,           /* of the largest size, in a shard */
    HUGE_PAGE_BYTES = 2 << 20,
    LEAST_GROWTH = 4, /* a smaller factor is not worth the loss of the entries */
    TAG_BITS = 16,
    TICKETS = 256, /* of a shard */
    PUTS_PER_HIT = 4,
    CREDIT_MAX = 1 << 16,
    PUTS_PER_PROBE = 8, /* without credit, one put in this many is stored */
};

/* A slot has the count of bytes written before its record, modulo 2^48, above bits of the hash. */
typedef struct bucket {
    _Atomic uint64_t slots[BUCKET_SLOTS];
} bucket;

typedef struct record {
    uint16_t key_size, value_size, value_capacity;
    uint8_t content[];
} record;

/* One mapping with an index and a log. It never changes. */
typedef struct area {
    bucket *buckets; /* the start of the mapping; NULL: there is none */
    size_t n_buckets;
    uint8_t *log;
    size_t log_bytes;
} area;

/* The members and slots are written under the lock. fifo_cache_expect reads them without it, so the
 * small area stays mapped when the large one replaces it. */
typedef struct shard {
    pthread_mutex_t lock;
    _Atomic(const area *) in;
    _Atomic uint64_t written; /* bytes, counting what was skipped at the log's end */
    _Atomic size_t at;        /* of the next record */
    area small, large;
    size_t granted;            /* the offset up to which this lap of the log may write */
    size_t touched;            /* how much of the large log takes memory */
    bool is_full;              /* the log has begun a second lap */
    uint64_t appended, voided; /* records in this lap: added; replaced or removed */
    uint64_t credit, refusals; /* puts that hits have earned; puts refused for lack of credit */
    uint32_t tickets[TICKETS]; /* count the changes of keys, by their tags */
} __attribute__((aligned(64))) shard;

struct fifo_cache {
    unsigned n_shards;
    atomic_bool has_grown;
    fifo_lender lender;
    uint64_t dead_bytes;
    shard shards[];
};

/* ---- memory ---- */

static size_t area_bytes(const area *a)
{
    return a->n_buckets * BYTES_PER_BUCKET;
}

static size_t index_bytes(const area *a)
{
    return area_bytes(a) - a->log_bytes;
}

/* Maps the memory for a shard's hash buckets and its log of records (an area). Its first
 * small_page_bytes get small pages, and the rest huge pages. Returns false if the system
 * refuses. */
static bool area_map(area *a, size_t n_buckets, size_t small_page_bytes)
{
    const size_t size = n_buckets * BYTES_PER_BUCKET;
    uint8_t *p = mmap(NULL, size, PROT_READ | PROT_WRITE,
                      MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (p == MAP_FAILED)
        return false;
    madvise(p, size, MADV_NOHUGEPAGE);
    if (size > small_page_bytes)
        madvise(p + small_page_bytes, size - small_page_bytes, MADV_HUGEPAGE);
    *a = (area){(bucket *)p, n_buckets, p + n_buckets * sizeof(bucket),
                size - n_buckets * sizeof(bucket)};
    return true;
}

/* Returns the whole pages from this address to the area's end to the system. */
static void area_release(const area *a, const uint8_t *from)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    const size_t at = ((size_t)(from - (uint8_t *)a->buckets) + page_bytes - 1) & -page_bytes;
    if (at < area_bytes(a))
        madvise((uint8_t *)a->buckets + at, area_bytes(a) - at, MADV_DONTNEED);
}

/* Makes a shard use the buckets and the log of `a`. The buckets must be zeroed, so the shard is
 * then empty. */
static void shard_enter(shard *s, const area *a)
{
    s->in = a;
    s->written = a->log_bytes + 1; /* so an empty slot is too old */
    s->at = 0;
}

fifo_cache *fifo_cache_new(uint64_t capacity, unsigned shards)
{
    const size_t n_buckets = capacity / shards / BYTES_PER_BUCKET;
    if (n_buckets == 0)
        return NULL;
    fifo_cache *c = xzalloc_apart(sizeof *c + shards * sizeof(shard));
    c->n_shards = shards;
    for (shard *s = c->shards; s < c->shards + shards; s++) {
        /* With small pages at the start, few entries take little memory. */
        const size_t small = (n_buckets * sizeof(bucket) / HUGE_PAGE_BYTES + 1) * HUGE_PAGE_BYTES;
        const bool is_mapped = area_map(&s->small, n_buckets, small);
        must(is_mapped);
        short_mutex_init(&s->lock);
        shard_enter(s, &s->small);
        s->granted = s->small.log_bytes;
    }
    return c;
}

void fifo_cache_allow_growth(fifo_cache *c, const fifo_lender *lender)
{
    c->lender = *lender;
}

bool fifo_cache_has_grown(const fifo_cache *c)
{
    return atomic_load_explicit(&c->has_grown, memory_order_relaxed);
}

/* Tells the lender that a shard has borrowed `change` more bytes, or returned them if negative.
 * Returns the most that a shard may borrow. */
static size_t borrow(const fifo_cache *c, int64_t change)
{
    return c->lender.lend ? c->lender.lend(c->lender.arg, change) / c->n_shards : 0;
}

fifo_cache *fifo_cache_free(fifo_cache *c)
{
    for (unsigned i = 0; c && i < c->n_shards; i++) {
        shard *s = &c->shards[i];
        munmap(s->small.buckets, area_bytes(&s->small));
        if (s->large.buckets) {
            munmap(s->large.buckets, area_bytes(&s->large));
            borrow(c, -(int64_t)(index_bytes(&s->large) + s->touched));
        }
        pthread_mutex_destroy(&s->lock);
    }
    free(c);
    return NULL;
}

/* Whether fewer than half of the records that were appended since the circular log last wrapped
 * were replaced or removed. Otherwise, growing would only fill more memory with dead records. */
static bool is_mostly_live(const shard *s)
{
    return s->voided < s->appended / 2;
}

/* Moves a full shard to a larger memory mapping, if it can borrow enough memory, and returns
 * whether it did. Its entries are lost. */
static bool shard_grow(fifo_cache *c, shard *s)
{
    const size_t most = s->large.buckets || !is_mostly_live(s) ? 0 : borrow(c, 0);
    if (most < LEAST_GROWTH * area_bytes(&s->small) ||
        !area_map(&s->large, most / BYTES_PER_BUCKET, 0))
        return false;
    shard_enter(s, &s->large);
    area_release(&s->small, (uint8_t *)s->small.buckets);
    s->granted = s->touched = s->small.log_bytes;
    s->is_full = false;
    borrow(c, (int64_t)(index_bytes(&s->large) + s->touched));
    c->has_grown = true;
    return true;
}

/* Lets a grown shard's circular log use one more step of memory before it wraps. Returns false if
 * the log cannot or should not grow. */
static bool shard_extend(const fifo_cache *c, shard *s)
{
    const size_t end = s->granted + MIN(HUGE_PAGE_BYTES, s->small.log_bytes);
    if (end > s->in->log_bytes || (end > s->touched && !is_mostly_live(s)) ||
        index_bytes(s->in) + end > borrow(c, 0))
        return false;
    s->granted = end;
    if (end > s->touched) {
        borrow(c, (int64_t)(end - s->touched));
        s->touched = end;
    }
    return true;
}

/* Wraps the shard's circular log around to its start. The skipped rest of the log counts as
 * written, so the entries there become too old, and their memory can be released. */
static void shard_wrap(const fifo_cache *c, shard *s)
{
    s->written += s->in->log_bytes - s->at;
    s->at = 0;
    s->is_full = true;
    s->appended = s->voided = 0;
    if (s->touched > s->granted) {
        area_release(s->in, s->in->log + s->granted);
        borrow(c, -(int64_t)(s->touched - s->granted));
        s->touched = s->granted;
    }
    s->granted = s->small.log_bytes;
}

static void shard_clear(const fifo_cache *c, shard *s)
{
    pthread_mutex_lock(&s->lock);
    s->granted = s->small.log_bytes;
    shard_wrap(c, s);
    s->written += s->in->log_bytes + 1; /* so every slot is too old */
    s->is_full = false;
    pthread_mutex_unlock(&s->lock);
}

void fifo_cache_note_dead(fifo_cache *c, uint64_t bytes)
{
    uint64_t used = 0;
    for (shard *s = c->shards; s < c->shards + c->n_shards; s++) {
        pthread_mutex_lock(&s->lock);
        used += s->is_full ? MAX(s->touched, s->small.log_bytes) : s->at;
        pthread_mutex_unlock(&s->lock);
    }
    c->dead_bytes += bytes;
    if (c->dead_bytes < used / 2)
        return;
    c->dead_bytes = 0;
    for (shard *s = c->shards; s < c->shards + c->n_shards; s++)
        shard_clear(c, s);
}

/* ---- entries ---- */

/* Where a key belongs. Shard, bucket and tag come from different bits of its hash. */
typedef struct place {
    shard *shard;
    const area *area;
    bucket *bucket;
    uint16_t tag;
} place;

static shard *fifo_shard_of(fifo_cache *c, uint64_t hash)
{
    return &c->shards[(hash >> 48) * c->n_shards >> 16];
}

static place place_in(shard *s, uint64_t hash)
{
    const area *a = atomic_load_explicit(&s->in, memory_order_acquire);
    size_t i = (uint64_t)(uint32_t)(hash >> TAG_BITS) * a->n_buckets >> 32;
    return (place){s, a, &a->buckets[i], (uint16_t)hash};
}

static place lock_place(fifo_cache *c, uint64_t hash)
{
    shard *s = fifo_shard_of(c, hash);
    pthread_mutex_lock(&s->lock);
    return place_in(s, hash);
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
static const record *fetch_record(const place *p)
{
    const _Atomic uint64_t *slot = slot_with_tag(p);
    uint64_t age = slot ? age_of(p->shard, *slot) : UINT64_MAX, at = p->shard->at;
    if (age > p->area->log_bytes)
        return NULL;
    const uint8_t *found = p->area->log + (age > at ? p->area->log_bytes : 0) + at - age;
    prefetch_to_read(found, 4 * CACHE_LINE);
    return (const void *)found;
}

void fifo_cache_expect(fifo_cache *c, const uint64_t *hashes, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        __builtin_prefetch(place_in(fifo_shard_of(c, hashes[i]), hashes[i]).bucket);
    for (unsigned i = 0; i < n; i++) {
        place p = place_in(fifo_shard_of(c, hashes[i]), hashes[i]);
        fetch_record(&p);
    }
}

static bool has_key(const record *r, fifo_key key)
{
    return r && bytes_eq(bytes_of(r->content, r->key_size), key.bytes);
}

bytes fifo_cache_get(fifo_cache *c, fifo_key key, arena *a, uint32_t *ret_ticket)
{
    const place p = lock_place(c, key.hash);
    bytes value = BYTES_NULL;
    const record *r = fetch_record(&p);
    if (has_key(r, key)) {
        value = arena_copy(a, bytes_of(r->content + r->key_size, r->value_size));
        p.shard->credit += PUTS_PER_HIT;
    }
    *ret_ticket = p.shard->tickets[p.tag % TICKETS];
    pthread_mutex_unlock(&p.shard->lock);
    return value;
}

/* Appends a record of `size` bytes to the log. Returns the count of bytes written before it. */
static uint64_t append_record(const fifo_cache *c, shard *s, size_t size, bytes key, bytes value)
{
    if (s->at + size > s->granted && !shard_extend(c, s))
        shard_wrap(c, s);
    const uint64_t written = s->written, at = s->at;
    record *r = (record *)(s->in->log + at);
    *r = (record){(uint16_t)key.n, (uint16_t)value.n, (uint16_t)value.n};
    put_bytes(put_bytes(r->content, key), value);
    atomic_store_explicit(&s->written, written + size, memory_order_relaxed);
    atomic_store_explicit(&s->at, at + size, memory_order_relaxed);
    return written;
}

/* A null value, or one that does not fit, only removes the one before. */
static void store(fifo_cache *c, place p, fifo_key key, bytes value)
{
    shard *s = p.shard;
    size_t n = key.bytes.n + value.n, size = sizeof(record) + n + n % 2;
    bool fits = value.p && n <= FIFO_CACHE_ITEM_MAX && size <= s->small.log_bytes / ITEMS_MIN;
    if (fits && s->at + size > s->granted && shard_grow(c, s))
        p = place_in(s, key.hash);
    _Atomic uint64_t *slot = slot_with_tag(&p);
    s->voided += slot && age_of(s, *slot) <= p.area->log_bytes;
    s->appended += fits;
    uint64_t position =
        fits ? append_record(c, s, size, key.bytes, value) : s->written - p.area->log_bytes - 1;
    if (slot || fits)
        atomic_store_explicit(slot ? slot : oldest_slot(&p), position << TAG_BITS | p.tag,
                              memory_order_relaxed);
}

/* Whether to store a put. Once the log is full, puts need the credit that hits earn. So random
 * reads over far more data than fits neither pay for the copies nor evict the entries that are read
 * often. */
static bool admits_put(shard *s)
{
    if (!s->is_full)
        return true;
    if (s->credit == 0)
        return ++s->refusals % PUTS_PER_PROBE == 0;
    s->credit = MIN(s->credit, CREDIT_MAX) - 1;
    return true;
}

void fifo_cache_put(fifo_cache *c, fifo_key key, bytes value, uint32_t ticket)
{
    const place p = lock_place(c, key.hash);
    if (p.shard->tickets[p.tag % TICKETS] == ticket) {
        p.shard->tickets[p.tag % TICKETS]++;
        store(c, p, key, admits_put(p.shard) ? value : BYTES_NULL);
    }
    pthread_mutex_unlock(&p.shard->lock);
}

/* A value that fits stays in its place, so that writes do not push other entries out. */
void fifo_cache_change(fifo_cache *c, fifo_key key, fifo_change_fn *fn, void *arg)
{
    const place p = lock_place(c, key.hash);
    p.shard->tickets[p.tag % TICKETS]++;
    record *r = (record *)fetch_record(&p);
    if (has_key(r, key)) {
        const bytes value = fn(arg, bytes_of(r->content + r->key_size, r->value_size));
        if (value.p && value.n <= r->value_capacity) {
            put_bytes(r->content + r->key_size, value);
            r->value_size = (uint16_t)value.n;
        } else {
            store(c, p, key, value);
        }
    }
    pthread_mutex_unlock(&p.shard->lock);
}
