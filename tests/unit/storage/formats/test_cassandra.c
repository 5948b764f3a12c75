/* The reader of Cassandra's SSTables on files that are made here: what real releases do not write
 * on demand. tests/compat/migration/test_cassandra_sstables.py has the real ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <libdeflate.h>
#include <lz4.h>

#include "base/hash.h"
#include "base/vec.h"
#include "model/schema/schema_internal.h"
#include "runtime/sim/sim.h"
#include "storage/cassandra/cassandra_reader.h"
#include "storage/cassandra/cassandra_schema.h"
#include "tests/unit/test_main.h"

enum { CHUNK = 256 };
#define TABLE_FOLDER "/d/k/t-0123456789abcdef0123456789abcdef"

static sim *world;
static arena memory;
static err_info error;
static vec(table *) tables;
static buf content; /* of the Data.db in the making */

static int set_up(void **state)
{
    (void)state;
    world = sim_new(1);
    arena_init(&memory, 4096);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_free(world);
    for (size_t i = 0; i < tables.n; i++)
        map_done(&tables.p[i]->by_name);
    vec_done(&tables);
    arena_done(&memory);
    buf_done(&content);
    return 0;
}

static void put_file(const char *path, bytes b)
{
    const char *folder = arena_str(&memory, bytes_of(path, (size_t)(strrchr(path, '/') - path)));
    assert_int_equal(env_mkdirs(sim_env(world), folder, &error), 0);
    assert_int_equal(env_write_file(sim_env(world), path, b, &error), 0);
}

static cassandra_files find(const char *path, const char *snapshot)
{
    cassandra_files files = {0};
    assert_int_equal(cassandra_find(sim_env(world), path, snapshot, &memory, &files, &error), 0);
    return files;
}

/* (k text, c int, v TYPE, PRIMARY KEY (k, c)) */
static const table *table_with(const char *value_type)
{
    column_draft *columns = arena_array(&memory, column_draft, 3);
    columns[0] = (column_draft){BYTES_LIT("k"), type_native(TYPE_TEXT), COLUMN_PARTITION};
    columns[1] = (column_draft){BYTES_LIT("c"), type_native(TYPE_INT), COLUMN_CLUSTERING};
    columns[2] = (column_draft){BYTES_LIT("v"), NULL, COLUMN_REGULAR, -1};
    assert_int_equal(type_parse_cql(&memory, bytes_str(value_type), NULL, &columns[2].type, NULL),
                     0);
    table *t = table_of_draft(&memory, &(table_draft){.keyspace = "k",
                                                      .name = "t",
                                                      .flags = TABLE_COMPOUND,
                                                      .n_columns = 3,
                                                      .columns = columns});
    vec_push(&tables, t);
    return t;
}

/* ---- writing format jb ---- */

static void put_short(buf *b, bytes value)
{
    buf_be16(b, (uint16_t)value.n);
    buf_bytes(b, value);
}

static bytes number(uint32_t n)
{
    uint8_t *p = arena_alloc(&memory, 4);
    put_be32(p, n);
    return bytes_of(p, 4);
}

static void begin_partition(const char *key)
{
    put_short(&content, bytes_str(key));
    buf_be32(&content, INT32_MAX);
    buf_be64(&content, (uint64_t)INT64_MIN);
}

static void end_partition(void)
{
    buf_be16(&content, 0);
}

static void put_cell(uint32_t row_number, bytes element, bytes value, bool counter)
{
    bytes parts[] = {number(row_number), BYTES_LIT("v"), element};
    put_short(&content, composite_join(&memory, parts, element.p ? 3 : 2));
    buf_u8(&content, counter ? 4 : 0);
    if (counter)
        buf_be64(&content, (uint64_t)INT64_MIN);
    buf_be64(&content, 1000);
    buf_be32(&content, (uint32_t)value.n);
    buf_bytes(&content, value);
}

