/* Share classes in the coordinator: their life, their place in the read queue, and what ends their
 * slowing. All times are virtual. */
#include "coordinator/cluster/shares.h"
#include "coordinator/read/read_queue.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/request/rmw.h"
#include "coordinator/timeouts.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SECOND_US = 1000000, READ_BYTES = 256 << 10, READS = 12 };

static const share_level levels[] = {{"high", 1000}, {"low", 10}};
static memory_budget budget = {.shared_max = 1 << 30, .request_max = 64 << 20};

/* A client's read of a range or a partition of ks.t. */
typedef struct client_read {
    coordinator *c;
    request rq;
    request_work work;
    err_info err;
    read_command command;
    read_request read;
} client_read;

/* Also enters the reader's account. */
static void client_read_init(client_read *r, coordinator *c, const request *rq, const table *t,
                             const char *level)
{
    *r = (client_read){c, *rq, .command = read_command_for(c, rq, &t->id, BYTES_NULL)};
    r->read = (read_request){t->in, &r->command, CL_ONE};
    r->rq.err = &r->err;
    r->rq.work = &r->work;
    r->rq.account = account_new(&budget);
    account_enter(r->rq.account);
    coordinator_limit_request(c, &r->rq, LIMITED_SCAN);
    shares_enter(c, &r->rq, share_class_of(level));
}

static void client_read_done(client_read *r)
{
    account_enter(NULL);
    account_leave(r->rq.account);
    account_unref(r->rq.account);
}

static void co_fn call_member(small_ring *r, member_fn *fn)
{
    check(small_ring_call(r, 0, fn, NULL) == 0);
}

