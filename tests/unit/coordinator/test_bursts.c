/* More requests than a ring can serve at once: large reads wait for their turn and end in time, and
 * small reads pass both them and delayed writes. All times are virtual. */
#include "coordinator/internal.h"
#include "server/core/node.h"
#include "storage/flush/pressure.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { SECOND_US = 1000000, READ_TIMEOUT_US = 5 * SECOND_US, PATIENCE_US = 600 * SECOND_US };
enum { CONNECTIONS = 6, VALUE_BYTES = 16 << 10, ROWS = 16 };

#define CONFIG                                                                                     \
    "request_memory_budget: 32MiB\nmax_request_memory: 8MiB\nread_request_timeout: 5s\n"           \
    "request_handoff: false\n"
#define LARGE_BUDGET                                                                               \
    "request_memory_budget: 2GiB\nmax_request_memory: 128MiB\nread_request_timeout: 5s\n"
#define LARGE_READ "SELECT v FROM ks.b WHERE k = 1"
#define SMALL_READ "SELECT v FROM ks.b WHERE k = 2"

typedef struct burst {
    env *env;
    client clients[CONNECTIONS];
    unsigned results, timeouts;
    int64_t began_us, ended_us;
} burst;

/* Partition 1 is large, and partition 2 is small. */
static void co_fn fill(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE,
                           "CREATE TABLE ks.b (k int, c int, v text, PRIMARY KEY (k, c))") == 0);
    small_ring_select(r, 0, CL_ALL, SMALL_READ);
    for (int c = 0; c < ROWS; c++) {
        autofree char *text =
            xprintf("INSERT INTO ks.b (k, c, v) VALUES (1, %d, '%0*d')", c, VALUE_BYTES, c);
        check(small_ring_query(r, 0, CL_ALL, text) == 0);
    }
    check(small_ring_query(r, 0, CL_ALL, "INSERT INTO ks.b (k, c, v) VALUES (2, 0, 'v')") == 0);
}

static void co_fn open_burst(small_ring *r, burst *b)
{
    err_info err = {0};
    *b = (burst){.env = sim_env(r->sim)};
    for (client *c = b->clients; c < b->clients + CONNECTIONS; c++)
        check(client_open(c, b->env, r->members[0].address, 9042, PATIENCE_US, &err) == 0);
}

static void send_burst(burst *b, const char *text, consistency cl, unsigned per_connection)
{
    const native_params p = client_params(cl);
    b->began_us = env_mono_us(b->env);
    for (client *c = b->clients; c < b->clients + CONNECTIONS; c++)
        for (unsigned i = 0; i < per_connection; i++)
            client_ask(c, text, &p);
}

static void co_fn read_answers(void *arg, unsigned connection)
{
    burst *b = arg;
    client *c = &b->clients[connection];
    while (c->asked) {
        native_response answer;
        err_info err = {0};
        int id;
        check(client_receive(c, env_mono_us(b->env) + PATIENCE_US, &id, &answer, &err) == 0);
        check(answer.opcode == OP_RESULT || answer.error.code == ERR_READ_TIMEOUT);
        b->results += answer.opcode == OP_RESULT;
        b->timeouts += answer.opcode != OP_RESULT;
        b->ended_us = env_mono_us(b->env);
    }
    client_close(c);
}

static void co_fn finish_burst(burst *b)
{
    env_each(b->env, CONNECTIONS, CONNECTIONS, read_answers, b);
}

static int co_fn count_rows_read(coordinator *c, request *rq, const table *t, const void *sum)
{
    (void)t;
    schema *s = coordinator_schema(c, rq->env);
    storage_table_stats figures;
    storage_stats(c->storage, &schema_table(s, "ks", "b")->id, &figures);
    *(uint64_t *)sum += figures.entries_examined;
    schema_unref(s);
    return 0;
}

static uint64_t co_fn rows_read(small_ring *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < 3; i++)
        small_ring_call(r, i, count_rows_read, &sum);
    return sum;
}

/* Together the answers are four times the shared budget. Each read takes two replicas. */
static void co_fn burst_on_a_sound_ring(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    const uint64_t before = rows_read(r);
    send_burst(&b, LARGE_READ, CL_QUORUM, CLIENT_STREAMS);
    finish_burst(&b);
    check(b.results == CONNECTIONS * CLIENT_STREAMS);
    check(rows_read(r) - before < 2ull * b.results * ROWS * 3 / 2);
}

