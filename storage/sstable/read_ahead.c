/* read_ahead.c: see read_ahead.h, and "reads that start early" in sstable.h. */
#include "storage/sstable/read_ahead.h"

#include <sys/param.h>

#include "base/must.h"
#include "runtime/rare_path.h"
#include "storage/sstable/sstable_internal.h"

enum {
    NEAR_BLOCKS = 8,
    FIRST_BLOCKS = 2,            /* read without read-ahead, since a small slice may need no more */
    CACHED_RUN_BYTES = 32 << 10, /* the later blocks of a run evict nothing from the block cache */
    SECTION_BYTES_MAX = 2 << 20, /* the most that a window grows by to include an index page */
    WINDOW_STEP_MAX = 2 * SSTABLE_READ_AHEAD,
    REQUEST_BUFFERS_MAX = 8 << 20,
    SUMMARY_BYTES_MIN = 8 << 10,
};

/* A range of file offsets, or of positions (see read_run). */
typedef struct extent {
    uint64_t from, to;
} extent;

/* Converts file offsets to positions, which ascend in the direction of reading, or back. Multiples
 * of the prefetch size stay aligned. */
static extent orient(const read_ahead *a, extent x)
{
    const uint64_t origin = roundup(a->table->size, WINDOW_STEP_MAX);
    return a->backward ? (extent){origin - x.to, origin - x.from} : x;
}

static uint64_t last_position(const read_ahead *a)
{
    return orient(a, (extent){0, a->table->size}).to;
}

static void prefetch(const sstable *t, extent offsets)
{
    sstable_prefetch_bytes(t, offsets.from, offsets.to - offsets.from);
}

/* Returns the byte range of a block, as positions in the direction of reading. In format 1, `at`
 * may count bytes before compression. */
static extent co_fn locate(const read_ahead *a, const block_place *at)
{
    const table_reader *table = a->content->table;
    if (!a->content->chunks)
        return orient(a, (extent){at->offset, at->offset + at->stored_bytes});
    return orient(a, (extent){table_locate_block(table, at->number),
                              table_locate_block(table, at->number + 1)});
}

/* ---- the end of the slice ---- */

/* Finds the block that would hold a key of the table. Returns false if there is none, or if its
 * index page cannot be read. */
static bool co_fn place_key(const read_ahead *a, page_hold *page, bytes key, block_place *ret)
{
    const table_reader *table = a->content->table;
    err_info ignored; /* the seek that needs the page reports it */
    uint32_t number;
    return table_find_block(table, page, key, &number, &ignored) == 0 &&
           number < table_blocks(table) &&
           table_place_block(table, page, number, ret, &ignored) == 0;
}

/* Sets a->stop, where read-ahead ends, to the end of the block that holds a->end_key. Until that
 * key's index page is in memory, it uses the end of the key's section. */
static void co_fn find_stop(read_ahead *a, page_hold *cursor_page)
{
    a->stop = last_position(a);
    a->knows_stop = true;
    if (!a->end_key.p)
        return;
    page_hold own = {.is_scan = cursor_page->is_scan}, *page = &own;
    if (a->content->paged) {
        section_place s = paged_section_of_key(a->content->paged, a->end_key);
        a->stop = orient(a, (extent){s.offset, s.end}).to;
        page = cursor_page->page && cursor_page->section == s.number ? cursor_page : &own;
        a->knows_stop = page == cursor_page || s.page_is_cached;
    }
    buf room = {0};
    block_place at;
    if (a->knows_stop && place_key(a, page, sstable_table_key(a->table, a->end_key, &room), &at))
        a->stop = locate(a, &at).to;
    page_release(own.page);
    buf_done(&room);
}

/* Estimates the bytes of the file that the expected entries take, from the average entry size. */
static uint64_t expected_bytes(const read_ahead *a)
{
    const sstable *t = a->table;
    if (a->entries >= t->stats.entries)
        return a->entries ? t->size : 0;
    return (uint64_t)((double)t->size * (double)a->entries / (double)t->stats.entries);
}

/* ---- runs ---- */

static void end_run(read_ahead *a)
{
    a->run.stop = a->knows_stop ? a->stop : last_position(a);
    if (a->has_stepped)
        recent_runs_add(a->table, &a->run);
    a->has_stepped = false;
}

