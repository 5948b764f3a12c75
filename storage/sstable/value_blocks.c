/* value_blocks.c: see value_blocks.h.
 *
 *   stub   00 | vint n | n x vint: the index of a cell, ascending | the row without their values
 */
#include "storage/sstable/value_blocks.h"

#include "runtime/rare_path.h"

enum { STUB_MARK = 0 }; /* no encoded row with cells begins with this byte */

/* ---- writing ---- */

static bool is_large(const cell *c, size_t min_bytes)
{
    return c->value.n >= min_bytes && !cell_is_valued(c, &(column_filter){0});
}

/* Whether encoding the row again gives the same bytes. Repair hashes encoded rows, so a reader must
 * get exactly the bytes that were written. */
static bool encodes_alike(const row *r, bytes encoded)
{
    buf again = {0};
    row_encode(r, &again);
    const bool alike = bytes_eq(buf_view(&again), encoded);
    buf_done(&again);
    return alike;
}

static bool split_decoded(split_row *s, row *r, bytes encoded, size_t min_bytes)
{
    for (uint32_t i = 0; i < r->n_cells; i++)
        if (is_large(&r->cells[i], min_bytes))
            vec_push(&s->values, r->cells[i].value);
    if (s->values.n == 0 || !encodes_alike(r, encoded))
        return false;
    buf_u8(&s->stub, STUB_MARK);
    buf_vint(&s->stub, s->values.n);
    for (uint32_t i = 0; i < r->n_cells; i++) {
        if (!is_large(&r->cells[i], min_bytes))
            continue;
        buf_vint(&s->stub, i);
        r->cells[i].value = BYTES_EMPTY;
    }
    row_encode(r, &s->stub);
    return true;
}

bool split_row_set(split_row *s, bytes encoded, size_t min_bytes)
{
    arena scratch;
    row r;
    s->stub.n = s->values.n = 0;
    arena_init(&scratch, 1024);
    const bool splits =
        row_decode(encoded, &scratch, &r, NULL) == 0 && split_decoded(s, &r, encoded, min_bytes);
    arena_done(&scratch);
    return splits;
}

void split_row_done(split_row *s)
{
    buf_done(&s->stub);
    vec_done(&s->values);
}

/* ---- reading ---- */

typedef struct joining {
    joined_row *to;
    table_cursor *cursor;
    arena scratch;
    row row;
    uint32_t n;     /* the number of large values */
    reader indexes; /* the indexes of their cells */
    bytes bare;     /* the encoded row without the large values */
    vec(block *) blocks;
    size_t loaded_bytes;
} joining;

static int malformed(const table_cursor *c, err_info *err)
{
    return err_set(err, ERR_CORRUPT, "the large values of a row in block %u are malformed",
                   c->number);
}

static int decode_stub(joining *x, err_info *err)
{
    reader r = reader_of(x->cursor->value);
    r.bad = rd_u8(&r) != STUB_MARK;
    r.bad |= rd_vint(&r) != x->n;
    x->indexes = r;
    for (uint32_t i = 0; i < x->n && !r.bad; i++)
        rd_vint(&r);
    x->bare = rd_take(&r, rd_left(&r));
    return r.bad || row_decode(x->bare, &x->scratch, &x->row, NULL) < 0 ? malformed(x->cursor, err)
                                                                        : 0;
}

/* Charges a value to the cursor's account. At first it needs twice its size, because it is held
 * both in its block and in the joined row. */
static int charge(joining *x, size_t length, err_info *err)
{
    memory_account *account = x->cursor->account;
    x->loaded_bytes += length;
    if (!account)
        return 0;
    if (!account_try(account, 2 * length))
        return err_set(err, ERR_NEEDS_MEMORY, "no memory for a value of %zu bytes", length);
    account_resize(account, &x->to->charged, 2 * x->loaded_bytes);
    return 0;
}

/* Returns the value in a value block, or null if the block is malformed. The block has one entry,
 * whose key is empty. */
static bytes value_in(const block *b)
{
    reader r = reader_of(bytes_of(b->entries, b->end));
    const bytes head = rd_take(&r, 3), value = rd_vbytes(&r);
    return r.bad || rd_left(&r) || !bytes_eq(head, BYTES_LIT("\0\0\0")) ? BYTES_NULL : value;
}

static int co_fn load_value(joining *x, uint32_t number, cell *to, err_info *err)
{
    table_cursor *c = x->cursor;
    block_place at;
    block *b;
    int r = table_place_block(c->table, &c->page, number, &at, err);
    if (r == 0)
        r = charge(x, at.length, err);
    if (r == 0)
        r = table_cursor_read_value(c, &at, &b, err);
    if (r < 0)
        return r;
    vec_push(&x->blocks, b);
    to->value = value_in(b);
    return to->value.n ? 0 : malformed(c, err);
}

static int co_fn load_values(joining *x, err_info *err)
{
    value_filter *f = x->to->filter;
    int r = 0;
    for (uint32_t i = 0; i < x->n && r == 0; i++) {
        const uint64_t index = rd_vint(&x->indexes);
        cell *c = index < x->row.n_cells ? &x->row.cells[index] : NULL;
        if (!c || c->value.n || c->flags & (CELL_TOMBSTONE | CELL_COUNTER))
            return malformed(x->cursor, err);
        if (!f || cell_is_valued(c, f->valued)) {
            r = load_value(x, x->cursor->number + 1 + i, c, err);
        } else {
            REACHED("a read skips a value block");
            f->has_omitted = true;
        }
    }
    return r;
}

static int co_fn join(joining *x, err_info *err)
{
    int r = decode_stub(x, err);
    if (r == 0)
        r = load_values(x, err);
    if (r < 0)
        return r;
    if (x->blocks.n)
        row_encode(&x->row, &x->to->row);
    x->cursor->value = x->blocks.n ? buf_view(&x->to->row) : x->bare;
    return 0;
}

int co_fn joined_row_arrive(joined_row *j, table_cursor *c, err_info *err)
{
    if (j->row.p)
        joined_row_release(j, c);
    j->missing = 0;
    return table_cursor_count_values(c, &j->missing, err);
}

int co_fn joined_row_load(joined_row *j, table_cursor *c, err_info *err)
{
    if (!j->missing)
        return 0;
    joining x = {.to = j, .cursor = c, .n = j->missing};
    j->missing = 0;
    arena_init(&x.scratch, 1024);
    int r = join(&x, err);
    for (size_t i = 0; i < x.blocks.n; i++)
        block_unref(x.blocks.p[i]);
    vec_done(&x.blocks);
    arena_done(&x.scratch);
    if (j->charged)
        account_resize(c->account, &j->charged, j->row.n);
    return r;
}

void joined_row_release(joined_row *j, const table_cursor *c)
{
    buf_done(&j->row);
    if (j->charged)
        account_resize(c->account, &j->charged, 0);
}
