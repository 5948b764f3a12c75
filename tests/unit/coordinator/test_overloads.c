/* More writes than the links of a ring carry: an application that retries recovers from a burst,
 * and a bulk load is only slowed. All times are virtual. */
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SECOND_US = 1000000, TICK_US = 20000 };
enum { STREAMS = 1 << 15, SECONDS_MAX = 120, TRIES = 4, APPLICATION_TIMEOUT_US = 2 * SECOND_US };
enum { BURST_FROM_S = 4, BURST_UNTIL_S = 8, PROMPT_US = 50000, COLD_ONE_IN = 4 };

#define CONFIG "request_memory_budget: 256MiB\nmax_request_memory: 192MiB\nrequest_handoff: false\n"

/* The links carry about `capacity` such writes in a second. */
static const struct load {
    int value_bytes;
    unsigned capacity;
    uint64_t link_bytes_per_s;
    unsigned rows; /* large writes share a few, which saves the flushes */
} SMALL = {200, 200, 66000, STREAMS}, LARGE = {20000, 50, 1010000, 1},
  CONDITIONAL = {2000, 50, 230000, STREAMS}, UNLIMITED = {5000, 0, 0, 40},
  MEDIUM = {2000, 50, 107000, 40}, *load;

/* ---- a client ---- */

typedef struct attempt {
    int64_t sent_us;
    unsigned number; /* among the attempts of its write; 0: it is answered or given up */
} attempt;

/* It has one connection, and uses each stream once. A write's key follows from its stream. */
typedef struct writer {
    env *env;
    client client;
    const char *using; /* a clause of its statements */
    unsigned tries;
    bool has_hot_row; /* it gets all writes but one in COLD_ONE_IN */
    attempt attempts[STREAMS];
    unsigned sent, given_up; /* the streams below these */
    unsigned results, refusals, timeouts;
    unsigned prompt; /* results within PROMPT_US */
    int64_t timeout_us;
    int64_t began_us, slowest_us;
    unsigned in_time[SECONDS_MAX]; /* results of attempts that were not given up */
} writer;

static void limit_links(small_ring *r, uint64_t bytes_per_s, int64_t delay_us)
{
    for (unsigned i = 1; i < 3; i++) {
        sim_link_get(r->members[0].host, r->members[i].host)->bytes_per_s = bytes_per_s;
        sim_link_get(r->members[i].host, r->members[0].host)->delay_us = delay_us;
    }
}

/* The simulator's tiny commit log segments would limit the rate. */
static writer *co_fn writer_new(small_ring *r, unsigned tries)
{
    check(small_ring_query(r, 0, CL_ONE, "ALTER KEYSPACE ks WITH durable_writes = false") == 0);
    check(small_ring_query(r, 0, CL_ONE, "CREATE TABLE ks.w (k int PRIMARY KEY, v text)") == 0);
    small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.w");
    writer *w = xzalloc(sizeof *w);
    w->env = sim_env(r->sim);
    w->using = "";
    w->tries = tries;
    w->timeout_us = APPLICATION_TIMEOUT_US;
    small_ring_connect(r, 0, &w->client);
    limit_links(r, load->link_bytes_per_s, 100);
    w->began_us = env_mono_us(w->env);
    return w;
}

static void send_write(writer *w, unsigned number)
{
    check(w->sent < STREAMS);
    const native_params p = client_params(CL_QUORUM);
    const native_header h = {.version = 4, .opcode = OP_QUERY, .stream = (int16_t)w->sent};
    autofree char *text =
        xprintf("INSERT INTO ks.w (k, v) VALUES (%u, '%0*d') %s",
                w->has_hot_row && w->sent % COLD_ONE_IN ? 0 : w->sent % load->rows,
                load->value_bytes, 0, w->using);
    buf *out = stream_output(w->client.s);
    const size_t at = native_begin(out, &h);
    native_put_query(out, h.version, bytes_str(text), &p);
    native_end(out, at);
    stream_kick(w->client.s);
    w->attempts[w->sent++] = (attempt){env_mono_us(w->env), number};
}

static void retry(writer *w, attempt *a)
{
    if (a->number && a->number < w->tries)
        send_write(w, a->number + 1);
    a->number = 0;
}

static unsigned unanswered(const writer *w)
{
    return w->sent - w->results - w->refusals - w->timeouts;
}

