/* The dashboard's history on a real disk, and the merging of samples. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
/* cmocka needs the above first */
#include <cmocka.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/must.h"
#include "server/admin/monitor/history.h"
#include "tests/unit/test_main.h"

enum { DAY_S = 86400 };
static const int64_t START_S = 20000LL * DAY_S;

static struct {
    runtime *runtime;
    env *env;
    char root[64];
    history *history;
} world;

static void reopen(void)
{
    history_free(world.history);
    char *directory autofree = xprintf("%s/history", world.root);
    world.history = history_new(world.env, directory);
}

static int set_up(void **state)
{
    (void)state;
    strcpy(world.root, "/tmp/ilion-history-XXXXXX");
    must(mkdtemp(world.root));
    reopen();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world.history = history_free(world.history);
    return env_remove_tree(world.env, world.root, NULL);
}

static sample reads_of(uint64_t n, uint64_t us)
{
    sample s = {.values = {[SAMPLE_READINGS] = 1, [SAMPLE_MS] = 5000, [SAMPLE_READS] = n}};
    while (n--)
        estimated_histogram_add(&s.read_us, us);
    return s;
}

static void add(int64_t from_s, int64_t to_s, int64_t every_s, sample s)
{
    for (int64_t t = from_s; t < to_s; t += every_s)
        assert_int_equal(history_add(world.history, t, &s, NULL), 0);
}

/* The reads in a window, or a negative error. */
static int64_t reads_in(history_window w)
{
    buf out = {0};
    int64_t total = history_read(world.history, &w, &out, NULL);
    for (reader in = reader_of(buf_view(&out)); total >= 0 && rd_left(&in);) {
        sample s;
        assert_in_range(rd_vint(&in), 0, w.points - 1);
        sample_decode(&in, &s);
        assert_false(in.bad);
        total += (int64_t)s.values[SAMPLE_READS];
    }
    buf_done(&out);
    return total;
}

static int64_t count_reads(int64_t end_s, int64_t span_s, unsigned points)
{
    return reads_in(history_window_of(end_s - 1, span_s, points));
}

static glob_t files(const char *pattern)
{
    glob_t found = {0};
    char *path autofree = xprintf("%s/history/%s", world.root, pattern);
    assert_int_equal(glob(path, 0, NULL, &found), 0);
    return found;
}

static void windows_cover_the_span(void **state)
{
    (void)state;
    for (int64_t span_s = 60; span_s <= HISTORY_SPAN_MAX_S; span_s += span_s / 50)
        for (unsigned points = 10; points <= HISTORY_POINTS_MAX; points += 33) {
            history_window w = history_window_of(START_S + span_s, span_s, points);
            assert_in_range(w.points, 1, points);
            assert_true(w.start_s % w.step_s == 0 && w.step_s * w.points >= span_s);
            assert_int_equal((START_S + span_s - w.start_s) / w.step_s, w.points - 1);
        }
}

/* Nodes of every release refuse to read more than twice the longest span. */
static void fixed_windows_cover_the_period(void **state)
{
    (void)state;
    for (int64_t span_s = 1; span_s <= HISTORY_SPAN_MAX_S; span_s += 1 + span_s / 5)
        for (int64_t age_s = -DAY_S; age_s < 20 * DAY_S; age_s += 9973)
            for (unsigned points = 10; points <= HISTORY_POINTS_MAX; points += 330) {
                int64_t from_s = START_S - age_s, to_s = from_s + span_s;
                history_window w = history_window_between(from_s, to_s, START_S, points);
                assert_in_range(w.points, 2, points);
                assert_in_range(from_s - w.start_s, 0, w.step_s - 1);
                assert_true(w.start_s % w.step_s == 0 && w.start_s + w.step_s * w.points >= to_s);
                assert_true(w.step_s * w.points <= 2 * HISTORY_SPAN_MAX_S);
            }
}

/* Later samples take the slots of the first ten minutes in one tier after the other. */
static void a_past_period_has_the_finest_step_that_is_left(void **state)
{
    (void)state;
    static const struct {
        int64_t age_s, step_s;
    } cases[] = {{0, 5},           {3 * 3600 - 900, 5},    {3 * 3600, 60}, {2 * DAY_S - 900, 60},
                 {2 * DAY_S, 600}, {14 * DAY_S - 900, 600}};
    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        int64_t now_s = START_S + cases[i].age_s + 600;
        add(now_s - 600, now_s, 5, reads_of(i == 0, 1));
        history_window w = history_window_between(START_S, START_S + 600, now_s, 120);
        assert_int_equal(w.step_s, cases[i].step_s);
        assert_int_equal(reads_in(w), 120);
    }
}

