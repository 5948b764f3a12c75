/* Background coroutines: what ends a sleep, and what a stop waits for. */
#include "runtime/background.h"
#include "runtime/sim/sim.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { SECOND = 1000000 };

typedef struct module {
    env *env;
    background tasks;
    co_event wanted;
    unsigned begun, ended;
} module;

static void co_fn work_for_a_second(void *arg)
{
    module *m = arg;
    m->begun++;
    env_sleep_us(m->env, SECOND);
    m->ended++;
}

static void co_fn work_when_wanted(void *arg)
{
    module *m = arg;
    while (background_wait_for(&m->tasks, &m->wanted, NO_DEADLINE))
        m->begun++;
    m->ended++;
}

static void co_fn sleep_for_good(void *arg)
{
    module *m = arg;
    check(!background_sleep(&m->tasks, NO_DEADLINE));
    m->ended++;
}

static void co_fn a_stop_waits_for_the_current_period(module *m)
{
    background_every(&m->tasks, 10 * SECOND, work_for_a_second, m);
    check(m->begun == 0);
    env_sleep_us(m->env, 21 * SECOND + SECOND / 2);
    check(m->begun == 2 && m->ended == 1);
    int64_t before_us = env_mono_us(m->env);
    background_stop(&m->tasks);
    check(m->begun == 2 && m->ended == 2 && env_mono_us(m->env) < before_us + SECOND);
}

static int64_t count_and_pause_longer(void *arg)
{
    module *m = arg;
    return ++m->begun * (int64_t)(10 * SECOND);
}

static void co_fn a_task_chooses_its_next_period(module *m)
{
    background_repeat(&m->tasks, 0, count_and_pause_longer, m);
    env_sleep_us(m->env, SECOND / 100);
    check(m->begun == 1);
    env_sleep_us(m->env, 25 * SECOND);
    check(m->begun == 2);
    env_sleep_us(m->env, 10 * SECOND);
    background_stop(&m->tasks);
    check(m->begun == 3);
}

static void co_fn an_event_wakes_only_its_sleeper(module *m)
{
    background_spawn(&m->tasks, work_when_wanted, m);
    background_spawn(&m->tasks, sleep_for_good, m);
    co_signal(m->env, &m->wanted);
    env_sleep_us(m->env, SECOND);
    check(m->begun == 1 && m->ended == 0);
    background_cancel(&m->tasks);
    check(background_is_stopping(&m->tasks) && background_is_running(&m->tasks));
    background_join(&m->tasks);
    check(m->begun == 1 && m->ended == 2);
}

static void co_fn nothing_sleeps_after_the_stop(module *m)
{
    background_stop(&m->tasks);
    background_spawn(&m->tasks, sleep_for_good, m);
    background_every(&m->tasks, SECOND, work_for_a_second, m);
    check(m->begun == 0 && m->ended == 1 && !background_is_running(&m->tasks));
}

static void co_fn await_work(void *arg)
{
    module *m = arg;
    while (!m->begun && background_await(&m->tasks, NO_DEADLINE))
        ;
    m->ended++;
}

static void co_fn a_signal_or_a_stop_ends_a_wait_at_once(module *m)
{
    const int64_t began_us = env_mono_us(m->env);
    background_spawn(&m->tasks, await_work, m);
    env_signal_change(m->env);
    env_yield(m->env);
    check(m->ended == 0);
    m->begun = 1;
    env_signal_change(m->env);
    background_join(&m->tasks);
    m->begun = 0;
    background_spawn(&m->tasks, await_work, m);
    background_stop(&m->tasks);
    check(m->ended == 2 && env_mono_us(m->env) < began_us + SECOND / 10);
}

static void co_fn a_missed_signal_only_delays(module *m)
{
    const int64_t began_us = env_mono_us(m->env);
    background_spawn(&m->tasks, await_work, m);
    m->begun = 1;
    background_join(&m->tasks);
    check(m->ended == 1 && env_mono_us(m->env) < began_us + 2 * SECOND);
}

static void co_fn a_wait_ends_at_its_deadline(module *m)
{
    const int64_t deadline = env_mono_us(m->env) + 3 * SECOND + 7;
    while (background_await(&m->tasks, deadline))
        ;
    check(env_mono_us(m->env) >= deadline && env_mono_us(m->env) < deadline + SECOND / 10);
}

static void co_fn periods_of_whole_seconds_end_together(module *m)
{
    env_sleep_until(m->env, env_period_end(m->env, SECOND));
    const int64_t end_us = env_period_end(m->env, 2 * SECOND);
    env_sleep_us(m->env, 3 * SECOND / 4);
    check(env_period_end(m->env, SECOND) == end_us);
    check(env_period_end(m->env, SECOND / 10) == env_mono_us(m->env) + SECOND / 10);
}

static void co_fn run_posted(void *arg)
{
    module *m = arg;
    background_run(&m->tasks, work_for_a_second, m);
}

static void co_fn a_stop_waits_for_a_posted_coroutine(module *m)
{
    env_post(m->env, run_posted, m);
    check(background_sleep_us(&m->tasks, SECOND / 4));
    background_join_until(&m->tasks, env_mono_us(m->env) + SECOND / 4);
    check(m->begun == 1 && m->ended == 0);
    background_stop(&m->tasks);
    check(m->ended == 1);
}

/* The cases share one background, so each also starts it again after a stop. */
static void co_fn run_main(void *arg)
{
    void (*cases[])(module * m) = {
        a_stop_waits_for_the_current_period,  a_task_chooses_its_next_period,
        an_event_wakes_only_its_sleeper,      nothing_sleeps_after_the_stop,
        a_stop_waits_for_a_posted_coroutine,  a_signal_or_a_stop_ends_a_wait_at_once,
        a_missed_signal_only_delays,          a_wait_ends_at_its_deadline,
        periods_of_whole_seconds_end_together};
    module m = {.env = arg};
    co_event_init(&m.wanted);
    background_init(&m.tasks, m.env);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        m.begun = m.ended = 0;
        background_resume(&m.tasks);
        cases[i](&m);
        check(!background_is_running(&m.tasks));
    }
}

static void sleeps_and_stops(void **state)
{
    (void)state;
    sim *s = sim_new(1);
    check(sim_run_main(s, run_main, sim_env(s)));
    sim_free(s);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sleeps_and_stops)};
    return cmocka_run_group_tests_name("background", tests, NULL, NULL);
}
