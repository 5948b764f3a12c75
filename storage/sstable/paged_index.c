/* paged_index.c: see paged_index.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/prefetch.h"
#include "model/key.h"
#include "storage/sstable/block/compressor.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/paged_internal.h"

enum { SECTION_SUMMARY_MIN = 6, GUESSED_RECORDS = 32 };

static uint32_t blocks_of(const section *s)
{
    return s[1].first_block - s->first_block;
}

/* What one copy of the dictionary takes in the file. */
static uint64_t dictionary_size(const paged_index *x)
{
    return x->dictionary ? (uint64_t)x->facts.dictionary_bytes + CHUNK_CHECK : 0;
}

static uint64_t page_offset(const paged_index *x, const section *s)
{
    return s->offset + s->block_bytes + (s == x->sections ? dictionary_size(x) : 0);
}

static bytes section_separator(const paged_index *x, uint32_t i)
{
    reader r = reader_of(bytes_from(x->summary, x->sections[i].separator_at));
    return rd_vbytes(&r);
}

/* ---- the summary ---- */

static uint32_t take_u32(reader *r)
{
    uint64_t v = rd_vint(r);
    r->bad |= v > UINT32_MAX;
    return (uint32_t)v;
}

/* The position while a summary is parsed. */
typedef struct summary_walk {
    reader in;
    uint64_t offset;   /* in the file */
    uint32_t unplaced; /* the first section whose filter has no offset yet */
} summary_walk;

static void advance(summary_walk *w, uint64_t n)
{
    w->in.bad |= __builtin_add_overflow(w->offset, n, &w->offset);
}

/* Assigns file offsets to the bloom filters of the sections before `end` that have none yet, and
 * advances w->offset past them. */
static void place_filters(paged_index *x, summary_walk *w, uint32_t end)
{
    for (; w->unplaced < end; w->unplaced++) {
        section *s = &x->sections[w->unplaced];
        s->filter_offset = w->offset;
        advance(w, s->filter.n ? (uint64_t)s->filter.n + CHUNK_CHECK : 0);
    }
}

/* Records w->offset as the file offset of one copy of the compression dictionary, and advances past
 * it. Does nothing if the file has no dictionary. */
static void place_dictionary(paged_index *x, summary_walk *w, unsigned copy)
{
    if (!x->dictionary)
        return;
    x->dictionary->offsets[copy] = w->offset;
    advance(w, dictionary_size(x));
}

/* Parses section i's entry of the index summary into x->sections[i]. Also sets the first block of
 * the next section, and the offset of its content. */
static void take_section(paged_index *x, uint32_t i, summary_walk *w)
{
    section *s = &x->sections[i];
    reader *r = &w->in;
    const bool has_filter_in_page = x->facts.format == SSTABLE_FORMAT_2;
    if (!has_filter_in_page && rd_u8(r))
        place_filters(x, w, i);
    uint64_t blocks = take_u32(r), content_bytes = rd_vint(r);
    s->offset = w->offset;
    s->block_bytes = take_u32(r);
    s->filter = (filter_span){(uint32_t)x->facts.filter_bytes, take_u32(r)};
    s->page_bytes = take_u32(r);
    s->filter_offset = page_offset(x, s);
    s->separator_at = (uint32_t)(r->p - x->summary.p);
    rd_vbytes(r);
    s[1].first_block = (uint32_t)(s->first_block + blocks);
    s[1].content_offset = s->content_offset + content_bytes;
    advance(w, s->block_bytes);
    if (i == 0)
        place_dictionary(x, w, 0);
    advance(w, s->page_bytes);
    s[1].offset = w->offset;
    x->facts.filter_bytes += s->filter.n;
    r->bad |= s[1].first_block <= s->first_block || s->filter.n > UINT32_MAX - CHUNK_CHECK ||
              s->page_bytes <
                  (has_filter_in_page ? s->filter.n : 0) + blocks * RECORD_BYTES + CHUNK_CHECK;
}

