/* row_codec.c: rows to bytes and back (docs/internals/formats.md, "row").
 *
 *   flags | base | deletion | column deletions | cells       each part as the flags say
 *   base              i64 timestamp; ROW_EXPIRING: vint ttl, u32 expiry
 *   deletion          svint timestamp - base, u32 local deletion time
 *   column deletions  vint n, then (u32 column, deletion) ascending
 *   cells             vint n, then cells ascending by column and path:
 *     head | u32 column unless the same | svint timestamp - base | vint ttl, u32 expiry
 *     | tombstone: u32 local deletion time | path: vint length, bytes | value: vint length, bytes
 *
 * The base is the row's marker, or else what stands first: a row written by one statement has one
 * timestamp and one ttl, said once. Encoding is a function of the row: equal rows, equal bytes.
 * Decoding refuses everything that encoding would not have made in order, so that a row read from
 * anywhere may be merged without further checks.
 */
#include "base/must.h"
#include "model/key.h"
#include "model/row/row_format.h"
#include "model/row/spelling.h"

/* ---- deletions ---- */
void deletion_encode(deletion d, buf *out)
{
    buf_be64(out, (uint64_t)d.timestamp);
    buf_be32(out, time_stored(d.local_s));
}

int deletion_decode(bytes encoded, deletion *ret)
{
    if (encoded.n != 12)
        return ERR_CORRUPT;
    ret->timestamp = (int64_t)get_be64(encoded.p);
    ret->local_s = time_stored(get_be32(encoded.p + 8));
    return 0;
}

/* Differences wrap, so every pair of timestamps has one. */
static int64_t delta_of(int64_t timestamp, int64_t base)
{
    return (int64_t)((uint64_t)timestamp - (uint64_t)base);
}

static int64_t take_delta(reader *r, int64_t base)
{
    return (int64_t)((uint64_t)base + (uint64_t)rd_svint(r));
}

static uint32_t take_time(reader *r, uint8_t row_flags)
{
    uint32_t s = rd_be32(r);
    if (__builtin_expect(s < LATE_TIME_S, 1))
        return s;
    return s == LATE_TIME_S || (row_flags & ROW_LATE) ? time_stored(s) : 0; /* before 1970 */
}

static deletion take_deletion(reader *r, const row_head *h)
{
    deletion d = {.timestamp = take_delta(r, h->base.timestamp)};
    d.local_s = take_time(r, h->flags);
    r->bad |= d.timestamp == NO_TIMESTAMP;
    return d;
}

/* ---- encoding ---- */
enum {
    ROW_FIXED_MAX = 64,
    DELETION_FIXED_MAX = 18,
    CELL_FIXED_MAX = 64
}; /* without byte strings */

/* No row takes more. */
static size_t encoded_max(const row *r)
{
    size_t n = ROW_FIXED_MAX + DELETION_FIXED_MAX * (size_t)r->n_column_deletions;
    for (uint32_t i = 0; i < r->n_cells; i++)
        n += CELL_FIXED_MAX + r->cells[i].path.n + r->cells[i].value.n;
    return n;
}

static liveness row_base(const row *r)
{
    if (r->live.timestamp != NO_TIMESTAMP)
        return r->live;
    liveness l = {NO_TIMESTAMP, NO_TTL, NO_DELETION_TIME};
    if (!deletion_is_none(r->deletion))
        l.timestamp = r->deletion.timestamp;
    else if (r->n_column_deletions)
        l.timestamp = r->column_deletions[0].deletion.timestamp;
    else if (r->n_cells)
        l.timestamp = r->cells[0].timestamp;
    if (r->n_cells && (r->cells[0].flags & CELL_EXPIRING)) {
        l.ttl_s = r->cells[0].ttl_s;
        l.expiry_s = r->cells[0].local_s;
    }
    return l;
}

static uint8_t head_of(const cell *c, const cell *before, const liveness *base)
{
    uint8_t h = c->flags & HEAD_FLAGS;
    if (c->path.p)
        h |= HEAD_PATH;
    if (c->timestamp != base->timestamp)
        h |= HEAD_TIMESTAMP;
    if ((h & CELL_EXPIRING) && (c->ttl_s != base->ttl_s || c->local_s != base->expiry_s))
        h |= HEAD_EXPIRY;
    if (before && before->column == c->column)
        h |= HEAD_SAME_COLUMN;
    if (!(h & CELL_TOMBSTONE) && c->value.n == 0)
        h |= HEAD_EMPTY;
    return h;
}

