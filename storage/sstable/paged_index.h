/* paged_index.h: finds partitions and blocks in an SSTable of format 2 to 4 (paged_format.h).
 *
 * The summary stays in memory, and so do the filters once they are loaded, while the page cache has
 * room for them. Pages and the dictionary are read when they are needed, through that cache.
 *
 * Owner:   paged_index_free, after every page_hold is released.
 * Thread:  any; a page_hold belongs to one.
 * Errors:  ERR_CORRUPT names the offset, and the caller adds the file; those of `read`.
 * Suspend: every function that may need a page.
 */
#pragma once
#include "model/schema/options/table_params.h"
#include "storage/sstable/footer.h"
#include "storage/sstable/page_cache.h"

typedef struct page_source {
    chunk_source read;
    void *arg;
    page_cache *cache; /* NULL: each reader reads its own pages */
} page_source;

/* The page that a reader used last. A zeroed struct holds none. */
typedef struct page_hold {
    page *page;
    uint32_t section;
    bool is_scan; /* its reads evict no cached page or block that other reads use */
} page_hold;

typedef struct block_place {
    uint32_t number;
    uint64_t offset;
    size_t stored_bytes; /* with the checksum */
    size_t length;       /* before compression */
    bool is_scan;        /* copied from the page_hold that found it */
    bool is_value;       /* it is a value block (value_blocks.h) */
} block_place;

/* What a copy of a block needs. The bytes are valid while its page is held. */
typedef struct block_facts {
    block_place place;
    bytes separator;
    size_t filter_bytes;    /* of its section */
    uint64_t content_bytes; /* its share of the section's keys and values */
    bool begins_section, ends_section;
} block_facts;

typedef struct paged_facts {
    unsigned format;
    compression_kind compression;
    uint32_t blocks, dictionary_bytes; /* 0: it has none */
    /* The filters' size in the file; the summary's in memory. */
    uint64_t filter_bytes, summary_bytes;
    bytes statistics, columns;
} paged_facts;

typedef struct paged_index paged_index;
int co_fn paged_index_open(const page_source *from, const file_footer *f, paged_index **ret,
                           err_info *err);
paged_index *paged_index_free(paged_index *x); /* NULL is fine; returns NULL */
const paged_facts *paged_index_facts(const paged_index *x);

/* Copies the filters of the next few sections into memory, if the cache has room for all of the
 * file's filters. Their pages are cached too while memory is free. Returns true if sections remain.
 * Only one caller at a time may load. */
bool co_fn paged_load_filter(paged_index *x, filter_rank rank, unsigned sections);
bool paged_has_resident_filter(const paged_index *x);
/* Whether the file may have the partition, by its bloom filter. This function and the next two also
 * return true if the filter cannot be read. */
bool co_fn paged_may_contain(const paged_index *x, bytes partition_prefix);
bool co_fn paged_may_contain_for_scan(const paged_index *x, bytes partition_prefix);
/* Whether the file may have the partition deletion or the static row with this key, by its bloom
 * filter. */
bool co_fn paged_may_have_prelude(const paged_index *x, bytes key);
void paged_prefetch(const paged_index *x, bytes partition_prefix);
/* Appends the filter of a block's section, or nothing if it cannot be read. */
void co_fn paged_copy_filter(const paged_index *x, uint32_t block, buf *out);

/* The next two never return a value block. On an error they set *ret_block to the first block of
 * the page that failed. */
/* Finds the last block whose separator is not greater than the key. If the file has no blocks, the
 * result is 0, the number of blocks. */
int co_fn paged_find_block(const paged_index *x, page_hold *h, bytes key, uint32_t *ret_block,
                           err_info *err);
/* Finds the block at approximately this fraction (0 to 1) of the keys and values. */
int co_fn paged_find_share(const paged_index *x, page_hold *h, double share, uint32_t *ret_block,
                           err_info *err);

int co_fn paged_place(const paged_index *x, page_hold *h, uint32_t block, block_place *ret,
                      err_info *err);
/* Counts the value blocks that follow a block. */
int co_fn paged_count_values(const paged_index *x, page_hold *h, uint32_t block, uint32_t *ret,
                             err_info *err);
int co_fn paged_describe(const paged_index *x, page_hold *h, uint32_t block, block_facts *ret,
                         err_info *err);
/* Where a section lies in the file: its blocks, and then its page. */
typedef struct section_place {
    uint32_t number;
    uint64_t offset, page_offset, end;
    bool page_is_cached;                /* when this was returned */
    uint64_t filter_offset, filter_end; /* equal if probing the filter needs no read */
} section_place;
/* These three return where a section (the blocks of one index page) lies in the file, given a key,
 * a block or an offset in it. They use only the summary in memory. The file must have blocks. */
section_place paged_section_of_key(const paged_index *x, bytes key);
section_place paged_section_of_block(const paged_index *x, uint32_t block);
section_place paged_section_at(const paged_index *x, uint64_t offset); /* or the last one */
/* Returns the offset of the block, or of its section if the page cannot be read. For a number past
 * the last block, returns the end of the last section. */
uint64_t co_fn paged_locate(const paged_index *x, uint32_t block);
