/* Shares divide long work. The scheduler is driven as by a worker, on a clock that only the jobs
 * and the worker's sleep advance. */
#include "runtime/env_ops.h"
#include "runtime/request.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { STEP_NS = 10000, MS = 1000000, SECOND_MS = 1000, HIGH = 71, LOW = 72, JOBS_MAX = 40 };
#define FOR_GOOD (INT64_MAX / 2)

/* A client that computes pages, with a gap after each. */
typedef struct job {
    memory_account account;
    int64_t page_ns, gap_us;
    unsigned tasks; /* that compute each page; 0: the job's own coroutine */
    co_mutex *lock; /* taken before the first page */
    int64_t worked_ns;
} job;

static struct {
    sched sched;
    env env;
    int64_t now_ns;
    bool stops;
    job jobs[JOBS_MAX];
    unsigned n_jobs;
} w;

static int64_t tick_ns(env *e)
{
    (void)e;
    return w.now_ns;
}

static int64_t mono_us(env *e)
{
    return e->sched->now_us;
}

static void run_for_ms(int64_t ms)
{
    for (const int64_t end_ns = w.now_ns + ms * MS; w.now_ns < end_ns;) {
        w.sched.now_us = w.now_ns / 1000;
        sched_begin(&w.sched);
        sched_fire(&w.sched);
        sched_run(&w.sched);
        sched_run_long_work(&w.sched, &w.env);
        sched_run(&w.sched);
        const int64_t next_us = sched_next_deadline(&w.sched);
        if (sched_busy(&w.sched))
            w.now_ns += 100;
        else if (next_us > w.now_ns / 1000)
            w.now_ns = next_us < end_ns / 1000 ? next_us * 1000 : end_ns;
    }
    w.sched.now_us = w.now_ns / 1000;
}

static int set_up(void **state)
{
    (void)state;
    static const struct env_ops ops = {.mono_us = mono_us, .tick_ns = tick_ns};
    memset(&w, 0, sizeof w);
    sched_init(&w.sched, 0, false);
    w.env = (env){.ops = &ops, .workers = 1, .sched = &w.sched};
    run_for_ms(1);
    return 0;
}

/* Every job must be able to end. */
static int tear_down(void **state)
{
    (void)state;
    w.stops = true;
    run_for_ms(SECOND_MS);
    check(w.sched.pool.live == 0);
    sched_done(&w.sched);
    return 0;
}

static void co_fn compute_page(void *arg, unsigned task)
{
    job *j = arg;
    (void)task;
    for (int64_t ns = 0; ns < j->page_ns && !w.stops; ns += STEP_NS) {
        w.now_ns += STEP_NS;
        j->worked_ns += STEP_NS;
        env_yield_if_due(&w.env);
    }
}

static void co_fn run_job(void *arg)
{
    job *j = arg;
    account_enter(&j->account);
    if (j->lock)
        co_lock(&w.env, j->lock);
    while (!w.stops) {
        if (j->tasks)
            env_each(&w.env, j->tasks, j->tasks, compute_page, j);
        else
            compute_page(j, 0);
        env_sleep_until(&w.env, w.now_ns / 1000 + j->gap_us);
    }
}

/* Starts n jobs like the model, and returns the first. Without a page size, they never pause. */
static job *start(unsigned n, uint32_t level, unsigned shares, job model)
{
    job *first = &w.jobs[w.n_jobs];
    model.account.share = (work_share){level, shares, .slowed_until_us = FOR_GOOD};
    model.page_ns = model.page_ns ? model.page_ns : FOR_GOOD;
    while (n--) {
        check(w.n_jobs < JOBS_MAX);
        w.jobs[w.n_jobs] = model;
        env_spawn(&w.env, run_job, &w.jobs[w.n_jobs++]);
    }
    return first;
}

/* Runs for so long, and returns the percentage of that time for which a level's jobs have worked.
 */
static int64_t percent_of(uint32_t level, int64_t ms)
{
    int64_t ns = 0;
    for (unsigned i = 0; i < w.n_jobs; i++)
        w.jobs[i].worked_ns = 0;
    run_for_ms(ms);
    for (const job *j = w.jobs; j < w.jobs + w.n_jobs; j++)
        ns += j->account.share.level == level ? j->worked_ns : 0;
    return ns * 100 / (ms * MS);
}