/* Writes and empties `content`. */
static void save(const char *stem, bool compressed)
{
    buf data = {0}, list = {0}, statistics = {0};
    if (compressed) {
        put_short(&list, BYTES_LIT("LZ4Compressor"));
        buf_be32(&list, 0);
    }
    buf_be32(&list, CHUNK);
    if (compressed) {
        buf_be64(&list, content.n);
        buf_be32(&list, (uint32_t)(content.n + CHUNK - 1) / CHUNK);
    }
    for (size_t at = 0; at < content.n; at += CHUNK) {
        bytes chunk = bytes_of(content.p + at, content.n - at < CHUNK ? content.n - at : CHUNK);
        char packed[2 * CHUNK];
        size_t start = data.n;
        if (!compressed) {
            buf_bytes(&data, chunk);
            buf_be32(&list, hash_crc32(0, chunk));
            continue;
        }
        buf_be64(&list, start);
        buf_be32(&data, __builtin_bswap32((uint32_t)chunk.n));
        int n = LZ4_compress_default((const char *)chunk.p, packed, (int)chunk.n, sizeof packed);
        buf_put(&data, packed, (size_t)n);
        buf_be32(&data, libdeflate_adler32(1, data.p + start, data.n - start));
    }
    buf_put(&statistics, (uint8_t[56]){0}, 56);
    put_short(&statistics, BYTES_LIT("org.apache.cassandra.dht.ByteOrderedPartitioner"));
    put_file(arena_printf(&memory, "%s-Data.db", stem), buf_view(&data));
    put_file(arena_printf(&memory, "%s-%s.db", stem, compressed ? "CompressionInfo" : "CRC"),
             buf_view(&list));
    put_file(arena_printf(&memory, "%s-Statistics.db", stem), buf_view(&statistics));
    buf_done(&data);
    buf_done(&list);
    buf_done(&statistics);
    content.n = 0;
}

/* ---- reading ---- */

typedef struct reading {
    int result; /* ERR_EOF: all was read */
    bytes encoded;
    uint64_t cells;
    int64_t total; /* of the counters */
    size_t most_memory;
    cassandra_progress progress;
} reading;

static reading read_from(cassandra_files files, const table *t, uint64_t resume, unsigned pieces)
{
    cassandra_reader *r = NULL;
    buf encoded = {0};
    reading got = {cassandra_open(sim_env(world), files.p, files.n, t, resume, &r, &error)};
    for (mutation m; got.result == 0 && pieces; pieces--) {
        arena a;
        arena_init(&a, 4096);
        got.result = cassandra_next(r, &a, &m, &error);
        if (got.result == 0)
            mutation_encode(&m, &encoded);
        for (uint32_t i = 0; got.result == 0 && i < m.n_rows; i++) {
            got.cells += m.rows[i].n_cells;
            got.total += table_is_counter(t) ? counter_total(m.rows[i].cells[0].value) : 0;
        }
        got.most_memory = a.used > got.most_memory ? a.used : got.most_memory;
        got.progress = cassandra_progress_of(r);
        arena_done(&a);
    }
    got.encoded = arena_copy(&memory, buf_view(&encoded));
    buf_done(&encoded);
    cassandra_close(r);
    return got;
}

static reading read_all(cassandra_files files, const table *t)
{
    return read_from(files, t, 0, UINT32_MAX);
}

/* ---- finding ---- */

static const char *found(const char *path, const char *snapshot)
{
    cassandra_files files = find(path, snapshot);
    const char *text = "";
    for (const cassandra_file *f = files.p; f < files.p + files.n; f++)
        text = arena_printf(&memory, "%s%s.%s:%s ", text, f->keyspace, f->table,
                            strrchr(f->path, '/') + 1);
    return text;
}