static void count_answer(writer *w, attempt *a, const native_response *answer)
{
    const int64_t now_us = env_mono_us(w->env), second = (now_us - w->began_us) / SECOND_US;
    check(second < SECONDS_MAX);
    w->slowest_us = now_us - a->sent_us > w->slowest_us ? now_us - a->sent_us : w->slowest_us;
    if (answer->opcode == OP_RESULT) {
        w->results++;
        w->prompt += now_us - a->sent_us < PROMPT_US;
        w->in_time[second] += a->number > 0;
        a->number = 0;
        return;
    }
    check(answer->error.code == ERR_OVERLOADED || answer->error.code == ERR_WRITE_TIMEOUT);
    w->refusals += answer->error.code == ERR_OVERLOADED;
    w->timeouts += answer->error.code == ERR_WRITE_TIMEOUT;
    retry(w, a);
}

static void co_fn read_for_a_tick(writer *w)
{
    stream *s = w->client.s;
    const int64_t until_us = env_mono_us(w->env) + TICK_US;
    while (stream_wait(s, NATIVE_HEADER, until_us) == 0) {
        native_header h;
        native_response answer;
        err_info err = {0};
        check(native_read_header(stream_input(s), &h, &err) == 0);
        check(stream_wait(s, NATIVE_HEADER + (size_t)h.length, NO_DEADLINE) == 0);
        const bytes body = bytes_of(stream_input(s).p + NATIVE_HEADER, h.length);
        check(native_read_response(&h, body, &w->client.arena, &answer, &err) == 0);
        count_answer(w, &w->attempts[h.stream], &answer);
        stream_consume(s, NATIVE_HEADER + body.n);
        arena_reset(&w->client.arena);
    }
}

/* Waits for all answers, and checks that no refused write was applied. */
static void co_fn finish(small_ring *r, writer *w)
{
    w->tries = 1;
    while (unanswered(w))
        read_for_a_tick(w);
    client_close(&w->client);
    limit_links(r, 0, 100);
    print_message("%u results, %u refusals, %u timeouts, at most %lld ms\n", w->results,
                  w->refusals, w->timeouts, (long long)w->slowest_us / 1000);
    const size_t rows = small_ring_select(r, 0, CL_ALL, "SELECT k FROM ks.w");
    check(load != &SMALL || (rows >= w->results && rows <= w->results + w->timeouts));
}

/* ---- applications ---- */

/* Starts writes at a steady rate, whatever becomes of the earlier ones. */
static void co_fn run_second(writer *w, unsigned rate)
{
    enum { TICKS = SECOND_US / TICK_US };
    for (unsigned tick = 0; tick < TICKS; tick++) {
        for (unsigned i = rate * tick / TICKS; i < rate * (tick + 1) / TICKS; i++)
            send_write(w, 1);
        read_for_a_tick(w);
        for (; w->given_up < w->sent &&
               w->attempts[w->given_up].sent_us + w->timeout_us < env_mono_us(w->env);
             w->given_up++)
            retry(w, &w->attempts[w->given_up]);
    }
}

/* 55 % of the capacity, and three times the capacity in a burst. No attempt may fail in the last
 * five seconds. */
static void co_fn run_burst(small_ring *r, writer *w, unsigned recovery_s)
{
    const unsigned rate = load->capacity * 55 / 100, normal_s = BURST_UNTIL_S + recovery_s;
    unsigned sent_before = 0;
    for (unsigned second = 0; second < normal_s + 5; second++) {
        if (second == normal_s)
            sent_before = w->sent;
        run_second(w, second >= BURST_FROM_S && second < BURST_UNTIL_S ? 3 * load->capacity : rate);
        print_message("%u ", w->in_time[second]);
    }
    check(w->sent - sent_before == 5 * rate && unanswered(w) < rate);
    finish(r, w);
    check(w->refusals > 0 && (w->timeouts == 0 || *w->using));
}

static void co_fn recover_by_shedding(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    run_burst(r, w, 30);
}

static void co_fn recover_by_queue_time(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    run_burst(r, w, 10);
    for (unsigned second = BURST_FROM_S + 1; second < BURST_UNTIL_S + 2; second++)
        check(w->in_time[second] >= load->capacity * 8 / 10);
}

/* Paxos sends each value twice. */
static void co_fn recover_with_conditions(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    w->using = "IF NOT EXISTS";
    run_burst(r, w, 30);
}

static void co_fn recover_with_a_short_timeout(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    w->using = "USING TIMEOUT 1s";
    run_burst(r, w, 30);
}

static void co_fn recover_with_a_very_short_timeout(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    w->using = "USING TIMEOUT 200ms";
    run_burst(r, w, 30);
}

