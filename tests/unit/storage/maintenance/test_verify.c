/* Checking SSTables from end to end: whole ones, every flipped byte, the wrong partitioner. */
#include "storage/maintenance/verify.h"

#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

static const char PATH[] = "/n/data/unnamed/table-07000000000000000000000000000000/1-Data.ldb";
enum { FILE_ROWS = 40 };

static void make_file(node *n)
{
    open_main(n);
    check(n->result == 0);
    for (int i = 0; i < FILE_ROWS; i++)
        check(write_row(n, &TABLE, i) == 0);
    check(storage_flush(n->s, NULL, &n->err) == 0);
}

static int verify_all(sstable *t, partitioner p, const entry_check *c, err_info *err)
{
    verification v;
    int r;
    verification_init(&v, t, p, c);
    while ((r = verification_step(&v, 200, err)) > 0)
        ;
    if (r == 0)
        check(v.done_bytes == sstable_get_stats(t)->data_bytes);
    verification_done(&v);
    return r;
}

/* Opens and verifies it. */
static int verify_path(node *n, partitioner p, const entry_check *c, err_info *err)
{
    sstable *t;
    int r = sstable_open(n->e, &(sstable_source){PATH, 1}, &t, err);
    if (r == 0) {
        r = verify_all(t, p, c, err);
        sstable_unref(t);
    }
    return r;
}

typedef struct counted {
    int calls, fail_at;
} counted;

static int count_entry(void *arg, uint8_t part, bytes key, bytes rest, bytes value, arena *room,
                       err_info *err)
{
    counted *c = arg;
    (void)value, (void)room;
    check(part == PART_ROW && key.n == 1 && rest.n == 2 && rest.p[0] % 5 == key.p[0]);
    return c->calls++ == c->fail_at ? err_set(err, ERR_CORRUPT, "no such column") : 0;
}

static void whole_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    counted c = {.fail_at = -1};
    partitioner p;
    sstable *t;
    make_file(n);
    ok(verify_path(n, PARTITIONER_MURMUR3, &(entry_check){count_entry, &c}, &e));
    check(c.calls == FILE_ROWS);
    c = (counted){.fail_at = 7};
    check(verify_path(n, PARTITIONER_MURMUR3, &(entry_check){count_entry, &c}, &e) == ERR_CORRUPT);
    check(strstr(e.text, PATH) && strstr(e.text, "no such column"));
    check(verify_path(n, PARTITIONER_RANDOM, NULL, &e) == ERR_CORRUPT);
    check(verify_path(n, PARTITIONER_BYTE_ORDERED, NULL, &e) == ERR_CORRUPT);
    ok(sstable_open(n->e, &(sstable_source){PATH, 1}, &t, &e));
    check(verify_find_partitioner(t, &p) && p == PARTITIONER_MURMUR3);
    sstable_unref(t);
    close_main(n);
}

static void whole(void **state)
{
    (void)state;
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, whole_main, &n));
    sim_free(n.sim);
}

static void flipped_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    file *f;
    uint64_t size;
    make_file(n);
    close_main(n);
    ok(env_open(n->e, PATH, FILE_READ, &f, &e));
    ok(file_size(f, &size, &e));
    file_close(f);
    for (uint64_t i = 0; i < size; i++) {
        unsigned bit = (unsigned)(i % 8);
        ok(sim_corrupt(n->sim, PATH, i, bit));
        check(verify_path(n, PARTITIONER_MURMUR3, NULL, &e) == ERR_CORRUPT);
        check(strstr(e.text, PATH));
        ok(sim_corrupt(n->sim, PATH, i, bit));
    }
    ok(verify_path(n, PARTITIONER_MURMUR3, NULL, &e));
}

static void flipped(void **state)
{
    (void)state;
    node n;
    node_init(&n, 2);
    check(sim_run_main(n.sim, flipped_main, &n));
    sim_free(n.sim);
}

/* By the storage: every file is looked at, those with faults are told and set aside. */
static void table_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    storage_verified v;
    arena a;
    arena_init(&a, 1024);
    make_file(n);
    check(write_row(n, &TABLE, FILE_ROWS) == 0);
    ok(storage_flush(n->s, NULL, &e));
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &TABLE, &(verify_options){0}, &v));
    check(v.files == 2 && v.n_faults == 0);
    ok(sim_corrupt(n->sim, PATH, 100, 3));
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &TABLE, &(verify_options){0}, &v));
    check(v.files == 2 && v.n_faults == 1 && strstr(v.faults[0], PATH));
    ok(storage_compact(n->s, &TABLE, &e)); /* leaves it out */
    check(env_exists(n->e, PATH));
    counted never = {.fail_at = -1}, first = {.fail_at = 0};
    ok(sim_corrupt(n->sim, PATH, 100, 3)); /* as it was */
    close_main(n);
    open_main(n);
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &TABLE,
                           &(verify_options){&(entry_check){count_entry, &never}}, &v));
    check(v.n_faults == 0 && never.calls == FILE_ROWS + 1);
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &TABLE,
                           &(verify_options){&(entry_check){count_entry, &first}}, &v));
    check(v.n_faults == 1); /* of values; it can be read */
    ok(storage_compact(n->s, &TABLE, &e));
    check(!env_exists(n->e, PATH) && count_all(n, &TABLE) == FILE_ROWS + 1);
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &OTHER, &(verify_options){0}, &v));
    check(v.files == 0);
    close_main(n);
    arena_done(&a);
}

static void of_table(void **state)
{
    (void)state;
    node n;
    node_init(&n, 3);
    check(sim_run_main(n.sim, table_main, &n));
    sim_free(n.sim);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whole),
        cmocka_unit_test(flipped),
        cmocka_unit_test(of_table),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
