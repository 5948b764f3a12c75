/* paged_index.c: see paged_index.h. */
#include "storage/sstable/paged_index.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "model/key.h"
#include "storage/sstable/bloom.h"
#include "storage/sstable/compressor.h"
#include "storage/sstable/number_index.h"
#include "storage/sstable/paged_format.h"

enum { SECTION_SUMMARY_MIN = 6 };

typedef struct section {
    page_slot slot;
    filter_span filter; /* it is the first part of the page */
    uint64_t offset, content_offset;
    uint32_t first_block;
    uint32_t page_bytes;   /* it ends where the next section begins */
    uint32_t separator_at; /* in the summary */
} section;

struct paged_index {
    number_index heads; /* of the sections' separators */
    section *sections;  /* and one more for the end */
    bytes summary;
    page_source from;
    paged_facts facts;
    resident_filter filter;
    uint32_t next_to_load; /* the section at which a load goes on; 0: none is under way */
};

static uint32_t blocks_of(const section *s)
{
    return s[1].first_block - s->first_block;
}

static uint64_t page_offset(const section *s)
{
    return s[1].offset - s->page_bytes;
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

/* Also sets where the next one begins. */
static void take_section(paged_index *x, uint32_t i, reader *r)
{
    section *s = &x->sections[i];
    uint64_t blocks = take_u32(r), content_bytes = rd_vint(r), block_bytes = take_u32(r);
    s->filter = (filter_span){(uint32_t)x->facts.filter_bytes, take_u32(r)};
    s->page_bytes = take_u32(r);
    s->separator_at = (uint32_t)(r->p - x->summary.p);
    rd_vbytes(r);
    s[1].first_block = (uint32_t)(s->first_block + blocks);
    s[1].content_offset = s->content_offset + content_bytes;
    s[1].offset = s->offset + block_bytes + s->page_bytes;
    x->facts.filter_bytes += s->filter.n;
    r->bad |= s[1].first_block <= s->first_block || s[1].offset < s->offset ||
              s->page_bytes < s->filter.n + blocks * RECORD_BYTES + CHUNK_CHECK;
}

static bool take_summary(paged_index *x, const file_footer *f)
{
    if (f->n > x->summary.n / SECTION_SUMMARY_MIN || x->summary.n > UINT32_MAX)
        return false;
    reader r = reader_of(x->summary);
    uint64_t *heads = xmalloc(((size_t)f->n + 1) * sizeof *heads);
    x->sections = xzalloc(((size_t)f->n + 1) * sizeof *x->sections);
    for (uint32_t i = 0; i < f->n && !r.bad; i++) {
        take_section(x, i, &r);
        heads[i] = r.bad ? 0 : key_head(section_separator(x, i), 0);
        r.bad |= i > 0 && heads[i] < heads[i - 1];
    }
    x->facts.columns = rd_vbytes(&r);
    x->facts.statistics = rd_vbytes(&r);
    const section *end = &x->sections[f->n];
    bool good = !r.bad && rd_left(&r) == 0 && end->offset == f->index_at;
    number_index_init(&x->heads, heads, good ? f->n : 0);
    x->facts.compression = (compression_kind)f->kind;
    x->facts.blocks = end->first_block;
    x->facts.summary_bytes =
        x->summary.n + number_index_bytes(&x->heads) + f->n * sizeof *x->sections;
    return good;
}

int paged_index_open(const page_source *from, const file_footer *f, paged_index **ret,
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
        for (uint32_t i = 0; i < x->heads.n; i++)
            page_cache_forget(x->from.cache, &x->sections[i].slot);
        page_cache_forget_filter(x->from.cache, &x->filter);
        page_cache_charge(x->from.cache, -(int64_t)x->facts.summary_bytes);
    }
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

static uint32_t section_of_key(const paged_index *x, bytes key)
{
    uint32_t after = number_index_find(&x->heads, key_head(key, 0), section_begins_by,
                                       &(wanted_section){x, key});
    return after ? after - 1 : 0;
}

static uint32_t section_of_block(const paged_index *x, uint32_t block)
{
    uint32_t low = 0, high = x->heads.n;
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *(x->sections[middle].first_block <= block ? &low : &high) = middle;
    }
    return low;
}

