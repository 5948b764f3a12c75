/* block_join.c: see block_columns.h.
 *
 * Every read of a block that is not cached runs this for each of its entries. A step writes less
 * than JOIN_PADDING bytes of fixed fields before the end of the output is checked again. After an
 * error, `in.bad` is set and the output is discarded.
 */
#include <stdlib.h>

#include "base/alloc.h"
#include "model/key.h"
#include "model/row/packed.h"
#include "model/row/row_format.h"
#include "storage/sstable/block/block_columns.h"

enum { CELL_HEAD = 5, ROW_HEAD = 9, COLUMN_BYTES = 5 };

typedef struct sequence {
    const uint64_t *next, *end;
} sequence;

/* The state of a join that seldom changes. */
typedef struct join_tables {
    bytes columns; /* the ids and widths of the columns that have numbers */
    sequence sequences[NUMBERS_CELLS + SPLIT_CELLS_MAX];
    row_shape shape;
    unsigned numbers_in_shape;
    buf key, next_key;
} join_tables;

/* The state of a join that changes with each entry. It stays in registers, so its functions are
 * inline. */
typedef struct join {
    join_tables *tables;
    reader in;
    uint8_t *to, *end;
    uint64_t timestamp;
} join;
#define JOIN_STEP static inline __attribute__((always_inline))

JOIN_STEP uint64_t take_number(join *j, unsigned i)
{
    sequence *s = &j->tables->sequences[i];
    if (__builtin_expect(s->next < s->end, 1))
        return *s->next++;
    j->in.bad = true;
    return 0;
}

/* Appends bytes to the output, or sets in.bad if they do not fit. A short input is copied with its
 * padding, which avoids branches on its length. */
JOIN_STEP void put_checked(join *j, bytes b)
{
    if (__builtin_expect(j->in.bad || j->end - j->to < (ptrdiff_t)b.n, 0)) {
        j->in.bad = true;
        return;
    }
    if (b.n <= JOIN_PADDING)
        memcpy(j->to, b.p, JOIN_PADDING);
    else
        memcpy(j->to, b.p, b.n);
    j->to += b.n;
}

/* Appends the input from `from` up to the current read position to the output. */
JOIN_STEP void put_since(join *j, const uint8_t *from)
{
    put_checked(j, bytes_of(from, (size_t)(j->in.p - from)));
}

JOIN_STEP void put_low_bytes(join *j, uint64_t v, unsigned n)
{
    if (__builtin_expect(j->to > j->end, 0)) {
        j->in.bad = true;
        return;
    }
    put_be64(j->to, v << (64 - 8 * n));
    j->to += n;
}

/* Writes v as a vint at p, and returns the end. Unlike put_vint, it has few branches on the length,
 * which is unpredictable for timestamps. */
JOIN_STEP uint8_t *put_difference(uint8_t *p, uint64_t v)
{
    if (v < 1 << 14) {
        const unsigned more = v >= 0x80;
        p[0] = (uint8_t)(v | more << 7);
        p[1] = (uint8_t)(v >> 7);
        return p + 1 + more;
    }
    if (__builtin_expect(v >> 56, 0))
        return put_vint(p, v);
    const unsigned more = (63 - (unsigned)__builtin_clzll(v | 1)) * 37 >> 8; /* divides by 7 */
    v = (v & 0x000000000fffffff) | (v & 0x00fffffff0000000) << 4;
    v = (v & 0x00003fff00003fff) | (v & 0x0fffc0000fffc000) << 2;
    v = (v & 0x007f007f007f007f) | (v & 0x3f803f803f803f80) << 1;
    put_be64(p, __builtin_bswap64(v | (0x8080808080808080 & ((UINT64_C(1) << 8 * more) - 1))));
    return p + more + 1;
}

/* ---- keys ---- */

/* Writes the current key, which has `shared` bytes in common with `last`. Like the join_ functions
 * for keys, it returns the key's bits of the entry's first byte. */
JOIN_STEP unsigned put_key(join *j, bytes last, size_t shared)
{
    const bytes key = buf_view(&j->tables->key);
    if (__builtin_expect(j->end - j->to + KEY_ENDING_MAX >= (ptrdiff_t)(key.n - shared), 1))
        return block_key_put(&j->to, last, shared, key);
    j->in.bad = true;
    return KEY_PLAIN;
}