static void co_fn recover_with_a_long_timeout(small_ring *r)
{
    autofree writer *w = writer_new(r, TRIES);
    w->using = "USING TIMEOUT 3s";
    w->timeout_us = 3 * SECOND_US;
    run_burst(r, w, 30);
}

/* Each partition has one replica. Returns how many writes of some seconds were answered at once. */
static unsigned co_fn count_prompt_writes(small_ring *r, writer *w, int64_t delay_us)
{
    enum { RATE = 400, SETTLING_S = 3, SECONDS = 4 };
    sim_link_get(r->members[2].host, r->members[0].host)->delay_us = delay_us;
    for (unsigned second = 0; second < SETTLING_S + SECONDS; second++) {
        if (second == SETTLING_S)
            w->prompt = 0;
        run_second(w, RATE);
    }
    return w->prompt;
}

static void co_fn write_beside_a_slow_replica(small_ring *r)
{
    autofree writer *w = writer_new(r, 1);
    check(small_ring_query(r, 0, CL_ONE,
                           "ALTER KEYSPACE ks WITH replication = "
                           "{'class': 'SimpleStrategy', 'replication_factor': 1}") == 0);
    const unsigned elsewhere = count_prompt_writes(r, w, 2 * PROMPT_US);
    const unsigned beside_slow = count_prompt_writes(r, w, 1500000);
    print_message("%u of %u writes were prompt\n", beside_slow, elsewhere);
    finish(r, w);
    check(elsewhere > 500 && beside_slow >= elsewhere * 99 / 100 && w->results == w->sent);
}

/* The transactions of one partition run one at a time, and cannot keep up. */
static void co_fn transact_beside_a_hot_partition(small_ring *r)
{
    enum { RATE = 400, SECONDS = 6 };
    autofree writer *w = writer_new(r, 1);
    check(small_ring_query(r, 0, CL_ONE, "ALTER TABLE ks.w WITH transactional_mode = 'full'") == 0);
    limit_links(r, 0, 5000);
    w->has_hot_row = true;
    for (unsigned second = 0; second < SECONDS; second++)
        run_second(w, RATE);
    finish(r, w);
    check(w->timeouts > 0 && w->prompt >= RATE * SECONDS / COLD_ONE_IN * 95 / 100);
}

/* The links are fast, but each write takes more than a quarter of its timeout. */
static void co_fn write_to_distant_replicas(small_ring *r)
{
    enum { RATE = 400, SECONDS = 8 };
    autofree writer *w = writer_new(r, 1);
    for (unsigned second = 0; second < SECONDS; second++) {
        limit_links(r, 0, second < 2 ? 100 : 600000);
        run_second(w, RATE);
    }
    finish(r, w);
    check(w->results == RATE * SECONDS && w->slowest_us < APPLICATION_TIMEOUT_US * 3 / 4);
}

/* ---- loaders ---- */

/* Keeps the work of so many seconds in flight, for twice as long. */
static void co_fn run_loader(small_ring *r, writer *w, unsigned seconds)
{
    const unsigned in_flight = seconds * load->capacity;
    while (w->sent < 3 * in_flight) {
        while (unanswered(w) < in_flight)
            send_write(w, 1);
        read_for_a_tick(w);
    }
    finish(r, w);
}

static void co_fn load_below_the_limit(small_ring *r)
{
    autofree writer *w = writer_new(r, 1);
    run_loader(r, w, 8);
    check(w->results == w->sent);
}

static void co_fn load_beyond_the_limit(small_ring *r)
{
    autofree writer *w = writer_new(r, 1);
    run_loader(r, w, 8);
    check(w->refusals > 0 && w->timeouts == 0 && w->slowest_us < 6 * SECOND_US);
}

static void co_fn load_with_a_timeout(small_ring *r)
{
    autofree writer *w = writer_new(r, 1);
    w->using = "USING TIMEOUT 20s";
    run_loader(r, w, 8);
    check(w->results == w->sent);
}

/* Replaces each write as soon as it is answered. Returns the number of results. */
static unsigned co_fn keep_in_flight(writer *w, unsigned in_flight, unsigned seconds)
{
    const int64_t until_us = env_mono_us(w->env) + (int64_t)seconds * SECOND_US;
    const unsigned results_before = w->results;
    while (env_mono_us(w->env) < until_us) {
        while (unanswered(w) < in_flight)
            send_write(w, 1);
        read_for_a_tick(w);
    }
    return w->results - results_before;
}

