/* block_split.c: see block_columns.h. */
#include "base/must.h"
#include "model/key.h"
#include "model/row/packed.h"
#include "model/row/row_format.h"
#include "storage/sstable/block/block_columns.h"

enum { CELL_HEAD = 5, ROW_HEAD = 9, NO_COLUMN = SPLIT_CELLS_MAX };

typedef struct split {
    block_splitter *splitter;
    reader in;
    uint8_t *to; /* in splitter->bytes */
    row_pattern pattern;
    row_shape shape;
    bool has_shape; /* `shape` describes the current pattern */
} split;

static void put_number(split *x, unsigned sequence, uint64_t v)
{
    vec_push(&x->splitter->sequences[sequence], v);
}

static void put_since(split *x, const uint8_t *from, const reader *r)
{
    x->to = put_bytes(x->to, bytes_of(from, (size_t)(r->p - from)));
}

/* ---- keys ---- */

/* Returns the bytes of the entry's key that replace those before `end` in the previous key, or null
 * if the two differ otherwise. */
static bytes take_changed_bytes(reader *r, unsigned bits, bytes last, size_t end)
{
    if (bits != KEY_PLAIN)
        return bits <= sizeof(uint64_t) ? rd_take(r, bits) : BYTES_NULL;
    const size_t from = end - sizeof(uint64_t);
    const bool is_whole = rd_vint(r) == 0;
    const bytes key = rd_vbytes(r);
    return is_whole && key.n == last.n && memcmp(key.p, last.p, from) == 0 &&
                   memcmp(key.p + end, last.p + end, key.n - end) == 0
               ? bytes_of(key.p + from, sizeof(uint64_t))
               : BYTES_NULL;
}

static bool split_key_number(split *x, unsigned bits, bool begins_run)
{
    buf *key = &x->splitter->key;
    const size_t end = block_key_number_end(buf_view(key));
    reader r = x->in;
    if (end == 0 || begins_run != (bits == KEY_PLAIN))
        return false;
    const bytes changed = take_changed_bytes(&r, bits, buf_view(key), end);
    if (!changed.p || (!begins_run && changed.p[0] == key->p[end - changed.n]))
        return false;
    uint8_t *number = key->p + end - sizeof(uint64_t);
    const uint64_t before = get_be64(number);
    uint64_t after = changed.n < sizeof before ? before >> 8 * changed.n : 0;
    for (size_t i = 0; i < changed.n; i++)
        after = after << 8 | changed.p[i];
    put_be64(number, after);
    put_number(x, NUMBERS_KEYS, after - before);
    x->in = r;
    return true;
}

/* If the key begins with the Murmur3 token of its partition key, sets `raw` to that partition key
 * and returns the length of the partition prefix. Otherwise returns 0. */
static size_t find_hashed_partition(bytes key, buf *raw)
{
    const size_t length = key_partition_length(PARTITIONER_MURMUR3, key);
    uint8_t room[TOKEN_FIXED_MAX], *to = buf_reserve(raw, key.n);
    if (length == 0)
        return 0;
    for (size_t i = sizeof(uint64_t); i < length - 2; i += key.p[i] ? 1 : 2)
        *to++ = key.p[i];
    const bytes partition_key = bytes_of(raw->p, (size_t)(to - raw->p));
    raw->n = partition_key.n;
    const bytes token = token_of(PARTITIONER_MURMUR3, partition_key, room);
    return bytes_eq(token, bytes_of(key.p, sizeof(uint64_t))) ? length : 0;
}

static void put_vbytes(split *x, bytes b)
{
    x->to = put_bytes(put_vint(x->to, b.n), b);
}

/* Reads the next entry's key, and stores it in the split block: as a difference from the previous
 * key, without its computable token, or unchanged. Returns the ENTRY_ flags that describe it. */
static unsigned split_key(split *x, unsigned bits, bool begins_run)
{
    block_splitter *s = x->splitter;
    const uint8_t *from = x->in.p;
    if (split_key_number(x, bits, begins_run))
        return ENTRY_KEY_NUMBER;
    const uint64_t last_token = key_head(buf_view(&s->key), 0);
    block_key_take(&s->key, bits, &x->in);
    const bytes key = buf_view(&s->key);
    s->partition_key.n = 0;
    const size_t length =
        key_head(key, 0) == last_token ? 0 : find_hashed_partition(key, &s->partition_key);
    if (length == 0) {
        *x->to++ = (uint8_t)bits;
        put_since(x, from, &x->in);
        return 0;
    }
    put_vbytes(x, buf_view(&s->partition_key));
    if (bytes_eq(bytes_from(key, length), ONLY_ROW))
        return ENTRY_KEY_HASHED | ENTRY_ONLY_ROW;
    put_vbytes(x, bytes_from(key, length));
    return ENTRY_KEY_HASHED;
}

