/* A start with another data directory keeps the commit log, whichever disk operation fails. */
#include "storage/log/ownership.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { ROWS = 20, STRANGERS_ROW = 100 };
#define RIGHT_DISK "/n/data"
#define MOUNT_POINT "/n/empty"

static void fill_right_disk(void *arg)
{
    node *n = arg;
    open_main(n);
    check(n->result == 0);
    for (int i = 0; i < ROWS; i++)
        check(write_row(n, &TABLE, i) == 0);
    close_main(n);
}

static void note_id(void *arg, const char *name)
{
    if (strstr(name, DATA_ID_PREFIX) == name)
        *(char **)arg = xstrdup(name + strlen(DATA_ID_PREFIX));
}

/* Like a release before 0.8.0. */
static void remove_ids(void *arg)
{
    node *n = arg;
    autofree char *id = NULL;
    check(env_list(n->e, RIGHT_DISK, note_id, &id, NULL) == 0 && id);
    autofree char *own = xprintf(RIGHT_DISK "/" DATA_ID_PREFIX "%s", id);
    autofree char *owner = xprintf("%s/" LOG_OWNER_PREFIX "%s", n->o.commitlog_dir, id);
    check(env_unlink(n->e, own, NULL) == 0);
    check(env_unlink(n->e, owner, NULL) == 0);
    check(env_sync_dir(n->e, RIGHT_DISK, NULL) == 0);
    check(env_sync_dir(n->e, n->o.commitlog_dir, NULL) == 0);
}

/* As if another data directory had been copied over this one. */
static void add_second_id(void *arg)
{
    node *n = arg;
    check(env_write_file(n->e, RIGHT_DISK "/" DATA_ID_PREFIX "other", BYTES_EMPTY, NULL) == 0);
}

/* The start is never confirmed, so the log goes back. */
static void start_with_mount_point(void *arg)
{
    node *n = arg;
    n->o.data_dir = MOUNT_POINT;
    open_main(n);
    if (n->result < 0)
        return;
    check(count_all(n, &TABLE) == 0);
    write_row(n, &OTHER, STRANGERS_ROW);
    close_main(n);
}

static void check_right_disk(void *arg)
{
    node *n = arg;
    n->o.data_dir = RIGHT_DISK;
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == ROWS && count_all(n, &OTHER) == 0);
    close_main(n);
}

/* Returns the number of disk operations of the start that has the fault. */
static uint64_t run_with_fault(bool has_ids, sim_fault_kind kind, uint64_t nth)
{
    node n;
    node_init(&n, nth);
    n.o.data_dir = RIGHT_DISK;
    assert_true(sim_run_main(n.sim, fill_right_disk, &n));
    assert_true(has_ids || sim_run_main(n.sim, remove_ids, &n));
    const uint64_t before = sim_disk_ops(n.sim);
    sim_fault(n.sim, kind, SIM_WRITES, NULL, nth, 0);
    sim_run_main(n.sim, start_with_mount_point, &n);
    const uint64_t ops = sim_disk_ops(n.sim) - before;
    sim_heal(n.sim);
    assert_true(nth % 2 || sim_run_main(n.sim, start_with_mount_point, &n));
    assert_true(sim_run_main(n.sim, check_right_disk, &n));
    sim_free(n.sim);
    return ops;
}

static void test_every_fault(void **state)
{
    (void)state;
    for (int has_ids = 0; has_ids < 2; has_ids++)
        for (uint64_t nth = run_with_fault(has_ids, SIM_EIO, UINT32_MAX); nth > 0; nth--) {
            run_with_fault(has_ids, SIM_CRASH, nth);
            run_with_fault(has_ids, SIM_EIO, nth);
        }
}

static void test_a_directory_with_two_ids_replays_its_log(void **state)
{
    (void)state;
    node n;
    node_init(&n, 1);
    n.o.data_dir = RIGHT_DISK;
    assert_true(sim_run_main(n.sim, fill_right_disk, &n));
    assert_true(sim_run_main(n.sim, add_second_id, &n));
    assert_true(sim_run_main(n.sim, check_right_disk, &n));
    sim_free(n.sim);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_fault),
        cmocka_unit_test(test_a_directory_with_two_ids_replays_its_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
