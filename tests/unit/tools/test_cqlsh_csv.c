/* cqlsh: rows of separated values, the values in them, and how a file's rows stand. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
/* cmocka needs the above first */
#include <cmocka.h>

#include "tests/unit/test_main.h"
#include "tools/cqlsh/copy/layout.h"
#include "tools/cqlsh/copy/value.h"
#include "tools/cqlsh/format/format.h"

static const csv_dialect usual = {',', '"', '\\'}, doubled = {';', '"', '"'};

/* ---- reading ---- */

/* The rows as text, fields in <>, with their lines. */
static void read_all(const csv_dialect *d, bytes text, size_t piece, buf *out)
{
    csv_reader r = {.dialect = *d, .field_max = 1000};
    csv_row row;
    err_info e;
    int got = 0;
    out->n = 0;
    for (bool end = false; !end || got > 0;) {
        end = text.n == 0;
        size_t n = text.n < piece ? text.n : piece;
        csv_feed(&r, bytes_of(text.p, n));
        text = bytes_of(text.p + n, text.n - n);
        while ((got = csv_next(&r, end, &row, &e)) > 0) {
            buf_printf(out, "%d", (int)row.line);
            for (uint32_t i = 0; i < row.n; i++)
                buf_printf(out, "<%.*s>", (int)row.fields[i].n, (const char *)row.fields[i].p);
        }
        if (got < 0) {
            buf_printf(out, "!%s", e.text);
            break;
        }
    }
    buf_u8(out, 0);
    csv_reader_done(&r);
}

static void reads(const csv_dialect *d, const char *text, const char *rows)
{
    buf out = {0};
    for (size_t piece = 1; piece < 20; piece++) {
        read_all(d, bytes_str(text), piece, &out);
        assert_string_equal((const char *)out.p, rows);
    }
    buf_done(&out);
}

static void rows(void **state)
{
    (void)state;
    reads(&usual, "a,b\nc,d", "1<a><b>2<c><d>");
    reads(&usual, "a,b\r\n\r\n,\rx\n", "1<a><b>23<><>4<x>");
    reads(&usual, "\"a,\nb\",\"c\"\"d\"\ne", "1<a,\nb><c\"d>3<e>");
    reads(&usual, "\"a\\\"b\",a\\,b,\\\\,C:\\temp\n", "1<a\"b><a,b><\\><C:\\temp>");
    reads(&usual, "\"a\"b,a\"b\"\n", "1<ab><a\"b\">");
    reads(&doubled, "a\\;\"b\"\"\"\n", "1<a\\><b\">");
    reads(&usual, "", "");
    reads(&usual, "a\n\"b\n", "1<a>!line 2: a field that begins with \" is not closed");
}

static void endless_field(void **state)
{
    (void)state;
    buf text = {0}, out = {0};
    buf_str(&text, "\"");
    for (int i = 0; i < 2000; i++)
        buf_str(&text, "x\n");
    read_all(&usual, buf_view(&text), 100, &out);
    assert_string_equal((const char *)out.p, "!line 1: field larger than field limit (1000)");
    buf_done(&text);
    buf_done(&out);
}

/* ---- what is written is read ---- */

static unsigned chance(unsigned *seed, unsigned n)
{
    return (unsigned)rand_r(seed) % n;
}

static bytes random_text(arena *a, unsigned *seed)
{
    static const char letters[] = ",;\"\\\n\r' a\xc3\xa4{}[]():";
    size_t n = chance(seed, 8);
    char *s = arena_alloc(a, n * 2 + 1);
    size_t used = 0;
    for (size_t i = 0; i < n; i++) {
        unsigned at = chance(seed, sizeof letters - 1);
        if ((uint8_t)letters[at] >= 0x80) { /* whole characters */
            s[used++] = '\xc3';
            s[used++] = '\xa4';
        } else {
            s[used++] = letters[at];
        }
    }
    return bytes_of(s, used);
}

static void written_rows_are_read(void **state)
{
    (void)state;
    for (unsigned turn = 1; turn < 3000; turn++) {
        unsigned seed = turn, n = 1 + chance(&seed, 4);
        const csv_dialect *d = turn % 2 ? &usual : &doubled;
        bytes fields[4];
        csv_reader r = {.dialect = *d, .field_max = 1000};
        csv_row row;
        arena a;
        buf text = {0};
        arena_init(&a, 1024);
        for (unsigned i = 0; i < n; i++) {
            fields[i] = random_text(&a, &seed);
            if (i)
                buf_u8(&text, (uint8_t)d->delimiter);
            csv_put_field(&text, d, fields[i]);
        }
        csv_put_end(&text, d, 0, n);
        csv_feed(&r, buf_view(&text));
        assert_int_equal(csv_next(&r, true, &row, NULL), 1);
        assert_int_equal(row.n, n);
        for (unsigned i = 0; i < n; i++)
            assert_true(bytes_eq(row.fields[i], fields[i]));
        assert_int_equal(csv_next(&r, true, &row, NULL), 0);
        csv_reader_done(&r);
        buf_done(&text);
        arena_done(&a);
    }
}

