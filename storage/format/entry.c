/* entry.c: see entry.h. */
#include "storage/format/entry.h"

uint8_t entry_part(partitioner p, bytes key, bytes *ret_partition, bytes *ret_rest)
{
    size_t n = key_partition_length(p, key);
    if (n == 0 || n >= key.n)
        return 0;
    *ret_partition = bytes_of(key.p, n);
    *ret_rest = bytes_of(key.p + n + 1, key.n - n - 1);
    return key.p[n];
}

static int bad_entry(err_info *e, const char *what)
{
    return err_set(e, ERR_CORRUPT, "stored %s is malformed", what);
}

static int merge_deletions(bytes a, bytes b, buf *out, err_info *e)
{
    deletion da, db;
    if (deletion_decode(a, &da) < 0 || deletion_decode(b, &db) < 0)
        return bad_entry(e, "partition deletion");
    deletion_encode(deletion_max(da, db), out);
    return 0;
}

static int range_value(bytes value, uint64_t *ret_start_size, deletion *ret)
{
    reader r = reader_of(value);
    *ret_start_size = rd_vint(&r);
    if (r.bad || deletion_decode(bytes_of(r.p, rd_left(&r)), ret) < 0)
        return ERR_CORRUPT;
    return 0;
}

static int merge_ranges(bytes a, bytes b, buf *out, err_info *e)
{
    deletion da, db;
    uint64_t na, nb;
    /* Equal keys with another split of the bounds cannot be: a bound ends itself. */
    if (range_value(a, &na, &da) < 0 || range_value(b, &nb, &db) < 0 || na != nb)
        return bad_entry(e, "range tombstone");
    buf_vint(out, na);
    deletion_encode(deletion_max(da, db), out);
    return 0;
}

int entry_decode_row(bytes key, bytes value, arena *a, row *ret, err_info *err)
{
    int r = row_decode(value, a, ret, err);
    ret->clustering = key.p[0] == PART_ROW ? bytes_from(key, 1) : BYTES_NULL;
    return r;
}

int entry_merge(uint8_t part, bytes a, bytes b, const merge_room *r)
{
    buf *out = r->out;
    out->n = 0;
    switch (part) {
    case PART_DELETION:
        return merge_deletions(a, b, out, r->err);
    case PART_RANGE:
        return merge_ranges(a, b, out, r->err);
    case PART_STATIC:
    case PART_ROW:
        return row_merge_encoded(a, b, r->arena, out, r->err);
    default:
        return bad_entry(r->err, "key");
    }
}

void entry_encode_range(const range_tombstone *t, buf *key, buf *value)
{
    buf_u8(key, PART_RANGE);
    buf_bytes(key, t->start);
    buf_bytes(key, t->end);
    buf_vint(value, t->start.n);
    deletion_encode(t->deletion, value);
}

int entry_decode_range(bytes rest, bytes value, range_tombstone *ret)
{
    uint64_t n;
    if (range_value(value, &n, &ret->deletion) < 0 || n > rest.n)
        return ERR_CORRUPT;
    ret->start = bytes_of(rest.p, n);
    ret->end = bytes_of(rest.p + n, rest.n - n);
    return 0;
}

int entry_collect_range(bytes rest, bytes value, arena *a, range_tombstone **list, uint32_t *n)
{
    range_tombstone t;
    if (entry_decode_range(rest, value, &t) < 0)
        return ERR_CORRUPT;
    t.start = arena_copy(a, t.start);
    t.end = arena_copy(a, t.end);
    *list = arena_grow(a, *list, *n, sizeof t);
    (*list)[(*n)++] = t;
    return 0;
}

static bytes range_key(arena *a, bytes prefix, bytes at, bytes suffix)
{
    uint8_t *p = arena_alloc(a, prefix.n + 1 + at.n + suffix.n);
    memcpy(p, prefix.p, prefix.n);
    p[prefix.n] = PART_RANGE;
    if (at.n)
        memcpy(p + prefix.n + 1, at.p, at.n);
    if (suffix.n)
        memcpy(p + prefix.n + 1 + at.n, suffix.p, suffix.n);
    return bytes_of(p, prefix.n + 1 + at.n + suffix.n);
}

bytes entry_range_key(arena *a, bytes prefix, bytes at)
{
    return range_key(a, prefix, at, BYTES_EMPTY);
}

bytes entry_range_key_behind(arena *a, bytes prefix, bytes at)
{
    return range_key(a, prefix, at, BYTES_LIT("\xff"));
}

/* ---- mutations ---- */

/* Once for all, for entries point at it: what keys have behind the partition, the encoded mutation
 * has, too. */
static void reserve(entry_list *l, const mutation *m, size_t encoded)
{
    enum { DELETION_MAX = 10 + 12 };
    size_t n = 2 + (size_t)m->n_ranges + m->n_rows;
    buf_reserve(&l->keys, n + encoded);
    buf_reserve(&l->deletions, (1 + (size_t)m->n_ranges) * DELETION_MAX);
    vec_reserve(&l->entries, n);
}

static void add(entry_list *l, uint8_t part, bytes rest, bytes value)
{
    uint8_t *key = l->keys.p + l->keys.n, *p = put_bytes(key + 1, rest);
    *key = part;
    l->keys.n += (size_t)(p - key);
    l->entries.p[l->entries.n++] = (entry){bytes_of(key, (size_t)(p - key)), value, part};
}

static bytes behind(const buf *b, size_t from)
{
    return bytes_of(b->p + from, b->n - from);
}

static void add_deletions(entry_list *l, const mutation *m)
{
    if (!deletion_is_none(m->deletion)) {
        deletion_encode(m->deletion, &l->deletions);
        add(l, PART_DELETION, BYTES_EMPTY, buf_view(&l->deletions));
    }
    for (uint32_t i = 0; i < m->n_ranges; i++) {
        size_t key = l->keys.n, value = l->deletions.n;
        const range_tombstone *t = &m->ranges[i];
        if (bytes_cmp(t->start, t->end) >= 0 || deletion_is_none(t->deletion))
            continue;
        entry_encode_range(t, &l->keys, &l->deletions);
        l->entries.p[l->entries.n++] =
            (entry){behind(&l->keys, key), behind(&l->deletions, value), PART_RANGE};
    }
}

void entry_list_fill_encoded(entry_list *l, partitioner p, const mutation *m, bytes encoded)
{
    encoded_rows rows;
    encoded_rows_open(&rows, encoded);
    l->keys.n = l->deletions.n = l->entries.n = 0;
    key_encode_partition(p, m->key, &l->keys);
    l->min_timestamp = mutation_timestamps(m).min;
    reserve(l, m, encoded.n);
    l->prefix = buf_view(&l->keys);
    add_deletions(l, m);
    if (m->static_row)
        add(l, PART_STATIC, BYTES_EMPTY, rows.static_row);
    for (uint32_t i = 0; i < m->n_rows; i++) {
        bytes clustering, row = encoded_rows_next(&rows, &clustering);
        add(l, PART_ROW, clustering, row);
    }
}

void entry_list_fill(entry_list *l, partitioner p, const mutation *m)
{
    l->encoded.n = 0;
    mutation_encode(m, &l->encoded);
    entry_list_fill_encoded(l, p, m, buf_view(&l->encoded));
}

void entry_list_done(entry_list *l)
{
    buf_done(&l->keys);
    buf_done(&l->deletions);
    buf_done(&l->encoded);
    vec_done(&l->entries);
}