static void shares_decide_and_concurrency_does_not(void **state)
{
    (void)state;
    start(16, LOW, 100, (job){0});
    start(1, HIGH, 1000, (job){0});
    assert_in_range(percent_of(HIGH, SECOND_MS), 88, 92);
    assert_in_range(percent_of(LOW, SECOND_MS), 8, 10);
    w.env.hurried = true;
    assert_in_range(percent_of(LOW, SECOND_MS), 8, 10);
}

static void work_without_a_level_has_the_most_shares(void **state)
{
    (void)state;
    start(16, 0, 0, (job){.page_ns = MS / 2});
    start(1, HIGH, 1000, (job){0});
    start(4, LOW, 500, (job){0});
    assert_in_range(percent_of(HIGH, SECOND_MS), 33, 42);
    assert_in_range(percent_of(LOW, SECOND_MS), 16, 21);
}

static void a_lone_level_gets_everything_and_an_idle_one_saves_nothing(void **state)
{
    (void)state;
    start(1, HIGH, 1000, (job){.page_ns = 5 * MS, .gap_us = 900000});
    start(4, LOW, 100, (job){0});
    run_for_ms(50);
    assert_in_range(percent_of(LOW, 800), 99, 101);
    start(1, HIGH, 1000, (job){0});
    assert_in_range(percent_of(LOW, 200), 6, 12);
}

static void the_tasks_of_a_request_share_its_level(void **state)
{
    (void)state;
    start(1, LOW, 100, (job){.tasks = 16});
    start(1, HIGH, 1000, (job){0});
    assert_in_range(percent_of(LOW, SECOND_MS), 8, 10);
}

/* Each page would end within the time that a request without a level has before it yields. */
static void short_pages_do_not_evade_the_shares(void **state)
{
    (void)state;
    start(16, LOW, 100, (job){.page_ns = MS});
    start(1, HIGH, 1000, (job){0});
    assert_in_range(percent_of(HIGH, SECOND_MS), 88, 92);
}

/* The scan spends half of its time on another node. */
static void many_scans_do_not_fill_the_gaps_of_one(void **state)
{
    (void)state;
    start(16, LOW, 100, (job){0});
    start(1, HIGH, 1000, (job){.page_ns = MS, .gap_us = 1000});
    assert_in_range(percent_of(HIGH, SECOND_MS), 42, 50);
    assert_in_range(percent_of(LOW, SECOND_MS), 4, 6);
}

static void a_light_level_leaves_the_rest_to_others(void **state)
{
    (void)state;
    start(4, LOW, 1, (job){0});
    start(1, HIGH, 1000, (job){.page_ns = MS / 10, .gap_us = 10000});
    assert_in_range(percent_of(LOW, SECOND_MS), 95, 100);
}

static void equal_levels_leave_no_time_unused(void **state)
{
    (void)state;
    start(4, LOW, 500, (job){0});
    start(1, HIGH, 500, (job){.page_ns = MS, .gap_us = 2000});
    assert_in_range(percent_of(LOW, SECOND_MS) + percent_of(HIGH, SECOND_MS), 98, 101);
}

/* Returns a job that has one share, and has used it up for the next seconds. */
static job *start_starved_job(void)
{
    start(1, HIGH, 1000, (job){0});
    job *j = start(1, LOW, 1, (job){0});
    run_for_ms(50);
    assert_int_equal(percent_of(LOW, 100), 0);
    return j;
}

static void the_holder_of_a_lock_is_not_slowed(void **state)
{
    (void)state;
    static co_mutex lock;
    co_mutex_init(&lock);
    start_starved_job();
    start(1, LOW, 1, (job){.lock = &lock});
    assert_in_range(percent_of(LOW, 200), 45, 55);
}

/* Another task of the request has taken the reserve, while this one was waiting. */
static void the_holder_of_the_reserve_is_not_slowed(void **state)
{
    (void)state;
    job *j = start_starved_job();
    j->account.has_reserve = true;
    assert_in_range(percent_of(LOW, 200), 45, 55);
    j->account.has_reserve = false;
    assert_in_range(percent_of(LOW, 200), 0, 2);
}

