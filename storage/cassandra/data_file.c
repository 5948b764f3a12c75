/* data_file.c: see data_file.h. */
#include "storage/cassandra/data_file.h"

#include <inttypes.h>
#include <libdeflate.h>
#include <lz4.h>
#include <snappy-c.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <zstd.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"

enum {
    CHECKSUM = 4,
    CHUNK_MAX = 32 << 20,
    PLAIN_CHUNK = 64 << 10,
    COMPONENT_MAX = 16 << 20,
    INFO_HEAD_MAX = 4096,
};

static void fail(data_file *d, int code, const char *where, const char *format, va_list ap)
{
    char what[600];
    vsnprintf(what, sizeof what, format, ap);
    if (data_ok(d))
        err_set(&d->error, code, "%s: %s%s", d->source->path, what, where);
}

void data_fail(data_file *d, int code, const char *format, ...)
{
    char where[100];
    if (d->compression == COMPRESSION_NONE)
        snprintf(where, sizeof where, " (at offset %" PRIu64 ")", data_offset(d));
    else
        snprintf(where, sizeof where, " (at offset %" PRIu64 ", uncompressed %" PRIu64 ")",
                 d->stored_at, data_offset(d));
    va_list ap;
    va_start(ap, format);
    fail(d, code, where, format, ap);
    va_end(ap);
}

void data_refuse(data_file *d, int code, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    fail(d, code, "", format, ap);
    va_end(ap);
}

static char *component_path(const data_file *d, const char *name)
{
    const char *path = d->source->path;
    return xprintf("%.*s%s", (int)(strlen(path) - strlen("Data.db")), path, name);
}

bytes data_component(data_file *d, const char *name, arena *a)
{
    char *path autofree = component_path(d, name);
    bytes content = BYTES_NULL;
    if (data_ok(d) && env_exists(d->env, path))
        env_read_file(d->env, path, COMPONENT_MAX, a, &content, &d->error);
    return content;
}

static bool read_at(data_file *d, file *f, void *p, size_t n, uint64_t offset)
{
    err_info why;
    int r = data_ok(d) && n ? file_pread(f, p, n, offset, &why) : 0;
    if (r == ERR_EOF)
        err_set(&d->error, ERR_CORRUPT,
                "%s: the file is truncated: %zu bytes are expected at offset %" PRIu64,
                file_path(f), n, offset);
    else if (r < 0)
        d->error = why;
    return data_ok(d);
}

static uint32_t checksum_more(bool adler, uint32_t sum, bytes b)
{
    return adler ? libdeflate_adler32(sum, b.p, b.n) : hash_crc32(sum, b);
}

static bool checksum_matches(const data_file *d, bytes b, uint32_t expected)
{
    bool adler = d->format == FORMAT_K || (d->format == FORMAT_J && d->compression);
    return checksum_more(adler, adler, b) == expected;
}

/* ---- chunks ---- */

