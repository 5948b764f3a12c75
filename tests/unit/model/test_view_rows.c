/* Materialized views against the plain truth: whatever writes a replica hears of, and in whichever
 * order, the view shows each row where its table has it now, and nowhere else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "gen.h"
#include "model/view/view_diff.h"
#include "model/view/view_rows.h"
#include "tests/unit/test_main.h"

enum { NOW = 100, EXPIRY = 1000, MANY = 12, VIEW_ROWS = 64 };

static arena A; /* of the schema */
static schema *S;
static const table *T;

static column_draft key(const char *name, column_kind kind, int position)
{
    return (column_draft){bytes_str(name), type_native(TYPE_TEXT), kind, position, false};
}

static column_draft value(const char *name, const type *t)
{
    return (column_draft){bytes_str(name), t, COLUMN_REGULAR, -1, false};
}

static table_draft draft(const char *name, unsigned n, column_draft *columns, const view_def *view)
{
    return (table_draft){.keyspace = "ks",
                         .name = name,
                         .flags = TABLE_COMPOUND,
                         .n_columns = n,
                         .columns = columns,
                         .view = view,
                         .options = table_options_default};
}

static int setup(void **state)
{
    (void)state;
    arena_init(&A, 4096);
    const type *text = type_native(TYPE_TEXT), *map = type_map(&A, text, text, false);
    column_draft base[] = {key("p", COLUMN_PARTITION, 0), key("c", COLUMN_CLUSTERING, 0),
                           value("v", text), value("w", text), value("m", map)};
    column_draft by_v[] = {key("v", COLUMN_PARTITION, 0), key("c", COLUMN_CLUSTERING, 0),
                           key("p", COLUMN_CLUSTERING, 1), value("w", text), value("m", map)};
    column_draft by_c[] = {key("c", COLUMN_PARTITION, 0), key("p", COLUMN_CLUSTERING, 0),
                           value("m", map)};
    static const view_def all, some;
    table_draft drafts[] = {draft("t", 5, base, NULL), draft("by_v", 5, by_v, &all),
                            draft("by_c", 3, by_c, &some)};
    err_info e = {0};
    assert_int_equal(schema_build(PARTITIONER_MURMUR3, NULL, drafts, 3, &S, &e), 0);
    T = schema_table(S, "ks", "t");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    schema_unref(S);
    arena_done(&A);
    return 0;
}

/* ---- writes ---- */

static const column *named(const char *name)
{
    return table_column(T, bytes_str(name));
}

static void add_cell(gen *g, row *r, const char *column, bytes path)
{
    static const char *const values[] = {"x", "y", "z"};
    cell *c = &r->cells[r->n_cells++];
    *c = (cell){.column = named(column)->id,
                .local_s = NO_DELETION_TIME,
                .timestamp = 1 + gen_below(g, g->times),
                .path = path,
                .value = bytes_str(values[gen_below(g, 3)])};
    if (gen_below(g, 6) == 0) {
        c->flags = CELL_TOMBSTONE;
        c->value = BYTES_NULL;
        c->local_s = NOW;
    } else if (c->timestamp % 4 == 0) { /* not for one of two values of the same time */
        c->flags = CELL_EXPIRING;
        c->ttl_s = EXPIRY;
        c->local_s = EXPIRY;
    }
}

