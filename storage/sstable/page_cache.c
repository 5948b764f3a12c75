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

struct page_cache {
    pthread_mutex_t lock; /* all of this, and every store to a slot's page */
    list clock;
    uint64_t pages, bytes, min_bytes;
    uint64_t charged;
    lru_cache *blocks;
    uint64_t budget, reserved; /* reserved: what the block cache has given up */
};

page_cache *page_cache_new(uint64_t min_bytes, lru_cache *blocks)
{
    page_cache *c = xzalloc(sizeof *c);
    cache_figures figures = {0};
    if (blocks)
        lru_cache_get_figures(blocks, &figures);
    short_mutex_init(&c->lock);
    list_init(&c->clock);
    c->min_bytes = min_bytes;
    c->blocks = blocks;
    c->budget = figures.capacity;
    return c;
}

page_cache *page_cache_free(page_cache *c)
{
    if (!c)
        return NULL;
    must(c->pages == 0 && c->charged == 0);
    pthread_mutex_destroy(&c->lock);
    free(c);
    return NULL;
}

uint64_t page_cache_bytes(page_cache *c)
{
    pthread_mutex_lock(&c->lock);
    uint64_t bytes = c->bytes;
    pthread_mutex_unlock(&c->lock);
    return bytes;
}

/* Resizing locks every shard, so it waits until the difference is a whole step. */
static void resize_blocks(page_cache *c)
{
    uint64_t taken = c->bytes + c->charged, step = c->budget / STEPS;
    taken = taken < c->budget ? taken : c->budget;
    if (taken <= c->reserved + step && taken + step >= c->reserved)
        return;
    c->reserved = taken;
    lru_cache_set_capacity(c->blocks, c->budget - taken);
}

page *page_pin(page_slot *s)
{
    atomic_fetch_add(&s->pins, 1);
    page *p = atomic_load(&s->page);
    if (p)
        atomic_store_explicit(&s->used, true, memory_order_relaxed);
    else
        atomic_fetch_sub(&s->pins, 1);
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

static void drop_page(page_cache *c, page *p)
{
    list_remove(&p->link);
    c->pages--;
    c->bytes -= sizeof *p + p->size;
    free(p);
}

static bool try_to_evict(page *p)
{
    page_slot *s = p->slot;
    if (atomic_exchange_explicit(&s->used, false, memory_order_relaxed))
        return false;
    atomic_store(&s->page, NULL);
    if (atomic_load(&s->pins) == 0)
        return true;
    atomic_store(&s->page, p);
    return false;
}

/* Two rounds find every page that is not in use. */
static void evict(page_cache *c)
{
    uint64_t share = c->charged < c->budget ? (c->budget - c->charged) / 4 * 3 : 0;
    uint64_t most = share > c->min_bytes ? share : c->min_bytes;
    if (SURPRISE("all index pages are evicted"))
        most = 0;
    for (uint64_t left = 2 * c->pages; left > 0 && c->bytes > most; left--) {
        page *p = container_of(list_pop(&c->clock), page, link);
        if (try_to_evict(p))
            drop_page(c, p);
        else
            list_push(&c->clock, &p->link);
    }
}

void page_cache_charge(page_cache *c, int64_t bytes)
{
    pthread_mutex_lock(&c->lock);
    c->charged += (uint64_t)bytes;
    evict(c);
    resize_blocks(c);
    pthread_mutex_unlock(&c->lock);
}

void page_cache_put(page_cache *c, page_slot *s, page *p)
{
    pthread_mutex_lock(&c->lock);
    if (!atomic_load(&s->page)) {
        p->slot = s;
        atomic_fetch_add(&s->pins, 1);
        atomic_store(&s->page, p);
        list_push(&c->clock, &p->link);
        c->pages++;
        c->bytes += sizeof *p + p->size;
        evict(c);
        resize_blocks(c);
    }
    pthread_mutex_unlock(&c->lock);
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