/* The pause makes writes expire, and the loader's backlog is too long for the limit of shedding. */
static void co_fn load_through_a_pause(small_ring *r)
{
    const unsigned in_flight = 7 * load->capacity;
    autofree writer *w = writer_new(r, 1);
    keep_in_flight(w, in_flight, 10);
    check(w->refusals == 0);
    sim_node_pause(r->members[0].host, true);
    keep_in_flight(w, in_flight, 7);
    sim_node_pause(r->members[0].host, false);
    keep_in_flight(w, in_flight, 15);
    const unsigned refusals = w->refusals;
    keep_in_flight(w, in_flight, 15);
    finish(r, w);
    check(refusals > 0 && w->refusals == refusals);
}

/* The links lose two thirds of their bandwidth now and then, as if other coordinators took it. */
static void co_fn load_on_shared_links(small_ring *r)
{
    autofree writer *w = writer_new(r, 1);
    for (unsigned round = 0; round < 6; round++) {
        limit_links(r, load->link_bytes_per_s / (round % 2 ? 3 : 1), 100);
        keep_in_flight(w, load->capacity * 3 / 2, 3);
    }
    finish(r, w);
    check(w->results == w->sent);
}

/* The round trip is longer than the delay that a window may add to it. It is so either from the
 * start, or from the middle of the load, when no write can show that the window is not its cause.
 */
static void co_fn load_distant_replicas(small_ring *r)
{
    enum { ROUND_TRIP_US = 600000 };
    const unsigned in_flight = load->capacity * 5 / 4;
    autofree writer *w = writer_new(r, 1);
    limit_links(r, load->link_bytes_per_s, ROUND_TRIP_US);
    keep_in_flight(w, in_flight, 8); /* the window grows by about a tenth in each round trip */
    check(keep_in_flight(w, in_flight, 5) >= 5 * load->capacity * 8 / 10);
    limit_links(r, load->link_bytes_per_s, 100);
    keep_in_flight(w, in_flight, 3);
    limit_links(r, load->link_bytes_per_s, ROUND_TRIP_US);
    keep_in_flight(w, in_flight, 12);
    check(keep_in_flight(w, in_flight, 5) >= 5 * load->capacity * 8 / 10);
    finish(r, w);
    check(w->results == w->sent);
}

/* ---- service levels ---- */

static void co_fn recover_as_an_interactive_role(small_ring *r)
{
    small_ring_set_level(r, "workload_type = 'interactive'");
    recover_by_queue_time(r);
}

static void co_fn recover_as_an_interactive_role_with_a_timeout(small_ring *r)
{
    small_ring_set_level(r, "workload_type = 'interactive' AND timeout = 2s");
    recover_by_queue_time(r);
}

static void co_fn load_as_a_batch_role(small_ring *r)
{
    small_ring_set_level(r, "workload_type = 'batch'");
    load_below_the_limit(r);
}

static int64_t other_write_us; /* the mean of the last write_beside_a_loader */

static void co_fn load_for_a_tick(writer *w)
{
    while (unanswered(w) < load->capacity * 5 / 2)
        send_write(w, 1);
    read_for_a_tick(w);
}

/* USING TIMEOUT gives the write a queue of its own, so it waits only on the links. */
static int64_t co_fn time_other_write(writer *w)
{
    const attempt *other = &w->attempts[w->sent];
    const char *const using = w->using;
    w->using = "USING TIMEOUT 20s";
    send_write(w, 1);
    w->using = using;
    while (other->number)
        load_for_a_tick(w);
    return env_mono_us(w->env) - other->sent_us;
}

/* Times writes beside a loader that has 2.5 s of work in flight. */
static void co_fn write_beside_a_loader(small_ring *r)
{
    enum { SAMPLES = 8 };
    autofree writer *w = writer_new(r, 1);
    while (w->sent < 10 * load->capacity)
        load_for_a_tick(w);
    other_write_us = 0;
    for (unsigned i = 0; i < SAMPLES; i++)
        other_write_us += time_other_write(w) / SAMPLES;
    print_message("another write took %lld ms\n", (long long)other_write_us / 1000);
    finish(r, w);
    check(w->results == w->sent);
}

static void co_fn write_beside_a_batch_role(small_ring *r)
{
    small_ring_set_level(r, "workload_type = 'batch'");
    write_beside_a_loader(r);
}

/* ---- the tests ---- */

static void run_both(const char *config, void co_fn (*test)(small_ring *r))
{
    load = &SMALL;
    small_ring_run(config, test);
    load = &LARGE;
    small_ring_run(config, test);
}

