/* A replica and its coordinator may have different kinds of indexes by one name. */
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/index/indexes.h"
#include "tests/unit/cql/node.h"
#include "tests/unit/test_main.h"

/* What a coordinator with an ordered index asks for an open range. */
static read_command ask_for_range(test_node *n)
{
    schema *s = coordinator_schema(n->c, n->e);
    const table *t = schema_table(s, "ks", "t");
    read_command cmd = {.table = t->id,
                        .partitioner = n->info.partitioner,
                        .limit = UINT32_MAX,
                        .partition_limit = UINT32_MAX,
                        .index = {t->indexes[0].shared_id, INDEX_RANGE, BYTES_EMPTY}};
    schema_unref(s);
    return cmd;
}

static void co_fn recreate_as_legacy(test_node *n, void *arg)
{
    arena a;
    cql_result result;
    read_result *rows;
    err_info err = {0};
    (void)arg;
    arena_init(&a, 4096);
    node_ok(n, &a,
            "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 1}",
            &result);
    node_ok(n, &a, "CREATE TABLE ks.t (k int PRIMARY KEY, v int)", &result);
    node_ok(n, &a, "INSERT INTO ks.t (k, v) VALUES (1, 1)", &result);
    node_ok(n, &a, "CREATE INDEX by_v ON ks.t (v) USING 'sai'", &result);
    read_command cmd = ask_for_range(n);
    request rq = {.env = n->e, .arena = &a, .err = &err, .deadline = NO_DEADLINE};
    assert_int_equal(indexes_read(n->c, &rq, &cmd, &rows), 0);
    assert_int_equal(rows->n_partitions, 1);

    node_ok(n, &a, "DROP INDEX ks.by_v", &result);
    node_ok(n, &a, "CREATE INDEX by_v ON ks.t (v)", &result);
    assert_int_equal(indexes_read(n->c, &rq, &cmd, &rows), ERR_IO);
    assert_string_equal(err.text, "The secondary index is not known to this node");
    arena_done(&a);
}

static void a_legacy_index_refuses_a_range(void **state)
{
    (void)state;
    node_run(1, recreate_as_legacy, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_legacy_index_refuses_a_range)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