static bool continues_run(const read_ahead *a, extent b)
{
    return a->run.blocks && a->run.backward == a->backward && b.to + RUN_GAP_MAX >= a->run.end &&
           b.from <= a->run.end + RUN_GAP_MAX;
}

/* Takes over the read-ahead state of an earlier iterator, if its run of sequential reads leads to
 * this block. What is read again does not count, so a slice that is read repeatedly does not
 * prefetch ever more. Small random slices can be adjacent, so only a long run reads beyond the end
 * of a slice. */
static void inherit_run(read_ahead *a, extent b)
{
    read_run found, *run = &a->run;
    if (!recent_runs_take(a->table, b.from, a->backward, &found))
        return;
    const uint64_t again = found.end > b.from ? found.end - b.from : 0;
    if (found.bytes - again > run->bytes) {
        run->bytes = found.bytes - again;
        run->blocks = FIRST_BLOCKS;
    }
    run->passes_stops =
        run->bytes >= RUN_LONG_BYTES && (found.passes_stops || b.from >= found.stop);
    /* Only a long, recent run keeps its window; the kernel may have evicted others long ago. */
    if (found.bytes >= SSTABLE_READ_AHEAD && again <= RUN_GAP_MAX)
        run->fetched = MAX(run->fetched, found.fetched);
}

/* Continues the current run of sequential reads if it leads to block b, and otherwise begins a new
 * one. */
static void enter_run(read_ahead *a, extent b, int64_t hop)
{
    if (!continues_run(a, b)) {
        end_run(a);
        a->run = (read_run){.end = b.from, .backward = a->backward};
        a->knows_stop = false; /* a position depends on the direction */
        a->used = a->exact_until = 0;
    }
    const uint64_t gap = b.from > a->run.end ? b.from - a->run.end : 0;
    a->used -= MIN(a->used, gap);
    hop = a->backward ? -hop : hop;
    if (!a->has_stepped && hop > 0 && hop <= NEAR_BLOCKS) {
        a->has_stepped = true;
        inherit_run(a, b);
    }
}

static void add_to_run(read_ahead *a, extent b)
{
    if (b.to <= a->run.end)
        return;
    a->run.end = b.to;
    a->run.bytes += b.to - b.from;
    a->run.blocks += a->run.blocks < FIRST_BLOCKS;
    a->used += b.to - b.from;
}

/* ---- the window ---- */

static uint64_t power_of_two_within(uint64_t n)
{
    return UINT64_C(1) << (63 - __builtin_clzll(n));
}

/* Extends a full-size forward prefetch that ends at `end` to the index page of the last section
 * that it reaches, and returns the new end. The page lies after its blocks, but is needed before
 * them. */
static uint64_t include_page(const read_ahead *a, uint64_t end, uint64_t lead)
{
    if (a->backward || !a->content->paged || lead < SSTABLE_READ_AHEAD)
        return end;
    section_place s = paged_section_at(a->content->paged, end - 1);
    return s.offset > a->run.end && s.end > end && s.end - end <= SECTION_BYTES_MAX ? s.end : end;
}

/* Prefetches the range `needed` and `lead` bytes more, as far as that was not done before. The
 * prefetched range (the window) ends at a multiple of its size, so it advances by whole steps,
 * whichever request moves it. */
static void advance_window(read_ahead *a, extent needed, uint64_t lead)
{
    const uint64_t step = 2 * power_of_two_within(lead);
    const uint64_t stop = a->run.passes_stops ? last_position(a) : a->stop;
    const uint64_t end = MIN(roundup(include_page(a, needed.to + lead, lead), step), stop);
    const uint64_t from = MAX(needed.from, a->run.fetched);
    if (from >= end)
        return;
    prefetch(a->table, orient(a, (extent){from, end}));
    a->run.fetched = end;
}

/* Returns how many bytes to prefetch beyond block b: up to the end of the entries that the caller
 * expects, or twice as many as the sequential reads have gone beyond them. */
