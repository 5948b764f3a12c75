/* Hints of a node that does not come back: not in time, or because it has left the ring. */
#include "coordinator/hints/hints.h"

#include "base/must.h"
#include "gossip/messaging.h"
#include "tests/unit/cql/node.h"
#include "tests/unit/test_main.h"

enum { ROWS = 40, GONE_US = 70000000, WINDOW_MS = 10800000 };

/* This node, and one that is down and has most of the tokens. */
static ring *with_another(const ring *alone, arena *a)
{
    static const char *const tokens[] = {"-9100000000000000000", "-5000000000000000000",
                                         "4000000000000000000"};
    endpoint both[2] = {alone->endpoints[0], alone->endpoints[0]};
    bytes *t = arena_array(a, bytes, 3);
    for (unsigned i = 0; i < 3; i++)
        must(token_from_text(PARTITIONER_MURMUR3, bytes_str(tokens[i]), a, &t[i], NULL) == 0);
    both[1].address = "127.0.0.2";
    both[1].host_id = (uuid){{8}};
    both[1].alive = false;
    both[1].tokens = t;
    return ring_new(PARTITIONER_MURMUR3, both, 2, 0, NULL);
}

static void co_fn publish(test_node *n, ring *r)
{
    coordinator_publish_ring(n->c, r);
    ring_unref(r);
    env_sleep_us(n->e, 1000);
}

static int co_fn write_row(test_node *n, arena *a, int k, consistency cl)
{
    err_info err = {0};
    cql_result result;
    query q = node_query(arena_printf(a, "INSERT INTO ks.t (k, v) VALUES (%d, 1)", k));
    q.cl = cl;
    return cql_query(n->q, REQUEST(n->e, a, &err), &n->client, &q, &result);
}

static size_t co_fn count_rows(test_node *n, arena *a)
{
    size_t found = 0;
    for (int k = 0; k < ROWS; k++) {
        cql_result result;
        node_ok(n, a, arena_printf(a, "SELECT k FROM ks.t WHERE k = %d", k), &result);
        found += result.n_rows;
    }
    return found;
}

/* A table in a ring whose other node is down. */
static void co_fn begin(test_node *n, arena *a)
{
    cql_result result;
    node_ok(n, a,
            "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 1}",
            &result);
    node_ok(n, a, "CREATE TABLE ks.t (k int PRIMARY KEY, v int)", &result);
    coordinator_start(n->c);
    publish(n, with_another(n->ring, a));
}

static void co_fn leaving(test_node *n, void *arg)
{
    arena a;
    unsigned unavailable = 0;
    hints *h = coordinator_hints(n->c);
    (void)arg;
    arena_init(&a, 4096);
    begin(n, &a);
    for (int k = 0; k < ROWS; k++) {
        unavailable += write_row(n, &a, k, CL_ONE) == ERR_UNAVAILABLE;
        must(write_row(n, &a, k, CL_ANY) == 0);
    }
    hints_stats s = hints_get_stats(h);
    must(unavailable > 0 && unavailable < ROWS && s.kept == unavailable && s.owed == 1);
    publish(n, ring_ref(n->ring));
    must(count_rows(n, &a) == ROWS - unavailable);
    env_sleep_us(n->e, GONE_US);
    must(count_rows(n, &a) == ROWS && hints_get_stats(h).owed == 0);
    coordinator_stop(n->c);
    arena_done(&a);
}

/* What is kept while a node is down for so long, and no longer. */
static void co_fn long_away(test_node *n, void *arg)
{
    arena a;
    hints *h = coordinator_hints(n->c);
    (void)arg;
    arena_init(&a, 4096);
    begin(n, &a);
    for (int k = 0; k < ROWS; k++)
        must(write_row(n, &a, k, CL_ANY) == 0);
    uint64_t kept = hints_get_stats(h).kept;
    env_sleep_us(n->e, WINDOW_MS * INT64_C(1000) + 1000000);
    unsigned unavailable = 0;
    for (int k = 0; k < ROWS; k++)
        unavailable += write_row(n, &a, k, CL_ANY) == ERR_UNAVAILABLE;
    must(kept && unavailable == kept && hints_get_stats(h).kept == kept);
    coordinator_stop(n->c);
    arena_done(&a);
}

/* Hints that are delivered after GONE_US, to a table with the given gc_grace_seconds. */
static void co_fn deliver_late(test_node *n, void *arg)
{
    const int grace_s = *(const int *)arg;
    arena a;
    cql_result result;
    hints *h = coordinator_hints(n->c);
    arena_init(&a, 4096);
    begin(n, &a);
    publish(n, ring_ref(n->ring));
    node_ok(n, &a, arena_printf(&a, "ALTER TABLE ks.t WITH gc_grace_seconds = %d", grace_s),
            &result);
    publish(n, with_another(n->ring, &a));
    for (int k = 0; k < ROWS; k++)
        must(write_row(n, &a, k, CL_ANY) == 0);
    uint64_t hinted = hints_get_stats(h).kept;
    publish(n, ring_ref(n->ring));
    env_sleep_us(n->e, GONE_US);
    must(hinted > 0 && hints_get_stats(h).owed == 0);
    must(count_rows(n, &a) == (grace_s > GONE_US / 1000000 ? ROWS : ROWS - hinted));
    coordinator_stop(n->c);
    arena_done(&a);
}