static bool take_summary(paged_index *x, const file_footer *f)
{
    if (f->n > x->summary.n / SECTION_SUMMARY_MIN || x->summary.n > UINT32_MAX)
        return false;
    summary_walk w = {reader_of(x->summary)};
    reader *r = &w.in;
    uint64_t *heads = xmalloc(((size_t)f->n + 1) * sizeof *heads);
    x->facts.format = f->format;
    x->sections = xzalloc(((size_t)f->n + 1) * sizeof *x->sections);
    x->facts.dictionary_bytes = f->format == SSTABLE_FORMAT_2 ? 0 : take_u32(r);
    x->dictionary = x->facts.dictionary_bytes ? xzalloc(sizeof *x->dictionary) : NULL;
    for (uint32_t i = 0; i < f->n && !r->bad; i++) {
        take_section(x, i, &w);
        heads[i] = r->bad ? 0 : key_head(section_separator(x, i), 0);
        r->bad |= i > 0 && heads[i] < heads[i - 1];
    }
    if (f->format != SSTABLE_FORMAT_2)
        place_filters(x, &w, f->n);
    place_dictionary(x, &w, 1);
    x->facts.columns = rd_vbytes(r);
    x->facts.statistics = rd_vbytes(r);
    bool good = !r->bad && rd_left(r) == 0 && w.offset == f->index_at;
    number_index_init(&x->heads, heads, good ? f->n : 0);
    x->facts.compression = (compression_kind)f->kind;
    x->facts.blocks = x->sections[f->n].first_block;
    x->facts.summary_bytes =
        x->summary.n + number_index_bytes(&x->heads) + f->n * sizeof *x->sections;
    return good;
}

int co_fn paged_index_open(const page_source *from, const file_footer *f, paged_index **ret,
                           err_info *err)
{
    paged_index *x = xzalloc(sizeof *x);
    int r = footer_read_index(from->read, from->arg, f, &x->summary, err);
    if (r == 0 && !take_summary(x, f))
        r = footer_bad_index(f, err);
    if (r < 0) {
        paged_index_free(x);
        return r;
    }
    x->from = *from;
    if (from->cache)
        page_cache_charge(from->cache, (int64_t)x->facts.summary_bytes);
    *ret = x;
    return 0;
}

paged_index *paged_index_free(paged_index *x)
{
    if (!x)
        return NULL;
    if (x->from.cache) {
        for (uint32_t i = 0; i < x->heads.n; i++) {
            page_cache_forget(x->from.cache, &x->sections[i].slot);
            page_cache_forget(x->from.cache, &x->sections[i].filter_slot);
        }
        if (x->dictionary)
            page_cache_forget(x->from.cache, &x->dictionary->slot);
        page_cache_forget_filter(x->from.cache, &x->filter);
        page_cache_charge(x->from.cache, -(int64_t)x->facts.summary_bytes);
    }
    if (x->dictionary)
        free(x->dictionary->slot.page);
    free(x->dictionary);
    number_index_done(&x->heads);
    free(x->sections);
    free((void *)x->summary.p);
    free(x);
    return NULL;
}

const paged_facts *paged_index_facts(const paged_index *x)
{
    return &x->facts;
}

typedef struct wanted_section {
    const paged_index *index;
    bytes key;
} wanted_section;

static bool section_begins_by(const void *arg, uint32_t i)
{
    const wanted_section *w = arg;
    return bytes_cmp(section_separator(w->index, i), w->key) <= 0;
}

uint32_t paged_find_section(const paged_index *x, bytes key)
{
    uint32_t after = number_index_find(&x->heads, key_head(key, 0), section_begins_by,
                                       &(wanted_section){x, key});
    return after ? after - 1 : 0;
}

uint32_t paged_section_number(const paged_index *x, uint32_t block)
{
    uint32_t low = 0, high = x->heads.n;
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *(x->sections[middle].first_block <= block ? &low : &high) = middle;
    }
    return low;
}

/* ---- pages ---- */

static uint32_t record_field(const uint8_t *records, uint32_t i, unsigned field)
{
    return get_be32(records + (size_t)i * RECORD_BYTES + field);
}

