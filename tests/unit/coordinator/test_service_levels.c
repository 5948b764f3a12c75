/* The timeout of a service level, in a ring whose links are slow. All times are virtual. */
#include "coordinator/timeouts.h"
#include "cql/auth/auth.h"
#include "server/clients/levels.h"
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { TIMEOUT_US = 500000 };

#define CONFIG SMALL_RING_LOGINS "request_handoff: false\n"
#define WRITE "INSERT INTO ks.t (k, c) VALUES (1, 1)"
#define READ "SELECT * FROM ks.t WHERE k = 1"

static void delay_answers(small_ring *r, int64_t delay_us)
{
    for (unsigned i = 1; i < 3; i++)
        sim_link_get(r->members[i].host, r->members[0].host)->delay_us = delay_us;
}

/* Runs a statement whose replicas take longer than the configured timeouts. */
static int co_fn run_slowly(small_ring *r, const char *text)
{
    err_info err = {0};
    client c;
    int id;
    small_ring_connect(r, 0, &c);
    const native_params p = client_params(CL_ALL);
    delay_answers(r, TIMEOUT_US * 3 / 2);
    client_ask(&c, text, &p);
    check(client_receive(&c, NO_DEADLINE, &id, &r->last, &err) == 0);
    const int result = r->last.opcode == OP_ERROR ? r->last.error.code : 0;
    client_close(&c);
    delay_answers(r, 100);
    small_ring_sleep_ms(r, 2000);
    return result;
}

static void co_fn replace_timeouts(small_ring *r)
{
    check(run_slowly(r, WRITE) == ERR_WRITE_TIMEOUT && run_slowly(r, READ) == ERR_READ_TIMEOUT);
    small_ring_set_level(r, "timeout = 3s");
    check(run_slowly(r, WRITE) == 0 && run_slowly(r, READ) == 0);
    check(run_slowly(r, WRITE " USING TIMEOUT 600ms") == ERR_WRITE_TIMEOUT);
    small_ring_set_level(r, "timeout = 600ms");
    check(run_slowly(r, WRITE) == ERR_WRITE_TIMEOUT && run_slowly(r, READ) == ERR_READ_TIMEOUT);
    check(run_slowly(r, READ " USING TIMEOUT 3s") == 0);
    check(run_slowly(r, "BEGIN BATCH " WRITE " " WRITE " USING TIMEOUT 3s APPLY BATCH") == 0);
}

/* Returns how long it takes to run many conditional writes of one partition at once. */
static int64_t co_fn contend(small_ring *r, const char *text)
{
    enum { WRITES = 30 };
    const native_params p = client_params(CL_QUORUM);
    err_info err = {0};
    client c;
    int id;
    small_ring_connect(r, 0, &c);
    delay_answers(r, 10000);
    const int64_t began_us = env_mono_us(c.e);
    for (unsigned i = 0; i < WRITES; i++)
        client_ask(&c, text, &p);
    for (unsigned i = 0; i < WRITES; i++)
        check(client_receive(&c, NO_DEADLINE, &id, &r->last, &err) == 0 &&
              r->last.opcode == OP_RESULT);
    client_close(&c);
    return env_mono_us(c.e) - began_us;
}

static void co_fn group_conditional_writes(small_ring *r)
{
    small_ring_set_level(r, "timeout = 10s");
    const int64_t together_us = contend(r, WRITE " IF NOT EXISTS");
    check(4 * together_us < contend(r, WRITE " IF NOT EXISTS USING TIMEOUT 10s"));
}

/* Returns the timeout by which the read queue would judge a read of the default role. */
static int co_fn get_step_timeout_us(node *n, err_info *err)
{
    request_work work = {0};
    credentials stored;
    arena a;
    arena_init(&a, 1024);
    request *rq = REQUEST(n->home, &a, err);
    check(credentials_read(n->cql, rq, BYTES_LIT("cassandra"), &stored) == 0);
    rq->user = cql_trust_role(n->cql, n->home, BYTES_LIT("cassandra"), stored.created);
    check(auth_load_rights(n->cql, rq) == 0);
    rq->work = &work;
    level_apply(rq);
    coordinator_limit_request(n->coordinator, rq, LIMITED_READ);
    check(rq->deadline == env_mono_us(n->home) + 1000);
    user_unref(rq->user);
    arena_done(&a);
    return (int)work.limit.timeout_us;
}

static void co_fn keep_the_step_timeout(small_ring *r)
{
    small_ring_set_level(r, "timeout = 1ms");
    check(moving_call(r, 0, get_step_timeout_us) == TIMEOUT_US);
}

#define SHORT_TIMEOUTS "read_request_timeout: 500ms\nwrite_request_timeout: 500ms\n"

static void a_statement_overrides_the_level_which_overrides_the_configuration(void **state)
{
    (void)state;
    small_ring_run(CONFIG SHORT_TIMEOUTS, replace_timeouts);
}

static void conditional_writes_of_a_level_share_their_rounds(void **state)
{
    (void)state;
    small_ring_run(CONFIG, group_conditional_writes);
}

static void a_short_timeout_does_not_shrink_the_slots_of_reads(void **state)
{
    (void)state;
    small_ring_run(CONFIG SHORT_TIMEOUTS, keep_the_step_timeout);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_statement_overrides_the_level_which_overrides_the_configuration),
        cmocka_unit_test(conditional_writes_of_a_level_share_their_rounds),
        cmocka_unit_test(a_short_timeout_does_not_shrink_the_slots_of_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