static void every_resolution_has_all_samples_after_a_restart(void **state)
{
    (void)state;
    add(START_S, START_S + 1830, 5, reads_of(1, 1));
    reopen();
    add(START_S + 1830, START_S + 3600, 5, reads_of(1, 1));
    assert_int_equal(count_reads(START_S + 3600, 900, 300), 180);
    assert_int_equal(count_reads(START_S + 3600, 3600, 300), 720);
    assert_int_equal(count_reads(START_S + 3600, DAY_S, 300), 720);
    assert_int_equal(count_reads(START_S + 3600, HISTORY_SPAN_MAX_S, 300), 720);
    assert_int_equal(count_reads(START_S + 3600 + 3 * 3600, 3600, 300), 0); /* the same slots */
}

static void old_samples_are_overwritten(void **state)
{
    (void)state;
    sample s = reads_of(1, 1);
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        s.read_us.counts[i] = s.write_us.counts[i] = 1 << 20;
    const int64_t end_s = START_S + 16LL * DAY_S;
    add(START_S, end_s, 600, s);
    assert_int_equal(count_reads(end_s, HISTORY_SPAN_MAX_S, 168), 7 * 144);
    assert_int_equal(count_reads(START_S + DAY_S, DAY_S, 24), 0);
    assert_int_equal(count_reads(end_s + 13LL * DAY_S, DAY_S, 24), 0);
}

static void pages_of_the_journal_last_for_eight_days(void **state)
{
    (void)state;
    const int64_t first = START_S / 3600;
    buf page = {0};
    add(START_S, START_S + 900, 5, reads_of(1, 1));
    for (int64_t hour = first; hour <= first + HISTORY_PAGES; hour++)
        assert_int_equal(history_put_page(world.history, hour, BYTES_LIT("[]"), NULL), 0);
    reopen();
    assert_int_equal(history_get_page(world.history, first, &page, NULL), 0);
    assert_int_equal(page.n, 0);
    assert_int_equal(history_get_page(world.history, first + 1, &page, NULL), 0);
    assert_true(bytes_eq_str(buf_view(&page), "[]"));
    assert_int_equal(count_reads(START_S + 3600, HISTORY_SPAN_MAX_S, 300), 180);
    buf_done(&page);
}

static void damage(const char *pattern, int how)
{
    glob_t found = files(pattern);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat st;
        const char *path = found.gl_pathv[i];
        FILE *f = fopen(path, "r+");
        must(f && stat(path, &st) == 0);
        if (how == 0)
            must(unlink(path) == 0);
        else if (how == 1)
            must(truncate(path, st.st_size / 2) == 0);
        else if (fseek(f, how == 2 ? st.st_size / 2 : st.st_size * 9 / 10, SEEK_SET) == 0)
            fputs("damaged", f);
        fclose(f);
    }
    globfree(&found);
}

static void damage_costs_only_samples(void **state)
{
    static const char *const patterns[] = {"CURRENT", "MANIFEST-*", "*.log", "*.ldb"};
    for (unsigned i = 0; i < 4 * ARRAY_LEN(patterns); i++) {
        add(START_S, START_S + 900, 5, reads_of(1, 1));
        reopen();
        add(START_S + 900, START_S + 960, 5, reads_of(1, 1));
        reopen();
        damage(patterns[i / 4], (int)i % 4);
        count_reads(START_S + 960, DAY_S, 300); /* may find the damage, and fail */
        count_reads(START_S + 960, 960, 300);
        add(START_S + 960, START_S + 1020, 5, reads_of(1, 1));
        assert_int_equal(count_reads(START_S + 1020, 60, 300), 12);
        assert_in_range(count_reads(START_S + 1020, 1020, 300), i / 4 == 1 ? 180 : 12, 204);
        tear_down(state);
        set_up(state);
    }
}

static void an_unusable_directory_is_an_error_until_it_is_fixed(void **state)
{
    (void)state;
    sample s = reads_of(1, 1);
    char *path autofree = xprintf("%s/history", world.root);
    assert_int_equal(env_write_file(world.env, path, BYTES_LIT("a file"), NULL), 0);
    assert_true(history_add(world.history, START_S, &s, NULL) < 0);
    assert_true(count_reads(START_S, 60, 10) < 0);
    assert_int_equal(unlink(path), 0);
    add(START_S, START_S + 5, 5, s);
}

static double value_of(const point *p, const char *name)
{
    unsigned i = 0;
    while (strcmp(point_series_name(i), name) != 0)
        i++;
    json_t *json = point_series_json(p, i);
    double value = json_is_null(json) ? -1 : json_number_value(json);
    json_decref(json);
    return value;
}

