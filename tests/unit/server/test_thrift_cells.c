/* Cells of a table made for CQL, as Thrift's columns: random names, good and bad, written and read
 * by random slices, against a plain list of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "model/schema/schema_internal.h"
#include "runtime/random.h"
#include "server/thrift/columns/cells.h"
#include "tests/unit/test_main.h"

enum { NOW_S = 1000, NAMES = 60 };

typedef struct world {
    random_state rng;
    arena arena;
    buf scratch;
    column_layout layout;
} world;

static unsigned below(world *w, unsigned n)
{
    return (unsigned)random_below(&w->rng, n);
}

static table *make_table(arena *a)
{
    const type *text = type_native(TYPE_TEXT), *number = type_native(TYPE_INT);
    column_draft columns[] = {
        {BYTES_LIT("k"), type_native(TYPE_BLOB), COLUMN_PARTITION, 0, false},
        {BYTES_LIT("c"), number, COLUMN_CLUSTERING, 0, true},
        {BYTES_LIT("d"), text, COLUMN_CLUSTERING, 1, false},
        {BYTES_LIT("m"), type_map(a, text, number, false), COLUMN_REGULAR, -1, false},
        {BYTES_LIT("l"), type_list(a, number, false), COLUMN_REGULAR, -1, false},
        {BYTES_LIT("v"), number, COLUMN_REGULAR, -1, false},
        {BYTES_LIT("z"), number, COLUMN_STATIC, -1, false},
    };
    table_draft d = {.keyspace = "ks",
                     .name = "cells",
                     .flags = TABLE_COMPOUND,
                     .n_columns = sizeof columns / sizeof *columns,
                     .columns = columns,
                     .options = table_options_default};
    return table_of_draft(a, &d);
}

/* ---- names ---- */

static void put_part(buf *b, const void *p, size_t n)
{
    buf_be16(b, (uint16_t)n);
    buf_bytes(b, bytes_of(p, n));
    buf_u8(b, 0);
}

static const char *const columns[] = {"", "m", "l", "v", "z", "none"};

/* Most are right, or bounds; some have a byte changed or are cut. */
static bytes random_name(world *w)
{
    static const char *const texts[] = {"", "a", "b"};
    static const uint8_t id[16] = {[6] = 0x10, [8] = 0x80};
    unsigned column = below(w, 6), parts = below(w, 6) ? 4 : below(w, 4);
    uint8_t number[4] = {0, 0, 0, (uint8_t)below(w, 3)};
    buf b = {0};
    if (parts > 0)
        put_part(&b, number, 4);
    if (parts > 1)
        put_part(&b, texts[below(w, 3)], 1);
    if (parts > 2)
        put_part(&b, columns[column], strlen(columns[column]));
    if (parts > 3 && column == 1)
        put_part(&b, texts[1 + below(w, 2)], 1);
    if (parts > 3 && column == 2)
        put_part(&b, id, sizeof id);
    if (b.n && below(w, 4) == 0)
        b.p[b.n - 1] = below(w, 2) ? 1 : 0xff;
    if (b.n && below(w, 10) == 0)
        b.p[below(w, (unsigned)b.n)] = (uint8_t)below(w, 256);
    if (b.n && below(w, 10) == 0)
        b.n = below(w, (unsigned)b.n);
    bytes name = arena_copy(&w->arena, buf_view(&b));
    buf_done(&b);
    return name.p ? name : BYTES_EMPTY;
}

/* ---- a partition ---- */

static int by_clustering(const void *a, const void *b)
{
    return bytes_cmp((*(row *const *)a)->clustering, (*(row *const *)b)->clustering);
}

static partition as_stored(world *w, const mutation *m)
{
    partition p = {.deletion = DELETION_NONE, .static_row = m->static_row};
    row **all = arena_array(&w->arena, row *, m->n_rows + 1);
    for (uint32_t i = 0; i < m->n_rows; i++)
        all[i] = &m->rows[i];
    qsort(all, m->n_rows, sizeof *all, by_clustering);
    for (uint32_t i = 0; i < m->n_rows; i++)
        if (p.n_rows && bytes_eq(all[p.n_rows - 1]->clustering, all[i]->clustering))
            all[p.n_rows - 1] = row_merge(all[p.n_rows - 1], all[i], &w->arena);
        else
            all[p.n_rows++] = all[i];
    p.rows = all;
    return p;
}

