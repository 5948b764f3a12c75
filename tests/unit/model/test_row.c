#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gen.h"
#include "model/row/plain.h"
#include "model/row/spelling.h"
#include "tests/unit/test_main.h"

static arena A;

static row *copy(const row *r)
{
    row *c = arena_new(&A, row);
    *c = *r;
    c->cells = arena_array(&A, cell, r->n_cells);
    c->column_deletions = arena_array(&A, column_deletion, r->n_column_deletions);
    for (uint32_t i = 0; i < r->n_cells; i++)
        c->cells[i] = r->cells[i];
    for (uint32_t i = 0; i < r->n_column_deletions; i++)
        c->column_deletions[i] = r->column_deletions[i];
    return c;
}

static cell plain(int64_t timestamp, const char *value)
{
    return (cell){.column = 1,
                  .timestamp = timestamp,
                  .local_s = NO_DELETION_TIME,
                  .value = bytes_str(value)};
}

static cell tombstone(int64_t timestamp, uint32_t local_s)
{
    return (cell){.column = 1, .flags = CELL_TOMBSTONE, .timestamp = timestamp, .local_s = local_s};
}

static cell expiring(int64_t timestamp, uint32_t expiry_s, const char *value)
{
    return (cell){.column = 1,
                  .flags = CELL_EXPIRING,
                  .timestamp = timestamp,
                  .ttl_s = 5,
                  .local_s = expiry_s,
                  .value = bytes_str(value)};
}

static void check_wins(cell winner, cell loser)
{
    cell m = cell_merge(&winner, &loser, &A), n = cell_merge(&loser, &winner, &A);
    assert_int_equal(m.flags, winner.flags);
    assert_int_equal(m.local_s, winner.local_s);
    assert_true(bytes_eq(m.value, winner.value));
    assert_true(bytes_eq(n.value, winner.value) && n.flags == winner.flags);
}

static bool same_merge(const row *a, const row *b, const row *c, const row *d)
{
    return row_same(row_merge(a, b, &A), row_merge(c, d, &A));
}

/* What was dropped makes no difference once the newer is merged in. */
static void test_overwritten(void **state)
{
    (void)state;
    gen g;
    unsigned changed = 0;
    gen_init(&g, 5);
    for (int i = 0; i < 3000; i++) {
        row *older = gen_row(&g), *newer = gen_row(&g);
        row_normalize(older);
        row_normalize(newer);
        row *less = copy(older);
        changed += row_drop_overwritten(less, newer);
        assert_true(same_merge(less, newer, older, newer));
    }
    assert_true(changed > 500);
    gen_done(&g);
}

static void test_reconcile(void **state)
{
    (void)state;
    check_wins(plain(2, "a"), plain(1, "b"));
    check_wins(plain(2, "a"), tombstone(1, 100));
    check_wins(tombstone(1, 5), plain(1, "z"));
    check_wins(tombstone(1, 5), expiring(1, 100, "z"));
    check_wins(expiring(1, 100, "a"), plain(1, "z"));
    check_wins(expiring(1, 100, "a"), expiring(1, 99, "b"));
    check_wins(expiring(1, 100, "b"), expiring(1, 100, "a"));
    check_wins(plain(1, "\xff"), plain(1, "a"));
    check_wins(plain(1, "ab"), plain(1, "a"));
    check_wins(tombstone(1, 6), tombstone(1, 5));
    cell c = {.column = 1,
              .flags = CELL_COUNTER,
              .timestamp = 9,
              .local_s = NO_DELETION_TIME,
              .value = BYTES_EMPTY};
    check_wins(tombstone(1, 5), c);
}

static void test_expiry(void **state)
{
    (void)state;
    cell c = expiring(1, 100, "a");
    assert_true(cell_is_live(&c, 99));
    assert_false(cell_is_live(&c, 100));
    row r = {.live = LIVENESS_NONE, .deletion = DELETION_NONE, .n_cells = 1, .cells = &c};
    assert_true(row_purge(&r, 100, 96, INT64_MAX) == false); /* deleted at 95 */
    c = expiring(1, 100, "a");
    r.n_cells = 1;
    assert_true(row_purge(&r, 100, 95, INT64_MAX));
    assert_int_equal(c.flags, CELL_TOMBSTONE);
    assert_int_equal(c.local_s, 95);
    assert_true(row_purge(&r, 100, 96, 1)); /* something as old may be elsewhere */
    assert_false(row_purge(&r, 100, 96, 2));
}