static void percentiles_are_those_of_all_requests(void **state)
{
    (void)state;
    point p = {0};
    sample busy = reads_of(980, 103), slow = reads_of(20, 9887);
    slow.values[SAMPLE_MS] = 1000;
    point_add(&p, &busy);
    point_add(&p, &slow);
    assert_true(value_of(&p, "read_p50_us") == 103 && value_of(&p, "read_p99_us") == 9887);
    assert_true(value_of(&p, "reads_per_s") == 196 + 20);
    assert_true(value_of(&p, "write_p99_us") == -1 && value_of(&p, "disk_utilization") == -1);
}

static sample sample_of_a_busy_node(void)
{
    static const node_figures before = {.keys = {.requests = 10, .hits = 10},
                                        .blocks = {.requests = 5, .hits = 1},
                                        .machine = {.process_cpu_us = 500000},
                                        .data_disk = {.has_busy_time = true, .reads = {1, 0, 9}},
                                        .network = {true, 700, 0}},
                              now = {.resident_bytes = 4096,
                                     .keys = {.requests = 14, .hits = 13},
                                     .blocks = {.requests = 13, .hits = 3},
                                     .machine = {.process_cpu_us = 8000000},
                                     .data_disk = {.has_busy_time = true, .reads = {5, 500, 15}},
                                     .network = {true, 1700, 50}};
    sample s;
    sample_of(&before, &now, 5000, &s);
    return s;
}

static void series_follow_from_two_readings(void **state)
{
    (void)state;
    point p = {0};
    sample s = sample_of_a_busy_node();
    point_add(&p, &s);
    assert_true(value_of(&p, "resident_bytes") == 4096);
    assert_true(value_of(&p, "key_cache_hit_rate") == 0.75);
    assert_true(value_of(&p, "block_cache_hit_rate") == 0.25);
    assert_true(value_of(&p, "process_cpu_cores") == 1.5);
    assert_true(value_of(&p, "disk_read_wait_us") == 1500);
    assert_true(value_of(&p, "disk_read_bytes_per_s") == 100);
    assert_true(value_of(&p, "network_received_bytes_per_s") == 200);
    assert_true(value_of(&p, "network_sent_bytes_per_s") == 10);
    assert_true(value_of(&p, "hints_stored_per_s") == 0);
    assert_true(value_of(&p, "row_cache_hit_rate") == -1);
    assert_true(value_of(&p, "disk_write_wait_us") == -1);
}

/* One reading of 100 ms with 2 reads, in the 15 values of release 0.6.0. */
static sample sample_of_an_earlier_release(void)
{
    static const uint8_t encoded[] = {15, 1, 100, 2, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    reader in = reader_of(bytes_of(encoded, sizeof encoded));
    sample s;
    sample_decode(&in, &s);
    assert_false(in.bad || rd_left(&in));
    return s;
}

static void what_an_earlier_release_lacks_is_a_gap(void **state)
{
    (void)state;
    point mixed = {0}, upgraded = {0};
    sample old = sample_of_an_earlier_release(), s = sample_of_a_busy_node();
    point_add(&mixed, &old);
    assert_true(value_of(&mixed, "reads_per_s") == 20 && value_of(&mixed, "hint_bytes") == -1);
    point_add(&mixed, &s);
    assert_true(value_of(&mixed, "resident_bytes") == -1);
    assert_true(value_of(&mixed, "key_cache_hit_rate") == 0.75);
    sample_add(&old, &s); /* the period in which the node was upgraded */
    point_add(&upgraded, &old);
    assert_true(value_of(&upgraded, "resident_bytes") == 4096);
    assert_true(value_of(&upgraded, "process_cpu_cores") == 1.5);
    assert_true(value_of(&upgraded, "disk_read_bytes_per_s") == 100);
}

TEST_MAIN()
{
#define ON_DISK(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(windows_cover_the_span),
        cmocka_unit_test(fixed_windows_cover_the_period),
        cmocka_unit_test(percentiles_are_those_of_all_requests),
        cmocka_unit_test(series_follow_from_two_readings),
        cmocka_unit_test(what_an_earlier_release_lacks_is_a_gap),
        ON_DISK(every_resolution_has_all_samples_after_a_restart),
        ON_DISK(a_past_period_has_the_finest_step_that_is_left),
        ON_DISK(old_samples_are_overwritten),
        ON_DISK(pages_of_the_journal_last_for_eight_days),
        ON_DISK(damage_costs_only_samples),
        ON_DISK(an_unusable_directory_is_an_error_until_it_is_fixed),
    };
    world.runtime = runtime_new_uv(&(runtime_options){.workers = 1, .io_threads = 1});
    world.env = runtime_env(world.runtime, 0);
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    runtime_free(world.runtime);
    return failed;
}