static void finds_only_finished_tables(void **state)
{
    (void)state;
    static const char *const names[] = {
        TABLE_FOLDER "/nb-1-big-Data.db",
        TABLE_FOLDER "/nb-1-big-SAI+aa+x+TermsData.db",
        TABLE_FOLDER "/nb-2-big-Data.db", /* replaced */
        TABLE_FOLDER "/nb-3-big-Data.db",
        TABLE_FOLDER "/nb-4-big-Data.db", /* unfinished */
        TABLE_FOLDER "/tmp-lb-5-big-Data.db",
        TABLE_FOLDER "/.by_value/nb-6-big-Data.db",
        TABLE_FOLDER "/backups/nb-7-big-Data.db",
        TABLE_FOLDER "/snapshots/one/nb-8-big-Data.db",
        TABLE_FOLDER "/snapshots/two/da-3h6o_0mbo_1gifu21rboc7bti5zy-bti-Data.db",
        "/d/old/backups/old-backups-jb-1-Data.db",
        "/d/old/backups/old-backups.by_value-jb-1-Data.db",
        "/d/old/backups/old-backups-tmp-jb-2-Data.db",
        "/d/old/backups/old-backups-tmplink-ka-3-Data.db",
    };
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        put_file(names[i], BYTES_LIT("x"));
    put_file(
        TABLE_FOLDER "/nb_txn_compaction_1.log",
        BYTES_LIT("ADD:[/x/nb-3-big-,0,8][1]\nREMOVE:[/x/nb-2-big-,5,8][1]\nCOMMIT:[,0,0][1]"));
    put_file(TABLE_FOLDER "/nb_txn_compaction_2.log",
             BYTES_LIT("ADD:[/x/nb-4-big,0,8][1]\nREMOVE:[/x/nb-1-big,5,8][1]\n"));
    assert_string_equal(found("/d", NULL), "k.t:nb-1-big-Data.db k.t:nb-3-big-Data.db "
                                           "old.backups:old-backups-jb-1-Data.db ");
    assert_string_equal(found("/d", "one"), "k.t:nb-8-big-Data.db ");
    assert_string_equal(found(TABLE_FOLDER "/snapshots/two/", NULL),
                        "k.t:da-3h6o_0mbo_1gifu21rboc7bti5zy-bti-Data.db ");
    assert_string_equal(found(TABLE_FOLDER "/backups", NULL), "k.t:nb-7-big-Data.db ");
    assert_string_equal(found(TABLE_FOLDER "/nb-1-big-Data.db", NULL), "k.t:nb-1-big-Data.db ");
}

/* ---- size and position ---- */

static void a_large_collection_comes_in_pieces(void **state)
{
    (void)state;
    enum { ELEMENTS = 100000 };
    begin_partition("a");
    for (uint32_t i = 0; i < ELEMENTS; i++)
        put_cell(1, number(i), BYTES_EMPTY, false);
    end_partition();
    save("/d/k-t-jb-1", true);
    reading got = read_all(find("/d", NULL), table_with("set<int>"));
    assert_int_equal(got.result, ERR_EOF);
    assert_int_equal(got.cells, ELEMENTS);
    assert_int_equal(got.progress.partitions, 1);
    assert_int_equal(got.progress.rows, 1);
    assert_in_range(got.most_memory, 1, 8 * CASSANDRA_PIECE_BYTES);
}

static cassandra_files twenty_partitions(const char *folder, bool compressed)
{
    for (uint32_t i = 0; i < 20; i++) {
        begin_partition(arena_printf(&memory, "key%02u", i));
        put_cell(i, BYTES_NULL, number(i * 0x01020305), false);
        end_partition();
    }
    save(arena_printf(&memory, "%s/k-t-jb-1", folder), compressed);
    return find(folder, NULL);
}

static void check_resuming(cassandra_files files, const table *t, unsigned pieces)
{
    reading all = read_all(files, t);
    for (unsigned n = 1; n <= pieces; n++) {
        reading head = read_from(files, t, 0, n);
        reading tail = read_from(files, t, head.progress.resume, UINT32_MAX);
        assert_int_equal(tail.result, ERR_EOF);
        assert_true(bytes_eq(arena_join(&memory, head.encoded, tail.encoded), all.encoded));
    }
}

