#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/errors.h"
#include "base/log.h"
#include "base/unicode.h"
#include "tests/unit/test_main.h"

static void test_error_is_cut_between_characters(void **state)
{
    (void)state;
    buf text = {0};
    for (int i = 0; i < 300; i++)
        buf_str(&text, "\U0001f600");
    for (int shift = 0; shift < 4; shift++) {
        err_info e;
        err_set(&e, ERR_INVALID, "%*s%.*s", shift, "", (int)text.n, text.p);
        assert_true(unicode_is_valid(bytes_str(e.text)));
        assert_string_equal(e.text + strlen(e.text) - 4, "\U0001f600");
    }
    buf_done(&text);
}

static void test_invalid_bytes_are_replaced(void **state)
{
    (void)state;
    err_info e;
    err_set(&e, ERR_INVALID, "%s", "\xc0\x80|\xed\xa0\x80|\xf8\x90\x80\x80|\xe6");
    assert_string_equal(e.text, "\ufffd\ufffd|\ufffd\ufffd\ufffd|\ufffd\ufffd\ufffd\ufffd|\ufffd");
}

static void test_log_line_cannot_be_forged(void **state)
{
    (void)state;
    char line[200];
    const char *text = "a\r\n INFO b\033[2J\xc2\x9b\xe2\x80\xa8\xff\x7f \u00e9";
    log_format(line, sizeof line, LOG_WARN, "main", 0, "x.c", 1, text);
    assert_string_equal(strstr(line, ") "), ") a   INFO b\\x1b[2J\\x9b\\u2028\\xff\\x7f \u00e9\n");
    for (int cap = 2, whole = (int)strlen(line); cap <= whole; cap++) {
        int n = log_format(line, cap, LOG_WARN, "main", 0, "x.c", 1, text);
        assert_true(n < cap && line[n - 1] == '\n' && unicode_is_valid(bytes_str(line)));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_error_is_cut_between_characters),
                                       cmocka_unit_test(test_invalid_bytes_are_replaced),
                                       cmocka_unit_test(test_log_line_cannot_be_forged)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