static void test_counters(void **state)
{
    (void)state;
    counter_shard s[] = {{{2}, 3, 30}, {{1}, 1, -5}, {{2}, 4, 7}};
    bytes v = counter_build(&A, s, 3);
    assert_int_equal(v.n, 64);
    assert_int_equal(counter_total(v), 2);
    counter_shard t[] = {{{3}, 1, 100}, {{1}, 9, 1}};
    assert_int_equal(counter_total(counter_merge(v, counter_build(&A, t, 2), &A)), 108);
    assert_int_equal(counter_total(BYTES_EMPTY), 0);
}

static void check_laws(gen *g)
{
    row *a = gen_row(g), *b = gen_row(g), *c = gen_row(g);
    row *ab = row_merge(a, b, &A);
    assert_true(row_same(ab, row_merge(b, a, &A)));
    assert_true(row_same(row_merge(ab, c, &A), row_merge(a, row_merge(b, c, &A), &A)));
    assert_true(row_same(ab, row_merge(ab, ab, &A)));
    assert_true(row_same(ab, row_merge(ab, a, &A)));
    row *na = copy(a);
    row_normalize(na);
    assert_true(row_same(na, row_merge(a, a, &A)));
    assert_true(row_same(ab, row_merge(na, b, &A)));
}

static void test_merge_laws(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 30; seed++) {
        gen g;
        gen_init(&g, seed);
        g.times = 1 + seed % 4;
        g.counters = g.no_row_delete = seed % 2;
        for (int i = 0; i < 1500; i++) {
            check_laws(&g);
            arena_reset(&g.arena);
            arena_reset(&A);
        }
        gen_done(&g);
    }
}

/* What a reader sees, as an encoded row without tombstones. */
static row *visible(const row *r, int64_t now_s)
{
    row *v = copy(r);
    row_purge(v, now_s, INT64_MAX, INT64_MAX);
    if (!liveness_is_live(v->live, now_s))
        v->live = LIVENESS_NONE;
    return v;
}

static int64_t oldest(const row *r)
{
    int64_t t = r->live.timestamp != NO_TIMESTAMP ? r->live.timestamp : INT64_MAX;
    for (uint32_t i = 0; i < r->n_cells; i++)
        t = r->cells[i].timestamp < t ? r->cells[i].timestamp : t;
    return t;
}

/* Purging one side first, with the bound that the other side's data sets, changes nothing that can
 * be seen; without a bound it would bring data back. */
static void test_purge_then_merge(void **state)
{
    (void)state;
    for (unsigned seed = 1; seed <= 20; seed++) {
        gen g;
        gen_init(&g, seed);
        g.expiry_by_time = true;
        for (int i = 0; i < 2000; i++) {
            row *a = gen_row(&g), *b = gen_row(&g);
            int64_t now_s = 9 + gen_below(&g, 7);
            row *early = copy(a);
            row_purge(early, now_s, 5 + gen_below(&g, 10), oldest(b));
            row *x = row_merge(early, b, &A), *y = row_merge(a, b, &A);
            assert_true(row_same(visible(x, now_s), visible(y, now_s)));
            assert_true(row_is_live(x, now_s) == row_is_live(y, now_s));
            arena_reset(&g.arena);
            arena_reset(&A);
        }
        gen_done(&g);
    }
}

static void test_codec(void **state)
{
    (void)state;
    gen g;
    gen_init(&g, 77);
    g.counters = true;
    for (int i = 0; i < 30000; i++) {
        row *r = gen_row(&g), back, cut;
        buf b = {0}, again = {0};
        row_encode(r, &b);
        assert_int_equal(row_decode(buf_view(&b), &A, &back, NULL), 0);
        assert_int_equal(back.n_cells, r->n_cells);
        assert_true(back.live.timestamp == r->live.timestamp && back.live.ttl_s == r->live.ttl_s &&
                    back.live.expiry_s == r->live.expiry_s);
        for (uint32_t k = 0; k < r->n_cells; k++) {
            const cell *x = &r->cells[k], *y = &back.cells[k];
            assert_true(x->column == y->column && x->flags == y->flags && x->ttl_s == y->ttl_s &&
                        x->local_s == y->local_s && x->timestamp == y->timestamp);
            assert_true(bytes_eq(x->path, y->path) && bytes_eq(x->value, y->value));
        }
        row_encode(&back, &again);
        assert_true(bytes_eq(buf_view(&b), buf_view(&again)));
        for (size_t n = 0; n < b.n; n++)
            assert_int_equal(row_decode(bytes_of(b.p, n), &A, &cut, NULL), ERR_CORRUPT);
        buf_done(&b);
        buf_done(&again);
        arena_reset(&g.arena);
        arena_reset(&A);
    }
    gen_done(&g);
}