static void resumes_after_any_partition(void **state)
{
    (void)state;
    check_resuming(twenty_partitions("/a", true), table_with("int"), 20);
    check_resuming(twenty_partitions("/b", false), table_with("int"), 20);
}

/* ---- damage ---- */

static void check_damage(cassandra_files files, const table *t, bytes whole, bool must_fail)
{
    reading got = read_all(files, t);
    assert_true(got.encoded.n <= whole.n && !memcmp(got.encoded.p, whole.p, got.encoded.n));
    if (got.result == ERR_EOF && !must_fail) {
        assert_int_equal(got.encoded.n, whole.n);
        return;
    }
    assert_int_not_equal(got.result, ERR_EOF);
    assert_non_null(strstr(error.text, "k-t-jb-1-"));
    assert_non_null(strstr(error.text, "offset"));
    if (must_fail)
        assert_int_equal(cassandra_verify(sim_env(world), files.p, &error), ERR_CORRUPT);
}

/* Every byte of a component is changed in turn, and it is cut at every length. */
static void damage_everywhere(const char *folder, bool compressed, const char *component)
{
    const table *t = table_with("int");
    cassandra_files files = twenty_partitions(folder, compressed);
    const char *path = arena_printf(&memory, "%s/k-t-jb-1-%s", folder, component);
    bool is_data = !strcmp(component, "Data.db");
    bytes whole = read_all(files, t).encoded, sound;
    assert_int_equal(env_read_file(sim_env(world), path, 1 << 20, &memory, &sound, &error), 0);
    for (size_t i = 0; i < sound.n; i++) {
        uint8_t *changed = (uint8_t *)arena_copy(&memory, sound).p;
        changed[i] ^= (uint8_t)(1 << i % 8);
        put_file(path, bytes_of(changed, sound.n));
        check_damage(files, t, whole, is_data);
        put_file(path, bytes_of(sound.p, i));
        check_damage(files, t, whole, true);
    }
}

static void damage_is_reported_and_nothing_wrong_is_read(void **state)
{
    (void)state;
    damage_everywhere("/a", true, "Data.db");
    damage_everywhere("/b", false, "Data.db");
    damage_everywhere("/c", true, "CompressionInfo.db");
    damage_everywhere("/d", false, "CRC.db");
}

static void refuses_what_does_not_fit(void **state)
{
    (void)state;
    cassandra_files files = twenty_partitions("/d", true);
    static const char *const others[] = {"bigint", "set<int>", "counter"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        assert_int_equal(read_all(files, table_with(others[i])).result, ERR_INVALID);
        assert_non_null(strstr(error.text, "column v"));
    }
    put_file("/e/zz-1-big-Data.db", BYTES_LIT("x"));
    assert_int_equal(read_all(find("/e", NULL), table_with("int")).result, ERR_NOT_SUPPORTED);
    assert_non_null(strstr(error.text, "/e/zz-1-big-Data.db"));
}

/* ---- counters ---- */

enum { LOCAL = 1, REMOTE = 0, STREAMED = -1 }; /* the count at the head of a context */

static void put_counter(const char *key, int kind, char node, int64_t clock, int64_t count)
{
    buf context = {0};
    buf_be16(&context, (uint16_t)kind);
    if (kind)
        buf_be16(&context, 0);
    buf_put(&context, (char[16]){node}, 16);
    buf_be64(&context, (uint64_t)clock);
    buf_be64(&context, (uint64_t)count);
    begin_partition(key);
    put_cell(1, BYTES_NULL, buf_view(&context), true);
    end_partition();
    buf_done(&context);
}

