/* Imported rows have no index entries, so the node builds its indexes again. */
#include <stdio.h>

#include "coordinator/internal.h"
#include "tests/unit/coordinator/small_ring.h"
#include "tests/unit/test_main.h"

enum { MOMENTS = 60, STEP_US = 200 };

static bytes int_value(arena *a, int32_t n)
{
    uint8_t encoded[sizeof n];
    put_be32(encoded, (uint32_t)n);
    return arena_copy(a, bytes_of(encoded, sizeof encoded));
}

/* The row (k, 0) with v = k arrives k steps after a build has begun. */
static int co_fn import_during_build(coordinator *c, request *rq, const table *t, const void *arg)
{
    int32_t k = *(const int32_t *)arg;
    row_builder b;
    bytes key = int_value(rq->arena, k), clustering = int_value(rq->arena, 0);
    row_builder_init(&b, t, rq->arena, arena_new(rq->arena, mutation), &key, 1);
    row_builder_row(&b, &clustering);
    row_builder_set_int(&b, "v", k);
    coordinator_index_import(c, &t->id, true);
    env_sleep_us(rq->env, (int64_t)k * STEP_US);
    int r = storage_apply(c->storage, rq, (const mutation *[]){b.m}, 1, WRITE_LOGGED);
    coordinator_index_import(c, &t->id, true);
    return r;
}

static void co_fn import_at_each_moment(small_ring *r)
{
    char query[64];
    check(small_ring_query(r, 0, CL_ONE, "CREATE INDEX ON ks.t (v)") == 0);
    for (int32_t k = 0; k < MOMENTS; k++) {
        small_ring_sleep_ms(r, 200);
        check(small_ring_call(r, 0, import_during_build, &k) == 0);
        small_ring_sleep_ms(r, 200);
        snprintf(query, sizeof query, "SELECT k FROM ks.t WHERE v = %d", k);
        check(small_ring_select(r, 0, CL_ALL, query) == 1);
    }
}

static void an_import_at_any_moment_of_a_build_is_indexed(void **state)
{
    (void)state;
    small_ring_run(NULL, import_at_each_moment);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_import_at_any_moment_of_a_build_is_indexed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