/* An insert as clients make them: one timestamp, all columns, perhaps a ttl. */
static row *gen_insert(gen *g)
{
    row *r = arena_new(&g->arena, row);
    int32_t ttl_s = gen_below(g, 3) == 0 ? 5 : NO_TTL;
    int64_t timestamp = 1 + gen_below(g, 4);
    r->live = LIVENESS_NONE;
    r->deletion = DELETION_NONE;
    if (gen_below(g, 3))
        r->live = (liveness){timestamp, ttl_s, ttl_s ? 12 : NO_DELETION_TIME};
    r->cells = arena_array(&g->arena, cell, 4);
    for (column_id id = 1; id <= 4; id++)
        if (gen_below(g, 5))
            r->cells[r->n_cells++] = (cell){.column = id,
                                            .flags = ttl_s ? CELL_EXPIRING : 0,
                                            .ttl_s = ttl_s,
                                            .local_s = ttl_s ? 12 : NO_DELETION_TIME,
                                            .timestamp = timestamp,
                                            .value = bytes_str(gen_below(g, 2) ? "v" : "")};
    return r;
}

static bool is_named(const column_filter *f, const cell *c)
{
    bool named = column_filter_has(f, c->column);
    for (uint32_t i = 0; i < f->n_elements; i++)
        named |= cell_order(&f->elements[i], c) == 0;
    return named;
}

/* The cells that a reader with this filter can tell apart: all but the live ones that it does not
 * name, with their spellings. */
static row *telling_cells(const row *r, const column_filter *f, int64_t now_s)
{
    row *x = row_copy(r, &A);
    x->n_cells = 0;
    cell live = {0};
    for (const cell *c = r->cells; c < r->cells + r->n_cells; c++)
        if (!is_named(f, c) && cell_is_live(c, now_s))
            live = *c;
        else if (!cell_spells(c, &live))
            x->cells[x->n_cells++] = *c;
    return x;
}

/* A row whose column 2 has up to 40 elements, most of them live and alike. */
static row *gen_collection(gen *g)
{
    row *r = gen_row(g);
    cell *cells = arena_array(&g->arena, cell, r->n_cells + 40);
    memcpy(cells, r->cells, r->n_cells * sizeof *cells);
    r->cells = cells;
    for (int i = 0; i < 40; i++) {
        cell c = {.column = 2, .timestamp = 1, .local_s = NO_DELETION_TIME};
        if (gen_below(g, 4) == 0)
            c = gen_cell(g);
        c.path = arena_copy(&g->arena, bytes_of(&(uint8_t){'a' + i}, 1));
        cells[r->n_cells] = c;
        r->n_cells += c.column == 2;
    }
    row_sort(r, &g->arena);
    return r;
}

static void test_decode_columns(void **state)
{
    (void)state;
    gen g;
    unsigned shorter = 0;
    gen_init(&g, 78);
    for (int i = 0; i < 30000; i++) {
        row *r = i % 2 ? gen_insert(&g) : i % 4 ? gen_collection(&g) : gen_row(&g), some;
        unsigned wanted = gen_below(&g, 64) & gen_below(&g, 64);
        int64_t now_s = gen_below(&g, 20);
        column_id ids[6];
        const cell elements[] = {{.column = 2, .path = bytes_str("f")},
                                 {.column = 2, .path = bytes_str("g")},
                                 {.column = 2, .path = bytes_str("x")}};
        column_filter f = {0, ids, .n_elements = gen_below(&g, 4), .elements = elements};
        for (column_id id = 0; id < 6; id++)
            if (wanted >> id & 1)
                ids[f.n++] = id;
        buf b = {0};
        row_encode(r, &b);
        assert_int_equal(row_decode_columns(buf_view(&b), &f, now_s, &A, &some, NULL), 0);
        assert_int_equal(row_is_live(&some, now_s), row_is_live(r, now_s));
        assert_true(row_same(telling_cells(&some, &f, now_s), telling_cells(r, &f, now_s)));
        assert_true(some.n_cells <= telling_cells(r, &f, now_s)->n_cells + 3);
        shorter += some.n_cells < r->n_cells;
        b.p[gen_below(&g, (unsigned)b.n)] ^= (uint8_t)(1 << gen_below(&g, 8));
        int code = row_decode_columns(buf_view(&b), &f, now_s, &A, &some, NULL);
        assert_true(code == 0 || code == ERR_CORRUPT);
        buf_done(&b);
        arena_reset(&g.arena);
        arena_reset(&A);
    }
    assert_true(shorter > 5000);
    gen_done(&g);
}