static void an_overload_ends_although_the_application_retries(void **state)
{
    (void)state;
    run_both(CONFIG, recover_by_shedding);
}

static void queue_time_keeps_the_answers_in_time(void **state)
{
    (void)state;
    run_both(CONFIG "cql_start_time: QUEUE\n", recover_by_queue_time);
}

static void an_overload_ends_although_the_statements_have_timeouts(void **state)
{
    (void)state;
    run_both(CONFIG, recover_with_a_short_timeout);
    run_both(CONFIG, recover_with_a_long_timeout);
    run_both(CONFIG, recover_with_a_very_short_timeout);
}

static void an_overload_of_conditional_writes_ends(void **state)
{
    (void)state;
    load = &CONDITIONAL;
    small_ring_run(CONFIG, recover_with_conditions);
    small_ring_run(CONFIG "cql_start_time: QUEUE\n", recover_with_conditions);
}

static void a_slow_replica_delays_only_the_writes_that_need_it(void **state)
{
    (void)state;
    load = &UNLIMITED;
    small_ring_run(CONFIG, write_beside_a_slow_replica);
}

static void a_hot_partition_holds_up_no_other(void **state)
{
    (void)state;
    load = &CONDITIONAL;
    small_ring_run(CONFIG, transact_beside_a_hot_partition);
}

static void distant_replicas_are_no_overload(void **state)
{
    (void)state;
    load = &SMALL;
    small_ring_run(CONFIG, write_to_distant_replicas);
}

static void a_loader_is_only_slowed(void **state)
{
    (void)state;
    run_both(CONFIG, load_below_the_limit);
}

static void shedding_ends_for_a_loader(void **state)
{
    (void)state;
    load = &MEDIUM;
    small_ring_run(CONFIG, load_through_a_pause);
}

static void a_load_has_time_to_spare_for_a_link_that_slows_down(void **state)
{
    (void)state;
    run_both(CONFIG, load_on_shared_links);
}

static void a_load_fills_a_long_link(void **state)
{
    (void)state;
    load = &LARGE;
    small_ring_run(CONFIG, load_distant_replicas);
}

static void a_wait_ends_at_its_limit_unless_the_statement_lengthens_it(void **state)
{
    (void)state;
    load = &SMALL;
    small_ring_run(CONFIG "native_transport_timeout: 3s\n", load_beyond_the_limit);
    small_ring_run(CONFIG "native_transport_timeout: 3s\n", load_with_a_timeout);
}

static void a_workload_type_replaces_the_start_time_of_the_node(void **state)
{
    (void)state;
    load = &SMALL;
    small_ring_run(SMALL_RING_LOGINS CONFIG, recover_as_an_interactive_role);
    small_ring_run(SMALL_RING_LOGINS CONFIG, recover_as_an_interactive_role_with_a_timeout);
    small_ring_run(SMALL_RING_LOGINS CONFIG "cql_start_time: QUEUE\n", load_as_a_batch_role);
}

static void a_batch_role_leaves_room_on_a_full_link(void **state)
{
    (void)state;
    load = &SMALL;
    small_ring_run(SMALL_RING_LOGINS CONFIG, write_beside_a_batch_role);
    const int64_t beside_batch_us = other_write_us;
    small_ring_run(SMALL_RING_LOGINS CONFIG, write_beside_a_loader);
    assert_true(beside_batch_us < other_write_us * 2 / 3);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_overload_ends_although_the_application_retries),
        cmocka_unit_test(queue_time_keeps_the_answers_in_time),
        cmocka_unit_test(an_overload_ends_although_the_statements_have_timeouts),
        cmocka_unit_test(an_overload_of_conditional_writes_ends),
        cmocka_unit_test(a_slow_replica_delays_only_the_writes_that_need_it),
        cmocka_unit_test(a_hot_partition_holds_up_no_other),
        cmocka_unit_test(distant_replicas_are_no_overload),
        cmocka_unit_test(a_loader_is_only_slowed),
        cmocka_unit_test(shedding_ends_for_a_loader),
        cmocka_unit_test(a_load_has_time_to_spare_for_a_link_that_slows_down),
        cmocka_unit_test(a_load_fills_a_long_link),
        cmocka_unit_test(a_wait_ends_at_its_limit_unless_the_statement_lengthens_it),
        cmocka_unit_test(a_workload_type_replaces_the_start_time_of_the_node),
        cmocka_unit_test(a_batch_role_leaves_room_on_a_full_link),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