static void increments_add_up_once(void **state)
{
    (void)state;
    const table *t = table_with("counter");
    for (int copy = 0; copy < 2; copy++) {
        put_counter("x", LOCAL, 'A', 1, 1);
        put_counter("y", LOCAL, 'A', 1, 20);
        save(copy ? "/d/a-again/k-t-jb-1" : "/d/a/k-t-jb-1", true);
    }
    put_counter("y", LOCAL, 'A', 2, 300);
    put_counter("z", REMOTE, 'B', 1, 7);
    save("/d/a/k-t-jb-2", true);
    put_counter("x", STREAMED, 'A', 1, 1);
    put_counter("y", REMOTE, 'A', 3, 320);
    put_counter("z", LOCAL, 'B', 2, 4000);
    save("/d/b/k-t-jb-1", true);
    cassandra_files all = find("/d", NULL);
    assert_true(cassandra_must_merge(sim_env(world), all.p, all.n, t));
    assert_int_equal(read_all(find("/d/a", NULL), t).total, 328);
    assert_int_equal(read_all(all, t).total, 4321);
    check_resuming(all, t, 3);
}

/* ---- schema.cql ---- */

static void reports_what_is_not_supported(void **state)
{
    (void)state;
    put_file("/d/k/a/schema.cql",
             BYTES_LIT("CREATE TABLE old.a (k int PRIMARY KEY, \"x\"\"; y\" text MASKED WITH "
                       "system.mask_inner(1, 2)) WITH ID = 1-2 AND cdc = true AND compaction = "
                       "{'class': 'com.example.Own'} AND comment = 'a; ''b''';\n"
                       "CREATE CUSTOM INDEX i ON old.a (k) USING 'com.example.Index';"));
    put_file("/d/k/b/schema.cql",
             BYTES_LIT("CREATE TABLE old.b (k int PRIMARY KEY, v matrix<float, 2>);"));
    put_file("/d/k/c/schema.cql", BYTES_LIT("CREATE TABLE old.c (k int PRIMARY KEY, v int);\n"
                                            "ALTER TABLE old.c DROP v USING TIME 5;"));
    cassandra_files files = find("/d/k/a", NULL);
    cassandra_schema s;
    assert_int_equal(cassandra_find(sim_env(world), "/d/k/b", NULL, &memory, &files, &error), 0);
    assert_int_equal(cassandra_find(sim_env(world), "/d/k/c", NULL, &memory, &files, &error), 0);
    assert_int_equal(cassandra_schema_read(sim_env(world), &files, &memory, &s, &error), 0);
    assert_int_equal(s.n, 5);
    assert_non_null(strstr(s.p[0].note, "one replica"));
    assert_string_equal(s.p[1].statements[0],
                        "CREATE TABLE \"k\".\"a\" (\"k\" int, \"x\"\"; y\" text, PRIMARY KEY "
                        "((\"k\"))) WITH comment = 'a; ''b'''");
    assert_int_equal(s.p[1].n_extras, 1);
    assert_string_equal(s.p[1].extras[0].statement, "ALTER TABLE \"k\".\"a\" ALTER \"x\"\"; y\" "
                                                    "MASKED WITH system.mask_inner(1, 2)");
    assert_non_null(strstr(s.p[1].note, "change data capture"));
    assert_non_null(strstr(s.p[1].note, "default compaction"));
    assert_non_null(strstr(s.p[2].unsupported, "com.example.Index"));
    assert_non_null(strstr(s.p[3].unsupported, "matrix<float, 2>"));
    assert_string_equal(s.p[4].unsupported, "line 2 of /d/k/c/schema.cql cannot be read");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(finds_only_finished_tables),    TEST(a_large_collection_comes_in_pieces),
        TEST(resumes_after_any_partition),   TEST(damage_is_reported_and_nothing_wrong_is_read),
        TEST(refuses_what_does_not_fit),     TEST(increments_add_up_once),
        TEST(reports_what_is_not_supported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
