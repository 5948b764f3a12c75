/* A replica that has dropped a table does not answer as if the table were empty. */
#include "tests/unit/coordinator/moving_rows.h"
#include "tests/unit/test_main.h"

enum { READERS = 6, ROUNDS = 8 };

typedef struct reader_group {
    small_ring *ring;
    bool stops;
    unsigned running, answers;
} reader_group;

static void co_fn read_until_stopped(void *arg)
{
    reader_group *g = arg;
    const unsigned member = g->running++ % 3;
    while (!g->stops) {
        client c = {0};
        native_response answer;
        if (client_run(&c, sim_env(g->ring->sim), g->ring->members[member].address,
                       "SELECT k FROM m.t", CL_ONE, 20000000, &answer) == 0) {
            check(answer.rows.n_rows == ROWS);
            g->answers++;
        }
        if (c.s)
            client_close(&c);
    }
    g->running--;
}

static void co_fn drop_under_readers(small_ring *r)
{
    for (unsigned round = 0; round < ROUNDS; round++) {
        reader_group g = {r};
        moving_create(r, 1);
        moving_insert(r, CL_ALL);
        for (unsigned i = 0; i < READERS; i++)
            env_spawn(sim_env(r->sim), read_until_stopped, &g);
        small_ring_sleep_ms(r, 50);
        check(small_ring_query(r, round % 3, CL_ONE, "DROP KEYSPACE m") == 0);
        g.stops = true;
        while (g.running)
            small_ring_sleep_ms(r, 10);
        check(g.answers > 0);
        small_ring_sleep_ms(r, 2000);
    }
}

RING_TEST(a_read_has_all_rows_or_fails, NO_HINTS, drop_under_readers)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_read_has_all_rows_or_fails)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
