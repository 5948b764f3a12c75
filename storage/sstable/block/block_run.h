/* block_run.h: consecutive blocks of one section of an SSTable, as they are stored. Streaming
 * copies them from file to file without decompressing them (sstable_writer_copy).
 *
 * A run brings the filter of its whole section. That is also a valid filter for a part of it.
 *
 * Thread: a plain stack of any thread.
 * Errors: those of reading the SSTable (sstable.h).
 * Format: docs/internals/formats.md, "streamed sections".
 */
#pragma once
#include "model/key.h"
#include "storage/sstable/sstable.h"

typedef struct block_run {
    bytes filter;           /* null: the run continues the section of the run before */
    uint64_t content_bytes; /* of its keys and values, about */
    uint64_t offset;        /* of `data` in its file; the checksums depend on it */
    bytes index, data;
} block_run;

typedef struct stored_block {
    bytes separator;
    bytes stored;    /* without the checksum */
    uint32_t length; /* before compression */
    bool is_value;   /* it is a value block (value_blocks.h) */
} stored_block;

/* Sets r->bad if the bytes are malformed. The run points into them. */
block_run block_run_decode(reader *r);
/* Removes the first block from a run whose index is not empty, and verifies its checksum. Returns
 * ERR_CORRUPT if the block is damaged. */
int block_run_take(block_run *run, stored_block *ret, err_info *err);

/* The blocks of a file that lie inside a range, without the first and the last one. Those two must
 * be read as entries, so that the new file knows its first and last key. */
typedef struct inner_blocks {
    uint32_t next, end; /* block numbers; equal when no blocks are left */
    bool began;
    buf first_key, last_key;
} inner_blocks;

/* Finds none in a file of format 1, or if they are too few to be worth their filter. */
int co_fn inner_blocks_find(inner_blocks *b, sstable *t, key_range k, err_info *err);
/* Appends the next run. It ends with its section, or with the block that reaches max_bytes. */
int co_fn inner_blocks_read(inner_blocks *b, sstable *t, size_t max_bytes, buf *out, err_info *err);
void inner_blocks_done(inner_blocks *b);
/* Appends the packed dictionary of a file of format 3 or 4, if it has one. */
int co_fn inner_blocks_read_dictionary(sstable *t, buf *out, err_info *err);
