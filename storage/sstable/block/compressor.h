/* compressor.h: compresses and checks the blocks of SSTables.
 *
 * Owner:  a compressor embeds; compressor_done.
 * Thread: a compressor belongs to one thread; the other functions are pure.
 */
#pragma once
#include "storage/sstable/block/dictionary.h"

typedef struct compressor {
    compression_params params;
    struct libdeflate_compressor *deflate; /* or NULL */
    struct ZSTD_CCtx_s *zstd;              /* or NULL */
    struct lz4_dictionary *lz4;            /* or NULL */
    unsigned in_vain;                      /* consecutive attempts that did not save enough */
    unsigned untried;                      /* blocks still to be stored without an attempt */
    size_t failed_bytes;                   /* of the last block that did not save enough */
} compressor;

/* Deflate and Zstandard are chosen for small files, the others for fast reads. */
static inline bool compression_is_dense(compression_kind kind)
{
    return kind == COMPRESSION_DEFLATE || kind == COMPRESSION_ZSTD;
}

void compressor_init(compressor *c, const compression_params *p);
void compressor_done(compressor *c);
/* Copies the dictionary. Returns false if it is malformed, or the compressor takes none. */
bool compressor_set_dictionary(compressor *c, bytes content);
/* Whether compressing `raw` bytes to `stored` bytes saves as much as the table's options
 * require. */
bool compression_pays(const compression_params *p, size_t raw, size_t stored);
/* Appends the compressed form if it pays, and otherwise the bytes as they are. After failed
 * attempts, some blocks are stored without an attempt, until compressor_forget_failures. */
void compressor_put(compressor *c, bytes raw, buf *out);
void compressor_forget_failures(compressor *c);

typedef struct decompressor {
    compression_kind kind;
    const prepared_dictionary *dictionary; /* or NULL */
} decompressor;
/* Fills exactly `length` bytes, or returns false. */
bool decompress(const decompressor *d, bytes stored, uint8_t *to, size_t length);

enum { CHUNK_CHECK = 4 };
/* Returns the checksum that follows stored bytes. It covers their offset `at`, so that misplaced
 * bytes fail the check too. */
uint32_t chunk_check(uint64_t at, bytes stored);
