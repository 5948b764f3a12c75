/* Prepared statements, batches of the protocol, names, paging states that are garbage. */
#include "cql/thrift_ids.h"
#include "tests/unit/cql/node.h"
#include "tests/unit/test_main.h"

static void make_table(test_node *n, arena *a)
{
    cql_result r;
    node_ok(n, a,
            "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 1}",
            &r);
    node_ok(n, a, "USE ks", &r);
    node_ok(n, a, "CREATE TABLE t (k int PRIMARY KEY, a text, b int)", &r);
}

static statement *prepare(test_node *n, const char *text)
{
    statement *s;
    err_info err = {0};
    if (cql_prepare(n->q, REQUEST(n->e, NULL, &err), &n->client, bytes_str(text), &s) < 0)
        fail_msg("%s: %s", text, err.text);
    return s;
}

static bytes int_value(arena *a, uint32_t v)
{
    uint8_t *p = arena_alloc(a, 4);
    put_be32(p, v);
    return bytes_of(p, 4);
}

static int execute(test_node *n, statement *s, const query *o, request *rq, cql_result *r)
{
    query of_s = *o;
    of_s.statement = s;
    *rq->err = (err_info){0};
    return cql_execute(n->q, rq, &n->client, &of_s, r);
}

static void in_prepare(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    err_info err;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    statement *s = prepare(n, "INSERT INTO t (a, k) VALUES (?, :key)"), *found;
    const statement_info *info = statement_get_info(s);
    assert_int_equal(info->n_markers, 2);
    assert_string_equal(info->markers[0].name, "a");
    assert_string_equal(info->markers[1].name, "key");
    assert_int_equal(info->n_key, 1);
    assert_int_equal(info->key_indexes[0], 1);
    assert_true(info->is_batchable && !info->is_select && info->n_columns == 0);
    bytes id = bytes_of(info->id, sizeof info->id);
    assert_int_equal(cql_find(n->q, REQUEST(n->e, &a, &err), id, &found), 0);
    assert_ptr_equal(found, s);
    statement_unref(found);
    int32_t thrift_id;
    assert_int_equal(cql_keep_for_thrift(n->q, REQUEST(n->e, &a, &err), s, &thrift_id), 0);
    assert_int_equal(cql_find_thrift(n->q, REQUEST(n->e, &a, &err), thrift_id, &found), 0);
    statement_unref(found);
    static const uint8_t other[17] = {1, 2, 3};
    for (unsigned size = 0; size <= sizeof other; size++) { /* ids that are none of ours */
        id = bytes_of(other, size);
        assert_int_equal(cql_find(n->q, REQUEST(n->e, &a, &err), id, &found), ERR_UNPREPARED);
        assert_true(bytes_eq(bytes_of(err.statement_id, err.statement_id_bytes), id));
    }

    query o = node_query(NULL);
    bytes values[2] = {bytes_str("x"), int_value(&a, 5)};
    bytes by_name[2] = {bytes_str("key"), bytes_str("a")};
    bytes named[2] = {values[1], values[0]};
    o.n_values = 2;
    o.values = named;
    o.names = by_name;
    assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), 0);
    o.names = NULL;
    o.n_values = 1;
    assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), ERR_INVALID);

    /* A statement outlives schema changes: analysed anew, or refused when its table is gone. */
    statement *all = prepare(n, "SELECT * FROM t");
    o = node_query(NULL);
    assert_int_equal(execute(n, all, &o, REQUEST(n->e, &a, &err), &r), 0);
    assert_int_equal(r.n_columns, 3);
    assert_int_equal(r.n_rows, 1);
    node_ok(n, &a, "ALTER TABLE t ADD c int", &r);
    assert_int_equal(execute(n, all, &o, REQUEST(n->e, &a, &err), &r), 0);
    assert_int_equal(r.n_columns, 4);
    node_ok(n, &a, "DROP TABLE t", &r);
    assert_int_equal(execute(n, all, &o, REQUEST(n->e, &a, &err), &r), ERR_INVALID);
    id = bytes_of(info->id, sizeof info->id);
    assert_int_equal(cql_find(n->q, REQUEST(n->e, &a, &err), id, &found), ERR_UNPREPARED);
    statement_unref(all);
    statement_unref(s);
    arena_done(&a);
}

static void test_prepare(void **state)
{
    (void)state;
    node_run(1, in_prepare, NULL);
}