/* ---- values ---- */

static const value_form plain = {.null = "", .truth = {"False", "True"}};
static arena memory;

static bytes random_native(const type *t, unsigned *seed)
{
    uint8_t *p = arena_alloc(&memory, 16);
    for (int i = 0; i < 16; i++)
        p[i] = (uint8_t)chance(seed, 256);
    switch (t->kind) {
    case TYPE_TEXT:
        return random_text(&memory, seed);
    case TYPE_BOOLEAN:
        *p &= 1;
        return bytes_of(p, 1);
    case TYPE_TIME:
        put_be64(p, get_be64(p) % 86400000000000u);
        return bytes_of(p, 8);
    case TYPE_UUID:
        return bytes_of(p, 16);
    case TYPE_DECIMAL:
        put_be32(p, chance(seed, 9));
        return bytes_of(p, 8);
    case TYPE_FLOAT: /* not those that are no numbers: there are many */
    case TYPE_DOUBLE:
        p[0] &= 0x3f;
        return bytes_of(p, t->kind == TYPE_FLOAT ? 4 : 8);
    case TYPE_TIMESTAMP:
        return bytes_of(memset(p, 0, 2), 8);
    case TYPE_INET:
        return bytes_of(p, 4);
    case TYPE_BLOB:
        return bytes_of(p, chance(seed, 16));
    default:
        return bytes_of(p, t->kind == TYPE_BIGINT ? 8 : 4);
    }
}

static bytes random_value(const type *t, unsigned *seed)
{
    if (!type_has_elements(t))
        return random_native(t, seed);
    unsigned n = t->kind == TYPE_TUPLE ? t->n_args
                 : t->dimension        ? t->dimension
                                       : chance(seed, 3) * (t->kind == TYPE_MAP ? 2 : 1);
    bytes items[8] = {{0}};
    for (unsigned i = 0; i < n; i++)
        items[i] = random_value(t->args[i % t->n_args], seed);
    return elements_build(&memory, t, items, n);
}

static void written_values_are_read(void **state)
{
    static const char *const types[] = {"text",
                                        "int",
                                        "bigint",
                                        "boolean",
                                        "timestamp",
                                        "time",
                                        "uuid",
                                        "decimal",
                                        "float",
                                        "double",
                                        "inet",
                                        "blob",
                                        "date",
                                        "list<text>",
                                        "set<int>",
                                        "map<text, time>",
                                        "map<time, text>",
                                        "tuple<int, text, double>",
                                        "vector<float, 3>",
                                        "list<vector<text, 2>>",
                                        "map<text, frozen<list<frozen<tuple<text, timestamp>>>>>"};
    const format_options o = {
        .file = true, .null = "", .clock = {.utc = true, .fraction_digits = 3}};
    (void)state;
    arena_init(&memory, 4096);
    for (unsigned turn = 0; turn < 200 * sizeof types / sizeof *types; turn++) {
        const type *t;
        buf text = {0};
        unsigned seed = turn + 1;
        err_info e = {0};
        bytes read, value;
        const char *name = types[turn % (sizeof types / sizeof *types)];
        assert_int_equal(type_parse_cql(&memory, bytes_str(name), NULL, &t, NULL), 0);
        value = random_value(t, &seed);
        format_put(&text, t, value, &o);
        if (text.n) { /* an empty text stands for null */
            if (value_parse(&memory, t, buf_view(&text), &plain, &read, &e) < 0)
                fail_msg("%s: %s", name, e.text);
            if (type_compare(t, value, read) != 0)
                fail_msg("%s %u: %.*s", name, turn, (int)text.n, (const char *)text.p);
        }
        buf_done(&text);
        arena_reset(&memory);
    }
    arena_done(&memory);
}

/* What has few digits is written with these. */
static void numbers_are_short(void **state)
{
    (void)state;
    for (unsigned turn = 1; turn < 20000; turn++) {
        unsigned seed = turn;
        int decimals = (int)chance(&seed, 5);
        char text[64];
        buf out = {0};
        const number_form form = {.single = turn % 2};
        snprintf(text, sizeof text, "%s%u.%0*u", turn % 3 ? "" : "-", chance(&seed, 10),
                 decimals + 1, chance(&seed, 10));
        number_put(&out, form.single ? strtof(text, NULL) : strtod(text, NULL), &form);
        buf_u8(&out, 0);
        size_t n = strlen(text);
        while (strchr("0.", text[n - 1]) && strchr(text, '.'))
            text[--n] = 0;
        if (strcmp(text, "-0") != 0 && !strchr((const char *)out.p, 'e') && n)
            assert_string_equal((const char *)out.p, text);
        buf_done(&out);
    }
}