static void hints_expire_after_gc_grace_seconds(void **state)
{
    (void)state;
    node_run(1, deliver_late, &(int){50});
    node_run(1, deliver_late, &(int){80});
}

/* The other node gains or loses its ranges. It is dead, but gossip has not noticed that yet. */
static ring *with_unreachable(const ring *alone, transition change, arena *a)
{
    ring *steady = with_another(alone, a);
    endpoint both[2] = {steady->endpoints[0], steady->endpoints[1]};
    bool joins = change.kind == TRANSITION_JOIN;
    both[1].alive = true;
    both[1].status = joins ? ENDPOINT_JOINING : ENDPOINT_LEAVING;
    *(joins ? &change.new_host : &change.old_host) = both[1].host_id;
    ring *r = ring_new(PARTITIONER_MURMUR3, both, 2, 0, &change);
    ring_unref(steady);
    return r;
}

static messaging *co_fn start_messaging(test_node *n)
{
    messaging *m = messaging_new(n->e, &(messaging_options){.cluster_name = "test",
                                                            .partitioner = PARTITIONER_MURMUR3,
                                                            .listen_address = "127.0.0.1",
                                                            .broadcast_address = "127.0.0.1",
                                                            .storage_port = 7000});
    coordinator_serve(n->c, m);
    must(messaging_start(m, &(err_info){0}) == 0);
    return m;
}

/* Delivering its hints must not store them again, which would go on without a pause. */
static void co_fn pending(test_node *n, void *arg)
{
    arena a;
    hints *h = coordinator_hints(n->c);
    messaging *m = start_messaging(n);
    arena_init(&a, 4096);
    begin(n, &a);
    for (int k = 0; k < ROWS; k++)
        must(write_row(n, &a, k, CL_ANY) == 0);
    uint64_t kept = hints_get_stats(h).kept;
    publish(n, with_unreachable(n->ring, *(const transition *)arg, &a));
    for (int i = 0; i < 3000; i++, env_sleep_us(n->e, 10000))
        must(kept && hints_get_stats(h).kept == kept);
    must(hints_get_stats(h).owed == 1);
    messaging_stop(m);
    coordinator_stop(n->c);
    messaging_free(m);
    arena_done(&a);
}

static void hints_of_an_unreachable_node_in_a_ring_change(void **state)
{
    (void)state;
    node_run(1, pending, &(transition){1, 1, STEP_STREAMING, TRANSITION_JOIN});
    node_run(1, pending, &(transition){2, 1, STEP_SWITCHED, TRANSITION_LEAVE});
}

/* The other node is up in this generation, but cannot be reached. */
static ring *with_generation(const ring *alone, int32_t generation, arena *a)
{
    ring *down = with_another(alone, a);
    endpoint both[2] = {down->endpoints[0], down->endpoints[1]};
    both[1].alive = true;
    both[1].generation = generation;
    ring *r = ring_new(PARTITIONER_MURMUR3, both, 2, 0, NULL);
    ring_unref(down);
    return r;
}

/* Only flushed hints are delivered, so the restart must not wait for the next periodic flush. */
static void co_fn restarting(test_node *n, void *arg)
{
    arena a;
    cql_result result;
    hints *h = coordinator_hints(n->c);
    messaging *m = start_messaging(n);
    (void)arg;
    arena_init(&a, 4096);
    node_ok(n, &a,
            "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 2}",
            &result);
    node_ok(n, &a, "CREATE TABLE ks.t (k int PRIMARY KEY, v int)", &result);
    coordinator_start(n->c);
    publish(n, with_generation(n->ring, 1, &a));
    must(write_row(n, &a, 1, CL_ONE) == 0);
    env_sleep_us(n->e, 3000000);
    must(hints_get_stats(h).kept == 1 && hints_get_stats(h).stored_bytes == 0);
    publish(n, with_generation(n->ring, 2, &a));
    env_sleep_us(n->e, 500000);
    must(hints_get_stats(h).stored_bytes > 0);
    messaging_stop(m);
    coordinator_stop(n->c);
    messaging_free(m);
    arena_done(&a);
}

static void hints_of_a_node_that_restarts_without_counting_as_down(void **state)
{
    (void)state;
    node_run(1, restarting, NULL);
}

static void hints_of_a_node_that_was_down_too_long(void **state)
{
    (void)state;
    node_run(1, long_away, NULL);
}

static void hints_of_a_node_that_leaves(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 5; seed++)
        node_run(seed, leaving, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hints_of_a_node_that_leaves),
        cmocka_unit_test(hints_expire_after_gc_grace_seconds),
        cmocka_unit_test(hints_of_an_unreachable_node_in_a_ring_change),
        cmocka_unit_test(hints_of_a_node_that_restarts_without_counting_as_down),
        cmocka_unit_test(hints_of_a_node_that_was_down_too_long)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
