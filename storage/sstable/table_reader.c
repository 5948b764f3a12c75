/* table_reader.c: see table_reader.h. */
#include "storage/sstable/table_reader.h"

#include <snappy-c.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/cache/huge_heap.h"
#include "base/must.h"
#include "model/key.h"
#include "runtime/rare_path.h"
#include "storage/sstable/block/block_codec.h"
#include "storage/sstable/number_index.h"
#include "storage/sstable/paged_dictionary.h"
#include "storage/sstable/table_format.h"

enum { BLOCK_MAX = 1 << 30, SNAPPY_RATIO_MAX = 64 };

struct table_reader {
    table_input in;
    uint32_t blocks;
    const paged_index *value_index;
    /* The rest is of format 1. */
    number_index index; /* of the separators */
    uint64_t *offsets;  /* of the blocks, and where the last ends */
    uint32_t *tails_at; /* for each separator, and the end of the last */
    buf tails;          /* how many of its first 8 bytes it has (u8), and the rest of it */
};

/* ---- blocks ---- */

static int bad_block(uint64_t offset, const char *why, err_info *err)
{
    return err_set(err, ERR_CORRUPT, "the table's block at offset %llu %s",
                   (unsigned long long)offset, why);
}

static block *block_new(size_t room, bool kept)
{
    block *b = kept ? huge_heap_alloc(sizeof *b + room) : xmalloc(sizeof *b + room);
    b->cached = (cached){.refs = 1, .size = sizeof *b + room};
    return b;
}

/* Finds the end of the entries in n bytes; false: there is none. */
static bool block_settle(block *b, size_t n)
{
    if (n < 4)
        return false;
    b->wholes = get_le32(b->entries + n - 4);
    if (b->wholes == 0 || b->wholes > (n - 4) / 4)
        return false;
    b->end = (uint32_t)(n - 4 - 4 * (size_t)b->wholes);
    return block_whole(b, 0) == 0; /* or a walk backward would not end */
}

/* Takes the one with what was stored. */
static block *block_decompress(block *stored, size_t n, bool kept)
{
    const char *from = (const char *)stored->entries;
    size_t length;
    block *b = NULL;
    if (snappy_uncompressed_length(from, n, &length) == SNAPPY_OK &&
        length / SNAPPY_RATIO_MAX <= n) {
        b = block_new(length, kept);
        if (snappy_uncompress(from, n, (char *)b->entries, &length) != SNAPPY_OK ||
            !block_settle(b, length)) {
            block_unref(b);
            b = NULL;
        }
    }
    block_unref(stored);
    return b;
}

static int co_fn read_input(const table_input *in, chunk_span at, void *p, err_info *err)
{
    return in->chunks
               ? chunk_file_read_from(in->chunks, &(byte_source){in->read, in->arg}, at, p, err)
               : in->read(in->arg, at.offset, p, at.n, err);
}

/* Its stored bytes, its kind and a checksum lie there. kept: it is for the cache. */
static int co_fn read_block(const table_input *in, chunk_span at, bool kept, block **ret,
                            err_info *err)
{
    size_t n = at.n - TABLE_TRAILER;
    block *b = block_new(at.n, kept);
    int r = read_input(in, at, b->entries, err);
    const uint8_t *kind = b->entries + n;
    if (r == 0 && !in->checked && get_le32(kind + 1) != table_check(bytes_of(b->entries, n + 1)))
        r = bad_block(at.offset, "has a wrong checksum", err);
    if (r < 0) {
        block_unref(b);
        return r;
    }
    if (*kind == TABLE_SNAPPY) {
        b = block_decompress(b, n, kept);
    } else if (*kind != TABLE_RAW || !block_settle(b, n)) {
        block_unref(b);
        b = NULL;
    }
    *ret = b;
    return b ? 0 : bad_block(at.offset, "is malformed", err);
}

/* Reads a block's stored bytes, and verifies their checksum. */
static int co_fn read_stored(const table_input *in, const block_place *at, uint8_t *stored,
                             err_info *err)
{
    const size_t n = at->stored_bytes - CHUNK_CHECK;
    int r = in->read(in->arg, at->offset, stored, at->stored_bytes, err);
    return r == 0 && chunk_check(at->offset, bytes_of(stored, n)) != get_be32(stored + n)
               ? bad_block(at->offset, "has a wrong checksum", err)
               : r;
}

/* `stored` has room for the stored bytes, and may be the block's own. */
static int co_fn decode_paged_block(const table_input *in, const block_place *at, uint8_t *stored,
                                    block *b, err_info *err)
{
    int r = read_stored(in, at, stored, err);
    if (r < 0)
        return r;
    const bytes from = bytes_of(stored, at->stored_bytes - CHUNK_CHECK);
    r = stored == b->entries ? 0 : paged_decode_block(in->paged, at, from, b->entries, err);
    return r < 0 || block_settle(b, at->length) ? r : bad_block(at->offset, "is malformed", err);
}

