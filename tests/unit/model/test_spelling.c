/* A map gives its keys back byte for byte, whatever their type and however writes are merged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/row/spelling.h"
#include "tests/unit/test_main.h"
#include "types_gen.h"

enum { WRITES = 6, NOW_S = 100, GRACE_ENDS_S = 90 };

static arena A;

typedef struct change {
    bytes key;
    cell element;
} change;

/* A put, one that has expired, one that will, or a deletion. */
static change draw(types_gen *g, const type *of, bytes near, int64_t timestamp)
{
    change c = {.key = gen_neighbour(g, of, near)};
    c.element = (cell){.column = 7,
                       .local_s = NO_DELETION_TIME,
                       .timestamp = timestamp,
                       .path = type_key_form(of, c.key, &A),
                       .value = BYTES_LIT("v")};
    unsigned how = gen_less_than(g, 5);
    if (how < 2) {
        c.element.flags = CELL_EXPIRING;
        c.element.ttl_s = 1;
        c.element.local_s = how ? NOW_S : NOW_S + 1;
    } else if (how == 2) {
        c.element.flags = CELL_TOMBSTONE;
        c.element.local_s = NOW_S;
        c.element.value = BYTES_NULL;
    }
    return c;
}

static row *row_of(const type *of, const change *c)
{
    row *r = arena_new(&A, row);
    *r = (row){.live = LIVENESS_NONE, .deletion = DELETION_NONE, .n_cells = 1};
    r->cells = arena_array(&A, cell, 2);
    r->cells[0] = c->element;
    if (c->element.value.p && path_loses_bytes(of, c->element.path, c->key, &A))
        r->cells[r->n_cells++] = spelling_of(&c->element, c->key, &A);
    return r;
}

/* Returns how many of its cells are spellings. */
static unsigned check(const type *map, const row *r, const change *changes)
{
    unsigned spelt = 0;
    for (const cell *c = r->cells, *end = c + r->n_cells; c < end; c++) {
        assert_true(cell_is_live(c, NOW_S));
        assert_true(bytes_eq(element_key(map, c, end, &A), changes[c->timestamp].key));
        bool has_one = c + 1 < end && cell_spells(c + 1, c);
        spelt += has_one;
        c += has_one;
    }
    return spelt;
}

static void the_newest_key_stays_and_nothing_else(void **state)
{
    (void)state;
    types_gen g = {.seed = 11, .a = &A};
    unsigned spelt = 0;
    for (int round = 0; round < 20000; round++) {
        arena_reset(&A);
        const type *of = round % 2 ? gen_type(&g, 2) : type_native(TYPE_DECIMAL);
        bytes near = gen_value(&g, of);
        change changes[WRITES];
        row *rows[WRITES];
        for (unsigned i = 0; i < WRITES; i++) {
            changes[i] = draw(&g, of, near, i);
            rows[i] = row_of(of, &changes[i]);
        }
        for (unsigned n = WRITES - 1; n > 0; n--) {
            unsigned to = gen_less_than(&g, n);
            rows[to] = row_merge(rows[to], rows[n], &A);
            if (gen_less_than(&g, 2))
                row_purge(rows[to], NOW_S, GRACE_ENDS_S, INT64_MAX);
        }
        row_purge(rows[0], NOW_S, NOW_S + 1, INT64_MAX);
        spelt += check(type_map(&A, of, type_native(TYPE_TEXT), false), rows[0], changes);
    }
    assert_true(spelt > 1000);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_newest_key_stays_and_nothing_else)};
    int r = cmocka_run_group_tests(tests, NULL, NULL);
    arena_done(&A);
    return r;
}