static row *gen_write(gen *g)
{
    row *r = arena_new(&g->arena, row);
    *r = (row){.clustering = CLUSTERING_EMPTY, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    r->cells = arena_array(&g->arena, cell, 8);
    if (gen_below(g, 3) == 0)
        r->live.timestamp = 1 + gen_below(g, g->times);
    if (gen_below(g, 6) == 0)
        r->deletion = (deletion){1 + gen_below(g, g->times), NOW};
    if (gen_below(g, 2))
        add_cell(g, r, "v", BYTES_NULL);
    if (gen_below(g, 2))
        add_cell(g, r, "w", BYTES_NULL);
    for (unsigned i = gen_below(g, 3); i > 0; i--)
        add_cell(g, r, "m", BYTES_LIT("k\0\1"));
    if (gen_below(g, 5) == 0) {
        r->column_deletions = arena_new(&g->arena, column_deletion);
        r->column_deletions[0] =
            (column_deletion){named("m")->id, {1 + gen_below(g, g->times), NOW}};
        r->n_column_deletions = 1;
    }
    buf clustering = {0};
    bytes c = BYTES_LIT("c");
    clustering_encode(&T->clustering, &c, 1, &clustering);
    r->clustering = arena_copy(&g->arena, buf_view(&clustering));
    buf_done(&clustering);
    row_sort(r, &g->arena);
    row_normalize(r);
    return r;
}

/* ---- what a view has ---- */

typedef struct stored_row {
    bytes key;
    row *row;
} stored_row;
typedef struct stored_view {
    const table *table;
    unsigned n;
    stored_row rows[VIEW_ROWS];
} stored_view;

static void store(gen *g, stored_view *v, bytes key, row *r)
{
    for (unsigned i = 0; i < v->n; i++)
        if (bytes_eq(v->rows[i].key, key) && bytes_eq(v->rows[i].row->clustering, r->clustering)) {
            v->rows[i].row = row_merge(v->rows[i].row, r, &g->arena);
            return;
        }
    assert_true(v->n < VIEW_ROWS);
    v->rows[v->n++] = (stored_row){key, row_copy(r, &g->arena)};
}

static void derive(gen *g, stored_view *v, const row *before, const row *after)
{
    mutations ms = {0};
    view_derive(&(view_source){T, v->table, BYTES_LIT("p"), NOW}, before, after, &g->arena, &ms);
    for (unsigned i = 0; i < ms.n; i++)
        store(g, v, ms.p[i].key, &ms.p[i].rows[0]);
}

/* One replica hears of all writes, some of them twice; now and then the view is built anew. */
static const row *replay(gen *g, row *const *writes, stored_view *v)
{
    const row *now = NULL;
    bool done[MANY] = {false};
    for (unsigned left = MANY; left > 0;) {
        unsigned i = gen_below(g, MANY);
        const row *after = now ? row_merge(now, writes[i], &g->arena) : writes[i];
        derive(g, v, now, after);
        now = after;
        left -= !done[i];
        done[i] = true;
        if (gen_below(g, 4) == 0)
            derive(g, v, NULL, now);
    }
    return now;
}

/* ---- the truth ---- */

static void assert_same_cells(const row *base, const row *shown, const char *column, int64_t now_s)
{
    column_id id = named(column)->id;
    const cell *x = row_find(base, id), *y = row_find(shown, id);
    bool is = x && cell_is_live(x, now_s);
    assert_int_equal(is, y && cell_is_live(y, now_s));
    if (is) {
        assert_true(bytes_eq(x->value, y->value));
        assert_int_equal(x->timestamp, y->timestamp);
    }
}

static void check(const stored_view *v, const row *base, const column *other, int64_t now_s)
{
    const cell *c = other ? row_find(base, other->id) : NULL;
    bool wanted = other ? c && cell_is_live(c, now_s) : row_is_live(base, now_s);
    unsigned live = 0;
    for (unsigned i = 0; i < v->n; i++) {
        if (!row_is_live(v->rows[i].row, now_s))
            continue;
        live++;
        assert_true(wanted);
        assert_true(bytes_eq(v->rows[i].key, other ? c->value : BYTES_LIT("c")));
        assert_same_cells(base, v->rows[i].row, "m", now_s);
        if (other)
            assert_same_cells(base, v->rows[i].row, "w", now_s);
    }
    assert_int_equal(live, wanted);
}

static void one_history(uint64_t seed, const char *view, const column *other)
{
    gen g;
    row *writes[MANY];
    gen_init(&g, seed);
    g.times = 2 + gen_below(&g, 12);
    for (unsigned i = 0; i < MANY; i++)
        writes[i] = gen_write(&g);
    stored_view both = {.table = schema_table(S, "ks", view)};
    for (unsigned replica = 0; replica < 2; replica++) {
        stored_view v = {.table = both.table};
        const row *base = replay(&g, writes, &v);
        check(&v, base, other, NOW);
        check(&v, base, other, EXPIRY + 1);
        for (unsigned i = 0; i < v.n; i++)
            store(&g, &both, v.rows[i].key, v.rows[i].row);
        check(&both, base, other, NOW);
    }
    gen_done(&g);
}

static void test_by_another_column(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++)
        one_history(seed, "by_v", named("v"));
}

static void test_by_key_columns(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++)
        one_history(seed, "by_c", NULL);
}

/* ---- late values ---- */

/* One replica shows a value and hears of nothing else. Another gets that value after the rest. */
static void test_superseded_value(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        gen g;
        mutations ms = {0};
        gen_init(&g, seed);
        g.times = 6;
        stored_view v = {.table = schema_table(S, "ks", "by_v")};
        const row *late = gen_write(&g), *before = gen_write(&g);
        const row *after = row_merge(before, late, &g.arena);
        derive(&g, &v, NULL, late);
        derive(&g, &v, NULL, before);
        derive(&g, &v, before, after);
        view_derive_superseded(&(view_source){T, v.table, BYTES_LIT("p"), NOW}, late, after,
                               &g.arena, &ms);
        for (unsigned i = 0; i < ms.n; i++)
            store(&g, &v, ms.p[i].key, &ms.p[i].rows[0]);
        check(&v, after, named("v"), NOW);
        gen_done(&g);
    }
}