/* Writes the bytes in which two different numbers differ. Returns how many those are. */
JOIN_STEP unsigned put_changed_bytes(join *j, uint64_t before, uint64_t after)
{
    const unsigned same_bits = (unsigned)__builtin_clzll((before ^ after) | 1) & ~7u;
    put_be64(j->to, after << same_bits);
    j->to += 8 - same_bits / 8;
    return 8 - same_bits / 8;
}

/* Returns the address of the 8-byte number near the end of the current key (block_key_number_end).
 * If the key has none, sets in.bad and returns NULL. */
JOIN_STEP uint8_t *find_key_number(join *j)
{
    const buf *key = &j->tables->key;
    const size_t end = block_key_number_end(bytes_of(key->p, key->n));
    j->in.bad |= end == 0;
    return end ? key->p + end - sizeof(uint64_t) : NULL;
}

JOIN_STEP unsigned join_key_number(join *j, bool begins_run)
{
    uint8_t *number = find_key_number(j);
    if (!number)
        return KEY_PLAIN;
    const uint64_t before = get_be64(number), after = before + take_number(j, NUMBERS_KEYS);
    put_be64(number, after);
    return begins_run ? put_key(j, BYTES_EMPTY, 0) : put_changed_bytes(j, before, after);
}

JOIN_STEP unsigned join_hashed_key(join *j, unsigned form)
{
    join_tables *t = j->tables;
    const bytes partition_key = rd_vbytes(&j->in);
    const bytes rest = form & ENTRY_ONLY_ROW ? ONLY_ROW : rd_vbytes(&j->in);
    if (j->in.bad)
        return KEY_PLAIN;
    const buf last = t->key;
    t->key = t->next_key;
    t->next_key = last;
    t->key.n = 0;
    key_encode_partition(PARTITIONER_MURMUR3, partition_key, &t->key);
    buf_bytes(&t->key, rest);
    const bytes before = form & ENTRY_BEGINS_RUN ? BYTES_EMPTY : buf_view(&last);
    return put_key(j, before, bytes_common(before, buf_view(&t->key)));
}

JOIN_STEP unsigned join_key_bytes(join *j)
{
    const unsigned bits = rd_u8(&j->in) % (1 << KEY_BITS);
    const uint8_t *from = j->in.p;
    block_key_take(&j->tables->key, bits, &j->in);
    put_since(j, from);
    return bits;
}

/* ---- values ---- */

JOIN_STEP void join_cell(join *j, struct shape_value v, bool has_length)
{
    if (v.sequence) {
        put_low_bytes(j, v.bytes, 1);
        j->to -= !has_length;
        put_low_bytes(j, take_number(j, v.sequence), v.bytes);
        return;
    }
    const uint8_t *from = j->in.p;
    rd_take(&j->in, has_length ? rd_vint(&j->in) : v.bytes);
    put_since(j, from);
}

/* Returns the byte width of a column's values, and the index of its array of decoded numbers.
 * Returns zeros if the column with this id is not stored as numbers. */
static struct shape_value find_column(const join_tables *t, uint32_t id)
{
    for (size_t at = 0, i = 0; at < t->columns.n; at += COLUMN_BYTES, i++)
        if (get_be32(t->columns.p + at) == id)
            return (struct shape_value){t->columns.p[at + 4], (uint8_t)(NUMBERS_CELLS + i)};
    return (struct shape_value){0};
}

JOIN_STEP void join_whole_cell(join *j)
{
    row_shape *shape = &j->tables->shape;
    const bytes head = rd_take(&j->in, CELL_HEAD);
    put_checked(j, head);
    if (j->in.bad || head.p[0] & HEAD_EMPTY)
        return;
    struct shape_value v = find_column(j->tables, get_be32(head.p + 1));
    if (!v.sequence) {
        reader length = j->in;
        v.bytes = (uint16_t)rd_vint(&length);
    }
    join_cell(j, v, true);
    j->tables->numbers_in_shape += v.sequence != 0;
    if (shape->n == SPLIT_CELLS_MAX)
        j->in.bad = true;
    else
        shape->values[shape->n++] = v;
}

