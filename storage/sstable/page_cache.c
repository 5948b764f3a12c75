/* page_cache.c: see page_cache.h.
 *
 * A reader raises the pins and then loads the page. Eviction clears the page and then loads the
 * pins. Both are sequentially consistent, so at least one of them sees the other.
 */
#include "storage/sstable/page_cache.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/cache/huge_heap.h"
#include "base/must.h"
#include "base/short_mutex.h"
#include "runtime/rare_path.h"

enum { STEPS = 64 }; /* in which the block cache is resized */
enum { SCAN_SHARE = 16 };

struct page_cache {
    pthread_mutex_t lock;              /* all of this, and every store to a slot's page */
    list clock, scanned, dictionaries; /* each page is in one of them */
    uint64_t scanned_bytes, dictionary_bytes;
    uint64_t pages, bytes, min_bytes;
    list filters;          /* the filters that can be evicted, the lowest rank first */
    uint64_t filter_bytes; /* the size of all resident filters */
    uint64_t charged, lent;
    lru_cache *blocks;
    uint64_t budget, reserved; /* reserved: what the block cache has given up */
    uint64_t extra;            /* memory in addition to the budget, never used for blocks */
};

page_cache *page_cache_new(uint64_t min_bytes, lru_cache *blocks)
{
    page_cache *c = xzalloc(sizeof *c);
    cache_figures figures = {0};
    if (blocks)
        lru_cache_get_figures(blocks, &figures);
    short_mutex_init(&c->lock);
    list_init(&c->clock);
    list_init(&c->scanned);
    list_init(&c->dictionaries);
    list_init(&c->filters);
    c->min_bytes = min_bytes;
    c->blocks = blocks;
    c->budget = figures.capacity;
    return c;
}

void page_cache_raise_limit(page_cache *c, uint64_t bytes)
{
    uint64_t share = c->budget / 4 * 3;
    c->extra = bytes > share ? bytes - share : 0;
}

page_cache *page_cache_free(page_cache *c)
{
    if (!c)
        return NULL;
    must(c->pages == 0 && c->filter_bytes == 0 && c->charged == 0 && c->lent == 0);
    pthread_mutex_destroy(&c->lock);
    free(c);
    return NULL;
}

uint64_t page_cache_bytes(page_cache *c)
{
    pthread_mutex_lock(&c->lock);
    uint64_t bytes = c->bytes + c->filter_bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}

static uint64_t minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* The most that filters and pages may take together. */
static uint64_t limit_of(const page_cache *c)
{
    uint64_t left = minus(c->budget + c->extra, c->charged);
    uint64_t share = left - (left < c->budget ? left : c->budget) / 4;
    return share > c->min_bytes ? share : c->min_bytes;
}

uint64_t page_cache_limit(page_cache *c)
{
    pthread_mutex_lock(&c->lock);
    const uint64_t limit = limit_of(c);
    pthread_mutex_unlock(&c->lock);
    return limit;
}

/* The memory of dictionaries that neither filters nor pages may displace. */
static uint64_t kept_dictionary_bytes(const page_cache *c)
{
    const uint64_t most = limit_of(c) / 4 * 3;
    return c->dictionary_bytes < most ? c->dictionary_bytes : most;
}

static uint64_t filter_limit_of(const page_cache *c)
{
    return (limit_of(c) - kept_dictionary_bytes(c)) / 8 * 7;
}

static uint64_t taken_from_blocks(const page_cache *c)
{
    return minus(c->bytes + c->filter_bytes + c->charged, c->extra);
}

/* Resizing locks every shard, so it waits until the difference is a whole step. */
static void resize_blocks(page_cache *c)
{
    uint64_t taken = taken_from_blocks(c) + c->lent, step = c->budget / STEPS;
    taken = taken < c->budget ? taken : c->budget;
    if (taken <= c->reserved + step && taken + step >= c->reserved)
        return;
    c->reserved = taken;
    lru_cache_set_capacity(c->blocks, c->budget - taken);
}

bool page_cache_has_free_memory(page_cache *c, size_t size)
{
    pthread_mutex_lock(&c->lock);
    const uint64_t taken = c->bytes + c->filter_bytes + sizeof(page) + size;
    const bool fits = taken <= limit_of(c) && (taken + c->charged <= c->extra || !c->blocks ||
                                               !lru_cache_is_full(c->blocks));
    pthread_mutex_unlock(&c->lock);
    return fits;
}

