/* SSTables that cannot be opened at the start: who may start without them, and what must not come
 * back or go meanwhile. */
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

#define DIR "/n/data/unnamed/table-07000000000000000000000000000000"
#define FIRST DIR "/1-Data.ldb"
enum { ROWS = 20, DELETED = ROWS / 5 };

static void reopen(node *n, failure_policy policy)
{
    if (n->s)
        close_main(n);
    n->o.disk_failure = policy;
    n->s = NULL;
    open_main(n);
    if (n->result < 0)
        return;
    storage_table_options o = storage_table_defaults();
    o.gc_grace_s = 0;
    o.compaction.enabled = false;
    storage_set_table(n->s, &TABLE, &o);
}

/* Of row i and its like: key i % 5. */
static void delete_partition(node *n, int i)
{
    err_info e = {0};
    uint8_t key = (uint8_t)(i % 5);
    mutation m = {.table = TABLE, .key = bytes_of(&key, 1), .deletion = {2, 1}};
    const mutation *p = &m;
    ok(storage_apply(n->s, REQUEST(n->e, NULL, &e), &p, 1, WRITE_LOGGED));
}

/* File 1 has ROWS rows, file 2 deletes those of one partition. */
static void prepare(node *n)
{
    err_info e = {0};
    reopen(n, POLICY_STOP);
    for (int i = 0; i < ROWS; i++)
        check(write_row(n, &TABLE, i) == 0);
    ok(storage_flush(n->s, &TABLE, &e));
    delete_partition(n, 0);
    ok(storage_flush(n->s, &TABLE, &e));
    check(write_row(n, &OTHER, 1) == 0);
    check(count_all(n, &TABLE) == ROWS - DELETED);
}

static int read_error(node *n)
{
    read_command c = {
        .table = TABLE, .limit = UINT32_MAX, .partition_limit = UINT32_MAX, .now_s = 1};
    arena a;
    read_result *r;
    arena_init(&a, 1024);
    int result = storage_read(n->s, REQUEST(n->e, &a, &n->err), &c, &r);
    arena_done(&a);
    return result;
}

static unsigned unreadable(node *n)
{
    storage_table_stats st;
    storage_stats(n->s, &TABLE, &st);
    return (unsigned)st.unreadable_sstables;
}

static unsigned faults(node *n)
{
    err_info e = {0};
    storage_verified v;
    arena a;
    arena_init(&a, 1024);
    ok(storage_verify_with(n->s, REQUEST(n->e, &a, &e), &TABLE, &(verify_options){0}, &v));
    arena_done(&a);
    return v.n_faults;
}

/* A tombstone must outlive the time in which what it deletes is out of reach. */
static void missing_main(void *arg)
{
    err_info e = {0};
    node *n = arg;
    prepare(n);
    ok(env_rename(n->e, FIRST, DIR "/elsewhere", &e));
    reopen(n, POLICY_STOP);
    check(n->result < 0 && strstr(n->err.text, FIRST " is missing") &&
          strstr(n->err.text, "sstablescrub"));
    reopen(n, POLICY_DIE);
    check(n->result < 0);
    reopen(n, POLICY_IGNORE);
    check(n->result == 0 && unreadable(n) == 1 && count_all(n, &OTHER) == 1);
    check(read_error(n) == ERR_CORRUPT && strstr(n->err.text, FIRST));
    check(write_row(n, &TABLE, ROWS + 1) == 0);
    ok(storage_compact(n->s, &TABLE, &e));
    check(faults(n) == 1 && read_error(n) == ERR_CORRUPT);
    ok(env_rename(n->e, DIR "/elsewhere", FIRST, &e));
    check(faults(n) == 0 && unreadable(n) == 0);
    check(count_all(n, &TABLE) == ROWS - DELETED + 1);
    ok(storage_compact(n->s, &TABLE, &e));
    reopen(n, POLICY_STOP);
    check(n->result == 0 && count_all(n, &TABLE) == ROWS - DELETED + 1);
    close_main(n);
}

static void put_aside_main(void *arg)
{
    err_info e = {0};
    node *n = arg;
    storage_scrubbed x;
    prepare(n);
    close_main(n);
    damage_file(n, FIRST, 99);
    reopen(n, POLICY_BEST_EFFORT);
    check(n->result == 0 && read_error(n) == ERR_CORRUPT);
    check(storage_scrub(n->s, &TABLE, true, &x, &n->err) == ERR_CORRUPT);
    ok(storage_scrub(n->s, &TABLE, false, &x, &e));
    check(x.put_aside == 1 && unreadable(n) == 0 && read_error(n) == 0);
    check(env_exists(n->e, DIR "/damaged/1-Data.ldb") && !env_exists(n->e, FIRST));
    check(write_row(n, &TABLE, 1) == 0);
    reopen(n, POLICY_STOP);
    check(n->result == 0 && count_all(n, &TABLE) == 1);
    close_main(n);
}

static void truncate_main(void *arg)
{
    err_info e = {0};
    node *n = arg;
    prepare(n);
    close_main(n);
    damage_file(n, FIRST, 99);
    reopen(n, POLICY_IGNORE);
    ok(storage_truncate(n->s, &TABLE, &e));
    check(read_error(n) == 0 && !env_exists(n->e, FIRST));
    check(write_row(n, &TABLE, 1) == 0);
    reopen(n, POLICY_STOP);
    check(n->result == 0 && count_all(n, &TABLE) == 1);
    close_main(n);
}

/* best_effort does without what the disk cannot read, at the start as at any time. */
static void unreadable_main(void *arg)
{
    node *n = arg;
    prepare(n);
    close_main(n);
    sim_fault(n->sim, SIM_EIO, SIM_READ, FIRST, 1, -1);
    reopen(n, POLICY_IGNORE);
    check(n->result == 0 && read_error(n) == ERR_IO);
    reopen(n, POLICY_BEST_EFFORT);
    check(n->result == 0 && read_error(n) == 0 && count_all(n, &TABLE) == 0);
    sim_heal(n->sim);
    check(faults(n) == 0 && count_all(n, &TABLE) == ROWS - DELETED);
    close_main(n);
}

static void run(void (*test)(void *arg))
{
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, test, &n));
    sim_free(n.sim);
}

static void missing(void **state)
{
    (void)state;
    run(missing_main);
}

static void put_aside(void **state)
{
    (void)state;
    run(put_aside_main);
}

static void truncated(void **state)
{
    (void)state;
    run(truncate_main);
}

static void unreadable_file(void **state)
{
    (void)state;
    run(unreadable_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing),
        cmocka_unit_test(put_aside),
        cmocka_unit_test(truncated),
        cmocka_unit_test(unreadable_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