static void a_burst_of_large_reads_repeats_little_work(void **state)
{
    (void)state;
    small_ring_run(CONFIG, burst_on_a_sound_ring);
}

/* Each read needs the budget's reserve, which a read that still waits for a slot may have taken. */
static void co_fn burst_through_the_reserve(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    send_burst(&b, LARGE_READ, CL_QUORUM, CLIENT_STREAMS / 4);
    finish_burst(&b);
    check(b.timeouts == 0);
}

static void the_holder_of_the_reserve_does_not_wait(void **state)
{
    (void)state;
    small_ring_run("request_memory_budget: 4MiB\nmax_request_memory: 3MiB\n",
                   burst_through_the_reserve);
}

/* The reads at ALL wait until they time out. */
static void co_fn burst_behind_a_frozen_replica(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    send_burst(&b, LARGE_READ, CL_ALL, CLIENT_STREAMS);
    small_ring_sleep_ms(r, 500);
    check(small_ring_query(r, 0, CL_QUORUM, SMALL_READ) == 0);
    check(env_mono_us(b.env) - b.began_us < SECOND_US);
    finish_burst(&b);
    check(b.timeouts == CONNECTIONS * CLIENT_STREAMS);
    check(b.ended_us - b.began_us < READ_TIMEOUT_US + SECOND_US / 2);
    check(small_ring_select(r, 0, CL_QUORUM, LARGE_READ) == ROWS);
    sim_node_pause(r->members[2].host, false);
}

static void waiting_reads_end_within_one_timeout(void **state)
{
    (void)state;
    small_ring_run(CONFIG, burst_behind_a_frozen_replica);
}

static void co_fn read_beside_stuck_reads(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    send_burst(&b, LARGE_READ, CL_ALL, 4);
    small_ring_sleep_ms(r, 100);
    send_burst(&b, LARGE_READ, CL_QUORUM, 4);
    finish_burst(&b);
    check(b.results == 4 * CONNECTIONS);
    sim_node_pause(r->members[2].host, false);
}

/* Stuck reads lose their slots more slowly than these arrive. */
static void co_fn read_beside_a_stream_of_stuck_reads(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    send_burst(&b, LARGE_READ, CL_ALL, CLIENT_STREAMS);
    small_ring_sleep_ms(r, 500);
    for (int i = 0; i < 4; i++)
        check(small_ring_query(r, 0, CL_QUORUM, LARGE_READ) == 0);
    check(env_mono_us(b.env) - b.began_us < 3 * SECOND_US / 2);
    finish_burst(&b);
    sim_node_pause(r->members[2].host, false);
}

static void reads_that_need_a_frozen_replica_fail_no_other(void **state)
{
    (void)state;
    small_ring_run(CONFIG, read_beside_stuck_reads);
    small_ring_run(LARGE_BUDGET, read_beside_a_stream_of_stuck_reads);
}

/* The spare replica's answer arrives while other reads hold the memory. */
static void co_fn read_at_quorum_beside_a_frozen_replica(small_ring *r)
{
    burst b;
    fill(r);
    open_burst(r, &b);
    sim_node_pause(r->members[1].host, true);
    send_burst(&b, "SELECT * FROM ks.b", CL_QUORUM, 4);
    finish_burst(&b);
    check(b.timeouts == 0);
    small_ring_sleep_ms(r, 100);
    check(r->members[0].node->client_memory.shared_used < ROWS * VALUE_BYTES);
    sim_node_pause(r->members[1].host, false);
}

static void a_frozen_replica_fails_no_scan_that_lacks_memory(void **state)
{
    (void)state;
    small_ring_run("request_memory_budget: 6MiB\nmax_request_memory: 4MiB\n",
                   read_at_quorum_beside_a_frozen_replica);
}

/* One client reads nothing for nine seconds, while the others wait for the memory that it holds. */
static void co_fn read_after_a_pause(void *arg, unsigned connection)
{
    if (connection == 0)
        env_sleep_us(((burst *)arg)->env, 9 * SECOND_US);
    read_answers(arg, connection);
}

static void co_fn export_with_a_pause(small_ring *r)
{
    const native_params p = client_params(CL_QUORUM);
    burst b;
    fill(r);
    open_burst(r, &b);
    for (int i = 0; i < CLIENT_STREAMS / 2; i++)
        client_ask(b.clients, LARGE_READ, &p);
    small_ring_sleep_ms(r, 200);
    send_burst(&b, LARGE_READ, CL_QUORUM, 4);
    env_each(b.env, CONNECTIONS, CONNECTIONS, read_after_a_pause, &b);
    check(r->members[0].node->client_memory.waits > 0);
    check(b.timeouts == 0);
}

