/* cassandra-cli: where statements end, what they say, what values look like. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "proto/thrift/thrift.h"
#include "tests/unit/test_main.h"
#include "tools/cli/composite.h"
#include "tools/cli/statement.h"
#include "tools/cli/value.h"

/* All statements of a text, as "line:text|"; what is left over after "...". */
static void expect_split(const char *text, const char *statements)
{
    for (int whole = 0; whole < 2; whole++) {
        script s = {0};
        script_statement st;
        buf out = {0};
        for (const char *at = text, *end; *at; at = end) {
            const char *newline = strchr(at, '\n');
            end = whole || !newline ? at + strlen(at) : newline + 1;
            script_feed(&s, bytes_of(at, (size_t)(end - at)));
            while (script_next(&s, &st))
                buf_printf(&out, "%u:%.*s|", st.line, (int)st.text.n, (const char *)st.text.p);
        }
        if (script_rest(&s, &st))
            buf_printf(&out, "...%.*s", (int)st.text.n, (const char *)st.text.p);
        buf_u8(&out, 0);
        assert_string_equal((const char *)out.p, statements);
        buf_done(&out);
        script_done(&s);
    }
}

static void statements_end(void **state)
{
    (void)state;
    expect_split("use a; get b\n [c];\n\nuse d;", "1:use a|1:get b\n [c]|4:use d|");
    expect_split("-- a;\n/* b;\n c; */ use d; -- e;\n", "3:use d|");
    expect_split("set a[b][c] = 'd;\\';\n';\nuse", "1:set a[b][c] = 'd;\\';\n'|...use");
    expect_split("?\nuse a;\nset a[b][?];\n", "1:?|2:use a|3:set a[b][?]|");
    expect_split("use 'a;\n", "...use 'a;\n");
    expect_split(";;\n ;", "");
}

static statement parse(arena *a, const char *text)
{
    statement s;
    err_info e = {0};
    if (statement_parse(bytes_str(text), a, &s, &e) < 0)
        fail_msg("%s: %s", text, e.text);
    return s;
}

static void expect_error(arena *a, const char *text, const char *message)
{
    statement s;
    err_info e = {0};
    assert_int_equal(statement_parse(bytes_str(text), a, &s, &e), ERR_SYNTAX);
    assert_string_equal(e.text, message);
}

static void assert_bytes(bytes b, const char *text)
{
    assert_non_null(b.p);
    assert_int_equal(b.n, strlen(text));
    assert_memory_equal(b.p, text, b.n);
}

static void attributes_nest(void **state)
{
    arena *a = *state;
    statement s = parse(a, "CREATE keyspace 'X' with placement_strategy = org.a.B "
                           "and strategy_options = [{DC1:2, 'D C2' : 2}] and durable_writes=true");
    assert_int_equal(s.command, COMMAND_CREATE_KEYSPACE);
    assert_bytes(s.name, "X");
    assert_int_equal(s.n_attributes, 3);
    assert_bytes(s.attributes[0].value.text, "org.a.B");
    const tree *options = &s.attributes[1].value;
    assert_int_equal(options->kind, TREE_LIST);
    assert_int_equal(options->n, 1);
    assert_int_equal(options->items[0].n, 2);
    assert_bytes(options->items[0].pairs[1].name, "D C2");
    assert_bytes(options->items[0].pairs[1].value.text, "2");
}

