/* Stored entries against a table's definition: what fits, and what is told of what does not. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "model/schema/table_entry.h"
#include "tests/unit/test_main.h"

static arena A;
static schema *S;
static const table *T;

static int setup(void **state)
{
    (void)state;
    arena_init(&A, 4096);
    const type *text = type_native(TYPE_TEXT), *number = type_native(TYPE_INT);
    column_draft columns[] = {
        {BYTES_LIT("k"), number, COLUMN_PARTITION, 0, false},
        {BYTES_LIT("k2"), text, COLUMN_PARTITION, 1, false},
        {BYTES_LIT("c"), type_native(TYPE_TIMEUUID), COLUMN_CLUSTERING, 0, true},
        {BYTES_LIT("v"), number, COLUMN_REGULAR, -1, false},
        {BYTES_LIT("l"), type_list(&A, number, false), COLUMN_REGULAR, -1, false},
        {BYTES_LIT("s"), type_set(&A, type_native(TYPE_DECIMAL), false), COLUMN_REGULAR, -1, false},
        {BYTES_LIT("m"), type_map(&A, text, number, false), COLUMN_REGULAR, -1, false}};
    table_draft d = {.keyspace = "ks",
                     .name = "t",
                     .flags = TABLE_COMPOUND,
                     .n_columns = sizeof columns / sizeof *columns,
                     .columns = columns,
                     .options = table_options_default};
    err_info e = {0};
    assert_int_equal(schema_build(PARTITIONER_MURMUR3, NULL, &d, 1, &S, &e), 0);
    T = schema_table(S, "ks", "t");
    assert_non_null(T);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    schema_unref(S);
    arena_done(&A);
    return 0;
}

static bytes key_form(type_kind kind, bytes value)
{
    buf b = {0};
    type_key_encode(type_native(kind), value, false, &b);
    bytes form = arena_copy(&A, buf_view(&b));
    buf_done(&b);
    return form;
}

static const uint8_t TIME[16] = {[6] = 0x10, [8] = 0x80};
#define BYTES(literal) bytes_of(literal, sizeof(literal) - 1)

static bytes clustering_of(type_kind kind, bytes value)
{
    buf b = {0};
    const type *of = type_native(kind);
    const bool desc = true;
    clustering_type ct = {1, &of, &desc, true};
    clustering_encode(&ct, &value, 1, &b);
    bytes encoded = arena_copy(&A, buf_view(&b));
    buf_done(&b);
    return encoded;
}

static bytes good_key(void)
{
    bytes parts[] = {BYTES("\0\0\0\1"), BYTES("two")};
    return partition_key_join(&A, parts, 2);
}

static bytes good_clustering(void)
{
    return clustering_of(TYPE_TIMEUUID, bytes_of(TIME, sizeof TIME));
}

/* The code for a row of one cell; *text is what was said. */
static int check_cell(const char *column, bytes path, bytes value, const char **text)
{
    cell c = {.column = column_id_of(bytes_str(column)),
              .local_s = NO_DELETION_TIME,
              .timestamp = 1,
              .path = path,
              .value = value};
    row r = {.live = LIVENESS_NONE, .deletion = DELETION_NONE, .n_cells = 1, .cells = &c};
    buf b = {0};
    err_info e = {0};
    row_encode(&r, &b);
    int code =
        table_check_entry(T, true, PART_ROW, good_key(), good_clustering(), buf_view(&b), &A, &e);
    buf_done(&b);
    *text = arena_strdup(&A, e.text);
    return code;
}

static void cells(void **state)
{
    (void)state;
    bytes uuid_path = key_form(TYPE_TIMEUUID, bytes_of(TIME, sizeof TIME));
    const struct {
        const char *column;
        bytes path, value;
        const char *wrong; /* part of the sentence; NULL: it fits */
    } of[] = {
        {"v", BYTES_NULL, BYTES("\0\0\0\5"), NULL},
        {"v", BYTES_NULL, BYTES("\0\0\5"), "column v: "},
        {"v", uuid_path, BYTES("\0\0\0\5"), "column v is not a int"},
        {"l", uuid_path, BYTES("\0\0\0\5"), NULL},
        {"l", uuid_path, BYTES("5"), "column l: "},
        {"l", BYTES_NULL, BYTES("\0\0\0\5"), "column l is not a list<int>"},
        {"l", BYTES("x"), BYTES("\0\0\0\5"), "column l is not a list<int>"},
        {"m", key_form(TYPE_TEXT, BYTES("key")), BYTES("\0\0\0\5"), NULL},
        {"m", key_form(TYPE_TEXT, BYTES("\xff")), BYTES("\0\0\0\5"), "column m: "},
        {"m", key_form(TYPE_TEXT, BYTES("key")), BYTES("5"), "column m: "},
        {"s", key_form(TYPE_DECIMAL, BYTES("\0\0\0\1\x64")), BYTES_EMPTY, NULL},
        {"s", key_form(TYPE_DECIMAL, BYTES("\0\0\0\1\x64")), BYTES("\0\0\0\1\x64"), NULL},
        {"s", key_form(TYPE_DECIMAL, BYTES("\0\0\0\1\x64")), BYTES("\0\1"), "column s: "},
        {"dropped", BYTES_NULL, BYTES("anything"), NULL},
    };
    for (size_t i = 0; i < sizeof of / sizeof *of; i++) {
        const char *text;
        int code = check_cell(of[i].column, of[i].path, of[i].value, &text);
        assert_int_equal(code, of[i].wrong ? ERR_CORRUPT : 0);
        if (of[i].wrong)
            assert_ptr_equal(strstr(text, of[i].wrong), text);
    }
}

static int check_row(bytes key, bytes clustering, err_info *e)
{
    static const uint8_t empty_row = 0;
    return table_check_entry(T, true, PART_ROW, key, clustering, bytes_of(&empty_row, 1), &A, e);
}

static void keys(void **state)
{
    (void)state;
    err_info e = {0};
    bytes short_part[] = {BYTES("\0\1"), BYTES("two")};
    assert_int_equal(check_row(good_key(), good_clustering(), &e), 0);
    assert_int_equal(check_row(BYTES("\0\0\0\1"), good_clustering(), &e), ERR_CORRUPT);
    assert_non_null(strstr(e.text, "a partition key does not match table t"));
    assert_int_equal(check_row(partition_key_join(&A, short_part, 2), good_clustering(), &e),
                     ERR_CORRUPT);
    assert_non_null(strstr(e.text, "column k: "));
    assert_int_equal(check_row(good_key(), clustering_of(TYPE_TEXT, BYTES("x")), &e), ERR_CORRUPT);
    assert_int_equal(check_row(good_key(), CLUSTERING_EMPTY, &e), ERR_CORRUPT);
    assert_non_null(strstr(e.text, "a clustering key does not match table t"));
    assert_int_equal(
        table_check_entry(T, true, PART_DELETION, good_key(), BYTES_EMPTY, BYTES_EMPTY, &A, &e), 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(cells), cmocka_unit_test(keys)};
    return cmocka_run_group_tests(tests, setup, teardown);
}