static uint64_t lead_of(const read_ahead *a, extent b)
{
    const uint64_t expected = a->entries ? expected_bytes(a) : 0, had = a->used + b.to - b.from;
    const uint64_t unexpected = a->run.bytes - MIN(a->run.bytes, expected);
    const uint64_t by_run = a->run.blocks >= FIRST_BLOCKS ? 2 * unexpected : 0;
    return MIN(MAX(by_run, expected > had ? expected - had : 0), a->buffer_max);
}

/* ---- the buffer ---- */

/* Returns the size of the largest read-ahead buffer that the request can afford. This is a small
 * part of the memory that it may still use, so the buffers of many files shrink and leave enough
 * for the result. A buffer never takes the memory that the budget reserves for one large
 * request. */
static size_t affordable_bytes(const read_ahead *a)
{
    const memory_account *m = a->account;
    if (!m)
        return a->buffer_max;
    const size_t cap = m->cap, others = m->held - a->capacity;
    const size_t limit = cap ? cap : MIN(m->budget->request_max / 8, REQUEST_BUFFERS_MAX);
    size_t n = MIN(limit > others ? (limit - others) / 8 : 0, a->buffer_max);
    while (n && !account_fits(m, 4 * n))
        n /= 2;
    return n;
}

static void resize_buffer(read_ahead *a, size_t n)
{
    a->buffered = 0;
    if (n == a->capacity)
        return;
    free(a->buffer);
    a->buffer = n ? xmalloc(n) : NULL;
    account_resize(a->account, &a->capacity, n);
}

static bool is_buffered(const read_ahead *a, uint64_t offset, size_t n)
{
    return offset >= a->buffer_offset && offset + n <= a->buffer_offset + a->buffered;
}

/* Returns the byte range that one system call should read for this block: either about two blocks
 * or more, or only the block. */
static extent plan_read(const read_ahead *a, extent b)
{
    if (a->run.blocks < FIRST_BLOCKS || b.from < a->exact_until ||
        SURPRISE("an iterator gets no buffer"))
        return b;
    const uint64_t to = MIN(b.from + MIN(a->used, affordable_bytes(a)), a->stop);
    return to > b.to + (b.to - b.from) / 8 * 7 ? (extent){b.from, to} : b;
}

/* Reads these positions into the buffer. After an error their blocks are read singly, because the
 * error may lie in bytes that no read needs. */
static void co_fn fill_buffer(read_ahead *a, extent wide)
{
    const extent x = orient(a, wide);
    err_info ignored;
    resize_buffer(a, x.to - x.from);
    a->buffer_offset = x.from;
    if (sstable_read_bytes(a->table, x.from, a->buffer, a->capacity, &ignored) == 0)
        a->buffered = a->capacity;
    else
        a->exact_until = wide.to;
}

static int co_fn read_buffered(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    read_ahead *a = arg;
    if (!is_buffered(a, offset, n))
        return sstable_read_file(a->table, offset, p, n, err);
    memcpy(p, a->buffer + (offset - a->buffer_offset), n);
    return 0;
}

/* ---- blocks ---- */

/* Reads ahead from block b, if that is worthwhile: prefetches the bytes after it, and refills the
 * iterator's buffer. */
static void co_fn read_beyond(read_ahead *a, page_hold *page, extent b)
{
    const extent x = orient(a, b);
    const uint64_t lead = lead_of(a, b);
    if (!lead || is_buffered(a, x.from, x.to - x.from))
        return;
    if (!a->knows_stop)
        find_stop(a, page);
    const extent wide = plan_read(a, b);
    if (b.to < a->stop || a->run.passes_stops)
        advance_window(a, wide, lead);
    if (wide.to > b.to)
        fill_buffer(a, wide);
    else
        resize_buffer(a, 0);
}

/* Whether to put the block into the block cache. A long sequential read uses only the cache's free
 * part. */
static bool keeps_block(const read_ahead *a, bool cursor_keeps)
{
    const lru_cache *cache = a->table->cache;
    if (!cursor_keeps || a->keeps_blocks || a->run.bytes <= CACHED_RUN_BYTES)
        return cursor_keeps;
    return cache && !lru_cache_is_full(cache);
}

int co_fn read_ahead_block(table_cursor *c, const block_place *at, int64_t hop, block **ret,
                           err_info *err)
{
    read_ahead *a = c->ahead;
    const extent b = locate(a, at);
    enter_run(a, b, hop);
    read_beyond(a, &c->page, b);
    const byte_source buffer = {read_buffered, a};
    const block_read q = {at, keeps_block(a, c->keep), a->buffered ? &buffer : NULL};
    add_to_run(a, b);
    return table_read_block(c->table, &q, ret, err);
}