static int find(test_node *n, const statement *s)
{
    statement *found = NULL;
    err_info err = {0};
    bytes id = bytes_of(statement_get_info(s)->id, 16);
    int r = cql_find(n->q, REQUEST(n->e, NULL, &err), id, &found);
    if (r == ERR_UNPREPARED)
        assert_true(bytes_eq(bytes_of(err.statement_id, err.statement_id_bytes), id));
    statement_unref(found);
    return r;
}

/* Each cached statement could otherwise keep its own version of the schema. */
static void in_old_schema(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    schema *old = coordinator_schema(n->c, n->e);
    statement_unref(prepare(n, "SELECT a FROM t"));
    node_ok(n, &a, "CREATE TABLE other (k int PRIMARY KEY)", &r);
    int refs = atomic_load(&old->refs);
    statement_unref(prepare(n, "SELECT b FROM t"));
    assert_int_equal(atomic_load(&old->refs), refs - 1);
    schema_unref(old);
    arena_done(&a);
}

static void test_old_schema(void **state)
{
    (void)state;
    node_run(1, in_old_schema, NULL);
}

/* What PREPARE told holds no more: the client has to prepare again, and once is enough. */
static void in_alter(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    statement *all = prepare(n, "SELECT * FROM t"), *some = prepare(n, "SELECT a FROM t"),
              *put = prepare(n, "INSERT INTO t (k, b) VALUES (?, ?)");
    node_ok(n, &a, "CREATE TABLE other (k int PRIMARY KEY)", &r);
    assert_int_equal(find(n, all), 0);
    node_ok(n, &a, "ALTER TABLE t ADD c int", &r);
    assert_int_equal(find(n, all), ERR_UNPREPARED);
    assert_int_equal(find(n, all), ERR_UNPREPARED);
    assert_int_equal(find(n, some), ERR_UNPREPARED);
    assert_int_equal(find(n, put), ERR_UNPREPARED);
    statement_unref(all);
    statement_unref(some);
    all = prepare(n, "SELECT * FROM t");
    some = prepare(n, "SELECT a FROM t");
    assert_int_equal(statement_get_info(all)->n_columns, 4);
    assert_int_equal(find(n, all), 0);
    node_ok(n, &a, "ALTER TABLE t RENAME k TO key", &r);
    assert_int_equal(find(n, all), ERR_UNPREPARED);
    assert_int_equal(find(n, some), ERR_UNPREPARED);
    statement_unref(some);
    some = prepare(n, "SELECT a FROM t");
    node_ok(n, &a, "DROP TABLE t", &r);
    assert_int_equal(find(n, some), ERR_UNPREPARED);
    node_ok(n, &a, "CREATE TABLE t (k int PRIMARY KEY, a text, b text)", &r);
    assert_int_equal(find(n, some), ERR_UNPREPARED);
    assert_int_equal(find(n, put), ERR_UNPREPARED);
    statement_unref(all);
    statement_unref(some);
    statement_unref(put);
    arena_done(&a);
}

static void test_alter(void **state)
{
    (void)state;
    node_run(1, in_alter, NULL);
}

static void in_batch(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    err_info err = {0};
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    statement *s = prepare(n, "UPDATE t SET b = ? WHERE k = ?");
    statement *q = prepare(n, "SELECT * FROM t");
    bytes one[2] = {int_value(&a, 10), int_value(&a, 1)}, two[2] = {int_value(&a, 20), one[1]};
    batch_entry entries[3] = {
        {.prepared = s, .n_values = 2, .values = one},
        {.text = bytes_str("INSERT INTO ks.t (k, a) VALUES (1, 'q')")},
        {.prepared = s, .n_values = 2, .values = two},
    };
    batch b = {BATCH_LOGGED, 3, entries, node_query(NULL)};
    b.how.timestamp_us = 77;
    assert_int_equal(cql_batch(n->q, REQUEST(n->e, &a, &err), &n->client, &b, &r), 0);
    node_ok(n, &a, "SELECT a, b, writetime(a), writetime(b) FROM t WHERE k = 1", &r);
    assert_int_equal(r.n_rows, 1);
    assert_true(bytes_eq_str(r.values[0], "q"));
    assert_int_equal(get_be32(r.values[1].p), 20); /* equal timestamps: the greater value */
    assert_int_equal(get_be64(r.values[2].p), 77);
    assert_int_equal(get_be64(r.values[3].p), 77);
    entries[1] = (batch_entry){.prepared = q};
    assert_int_equal(cql_batch(n->q, REQUEST(n->e, &a, &err), &n->client, &b, &r), ERR_INVALID);
    entries[1] = (batch_entry){.text = bytes_str("INSERT INTO")};
    assert_int_equal(cql_batch(n->q, REQUEST(n->e, &a, &err), &n->client, &b, &r), ERR_SYNTAX);
    statement_unref(s);
    statement_unref(q);
    arena_done(&a);
}