/* Reads the next chunk's stored bytes and checks them. */
static bool read_chunk(data_file *d)
{
    uint64_t i = d->next_chunk++;
    uint8_t entry[16] = {0};
    size_t trailer = d->compression ? CHECKSUM : 0;
    if (d->compression) {
        bool last = i + 1 == d->n_chunks;
        read_at(d, d->chunks, entry, last ? 8 : 16, d->entries_at + 8 * i);
        d->stored_at = get_be64(entry);
        d->stored_end = last ? d->file_bytes : get_be64(entry + 8);
    } else {
        if (d->chunks)
            read_at(d, d->chunks, entry, CHECKSUM, d->entries_at + CHECKSUM * i);
        d->stored_at = MIN(i * d->chunk_bytes, d->file_bytes);
        d->stored_end = MIN(d->stored_at + d->chunk_bytes, d->file_bytes);
    }
    uint64_t n = d->stored_end - d->stored_at;
    if (d->stored_end > d->file_bytes || d->stored_at > d->stored_end || n < trailer)
        data_refuse(d, ERR_CORRUPT,
                    "the file is truncated, or its list of chunks is damaged: it ends at offset "
                    "%" PRIu64 ", but has a chunk at offset %" PRIu64,
                    d->file_bytes, d->stored_at);
    else if (n > 2 * (uint64_t)d->chunk_bytes + 1024)
        data_refuse(d, ERR_CORRUPT, "the chunk at offset %" PRIu64 " is too long", d->stored_at);
    d->stored.n = 0;
    if (!data_ok(d) || !read_at(d, d->data, buf_reserve(&d->stored, n + 1), n, d->stored_at))
        return false;
    d->stored.n = n - trailer;
    uint32_t expected = get_be32(trailer ? d->stored.p + d->stored.n : entry);
    if (d->chunks && !checksum_matches(d, buf_view(&d->stored), expected))
        data_refuse(d, ERR_CORRUPT,
                    "the chunk at offset %" PRIu64 " fails its checksum: the file is damaged or "
                    "truncated",
                    d->stored_at);
    return data_ok(d);
}

static bool decompress(data_file *d, bytes from, uint8_t *to, size_t n)
{
    size_t made = n;
    switch (d->compression) {
    case COMPRESSION_LZ4:
        return from.n > 4 && LZ4_decompress_safe((const char *)from.p + 4, (char *)to,
                                                 (int)from.n - 4, (int)n) == (int)n;
    case COMPRESSION_SNAPPY:
        return snappy_uncompress((const char *)from.p, from.n, (char *)to, &made) == SNAPPY_OK &&
               made == n;
    case COMPRESSION_ZSTD:
        return ZSTD_decompress(to, n, from.p, from.n) == n;
    default:
        d->deflate = d->deflate ? d->deflate : libdeflate_alloc_decompressor();
        must(d->deflate);
        return libdeflate_zlib_decompress(d->deflate, from.p, from.n, to, n, NULL) ==
               LIBDEFLATE_SUCCESS;
    }
}

/* There is more content. */
static void load_chunk(data_file *d)
{
    uint64_t at = d->next_chunk * d->chunk_bytes;
    size_t n = MIN(d->content_bytes - at, d->chunk_bytes);
    if (!read_chunk(d))
        return;
    bool raw = !d->compression || d->stored.n >= d->raw_from;
    uint8_t *content = raw ? d->stored.p : buf_reserve(&d->plain, n);
    if (raw ? d->stored.n < n : !decompress(d, buf_view(&d->stored), content, n)) {
        data_refuse(d, ERR_CORRUPT,
                    "the chunk at offset %" PRIu64 " does not decompress to the length that "
                    "CompressionInfo.db gives",
                    d->stored_at);
        return;
    }
    d->in = reader_of(bytes_of(content, n));
    d->content_end = at + n;
}

bytes data_take_across(data_file *d, uint64_t n)
{
    if (n > d->content_bytes - data_offset(d))
        data_fail(d, ERR_CORRUPT, "the file is truncated or damaged: it ends within a partition");
    else if (n > DATA_VALUE_MAX)
        data_fail(d, ERR_TOO_LARGE, "a value has %" PRIu64 " bytes; at most %d can be loaded", n,
                  DATA_VALUE_MAX);
    for (d->joined.n = 0; data_ok(d) && d->joined.n < n;) {
        if (!rd_left(&d->in))
            load_chunk(d);
        buf_bytes(&d->joined, rd_take(&d->in, MIN(n - d->joined.n, rd_left(&d->in))));
    }
    return data_ok(d) ? buf_view(&d->joined) : BYTES_NULL;
}

