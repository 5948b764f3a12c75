/* paged_filter.c: the bloom filters of an SSTable's sections. See paged_index.h. */
#include "storage/sstable/block/compressor.h"
#include "storage/sstable/bloom.h"
#include "storage/sstable/paged_format.h"
#include "storage/sstable/paged_internal.h"

file_part paged_filter_part(const paged_index *x, const section *s)
{
    if (x->facts.format == SSTABLE_FORMAT_2)
        return (file_part){"index page", s->filter_offset, s->page_bytes, 0, s->filter.n};
    return (file_part){"bloom filter", s->filter_offset, s->filter.n + CHUNK_CHECK, 0, s->filter.n};
}

/* Reads the filter of a section, which must have one. */
static int co_fn read_filter(const paged_index *x, const section *s, bool cached, page **ret,
                             err_info *err)
{
    const file_part part = paged_filter_part(x, s);
    return paged_read_part(x, &part, cached, ret, err);
}

int co_fn paged_check_filters(const paged_index *x, err_info *err)
{
    int r = 0;
    for (const section *s = x->sections; r == 0 && s < x->sections + x->heads.n; s++) {
        page *p = NULL;
        r = s->filter.n && x->facts.format != SSTABLE_FORMAT_2 ? read_filter(x, s, false, &p, err)
                                                               : 0;
        page_release(p);
    }
    return r;
}

/* Returns a section's bloom filter from the page cache, or else from the disk. The caller releases
 * it. Returns NULL if the section has no filter, or it cannot be read. */
static page *co_fn hold_filter(const paged_index *x, section *s, bool is_scan)
{
    page_cache *c = x->from.cache;
    page *p = page_pin(&s->filter_slot, is_scan);
    err_info ignored;
    if (!p && s->filter.n && read_filter(x, s, c, &p, &ignored) == 0 && c)
        page_cache_put(c, &s->filter_slot, p, is_scan);
    return p;
}

void co_fn paged_copy_filter(const paged_index *x, uint32_t block, buf *out)
{
    page *p = hold_filter(x, &x->sections[paged_section_number(x, block)], true);
    if (p)
        buf_put(out, p->bytes, p->size);
    page_release(p);
}

/* ---- loading ---- */

/* Reads a section's page into the cache. The read that needs the page reports any error. */
static void co_fn cache_page(const paged_index *x, const section *s)
{
    page_hold h = {.is_scan = true};
    block_place at;
    paged_place(x, &h, s->first_block, &at, &(err_info){0});
    page_release(h.page);
}

/* Makes a section's filter resident, unless it is damaged. Returns false if the disk fails. */
static bool co_fn load_section(paged_index *x, const section *s)
{
    page *p = NULL;
    err_info ignored;
    int r = s->filter.n ? read_filter(x, s, false, &p, &ignored) : 0;
    if (p)
        resident_filter_store(&x->filter, s->filter.at, bytes_of(p->bytes, p->size));
    page_release(p);
    if (r == 0 && page_cache_has_free_memory(x->from.cache, s->page_bytes))
        cache_page(x, s);
    return r == 0 || r == ERR_CORRUPT;
}

bool co_fn paged_load_filter(paged_index *x, filter_rank rank, unsigned sections)
{
    page_cache *c = x->from.cache;
    if (x->next_to_load == 0 &&
        !page_cache_begin_filter(c, &x->filter, x->facts.filter_bytes, rank))
        return false;
    bool has_more = true;
    for (unsigned i = 0; i < sections && has_more; i++)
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

/* ---- probing ---- */

/* Probes a filter that is not resident, through the page cache. */
static bool co_fn probe_stored(const paged_index *x, section *s, uint32_t hash, bool is_scan)
{
    page *p = hold_filter(x, s, is_scan);
    if (!p)
        return true;
    const bloom filter = bloom_of(bytes_of(p->bytes, p->size));
    const bool may = bloom_may_have(&filter, hash);
    page_release(p);
    return may;
}

static inline bool co_fn probe_section(const paged_index *x, section *s, uint32_t hash,
                                       bool is_scan)
{
    const filter_answer answer = resident_filter_probe(&x->filter, s->filter, hash);
    return answer == FILTER_NOT_RESIDENT ? probe_stored(x, s, hash, is_scan)
                                         : answer == FILTER_MAYBE;
}

static inline bool co_fn probe(const paged_index *x, bytes partition_prefix, bool is_scan)
{
    return x->facts.filter_bytes == 0 ||
           probe_section(x, &x->sections[paged_find_section(x, partition_prefix)],
                         bloom_hash(partition_prefix), is_scan);
}

bool co_fn paged_may_contain(const paged_index *x, bytes partition_prefix)
{
    return probe(x, partition_prefix, false);
}

bool co_fn paged_may_contain_for_scan(const paged_index *x, bytes partition_prefix)
{
    return probe(x, partition_prefix, true);
}

bool co_fn paged_may_have_prelude(const paged_index *x, bytes key)
{
    if (x->facts.filter_bytes == 0 || x->facts.format == SSTABLE_FORMAT_2)
        return true;
    section *s = &x->sections[paged_find_section(x, key)];
    const uint32_t hash = bloom_hash(key);
    return probe_section(x, s, hash, false) &&
           probe_section(x, s, prelude_second_hash(hash), false);
}

/* The page is not pinned, so only its address is used. */
void paged_prefetch(const paged_index *x, bytes partition_prefix)
{
    section *s = &x->sections[paged_find_section(x, partition_prefix)];
    if (s->filter.n < 2)
        return;
    uint32_t hash = bloom_hash(partition_prefix);
    if (resident_filter_prefetch(&x->filter, s->filter, hash))
        return;
    const page *p = atomic_load_explicit(&s->filter_slot.page, memory_order_relaxed);
    if (!p)
        return;
    bloom_prefetch(&(bloom){p->bytes, (s->filter.n - 1) * 8, UINT32_MAX}, hash);
    __builtin_prefetch(p);
    __builtin_prefetch(p->bytes + s->filter.n - 1);
}