static void test_batch(void **state)
{
    (void)state;
    node_run(2, in_batch, NULL);
}

static void in_paging(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    err_info err;
    char text[100];
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    for (int i = 0; i < 20; i++) {
        snprintf(text, sizeof text, "INSERT INTO t (k, b) VALUES (%d, %d)", i, i);
        node_ok(n, &a, text, &r);
    }
    statement *s = prepare(n, "SELECT k FROM t");
    query o = node_query(NULL);
    o.page_size = 5;
    assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), 0);
    assert_int_equal(r.n_rows, 5);
    assert_true(r.paging_state.n > 8);
    uint8_t *state = (uint8_t *)arena_copy(&a, r.paging_state).p;
    size_t size = r.paging_state.n;
    for (size_t i = 0; i < size; i++) { /* every flipped byte, every cut is refused */
        state[i] ^= 0x40;
        o.paging_state = bytes_of(state, size);
        assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), ERR_PROTOCOL);
        state[i] ^= 0x40;
        o.paging_state = bytes_of(state, i);
        assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), ERR_PROTOCOL);
    }
    o.paging_state = bytes_of(state, size);
    assert_int_equal(execute(n, s, &o, REQUEST(n->e, &a, &err), &r), 0);
    assert_int_equal(r.n_rows, 5);
    statement_unref(s);
    arena_done(&a);
}

static void test_paging(void **state)
{
    (void)state;
    node_run(3, in_paging, NULL);
}

/* What DESCRIBE says makes the same thing again. */
static void in_describe(test_node *n, void *arg)
{
    static const char *const tables[] = {
        ("CREATE TABLE ks.x (k int PRIMARY KEY, v text) WITH comment = 'it''s' AND "
         "default_time_to_live = 7 AND gc_grace_seconds = 5 AND speculative_retry = '50ms' AND "
         "compression = {'enabled': 'false'} AND caching = {'keys': 'NONE'}"),
        ("CREATE TABLE ks.x (\"A b\" int, \"select\" text, c timeuuid, d blob static, e map<text, "
         "frozen<list<int>>>, PRIMARY KEY ((\"A b\", \"select\"), c)) WITH CLUSTERING ORDER BY (c "
         "DESC) "
         "AND compaction = {'class': 'LeveledCompactionStrategy', 'sstable_size_in_mb': 10}"),
        ("CREATE TABLE ks.x (k int, a int, b int, v text, PRIMARY KEY (k, a, b)) WITH COMPACT "
         "STORAGE"),
        ("CREATE TABLE ks.x (k int, a int, PRIMARY KEY (k, a)) WITH COMPACT STORAGE"),
        ("CREATE TABLE ks.x (k int PRIMARY KEY, a int, b text) WITH COMPACT STORAGE"),
        ("CREATE TABLE ks.x (k int PRIMARY KEY, n counter)"),
        ("CREATE TABLE ks.x (k int PRIMARY KEY, f frozen<u>, m u, t tuple<int, "
         "frozen<set<text>>>)"),
    };
    arena a;
    cql_result r;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    node_ok(n, &a, "CREATE TYPE ks.u (a int, \"B\" frozen<list<text>>)", &r);
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        node_ok(n, &a, tables[i], &r);
        node_ok(n, &a, "DESCRIBE TABLE ks.x", &r);
        const char *text = arena_str(&a, r.values[3]);
        node_ok(n, &a, "DROP TABLE ks.x", &r);
        node_ok(n, &a, text, &r);
        node_ok(n, &a, "DESCRIBE TABLE ks.x", &r);
        assert_string_equal(arena_str(&a, r.values[3]), text);
        node_ok(n, &a, "DROP TABLE ks.x", &r);
    }
    static const char *const all[] = {"DESCRIBE FULL SCHEMA",
                                      "DESCRIBE SCHEMA",
                                      "DESCRIBE KEYSPACE system_virtual_schema",
                                      "DESCRIBE KEYSPACE system",
                                      "DESCRIBE system.local",
                                      "DESCRIBE TABLE system_virtual_schema.columns"};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        node_ok(n, &a, all[i], &r);
        assert_true(r.n_rows > 0 && r.n_columns == 4);
    }
    node_ok(n, &a, "DESCRIBE TYPE ks.u", &r);
    const char *text = arena_str(&a, r.values[3]);
    node_ok(n, &a, "DROP TYPE ks.u", &r);
    node_ok(n, &a, text, &r);
    node_ok(n, &a, "DESCRIBE KEYSPACE ks ONLY", &r);
    text = arena_str(&a, r.values[3]);
    node_ok(n, &a, "DROP KEYSPACE ks", &r);
    node_ok(n, &a, text, &r);
    arena_done(&a);
}