void data_seek(data_file *d, uint64_t offset)
{
    if (offset > d->content_bytes)
        data_refuse(d, ERR_INVALID, "cannot resume at %" PRIu64 ", which is past the end", offset);
    if (!data_ok(d))
        return;
    d->next_chunk = offset / d->chunk_bytes;
    d->content_end = d->next_chunk * d->chunk_bytes;
    d->in = reader_of(BYTES_EMPTY);
    data_take(d, offset % d->chunk_bytes);
}

void data_check_all(data_file *d)
{
    while (data_ok(d) && d->next_chunk < d->n_chunks)
        read_chunk(d);
}

bool data_at_end(data_file *d)
{
    if (data_offset(d) < d->content_bytes)
        return false;
    data_check_all(d);
    return true;
}

/* ---- opening ---- */

static void choose_format(data_file *d)
{
    static const char *const versions[] = {[FORMAT_J] = "jb",
                                           [FORMAT_K] = "ka la lb",
                                           [FORMAT_M] = "ma mb mc md me",
                                           [FORMAT_N] = "na nb",
                                           [FORMAT_O] = "oa da"};
    const char *version = d->source->version;
    for (data_format f = FORMAT_J; f <= FORMAT_O; f++) {
        d->format = f;
        if (strlen(version) == 2 && !strchr(version, ' ') && strstr(versions[f], version))
            return;
    }
    data_refuse(d, ERR_NOT_SUPPORTED,
                "unknown SSTable format '%s' (by the name; nothing was read past offset 0). "
                "Formats jb to nb, oa and da are supported; rewrite older files with Cassandra's "
                "nodetool upgradesstables",
                version);
}

/* Opens the component that lists the chunks. Returns its size, or 0 if there is none. */
static uint64_t open_chunks(data_file *d, const char *name)
{
    char *path autofree = component_path(d, name);
    uint64_t size = 0;
    if (data_ok(d) && env_exists(d->env, path) &&
        env_open(d->env, path, FILE_READ, &d->chunks, &d->error) == 0)
        file_size(d->chunks, &size, &d->error);
    return size;
}

static void choose_compressor(data_file *d, bytes class_name)
{
    static const char *const names[] = {[COMPRESSION_SNAPPY] = "SnappyCompressor",
                                        [COMPRESSION_LZ4] = "LZ4Compressor",
                                        [COMPRESSION_DEFLATE] = "DeflateCompressor",
                                        [COMPRESSION_ZSTD] = "ZstdCompressor"};
    const uint8_t *dot = memrchr(class_name.p, '.', class_name.n);
    bytes name = dot ? bytes_from(class_name, (size_t)(dot + 1 - class_name.p)) : class_name;
    for (compression_kind k = COMPRESSION_SNAPPY; k <= COMPRESSION_ZSTD; k++)
        if (bytes_eq_str(name, names[k]))
            d->compression = k;
    if (bytes_eq_str(name, "NoopCompressor")) { /* like any other whose chunks all stayed raw */
        d->compression = COMPRESSION_LZ4;
        d->raw_from = 0;
    }
    if (!d->compression)
        data_refuse(d, ERR_NOT_SUPPORTED,
                    "unknown compressor '%.*s' at offset 0 of CompressionInfo.db", (int)name.n,
                    (const char *)name.p);
}

static void read_compression_info(data_file *d, uint64_t size)
{
    uint8_t head[INFO_HEAD_MAX] = {0};
    reader in = reader_of(bytes_of(head, MIN(size, sizeof head)));
    if (!read_at(d, d->chunks, head, rd_left(&in), 0))
        return;
    bytes class_name = rd_take(&in, rd_be16(&in));
    for (uint64_t texts = 2 * (uint64_t)rd_be32(&in); texts && !in.bad; texts--)
        rd_take(&in, rd_be16(&in));
    d->chunk_bytes = rd_be32(&in);
    d->raw_from = d->format >= FORMAT_N ? rd_be32(&in) : UINT32_MAX;
    d->content_bytes = rd_be64(&in);
    d->n_chunks = rd_be32(&in);
    d->entries_at = (uint64_t)(in.p - head);
    if (in.bad || !d->chunk_bytes || d->chunk_bytes > CHUNK_MAX ||
        size < d->entries_at + 8 * d->n_chunks || d->content_bytes > d->n_chunks * d->chunk_bytes ||
        d->content_bytes / d->chunk_bytes + 2 < d->n_chunks)
        data_refuse(d, ERR_CORRUPT, "%s is damaged or truncated (at offset %" PRIu64 " or before)",
                    file_path(d->chunks), d->entries_at);
    else
        choose_compressor(d, class_name);
}

