/* paged_builder.h: encodes sorted entries as an SSTable of format 2 to 4. See paged_format.h.
 *
 * It holds one block, one page and the summary, which is about 1/20,000 of the file. For format 3
 * it also holds up to 1 MiB of filters, and up to 4 MiB of the first blocks until it has chosen
 * their encoding (block_codec.h).
 *
 * Owner:  embeds; paged_builder_done frees.
 * Thread: one.
 */
#pragma once
#include "storage/sstable/block/block_builder.h"
#include "storage/sstable/block/block_codec.h"
#include "storage/sstable/value_blocks.h"

typedef struct table_layout {
    compression_params compression;
    size_t block_bytes, page_bytes; /* a block or page ends when it reaches this size */
    unsigned filter_bits;           /* for each key of the filter; 0: no filter */
    unsigned format;                /* 2; any other gives 3, or 4 if there are value blocks */
    /* A block also ends at this number of entries plus partitions; 0: it does not. */
    unsigned block_items;
    pause_hook pause;
    size_t held_bytes; /* limits the blocks held to choose the encoding; 0: 4 MiB */
    block_density density;
} table_layout;

/* A block before it is stored. */
typedef struct block_draft {
    buf content; /* empty unless the block is held */
    buf separator;
    vec(uint32_t) hashes;   /* for the filter */
    uint64_t content_bytes; /* of its keys and values */
    bool is_value;          /* it is a value block */
    bool precedes_value;    /* a value block follows, which must be in the same section */
} block_draft;

typedef struct paged_builder {
    table_layout layout;
    block_encoder encoder;
    buf *out;        /* receives the file; the caller may also drain it in layout.pause */
    uint64_t offset; /* where `out` ends in the file */
    bool has_blocks, has_value_blocks;
    buf last; /* the previous key, or the separator of a copied block */
    block_builder block;
    block_draft draft;
    unsigned items;  /* in the block */
    bool is_holding; /* the encoding is not chosen yet, so finished blocks wait in `held` */
    vec(block_draft) held;
    size_t held_bytes;
    struct {
        uint64_t offset, content_bytes;
        vec(uint32_t) hashes;
        buf records, separators;
        bool follows_filters; /* the filters of earlier sections lie just before it */
        bool is_copy;         /* its blocks and `filter` come from another file */
        buf filter;
    } section;
    buf filters; /* from format 3 on: those not written yet, each as vbytes */
    buf summary; /* of the finished sections */
    uint32_t sections;
    uint64_t content_bytes;
} paged_builder;

void paged_builder_init(paged_builder *b, const table_layout *layout, buf *out);
void paged_builder_done(paged_builder *b);
/* Keys must ascend. partition_size is the size of the key's partition prefix if the key begins a
 * partition, and 0 otherwise. */
void paged_builder_add(paged_builder *b, bytes key, size_t partition_size, bytes value);
/* Adds a row with at least one large value: a stub entry, and then a block for each large value.
 * The key and partition_size are as in paged_builder_add. */
void paged_builder_add_split(paged_builder *b, bytes key, size_t partition_size,
                             const split_row *r);
/* Before adding a partition deletion or a static row: puts its key into the filter too. */
void paged_builder_note_prelude(paged_builder *b, bytes key);
/* Chooses the file's compression from its first blocks, which were held back in memory, and writes
 * them. Does nothing if that is done already. */
void paged_builder_write_held(paged_builder *b);

/* Before the first entry: takes the encoding of another file of this format. Returns false if the
 * encoding is malformed (block_encoder_adopt). */
bool paged_builder_adopt(paged_builder *b, compression_kind kind, bytes dictionary);
/* Ends the current section (the blocks of one index page), and begins one for blocks that are
 * copied from another SSTable. `filter` must be the bloom filter of those blocks. */
void paged_builder_begin_copy(paged_builder *b, bytes filter);
/* Appends a block of another SSTable in its stored form. Returns false if the current section would
 * become too large. Separators (the blocks' index keys) must ascend. `length` is as in the block's
 * index record. */
bool paged_builder_copy_block(paged_builder *b, bytes separator, bytes stored, uint32_t length);
/* Call this before adding the next entry. last_key is the last key of the last copied block. */
void paged_builder_end_copy(paged_builder *b, bytes last_key);

void paged_builder_finish(paged_builder *b, bytes statistics, bytes columns);