static int co_fn read_paged_block(const table_input *in, const block_place *at, bool kept,
                                  block **ret, err_info *err)
{
    uint8_t room[4 << 10]; /* most compressed blocks need no memory of their own */
    block *b = block_new(at->length + JOIN_PADDING, kept);
    bool compressed = at->stored_bytes < at->length + CHUNK_CHECK;
    const size_t padded = at->stored_bytes + JOIN_PADDING;
    uint8_t *large = compressed && padded > sizeof room ? xmalloc(padded) : NULL;
    int r = decode_paged_block(in, at, !compressed ? b->entries : large ? large : room, b, err);
    free(large);
    if (r < 0)
        block_unref(b);
    else
        *ret = b;
    return r;
}

/* ---- the index of format 1 ---- */

/* Adds a separator and the place of its block, which begins where the one before ended. */
static bool take_separator(table_reader *t, uint32_t i, reader *r, uint64_t *heads)
{
    uint64_t shared = rd_vint(r), own = rd_vint(r), place = rd_vint(r);
    bytes key = rd_take(r, own);
    reader at = reader_of(rd_take(r, place));
    uint64_t offset = rd_vint(&at), n = rd_vint(&at);
    if (r->bad || at.bad || shared > 0 || n > BLOCK_MAX || offset != t->offsets[i])
        return false;
    t->offsets[i + 1] = offset + n + TABLE_TRAILER;
    heads[i] = key_head(key, 0);
    t->tails_at[i] = (uint32_t)t->tails.n;
    buf_u8(&t->tails, key.n < 8 ? (uint8_t)key.n : 8);
    if (key.n > 8)
        buf_put(&t->tails, key.p + 8, key.n - 8);
    return i == 0 || heads[i - 1] <= heads[i];
}

static int take_index(table_reader *t, const block *b, uint64_t offset, err_info *err)
{
    reader r = reader_of(bytes_of(b->entries, b->end));
    uint32_t n = b->end ? b->wholes : 0;
    uint64_t *heads = huge_heap_alloc((n + 1) * sizeof *heads);
    t->offsets = huge_heap_alloc((n + 1) * sizeof *t->offsets);
    t->offsets[0] = 0;
    t->tails_at = xzalloc((n + 1) * sizeof *t->tails_at);
    bool good = true;
    for (uint32_t i = 0; i < n && good; i++)
        good = take_separator(t, i, &r, heads);
    good = good && r.p == r.end && t->offsets[n] <= offset;
    number_index_init(&t->index, heads, good ? n : 0);
    t->tails_at[n] = (uint32_t)t->tails.n;
    return good ? 0 : bad_block(offset, "is not an index", err);
}

static int co_fn read_index(table_reader *t, err_info *err)
{
    const table_input *in = &t->in;
    uint8_t footer[TABLE_FOOTER];
    if (in->size < TABLE_FOOTER)
        return err_set(err, ERR_CORRUPT, "it is too short for a table");
    uint64_t at = in->size - TABLE_FOOTER;
    int r = read_input(in, (chunk_span){at, TABLE_FOOTER}, footer, err);
    if (r < 0)
        return r;
    reader f = reader_of(bytes_of(footer, TABLE_FOOTER - TABLE_MAGIC.n));
    rd_vint(&f); /* LevelDB's own filters: there are none */
    rd_vint(&f);
    uint64_t offset = rd_vint(&f), n = rd_vint(&f);
    if (f.bad || memcmp(footer + TABLE_FOOTER - TABLE_MAGIC.n, TABLE_MAGIC.p, TABLE_MAGIC.n) != 0)
        return err_set(err, ERR_CORRUPT, "the table's footer at offset %llu is malformed",
                       (unsigned long long)at);
    if (offset > at || n > at - offset || at - offset - n < TABLE_TRAILER)
        return err_set(err, ERR_CORRUPT, "the table's index lies outside the file");
    block *b;
    r = read_block(in, (chunk_span){offset, n + TABLE_TRAILER}, false, &b, err);
    if (r < 0)
        return r;
    r = take_index(t, b, offset, err);
    block_unref(b);
    return r;
}

int co_fn table_reader_open(const table_input *in, table_reader **ret, err_info *err)
{
    table_reader *t = xzalloc(sizeof *t);
    t->in = *in;
    int r = in->paged ? 0 : read_index(t, err);
    t->blocks = in->paged ? paged_index_facts(in->paged)->blocks : t->index.n;
    if (in->paged && paged_index_facts(in->paged)->format == SSTABLE_FORMAT_4)
        t->value_index = in->paged;
    *ret = r == 0 ? t : table_reader_free(t);
    return r;
}

table_reader *table_reader_free(table_reader *t)
{
    if (!t)
        return NULL;
    number_index_done(&t->index);
    free(t->offsets);
    free(t->tails_at);
    buf_done(&t->tails);
    free(t);
    return NULL;
}

uint64_t table_reader_bytes(const table_reader *t)
{
    if (t->in.paged)
        return paged_index_facts(t->in.paged)->summary_bytes;
    size_t places = (t->index.n + 1) * (sizeof *t->offsets + sizeof *t->tails_at);
    return number_index_bytes(&t->index) + places + t->tails.n;
}

/* ---- finding ---- */

typedef struct wanted_key {
    const table_reader *table;
    bytes key;
} wanted_key;