JOIN_STEP void join_whole_value(join *j, bool is_split)
{
    const uint8_t *from = j->in.p;
    const uint64_t length = rd_vint(&j->in);
    const bytes value = rd_take(&j->in, is_split ? 1 : length);
    put_since(j, from);
    j->tables->shape.n = j->tables->numbers_in_shape = 0;
    if (!is_split || j->in.bad) {
        j->timestamp = value.n >= ROW_HEAD ? get_be64(value.p + 1) : 0;
        return;
    }
    j->timestamp = take_number(j, NUMBERS_TIMESTAMPS);
    put_low_bytes(j, j->timestamp, sizeof j->timestamp);
    from = j->in.p;
    if (value.p[0] & ROW_EXPIRING) {
        rd_vint(&j->in);
        rd_be32(&j->in);
    }
    uint64_t cells = value.p[0] & ROW_CELLS ? rd_vint(&j->in) : 0;
    put_since(j, from);
    for (; cells > 0 && !j->in.bad; cells--)
        join_whole_cell(j);
}

JOIN_STEP void join_packed_row(join *j, unsigned packing, bool is_split)
{
    const uint64_t timestamp = take_number(j, NUMBERS_TIMESTAMPS);
    if (__builtin_expect(j->to > j->end, 0)) {
        j->in.bad = true;
        return;
    }
    j->to = put_difference(j->to, zigzag((int64_t)(timestamp - j->timestamp)));
    j->timestamp = timestamp;
    if (packing == 1 + EXPIRY_OWN || packing == 1 + EXPIRY_OWN + PACKED_LENGTHS) {
        const uint8_t *from = j->in.p;
        rd_vint(&j->in);
        put_since(j, from);
    }
    if (!is_split) {
        put_checked(j, rd_vbytes(&j->in));
        return;
    }
    const row_shape *shape = &j->tables->shape;
    for (unsigned i = 0, n = shape->n; i < n; i++)
        join_cell(j, shape->values[i], packing > PACKED_LENGTHS);
}

/* ---- entries ---- */

JOIN_STEP void join_entry(join *j, unsigned form)
{
    const unsigned packing = form & ENTRY_PACKING;
    uint8_t *head = j->to++;
    const unsigned bits = form & ENTRY_KEY_NUMBER   ? join_key_number(j, form & ENTRY_BEGINS_RUN)
                          : form & ENTRY_KEY_HASHED ? join_hashed_key(j, form)
                                                    : join_key_bytes(j);
    *head = (uint8_t)(packing << KEY_BITS | bits);
    if (packing == PACKED_NOT)
        join_whole_value(j, form & ENTRY_SPLIT);
    else
        join_packed_row(j, packing, form & ENTRY_SPLIT);
}

/* Whether entries with these ENTRY_ flags consist of numbers alone, as the rows of most time series
 * do. */
JOIN_STEP bool is_series(const join *j, unsigned form)
{
    const unsigned mode = form - (ENTRY_KEY_NUMBER | ENTRY_SPLIT) - 1;
    return mode <= EXPIRY_FOLLOWS && j->tables->numbers_in_shape == j->tables->shape.n;
}

/* Consumes and returns the next n values of the i-th array of decoded numbers. If it has fewer,
 * sets in.bad and returns NULL. */
JOIN_STEP const uint64_t *take_numbers(join *j, unsigned i, size_t n)
{
    sequence *s = &j->tables->sequences[i];
    j->in.bad |= (size_t)(s->end - s->next) < n;
    return j->in.bad ? NULL : (s->next += n) - n;
}

/* Restores n consecutive block entries that consist of numbers alone (is_series), and writes them
 * to the output. It takes a third of the time of join_entry. */
JOIN_STEP void join_series(join *j, unsigned form, size_t n)
{
    const row_shape *shape = &j->tables->shape;
    const unsigned n_cells = shape->n, packing = (form & ENTRY_PACKING) << KEY_BITS;
    const uint64_t *cells[SPLIT_CELLS_MAX];
    for (unsigned k = 0; k < n_cells; k++)
        cells[k] = take_numbers(j, shape->values[k].sequence, n);
    const uint64_t *keys = take_numbers(j, NUMBERS_KEYS, n);
    const uint64_t *timestamps = take_numbers(j, NUMBERS_TIMESTAMPS, n);
    uint8_t *key_number = find_key_number(j);
    if (j->in.bad)
        return;
    uint64_t key = get_be64(key_number);
    for (size_t i = 0; i < n && j->to < j->end; i++) {
        uint8_t *head = j->to++;
        *head = (uint8_t)(packing | put_changed_bytes(j, key, key + keys[i]));
        key += keys[i];
        j->to = put_difference(j->to, zigzag((int64_t)(timestamps[i] - j->timestamp)));
        j->timestamp = timestamps[i];
        for (unsigned k = 0; k < n_cells; k++)
            put_low_bytes(j, cells[k][i], shape->values[k].bytes);
    }
    put_be64(key_number, key);
}