page *page_pin(page_slot *s, bool is_scan)
{
    atomic_fetch_add(&s->pins, 1);
    page *p = atomic_load(&s->page);
    if (!p)
        atomic_fetch_sub(&s->pins, 1);
    else if (!is_scan)
        atomic_store_explicit(&s->used, true, memory_order_relaxed);
    return p;
}

page *page_new(size_t size, bool cached)
{
    page *p = cached ? huge_heap_alloc(sizeof *p + size) : xmalloc(sizeof *p + size);
    *p = (page){.size = size};
    return p;
}

void page_release(page *p)
{
    if (p && p->slot)
        atomic_fetch_sub_explicit(&p->slot->pins, 1, memory_order_release);
    else
        free(p);
}

static void leave_scanned(page_cache *c, page *p)
{
    if (p->is_scanned)
        c->scanned_bytes -= sizeof *p + p->size;
    p->is_scanned = false;
}

static void drop_page(page_cache *c, page *p)
{
    leave_scanned(c, p);
    list_remove(&p->link);
    c->pages--;
    c->dictionary_bytes -= p->is_dictionary ? sizeof *p + p->size : 0;
    c->bytes -= sizeof *p + p->size;
    free(p);
}

static bool test_and_clear_used(page *p)
{
    return atomic_exchange_explicit(&p->slot->used, false, memory_order_relaxed);
}

/* Clears the slot through which readers find a cached page. Returns false, and leaves the page
 * there, if a reader has pinned it. */
static bool try_to_evict(page *p)
{
    page_slot *s = p->slot;
    atomic_store(&s->page, NULL);
    if (atomic_load(&s->pins) == 0)
        return true;
    atomic_store(&s->page, p);
    return false;
}

/* Evicts the oldest pages of scans, until they take at most `keep` bytes or all pages take at most
 * `most`. */
static void evict_scanned(page_cache *c, uint64_t keep, uint64_t most)
{
    for (uint64_t left = c->pages; left > 0 && c->scanned_bytes > keep && c->bytes > most; left--) {
        page *p = container_of(list_pop(&c->scanned), page, link);
        if (atomic_load_explicit(&p->slot->used, memory_order_relaxed)) {
            leave_scanned(c, p);
            list_push(&c->clock, &p->link);
        } else if (try_to_evict(p)) {
            drop_page(c, p);
        } else {
            list_push(&c->scanned, &p->link);
        }
    }
}

/* Evicts pages of one list by the clock algorithm, until all cached pages take at most `most`
 * bytes. Two rounds find every page that is not in use. */
static void evict_by_clock(page_cache *c, list *clock, uint64_t most)
{
    for (uint64_t left = 2 * c->pages; left > 0 && c->bytes > most && !list_empty(clock); left--) {
        page *p = container_of(list_pop(clock), page, link);
        if (!test_and_clear_used(p) && try_to_evict(p))
            drop_page(c, p);
        else
            list_push(clock, &p->link);
    }
}

/* Evicts pages until they are within their limits. Scans may not keep more than their share if a
 * full block cache would have to give up the memory. */
static void evict_pages(page_cache *c)
{
    uint64_t most = minus(limit_of(c), c->filter_bytes), for_scans = limit_of(c) / SCAN_SHARE;
    if (SURPRISE("all index pages are evicted"))
        most = for_scans = 0;
    if (c->blocks && lru_cache_is_full(c->blocks))
        evict_scanned(c, for_scans, minus(c->extra, c->filter_bytes + c->charged));
    evict_scanned(c, for_scans, most);
    const uint64_t without_excess = c->bytes - c->dictionary_bytes + kept_dictionary_bytes(c);
    evict_by_clock(c, &c->dictionaries, most > without_excess ? most : without_excess);
    evict_by_clock(c, &c->clock, most);
    evict_scanned(c, 0, most);
    evict_by_clock(c, &c->dictionaries, most);
}

static resident_filter *filter_at(list *link)
{
    return container_of(link, resident_filter, link);
}

static void drop_filter(page_cache *c, resident_filter *f)
{
    if (f->is_listed)
        list_remove(&f->link);
    f->is_listed = false;
    c->filter_bytes -= f->size;
}

/* Brings filters, pages and blocks within their limits. */
static void evict(page_cache *c)
{
    while (!list_empty(&c->filters) && c->filter_bytes > filter_limit_of(c)) {
        resident_filter *f = filter_at(c->filters.next);
        drop_filter(c, f);
        resident_filter_evict(f);
    }
    evict_pages(c);
    resize_blocks(c);
}

