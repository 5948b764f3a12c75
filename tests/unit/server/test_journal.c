/* The journal of findings and events: its bounds, its pages, and the merging of several. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <stdio.h>

#include "server/admin/monitor/journal.h"
#include "tests/unit/test_main.h"

enum { HOUR = 480000 };
static const int64_t START_MS = (int64_t)HOUR * JOURNAL_HOUR_MS;

static journal begun(void)
{
    journal j;
    journal_init(&j);
    journal_turn(&j, HOUR, NULL);
    return j;
}

/* level NULL: the verdict is healthy. */
static void judge(journal *j, int64_t after_s, const char *level, const char *evidence)
{
    json_auto_t *reasons =
        level ? json_pack("[{s:s, s:s, s:s, s:[s], s:[]}]", "kind", "requests_failing", "level",
                          level, "evidence", evidence, "nodes", "10.0.0.1", "keyspaces")
              : NULL;
    journal_set_findings(j, START_MS + after_s * 1000, reasons);
}

static json_t *list_of(const journal *j, const json_t *earlier_page, int64_t from_s, int64_t to_s)
{
    json_auto_t *found = json_object();
    journal_select(earlier_page, NULL, START_MS + from_s * 1000, START_MS + to_s * 1000, found);
    journal_select(j->page, j->open, START_MS + from_s * 1000, START_MS + to_s * 1000, found);
    return journal_list(found, 1000);
}

static size_t size_of(const json_t *list, const char *name)
{
    return json_array_size(json_object_get(list, name));
}

static json_t *field(const json_t *list, const char *name, size_t i, const char *member)
{
    return json_object_get(json_array_get(json_object_get(list, name), i), member);
}

static void a_finding_lasts_across_pages_and_keeps_its_worst_words(void **state)
{
    (void)state;
    journal j = begun();
    judge(&j, 3000, "warning", "rising");
    judge(&j, 3100, "critical", "worst");
    json_auto_t *stored = json_deep_copy(j.page);
    journal_turn(&j, HOUR + 1, NULL);
    judge(&j, 3700, "warning", "fading");
    json_auto_t *during = list_of(&j, stored, 3800, 3900);
    assert_true(json_is_true(field(during, "findings", 0, "ongoing")));
    judge(&j, 4000, NULL, NULL);
    json_auto_t *after = list_of(&j, stored, 0, 3050), *later = list_of(&j, stored, 4001, 5000);
    assert_int_equal(size_of(after, "findings"), 1);
    assert_int_equal(json_integer_value(field(after, "findings", 0, "begin_ms")),
                     START_MS + 3000000);
    assert_int_equal(json_integer_value(field(after, "findings", 0, "end_ms")), START_MS + 4000000);
    assert_string_equal(json_string_value(field(after, "findings", 0, "evidence")), "worst");
    assert_true(json_is_false(field(after, "findings", 0, "ongoing")));
    assert_int_equal(size_of(later, "findings"), 0);
    journal_done(&j);
}

static void flapping_is_counted(void **state)
{
    (void)state;
    journal j = begun();
    for (int64_t s = 0; s < 3600; s += 10) {
        judge(&j, s, "warning", "");
        judge(&j, s + 5, NULL, NULL);
        journal_add_event(&j, START_MS + s * 1000, "node_down", NULL, "It is down.");
    }
    json_auto_t *all = list_of(&j, NULL, 0, 3600);
    for (const char *const *name = (const char *[]){"findings", "events", NULL}; *name; name++) {
        assert_int_equal(size_of(all, *name), JOURNAL_REPEATS_MAX);
        assert_int_equal(json_integer_value(field(all, *name, JOURNAL_REPEATS_MAX - 1, "count")),
                         360 - JOURNAL_REPEATS_MAX + 1);
    }
    journal_done(&j);
}

static void a_flood_of_one_kind_leaves_room_for_the_others(void **state)
{
    (void)state;
    journal j = begun();
    for (int i = 0; i < 1000; i++) {
        char text[32];
        snprintf(text, sizeof text, "Table %d", i);
        journal_add_event(&j, START_MS + i, "schema_change", NULL, text);
    }
    journal_add_event(&j, START_MS + 1000, "node_down", NULL, "It is down.");
    json_auto_t *all = list_of(&j, NULL, 0, 1);
    assert_int_equal(size_of(all, "events"), JOURNAL_KIND_MAX + 2);
    assert_int_equal(json_integer_value(field(all, "events", JOURNAL_KIND_MAX, "count")),
                     1000 - JOURNAL_KIND_MAX);
    assert_string_equal(json_string_value(field(all, "events", JOURNAL_KIND_MAX + 1, "kind")),
                        "node_down");
    journal_done(&j);
}

static void what_several_nodes_saw_is_listed_once(void **state)
{
    (void)state;
    json_auto_t *merged = json_object();
    for (int64_t late_ms = 0; late_ms < 2; late_ms++) {
        journal j = begun();
        journal_add_event(&j, START_MS + late_ms, "node_down", NULL, "It is down.");
        journal_add_event(&j, START_MS + late_ms + 9000, "node_down", NULL, "It is down.");
        journal_merge(merged, j.page, late_ms ? "b" : "a");
        journal_done(&j);
    }
    json_auto_t *garbage = json_pack("[i, {}, {s:s, s:i, s:i, s:[i]}]", 1, "key", "k", "begin_ms",
                                     1, "end_ms", 1, "nodes", 1);
    journal_merge(merged, garbage, "c");
    json_auto_t *all = journal_list(merged, 2), *newest = journal_list(merged, 1);
    assert_true(json_is_false(json_object_get(all, "truncated")));
    assert_true(json_is_true(json_object_get(newest, "truncated")));
    assert_int_equal(json_integer_value(field(all, "events", 0, "observers")), 2);
    assert_int_equal(json_integer_value(field(newest, "events", 0, "begin_ms")), START_MS + 9000);
}

static void the_view_of_a_node_that_is_cut_off_names_it(void **state)
{
    (void)state;
    static const char *const views[][2] = {
        {"a", "c is down."}, {"b", "c is down."}, {"c", "a is down."}};
    json_auto_t *merged = json_object();
    for (int i = 0; i < 3; i++) {
        journal j = begun();
        journal_add_event(&j, START_MS + i, "node_down", NULL, views[i][1]);
        if (i == 2)
            journal_add_event(&j, START_MS + 9, "request", NULL, "c was asked to flush.");
        journal_merge(merged, j.page, views[i][0]);
        journal_done(&j);
    }
    json_auto_t *all = journal_list(merged, 10);
    journal_name_lone_observers(json_object_get(all, "events"));
    assert_string_equal(json_string_value(field(all, "events", 0, "text")), "c is down.");
    assert_string_equal(json_string_value(field(all, "events", 1, "text")),
                        "a is down. Only node c saw this.");
    assert_string_equal(json_string_value(field(all, "events", 2, "text")),
                        "c was asked to flush.");
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_finding_lasts_across_pages_and_keeps_its_worst_words),
        cmocka_unit_test(flapping_is_counted),
        cmocka_unit_test(a_flood_of_one_kind_leaves_room_for_the_others),
        cmocka_unit_test(what_several_nodes_saw_is_listed_once),
        cmocka_unit_test(the_view_of_a_node_that_is_cut_off_names_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