/* The first reads are admitted with less memory than they need, and lack the rest in their slots.
 */
static void co_fn export_on_a_new_node(small_ring *r)
{
    enum { MORE_ROWS = 112, READS = 24 };
    const native_params p = client_params(CL_ALL);
    burst b;
    fill(r);
    for (int c = ROWS; c < ROWS + MORE_ROWS; c++) {
        autofree char *text =
            xprintf("INSERT INTO ks.b (k, c, v) VALUES (1, %d, '%0*d')", c, VALUE_BYTES, c);
        check(small_ring_query(r, 0, CL_ALL, text) == 0);
    }
    open_burst(r, &b);
    for (int i = 0; i < READS; i++)
        client_ask(b.clients, LARGE_READ, &p);
    env_each(b.env, CONNECTIONS, CONNECTIONS, read_after_a_pause, &b);
    check(b.results == READS);
}

static void a_client_that_pauses_gets_all_its_answers(void **state)
{
    (void)state;
    small_ring_run("request_memory_budget: 4MiB\nmax_request_memory: 3MiB\n", export_with_a_pause);
    small_ring_run("request_memory_budget: 32MiB\nmax_request_memory: 16MiB\n",
                   export_on_a_new_node);
}

enum { ROUND_TRIP_US = 700000 };

/* Starts counts of large partitions on a slow network. Each reads a few of them at a time. */
static void co_fn start_counts(small_ring *r, burst *b, int partitions)
{
    enum { EACH = 3 };
    buf count = {0};
    fill(r);
    buf_printf(&count, "SELECT count(v) FROM ks.b WHERE k IN (1");
    for (int k = 3; k < partitions; k++) {
        autofree char *text =
            xprintf("INSERT INTO ks.b (k, c, v) VALUES (%d, 0, '%0*d')", k, 5 * VALUE_BYTES, k);
        check(small_ring_query(r, 0, CL_ALL, text) == 0);
        buf_printf(&count, ", %d", k);
    }
    buf_printf(&count, ")%c", 0);
    open_burst(r, b);
    send_burst(b, SMALL_READ, CL_ALL, 1); /* connects each worker to the replicas */
    finish_burst(b);
    for (unsigned i = 1; i < 3; i++)
        sim_link_get(r->members[i].host, r->members[0].host)->delay_us = ROUND_TRIP_US;
    open_burst(r, b);
    send_burst(b, (const char *)count.p, CL_ALL, EACH);
    buf_done(&count);
}

/* The waits of a count for its steps add up to several timeouts. */
static void co_fn count_in_many_steps(small_ring *r)
{
    burst b;
    start_counts(r, &b, 20);
    finish_burst(&b);
    check(b.timeouts == 0);
}

static void aggregates_take_turns_and_all_finish(void **state)
{
    (void)state;
    small_ring_run(LARGE_BUDGET, count_in_many_steps);
}

static void co_fn read_beside_long_counts(small_ring *r)
{
    burst b;
    start_counts(r, &b, 50);
    small_ring_sleep_ms(r, 10000);
    for (int i = 0; i < 4; i++) {
        const int64_t began_us = env_mono_us(b.env);
        check(small_ring_query(r, 0, CL_ALL, LARGE_READ) == 0);
        check(env_mono_us(b.env) - began_us < ROUND_TRIP_US * 5 / 4);
    }
    finish_burst(&b);
    check(b.timeouts == 0);
}

static void a_short_read_passes_aggregates(void **state)
{
    (void)state;
    small_ring_run(LARGE_BUDGET "dynamic_snitch: false\n", read_beside_long_counts);
}

/* The budget lets only a few dozen requests start, so the others wait on their connections. */
static void co_fn burst_in_the_input(small_ring *r)
{
    burst b;
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    send_burst(&b, "SELECT v FROM ks.t WHERE k = 1", CL_ALL, CLIENT_STREAMS);
    finish_burst(&b);
    check(b.timeouts == CONNECTIONS * CLIENT_STREAMS);
    check(b.ended_us - b.began_us < READ_TIMEOUT_US + SECOND_US);
    sim_node_pause(r->members[2].host, false);
}

static void the_wait_on_a_connection_counts(void **state)
{
    (void)state;
    small_ring_run("request_memory_budget: 4MiB\nread_request_timeout: 5s\n", burst_in_the_input);
}

