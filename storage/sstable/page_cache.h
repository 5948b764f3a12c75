/* page_cache.h: keeps the bloom filters, index pages and dictionaries of SSTables in memory, within
 * one limit.
 *
 * Dictionaries come first, up to three quarters of the limit, because loading one costs as much as
 * five reads. Filters may take seven eighths of the rest. A file's filter is resident as a whole or
 * not at all (resident_filter.h), and is evicted by its rank. Pages take what remains. The filter
 * of one section of a file whose filter is not resident is a page too.
 *
 * A hit takes neither a lock nor a hash: each page has a slot in its file's summary that points to
 * it while it is cached. Readers pin the slot. Eviction is by the clock algorithm and passes over
 * pinned slots. The block cache shrinks by what filters, pages and summaries take, because one page
 * serves a hundred blocks.
 *
 * The pages that a scan reads wait in a queue of their own. They take free memory, or else a
 * sixteenth of the limit, and displace each other. One that another read has used joins the clock.
 *
 * Owner:  page_cache_free, after all slots and filters are forgotten. Each page that a caller gets
 *         is returned with page_release.
 * Thread: any.
 */
#pragma once
#include "base/cache/lru_cache.h"
#include "storage/sstable/resident_filter.h"

typedef struct page_slot page_slot;
typedef struct page {
    list link;
    page_slot *slot;    /* NULL if the page is not cached, and belongs to its one reader */
    size_t size;        /* the length of `bytes` */
    bool is_scanned;    /* it is in the queue of scans */
    bool is_dictionary; /* set before page_cache_put */
    _Alignas(8) uint8_t bytes[];
} page;

/* A zeroed slot is empty. */
struct page_slot {
    _Atomic(page *) page;
    atomic_uint pins;
    atomic_bool used; /* the page was used since the clock hand last passed */
};

typedef struct page_cache page_cache;
/* Creates the cache of bloom filters, index pages and dictionaries. It shares a memory budget with
 * the block cache `blocks`, which may be NULL; that cache's current capacity is the budget. The
 * limit is three quarters of what remains of the budget after page_cache_charge, and min_bytes in
 * any case. */
page_cache *page_cache_new(uint64_t min_bytes, lru_cache *blocks);
/* Raises the cache's memory limit to `bytes`, less what page_cache_charge has taken. The memory
 * that this adds to the shared budget is used first, and never holds blocks. Call it before the
 * cache is used. */
void page_cache_raise_limit(page_cache *c, uint64_t bytes);
page_cache *page_cache_free(page_cache *c); /* NULL is fine; returns NULL */
uint64_t page_cache_bytes(page_cache *c);   /* the memory of the filters and pages */
uint64_t page_cache_limit(page_cache *c);
/* Counts memory that cannot be evicted against the shared budget, or returns it (negative). */
void page_cache_charge(page_cache *c, int64_t bytes);
/* Borrows memory from the block cache's part of the budget, or returns it (negative). Returns the
 * limit on all borrowing: three quarters of the budget, less what filters, pages and charges
 * take. */
uint64_t page_cache_lend(page_cache *c, int64_t bytes);

/* Whether a page of this size would displace neither a page nor a block. */
bool page_cache_has_free_memory(page_cache *c, size_t size);
/* Pins and returns the slot's page. Returns NULL if the page is not cached. */
page *page_pin(page_slot *s, bool is_scan);
/* Allocates a page for the caller to fill. Set `cached` if it is meant for page_cache_put. */
page *page_new(size_t size, bool cached);
/* Caches a new page unless the slot has one by now. The caller still holds the page. */
void page_cache_put(page_cache *c, page_slot *s, page *p, bool is_scan);
/* Stores a page permanently in a slot that belongs to no cache, unless the slot has one by now. The
 * caller still holds the page. The slot's owner frees the page in the end. */
void page_keep(page_slot *s, page *p);
void page_release(page *p); /* NULL is fine */
/* Empties a slot that no reader uses any more. */
void page_cache_forget(page_cache *c, page_slot *s);

/* Whether a filter would fit after evicting the filters of lower rank. */
bool page_cache_has_room(page_cache *c, uint64_t filter_bytes, filter_rank rank);
/* Evicts filters of lower rank as needed, and makes this filter resident for the caller to fill.
 * Returns false if it does not fit. The filter is not evicted before page_cache_end_filter. */
bool page_cache_begin_filter(page_cache *c, resident_filter *f, uint64_t filter_bytes,
                             filter_rank rank);
void page_cache_end_filter(page_cache *c, resident_filter *f);
/* Frees the memory of a filter that no reader uses any more. */
void page_cache_forget_filter(page_cache *c, resident_filter *f);
