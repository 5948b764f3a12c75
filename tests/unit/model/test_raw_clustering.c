/* A row gives its clustering back byte for byte, whatever types it has, and is no more for it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/row/raw_clustering.h"
#include "tests/unit/test_main.h"
#include "types_gen.h"

static arena A;

typedef struct sample {
    const type *types[3];
    bool desc[3];
    clustering_type ct;
    unsigned n; /* Thrift's names may have fewer components than the table */
    bytes values[3];
} sample;

static void draw(types_gen *g, sample *s)
{
    s->ct = (clustering_type){1 + gen_less_than(g, 3), s->types, s->desc, true};
    s->n = 1 + gen_less_than(g, s->ct.n);
    for (unsigned i = 0; i < s->ct.n; i++) {
        s->types[i] = gen_type(g, 2);
        s->desc[i] = gen_less_than(g, 2);
        s->values[i] = gen_less_than(g, 12) ? gen_value(g, s->types[i]) : BYTES_NULL;
        s->ct.exact &= type_key_is_exact(s->types[i]);
    }
}

static row written(const sample *s, const bytes *values, int64_t timestamp)
{
    row r = {.live = LIVENESS_NONE, .deletion = DELETION_NONE};
    buf b = {0};
    clustering_encode(&s->ct, values, s->n, &b);
    r.clustering = arena_copy(&A, buf_view(&b));
    buf_done(&b);
    row_keep_clustering(&r, &s->ct, values, s->n, (liveness){timestamp, NO_TTL, NO_DELETION_TIME},
                        &A);
    return r;
}

static bool gives(const sample *s, const row *r, const bytes *want)
{
    bytes back[3];
    if (row_clustering(r, &s->ct, 0, &A, back) != (int)s->n)
        return false;
    bool same = true;
    for (unsigned i = 0; i < s->ct.n; i++) {
        bytes w = i < s->n ? want[i] : BYTES_NULL;
        same &= bytes_is_null(back[i]) == bytes_is_null(w) && bytes_eq(back[i], w);
    }
    return same;
}

static void any_values(void **state)
{
    (void)state;
    types_gen g = {.seed = 7, .a = &A};
    unsigned kept = 0;
    for (int i = 0; i < 20000; i++) {
        arena_reset(&A);
        sample s;
        draw(&g, &s);
        row r = written(&s, s.values, 10);
        kept += r.n_cells;
        assert_true(!r.n_cells || !s.ct.exact);
        assert_true(gives(&s, &r, s.values));
        buf b = {0};
        row_encode(&r, &b);
        row back;
        assert_int_equal(row_decode(buf_view(&b), &A, &back, NULL), 0);
        back.clustering = r.clustering;
        assert_true(gives(&s, &back, s.values));
        buf_done(&b);
    }
    assert_true(kept > 500);
}

static const bytes ONE = BYTES_LIT("\0\0\0\0\x01"), ONE_00 = BYTES_LIT("\0\0\0\2\x64"),
                   ONE_000 = BYTES_LIT("\0\0\0\3\x03\xe8");

static sample decimals(void)
{
    return (sample){.types = {type_native(TYPE_DECIMAL)}, .ct = {.n = 1}, .n = 1};
}

static void the_newest_counts(void **state)
{
    (void)state;
    arena_reset(&A);
    sample s = decimals();
    s.ct.types = s.types;
    s.ct.desc = s.desc;
    row a = written(&s, &ONE_00, 10), b = written(&s, &ONE_000, 20), c = written(&s, &ONE, 30);
    assert_true(bytes_eq(a.clustering, b.clustering) && bytes_eq(a.clustering, c.clustering));
    assert_int_equal(c.n_cells, 0);
    assert_true(gives(&s, row_merge(&a, &b, &A), &ONE_000));
    assert_true(gives(&s, row_merge(&b, &a, &A), &ONE_000));
    assert_true(gives(&s, row_merge(&c, &a, &A), &ONE_00));
    row dead = {.clustering = a.clustering, .live = LIVENESS_NONE, .deletion = {15, 1}};
    assert_true(gives(&s, row_merge(&a, &dead, &A), &ONE));
    assert_true(gives(&s, row_merge(&b, &dead, &A), &ONE_000));
}

static void is_no_content(void **state)
{
    (void)state;
    arena_reset(&A);
    sample s = decimals();
    s.ct.types = s.types;
    s.ct.desc = s.desc;
    row a = written(&s, &ONE_00, 10);
    assert_int_equal(a.n_cells, 1);
    assert_false(row_is_live(&a, 0));
    row marked = a;
    marked.live.timestamp = 10;
    assert_true(row_is_live(&marked, 0));
    assert_true(row_purge(&marked, 100, 50, 50));
    assert_int_equal(marked.n_cells, 1);
    assert_false(row_purge(&a, 100, 50, 50));
}

/* Values that are none of the type as it is known here are not handed on. */
static void foreign_values(void **state)
{
    (void)state;
    arena_reset(&A);
    sample s = decimals();
    s.ct.types = s.types;
    s.ct.desc = s.desc;
    static const bytes bad[] = {BYTES_LIT("\0\0\0\1\0"), BYTES_LIT("\0\0\0\x09\0"),
                                BYTES_LIT("\0\0\0\5\0\0\0\0\1\0\0")};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        row r = written(&s, &ONE_00, 10);
        r.cells[0].value = bad[i];
        assert_true(gives(&s, &r, &ONE));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_values),
        cmocka_unit_test(the_newest_counts),
        cmocka_unit_test(is_no_content),
        cmocka_unit_test(foreign_values),
    };
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