/* Is separator i less than the key, whose first 8 bytes it has as far as it goes? */
static bool ends_before(const void *arg, uint32_t i)
{
    const wanted_key *w = arg;
    const table_reader *t = w->table;
    const uint8_t *tail = t->tails.p + t->tails_at[i];
    if (*tail < 8 || w->key.n < 8)
        return *tail < w->key.n;
    bytes rest = bytes_of(tail + 1, t->tails_at[i + 1] - t->tails_at[i] - 1);
    return bytes_cmp(rest, bytes_of(w->key.p + 8, w->key.n - 8)) < 0;
}

int co_fn table_find_block(const table_reader *t, page_hold *h, bytes key, uint32_t *ret,
                           err_info *err)
{
    if (t->in.paged)
        return paged_find_block(t->in.paged, h, key, ret, err);
    *ret = number_index_find(&t->index, key_head(key, 0), ends_before, &(wanted_key){t, key});
    return 0;
}

int co_fn table_find_share(const table_reader *t, page_hold *h, double share, uint32_t *ret,
                           err_info *err)
{
    if (t->in.paged)
        return paged_find_share(t->in.paged, h, share, ret, err);
    uint32_t low = 0, high = t->blocks;
    double offset = share * (double)t->offsets[high];
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *((double)t->offsets[middle] <= offset ? &low : &high) = middle;
    }
    *ret = low;
    return 0;
}

void table_prefetch_find(const table_reader *t, uint64_t head)
{
    number_index_prefetch(&t->index, head);
}

uint32_t table_blocks(const table_reader *t)
{
    return t->blocks;
}

bool table_is_paged(const table_reader *t)
{
    return t->in.paged;
}

const paged_index *table_value_index(const table_reader *t)
{
    return t->value_index;
}

uint64_t co_fn table_locate_block(const table_reader *t, uint32_t i)
{
    if (t->in.paged)
        return paged_locate(t->in.paged, i);
    return t->in.chunks ? chunk_file_locate(t->in.chunks, t->offsets[i]) : t->offsets[i];
}

/* ---- getting a block ---- */

block *table_cached_block(const table_reader *t, uint32_t i)
{
    const table_input *in = &t->in;
    uint64_t id[2] = {in->id, i};
    if (!in->paged)
        __builtin_prefetch(t->offsets + i);
    if (in->chunks)
        chunk_file_prefetch(in->chunks, i);
    bool looks = in->cache && !SURPRISE("the block cache misses");
    cached *found = looks ? lru_cache_get(in->cache, bytes_of(id, sizeof id)) : NULL;
    if (looks && !found)
        lru_cache_missed(in->cache, bytes_of(id, sizeof id));
    return found ? container_of(found, block, cached) : NULL;
}

void table_uncache_blocks(const table_reader *t)
{
    lru_cache *cache = t->in.cache;
    if (!cache || !lru_cache_is_on(cache) || lru_cache_is_full(cache))
        return;
    for (uint64_t id[2] = {t->in.id, 0}; id[1] < t->blocks; id[1]++)
        lru_cache_remove(cache, bytes_of(id, sizeof id));
}

int co_fn table_place_block(const table_reader *t, page_hold *h, uint32_t i, block_place *ret,
                            err_info *err)
{
    if (t->in.paged)
        return paged_place(t->in.paged, h, i, ret, err);
    size_t n = t->offsets[i + 1] - t->offsets[i];
    *ret = (block_place){i, t->offsets[i], n, n, h->is_scan};
    return 0;
}

static int co_fn fetch_block(const table_input *in, const block_place *at, bool keep, block **ret,
                             err_info *err)
{
    block *b;
    int r = in->paged
                ? read_paged_block(in, at, keep, &b, err)
                : read_block(in, (chunk_span){at->offset, at->length, at->number}, keep, &b, err);
    if (r == 0 && b->end == 0) {
        block_unref(b);
        r = bad_block(at->offset, "is empty", err);
    }
    if (r < 0)
        return r;
    if (in->cache && keep) {
        b->id[0] = in->id;
        b->id[1] = at->number;
        b->cached.key = bytes_of(b->id, sizeof b->id);
        if (at->is_scan)
            lru_cache_put_unused(in->cache, &b->cached);
        else
            lru_cache_put(in->cache, &b->cached);
    }
    *ret = b;
    return 0;
}

int co_fn table_read_block(const table_reader *t, const block_read *q, block **ret, err_info *err)
{
    if (!q->from)
        return fetch_block(&t->in, q->at, q->keep, ret, err);
    table_input in = t->in;
    in.read = q->from->read;
    in.arg = q->from->arg;
    return fetch_block(&in, q->at, q->keep, ret, err);
}

int co_fn table_check_block(const table_reader *t, const block_place *at, err_info *err)
{
    if (t->in.paged) {
        autofree uint8_t *stored = xmalloc(at->stored_bytes);
        return read_stored(&t->in, at, stored, err);
    }
    block *b;
    int r = fetch_block(&t->in, at, false, &b, err);
    if (r == 0)
        block_unref(b);
    return r;
}