static uint8_t *write_be32(uint8_t *p, uint32_t v)
{
    put_be32(p, v);
    return p + 4;
}

static uint8_t *write_time(uint8_t *p, uint32_t s, uint8_t *row_flags)
{
    if (__builtin_expect(s >= LATE_TIME_S, 0)) {
        s = time_stored(s);
        *row_flags |= s > LATE_TIME_S ? ROW_LATE : 0;
    }
    return write_be32(p, s);
}

static uint8_t *write_delta(uint8_t *p, int64_t timestamp, int64_t base)
{
    return put_vint(p, zigzag(delta_of(timestamp, base)));
}

static uint8_t *write_vbytes(uint8_t *p, bytes b)
{
    return put_bytes(put_vint(p, b.n), b);
}

static uint8_t *write_cell(uint8_t *p, const cell *c, uint8_t h, const liveness *base,
                           uint8_t *row_flags)
{
    *p++ = h;
    if (!(h & HEAD_SAME_COLUMN))
        p = write_be32(p, c->column);
    if (h & HEAD_TIMESTAMP)
        p = write_delta(p, c->timestamp, base->timestamp);
    if (h & HEAD_EXPIRY)
        p = write_time(put_vint(p, (uint32_t)c->ttl_s), c->local_s, row_flags);
    if (h & CELL_TOMBSTONE)
        p = write_time(p, c->local_s, row_flags);
    if (h & HEAD_PATH)
        p = write_vbytes(p, c->path);
    return h & (CELL_TOMBSTONE | HEAD_EMPTY) ? p : write_vbytes(p, c->value);
}

static uint8_t *write_column_deletions(uint8_t *p, const row *r, int64_t base, uint8_t *row_flags)
{
    p = put_vint(p, r->n_column_deletions);
    for (uint32_t i = 0; i < r->n_column_deletions; i++) {
        const column_deletion *d = &r->column_deletions[i];
        must(i == 0 || d[-1].column < d->column);
        p = write_delta(write_be32(p, d->column), d->deletion.timestamp, base);
        p = write_time(p, d->deletion.local_s, row_flags);
    }
    return p;
}

/* Clears ROW_UNIFORM unless all are as it says. */
static uint8_t *write_cells(uint8_t *p, const row *r, const liveness *base, uint8_t *row_flags)
{
    int plain = base->ttl_s != NO_TTL ? CELL_EXPIRING : 0;
    p = put_vint(p, r->n_cells);
    for (uint32_t i = 0; i < r->n_cells; i++) {
        const cell *c = &r->cells[i], *before = i ? c - 1 : NULL;
        must(!before || cell_order(before, c) < 0);
        uint8_t h = head_of(c, before, base);
        if ((h & ~HEAD_EMPTY) != plain)
            *row_flags &= (uint8_t)~ROW_UNIFORM;
        p = write_cell(p, c, h, base, row_flags);
    }
    return p;
}

void row_encode(const row *r, buf *out)
{
    if (row_is_empty(r)) {
        buf_u8(out, 0);
        return;
    }
    liveness base = row_base(r);
    bool expiring = base.ttl_s != NO_TTL, deletes = !deletion_is_none(r->deletion);
    uint8_t flags = ROW_BASE | (deletes || r->n_column_deletions ? 0 : ROW_UNIFORM);
    flags |= r->live.timestamp != NO_TIMESTAMP ? ROW_MARKER : 0;
    flags |= expiring ? ROW_EXPIRING : 0;
    flags |= deletes ? ROW_DELETION : 0;
    flags |= r->n_column_deletions ? ROW_COLUMN_DELETIONS : 0;
    flags |= r->n_cells ? ROW_CELLS : 0;
    uint8_t *start = buf_reserve(out, encoded_max(r)), *p = start + 1;
    put_be64(p, (uint64_t)base.timestamp);
    p += 8;
    if (expiring)
        p = write_time(put_vint(p, (uint32_t)base.ttl_s), base.expiry_s, &flags);
    if (deletes)
        p = write_time(write_delta(p, r->deletion.timestamp, base.timestamp), r->deletion.local_s,
                       &flags);
    if (r->n_column_deletions)
        p = write_column_deletions(p, r, base.timestamp, &flags);
    if (r->n_cells)
        p = write_cells(p, r, &base, &flags);
    *start = flags;
    out->n += (size_t)(p - start);
}