/* The first reads wait for the frozen replica, so the others start only one by one. */
static void co_fn read_on_many_connections(small_ring *r)
{
    enum { MANY = 1000 };
    autofree client *clients = xzalloc(MANY * sizeof *clients);
    const native_params p = client_params(CL_ALL);
    env *e = sim_env(r->sim);
    err_info err = {0};
    for (client *c = clients; c < clients + MANY; c++)
        check(client_open(c, e, r->members[0].address, 9042, PATIENCE_US, &err) == 0);
    sim_node_pause(r->members[2].host, true);
    const int64_t deadline = env_mono_us(e) + READ_TIMEOUT_US + SECOND_US / 2;
    for (client *c = clients; c < clients + MANY; c++)
        client_ask(c, "SELECT v FROM ks.t WHERE k = 1", &p);
    for (client *c = clients; c < clients + MANY; c++) {
        native_response answer;
        check(client_receive(c, deadline, &(int){0}, &answer, &err) == 0);
        check(answer.error.code == ERR_READ_TIMEOUT);
        client_close(c);
    }
    sim_node_pause(r->members[2].host, false);
}

static void the_wait_behind_other_connections_counts(void **state)
{
    (void)state;
    small_ring_run("request_memory_budget: 4MiB\nread_request_timeout: 5s\n",
                   read_on_many_connections);
}

/* The first writes wait for the frozen replica, and hold all that their connection may. */
static void co_fn load_beyond_the_budget(small_ring *r)
{
    buf batch = {0};
    buf_printf(&batch, "BEGIN UNLOGGED BATCH ");
    for (int c = 0; c < 100; c++)
        buf_printf(&batch, "INSERT INTO ks.b (k, c, v) VALUES (3, %d, 'v'); ", c);
    buf_printf(&batch, "APPLY BATCH%c", 0);
    const native_params p = client_params(CL_ALL);
    burst b;
    fill(r);
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    while (~b.clients->asked)
        client_ask(b.clients, (const char *)batch.p, &p);
    buf_done(&batch);
    small_ring_sleep_ms(r, 500);
    const unsigned waiting = r->members[0].node->client_memory.waiting;
    check(waiting > 0 && waiting <= CLIENT_STREAMS / 4);
    sim_node_pause(r->members[2].host, false);
    finish_burst(&b);
    check(b.results == CLIENT_STREAMS);
}

static void writes_start_no_faster_than_they_get_memory(void **state)
{
    (void)state;
    small_ring_run(
        "request_memory_budget: 8MiB\nmax_request_memory: 4MiB\nrequest_handoff: false\n",
        load_beyond_the_budget);
}

/* The simulator's tiny commit log segments would limit the rate of large writes. */
static void co_fn fill_without_commit_log(small_ring *r)
{
    check(small_ring_query(r, 0, CL_ONE, "ALTER KEYSPACE ks WITH durable_writes = false") == 0);
    fill(r);
}

static void send_large_writes(burst *b, consistency cl, unsigned per_connection)
{
    autofree char *text =
        xprintf("INSERT INTO ks.b (k, c, v) VALUES (3, 0, '%0*d')", 5 * VALUE_BYTES, 0);
    send_burst(b, text, cl, per_connection);
}

/* The connections between the nodes need several write timeouts for the load. */
static void co_fn load_beyond_the_network(small_ring *r)
{
    enum { BYTES_PER_S = 2 << 20, EACH = 40 };
    burst b;
    fill_without_commit_log(r);
    open_burst(r, &b);
    for (unsigned i = 1; i < 3; i++)
        sim_link_get(r->members[0].host, r->members[i].host)->bytes_per_s = BYTES_PER_S;
    send_large_writes(&b, CL_QUORUM, EACH);
    for (int i = 0; i < 8; i++) {
        small_ring_sleep_ms(r, 200);
        check(small_ring_query(r, 0, CL_QUORUM, "INSERT INTO ks.t (k, c) VALUES (1, 1)") == 0);
    }
    finish_burst(&b);
    check(b.results == CONNECTIONS * EACH);
}

static void large_writes_are_slowed_and_fail_no_small_one(void **state)
{
    (void)state;
    small_ring_run(LARGE_BUDGET, load_beyond_the_network);
}