void page_cache_charge(page_cache *c, int64_t bytes)
{
    pthread_mutex_lock(&c->lock);
    c->charged += (uint64_t)bytes;
    evict(c);
    pthread_mutex_unlock(&c->lock);
}

uint64_t page_cache_lend(page_cache *c, int64_t bytes)
{
    pthread_mutex_lock(&c->lock);
    c->lent += (uint64_t)bytes;
    resize_blocks(c);
    const uint64_t most = minus(c->budget / 4 * 3, taken_from_blocks(c));
    pthread_mutex_unlock(&c->lock);
    return most;
}

void page_cache_put(page_cache *c, page_slot *s, page *p, bool is_scan)
{
    pthread_mutex_lock(&c->lock);
    if (!atomic_load(&s->page)) {
        p->slot = s;
        p->is_scanned = is_scan;
        atomic_fetch_add(&s->pins, 1);
        atomic_store(&s->page, p);
        list_push(is_scan            ? &c->scanned
                  : p->is_dictionary ? &c->dictionaries
                                     : &c->clock,
                  &p->link);
        c->pages++;
        c->dictionary_bytes += p->is_dictionary ? sizeof *p + p->size : 0;
        c->scanned_bytes += is_scan ? sizeof *p + p->size : 0;
        c->bytes += sizeof *p + p->size;
        evict(c);
    }
    pthread_mutex_unlock(&c->lock);
}

void page_keep(page_slot *s, page *p)
{
    page *none = NULL;
    p->slot = s;
    if (atomic_compare_exchange_strong(&s->page, &none, p))
        atomic_fetch_add(&s->pins, 1);
    else
        p->slot = NULL;
}

/* Always under the lock: an eviction may have cleared the slot and still be reading it. */
void page_cache_forget(page_cache *c, page_slot *s)
{
    pthread_mutex_lock(&c->lock);
    must(atomic_load(&s->pins) == 0);
    page *p = atomic_exchange(&s->page, NULL);
    if (p) {
        drop_page(c, p);
        resize_blocks(c);
    }
    pthread_mutex_unlock(&c->lock);
}

/* ---- filters ---- */

static bool ranks_lower(filter_rank a, filter_rank b)
{
    return a.size_class != b.size_class ? a.size_class > b.size_class
                                        : a.max_timestamp < b.max_timestamp;
}

/* Whether the filter would fit after evicting those of lower rank. A filter never displaces one of
 * its own rank, so two cannot displace each other in turn. */
static bool has_room(page_cache *c, uint64_t filter_bytes, filter_rank rank)
{
    uint64_t needed = c->filter_bytes + resident_filter_size(filter_bytes);
    uint64_t limit = filter_limit_of(c);
    for (list *l = c->filters.next;
         needed > limit && l != &c->filters && ranks_lower(filter_at(l)->rank, rank); l = l->next)
        needed -= filter_at(l)->size;
    return needed <= limit && filter_bytes <= UINT32_MAX;
}

bool page_cache_has_room(page_cache *c, uint64_t filter_bytes, filter_rank rank)
{
    pthread_mutex_lock(&c->lock);
    bool fits = has_room(c, filter_bytes, rank);
    pthread_mutex_unlock(&c->lock);
    return fits;
}

bool page_cache_begin_filter(page_cache *c, resident_filter *f, uint64_t filter_bytes,
                             filter_rank rank)
{
    if (SURPRISE("a filter is not kept in memory"))
        return false;
    pthread_mutex_lock(&c->lock);
    bool begins = !resident_filter_is_on(f) && has_room(c, filter_bytes, rank) &&
                  resident_filter_begin(f, filter_bytes);
    if (begins) {
        f->rank = rank;
        c->filter_bytes += f->size;
        evict(c);
    }
    pthread_mutex_unlock(&c->lock);
    return begins;
}

void page_cache_end_filter(page_cache *c, resident_filter *f)
{
    if (!resident_filter_is_evictable(f))
        return;
    pthread_mutex_lock(&c->lock);
    list *next = c->filters.next;
    while (next != &c->filters && ranks_lower(filter_at(next)->rank, f->rank))
        next = next->next;
    list_push(next, &f->link); /* inserts it before `next` */
    f->is_listed = true;
    evict(c);
    pthread_mutex_unlock(&c->lock);
}

void page_cache_forget_filter(page_cache *c, resident_filter *f)
{
    pthread_mutex_lock(&c->lock);
    if (resident_filter_is_on(f)) {
        drop_filter(c, f);
        resize_blocks(c);
    }
    pthread_mutex_unlock(&c->lock);
    resident_filter_done(f);
}