/* ---- columns ---- */

/* Whether the value has the length of a number and is not printable text, which a compressor
 * handles better. */
static bool looks_like_number(bytes value)
{
    if (value.n != 2 && value.n != 4 && value.n != 8)
        return false;
    for (size_t i = 0; i < value.n; i++)
        if (value.p[i] < ' ' || value.p[i] > '~')
            return true;
    return false;
}

/* Returns the position of a column, which it adds if it is new, or NO_COLUMN if there are too many.
 * The first value of a column in the block decides whether it has numbers. Rows mostly have the
 * same columns, so `guess` is tried first. */
static unsigned find_column(block_splitter *s, uint32_t id, bytes value, unsigned guess)
{
    if (guess < s->n_columns && s->columns[guess].id == id)
        return guess;
    for (unsigned i = 0; i < s->n_columns; i++)
        if (s->columns[i].id == id)
            return i;
    if (s->n_columns == SPLIT_CELLS_MAX)
        return NO_COLUMN;
    s->columns[s->n_columns] =
        (struct split_column){id, looks_like_number(value) ? (uint8_t)value.n : 0};
    return s->n_columns++;
}

/* Sets x->shape, the size of each value and whether it is a number, from the pattern row, whose
 * layout the following rows share. Returns false if the numbers cannot be split off such rows. */
static bool learn_shape(split *x)
{
    const row_pattern *p = &x->pattern;
    if (!row_pattern_is_usable(&x->pattern) || p->values > SPLIT_CELLS_MAX)
        return false;
    reader r = reader_of(bytes_from(p->value, p->head_bytes));
    unsigned column = NO_COLUMN;
    for (x->shape.n = 0; rd_left(&r);) {
        const uint8_t *head = rd_take(&r, CELL_HEAD).p;
        if (*head & HEAD_EMPTY)
            continue;
        const bytes value = rd_vbytes(&r);
        column = find_column(x->splitter, get_be32(head + 1), value, x->shape.n ? column + 1 : 0);
        const unsigned width = column == NO_COLUMN ? 0 : x->splitter->columns[column].width;
        if (width && (value.n != width || head[CELL_HEAD] != width))
            return false;
        x->shape.values[x->shape.n++] =
            (struct shape_value){(uint16_t)value.n, width ? (uint8_t)(NUMBERS_CELLS + column) : 0};
    }
    return true;
}

/* ---- values ---- */

static inline void split_cell(split *x, struct shape_value v, bool has_length, reader *r)
{
    const uint8_t *from = r->p;
    const bytes value = has_length ? rd_vbytes(r) : rd_take(r, v.bytes);
    if (!v.sequence)
        put_since(x, from, r);
    else
        put_number(x, v.sequence,
                   v.bytes == 8   ? get_be64(value.p)
                   : v.bytes == 4 ? (uint64_t)(int32_t)get_be32(value.p)
                                  : (uint64_t)(int16_t)get_be16(value.p));
}

static unsigned split_whole_value(split *x)
{
    const bytes value = rd_vbytes(&x->in);
    row_pattern_set(&x->pattern, value);
    x->to = put_vint(x->to, value.n);
    x->has_shape = learn_shape(x);
    if (!x->has_shape) {
        x->to = put_bytes(x->to, value);
        return 0;
    }
    *x->to++ = value.p[0];
    put_number(x, NUMBERS_TIMESTAMPS, x->pattern.timestamp);
    x->to = put_bytes(x->to, bytes_of(value.p + ROW_HEAD, x->pattern.head_bytes - ROW_HEAD));
    reader r = reader_of(bytes_from(value, x->pattern.head_bytes));
    for (unsigned i = 0; rd_left(&r);) {
        const bytes head = rd_take(&r, CELL_HEAD);
        x->to = put_bytes(x->to, head);
        if (!(head.p[0] & HEAD_EMPTY))
            split_cell(x, x->shape.values[i++], true, &r);
    }
    return ENTRY_SPLIT;
}

