/* terms_file.c: see terms_file.h. */
#include "storage/index/terms_file.h"

#include "storage/files/files.h"

enum { LAST_CHUNK = 0xff, ENDING_BYTES = 9, ESTIMATED_ENTRY_BYTES = 8 };

/* ---- encoding ---- */

void terms_key_begin(buf *out, uint32_t segment, unsigned level, bytes term)
{
    out->n = 0;
    buf_be32(out, segment);
    buf_u8(out, (uint8_t)level);
    buf_bytes(out, term);
}

void terms_key_end(buf *out, uint64_t last_posting)
{
    if (last_posting != NO_POSTING)
        buf_be64(out, last_posting);
    buf_u8(out, last_posting == NO_POSTING ? LAST_CHUNK : 0);
}

bytes terms_key_list(bytes key, bool *ret_is_last)
{
    *ret_is_last = key.n && key.p[key.n - 1] == LAST_CHUNK;
    size_t ending = *ret_is_last ? 1 : ENDING_BYTES;
    return key.n < TERMS_HEAD_BYTES + ending ? BYTES_NULL : bytes_of(key.p, key.n - ending);
}

void posting_encode(buf *out, uint64_t previous, uint64_t posting)
{
    uint64_t blocks = (posting >> 32) - (previous >> 32);
    buf_vint(out, blocks);
    buf_vint(out, blocks ? (uint32_t)posting : posting - previous);
}

void terms_directory_begin(buf *out, const attached_source *from)
{
    buf_u8(out, TERMS_FILE_VERSION);
    buf_be64(out, sstable_fingerprint(from->sstable));
    buf_be64(out, from->index->definition);
}

void terms_directory_add(buf *out, const terms_segment *g)
{
    buf_be64(out, g->last_posting);
    buf_u8(out, (uint8_t)g->levels);
    buf_vbytes(out, g->least);
    buf_vbytes(out, g->greatest);
}

void terms_directory_end(buf *out, uint64_t postings)
{
    buf_be64(out, postings);
}

/* ---- opening ---- */

static int decode_directory(terms_file *f, const attached_source *from, bytes value, err_info *err)
{
    buf expected = {0};
    f->directory = xmalloc(value.n + 1);
    put_bytes(f->directory, value);
    reader in = reader_of(bytes_of(f->directory, value.n));
    terms_directory_begin(&expected, from);
    bool matches = bytes_eq(rd_take(&in, expected.n), buf_view(&expected));
    buf_done(&expected);
    if (!matches)
        return err_set(err, ERR_CORRUPT, "%s belongs to another SSTable, index or release",
                       from->path);
    while (!in.bad && rd_left(&in) > sizeof f->postings) {
        terms_segment g = {rd_be64(&in)};
        g.levels = rd_u8(&in);
        g.least = rd_vbytes(&in);
        g.greatest = rd_vbytes(&in);
        in.bad |= g.levels >= TERMS_LEVELS_MAX;
        vec_push(&f->segments, g);
    }
    f->postings = rd_be64(&in);
    return in.bad ? err_set(err, ERR_CORRUPT, "%s has a malformed directory", from->path) : 0;
}

static int co_fn read_directory(terms_file *f, const attached_source *from, err_info *err)
{
    sstable_iter *it = sstable_iter_new(f->table);
    int r = sstable_iter_seek(it, TERMS_DIRECTORY_KEY, false, err);
    if (r == 0)
        r = decode_directory(f, from, sstable_iter_valid(it) ? sstable_iter_value(it) : BYTES_EMPTY,
                             err);
    sstable_iter_free(it);
    return r;
}

static void close_file(attached_file *base)
{
    terms_file *f = (terms_file *)base;
    sstable_unref(f->table);
    vec_done(&f->segments);
    stale_runs_done(&f->stale);
    free(f->directory);
    free(f);
}

static int co_fn open_file(const attached_source *from, attached_file **ret, err_info *err)
{
    terms_file *f = xzalloc(sizeof *f);
    stale_runs_init(&f->stale);
    int r = files_open_derived(from->storage, from->path, &f->table, err);
    if (r == 0)
        r = read_directory(f, from, err);
    if (r < 0) {
        close_file(&f->base);
        return r;
    }
    f->base.size = sstable_size(f->table);
    *ret = &f->base;
    return 0;
}

static int co_fn verify_file(attached_file *base, err_info *err)
{
    sstable_iter *it = NULL;
    int r = sstable_iter_new_sequential(((terms_file *)base)->table, SSTABLE_READ_AHEAD, &it, err);
    if (r == 0)
        r = sstable_iter_seek(it, BYTES_EMPTY, false, err);
    while (r == 0 && sstable_iter_valid(it))
        r = sstable_iter_next(it, err);
    sstable_iter_free(it);
    return r;
}

static uint64_t estimate_size(const attached_source *from)
{
    return sstable_get_stats(from->sstable)->entries * ESTIMATED_ENTRY_BYTES;
}

const attached_kind terms_kind = {.noun = "an index file",
                                  .ending = "-Terms.idx",
                                  .digits = 16,
                                  .is_cheap = true,
                                  .estimate_size = estimate_size,
                                  .build_new = terms_build_new,
                                  .build_step = terms_build_step,
                                  .build_free = terms_build_free,
                                  .open = open_file,
                                  .close = close_file,
                                  .verify = verify_file};