static void test_describe(void **state)
{
    (void)state;
    node_run(4, in_describe, NULL);
}

static void write_times_out(test_node *n, arena *a, const char *text, int64_t after_us,
                            const char *type)
{
    cql_result r;
    err_info err = {0};
    query o = node_query(text);
    int64_t start = env_mono_us(n->e);
    int code = cql_query(n->q, REQUEST(n->e, a, &err), &n->client, &o, &r);
    assert_int_equal(code, ERR_WRITE_TIMEOUT);
    assert_string_equal(err.write_type, type);
    assert_int_equal(err.received, 0);
    assert_int_equal(err.block_for, 1);
    assert_true(env_mono_us(n->e) - start >= after_us);
}

/* Somebody who has a partition and does not let go. */
typedef struct holder {
    test_node *n;
    const table *table;
    bytes key;
    enum { WANTS, HOLDS, LETS_GO, GONE } state;
} holder;

static int co_fn hold(void *arg, read_result *present, int64_t timestamp_us, const mutation **ret)
{
    holder *h = arg;
    (void)present;
    (void)timestamp_us;
    *ret = NULL;
    h->state = HOLDS;
    while (h->state == HOLDS)
        env_sleep_us(h->n->e, 1000);
    return 0;
}

static void co_fn holder_main(void *arg)
{
    holder *h = arg;
    arena a;
    err_info err;
    bool applied;
    cas_request q = {.table = h->table,
                     .key = h->key,
                     .serial = CL_SERIAL,
                     .commit = CL_ONE,
                     .decide = hold,
                     .arg = h};
    arena_init(&a, 4096);
    assert_int_equal(coordinate_cas(h->n->c, REQUEST(h->n->e, &a, &err), &q, &applied), 0);
    assert_false(applied);
    arena_done(&a);
    h->state = GONE;
}

static void hold_key(holder *h)
{
    env_spawn(h->n->e, holder_main, h);
    while (h->state != HOLDS)
        env_sleep_us(h->n->e, 1000);
}

static void release_key(holder *h)
{
    h->state = LETS_GO;
    while (h->state != GONE)
        env_sleep_us(h->n->e, 1000);
}

static void in_contention(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    node_ok(n, &a, "CREATE TABLE ks.plain (k int PRIMARY KEY, v int)", &r);
    node_ok(n, &a, "CREATE TABLE ks.counts (k int PRIMARY KEY, n counter)", &r);
    schema *s = coordinator_schema(n->c, n->e);
    const bytes key = BYTES_LIT("\0\0\0\1");
    holder row = {n, schema_table(s, "ks", "plain"), key, WANTS};
    holder counter = {n, schema_table(s, "ks", "counts"), key, WANTS};
    hold_key(&row);
    hold_key(&counter);
    write_times_out(n, &a, "INSERT INTO ks.plain (k) VALUES (1) IF NOT EXISTS", 1000000, "CAS");
    write_times_out(n, &a, "UPDATE ks.counts SET n = n + 1 WHERE k = 1", 5000000, "COUNTER");
    release_key(&row);
    release_key(&counter);
    node_ok(n, &a, "INSERT INTO ks.plain (k) VALUES (1) IF NOT EXISTS", &r);
    assert_memory_equal(r.values[0].p, "\1", 1);
    node_ok(n, &a, "UPDATE ks.counts SET n = n + 1 WHERE k = 1", &r);
    schema_unref(s);
    arena_done(&a);
}

static void test_contention(void **state)
{
    (void)state;
    node_run(5, in_contention, NULL);
}

/* Earlier releases let a keyspace come to no copies at all; what it had was then out of reach. */
static int take_all_copies(void *arg, request *rq, const schema_moment *now, mutations *ret)
{
    keyspace_draft none = {"ks", true, *(const options *)arg};
    schema_put_keyspace(now->schema, &none, now->timestamp_us, rq->arena, ret);
    return 0;
}