bool row_eq(const row *a, const row *b)
{
    buf x = {0}, y = {0};
    if (!a || !b)
        return !a && !b;
    row_encode(a, &x);
    row_encode(b, &y);
    bool same = bytes_eq(buf_view(&x), buf_view(&y));
    buf_done(&x);
    buf_done(&y);
    return same;
}

/* ---- decoding ---- */
static int32_t take_ttl(reader *r)
{
    uint64_t ttl = rd_vint(r);
    r->bad |= ttl == 0 || ttl > INT32_MAX;
    return (int32_t)ttl;
}

void row_head_decode(reader *r, row_head *ret)
{
    ret->flags = rd_u8(r);
    ret->base = LIVENESS_NONE;
    r->bad |= !(ret->flags & ROW_BASE) && ret->flags;
    if (r->bad || !ret->flags)
        return;
    ret->base.timestamp = (int64_t)rd_be64(r);
    r->bad |= (ret->flags & ROW_MARKER) && ret->base.timestamp == NO_TIMESTAMP;
    r->bad |= (ret->flags & ROW_UNIFORM) && (ret->flags & (ROW_DELETION | ROW_COLUMN_DELETIONS));
    if (ret->flags & ROW_EXPIRING) {
        ret->base.ttl_s = take_ttl(r);
        ret->base.expiry_s = take_time(r, ret->flags);
    }
}

static bool head_is_valid(uint8_t h, const cell *before)
{
    uint8_t kind = h & HEAD_FLAGS;
    return (kind & (kind - 1)) == 0 && /* at most one of tombstone, expiring, counter */
           (!(h & HEAD_EXPIRY) || kind == CELL_EXPIRING) &&
           (!(h & HEAD_EMPTY) || kind != CELL_TOMBSTONE) && (!(h & HEAD_SAME_COLUMN) || before);
}

static void take_cell(reader *r, const row_head *row, const cell *before, cell *c)
{
    uint8_t h = rd_u8(r);
    if (!head_is_valid(h, before)) {
        r->bad = true;
        return;
    }
    c->flags = h & HEAD_FLAGS;
    c->column = h & HEAD_SAME_COLUMN ? before->column : rd_be32(r);
    c->timestamp = h & HEAD_TIMESTAMP ? take_delta(r, row->base.timestamp) : row->base.timestamp;
    c->ttl_s = NO_TTL;
    c->local_s = NO_DELETION_TIME;
    if (h & HEAD_EXPIRY) {
        c->ttl_s = take_ttl(r);
        c->local_s = take_time(r, row->flags);
    } else if (h & CELL_EXPIRING) {
        r->bad |= !(row->flags & ROW_EXPIRING);
        c->ttl_s = row->base.ttl_s;
        c->local_s = row->base.expiry_s;
    } else if (h & CELL_TOMBSTONE) {
        c->local_s = take_time(r, row->flags);
    }
    c->path = h & HEAD_PATH ? rd_take(r, rd_vint(r)) : BYTES_NULL;
    c->value = BYTES_EMPTY;
    if (h & CELL_TOMBSTONE)
        c->value = BYTES_NULL;
    else if (!(h & HEAD_EMPTY))
        c->value = rd_take(r, rd_vint(r));
    r->bad |= (h & CELL_COUNTER) && !r->bad && !counter_is_valid(c->value);
}

/* Most rows: all cells are alike but for column and value. */
static void take_uniform_cells(reader *from, const row_head *h, cell *c, uint32_t n)
{
    const uint8_t flags = row_uniform_head(h);
    const liveness base = h->base;
    reader r = *from; /* in registers */
    for (int64_t before = -1; n > 0 && !r.bad; n--, before = c++->column) {
        c->value = row_take_uniform_cell(&r, flags, &c->column);
        c->path = BYTES_NULL;
        c->flags = flags;
        c->ttl_s = base.ttl_s;
        c->local_s = base.expiry_s;
        c->timestamp = base.timestamp;
        r.bad |= c->column <= before;
    }
    *from = r;
}

