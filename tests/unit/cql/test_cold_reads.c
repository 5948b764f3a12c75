/* How often statements wait for the disk of a single node whose data is in no cache. */
#include "coordinator/cluster/versions.h"
#include "storage/maintenance/maintenance.h"
#include "tests/unit/cql/node.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

enum { MIB = 1 << 20, ROWS = 6000, VALUE_BYTES = 2000, RARE = 60, KEYS = 30 };

typedef struct scene {
    test_node *node;
    arena arena;
    cql_result result;
    sim_reads reads; /* of the last statement, with all its pages */
    size_t rows;
} scene;

static void co_fn execute(scene *s, const char *text)
{
    node_ok(s->node, &s->arena, text, &s->result);
}

static void co_fn insert_rows(scene *s)
{
    test_node *n = s->node;
    err_info e = {0};
    uint64_t blob[VALUE_BYTES / 8];
    uint8_t k[4], rare[4], common[4];
    const bytes values[] = {bytes_of(k, 4), bytes_of(rare, 4), bytes_of(common, 4),
                            bytes_of(blob, sizeof blob)};
    query o = node_query("INSERT INTO ks.t (k, rare, common, v) VALUES (?, ?, ?, ?)");
    o.values = values;
    o.n_values = ARRAY_LEN(values);
    for (unsigned i = 0; i < ROWS; i++) {
        put_be32(k, i);
        put_be32(rare, i % RARE);
        put_be32(common, i % 4);
        for (size_t j = 0; j < ARRAY_LEN(blob); j++)
            blob[j] = env_random(n->e);
        ok(cql_query(n->q, REQUEST(n->e, &s->arena, &e), &n->client, &o, &s->result));
        arena_reset(&s->arena);
    }
}

static uuid table_id(const scene *s)
{
    return schema_table(current_schema(s->node->c, s->node->e), "ks", "t")->id;
}

/* One SSTable, twelve times as large as the block cache. */
static void co_fn create_table(scene *s)
{
    err_info e = {0};
    execute(s, "CREATE KEYSPACE ks WITH replication = "
               "{'class': 'SimpleStrategy', 'replication_factor': 1}");
    execute(s, "CREATE TABLE ks.t (k int PRIMARY KEY, rare int, common int, v blob)");
    execute(s, "CREATE INDEX ON ks.t (rare) USING 'sai'");
    execute(s, "CREATE INDEX ON ks.t (common) USING 'sai'");
    insert_rows(s);
    const uuid id = table_id(s);
    ok(storage_flush(s->node->storage, &id, &e));
    ok(storage_compact(s->node->storage, &id, &e));
    env_sleep_us(s->node->e, 10000000); /* for the indexes */
}

static int co_fn try_cold(scene *s, const char *text, int32_t page_size)
{
    test_node *n = s->node;
    err_info e = {0};
    query o = node_query(text);
    int r;
    o.page_size = page_size;
    s->rows = 0;
    sim_node_evict_files(sim_home(n->sim));
    do {
        r = cql_query(n->q, REQUEST(n->e, &s->arena, &e), &n->client, &o, &s->result);
        s->rows += r == 0 ? s->result.n_rows : 0;
        o.paging_state = s->result.paging_state;
    } while (r == 0 && o.paging_state.p);
    s->reads = sim_node_reads(sim_home(n->sim));
    return r;
}

static void co_fn read_cold(scene *s, const char *text, int32_t page_size, size_t rows)
{
    check(try_cold(s, text, page_size) == 0 && s->rows == rows);
}

/* Selects KEYS keys from `first` on. */
static const char *select_in(scene *s, unsigned first, const char *rest)
{
    const char *text = arena_printf(&s->arena, "SELECT k FROM ks.t WHERE k IN (%u", first);
    for (unsigned k = first + 1; k < first + KEYS; k++)
        text = arena_printf(&s->arena, "%s, %u", text, k);
    return arena_printf(&s->arena, "%s) %s", text, rest);
}

static void co_fn check_in(scene *s)
{
    read_cold(s, select_in(s, 0, ""), 5000, KEYS);
    check(s->reads.rounds <= 4 && s->reads.most_open >= 16);
    for (unsigned k = 0; k < KEYS; k++)
        check(get_be32(s->result.values[k].p) == k);
    read_cold(s, select_in(s, 100, "LIMIT 3"), 5000, 3);
    check(s->reads.device_reads <= 2 * 3);
    read_cold(s, select_in(s, 200, ""), 7, KEYS);
    check(s->reads.device_reads <= KEYS + 10);
}

static void co_fn check_index(scene *s)
{
    read_cold(s, "SELECT k FROM ks.t WHERE rare = 1", 5000, ROWS / RARE);
    check(s->reads.most_open >= 16 && s->reads.rounds < ROWS / RARE / 4);
    read_cold(s, "SELECT k FROM ks.t WHERE rare > 1 AND rare < 4", 5000, 2 * ROWS / RARE);
    check(s->reads.most_open >= 16 && s->reads.rounds < ROWS / RARE / 4);
    read_cold(s, "SELECT k FROM ks.t WHERE rare = 5 LIMIT 1", 5000, 1);
    check(s->reads.device_reads <= 4);
    read_cold(s, "SELECT k FROM ks.t WHERE common = 1", 5000, ROWS / 4);
    check(s->reads.device_reads < ROWS / 4 / 10);
}

static void co_fn check_scans(scene *s)
{
    static const int32_t pages[] = {5000, 100, 10};
    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        read_cold(s, "SELECT k FROM ks.t", pages[i], ROWS);
        check(s->reads.device_bytes > ROWS * VALUE_BYTES / 10 * 9);
        check(s->reads.device_reads * MIB <= 5 * ROWS * VALUE_BYTES);
        arena_reset(&s->arena);
    }
}

/* The first partition has one row, so the statement expects to need several more. */
static void co_fn check_unneeded_failure(scene *s)
{
    test_node *n = s->node;
    err_info e = {0};
    execute(s, "CREATE TABLE ks.wide (k int, c int, PRIMARY KEY (k, c))");
    const uuid id = schema_table(current_schema(n->c, n->e), "ks", "wide")->id;
    for (unsigned c = 0; c < 10; c++)
        execute(s, arena_printf(&s->arena, "INSERT INTO ks.wide (k, c) VALUES (%u, %u)", c > 0, c));
    for (unsigned c = 0; c < 10; c++)
        execute(s, arena_printf(&s->arena, "DELETE FROM ks.wide WHERE k = 2 AND c = %u", c));
    ok(storage_flush(n->storage, &id, &e));
    n->c->tombstones_max = 5;
    read_cold(s, "SELECT c FROM ks.wide WHERE k IN (0, 1, 2) LIMIT 5", 5000, 5);
    check(s->reads.waits > 0);
    check(try_cold(s, "SELECT c FROM ks.wide WHERE k IN (0, 1, 2)", 5000) == ERR_READ_FAILURE);
}

static void co_fn check_all(test_node *n, void *arg)
{
    scene s = {n};
    (void)arg;
    arena_init(&s.arena, 4096);
    create_table(&s);
    check_in(&s);
    check_index(&s);
    check_scans(&s);
    check_unneeded_failure(&s);
    arena_done(&s.arena);
}

static void cold_statements_wait_seldom(void **state)
{
    (void)state;
    node_run(1, check_all, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(cold_statements_wait_seldom)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