/* ---- pages ---- */

static const uint8_t *records_of(const page *p)
{
    return p->bytes + p->filter_bytes;
}

static uint32_t record_field(const uint8_t *records, uint32_t i, unsigned field)
{
    return get_be32(records + (size_t)i * RECORD_BYTES + field);
}

/* For the fields that are ends. */
static uint32_t record_begin(const uint8_t *records, uint32_t i, unsigned field)
{
    return i ? record_field(records, i - 1, field) : 0;
}

/* Do its separators fill the page, and its blocks the section? */
static bool is_well_formed(const section *s, const page *p)
{
    const uint8_t *records = records_of(p);
    uint64_t separators = 0, blocks = 0, n = blocks_of(s);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t separator_end = record_field(records, i, RECORD_SEPARATOR_END);
        uint32_t block_end = record_field(records, i, RECORD_BLOCK_END);
        uint32_t length = record_field(records, i, RECORD_LENGTH);
        uint64_t stored = block_end - blocks - CHUNK_CHECK;
        if (separator_end < separators || stored > length || length > BLOCK_BYTES_MAX)
            return false;
        separators = separator_end;
        blocks = block_end;
    }
    return s->filter.n + n * RECORD_BYTES + separators + CHUNK_CHECK == p->size &&
           s->offset + blocks == page_offset(s);
}

/* Reads and checks a page. Set `cached` if it is meant for the cache. */
static int co_fn read_page(const paged_index *x, const section *s, bool cached, page **ret,
                           err_info *err)
{
    page *p = page_new(s->page_bytes, cached);
    p->filter_bytes = s->filter.n;
    uint64_t at = page_offset(s);
    size_t n = p->size - CHUNK_CHECK;
    int r = x->from.read(x->from.arg, at, p->bytes, p->size, err);
    if (r == 0 && chunk_check(at, bytes_of(p->bytes, n)) != get_be32(p->bytes + n))
        r = err_set(err, ERR_CORRUPT, "the index page at offset %" PRIu64 " has a wrong checksum",
                    at);
    if (r == 0 && !is_well_formed(s, p))
        r = err_set(err, ERR_CORRUPT, "the index page at offset %" PRIu64 " is malformed", at);
    if (r < 0) {
        page_release(p);
        return r;
    }
    *ret = p;
    return 0;
}

/* Frees the page, and returns a copy for the cache that lacks the filter. */
static page *without_filter(page *whole)
{
    page *p = page_new(whole->size - whole->filter_bytes, true);
    memcpy(p->bytes, records_of(whole), p->size);
    page_release(whole);
    return p;
}

/* Reads the page of the hold's section, and caches it. A filter that is resident is not cached a
 * second time, unless the caller needs it in the page. */
static int co_fn fetch_page(const paged_index *x, page_hold *h, bool needs_filter, err_info *err)
{
    section *s = &x->sections[h->section];
    page_cache *c = x->from.cache;
    bool strips = !needs_filter && resident_filter_has_section(&x->filter, s->filter);
    int r = read_page(x, s, c && !strips, &h->page, err);
    if (r < 0 || !c)
        return r;
    if (strips)
        h->page = without_filter(h->page);
    page_cache_put(c, &s->slot, h->page, h->is_scan);
    return 0;
}

static void pin_page(const paged_index *x, page_hold *h, uint32_t i)
{
    if (h->page && h->section == i)
        return;
    if (h->page)
        page_release(h->page);
    h->page = page_pin(&x->sections[i].slot, h->is_scan);
    h->section = i;
}

/* Holds the page of section i, which may lack its filter. */
static int co_fn hold_page(const paged_index *x, page_hold *h, uint32_t i, err_info *err)
{
    pin_page(x, h, i);
    return h->page ? 0 : fetch_page(x, h, false, err);
}

