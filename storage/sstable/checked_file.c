#include "storage/sstable/checked_file.h"

#include <inttypes.h>

#include "base/hash.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/sstable_filter.h"
#include "storage/sstable/sstable_internal.h"

enum { PIECE_BYTES = 64 << 10, PREFETCH_STEP = 512 << 10, PREFETCH_BYTES = 5 * PREFETCH_STEP };
#define NO_PIECE UINT64_MAX

struct checked_file {
    env *env;
    file *file; /* or */
    sstable *table;
    uint64_t size;
    const atomic_bool *stop;
    uint32_t *hashes; /* of each piece; 0: it has not been read */
    uint64_t number;  /* of the piece below */
    uint8_t piece[PIECE_BYTES];
};

/* ---- bytes ---- */

static int co_fn load_piece(checked_file *c, uint64_t number, err_info *err)
{
    uint64_t at = number * PIECE_BYTES;
    size_t n = c->size - at < PIECE_BYTES ? c->size - at : PIECE_BYTES;
    c->number = NO_PIECE;
    if (atomic_load(c->stop))
        return err_set(err, ERR_CANCELLED, "it was stopped");
    env_give_way(c->env, false);
    if (!c->file && at % PREFETCH_STEP == 0)
        sstable_prefetch_bytes(c->table, at, PREFETCH_BYTES);
    int r = c->file ? file_pread(c->file, c->piece, n, at, err)
                    : sstable_read_bytes(c->table, at, c->piece, n, err);
    if (r < 0)
        return r == ERR_EOF ? err_set(err, ERR_CORRUPT, "it ends before offset %" PRIu64, at + n)
                            : r;
    uint32_t hash = hash_crc32c(0, bytes_of(c->piece, n));
    hash += !hash;
    if (c->hashes[number] && c->hashes[number] != hash)
        return err_set(err, ERR_CORRUPT, "the bytes at offset %" PRIu64 " have changed", at);
    c->hashes[number] = hash;
    c->number = number;
    return 0;
}

int co_fn checked_file_read(checked_file *c, uint64_t offset, void *p, size_t n, err_info *err)
{
    if (offset > c->size || n > c->size - offset)
        return err_set(err, ERR_CORRUPT, "offset %" PRIu64 " is beyond its end", offset);
    for (size_t done = 0; done < n;) {
        uint64_t number = (offset + done) / PIECE_BYTES, at = (offset + done) % PIECE_BYTES;
        int r = number == c->number ? 0 : load_piece(c, number, err);
        if (r < 0)
            return r;
        size_t take = PIECE_BYTES - at < n - done ? PIECE_BYTES - at : n - done;
        memcpy((uint8_t *)p + done, c->piece + at, take);
        done += take;
    }
    return 0;
}

static int co_fn read_source(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    return checked_file_read(arg, offset, p, n, err);
}

/* ---- blocks ---- */

static int co_fn open_content(checked_file *c, sstable_content *x, err_info *err)
{
    file_footer f;
    int r = footer_read(read_source, c, c->size, &f, err);
    if (r == 0 && f.format == SSTABLE_FORMAT_1)
        r = chunk_file_open(read_source, c, c->size, &x->chunks, err);
    else if (r == 0 && f.format >= SSTABLE_FORMAT_2)
        r = paged_index_open(&(page_source){read_source, c}, &f, &x->paged, err);
    if (r < 0)
        return r;
    table_input in = {.read = read_source,
                      .arg = c,
                      .size = x->chunks ? chunk_file_size(x->chunks) : c->size,
                      .chunks = x->chunks,
                      .paged = x->paged,
                      .checked = x->chunks};
    return table_reader_open(&in, &x->table, err);
}

static int co_fn check_blocks(checked_file *c, err_info *err)
{
    sstable_content x = {0};
    page_hold held = {0};
    int r = open_content(c, &x, err);
    for (uint32_t i = 0; r == 0 && i < table_blocks(x.table); i++) {
        block_place place;
        r = table_place_block(x.table, &held, i, &place, err);
        if (r == 0)
            r = table_check_block(x.table, &place, err);
    }
    if (r == 0 && x.paged)
        r = paged_check_redundant_parts(x.paged, err);
    page_release(held.page);
    sstable_content_done(&x);
    return r;
}

/* ---- life cycle ---- */

static checked_file *checked_file_new(env *e, file *f, uint64_t size, const atomic_bool *stop)
{
    checked_file *c = xmalloc(sizeof *c);
    c->env = e;
    c->file = f;
    c->size = size;
    c->stop = stop;
    c->hashes = xzalloc((size / PIECE_BYTES + 1) * sizeof *c->hashes);
    c->number = NO_PIECE;
    return c;
}

checked_file *checked_file_free(checked_file *c)
{
    if (c)
        free(c->hashes);
    free(c);
    return NULL;
}

int co_fn checked_file_open(sstable *t, const atomic_bool *stop, checked_file **ret, err_info *err)
{
    checked_file *c = checked_file_new(t->env, NULL, t->size, stop);
    c->table = t;
    int r = check_blocks(c, err);
    if (r < 0)
        checked_file_free(c);
    else
        *ret = c;
    return r;
}

int co_fn sstable_check_file(env *e, file *f, const atomic_bool *stop, err_info *err)
{
    uint64_t size;
    int r = file_size(f, &size, err);
    if (r < 0)
        return r;
    checked_file *c = checked_file_new(e, f, size, stop);
    r = check_blocks(c, err);
    checked_file_free(c);
    return r;
}

bool co_fn sstable_confirm_damage(sstable *t, const atomic_bool *stop)
{
    sstable_iter *it = NULL;
    err_info why;
    int r = sstable_iter_new_sequential(t, SSTABLE_READ_AHEAD, &it, &why);
    if (r == ERR_CORRUPT && !sstable_is_suspect(t)) {
        log_error(t->env->log, "%s", why.text);
        sstable_damage_all(t);
    }
    if (r == 0)
        r = sstable_iter_seek(it, BYTES_EMPTY, false, &why);
    while (r == 0 && sstable_iter_valid(it) && !atomic_load(stop))
        r = sstable_iter_next(it, &why);
    sstable_iter_free(it);
    if (r == 0 && (r = sstable_check_redundant_parts(t, &why)) == ERR_CORRUPT) {
        log_error(t->env->log, "%s", why.text);
        sstable_set_suspect(t, true);
    }
    return r == ERR_CORRUPT;
}