/* Tells of a row what decoding it tells, or nothing; and takes nothing that cannot be decoded. */
static void check_plain(bytes encoded, unsigned *ret_plain)
{
    plain_row p;
    row r;
    if (!plain_row_decode(encoded, &p))
        return;
    ++*ret_plain;
    assert_int_equal(row_decode(encoded, &A, &r, NULL), 0);
    assert_true(deletion_is_none(r.deletion) && r.n_column_deletions == 0);
    assert_int_equal(p.marker, r.live.timestamp != NO_TIMESTAMP);
    assert_true(!p.marker || (r.live.timestamp == p.timestamp && r.live.ttl_s == NO_TTL));
    assert_int_equal(p.n, r.n_cells);
    for (unsigned i = 0; i < p.n; i++) {
        const cell *c = &r.cells[i];
        assert_true(c->column == p.columns[i] && c->timestamp == p.timestamp);
        assert_true(c->flags == 0 && !c->path.p);
    }
}

static void test_plain(void **state)
{
    (void)state;
    gen g;
    unsigned n = 0, damaged = 0;
    gen_init(&g, 6);
    for (int i = 0; i < 20000; i++) {
        buf b = {0};
        row_encode(i % 4 ? gen_insert(&g) : gen_row(&g), &b);
        check_plain(buf_view(&b), &n);
        b.p[gen_below(&g, (unsigned)b.n)] ^= (uint8_t)(1 << gen_below(&g, 8));
        check_plain(bytes_of(b.p, b.n - gen_below(&g, 2)), &damaged);
        buf_done(&b);
        arena_reset(&g.arena);
        arena_reset(&A);
    }
    assert_true(n > 5000 && damaged > 1000);
    gen_done(&g);
}

static void test_merge_encoded(void **state)
{
    (void)state;
    gen g;
    gen_init(&g, 5);
    for (int i = 0; i < 60000; i++) {
        row *a = i % 2 ? gen_insert(&g) : gen_row(&g), *b = i % 4 ? gen_insert(&g) : gen_row(&g);
        buf x = {0}, y = {0}, out = {0}, expected = {0};
        row_normalize(a);
        row_normalize(b);
        row_encode(a, &x);
        row_encode(b, &y);
        assert_int_equal(row_merge_encoded(buf_view(&x), buf_view(&y), &A, &out, NULL), 0);
        row_encode(row_merge(a, b, &A), &expected);
        assert_true(bytes_eq(buf_view(&out), buf_view(&expected)));
        buf_done(&x);
        buf_done(&y);
        buf_done(&out);
        buf_done(&expected);
        arena_reset(&g.arena);
        arena_reset(&A);
    }
    gen_done(&g);
}

static void check_encoded_rows(const mutation *m, bytes encoded)
{
    encoded_rows rows;
    buf b = {0};
    encoded_rows_open(&rows, encoded);
    if (m->static_row)
        row_encode(m->static_row, &b);
    assert_true(bytes_eq(rows.static_row, m->static_row ? buf_view(&b) : BYTES_NULL));
    for (uint32_t i = 0; i < m->n_rows; i++) {
        bytes clustering;
        b.n = 0;
        row_encode(&m->rows[i], &b);
        assert_true(bytes_eq(encoded_rows_next(&rows, &clustering), buf_view(&b)));
        assert_true(bytes_eq(clustering, m->rows[i].clustering));
    }
    buf_done(&b);
}

