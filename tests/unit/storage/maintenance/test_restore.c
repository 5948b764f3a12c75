/* Table directories that a backup tool put back, with every write of that start failing in turn. */
#include "storage/restore/restore.h"

#include "storage/snapshot/snapshot.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { SAVED = 8, LATER = 4 };
static const char *const DIRECTORIES[] = {"/n/data/unnamed/table-07000000000000000000000000000000",
                                          "/n/data/unnamed/table-08000000000000000000000000000000"};

typedef struct scene {
    node n;
    bool with_list; /* the tool keeps manifest.json */
    bool ended;     /* storage_end_restore was called */
    const char *from, *to;
} scene;

static void copy_name(void *arg, const char *name)
{
    scene *x = arg;
    err_info e = {0};
    autofree char *from = xprintf("%s/%s", x->from, name), *to = xprintf("%s/%s", x->to, name);
    if (x->with_list || strcmp(name, SNAPSHOT_MANIFEST) != 0)
        ok(env_link(x->n.e, from, to, &e));
}

static void put_back(scene *x, const char *directory)
{
    err_info e = {0};
    ok(env_rename(x->n.e, directory, "/n/old", &e));
    ok(env_mkdirs(x->n.e, directory, &e));
    x->from = "/n/old/snapshots/s";
    x->to = directory;
    ok(env_list(x->n.e, x->from, copy_name, x, &e));
    ok(env_remove_tree(x->n.e, "/n/old", &e));
    ok(env_sync_dir(x->n.e, directory, &e));
    ok(env_sync_dir(x->n.e, "/n/data/unnamed", &e));
}

/* TABLE has two files in the snapshot, OTHER has none; both get more. */
static void prepare(void *arg)
{
    scene *x = arg;
    node *n = &x->n;
    err_info e = {0};
    open_main(n);
    for (int i = 0; i < SAVED + LATER; i++) {
        check(write_row(n, &TABLE, i) == 0 && (i < SAVED || write_row(n, &OTHER, i) == 0));
        if (i % 4 == 3)
            ok(storage_flush(n->s, NULL, &e));
        if (i == SAVED - 1) {
            ok(snapshot_take(n->s, &TABLE, "s", true, &e));
            ok(snapshot_take(n->s, &OTHER, "s", true, &e));
        }
    }
    close_main(n);
    ok(env_remove_tree(n->e, "/n/log", &e));
    for (size_t i = 0; i < ARRAY_LEN(DIRECTORIES); i++)
        put_back(x, DIRECTORIES[i]);
    ok(env_sync_dir(n->e, "/n", &e));
}

static void start(void *arg)
{
    scene *x = arg;
    open_main(&x->n);
    if (x->n.result < 0)
        return;
    x->ended = true;
    x->n.result = storage_end_restore(x->n.s, &x->n.err);
    close_main(&x->n);
}

static void check_restored(void *arg)
{
    scene *x = arg;
    node *n = &x->n;
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == SAVED && count_all(n, &OTHER) == 0);
    check(x->ended || (storage_restored(n->s, &TABLE) && storage_restored(n->s, &OTHER)));
    check(write_row(n, &TABLE, 100) == 0 && storage_end_restore(n->s, &n->err) == 0);
    close_main(n);
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == SAVED + 1 && !storage_was_restored(n->s));
    close_main(n);
}

static void fail_everywhere(sim_fault_kind kind, bool with_list)
{
    enum { SPARED_MAX = 10 }; /* some errors are harmless; so many in a row mean the end */
    unsigned failures = 0;
    for (uint64_t at = 1, spared = 0; spared < SPARED_MAX; at++) {
        scene x = {.with_list = with_list};
        node_init(&x.n, at);
        check(sim_run_main(x.n.sim, prepare, &x));
        sim_fault(x.n.sim, kind, SIM_WRITES, NULL, at, 0);
        bool failed = !sim_run_main(x.n.sim, start, &x) || x.n.result < 0;
        failures += failed;
        spared = failed ? 0 : spared + 1;
        sim_heal(x.n.sim);
        x.n.s = NULL;
        check(sim_run_main(x.n.sim, check_restored, &x));
        sim_free(x.n.sim);
    }
    check(failures > 20);
}

static void power_failures(void **state)
{
    (void)state;
    fail_everywhere(SIM_CRASH, true);
    fail_everywhere(SIM_CRASH, false);
}

static void disk_errors(void **state)
{
    (void)state;
    fail_everywhere(SIM_EIO, true);
    fail_everywhere(SIM_EIO, false);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(power_failures),
        cmocka_unit_test(disk_errors),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
