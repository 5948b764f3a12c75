/* Surprises depend only on the seed, and every path is listed and counted. */
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runtime/sim/surprises.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { SEEDS = 100, TRIES = 1024 };

typedef struct answers {
    bool happened[TRIES];
    unsigned n;
} answers;

static void reach(void)
{
    REACHED("a path that runs");
}

static answers ask(bool with_marks)
{
    answers a = {0};
    for (unsigned i = 0; i < TRIES; i++) {
        a.happened[i] = SURPRISE("a surprise");
        a.n += a.happened[i];
        if (with_marks)
            reach();
    }
    return a;
}

static answers ask_with_seed(uint64_t seed, bool with_marks)
{
    surprises_start(seed);
    answers a = ask(with_marks);
    surprises_stop();
    return a;
}

static const rare_path *find(const char *text)
{
    size_t n;
    const rare_path *all = rare_paths_list(&n);
    for (size_t i = 0; i < n; i++)
        if (strcmp(all[i].text, text) == 0)
            return &all[i];
    fail_msg("not listed: %s", text);
    return NULL;
}

static void no_surprise_unless_started(void **state)
{
    (void)state;
    assert_int_equal(ask(true).n, 0);
    rare_paths_count();
    assert_int_equal(ask(true).n, 0);
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        ask_with_seed(seed, false);
        assert_int_equal(ask(false).n, 0);
    }
}

static void seed_decides_and_marks_change_nothing(void **state)
{
    unsigned enabled = 0;
    (void)state;
    rare_paths_count();
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        answers first = ask_with_seed(seed, false), second = ask_with_seed(seed, true);
        assert_memory_equal(first.happened, second.happened, sizeof first.happened);
        assert_in_range(first.n, 0, TRIES / 2);
        enabled += first.n > 0;
    }
    assert_in_range(enabled, SEEDS / 10, SEEDS / 2);
}

static void hits_are_counted(void **state)
{
    uint64_t surprises = 0;
    (void)state;
    rare_paths_count();
    for (uint64_t seed = 0; seed < SEEDS; seed++)
        surprises += ask_with_seed(seed, true).n;
    assert_int_equal(rare_path_hits(find("a surprise")), surprises);
    assert_int_equal(rare_path_hits(find("a path that runs")), SEEDS * TRIES);
}

static void child_process_shares_the_counts(void **state)
{
    (void)state;
    rare_paths_count();
    pid_t child = fork();
    if (child == 0) {
        reach();
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_int_equal(rare_path_hits(find("a path that runs")), 1);
}

/* The count also shows that the linker and the sanitizers leave no gaps in the array. */
static void path_that_never_ran_is_listed(void **state)
{
    size_t n;
    rare_paths_count();
    if (*state)
        REACHED("a path that never runs");
    rare_paths_list(&n);
    assert_int_equal(n, 3);
    const rare_path *p = find("a path that never runs");
    assert_int_equal(rare_path_hits(p), 0);
    assert_string_equal(p->file, __FILE__);
    assert_false(p->is_surprise);
    assert_true(find("a surprise")->is_surprise);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_surprise_unless_started),
                                       cmocka_unit_test(seed_decides_and_marks_change_nothing),
                                       cmocka_unit_test(hits_are_counted),
                                       cmocka_unit_test(child_process_shares_the_counts),
                                       cmocka_unit_test(path_that_never_ran_is_listed)};
    return cmocka_run_group_tests_name("surprises", tests, NULL, NULL);
}
