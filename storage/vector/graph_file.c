/* graph_file.c: see graph_file.h. */
#include "storage/vector/graph_file.h"

#include "base/hash.h"

enum { GRAPH_MAGIC = 0x47524150, FOOTER_BYTES_MAX = 64 << 20 };

typedef struct trailer {
    uint32_t footer_bytes, checksum, magic;
} trailer;

/* ---- writing ---- */

void graph_footer_begin(buf *footer, const graph_source *source)
{
    buf_u8(footer, GRAPH_FILE_VERSION);
    buf_be32(footer, source->index.column);
    buf_be32(footer, source->index.dimension);
    buf_u8(footer, (uint8_t)source->index.similarity);
    buf_be64(footer, source->fingerprint);
}

void graph_footer_add(buf *footer, const graph_segment *g)
{
    buf_u8(footer, g->format.has_codes);
    buf_be32(footer, g->vectors);
    buf_be32(footer, g->nodes.n);
    buf_be32(footer, g->keys.n);
    buf_be32(footer, g->width);
    buf_vbytes(footer, g->first_key);
    buf_vbytes(footer, g->last_key);
}

void graph_footer_end(buf *footer)
{
    trailer t = {(uint32_t)footer->n, hash_crc32c(0, buf_view(footer)), GRAPH_MAGIC};
    buf_put(footer, &t, sizeof t);
}

/* ---- reading ---- */

static int corrupt(const file *f, const char *why, err_info *err)
{
    return err_set(err, ERR_CORRUPT, "%s %s", file_path(f), why);
}

static int read_footer(graph_file *g, bytes *ret, err_info *err)
{
    trailer t = {0};
    int r = file_size(g->file, &g->base.size, err);
    if (r == 0 && g->base.size >= sizeof t)
        r = file_pread(g->file, &t, sizeof t, g->base.size - sizeof t, err);
    if (r < 0)
        return r;
    if (t.magic != GRAPH_MAGIC || t.footer_bytes > g->base.size - sizeof t ||
        t.footer_bytes > FOOTER_BYTES_MAX)
        return corrupt(g->file, "has no footer", err);
    g->footer = xmalloc(t.footer_bytes + 1);
    *ret = bytes_of(g->footer, t.footer_bytes);
    r = file_pread(g->file, g->footer, ret->n, g->base.size - sizeof t - ret->n, err);
    if (r == 0 && hash_crc32c(0, *ret) != t.checksum)
        return corrupt(g->file, "has a damaged footer", err);
    return r;
}

/* Of the segment at *offset, which moves behind it. False: it is malformed. */
static bool add_segment(graph_file *g, reader *footer, struct files *lender, uint64_t *offset)
{
    bool has_codes = rd_u8(footer);
    graph_segment x = {.format = node_format_of(&g->source.index, has_codes)};
    x.vectors = rd_be32(footer);
    uint32_t nodes = rd_be32(footer), chunks = rd_be32(footer);
    x.width = rd_be32(footer);
    x.first_key = rd_vbytes(footer);
    x.last_key = rd_vbytes(footer);
    uint64_t keys_offset = *offset + (uint64_t)nodes * x.format.size;
    uint64_t end = keys_offset + (uint64_t)chunks * sizeof(key_chunk);
    if (footer->bad || !x.width || !x.vectors || x.vectors >= nodes || end > g->base.size ||
        (has_codes && x.format.dimension >= CODES_MAX))
        return false;
    records_init(&x.nodes, x.format.size);
    records_attach(&x.nodes, nodes, g->file, *offset, lender);
    records_init(&x.keys, sizeof(key_chunk));
    records_attach(&x.keys, chunks, g->file, keys_offset, lender);
    vec_push(&g->segments, x);
    *offset = end;
    return true;
}

static int decode_footer(graph_file *g, bytes footer, struct files *lender, err_info *err)
{
    buf expected = {0};
    reader in = reader_of(footer);
    graph_footer_begin(&expected, &g->source);
    bool matches = bytes_eq(rd_take(&in, expected.n), buf_view(&expected));
    buf_done(&expected);
    if (!matches)
        return corrupt(g->file, "belongs to another SSTable, index or release", err);
    for (uint64_t offset = 0; rd_left(&in);)
        if (!add_segment(g, &in, lender, &offset))
            return corrupt(g->file, "has a malformed footer", err);
    return 0;
}

int graph_file_open(const storage *s, const char *path, const graph_source *source,
                    graph_file **ret, err_info *err)
{
    graph_file *g = xzalloc(sizeof *g);
    bytes footer = BYTES_NULL;
    g->source = *source;
    int r = env_open(s->env, path, FILE_READ, &g->file, err);
    if (r == 0)
        r = read_footer(g, &footer, err);
    if (r == 0)
        r = decode_footer(g, footer, s->files, err);
    if (r == 0)
        *ret = g;
    else
        graph_file_close(g);
    return r;
}

void graph_file_close(graph_file *g)
{
    for (size_t i = 0; i < g->segments.n; i++) {
        records_done(&g->segments.p[i].nodes);
        records_done(&g->segments.p[i].keys);
    }
    vec_done(&g->segments);
    file_close(g->file);
    free(g->footer);
    free(g);
}

void graph_file_free_pages(graph_file *g)
{
    for (size_t i = 0; i < g->segments.n; i++) {
        records_free_pages(&g->segments.p[i].nodes);
        records_free_pages(&g->segments.p[i].keys);
    }
}

int co_fn graph_file_read_key(walk *w, uint32_t id, buf *ret)
{
    const graph_node *x;
    const void *found;
    key_chunk spare;
    int r = walk_get(w, id, &x);
    if (r < 0)
        return r;
    ret->n = 0;
    for (uint64_t at = x->key_offset, end = at + x->key_size; at < end;) {
        size_t skipped = at % sizeof spare.bytes, n = sizeof spare.bytes - skipped;
        n = n < end - at ? n : end - at;
        r = records_get(&w->segment->keys, at / sizeof spare.bytes, &spare, &found, w->rq->err);
        if (r < 0)
            return r;
        buf_put(ret, ((const key_chunk *)found)->bytes + skipped, n);
        at += n;
    }
    return ret->n ? 0 : corrupt(w->segment->keys.file, "has an empty key", w->rq->err);
}
