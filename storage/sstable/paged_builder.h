/* paged_builder.h: encodes sorted entries as an SSTable of format 2. See paged_format.h.
 *
 * It holds one block, one page and the summary, which is about 1/20,000 of the file.
 *
 * Owner:  embeds; paged_builder_done frees.
 * Thread: one.
 */
#pragma once
#include "base/vec.h"
#include "model/row/packed.h"
#include "storage/sstable/compressor.h"

typedef struct table_layout {
    compression_params compression;
    size_t block_bytes, page_bytes; /* a block or page ends when it reaches this size */
    unsigned filter_bits;           /* for each partition; 0: no filter */
} table_layout;

typedef struct paged_builder {
    table_layout layout;
    compressor compressor;
    buf *out;        /* the file is appended to it; the caller takes from it between calls */
    uint64_t offset; /* where `out` ends in the file */
    buf last;        /* the previous key, or the separator of a copied block */
    struct {
        buf entries, wholes; /* wholes: offsets of the entries that depend on no earlier entry */
        unsigned run;        /* entries since the last one in `wholes` */
        size_t run_at, pattern_at;
        row_pattern pattern;
        buf separator;
    } block;
    struct {
        uint64_t offset, content_bytes;
        vec(uint32_t) hashes; /* of the partitions that begin in it */
        buf records, separators;
        bool is_copy; /* its blocks and `filter` come from another file */
        buf filter;
    } section;
    buf summary; /* of the finished sections */
    uint32_t sections;
    uint64_t content_bytes;
} paged_builder;

void paged_builder_init(paged_builder *b, const table_layout *layout, buf *out);
void paged_builder_done(paged_builder *b);
/* Keys must ascend. partition_size is the size of the key's partition prefix if the key begins a
 * partition, and 0 otherwise. */
void paged_builder_add(paged_builder *b, bytes key, size_t partition_size, bytes value);

/* Ends the current section, and begins one of blocks from another file. That file must have the
 * same compression, and the filter must contain the partitions that begin in these blocks. */
void paged_builder_begin_copy(paged_builder *b, bytes filter);
/* Separators must ascend. Returns false if the section would become too large. */
bool paged_builder_copy_block(paged_builder *b, bytes separator, bytes stored, uint32_t length);
/* Call this before adding the next entry. last_key is the last key of the last copied block. */
void paged_builder_end_copy(paged_builder *b, bytes last_key);

void paged_builder_finish(paged_builder *b, bytes statistics, bytes columns);