static int co_fn hold_page_with_filter(const paged_index *x, page_hold *h, uint32_t i,
                                       err_info *err)
{
    pin_page(x, h, i);
    if (h->page && h->page->filter_bytes == x->sections[i].filter.n)
        return 0;
    page_release(h->page);
    h->page = NULL;
    return fetch_page(x, h, true, err);
}

/* ---- filters ---- */

/* Stores a section's filter, and caches the rest of its page like that of a scan. A damaged page is
 * skipped. Returns false if the disk fails, which ends the load. */
static bool co_fn load_section(paged_index *x, section *s)
{
    page *p;
    err_info ignored;
    int r = read_page(x, s, false, &p, &ignored);
    if (r < 0)
        return r == ERR_CORRUPT;
    resident_filter_store(&x->filter, s->filter.at, bytes_of(p->bytes, s->filter.n));
    p = without_filter(p);
    page_cache_put(x->from.cache, &s->slot, p, true);
    page_release(p);
    return true;
}

bool paged_load_filter(paged_index *x, filter_rank rank, unsigned pages)
{
    page_cache *c = x->from.cache;
    if (x->next_to_load == 0 &&
        !page_cache_begin_filter(c, &x->filter, x->facts.filter_bytes, rank))
        return false;
    bool has_more = true;
    for (unsigned i = 0; i < pages && has_more; i++)
        has_more = load_section(x, &x->sections[x->next_to_load]) && ++x->next_to_load < x->heads.n;
    if (!has_more) {
        x->next_to_load = 0;
        page_cache_end_filter(c, &x->filter);
    }
    return has_more;
}

bool paged_has_resident_filter(const paged_index *x)
{
    return resident_filter_is_on(&x->filter);
}

/* Probes the filter in the page of section i. */
static bool co_fn probe_page(const paged_index *x, uint32_t i, uint32_t hash, bool is_scan)
{
    page_hold h = {.is_scan = is_scan};
    err_info ignored;
    if (hold_page_with_filter(x, &h, i, &ignored) < 0)
        return true;
    bloom filter = bloom_of(bytes_of(h.page->bytes, x->sections[i].filter.n));
    bool may = bloom_may_have(&filter, hash);
    page_release(h.page);
    return may;
}

static inline bool co_fn probe(const paged_index *x, bytes partition_prefix, bool is_scan)
{
    if (x->facts.filter_bytes == 0)
        return true;
    uint32_t i = section_of_key(x, partition_prefix), hash = bloom_hash(partition_prefix);
    filter_answer answer = resident_filter_probe(&x->filter, x->sections[i].filter, hash);
    return answer == FILTER_NOT_RESIDENT ? probe_page(x, i, hash, is_scan) : answer == FILTER_MAYBE;
}

bool paged_may_contain(const paged_index *x, bytes partition_prefix)
{
    return probe(x, partition_prefix, false);
}

bool paged_may_contain_for_scan(const paged_index *x, bytes partition_prefix)
{
    return probe(x, partition_prefix, true);
}