/* ---- the block ---- */

static size_t count_runs(bytes forms)
{
    size_t n = 0;
    for (size_t i = 0; i < forms.n; i++)
        n += (forms.p[i] & ENTRY_BEGINS_RUN) != 0;
    return n;
}

static void put_le32(uint8_t *p, size_t v)
{
    put_be32(p, __builtin_bswap32((uint32_t)v));
}

/* Restores a block's content from its split form: writes all entries, and then the offsets of those
 * with whole keys. Returns false if the input is malformed. The offsets come last because an entry
 * may write past its end. */
static bool join_entries(join_tables *t, bytes forms, reader in, buf *content)
{
    const size_t runs = count_runs(forms), length = content->n;
    if (length < 4 * (runs + 1))
        return false;
    autofree uint8_t *offsets = xmalloc(4 * (runs + 1));
    uint8_t *const start = content->p, *offset = offsets;
    join j = {t, in, start, start + length - 4 * (runs + 1)};
    for (size_t i = 0, n; i < forms.n; i += n) {
        const unsigned form = forms.p[i];
        if (j.in.bad || j.to >= j.end)
            return false;
        if (form & ENTRY_BEGINS_RUN) {
            put_le32(offset, (size_t)(j.to - start));
            offset += 4;
        }
        const bool in_series = is_series(&j, form);
        for (n = 1; in_series && i + n < forms.n && forms.p[i + n] == form;)
            n++;
        if (in_series)
            join_series(&j, form, n);
        else
            join_entry(&j, form);
    }
    put_le32(offset, runs);
    memcpy(j.end, offsets, 4 * (runs + 1));
    return !j.in.bad && j.to == j.end && rd_left(&j.in) == 0;
}

/* Decodes a block's `total` packed numbers into `values`, which has room for twice as many. Points
 * t->sequences at their arrays: key differences, timestamps, and one for each numeric column.
 * Returns false if the input is malformed. */
static bool take_sequences(join_tables *t, reader *r, uint64_t *values, size_t total)
{
    for (size_t i = 0; i < NUMBERS_CELLS + t->columns.n / COLUMN_BYTES; i++) {
        const bool is_column = i >= NUMBERS_CELLS;
        const unsigned width = is_column ? t->columns.p[(i - NUMBERS_CELLS) * COLUMN_BYTES + 4] : 0;
        const uint64_t n = rd_vint(r);
        if (r->bad || n > total || (is_column && (width == 0 || width > sizeof *values)))
            return false;
        if (n)
            number_column_decode(r, values, n, width);
        t->sequences[i] = (sequence){values, values + n};
        values += n;
        total -= n;
    }
    return !r->bad && total == 0 && rd_left(r) == 0;
}

bool block_join(bytes numbers, bytes rest, uint8_t *to, size_t length)
{
    reader n = reader_of(numbers), in = reader_of(rest);
    join_tables t;
    const uint64_t entries = rd_vint(&n), total = rd_vint(&n);
    const size_t columns = rd_u8(&in);
    t.columns = rd_take(&in, columns * COLUMN_BYTES);
    const bytes forms = rd_take(&in, entries);
    if (n.bad || in.bad || columns > SPLIT_CELLS_MAX || total > length)
        return false;
    autofree uint64_t *values = xmalloc((2 * total + 1) * sizeof *values);
    t.shape.n = t.numbers_in_shape = 0;
    t.key = t.next_key = (buf){0};
    const bool good =
        take_sequences(&t, &n, values, total) && join_entries(&t, forms, in, &(buf){to, length});
    buf_done(&t.key);
    buf_done(&t.next_key);
    return good;
}
