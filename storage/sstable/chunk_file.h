/* chunk_file.h: the compressed chunks of an SSTable of format 1, which are checked one by one.
 *
 * Lies between table_reader.h and the file of tables with LZ4, Deflate or Zstandard. A chunk ends
 * where a block of the table ends, so that reading a block is reading one chunk, decompressed right
 * into its place; a block of more than twice chunk_bytes (one large value) is several chunks.
 *
 * Owner:  chunk_file_open / chunk_file_free.
 * Thread: any; a chunk_file is immutable.
 * Errors: ERR_CORRUPT tells the offset in the file, the caller adds its name; and those of the
 *         source.
 * Format: docs/internals/formats.md, "SSTable format 1".
 */
#pragma once
#include "storage/sstable/block/compressor.h"
#include "storage/sstable/footer.h"

typedef struct chunk_file chunk_file;
/* *ret is NULL when the file has no chunks; else it reads from there on. size: of the file. */
int co_fn chunk_file_open(chunk_source read, void *arg, uint64_t size, chunk_file **ret,
                          err_info *err);
chunk_file *chunk_file_free(chunk_file *c);    /* NULL is fine; returns NULL */
uint64_t chunk_file_size(const chunk_file *c); /* of the content */
compression_kind chunk_file_kind(const chunk_file *c);
uint64_t chunk_file_index_bytes(const chunk_file *c); /* in memory */
/* Where in the file the chunk with this offset of the content lies. */
uint64_t chunk_file_locate(const chunk_file *c, uint64_t offset);

/* Bytes of the content. */
typedef struct chunk_span {
    uint64_t offset;
    size_t n;
    uint32_t likely; /* the number of the chunk that they begin; a wrong one costs a search */
} chunk_span;
/* What lies inside a chunk costs all of it. */
int co_fn chunk_file_read(const chunk_file *c, chunk_span at, void *p, err_info *err);
/* Reads the span `at` of the uncompressed content into p. Unlike chunk_file_read, it gets the
 * file's stored bytes from `from`. */
int co_fn chunk_file_read_from(const chunk_file *c, const byte_source *from, chunk_span at, void *p,
                               err_info *err);
/* Sends for where that one lies. */
void chunk_file_prefetch(const chunk_file *c, uint32_t likely);
