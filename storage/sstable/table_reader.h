/* table_reader.h: reads the tables that table_builder.h writes: which block a key lies in, and the
 * block.
 *
 * Keeps of each block where it lies and a key that is not less than its own, and less than those of
 * the next. Keys of 8 bytes, which tokens nearly always tell apart, take 21 bytes with all.
 *
 * Owner:   table_reader_free; a block belongs to the cache and to who has got it (block_unref).
 * Thread:  any; immutable.
 * Errors:  ERR_CORRUPT, and those of `read`.
 * Suspend: whatever reads.
 */
#pragma once
#include "base/lru_cache.h"
#include "storage/sstable/chunk_file.h"

typedef struct table_input {
    chunk_source read;
    void *arg;
    const chunk_file *chunks; /* in place of these, or NULL */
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
/* The first >= `key` is in this one or begins the next; table_blocks: there is none. */
uint32_t table_find_block(const table_reader *t, bytes key);
/* Before that, of a key with this key_head. */
void table_prefetch_find(const table_reader *t, uint64_t head);
/* Where it begins; of the number table_blocks, where the last ends. */
uint64_t table_block_offset(const table_reader *t, uint32_t i);
/* keep: stays in the cache. */
int co_fn table_get_block(const table_reader *t, uint32_t i, bool keep, block **ret, err_info *err);