static void parses(type_kind kind, const char *text, const value_form *f, const char *as)
{
    bytes v;
    err_info e = {0};
    const char *got = value_parse(&memory, type_native(kind), bytes_str(text), f, &v, &e) < 0
                          ? e.text
                          : type_to_text(&memory, type_native(kind), v, false);
    assert_string_equal(got, as);
}

static void values_of_people(void **state)
{
    (void)state;
    const value_form german = {.null = "-",
                               .truth = {"nein", "ja"},
                               .time_format = "%d.%m.%Y",
                               .decimal = ",",
                               .thousands = "."};
    arena_init(&memory, 4096);
    parses(TYPE_DOUBLE, "1.234.567,5", &german, "1234567.5");
    parses(TYPE_DECIMAL, "-12,50", &german, "-12.50");
    parses(TYPE_INT, " 1.000 ", &german, "1000");
    parses(TYPE_DOUBLE, "1.5", &german,
           "Failed to parse 1.5 : it is not a valid double; set the separators with DECIMALSEP and "
           "THOUSANDSSEP");
    parses(TYPE_DATE, "31.12.2024", &german, "2024-12-31");
    parses(TYPE_BOOLEAN, "JA", &german, "true");
    parses(TYPE_TEXT, "-", &german, "null");
    parses(TYPE_INT, "5.0", &plain, "5");
    parses(TYPE_INT, "5.000", &plain,
           "Failed to parse 5.000 : it is not a valid int; set the separators with DECIMALSEP and "
           "THOUSANDSSEP");
    parses(TYPE_INT, "", &german, "null");
    parses(TYPE_TEXT, "", &german, "");
    parses(TYPE_BOOLEAN, "1", &plain,
           "Failed to parse 1 : it is not a valid boolean; set the accepted words with BOOLSTYLE, "
           "as in "
           "BOOLSTYLE='yes,no'");
    parses(
        TYPE_DATE, "45292", &plain,
        "Failed to parse 45292 : it is not a valid date; set the format with DATETIMEFORMAT, as in "
        "DATETIMEFORMAT='%d.%m.%Y'");
    arena_done(&memory);
}

/* ---- how a file stands ---- */

static const copy_column all[] = {
    {"k", 0, true, false}, {"Name", -1, false, false}, {"v", -1, false, false}};
static const copy_column *columns[] = {&all[0], &all[1], &all[2]};

/* "delimiter skip: columns", or the error */
static void stands(const char *text, bool named, const char *header, const char *as)
{
    const copy_target t = {
        .n_all = 3, .all = (copy_column *)all, .n = 3, .columns = columns, .named = named};
    const copy_options o = {.header = header, .skip_columns = "v"};
    csv_reader r = {.dialect = usual, .field_max = 1000};
    copy_layout l = {0};
    err_info e = {0};
    buf out = {0};
    arena_init(&memory, 4096);
    csv_feed(&r, bytes_str(text));
    if (copy_layout_find(&r, true, &t, &o, &memory, &l, &e) < 0)
        buf_printf(&out, "%.40s", e.text);
    else
        buf_printf(&out, "%c %u:", l.delimiter, l.skip);
    for (uint32_t i = 0; i < l.n && !e.code; i++)
        buf_printf(&out, " %s", l.fields[i] ? l.fields[i]->name : "-");
    buf_u8(&out, 0);
    assert_string_equal((const char *)out.p, as);
    buf_done(&out);
    csv_reader_done(&r);
    arena_done(&memory);
}

static void layouts(void **state)
{
    (void)state;
    stands("1,a,2\n", false, NULL, ", 0: k Name -");
    stands("1;a;2,5\n2;b;3,5\n", false, NULL, "; 0: k Name -");
    stands("k,name,v\n1,a,2\n", false, NULL, ", 1: k Name -");
    stands("name;k\na;1\n", false, NULL, "; 1: Name k");
    stands("My customers\n\n;;\nname\tk\na\t1\n", false, "true", "\t 4: Name k");
    stands("Id,Who,What\n1,a,2\n", false, "true", ", 1: k Name -");
    stands("sep=|\n1|a|2\n", false, NULL, "| 1: k Name -");
    stands("k,name,v\n", false, "false", ", 0: k Name -");
    stands("name,k,v\na,1,2\n", true, NULL, "The header in line 1 lists the columns i");
    stands("k,name,Notes,v\n1,a,x,2\n", false, NULL, "Line 1 names 'Notes', which is not a col");
    stands("k,Who,v\n1,a,2\n", false, NULL, ", 1: k Name -");
    stands("a,1,2\nk,name,v\n", false, NULL, ", 0: k Name -");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows),
        cmocka_unit_test(endless_field),
        cmocka_unit_test(written_rows_are_read),
        cmocka_unit_test(written_values_are_read),
        cmocka_unit_test(numbers_are_short),
        cmocka_unit_test(values_of_people),
        cmocka_unit_test(layouts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
