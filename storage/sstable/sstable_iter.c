/* sstable_iter.c: walks over an SSTable. See sstable.h. */
#include "base/must.h"
#include "storage/sstable/sstable_internal.h"

/* Reads ahead, for one that reads in order. */
typedef struct sequential {
    sstable *table;
    sstable_content content; /* reads through this buffer */
    uint64_t at;             /* of the buffer in the file */
    size_t n, most;
    uint8_t buffer[]; /* most bytes */
} sequential;

struct sstable_iter {
    sstable *table;
    const sstable_content *content; /* NULL until the first seek */
    sequential *sequential;         /* or NULL */
    memory_account *account;
    table_cursor cursor;
    bool backward, keeps_blocks;
    bytes key; /* null: the cursor does not stand on data */
};

/* Nothing is asked for that lies behind the file's end. */
static int read_ahead(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    sequential *q = arg;
    if (n > q->most)
        return sstable_read_file(q->table, offset, p, n, err);
    if (offset < q->at || offset + n > q->at + q->n) {
        uint64_t left = q->table->size - offset;
        size_t most = left < q->most ? left : q->most;
        q->n = 0;
        int r = sstable_read_file(q->table, offset, q->buffer, most, err);
        if (r < 0)
            return r;
        q->at = offset;
        q->n = most;
    }
    memcpy(p, q->buffer + (offset - q->at), n);
    return 0;
}

/* Once the cache is full, one read in eight leaves its blocks there, drawn evenly and out of step
 * with any pattern of reads. What is read often gets there soon; random reads of far more than fits
 * neither push it out nor pay for turning the cache over. */
static bool fills_cache(const sstable *t)
{
    return (t->cache && !lru_cache_is_full(t->cache)) ||
           sstable_reads(t) * 0x9e3779b97f4a7c15 >> 61 == 0;
}

sstable_iter *sstable_iter_new(sstable *t)
{
    sstable_iter *it = xzalloc(sizeof *it);
    it->table = t;
    return it;
}

sstable_iter *sstable_iter_new_for(sstable *t, const arena *a)
{
    sstable_iter *it = sstable_iter_new(t);
    it->account = arena_account(a);
    return it;
}

void sstable_iter_keep_blocks(sstable_iter *it)
{
    it->keeps_blocks = true;
}

static void iter_begin_in(sstable_iter *it, const sstable_content *c, bool keep)
{
    it->content = c;
    table_cursor_init(&it->cursor, c->table, keep);
    it->cursor.account = it->account;
}

static sequential *sequential_free(sequential *q)
{
    if (q)
        sstable_content_done(&q->content);
    free(q);
    return NULL;
}

int sstable_iter_new_sequential(sstable *t, size_t most, sstable_iter **ret, err_info *err)
{
    must(most > 0);
    sequential *q = xmalloc(sizeof *q + most);
    *q = (sequential){.table = t, .most = most, .content = {.source = read_ahead, .arg = q}};
    int r = sstable_content_open(&q->content, t, false, err);
    if (r < 0) {
        sequential_free(q);
        return r;
    }
    q->content.opened = true;
    sstable_iter *it = sstable_iter_new(t);
    it->sequential = q;
    iter_begin_in(it, &q->content, false);
    *ret = it;
    return 0;
}

sstable_iter *sstable_iter_free(sstable_iter *it)
{
    if (!it)
        return NULL;
    table_cursor_done(&it->cursor);
    sequential_free(it->sequential);
    free(it);
    return NULL;
}

static int iter_begin(sstable_iter *it, err_info *err)
{
    sstable_index *x;
    int r = sstable_get_index(it->table, &x, err);
    if (r < 0)
        return r;
    iter_begin_in(it, &x->content, fills_cache(it->table) | it->keeps_blocks);
    return 0;
}

/* After each step; why: what its result is about. */
static int iter_settle(sstable_iter *it, int result, const err_info *why, err_info *err)
{
    const table_cursor *c = &it->cursor;
    it->key = result == 0 && c->valid ? sstable_data_key(it->table, buf_view(&c->key)) : BYTES_NULL;
    if (result == ERR_OVERLOADED)
        return err_set(err, result, "%s", why->text);
    return result == 0 ? 0 : sstable_damage_met(it->table, it->content, c->number, why, err);
}

int sstable_iter_seek(sstable_iter *it, bytes key, bool backward, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    buf room = {0};
    table_cursor *c = &it->cursor;
    bytes at = sstable_table_key(it->table, key.p || backward ? key : BYTES_EMPTY, &room);
    uint32_t blocks = table_blocks(c->table);
    it->backward = backward;
    if (!backward)
        r = table_cursor_seek(c, at, &why);
    else if (at.p || blocks == 0)
        r = table_cursor_seek_before(c, at, &why);
    else
        r = table_cursor_last(c, blocks - 1, &why);
    buf_done(&room);
    return iter_settle(it, r, &why, err);
}

int sstable_iter_seek_share(sstable_iter *it, double share, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    it->backward = false;
    return iter_settle(it, table_cursor_seek_share(&it->cursor, share, &why), &why, err);
}

uint64_t sstable_iter_place(const sstable_iter *it)
{
    return (uint64_t)it->cursor.number << 32 | it->cursor.entry.at;
}

int sstable_iter_seek_place(sstable_iter *it, uint64_t place, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    it->backward = false;
    r = table_cursor_seek_offset(&it->cursor, (uint32_t)(place >> 32), (uint32_t)place, &why);
    r = iter_settle(it, r, &why, err);
    if (r == 0 && (!it->key.p || sstable_iter_place(it) != place))
        return err_set(err, ERR_NOT_FOUND, "%s has no row at a place that its index names",
                       it->table->path);
    return r;
}

int sstable_iter_find_place(sstable_iter *it, bytes key, uint64_t *ret, err_info *err)
{
    int r = it->content ? 0 : iter_begin(it, err);
    if (r < 0)
        return r;
    err_info why;
    buf room = {0};
    uint32_t number;
    r = table_find_block(it->cursor.table, &it->cursor.page,
                         sstable_table_key(it->table, key, &room), &number, &why);
    buf_done(&room);
    *ret = (uint64_t)number << 32;
    return r == 0 ? 0 : sstable_damage_met(it->table, it->content, number, &why, err);
}

int sstable_iter_next(sstable_iter *it, err_info *err)
{
    err_info why;
    int r =
        it->backward ? table_cursor_prev(&it->cursor, &why) : table_cursor_next(&it->cursor, &why);
    return iter_settle(it, r, &why, err);
}

int sstable_iter_skip(sstable_iter *it, err_info *err)
{
    must(!it->backward && it->content);
    err_info why;
    uint32_t behind = it->cursor.number;
    int r;
    do
        r = table_cursor_first(&it->cursor, ++behind, &why);
    while (r == ERR_CORRUPT);
    return iter_settle(it, r, &why, err);
}

bool sstable_iter_valid(const sstable_iter *it)
{
    return it->key.p;
}

bytes sstable_iter_key(const sstable_iter *it)
{
    must(it->key.p);
    return it->key;
}

bytes sstable_iter_value(const sstable_iter *it)
{
    return it->cursor.value;
}
