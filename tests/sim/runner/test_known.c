/* A known failure must not hide a failure that only resembles it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <stdio.h>

#include "tests/sim/runner/known.h"

static const char *match(const char *symptom, const char *circumstances)
{
    static known_failure lines[] = {{"narrow", "lost,stale", "raised join,move !cleanup "},
                                    {"wide", "lost", "raised "},
                                    {"any", "late", "* "}};
    sim_report r = {0};
    snprintf(r.symptom, sizeof r.symptom, "%s", symptom);
    snprintf(r.circumstances, sizeof r.circumstances, "%s", circumstances);
    const known_failure *found = known_match(&(known_failures){lines, 3}, &r);
    return found ? found->name : "new";
}

static void the_first_line_with_all_its_groups_matches(void **state)
{
    (void)state;
    assert_string_equal(match("lost", " move pause raised"), "narrow");
    assert_string_equal(match("stale", " raised join"), "narrow");
    assert_string_equal(match("lost", " raised"), "wide");
    assert_string_equal(match("lost", " raised join cleanup"), "wide");
    assert_string_equal(match("late", ""), "any");
}

static void similar_failures_are_new(void **state)
{
    (void)state;
    assert_string_equal(match("stale", " raised"), "new");
    assert_string_equal(match("lost", " raised-twice unraised"), "new");
    assert_string_equal(match("crash", " raised join lost late"), "new");
    assert_string_equal(match("", " raised join"), "new");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_first_line_with_all_its_groups_matches),
                                       cmocka_unit_test(similar_failures_are_new)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
