/* table_reader.h: which block of an SSTable a key lies in, and the block, in both formats.
 *
 * Format 2 has its index in paged_index.h. Of format 1 it keeps for each block where it lies and a
 * key that is not less than its own, and less than those of the next: about 21 bytes.
 *
 * Owner:   table_reader_free; a block belongs to the cache and to who has got it (block_unref).
 * Thread:  any; immutable.
 * Errors:  ERR_CORRUPT, and those of `read`.
 * Suspend: whatever reads.
 */
#pragma once
#include "base/cache/lru_cache.h"
#include "storage/sstable/chunk_file.h"
#include "storage/sstable/paged_index.h"

typedef struct table_input {
    chunk_source read;
    void *arg;
    const chunk_file *chunks; /* in place of these, or NULL */
    const paged_index *paged; /* of format 2; else NULL */
    uint64_t size;
    bool checked;     /* nothing is read that was not checked: checksums need not be */
    lru_cache *cache; /* of blocks, or NULL */
    uint64_t id;      /* of the file there */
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
/* Both set *ret on an error, too, to a block that cannot be found.
 * The first >= `key` is in this one or begins the next; table_blocks: there is none. */
int co_fn table_find_block(const table_reader *t, page_hold *h, bytes key, uint32_t *ret,
                           err_info *err);
/* The one at this share (0 to 1) of the content. */
int co_fn table_find_share(const table_reader *t, page_hold *h, double share, uint32_t *ret,
                           err_info *err);
/* Before a search in format 1 for a key with this key_head. */
void table_prefetch_find(const table_reader *t, uint64_t head);
/* Where in the file it begins, about; of the number table_blocks, where the last ends. */
uint64_t co_fn table_locate_block(const table_reader *t, uint32_t i);

/* NULL: it is not in the cache, and these two read it. keep: it stays in the cache. */
block *table_cached_block(const table_reader *t, uint32_t i);
int co_fn table_place_block(const table_reader *t, page_hold *h, uint32_t i, block_place *ret,
                            err_info *err);
int co_fn table_read_block(const table_reader *t, const block_place *at, bool keep, block **ret,
                           err_info *err);