/* For the fields that are ends. */
static uint32_t record_begin(const uint8_t *records, uint32_t i, unsigned field)
{
    return i ? record_field(records, i - 1, field) : 0;
}

static uint32_t record_length(const uint8_t *records, uint32_t i)
{
    return record_field(records, i, RECORD_LENGTH) & ~RECORD_IS_VALUE;
}

static bool record_is_value(const uint8_t *records, uint32_t i)
{
    return record_field(records, i, RECORD_LENGTH) & RECORD_IS_VALUE;
}

/* Returns i, or, if index record i describes a block with a large value, the number of the record
 * of the block with that value's row. No page begins with a value block. */
static uint32_t record_of_row(const uint8_t *records, uint32_t i)
{
    while (record_is_value(records, i))
        i--;
    return i;
}

/* Do its separators fill the page, and its blocks the section? */
static bool is_well_formed(const paged_index *x, const section *s, const page *p)
{
    uint64_t separators = 0, blocks = 0, n = blocks_of(s);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t separator_end = record_field(p->bytes, i, RECORD_SEPARATOR_END);
        uint32_t block_end = record_field(p->bytes, i, RECORD_BLOCK_END);
        uint32_t length = record_length(p->bytes, i);
        uint64_t stored = block_end - blocks - CHUNK_CHECK;
        if (separator_end < separators || stored > length || length > BLOCK_BYTES_MAX)
            return false;
        if (record_is_value(p->bytes, i) && (i == 0 || x->facts.format < SSTABLE_FORMAT_4))
            return false;
        separators = separator_end;
        blocks = block_end;
    }
    return n * RECORD_BYTES + separators == p->size && blocks == s->block_bytes;
}

int co_fn paged_read_part(const paged_index *x, const file_part *part, bool cached, page **ret,
                          err_info *err)
{
    const size_t n = part->size - CHUNK_CHECK;
    page *p = page_new(part->size, cached && part->n == n);
    int r = x->from.read(x->from.arg, part->offset, p->bytes, part->size, err);
    if (r == 0 && chunk_check(part->offset, bytes_of(p->bytes, n)) != get_be32(p->bytes + n))
        r = err_set(err, ERR_CORRUPT, "the %s at offset %" PRIu64 " has a wrong checksum",
                    part->name, part->offset);
    if (r == 0 && part->n == n) {
        p->size = n;
        *ret = p;
        return 0;
    }
    if (r == 0) {
        *ret = page_new(part->n, cached);
        memcpy((*ret)->bytes, p->bytes + part->from, part->n);
    }
    page_release(p);
    return r;
}

/* Reads the index page of section h->section into h->page, without its bloom filter, and caches
 * it. */
static int co_fn fetch_page(const paged_index *x, page_hold *h, err_info *err)
{
    section *s = &x->sections[h->section];
    const size_t from = x->facts.format == SSTABLE_FORMAT_2 ? s->filter.n : 0;
    const file_part part = {"index page", page_offset(x, s), s->page_bytes, from,
                            s->page_bytes - from - CHUNK_CHECK};
    page *p;
    int r = paged_read_part(x, &part, x->from.cache, &p, err);
    if (r < 0)
        return r;
    if (!is_well_formed(x, s, p)) {
        page_release(p);
        return err_set(err, ERR_CORRUPT, "the index page at offset %" PRIu64 " is malformed",
                       part.offset);
    }
    if (x->from.cache)
        page_cache_put(x->from.cache, &s->slot, p, h->is_scan);
    h->page = p;
    return 0;
}

static int co_fn hold_page(const paged_index *x, page_hold *h, uint32_t i, err_info *err)
{
    if (h->page && h->section == i)
        return 0;
    if (h->page)
        page_release(h->page);
    h->page = page_pin(&x->sections[i].slot, h->is_scan);
    h->section = i;
    return h->page ? 0 : fetch_page(x, h, err);
}

/* ---- blocks ---- */