/* ---- corrections ---- */

static const row *gen_row_of_table(gen *g)
{
    const row *r = gen_write(g);
    for (unsigned n = gen_below(g, 3); n > 0; n--)
        r = row_merge(r, gen_write(g), &g->arena);
    return r;
}

static void assert_same_value(const row *want, const row *have, const char *column)
{
    const cell *x = row_find(want, named(column)->id), *y = row_find(have, named(column)->id);
    bool is = x && cell_is_live(x, NOW);
    assert_int_equal(is, y && cell_is_live(y, NOW));
    assert_true(!is || (bytes_eq(x->value, y->value) && x->local_s == y->local_s));
}

static void correct(gen *g, view_pair p)
{
    if (view_compare(&p, &g->arena) != VIEW_EQUAL)
        p.have = row_merge(p.have, view_correction(&p, &g->arena), &g->arena);
    assert_int_equal(view_compare(&p, &g->arena), VIEW_EQUAL);
    bool wanted = p.want && row_is_live(p.want, NOW);
    assert_int_equal(row_is_live(p.have, NOW), wanted);
    if (wanted) {
        assert_same_value(p.want, p.have, "w");
        assert_same_value(p.want, p.have, "m");
    }
}

/* The view stems from a history that has nothing to do with the table's. */
static void one_correction(uint64_t seed, const char *view, bool other_key)
{
    gen g;
    row *writes[MANY];
    gen_init(&g, seed);
    g.times = 2 + gen_below(&g, 12);
    for (unsigned i = 0; i < MANY; i++)
        writes[i] = i < 3 ? gen_write(&g) : writes[i - 3];
    stored_view have = {.table = schema_table(S, "ks", view)}, want = have;
    replay(&g, writes, &have);
    derive(&g, &want, NULL, gen_row_of_table(&g));
    for (unsigned i = 0; i < have.n; i++) {
        bool same_key = want.n && bytes_eq(want.rows[0].key, have.rows[i].key);
        correct(&g,
                (view_pair){have.rows[i].row, same_key ? want.rows[0].row : NULL, other_key, NOW});
    }
    gen_done(&g);
}

static void test_corrections(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        one_correction(seed, "by_v", true);
        one_correction(seed, "by_c", false);
    }
}

/* ---- conditions ---- */

static void test_conditions(void **state)
{
    (void)state;
    const view_range ranges[] = {{BYTES_LIT("b"), BYTES_LIT("d"), true, false},
                                 {BYTES_NULL, BYTES_LIT(""), false, false},
                                 {BYTES_LIT("x"), BYTES_NULL, false, false}};
    const view_condition of_c = {BYTES_LIT("c"), 3, ranges};
    const view_def v = {.n_conditions = 1, .conditions = &of_c};
    view_def read = {0};
    assert_int_equal(view_conditions_parse(view_conditions_text(&v, &A), &A, &read), 0);
    assert_int_equal(view_conditions_parse("0x0163", &A, &(view_def){0}), ERR_CORRUPT);
    assert_int_equal(view_conditions_parse("c", &A, &(view_def){0}), ERR_CORRUPT);
    table shown = *schema_table(S, "ks", "by_c");
    shown.view = &read;
    static const struct {
        const char *c;
        bool wanted;
    } rows[] = {{"", true},  {"a", false},  {"b", false}, {"c", true},
                {"d", true}, {"da", false}, {"x", true},  {"y", true}};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        buf b = {0};
        mutations ms = {0};
        bytes value = bytes_str(rows[i].c);
        clustering_encode(&T->clustering, &value, 1, &b);
        row r = {.clustering = buf_view(&b), .live = LIVENESS_NONE, .deletion = DELETION_NONE};
        r.live.timestamp = 1;
        view_derive(&(view_source){T, &shown, BYTES_LIT("p"), NOW}, NULL, &r, &A, &ms);
        assert_int_equal(ms.n, rows[i].wanted);
        buf_done(&b);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_by_another_column), cmocka_unit_test(test_by_key_columns),
        cmocka_unit_test(test_superseded_value), cmocka_unit_test(test_corrections),
        cmocka_unit_test(test_conditions)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
