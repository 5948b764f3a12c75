/* block_codec.h: the stored form of a block in an SSTable of format 3.
 *
 * A block is compressed as a whole, or split first (block_columns.h). All blocks of a file have the
 * same compressor and dictionary. The writer chooses these by trying them on the file's first
 * blocks, and takes a slower method only if it saves enough.
 *
 * Owner:  an encoder embeds; block_encoder_done.
 * Thread: an encoder belongs to one thread; decoding is pure.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "storage/sstable/block/block_columns.h"
#include "storage/sstable/block/block_density.h"
#include "storage/sstable/block/compressor.h"

/* A callback that long work calls now and then, so that it can pause. fn may be NULL. */
typedef struct pause_hook {
    void (*fn)(void *arg);
    void *arg;
} pause_hook;
static inline void pause_hook_call(pause_hook h)
{
    if (h.fn)
        h.fn(h.arg);
}

typedef struct block_encoder {
    compressor compressor;
    bool splits;
    buf dictionary; /* packed; empty: the file has none */
    block_splitter splitter;
} block_encoder;

/* The encoder begins with the given compressor, without splitting and without a dictionary. */
void block_encoder_init(block_encoder *e, const compression_params *p);
void block_encoder_done(block_encoder *e);
/* Chooses the method for a file that begins with these blocks. Call it before block_encode. */
void block_encoder_choose(block_encoder *e, block_density density, const bytes *blocks, size_t n,
                          pause_hook pause);
/* Uses the compressor and the packed dictionary (or none) of another file, instead of
 * block_encoder_choose. Returns false if they are malformed. */
bool block_encoder_adopt(block_encoder *e, compression_kind kind, bytes dictionary);
/* Appends a block's stored form: the encoded content if that is enough shorter, and otherwise the
 * content itself. */
void block_encode(block_encoder *e, bytes content, buf *out);

/* Decodes a stored form that is shorter than its content, to exactly `length` bytes. Returns false
 * if it is malformed. JOIN_PADDING bytes must be readable past `stored`, and writable past the
 * output. */
bool block_decode(const decompressor *d, bytes stored, uint8_t *to, size_t length);