/* Of the i-th of a page's n blocks. */
static bytes block_separator(const uint8_t *records, uint32_t n, uint32_t i)
{
    uint32_t from = record_begin(records, i, RECORD_SEPARATOR_END);
    return bytes_of(records + (size_t)n * RECORD_BYTES + from,
                    record_field(records, i, RECORD_SEPARATOR_END) - from);
}

static bool block_begins_by(const uint8_t *records, uint32_t n, uint32_t i, bytes key)
{
    return bytes_cmp(block_separator(records, n, i), key) <= 0;
}

typedef struct record_range {
    uint32_t first, n;
} record_range;

/* Returns the range of an index page's records in which to search for a key that begins with
 * `head`. Tokens are spread evenly, so the key's distance from its section's ends predicts its
 * record. This prefetches the records around that one, and returns them if they include the key's
 * block. Else it returns all records. */
static record_range guess_records(const paged_index *x, uint32_t i, const uint8_t *records,
                                  uint64_t head)
{
    const uint32_t n = blocks_of(&x->sections[i]), wanted = (uint32_t)(head >> 32);
    const uint64_t *ends = x->heads.numbers + i;
    if (n <= GUESSED_RECORDS || i + 1 == x->heads.n || head <= ends[0] || head >= ends[1])
        return (record_range){0, n};
    const double middle = (double)(head - ends[0]) / (double)(ends[1] - ends[0]) * n;
    const uint32_t first =
        (uint32_t)MIN(MAX(middle - GUESSED_RECORDS / 2.0, 0), n - GUESSED_RECORDS);
    const uint32_t end = first + GUESSED_RECORDS;
    prefetch_to_read(records + (size_t)first * RECORD_BYTES, (GUESSED_RECORDS + 1) * RECORD_BYTES);
    const bool includes = (first == 0 || record_field(records, first, RECORD_HEAD) < wanted) &&
                          (end == n || record_field(records, end, RECORD_HEAD) > wanted);
    return includes ? (record_range){first, GUESSED_RECORDS} : (record_range){0, n};
}

int co_fn paged_find_block(const paged_index *x, page_hold *h, bytes key, uint32_t *ret_block,
                           err_info *err)
{
    uint32_t i = paged_find_section(x, key);
    const section *s = &x->sections[i];
    *ret_block = s->first_block;
    int r = x->facts.blocks ? hold_page(x, h, i, err) : 0;
    if (r < 0 || x->facts.blocks == 0)
        return r;
    const uint8_t *records = h->page->bytes;
    const record_range among = guess_records(x, i, records, key_head(key, 0));
    uint32_t n = blocks_of(s), low = among.first, wanted = (uint32_t)(key_head(key, 0) >> 32);
    for (uint32_t left = among.n; left > 1; left -= left / 2) {
        uint32_t middle = low + left / 2, head = record_field(records, middle, RECORD_HEAD);
        __builtin_prefetch(records + (size_t)(low + left / 4) * RECORD_BYTES);
        __builtin_prefetch(records + (size_t)(middle + left / 4) * RECORD_BYTES);
        bool by = head == wanted ? block_begins_by(records, n, middle, key) : head < wanted;
        low = by ? middle : low;
    }
    *ret_block += record_of_row(records, low);
    return 0;
}

int co_fn paged_find_share(const paged_index *x, page_hold *h, double share, uint32_t *ret_block,
                           err_info *err)
{
    uint32_t i = 0, n = x->heads.n;
    double at = share * (double)x->sections[n].content_offset;
    for (uint32_t high = n; high - i > 1;) {
        uint32_t middle = i + (high - i) / 2;
        *((double)x->sections[middle].content_offset <= at ? &i : &high) = middle;
    }
    const section *s = &x->sections[i];
    *ret_block = s->first_block;
    int r = n ? hold_page(x, h, i, err) : 0;
    if (r < 0 || n == 0)
        return r;
    const uint8_t *records = h->page->bytes;
    double length = 0;
    for (uint32_t k = 0; k < blocks_of(s); k++)
        length += record_length(records, k);
    double left = length * (at - (double)s->content_offset) /
                  (double)(s[1].content_offset - s->content_offset + 1);
    for (uint32_t k = 0; k + 1 < blocks_of(s) && left >= 0; k++) {
        left -= record_length(records, k);
        *ret_block += left >= 0;
    }
    *ret_block = s->first_block + record_of_row(records, *ret_block - s->first_block);
    return 0;
}