static void take_cells(reader *r, const row_head *h, arena *a, row *ret)
{
    uint64_t n = rd_vint(r);
    if (r->bad || n > rd_left(r)) { /* a cell takes more than a byte */
        r->bad = true;
        return;
    }
    ret->cells = arena_alloc(a, sizeof(cell) * n);
    ret->n_cells = (uint32_t)n;
    if (h->flags & ROW_UNIFORM) {
        take_uniform_cells(r, h, ret->cells, ret->n_cells);
        return;
    }
    const cell *before = NULL;
    for (uint32_t i = 0; i < n && !r->bad; i++) {
        cell *c = &ret->cells[i];
        take_cell(r, h, before, c);
        if (before && !r->bad && before->column >= c->column)
            r->bad = cell_order(before, c) >= 0;
        before = c;
    }
}

static void take_column_deletions(reader *r, const row_head *h, arena *a, row *ret)
{
    uint64_t n = rd_vint(r);
    if (r->bad || n > rd_left(r) / 9) {
        r->bad = true;
        return;
    }
    ret->column_deletions = arena_alloc(a, sizeof(column_deletion) * n);
    ret->n_column_deletions = (uint32_t)n;
    for (uint32_t i = 0; i < n && !r->bad; i++) {
        column_deletion *d = &ret->column_deletions[i];
        d->column = rd_be32(r);
        d->deletion = take_deletion(r, h);
        r->bad |= i && d[-1].column >= d->column;
    }
}