static void in_no_copies(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    err_info err = {0};
    schema_change ch = {take_all_copies, arg};
    arena_init(&a, 4096);
    make_table(n, &a);
    node_ok(n, &a, "INSERT INTO t (k, b) VALUES (1, 7)", &r);
    assert_int_equal(coordinate_schema_change(n->c, REQUEST(n->e, &a, &err), &ch), 0);
    node_ok(n, &a, "SELECT b FROM t WHERE k = 1", &r);
    assert_int_equal(r.n_rows, 1);
    node_ok(n, &a, "INSERT INTO t (k, b) VALUES (2, 8)", &r);
    node_ok(n, &a, "SELECT * FROM t", &r);
    assert_int_equal(r.n_rows, 2);
    node_ok(n, &a,
            "ALTER KEYSPACE ks WITH replication = {'class': 'NetworkTopologyStrategy', "
            "'replication_factor': 1}",
            &r);
    arena_done(&a);
}

static void test_no_copies(void **state)
{
    static option o[] = {{"class", "org.apache.cassandra.locator.NetworkTopologyStrategy"},
                         {"datacenter1", "0"}};
    (void)state;
    node_run(6, in_no_copies, &(options){1, o});
    node_run(7, in_no_copies, &(options){2, o});
}

/* Somebody whose clock is ahead has written what a condition meets. */
static void in_clocks_apart(test_node *n, void *arg)
{
    arena a;
    cql_result r;
    (void)arg;
    arena_init(&a, 4096);
    make_table(n, &a);
    long long ahead_us = env_now_us(n->e) + 30000000;
    node_ok(n, &a,
            arena_printf(&a, "UPDATE t USING TIMESTAMP %lld SET b = 5 WHERE k = 1", ahead_us), &r);
    node_ok(n, &a, "UPDATE t SET b = 6 WHERE k = 1 IF b = 5", &r);
    node_ok(n, &a, "SELECT b FROM t WHERE k = 1", &r);
    assert_int_equal(get_be32(r.values[0].p), 6);
    node_ok(n, &a, arena_printf(&a, "DELETE FROM t USING TIMESTAMP %lld WHERE k = 2", ahead_us),
            &r);
    node_ok(n, &a, "INSERT INTO t (k, b) VALUES (2, 7) IF NOT EXISTS", &r);
    node_ok(n, &a, "SELECT b FROM t WHERE k = 2", &r);
    assert_int_equal(r.n_rows, 1);
    arena_done(&a);
}

static int drop_ahead(void *keyspace, request *rq, const schema_moment *now, mutations *ret)
{
    int64_t ahead_us = now->timestamp_us + 30000000;
    if (keyspace)
        schema_drop_keyspace(now->schema, "ks", ahead_us, now->now_s, rq->arena, ret);
    else
        schema_drop_table(now->schema, schema_table(now->schema, "ks", "t"), ahead_us, now->now_s,
                          rq->arena, ret);
    return 0;
}

/* Such a one has dropped what is made again. Rows go on having the time of day. */
static void in_dropped_ahead(test_node *n, void *keyspace)
{
    arena a;
    cql_result r;
    err_info err = {0};
    arena_init(&a, 4096);
    make_table(n, &a);
    schema_change ch = {drop_ahead, keyspace};
    assert_int_equal(coordinate_schema_change(n->c, REQUEST(n->e, &a, &err), &ch), 0);
    node_ok(n, &a,
            "CREATE KEYSPACE IF NOT EXISTS ks WITH replication = {'class': 'SimpleStrategy', "
            "'replication_factor': 1}",
            &r);
    node_ok(n, &a, "CREATE TABLE ks.t (k int PRIMARY KEY, b int)", &r);
    node_ok(n, &a, "ALTER TABLE ks.t DROP b", &r);
    node_ok(n, &a, "ALTER TABLE ks.t ADD b int", &r);
    env_sleep_us(n->e, 2000);
    node_ok(n, &a, "UPDATE ks.t SET b = 1 WHERE k = 1", &r);
    node_ok(n, &a, "SELECT b FROM ks.t WHERE k = 1", &r);
    assert_true(r.n_rows == 1 && r.values[0].p);
    arena_done(&a);
}

static void test_clocks_apart(void **state)
{
    node_run(8, in_clocks_apart, NULL);
    node_run(9, in_dropped_ahead, NULL);
    node_run(10, in_dropped_ahead, state);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_prepare),    cmocka_unit_test(test_alter),
        cmocka_unit_test(test_batch),      cmocka_unit_test(test_paging),
        cmocka_unit_test(test_describe),   cmocka_unit_test(test_contention),
        cmocka_unit_test(test_no_copies),  cmocka_unit_test(test_clocks_apart),
        cmocka_unit_test(test_old_schema),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