int co_fn paged_place(const paged_index *x, page_hold *h, uint32_t block, block_place *ret,
                      err_info *err)
{
    const section *s = &x->sections[h->section];
    if (block - s->first_block >= blocks_of(s))
        s = &x->sections[paged_section_number(x, block)];
    int r = hold_page(x, h, (uint32_t)(s - x->sections), err);
    if (r < 0)
        return r;
    const uint8_t *records = h->page->bytes;
    uint32_t i = block - s->first_block, from = record_begin(records, i, RECORD_BLOCK_END);
    *ret = (block_place){block,
                         s->offset + from,
                         record_field(records, i, RECORD_BLOCK_END) - from,
                         record_length(records, i),
                         h->is_scan,
                         record_is_value(records, i)};
    return 0;
}

int co_fn paged_count_values(const paged_index *x, page_hold *h, uint32_t block, uint32_t *ret,
                             err_info *err)
{
    block_place at;
    int r = paged_place(x, h, block, &at, err);
    if (r < 0)
        return r;
    const section *s = &x->sections[h->section];
    const uint32_t first = block - s->first_block + 1;
    uint32_t end = first;
    while (end < blocks_of(s) && record_is_value(h->page->bytes, end))
        end++;
    *ret = end - first;
    return 0;
}

int co_fn paged_describe(const paged_index *x, page_hold *h, uint32_t block, block_facts *ret,
                         err_info *err)
{
    block_place at;
    int r = paged_place(x, h, block, &at, err);
    if (r < 0)
        return r;
    const section *s = &x->sections[h->section];
    uint32_t i = block - s->first_block, n = blocks_of(s);
    double share = (double)at.stored_bytes / (double)s->block_bytes;
    *ret = (block_facts){.place = at,
                         .separator = block_separator(h->page->bytes, n, i),
                         .filter_bytes = s->filter.n,
                         .content_bytes =
                             (uint64_t)(share * (double)(s[1].content_offset - s->content_offset)),
                         .begins_section = i == 0,
                         .ends_section = i == n - 1};
    return 0;
}

uint64_t co_fn paged_locate(const paged_index *x, uint32_t block)
{
    if (block >= x->facts.blocks)
        return x->sections[x->heads.n].offset;
    page_hold h = {.is_scan = true};
    err_info ignored;
    block_place at = {.offset = x->sections[paged_section_number(x, block)].offset};
    paged_place(x, &h, block, &at, &ignored);
    page_release(h.page);
    return at.offset;
}

/* ---- sections ---- */

static section_place place_section(const paged_index *x, uint32_t i)
{
    section *s = &x->sections[i];
    const file_part filter = paged_filter_part(x, s);
    const bool needs_filter = s->filter.n && !resident_filter_has_section(&x->filter, s->filter) &&
                              !atomic_load_explicit(&s->filter_slot.page, memory_order_relaxed);
    return (section_place){i,
                           s->offset,
                           page_offset(x, s),
                           page_offset(x, s) + s->page_bytes,
                           atomic_load_explicit(&s->slot.page, memory_order_relaxed) != NULL,
                           filter.offset,
                           filter.offset + (needs_filter ? filter.size : 0)};
}

section_place paged_section_of_key(const paged_index *x, bytes key)
{
    return place_section(x, paged_find_section(x, key));
}

section_place paged_section_of_block(const paged_index *x, uint32_t block)
{
    return place_section(x, paged_section_number(x, block));
}

section_place paged_section_at(const paged_index *x, uint64_t offset)
{
    uint32_t low = 0, high = x->heads.n;
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *(x->sections[middle].offset <= offset ? &low : &high) = middle;
    }
    return place_section(x, low);
}