void read_ahead_end(read_ahead *a)
{
    end_run(a);
    resize_buffer(a, 0);
}

/* ---- reads that start early ---- */

/* Prefetches the end of the file, with the index summary, unless the index is in memory. The
 * summary's size is known only from the footer, so this guesses a size that covers most
 * summaries. */
void sstable_start_summary(const sstable *t)
{
    const uint64_t n = MIN(t->size, SUMMARY_BYTES_MIN + t->size / 8192);
    if (!atomic_load_explicit(&t->index, memory_order_relaxed))
        prefetch(t, (extent){t->size - n, t->size});
}

static void start_page(const sstable *t, section_place s)
{
    if (!s.page_is_cached)
        prefetch(t, (extent){s.page_offset, s.end});
}

void co_fn sstable_start_page(sstable *t, bytes key)
{
    sstable_index *x;
    if (sstable_get_index(t, &x, NULL) < 0 || !x->content.paged || !table_blocks(x->content.table))
        return;
    const section_place s = paged_section_of_key(x->content.paged, key);
    start_page(t, s);
    if (s.filter_offset != s.page_offset || s.page_is_cached)
        prefetch(t, (extent){s.filter_offset, s.filter_end});
}

/* Prefetches the block and the expected bytes after it, unless the block cache has the block. */
static void co_fn prefetch_from_block(read_ahead *a, page_hold *page, const block_place *at)
{
    block *cached_block = table_cached_block(a->content->table, at->number);
    block_unref(cached_block);
    if (cached_block)
        return;
    extent b = locate(a, at);
    const uint64_t lead = lead_of(a, b);
    if (lead) {
        find_stop(a, page);
        b.to = MAX(b.to, MIN(b.to + lead, a->stop));
    }
    prefetch(a->table, orient(a, b));
}

void co_fn sstable_start_blocks(sstable *t, bytes key, bool backward, const sstable_slice *slice)
{
    sstable_index *x;
    if (sstable_get_index(t, &x, NULL) < 0)
        return;
    read_ahead a = {t, &x->content, .buffer_max = SSTABLE_READ_AHEAD, .backward = backward};
    a.end_key = slice ? slice->end : BYTES_NULL;
    a.entries = slice ? slice->entries : 0;
    page_hold page = {.is_scan = slice && slice->is_scan};
    buf room = {0};
    block_place at;
    if (place_key(&a, &page, sstable_table_key(t, key, &room), &at))
        prefetch_from_block(&a, &page, &at);
    page_release(page.page);
    buf_done(&room);
}

static void start_pages_of(const read_ahead *a, const uint32_t *numbers, unsigned n)
{
    uint32_t section = UINT32_MAX;
    for (unsigned i = 0; i < n; i++) {
        section_place s = paged_section_of_block(a->content->paged, numbers[i]);
        if (s.number != section)
            start_page(a->table, s);
        section = s.number;
    }
}

/* Prefetches the blocks with these ascending numbers. Nearby blocks share a device read, and blocks
 * that were prefetched already need none. */
void co_fn read_ahead_start_blocks(const read_ahead *a, const uint32_t *numbers, unsigned n)
{
    const table_reader *table = a->content->table;
    page_hold page = {0};
    extent pending = {0};
    block_place at;
    err_info ignored;
    must(!a->backward);
    while (n && numbers[n - 1] >= table_blocks(table))
        n--;
    if (a->content->paged)
        start_pages_of(a, numbers, n);
    for (unsigned i = 0; i < n && table_place_block(table, &page, numbers[i], &at, &ignored) == 0;
         i++) {
        const extent b = locate(a, &at);
        if (b.to <= a->run.fetched || b.to - b.from > SSTABLE_READ_AHEAD)
            continue;
        if (!pending.to || b.from > pending.to + RUN_GAP_MAX) {
            prefetch(a->table, pending);
            pending.from = b.from;
        }
        pending.to = b.to;
    }
    prefetch(a->table, pending);
    page_release(page.page);
}