#define MEMBER_TEST(name, fn)                                                                      \
    static void co_fn fn##_on_ring(small_ring *r)                                                  \
    {                                                                                              \
        call_member(r, fn);                                                                        \
    }                                                                                              \
    static void name(void **state)                                                                 \
    {                                                                                              \
        (void)state;                                                                               \
        small_ring_run("range_request_timeout: 8s\n", fn##_on_ring);                               \
    }

/* ---- the classes ---- */

static int co_fn replace_levels(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    share_usage all[1 + SHARE_LEVELS_MAX];
    client_read old, late;
    check(shares_list_usage(c, rq->arena, all) == 0);
    shares_set_levels(c, levels, 2);
    client_read_init(&old, c, rq, t, "low");
    shares_count_request(c, &old.rq, 7);
    shares_count_pause(c, rq->env, share_class_of("high"), 3);
    check(shares_list_usage(c, rq->arena, all) == 3);
    check(all[2].requests == 1 && all[2].request_ns == 7 && all[2].shares == 10);

    shares_set_levels(c, (share_level[]){{"new", 5}, {"high", 500}}, 2);
    shares_count_request(c, &old.rq, 7);
    check(shares_list_usage(c, rq->arena, all) == 3 && all[0].requests == 0);
    check(all[1].shares == 500 && all[1].paused_ns == 3000);
    check(!strcmp(all[2].name, "new") && all[2].requests == 0);
    client_read_init(&late, c, rq, t, "low");
    check(late.rq.account->share.level == SHARE_CLASS_DEFAULT);

    share_level many[SHARE_LEVELS_MAX + 2];
    for (unsigned i = 0; i < ARRAY_LEN(many); i++)
        many[i] = (share_level){arena_printf(rq->arena, "%u", i)};
    shares_set_levels(c, many, ARRAY_LEN(many));
    check(shares_list_usage(c, rq->arena, all) == 1 + SHARE_LEVELS_MAX);
    shares_set_levels(c, NULL, 0);
    check(shares_list_usage(c, rq->arena, all) == 0);
    client_read_done(&old);
    client_read_done(&late);
    return 0;
}

MEMBER_TEST(a_dropped_level_leaves_nothing_to_the_next, replace_levels)

/* ---- locks ---- */

static int64_t slowed_for_us(const client_read *r)
{
    return account_slowed_for_us(r->rq.account, env_mono_us(r->rq.env));
}

static int co_fn take_locks(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    client_read r;
    key_hold *held;
    read_result *rows;
    shares_set_levels(c, levels, 2);
    client_read_init(&r, c, rq, t, "low");
    env_sleep_us(rq->env, 3 * SECOND_US);
    check(slowed_for_us(&r) == 0);
    check(coordinate_read(c, &r.rq, &r.read, &rows) == 0);
    check(slowed_for_us(&r) == 0); /* a further page gets no new time */
    client_read_done(&r);

    client_read_init(&r, c, rq, t, "low");
    check(slowed_for_us(&r) > SECOND_US);
    check(key_lock_take(rmw_locks(c), rq->env, 1, NO_DEADLINE, &held) == 0);
    check(coordinate_read(c, &r.rq, &r.read, &rows) == 0);
    check(slowed_for_us(&r) == 0);
    key_lock_give(rq->env, held);
    client_read_done(&r);

    client_read_init(&r, c, rq, t, "low");
    r.command.key = bytes_of("\0\0\0\1", 4);
    r.read.cl = CL_SERIAL;
    check(coordinate_read(c, &r.rq, &r.read, &rows) == 0);
    check(slowed_for_us(&r) == 0);
    client_read_done(&r);
    return 0;
}

MEMBER_TEST(a_key_lock_and_a_paxos_round_end_the_slowing, take_locks)

/* ---- the read queue ---- */

static void co_fn begin_large_read(client_read *r)
{
    check(read_queue_enter(r->c, &r->rq, &r->read) == 0);
    if (r->work.admission.state == ADMISSION_CAPPED)
        check(read_queue_wait(r->c, &r->rq, &r->read) == 0);
    account_charge(r->rq.account, READ_BYTES);
}

static void end_read(client_read *r)
{
    read_queue_leave(r->c, &r->rq);
    client_read_done(r);
}

/* Reads of one level that run side by side, and each take as long. */
typedef struct crowd {
    coordinator *c;
    request *rq;
    const table *t;
    const char *level;
    int64_t takes_us;
    unsigned at_once, ended;
} crowd;

static void co_fn read_in_crowd(void *arg)
{
    crowd *x = arg;
    client_read r;
    client_read_init(&r, x->c, x->rq, x->t, x->level);
    begin_large_read(&r);
    x->at_once += r.work.delay_us == 0;
    env_sleep_us(x->rq->env, x->takes_us);
    end_read(&r);
    x->ended++;
}

static void start_crowd(crowd *x, unsigned n)
{
    while (n--)
        env_spawn(x->rq->env, read_in_crowd, x);
}

static void co_fn await_crowd(const crowd *x, unsigned n)
{
    while (x->ended < n)
        env_sleep_us(x->rq->env, 1000);
}

static int co_fn pass_a_full_queue(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    crowd low = {c, rq, t, "low", 20000}, high = {c, rq, t, "high", 20000};
    crowd without = {c, rq, t, "none", 20000};
    shares_set_levels(c, levels, 2);
    start_crowd(&low, READS);
    start_crowd(&high, 1);
    start_crowd(&without, 1);
    check(low.at_once < READS && high.at_once == 1 && without.at_once == 1);
    await_crowd(&low, READS);
    await_crowd(&high, 1);
    await_crowd(&without, 1);
    return 0;
}

MEMBER_TEST(each_level_can_always_run_a_large_read, pass_a_full_queue)

/* Returns how many quick reads of a burst start without a wait. */
static unsigned co_fn count_slots(coordinator *c, request *rq, const table *t)
{
    crowd x = {c, rq, t, "high", 1000};
    start_crowd(&x, READS);
    await_crowd(&x, READS);
    return x.at_once;
}

static void co_fn run_slow_reads(coordinator *c, request *rq, const table *t, bool beside_high)
{
    crowd low = {c, rq, t, "low", 2 * SECOND_US}, high = {c, rq, t, "high", 1000};
    start_crowd(&low, READS);
    env_sleep_us(rq->env, SECOND_US);
    start_crowd(&high, beside_high);
    await_crowd(&low, READS);
}

static int co_fn slow_some_reads(coordinator *c, request *rq, const table *t, const void *arg)
{
    (void)arg;
    shares_set_levels(c, levels, 2);
    for (int i = 0; i < 4; i++)
        count_slots(c, rq, t);
    check(count_slots(c, rq, t) == READS);
    for (int i = 0; i < 3; i++)
        run_slow_reads(c, rq, t, true);
    check(count_slots(c, rq, t) == READS);
    for (int i = 0; i < 3; i++)
        run_slow_reads(c, rq, t, false);
    check(count_slots(c, rq, t) < READS);
    return 0;
}

MEMBER_TEST(slowed_reads_do_not_shrink_the_slots_but_an_overload_does, slow_some_reads)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_dropped_level_leaves_nothing_to_the_next),
        cmocka_unit_test(a_key_lock_and_a_paxos_round_end_the_slowing),
        cmocka_unit_test(each_level_can_always_run_a_large_read),
        cmocka_unit_test(slowed_reads_do_not_shrink_the_slots_but_an_overload_does),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