static void test_mutation(void **state)
{
    (void)state;
    gen g;
    gen_init(&g, 9);
    for (int i = 0; i < 3000; i++) {
        mutation m = {.key = BYTES_LIT("key"), .deletion = DELETION_NONE}, back;
        memset(m.table.b, i & 0xff, 16);
        if (gen_below(&g, 2))
            m.deletion = (deletion){7, 8};
        if (gen_below(&g, 2))
            m.static_row = gen_row(&g);
        m.n_rows = gen_below(&g, 3);
        m.rows = arena_array(&A, row, m.n_rows);
        for (uint32_t k = 0; k < m.n_rows; k++) {
            m.rows[k] = *gen_row(&g);
            m.rows[k].clustering = BYTES_LIT("\x38");
        }
        range_tombstone range = {BYTES_LIT("\x20"), BYTES_LIT("\x60"), {3, 4}};
        m.n_ranges = gen_below(&g, 2);
        m.ranges = &range;
        buf b = {0}, again = {0};
        mutation_encode(&m, &b);
        assert_int_equal(mutation_decode(buf_view(&b), &A, &back, NULL), 0);
        mutation_encode(&back, &again);
        assert_true(bytes_eq(buf_view(&b), buf_view(&again)));
        assert_true(mutation_size(&m) > 0);
        check_encoded_rows(&m, buf_view(&b));
        for (size_t n = 0; n < b.n; n++) {
            mutation cut;
            assert_int_equal(mutation_decode(bytes_of(b.p, n), &A, &cut, NULL), ERR_CORRUPT);
        }
        buf_done(&b);
        buf_done(&again);
        arena_reset(&g.arena);
        arena_reset(&A);
    }
    gen_done(&g);
}

static void test_extremes(void **state)
{
    (void)state;
    int64_t times[] = {INT64_MIN + 1, -1, 0, 1, INT64_MAX};
    for (int i = 0; i < 5; i++)
        for (int j = 0; j < 5; j++) {
            cell c = plain(times[j], "v");
            row r = {.live = {times[i], NO_TTL, NO_DELETION_TIME},
                     .deletion = DELETION_NONE,
                     .n_cells = 1,
                     .cells = &c},
                back;
            buf b = {0};
            row_encode(&r, &b);
            assert_int_equal(row_decode(buf_view(&b), &A, &back, NULL), 0);
            assert_true(back.live.timestamp == times[i] && back.cells[0].timestamp == times[j]);
            buf_done(&b);
        }
    assert_true(column_id_of(BYTES_LIT("a")) != column_id_of(BYTES_LIT("b")));
}

static void test_late_times(void **state)
{
    (void)state;
    static const uint32_t times[] = {0, LATE_TIME_S - 1, LATE_TIME_S, 1u << 31, UINT32_MAX - 1};
    for (size_t i = 0; i < 2 * (sizeof times / sizeof *times); i++) {
        uint32_t s = times[i / 2];
        cell c = i % 2 ? tombstone(1, s) : expiring(1, s, "v");
        row r = {.live = LIVENESS_NONE, .deletion = DELETION_NONE, .n_cells = 1, .cells = &c}, back;
        deletion d;
        buf b = {0};
        row_encode(&r, &b);
        assert_int_equal(b.p[0] >> 7, s >= LATE_TIME_S); /* earlier releases refuse this flag */
        assert_int_equal(row_decode(buf_view(&b), &A, &back, NULL), 0);
        assert_int_equal(back.cells[0].local_s, s);
        b.p[0] &= 0x7F; /* they wrote signed times */
        assert_int_equal(row_decode(buf_view(&b), &A, &back, NULL), 0);
        assert_int_equal(back.cells[0].local_s, s < LATE_TIME_S ? s : 0);
        b.n = 0;
        deletion_encode((deletion){1, s}, &b);
        assert_true(deletion_decode(buf_view(&b), &d) == 0 && d.local_s == s);
        buf_done(&b);
    }
    check_wins(expiring(1, UINT32_MAX - 1, "v"), expiring(1, 10, "v"));
    assert_int_equal(time_stored(NO_DELETION_TIME), 0x7FFFFFFF);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reconcile),      cmocka_unit_test(test_overwritten),
        cmocka_unit_test(test_expiry),         cmocka_unit_test(test_counters),
        cmocka_unit_test(test_merge_laws),     cmocka_unit_test(test_purge_then_merge),
        cmocka_unit_test(test_codec),          cmocka_unit_test(test_plain),
        cmocka_unit_test(test_merge_encoded),  cmocka_unit_test(test_mutation),
        cmocka_unit_test(test_extremes),       cmocka_unit_test(test_late_times),
        cmocka_unit_test(test_decode_columns),
    };
    arena_init(&A, 65536);
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