static void read_crc_head(data_file *d, uint64_t size)
{
    uint8_t head[4];
    if (!read_at(d, d->chunks, head, sizeof head, 0))
        return;
    d->chunk_bytes = get_be32(head);
    d->entries_at = sizeof head;
    d->n_chunks = (size - sizeof head) / CHECKSUM;
    if (!d->chunk_bytes || d->chunk_bytes > CHUNK_MAX ||
        d->file_bytes > d->n_chunks * d->chunk_bytes)
        data_refuse(d, ERR_CORRUPT, "%s is damaged, or truncated at offset %" PRIu64,
                    file_path(d->chunks), size);
}

/* Without CRC.db, the checksum of the whole file has to match before any of it is used. */
static void check_digest(data_file *d, arena *a)
{
    bool adler = d->format == FORMAT_K;
    const char *name = !adler                         ? "Digest.crc32"
                       : d->source->version[0] == 'k' ? "Digest.sha1"
                                                      : "Digest.adler32";
    bytes digest = data_component(d, name, a);
    uint32_t sum = adler;
    while (digest.p && d->next_chunk < d->n_chunks && read_chunk(d))
        sum = checksum_more(adler, sum, buf_view(&d->stored));
    if (digest.p && strtoull(arena_str(a, digest), NULL, 10) != sum)
        data_refuse(d, ERR_CORRUPT,
                    "the file does not match %s: it is damaged or truncated between offset 0 and "
                    "%" PRIu64,
                    name, d->file_bytes);
    d->next_chunk = 0;
}

static void open_uncompressed(data_file *d)
{
    arena a;
    arena_init(&a, 1024);
    bytes listed = data_component(d, "TOC.txt", &a);
    if (listed.p && strstr(arena_str(&a, listed), "CompressionInfo.db"))
        data_refuse(d, ERR_CORRUPT,
                    "CompressionInfo.db is missing; without it nothing can be read from offset 0");
    d->content_bytes = d->file_bytes;
    uint64_t size = open_chunks(d, "CRC.db");
    if (d->chunks) {
        read_crc_head(d, size);
    } else {
        d->chunk_bytes = PLAIN_CHUNK;
        d->n_chunks = (d->file_bytes + PLAIN_CHUNK - 1) / PLAIN_CHUNK;
        check_digest(d, &a);
    }
    arena_done(&a);
}

void data_open(data_file *d, env *e, const cassandra_file *f)
{
    *d = (data_file){.env = e, .source = f, .in = reader_of(BYTES_EMPTY)};
    choose_format(d);
    if (data_ok(d) && env_open(e, f->path, FILE_READ, &d->data, &d->error) == 0)
        file_size(d->data, &d->file_bytes, &d->error);
    uint64_t size = open_chunks(d, "CompressionInfo.db");
    if (d->chunks)
        read_compression_info(d, size);
    else
        open_uncompressed(d);
    if (!d->file_bytes || !d->content_bytes) /* Cassandra keeps no SSTable without a partition */
        data_refuse(d, ERR_CORRUPT, "the file is truncated at offset 0");
}

void data_close(data_file *d)
{
    file_close(d->data);
    file_close(d->chunks);
    buf_done(&d->stored);
    buf_done(&d->plain);
    buf_done(&d->joined);
    libdeflate_free_decompressor(d->deflate);
}
