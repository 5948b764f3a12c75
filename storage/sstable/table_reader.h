/* table_reader.h: finds and reads the block of an SSTable that holds a key, in all formats.
 *
 * Formats 2 to 4 have their index in paged_index.h. For format 1 the reader keeps about 21 bytes
 * for each block: its offset, and a key that is not less than the block's keys and less than those
 * of the next block.
 *
 * Owner:   table_reader_free; the cache and its readers each hold a reference to a block
 *          (block_unref).
 * Thread:  any; immutable.
 * Errors:  ERR_CORRUPT, and those of `read`.
 * Suspend: every function that reads the file.
 */
#pragma once
#include "base/cache/lru_cache.h"
#include "storage/sstable/chunk_file.h"
#include "storage/sstable/paged_index.h"

typedef struct table_input {
    chunk_source read;
    void *arg;
    const chunk_file *chunks; /* decodes what `read` returns, unless it is NULL */
    const paged_index *paged; /* NULL in format 1 */
    uint64_t size;
    bool checked;     /* the source verifies all that it reads, so block checksums are skipped */
    lru_cache *cache; /* of blocks, or NULL */
    uint64_t id;      /* identifies the file in the cache */
} table_input;

/* Entries as they were written; the offsets of those whose key is whole follow them. */
typedef struct block {
    cached cached;
    uint64_t id[2]; /* the cache's key */
    uint32_t end, wholes;
    uint8_t entries[];
} block;
static inline void block_unref(block *b) /* NULL is fine */
{
    if (b)
        cached_unref(&b->cached);
}
/* Where the i-th entry with a whole key begins. */
static inline uint32_t block_whole(const block *b, uint32_t i)
{
    return get_le32(b->entries + b->end + 4 * (size_t)i);
}

typedef struct table_reader table_reader;
int co_fn table_reader_open(const table_input *in, table_reader **ret, err_info *err);
table_reader *table_reader_free(table_reader *t);   /* NULL is fine; returns NULL */
uint64_t table_reader_bytes(const table_reader *t); /* in memory */
/* Blocks are numbered from 0 on. */
uint32_t table_blocks(const table_reader *t);
bool table_is_paged(const table_reader *t);
/* Returns the file's index if the file has value blocks (value_blocks.h), and otherwise NULL. */
const paged_index *table_value_index(const table_reader *t);
/* On an error, both functions set *ret to a block that cannot be located. table_find_block finds
 * a block such that the first key >= `key` is in it or begins the next one. A result of
 * table_blocks() means that there is no such key. */
int co_fn table_find_block(const table_reader *t, page_hold *h, bytes key, uint32_t *ret,
                           err_info *err);
/* Finds the block at this fraction (0 to 1) of the content. */
int co_fn table_find_share(const table_reader *t, page_hold *h, double share, uint32_t *ret,
                           err_info *err);
/* Prefetches the index entry for a search in format 1. `head` is the key_head of the key. */
void table_prefetch_find(const table_reader *t, uint64_t head);
/* Returns the approximate offset of block i in the file. For i = table_blocks(), returns the end of
 * the last block. */
uint64_t co_fn table_locate_block(const table_reader *t, uint32_t i);

typedef struct block_read {
    const block_place *at;
    bool keep;               /* cache the block; a scan's block is evicted first */
    const byte_source *from; /* supplies the file's bytes; NULL: the table's own input */
} block_read;
/* Returns a reference to block i from the block cache. Returns NULL if it is not cached;
 * table_place_block and table_read_block then read it. */
block *table_cached_block(const table_reader *t, uint32_t i);
/* Frees the cached blocks of a file that is being deleted, so that a large cache does not fill up
 * with them. A full cache evicts them by itself. */
void table_uncache_blocks(const table_reader *t);
int co_fn table_place_block(const table_reader *t, page_hold *h, uint32_t i, block_place *ret,
                            err_info *err);
int co_fn table_read_block(const table_reader *t, const block_read *q, block **ret, err_info *err);
/* Verifies the block's checksum. From format 2 on, that needs no decompression. */
int co_fn table_check_block(const table_reader *t, const block_place *at, err_info *err);