/* All that stands before the cells. */
__attribute__((always_inline)) static inline void take_front(reader *r, row_head *h, arena *a,
                                                             row *ret)
{
    row_head_decode(r, h);
    *ret = (row){.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    if (h->flags & ROW_MARKER)
        ret->live = h->base;
    if (h->flags & ROW_DELETION)
        ret->deletion = take_deletion(r, h);
    if (h->flags & ROW_COLUMN_DELETIONS)
        take_column_deletions(r, h, a, ret);
}

static int malformed(bytes encoded, err_info *e)
{
    return err_set(e, ERR_CORRUPT, "malformed row of %zu bytes", encoded.n);
}

int row_decode(bytes encoded, arena *a, row *ret, err_info *e)
{
    reader r = reader_of(encoded);
    row_head h;
    take_front(&r, &h, a, ret);
    if (h.flags & ROW_CELLS)
        take_cells(&r, &h, a, ret);
    return r.bad || rd_left(&r) ? malformed(encoded, e) : 0;
}

/* Passes short, live, simple cells of columns below `until`; returns how many. */
static uint64_t skip_cells(reader *r, uint8_t live_head, uint64_t until)
{
    enum { FIXED = 6, SHORT_MAX = 0x7f }; /* head, column, and a length of one byte */
    const uint8_t *p = r->p, *end = p + rd_left(r);
    uint64_t n = 0;
    for (; end - p >= FIXED && p[0] == live_head && p[5] <= SHORT_MAX && p[5] <= end - p - FIXED &&
           get_be32(p + 1) < until;
         p += FIXED + p[5])
        n++;
    r->p = p;
    return n;
}

/* Passes a length of one or two bytes and what it counts. NULL: there is none such before `end`. */
static inline const uint8_t *skip_vbytes(const uint8_t *p, const uint8_t *end, bytes *ret)
{
    if (end - p < 2)
        return NULL;
    size_t n = *p++;
    if (__builtin_expect(n > 0x7f, 0))
        n = *p > 0x7f ? SIZE_MAX : (n & 0x7f) | (size_t)*p++ << 7;
    *ret = bytes_of(p, n);
    return n <= (size_t)(end - p) ? p + n : NULL;
}

/* Passes the short, live elements that follow `last` in its column, as far as their paths are below
 * `until` (null: all) and they have no expiry of their own. Updates last->path, and returns how
 * many it has passed. */
__attribute__((noinline)) static uint64_t skip_elements(reader *r, bool base_is_live, bytes until,
                                                        cell *last)
{
    enum { AHEAD_BYTES = 2048 }; /* each element tells where the next begins */
    const uint8_t either = HEAD_TIMESTAMP | HEAD_EMPTY | (base_is_live ? CELL_EXPIRING : 0);
    const uint64_t until_head = until.p ? key_head(until, 0) : UINT64_MAX;
    const uint8_t *at = r->p, *end = r->end;
    bytes passed = last->path, path, value;
    uint64_t n = 0;
    for (; at < end && (*at & ~either) == (HEAD_SAME_COLUMN | HEAD_PATH); n++) {
        const uint8_t *p = at + 1;
        __builtin_prefetch(at + AHEAD_BYTES);
        while (*at & HEAD_TIMESTAMP && p<end && * p++> 0x7f)
            ;
        p = skip_vbytes(p, end, &path);
        if (p && !(*at & HEAD_EMPTY))
            p = skip_vbytes(p, end, &value);
        if (!p || (until.p && key_head(path, 0) >= until_head && bytes_cmp(path, until) >= 0))
            break;
        passed = path;
        at = p;
    }
    last->path = passed;
    r->p = at;
    return n;
}

/* The columns and elements of a filter that a walk over a row's cells has not passed yet. */
typedef struct wanted_cells {
    const column_id *column, *columns_end;
    const cell *element, *elements_end;
} wanted_cells;

static bool is_wanted(wanted_cells *w, const cell *c)
{
    while (w->column < w->columns_end && *w->column < c->column)
        w->column++;
    while (w->element < w->elements_end && cell_order(w->element, c) < 0)
        w->element++;
    return (w->column < w->columns_end && *w->column == c->column) ||
           (w->element < w->elements_end && cell_order(w->element, c) == 0);
}

/* The path of the next wanted element of a column; null if there is none. */
static bytes next_wanted_path(const wanted_cells *w, column_id column)
{
    return w->element < w->elements_end && w->element->column == column ? w->element->path
                                                                        : BYTES_NULL;
}

bool column_filter_has(const column_filter *f, column_id column)
{
    for (uint32_t i = 0; f && i < f->n && f->ids[i] <= column; i++)
        if (f->ids[i] == column)
            return true;
    return false;
}

int row_decode_columns(bytes encoded, const column_filter *f, int64_t now_s, arena *a, row *ret,
                       err_info *e)
{
    reader r = reader_of(encoded);
    row_head h;
    take_front(&r, &h, a, ret);
    const bool base_is_live = h.flags & ROW_EXPIRING && now_s < h.base.expiry_s;
    const bool all_live = h.flags & ROW_UNIFORM && (!(h.flags & ROW_EXPIRING) || base_is_live);
    bool alive = false;
    uint64_t n = h.flags & ROW_CELLS ? rd_vint(&r) : 0;
    wanted_cells w = {f->ids, f->ids + f->n, f->elements, f->elements + f->n_elements};
    cell c = {0}, before = {0}, left_out = {0};
    for (uint64_t i = 0; i < n && !r.bad; i++, before = c) {
        take_cell(&r, &h, i ? &before : NULL, &c);
        if (r.bad)
            break;
        const bool wanted = is_wanted(&w, &c);
        bool plain = c.column != COLUMN_RAW_CLUSTERING && cell_is_live(&c, now_s);
        if (plain && alive && !wanted) {
            left_out = c;
            if (c.path.p)
                i += skip_elements(&r, base_is_live, next_wanted_path(&w, c.column), &left_out);
        } else if (!cell_spells(&c, &left_out)) {
            ret->cells = arena_grow(a, ret->cells, ret->n_cells, sizeof c);
            ret->cells[ret->n_cells++] = c;
        }
        alive = alive || (plain && !column_filter_has(f->dropped, c.column));
        if (alive && all_live && w.column == w.columns_end)
            return 0;
        if (alive && all_live)
            i += skip_cells(&r, row_uniform_head(&h), *w.column);
    }
    return r.bad || rd_left(&r) ? malformed(encoded, e) : 0;
}

bool row_is_covered(bytes encoded, deletion d)
{
    reader r = reader_of(encoded);
    row_head h;
    row_head_decode(&r, &h);
    if (h.flags & ROW_UNIFORM)
        return !r.bad && deletion_covers(d, h.base.timestamp);
    arena scratch;
    row x;
    arena_init(&scratch, 512);
    const bool decoded = row_decode(encoded, &scratch, &x, NULL) == 0;
    if (decoded)
        row_apply_deletion(&x, d);
    arena_done(&scratch);
    return decoded && row_is_empty(&x);
}

size_t row_count_items(bytes encoded)
{
    reader r = reader_of(encoded);
    row_head h;
    row_head_decode(&r, &h);
    if (h.flags & ROW_DELETION)
        take_deletion(&r, &h);
    size_t n = h.flags & ROW_COLUMN_DELETIONS ? rd_vint(&r) : 0;
    if (n > rd_left(&r))
        return 0;
    for (size_t i = 0; i < n; i++) {
        rd_be32(&r);
        take_deletion(&r, &h);
    }
    uint64_t cells = h.flags & ROW_CELLS ? rd_vint(&r) : 0;
    return n + (cells <= rd_left(&r) ? cells : 0);
}