/* Whether each number in `cells` has the width of its column. Each value there follows its
 * length. */
static bool has_same_widths(const row_shape *shape, bytes cells)
{
    reader r = reader_of(cells);
    for (unsigned i = 0; i < shape->n; i++) {
        if (shape->values[i].sequence && *r.p != shape->values[i].bytes)
            return false;
        rd_vbytes(&r);
    }
    return true;
}

static unsigned split_packed_row(split *x, unsigned packing)
{
    const bool has_lengths = packing > PACKED_LENGTHS;
    reader after_timestamp = x->in;
    row_take_difference(&after_timestamp);
    const bytes cells = row_skip_packed(&x->pattern, packing, &x->in);
    put_number(x, NUMBERS_TIMESTAMPS, x->pattern.timestamp);
    put_since(x, after_timestamp.p, &(reader){cells.p});
    if (!x->has_shape || (has_lengths && !has_same_widths(&x->shape, cells))) {
        put_vbytes(x, cells);
        return 0;
    }
    reader r = reader_of(cells);
    for (unsigned i = 0; i < x->shape.n; i++)
        split_cell(x, x->shape.values[i], has_lengths, &r);
    return ENTRY_SPLIT;
}

/* ---- the block ---- */

static void put_sequence(block_splitter *s, unsigned i, unsigned width)
{
    const size_t n = s->sequences[i].n;
    buf_vint(&s->numbers, n);
    vec_reserve(&s->sequences[i], 2 * n);
    if (n)
        number_column_encode(s->sequences[i].p, n, width, &s->numbers);
    s->sequences[i].n = 0;
}

static void put_result(block_splitter *s)
{
    size_t total = 0;
    unsigned with_numbers = 0;
    for (unsigned i = 0; i < NUMBERS_CELLS + s->n_columns; i++)
        total += s->sequences[i].n;
    for (unsigned i = 0; i < s->n_columns; i++)
        with_numbers += s->columns[i].width > 0;
    buf_vint(&s->numbers, s->forms.n);
    buf_vint(&s->numbers, total);
    put_sequence(s, NUMBERS_KEYS, 0);
    put_sequence(s, NUMBERS_TIMESTAMPS, 0);
    buf_u8(&s->rest, (uint8_t)with_numbers);
    for (unsigned i = 0; i < s->n_columns; i++) {
        if (!s->columns[i].width)
            continue;
        buf_be32(&s->rest, s->columns[i].id);
        buf_u8(&s->rest, s->columns[i].width);
        put_sequence(s, NUMBERS_CELLS + i, s->columns[i].width);
    }
    buf_bytes(&s->rest, buf_view(&s->forms));
    buf_bytes(&s->rest, buf_view(&s->bytes));
}

void block_split(block_splitter *s, bytes content)
{
    const uint8_t *count = content.p + content.n - 4, *run = count - 4 * (size_t)get_le32(count);
    s->numbers.n = s->rest.n = s->forms.n = s->bytes.n = s->key.n = 0;
    s->n_columns = 0;
    split x = {.splitter = s, .in = {content.p, run}, .to = buf_reserve(&s->bytes, 2 * content.n)};
    while (rd_left(&x.in)) {
        const bool begins_run = run < count && x.in.p == content.p + get_le32(run);
        const unsigned head = rd_u8(&x.in), packing = head >> KEY_BITS;
        unsigned form = packing | (begins_run ? ENTRY_BEGINS_RUN : 0);
        form |= split_key(&x, head % (1 << KEY_BITS), begins_run);
        form |= packing == PACKED_NOT ? split_whole_value(&x) : split_packed_row(&x, packing);
        must(!x.in.bad);
        buf_u8(&s->forms, (uint8_t)form);
        run += begins_run ? 4 : 0;
    }
    s->bytes.n = (size_t)(x.to - s->bytes.p);
    put_result(s);
}

void block_splitter_done(block_splitter *s)
{
    buf *all[] = {&s->numbers, &s->rest, &s->forms, &s->bytes, &s->key, &s->partition_key};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        buf_done(all[i]);
    for (size_t i = 0; i < sizeof s->sequences / sizeof *s->sequences; i++)
        vec_done(&s->sequences[i]);
}
