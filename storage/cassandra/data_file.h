/* data_file.h: the content of a Data.db, checked and decompressed one chunk at a time.
 *
 * Owner:  embeds; data_close also after a failed data_open.
 * Errors: the first one stays in `error`, with the path and the offset. Reads return zeros and null
 *         after it, so parsers check once for each item.
 * Format: docs/internals/formats.md, "Cassandra's SSTables".
 */
#pragma once
#include "model/schema/options/table_params.h"
#include "storage/cassandra/cassandra_files.h"

/* The formats, by what differs for a sequential reader. */
typedef enum data_format {
    FORMAT_J, /* 2.0: cells with composite names */
    FORMAT_K, /* 2.1, 2.2: Statistics.db has parts; CRC.db has Adler-32 */
    FORMAT_M, /* 3.x: rows, and a header; CRC-32 */
    FORMAT_N, /* 4.x: Statistics.db has checksums; chunks may be uncompressed */
    FORMAT_O, /* 5.0: unsigned deletion times */
} data_format;

enum { DATA_VALUE_MAX = 64 << 20 };

typedef struct data_file {
    env *env;
    const cassandra_file *source;
    data_format format;
    compression_kind compression;
    file *data, *chunks; /* chunks: CompressionInfo.db, CRC.db or NULL */
    uint64_t entries_at; /* the offset of the list of chunks in that file */
    uint64_t n_chunks, next_chunk;
    uint32_t chunk_bytes, raw_from; /* stored chunks of raw_from bytes or more are uncompressed */
    uint64_t file_bytes, content_bytes;
    uint64_t stored_at, stored_end; /* the current chunk in the file */
    uint64_t content_end;           /* the end of the current chunk in the content */
    reader in;                      /* the unread part of the current chunk */
    buf stored, plain, joined;
    struct libdeflate_decompressor *deflate;
    err_info error;
} data_file;

void data_open(data_file *d, env *e, const cassandra_file *f);
void data_close(data_file *d);
static inline bool data_ok(const data_file *d)
{
    return d->error.code == 0;
}
/* Both record an error. data_fail adds the current offset, and data_refuse does not. */
void data_fail(data_file *d, int code, const char *format, ...)
    __attribute__((cold, format(printf, 3, 4)));
void data_refuse(data_file *d, int code, const char *format, ...)
    __attribute__((cold, format(printf, 3, 4)));
/* Reads all of another component, such as "Statistics.db". Returns null if it does not exist, or
 * after an error. */
bytes data_component(data_file *d, const char *name, arena *a);

void data_check_all(data_file *d); /* verifies only the checksums */
void data_seek(data_file *d, uint64_t offset);
static inline uint64_t data_offset(const data_file *d)
{
    return d->content_end - rd_left(&d->in);
}
/* Also checks the empty chunks that may follow the content. */
bool data_at_end(data_file *d);

bytes data_take_across(data_file *d, uint64_t n);
/* Valid until the next read. */
static inline bytes data_take(data_file *d, uint64_t n)
{
    return n <= rd_left(&d->in) && data_ok(d) ? rd_take(&d->in, n) : data_take_across(d, n);
}
/* A big-endian number of up to 8 bytes. */
static inline uint64_t data_number(data_file *d, unsigned size)
{
    bytes b = data_take(d, size);
    uint64_t v = 0;
    for (size_t i = 0; i < b.n; i++)
        v = v << 8 | b.p[i];
    return v;
}
/* Cassandra's vint: the first byte has as many leading 1 bits as bytes follow. */
static inline unsigned vint_extra_bytes(uint8_t first)
{
    return (unsigned)__builtin_clz(~((unsigned)first << 24));
}
static inline uint64_t data_vint(data_file *d)
{
    uint8_t first = (uint8_t)data_number(d, 1);
    if (first < 0x80)
        return first;
    unsigned n = vint_extra_bytes(first);
    return (n < 8 ? (uint64_t)(first & 0xff >> n) << 8 * n : 0) | data_number(d, n);
}
