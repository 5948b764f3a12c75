/* chunk_writer.c: see chunk_writer.h. */
#include "tests/unit/storage/formats/format1/chunk_writer.h"

enum { CHUNK_MAX = 64 << 20, LENGTH_MAX = 2 * CHUNK_MAX };

void chunk_writer_init(chunk_writer *w, const compression_params *p)
{
    *w = (chunk_writer){.most = p->chunk_bytes < CHUNK_MAX ? 2 * p->chunk_bytes : LENGTH_MAX};
    compressor_init(&w->compressor, p);
}

void chunk_writer_done(chunk_writer *w)
{
    buf_done(&w->raw);
    buf_done(&w->index);
    compressor_done(&w->compressor);
}

void chunk_writer_end_chunk(chunk_writer *w, buf *out)
{
    bytes raw = buf_view(&w->raw);
    if (raw.n == 0)
        return;
    size_t from = out->n;
    compressor_put(&w->compressor, raw, out);
    size_t n = out->n - from;
    buf_be32(out, chunk_check(w->at, bytes_of(out->p + from, n)));
    buf_vint(&w->index, raw.n);
    buf_vint(&w->index, n);
    w->n++;
    w->at += raw.n;
    w->end += n + CHUNK_CHECK;
    w->raw.n = 0;
}

void chunk_writer_put(chunk_writer *w, const void *p, size_t n, buf *out)
{
    size_t most = w->most;
    while (n > 0) {
        size_t part = most - w->raw.n < n ? most - w->raw.n : n;
        buf_put(&w->raw, p, part);
        p = (const uint8_t *)p + part;
        n -= part;
        if (w->raw.n == most)
            chunk_writer_end_chunk(w, out);
    }
}

void chunk_writer_finish(chunk_writer *w, buf *out)
{
    chunk_writer_end_chunk(w, out);
    file_footer f = {SSTABLE_FORMAT_1, (uint8_t)w->compressor.params.kind, w->n, w->at, w->end};
    footer_write(&f, buf_view(&w->index), out);
}