static int by_place(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

/* The places of what was written, each once. */
static unsigned write_some(world *w, partition *ret, bytes *places)
{
    mutation m;
    column_writer writer;
    unsigned n = 0, kept = 0;
    column_writer_init(&writer, &w->layout, BYTES_LIT("k"), &m);
    for (unsigned i = 0; i < NAMES; i++) {
        bytes name = random_name(w);
        if (!name.n || column_check_name(&w->layout, BYTES_NULL, name, false, NULL) < 0)
            continue;
        const type *t = column_value_type(&w->layout, name);
        thrift_column c = {.name = name, .timestamp = 1, .has_timestamp = true};
        c.value = type_validate(t, BYTES_LIT("abcd"), NULL) < 0 ? BYTES_EMPTY : BYTES_LIT("abcd");
        column_write(&writer, BYTES_NULL, &c);
        cell_name parts;
        cell_name_split(&w->layout, name, &parts);
        if (parts.column || !parts.is_static) /* static rows have no marker */
            places[n++] = column_encode(&w->layout, BYTES_NULL, name);
    }
    column_writer_end(&writer);
    *ret = as_stored(w, &m);
    qsort(places, n, sizeof *places, by_place);
    for (unsigned i = 0; i < n; i++)
        if (!kept || !bytes_eq(places[kept - 1], places[i]))
            places[kept++] = places[i];
    return kept;
}

/* ---- slices ---- */

static void read_slice(world *w, const partition *p, const bytes *places, unsigned n)
{
    column_query q;
    column_collector c;
    thrift_slice_range r = {random_name(w), random_name(w), below(w, 2), 1 + (int32_t)below(w, 20)};
    thrift_slice_predicate by = {.slice_range = &r};
    unsigned wanted = 0;
    for (unsigned i = 0; i < 2; i++) {
        bytes end = i ? r.start : r.finish;
        if (end.n && column_check_name(&w->layout, BYTES_NULL, end, true, NULL) < 0)
            return;
    }
    bytes low = column_bound(&w->layout, BYTES_NULL, r.reversed ? r.finish : r.start, false);
    bytes high = column_bound(&w->layout, BYTES_NULL, r.reversed ? r.start : r.finish, true);
    for (unsigned i = 0; i < n; i++)
        wanted += bytes_cmp(low, places[i]) <= 0 && bytes_cmp(places[i], high) < 0;
    column_query_init(&q, &w->layout, BYTES_NULL, &by);
    column_collector_init(&c, &q, NOW_S, &w->arena);
    partition turned = *p;
    turned.rows = arena_array(&w->arena, row *, p->n_rows + 1);
    for (uint32_t i = 0; i < p->n_rows; i++)
        turned.rows[i] = p->rows[r.reversed ? p->n_rows - 1 - i : i];
    column_collect(&c, &turned);
    column_collector_end(&c);
    assert_int_equal(c.out.n, wanted < q.count ? wanted : q.count);
    for (size_t i = 1; i < c.out.n; i++) {
        bytes before = column_encode(&w->layout, BYTES_NULL, c.out.v[i - 1].column->name);
        bytes after = column_encode(&w->layout, BYTES_NULL, c.out.v[i].column->name);
        assert_true(r.reversed ? bytes_cmp(before, after) > 0 : bytes_cmp(before, after) < 0);
    }
}

/* Whatever the ends are, the mutation is one that storage takes. */
static void remove_slice(world *w)
{
    mutation m;
    column_writer writer;
    bytes start = random_name(w), finish = random_name(w);
    if ((start.n && column_check_name(&w->layout, BYTES_NULL, start, true, NULL) < 0) ||
        (finish.n && column_check_name(&w->layout, BYTES_NULL, finish, true, NULL) < 0))
        return;
    if (cell_check_slice_deletion(&w->layout, start, finish, NULL) < 0)
        return;
    column_writer_init(&writer, &w->layout, BYTES_LIT("k"), &m);
    column_remove_slice(&writer, BYTES_NULL, start, finish, 2);
    column_writer_end(&writer);
    for (uint32_t i = 0; i < m.n_ranges; i++)
        assert_true(bytes_cmp(m.ranges[i].start, m.ranges[i].end) < 0);
}

static void test_random_cells(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 300; seed++) {
        world w = {0};
        err_info e = {0};
        partition p;
        bytes places[NAMES];
        random_seed(&w.rng, seed);
        arena_init(&w.arena, 1 << 16);
        table *t = make_table(&w.arena);
        assert_int_equal(column_layout_of(t, &w.arena, &w.scratch, &w.layout, &e), 0);
        w.layout.now_s = NOW_S;
        unsigned n = write_some(&w, &p, places);
        for (unsigned i = 0; i < 40; i++) {
            read_slice(&w, &p, places, n);
            remove_slice(&w);
        }
        map_done(&t->by_name);
        buf_done(&w.scratch);
        arena_done(&w.arena);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_cells)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