/* The page is not pinned, so only its address is used. */
void paged_prefetch(const paged_index *x, bytes partition_prefix)
{
    section *s = &x->sections[section_of_key(x, partition_prefix)];
    if (s->filter.n < 2)
        return;
    uint32_t hash = bloom_hash(partition_prefix);
    if (resident_filter_prefetch(&x->filter, s->filter, hash))
        return;
    const page *p = atomic_load_explicit(&s->slot.page, memory_order_relaxed);
    if (!p)
        return;
    bloom_prefetch(&(bloom){p->bytes, (s->filter.n - 1) * 8, UINT32_MAX}, hash);
    __builtin_prefetch(p);
    __builtin_prefetch(p->bytes + s->filter.n - 1);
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

int paged_find_block(const paged_index *x, page_hold *h, bytes key, uint32_t *ret_block,
                     err_info *err)
{
    uint32_t i = section_of_key(x, key);
    const section *s = &x->sections[i];
    *ret_block = s->first_block;
    int r = x->facts.blocks ? hold_page(x, h, i, err) : 0;
    if (r < 0 || x->facts.blocks == 0)
        return r;
    const uint8_t *records = records_of(h->page);
    uint32_t n = blocks_of(s), low = 0, wanted = (uint32_t)(key_head(key, 0) >> 32);
    for (uint32_t left = n; left > 1; left -= left / 2) {
        uint32_t middle = low + left / 2, head = record_field(records, middle, RECORD_HEAD);
        __builtin_prefetch(records + (size_t)(low + left / 4) * RECORD_BYTES);
        __builtin_prefetch(records + (size_t)(middle + left / 4) * RECORD_BYTES);
        bool by = head == wanted ? block_begins_by(records, n, middle, key) : head < wanted;
        low = by ? middle : low;
    }
    *ret_block += low;
    return 0;
}

int paged_find_share(const paged_index *x, page_hold *h, double share, uint32_t *ret_block,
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
    const uint8_t *records = records_of(h->page);
    double length = 0;
    for (uint32_t k = 0; k < blocks_of(s); k++)
        length += record_field(records, k, RECORD_LENGTH);
    double left = length * (at - (double)s->content_offset) /
                  (double)(s[1].content_offset - s->content_offset + 1);
    for (uint32_t k = 0; k + 1 < blocks_of(s) && left >= 0; k++) {
        left -= record_field(records, k, RECORD_LENGTH);
        *ret_block += left >= 0;
    }
    return 0;
}

int paged_place(const paged_index *x, page_hold *h, uint32_t block, block_place *ret, err_info *err)
{
    const section *s = &x->sections[h->section];
    if (block - s->first_block >= blocks_of(s))
        s = &x->sections[section_of_block(x, block)];
    int r = hold_page(x, h, (uint32_t)(s - x->sections), err);
    if (r < 0)
        return r;
    const uint8_t *records = records_of(h->page);
    uint32_t i = block - s->first_block, from = record_begin(records, i, RECORD_BLOCK_END);
    *ret = (block_place){block, s->offset + from, record_field(records, i, RECORD_BLOCK_END) - from,
                         record_field(records, i, RECORD_LENGTH), h->is_scan};
    return 0;
}

int paged_describe(const paged_index *x, page_hold *h, uint32_t block, block_facts *ret,
                   err_info *err)
{
    block_place at;
    int r = hold_page_with_filter(x, h, section_of_block(x, block), err);
    if (r == 0)
        r = paged_place(x, h, block, &at, err);
    if (r < 0)
        return r;
    const section *s = &x->sections[h->section];
    uint32_t i = block - s->first_block, n = blocks_of(s);
    double share = (double)at.stored_bytes / (double)(page_offset(s) - s->offset);
    *ret = (block_facts){.place = at,
                         .separator = block_separator(records_of(h->page), n, i),
                         .filter = bytes_of(h->page->bytes, s->filter.n),
                         .content_bytes =
                             (uint64_t)(share * (double)(s[1].content_offset - s->content_offset)),
                         .begins_section = i == 0,
                         .ends_section = i == n - 1};
    return 0;
}

uint64_t paged_locate(const paged_index *x, uint32_t block)
{
    if (block >= x->facts.blocks)
        return x->sections[x->heads.n].offset;
    page_hold h = {.is_scan = true};
    err_info ignored;
    block_place at = {.offset = x->sections[section_of_block(x, block)].offset};
    paged_place(x, &h, block, &at, &ignored);
    page_release(h.page);
    return at.offset;
}

/* ---- sections ---- */

static section_place place_section(const paged_index *x, uint32_t i)
{
    section *s = &x->sections[i];
    return (section_place){i, s->offset, page_offset(s), s[1].offset,
                           atomic_load_explicit(&s->slot.page, memory_order_relaxed) != NULL};
}

section_place paged_section_of_key(const paged_index *x, bytes key)
{
    return place_section(x, section_of_key(x, key));
}

section_place paged_section_of_block(const paged_index *x, uint32_t block)
{
    return place_section(x, section_of_block(x, block));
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
