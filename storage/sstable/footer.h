/* footer.h: the last bytes of an SSTable, which give its format and the place of its index.
 *
 * Thread: any.
 * Errors: ERR_CORRUPT names the offset, and the caller adds the file; those of the source.
 * Format: docs/internals/formats.md, "SSTable".
 */
#pragma once
#include "base/buf.h"
#include "runtime/env.h"

/* Reads n bytes at an offset of the file. May suspend. */
typedef int (*chunk_source)(void *arg, uint64_t offset, void *p, size_t n, err_info *err);
typedef struct byte_source {
    chunk_source read;
    void *arg;
} byte_source;

/* sstable.h describes the formats. Those from 2 on are called paged, after their index. */
enum { SSTABLE_FORMAT_1 = 1, SSTABLE_FORMAT_2, SSTABLE_FORMAT_3, SSTABLE_FORMAT_4 };
enum { SSTABLE_FORMAT_NEWEST = SSTABLE_FORMAT_4 };
enum { FOOTER_BYTES = 40 };

typedef struct file_footer {
    uint8_t format, kind; /* kind: compression_kind */
    uint32_t n;           /* chunks or sections */
    uint64_t size;        /* of their content */
    uint64_t index_at, index_bytes;
    uint32_t index_check;
} file_footer;

/* Appends the index and the footer, whose index_bytes and index_check follow from the index. */
void footer_write(const file_footer *f, bytes index, buf *out);
/* Reads and decodes the footer of an SSTable of `size` bytes. ret->format is 0 if the file has no
 * footer: format 1 has one only if its LevelDB table is stored in chunks (chunk_file.h). */
int co_fn footer_read(chunk_source read, void *arg, uint64_t size, file_footer *ret, err_info *err);
/* Reads and checks the index. The caller frees ret->p. */
int co_fn footer_read_index(chunk_source read, void *arg, const file_footer *f, bytes *ret,
                            err_info *err);
/* Returns the error for an index that has the right checksum but is malformed. */
int footer_bad_index(const file_footer *f, err_info *err);
