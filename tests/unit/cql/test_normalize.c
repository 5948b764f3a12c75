/* The text under which a statement is counted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "cql/parse/normalize.h"
#include "tests/unit/test_main.h"

static void literals_and_layout_are_removed(void **state)
{
    static const char *const cases[][2] = {
        {" SELECT *\n FROM t /* a */ WHERE k='a' -- b\n ;", "SELECT * FROM t WHERE k=?"},
        {"INSERT INTO t (a, b) VALUES (-1.5e3, $$x$$) USING TTL 5",
         "INSERT INTO t (a, b) VALUES (?, ?) USING TTL ?"},
        {"UPDATE t SET a = null, b = NaN, c = -Infinity, d = true, e = 0xff, f = 1h WHERE k = :k",
         "UPDATE t SET a = ?, b = ?, c = ?, d = ?, e = ?, f = ? WHERE k = :k"},
        {"SELECT a FROM t WHERE k IN (1, ?, 3) AND (c, d) IN ((1, 2))",
         "SELECT a FROM t WHERE k IN (...) AND (c, d) IN (...)"},
        {"UPDATE t SET m['a'] = [1, -2], s = s + {'a': {1}}, u = {f: 'a', g: [1]}",
         "UPDATE t SET m[?] = [...], s = s + {...}, u = {f: ?, g: [...]}"},
        {"SELECT \"A b\" FROM t WHERE k IN (f(1), 2) AND v IS NOT NULL",
         "SELECT \"A b\" FROM t WHERE k IN (f(?), ?) AND v IS NOT NULL"},
    };
    arena a;
    (void)state;
    arena_init(&a, 4096);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(cql_normalize(bytes_str(cases[i][0]), &a), cases[i][1]);
    arena_done(&a);
}

static void long_statements_are_cut(void **state)
{
    static const char *const pieces[] = {"7, ", "a, ", "[", "f(7), "};
    (void)state;
    for (size_t i = 0; i < sizeof pieces / sizeof *pieces; i++) {
        arena a;
        buf text = {0};
        arena_init(&a, 4096);
        buf_str(&text, "SELECT a FROM t WHERE k IN (");
        for (unsigned n = 0; n < 200000; n++)
            buf_str(&text, pieces[i]);
        buf_u8(&text, 0);
        const char *normal = cql_normalize(bytes_of(text.p, text.n - 1), &a);
        assert_in_range(strlen(normal), 20, NORMALIZED_MAX + strlen(" ..."));
        assert_null(strchr(normal, '7'));
        buf_done(&text);
        arena_done(&a);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(literals_and_layout_are_removed),
        cmocka_unit_test(long_statements_are_cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