static void co_fn write_beside_stuck_writes(small_ring *r)
{
    burst stuck, b;
    fill_without_commit_log(r);
    open_burst(r, &stuck);
    open_burst(r, &b);
    sim_node_pause(r->members[2].host, true);
    send_large_writes(&stuck, CL_ALL, 8);
    small_ring_sleep_ms(r, 100);
    send_large_writes(&b, CL_QUORUM, 1);
    finish_burst(&b);
    check(b.results == CONNECTIONS && b.ended_us - b.began_us < SECOND_US);
    sim_node_pause(r->members[2].host, false);
    finish_burst(&stuck);
}

static void co_fn write_beside_slow_writes(small_ring *r)
{
    enum { BYTES_PER_S = 2 << 20 };
    burst slow, b;
    fill_without_commit_log(r);
    open_burst(r, &slow);
    open_burst(r, &b);
    sim_link_get(r->members[0].host, r->members[2].host)->bytes_per_s = BYTES_PER_S;
    send_large_writes(&slow, CL_ALL, 40);
    small_ring_sleep_ms(r, 1000);
    send_large_writes(&b, CL_QUORUM, 1);
    finish_burst(&b);
    check(b.results == CONNECTIONS && b.ended_us - b.began_us < SECOND_US / 4);
    finish_burst(&slow);
}

static void writes_that_need_an_impaired_replica_hold_up_no_other(void **state)
{
    (void)state;
    small_ring_run(LARGE_BUDGET, write_beside_stuck_writes);
    small_ring_run(LARGE_BUDGET, write_beside_slow_writes);
}

static int co_fn set_pause(coordinator *c, request *rq, const table *t, const void *pause_us)
{
    (void)rq;
    (void)t;
    gate_slow_down(c->storage, *(const int *)pause_us);
    return 0;
}

static void co_fn read_behind_delayed_writes(small_ring *r)
{
    burst b;
    native_response answer;
    err_info err = {0};
    int id;
    for (unsigned i = 0; i < 3; i++)
        small_ring_start(r, i);
    check(client_make_table(sim_env(r->sim), r->members[0].address,
                            "CREATE TABLE sim.t (k int PRIMARY KEY, v int)"));
    small_ring_select(r, 0, CL_ALL, "SELECT v FROM sim.t");
    open_burst(r, &b);
    client *last = &b.clients[CONNECTIONS - 1];
    client_close(last);
    check(client_open_lz4(last, b.env, r->members[0].address, 9042, PATIENCE_US, &err) == 0);
    small_ring_call(r, 0, set_pause, &(int){SECOND_US});
    send_burst(&b, "INSERT INTO sim.t (k, v) VALUES (1, 1)", CL_ALL, CLIENT_STREAMS - 1);
    const native_params p = client_params(CL_QUORUM);
    small_ring_sleep_ms(r, 100);
    for (int padding = 0; padding <= 200; padding += 200) { /* only the second is compressed */
        autofree char *text = xprintf("SELECT v FROM sim.t WHERE k = 2%*s", padding, "");
        const int read_id = client_ask(last, text, &p);
        check(client_receive(last, env_mono_us(b.env) + PATIENCE_US, &id, &answer, &err) == 0);
        check(id == read_id && answer.opcode == OP_RESULT);
    }
    small_ring_call(r, 0, set_pause, &(int){0});
    finish_burst(&b);
    check(b.results == CONNECTIONS * (CLIENT_STREAMS - 1));
}

static void a_read_passes_the_delayed_writes_of_its_connection(void **state)
{
    (void)state;
    small_ring_run_unstarted((sim_cluster_options){.n = 3, .num_tokens = 4, .workers = 1},
                             read_behind_delayed_writes);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_of_large_reads_repeats_little_work),
        cmocka_unit_test(the_holder_of_the_reserve_does_not_wait),
        cmocka_unit_test(waiting_reads_end_within_one_timeout),
        cmocka_unit_test(reads_that_need_a_frozen_replica_fail_no_other),
        cmocka_unit_test(a_frozen_replica_fails_no_scan_that_lacks_memory),
        cmocka_unit_test(a_client_that_pauses_gets_all_its_answers),
        cmocka_unit_test(aggregates_take_turns_and_all_finish),
        cmocka_unit_test(a_short_read_passes_aggregates),
        cmocka_unit_test(the_wait_on_a_connection_counts),
        cmocka_unit_test(the_wait_behind_other_connections_counts),
        cmocka_unit_test(writes_start_no_faster_than_they_get_memory),
        cmocka_unit_test(large_writes_are_slowed_and_fail_no_small_one),
        cmocka_unit_test(writes_that_need_an_impaired_replica_hold_up_no_other),
        cmocka_unit_test(a_read_passes_the_delayed_writes_of_its_connection),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