static void cells_are_paths(void **state)
{
    arena *a = *state;
    statement s = parse(a, "set cf[utf8('k')][-5][timeuuid()] = 1.5 with TTL = 9");
    assert_int_equal(s.n_path, 3);
    assert_bytes(s.path[0].function, "utf8");
    assert_bytes(s.path[0].text, "k");
    assert_bytes(s.path[1].text, "-5");
    assert_bytes(s.path[2].function, "timeuuid");
    assert_int_equal(s.path[2].text.n, 0);
    assert_bytes(s.value.text, "1.5");
    assert_int_equal(s.ttl, 9);
    s = parse(a, "get cf where a = b and c >= 4 limit 7");
    assert_int_equal(s.n_conditions, 2);
    assert_int_equal(s.conditions[1].op, THRIFT_INDEX_OPERATOR_GTE);
    assert_int_equal(s.limit, 7);
    s = parse(a, "list cf[a:] columns 3 reversed");
    assert_bytes(s.from, "a");
    assert_null(s.to.p);
    assert_true(s.reversed && s.columns == 3 && s.limit == -1);
    s = parse(a, "connect a.b-c.org/9160 me 'pw'");
    assert_bytes(s.name, "a.b-c.org");
    assert_int_equal(s.port, 9160);
    assert_bytes(s.password, "pw");
}

static void strings_are_resolved(void **state)
{
    arena *a = *state;
    assert_bytes(parse(a, "use 'a\\'b\\n\\\\ \\x'").name, "a'b\n\\ x");
    assert_bytes(parse(a, "use\u00a0\u2018a'\u00e0\u2019").name, "a'\u00e0");
    assert_bytes(parse(a, "use '\\u00e4\\ud83d\\ude00\\ud83d'").name,
                 "\xc3\xa4\xf0\x9f\x98\x80\xef\xbf\xbd");
}

static void mistakes_are_told(void **state)
{
    arena *a = *state;
    expect_error(a, "foo bar", "Command not found: `foo bar`. Type 'help;' or '?' for help.");
    expect_error(a, "get cf[a", "Syntax error at position 8: ']' expected at the end");
    expect_error(a, "use a b c d", "Syntax error at position 10: the end expected instead of 'd'");
    expect_error(a, "use 'a", "Syntax error at position 4: unterminated string");
    expect_error(a, "get a[b] limit 99999999999",
                 "99999999999 is not a number from 1 to 2147483647");
    expect_error(a, "get a[b][c][d][e]", "Invalid row, super column, or column specification.");
    expect_error(a, "create keyspace a with b = {a:{a:{a:{a:{a:{a:{a:{a:{a:1}}}}}}}}}",
                 "Values are nested too deep");
}

/* Text of a type, and back. */
static void check_value(arena *a, const char *class, const char *text, const char *hex)
{
    const type *t;
    bytes v;
    err_info e = {0};
    assert_int_equal(value_type(a, bytes_str(class), &t, &e), 0);
    if (value_from_text(a, t, bytes_str(text), &v, &e) < 0)
        fail_msg("%s", e.text);
    assert_bytes(value_to_text(a, type_native(TYPE_BLOB), v), hex);
    assert_bytes(value_to_text(a, t, v), text);
}

static void values_are_text(void **state)
{
    arena *a = *state;
    check_value(a, "bytes", "00ff", "00ff");
    check_value(a, "LexicalUUIDType", "550e8400-e29b-41d4-a716-446655440000",
                "550e8400e29b41d4a716446655440000");
    check_value(a, "DecimalType", "-0.0050", "00000004ce");
    check_value(a, "CompositeType(UTF8Type,Int32Type)", "x\\:y:6",
                "0003783a79000004"
                "0000000600");
    check_value(a, "CompositeType(UTF8Type,Int32Type)", "x!!:!", "0002782101");
    check_value(a, "DynamicCompositeType(a=>AsciiType,l=>LongType)", "a@x:Int32Type@5",
                "80610001780000"
                "09496e743332547970650004"
                "0000000500");
}

static int set_up(void **state)
{
    static arena a;
    arena_init(&a, 4096);
    *state = &a;
    return 0;
}

static int tear_down(void **state)
{
    arena_done(*state);
    return 0;
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(statements_end),    cmocka_unit_test(attributes_nest),
        cmocka_unit_test(cells_are_paths),   cmocka_unit_test(strings_are_resolved),
        cmocka_unit_test(mistakes_are_told), cmocka_unit_test(values_are_text),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