/* Of a timeout of 4 s, after a wait of 0.5 s. */
static void a_request_is_slowed_for_a_quarter_of_its_timeout(void **state)
{
    (void)state;
    job *j = start_starved_job();
    request_work work = {.limit = {.timeout_us = 4000000,
                                   .queue_timeout_us = 12000000,
                                   .only_reads = true,
                                   .waited_us = 500000}};
    j->account.share.began_us = w.sched.now_us;
    request_begin_slowing(
        &(request){&w.env, .deadline = NO_DEADLINE, .account = &j->account, .work = &work});
    assert_int_equal(percent_of(LOW, 490), 0);
    assert_in_range(percent_of(LOW, 400), 45, 55);
}

static void a_deadline_limits_the_slowing_of_all_reads_together(void **state)
{
    (void)state;
    job *j = start_starved_job();
    request_work work = {
        .limit = {.timeout_us = 10000000, .queue_timeout_us = 12000000, .only_reads = true}};
    j->account.share.began_us = w.sched.now_us;
    const request rq = {&w.env, .deadline = w.sched.now_us + 800000, .account = &j->account,
                        .work = &work, .has_timeout = true};
    request_begin_slowing(&rq);
    assert_int_equal(percent_of(LOW, 190), 0);
    request_begin_slowing(&rq);
    assert_in_range(percent_of(LOW, 400), 45, 55);
}

static void the_times_of_a_level_are_counted(void **state)
{
    (void)state;
    long_work_times low = {0}, unknown = {0};
    start(4, LOW, 250, (job){0});
    run_for_ms(500);
    start(1, HIGH, 1000, (job){0});
    run_for_ms(500);
    env_add_long_work_times(&w.env, LOW, &low);
    env_add_long_work_times(&w.env, 5, &unknown);
    assert_in_range(low.ran_ns / MS, 590, 610);
    assert_in_range(low.delayed_ns / MS, 390, 410);
    assert_int_equal(unknown.ran_ns + unknown.delayed_ns, 0);
}

static void the_lists_of_former_levels_are_used_again(void **state)
{
    (void)state;
    for (uint32_t level = 1; level <= 2 * SHARE_LEVELS_MAX; level++) {
        start(1, level, 1000, (job){.page_ns = MS, .gap_us = 900000});
        run_for_ms(5);
    }
    start(4, LOW, 100, (job){0});
    start(1, HIGH, 1000, (job){0});
    assert_in_range(percent_of(HIGH, 500), 88, 92);
}

/* Coordinators may disagree about the levels, so a replica can meet more than there are. */
static void surplus_levels_run_in_the_default_one(void **state)
{
    (void)state;
    for (uint32_t level = 1; level <= SHARE_LEVELS_MAX + 2; level++)
        start(2, level, 1000, (job){0});
    run_for_ms(200);
    for (uint32_t level = 1; level <= SHARE_LEVELS_MAX + 2; level++)
        assert_in_range(percent_of(level, 200), 3, 13);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(shares_decide_and_concurrency_does_not),
        TEST(work_without_a_level_has_the_most_shares),
        TEST(a_lone_level_gets_everything_and_an_idle_one_saves_nothing),
        TEST(the_tasks_of_a_request_share_its_level),
        TEST(short_pages_do_not_evade_the_shares),
        TEST(many_scans_do_not_fill_the_gaps_of_one),
        TEST(a_light_level_leaves_the_rest_to_others),
        TEST(equal_levels_leave_no_time_unused),
        TEST(the_holder_of_a_lock_is_not_slowed),
        TEST(the_holder_of_the_reserve_is_not_slowed),
        TEST(a_request_is_slowed_for_a_quarter_of_its_timeout),
        TEST(a_deadline_limits_the_slowing_of_all_reads_together),
        TEST(the_times_of_a_level_are_counted),
        TEST(the_lists_of_former_levels_are_used_again),
        TEST(surplus_levels_run_in_the_default_one),
    };
    return cmocka_run_group_tests_name("runtime_long_work", tests, NULL, NULL);
}
