/* Loading SSTables: from upload/ and elsewhere, by link and by copy, bad ones, power failures. */
#include "storage/maintenance/import.h"

#include "storage/snapshot/snapshot.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

#define DIR "/n/data/unnamed/table-07000000000000000000000000000000"
enum { LOADED = 12 };

typedef struct names {
    unsigned n;
    char one[64]; /* some of them */
} names;

static void take_name(void *arg, const char *name)
{
    names *x = arg;
    uint64_t generation;
    if (sstable_name_parse(name, &generation)) {
        x->n++;
        snprintf(x->one, sizeof x->one, "%s", name);
    }
}

static names files_in(node *n, const char *dir)
{
    names x = {0};
    env_list(n->e, dir, take_name, &x, NULL);
    return x;
}

static void link_up(void *arg, const char *name)
{
    node *n = arg;
    uint64_t generation;
    char from[200], to[200];
    if (!sstable_name_parse(name, &generation))
        return;
    snprintf(from, sizeof from, DIR "/snapshots/s/%s", name);
    snprintf(to, sizeof to, DIR "/upload/%s", name);
    n->result = n->result < 0 ? n->result : env_link(n->e, from, to, &n->err);
}

/* Three files in a snapshot and in upload/, none in the table. */
static void prepare(node *n)
{
    open_main(n);
    for (int i = 0; n->result == 0 && i < LOADED; i++) {
        n->result = write_row(n, &TABLE, i);
        if (n->result == 0 && i % (LOADED / 2) == 0)
            n->result = storage_flush(n->s, &TABLE, &n->err);
    }
    if (n->result == 0)
        n->result = snapshot_take(n->s, &TABLE, "s", true, &n->err);
    if (n->result == 0)
        n->result = storage_truncate(n->s, &TABLE, &n->err);
    if (n->result == 0)
        n->result = env_mkdirs(n->e, DIR "/upload", &n->err);
    if (n->result == 0)
        env_list(n->e, DIR "/snapshots/s", link_up, n, NULL);
    if (n->result == 0)
        n->result = env_sync_dir(n->e, DIR "/upload", &n->err);
    if (n->result == 0)
        n->result = env_sync_dir(n->e, DIR, &n->err);
}

static int load(node *n, const import_options *o, imported *ret)
{
    arena a;
    arena_init(&a, 1024);
    int r = storage_import(n->s, REQUEST(n->e, &a, &n->err), &TABLE, o, ret);
    arena_done(&a);
    return r;
}

static void load_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    imported told;
    prepare(n);
    check(n->result == 0 && count_all(n, &TABLE) == 0);
    check(load(n, &(import_options){0}, &told) == 0);
    check(told.files == 3 && told.bytes > 0 && count_all(n, &TABLE) == LOADED);
    check(files_in(n, DIR "/upload").n == 0 && files_in(n, DIR).n == 3);
    check(load(n, &(import_options){0}, &told) == 0 && told.files == 0);

    import_options from = {.directory = DIR "/snapshots/s", .quick = true};
    ok(storage_truncate(n->s, &TABLE, &e));
    sim_fault(n->sim, SIM_EIO, SIM_NAMES, "snapshots/s", 1,
              0); /* a link that fails: it is copied */
    check(load(n, &from, &told) == 0 && count_all(n, &TABLE) == LOADED);
    check(files_in(n, DIR "/snapshots/s").n == 3);
    from.directory = "/n/nosuch";
    check(load(n, &from, &told) == ERR_NOT_FOUND);
    close_main(n);
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == LOADED);
    ok(storage_drop(n->s, &TABLE, &e));
    check(load(n, &from, &told) == ERR_INVALID);
    close_main(n);
}

static void loads(void **state)
{
    (void)state;
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, load_main, &n));
    sim_free(n.sim);
}

static void bad_main(void *arg)
{
    node *n = arg;
    imported told;
    char path[200];
    prepare(n);
    names x = files_in(n, DIR "/upload");
    snprintf(path, sizeof path, DIR "/upload/%s", x.one);
    check(sim_corrupt(n->sim, path, 60, 2) == 0);
    check(load(n, &(import_options){0}, &told) == ERR_CORRUPT && strstr(n->err.text, path));
    check(count_all(n, &TABLE) == 0 && files_in(n, DIR "/upload").n == 3 && !files_in(n, DIR).n);
    check(sim_corrupt(n->sim, path, 60, 2) == 0);
    sim_fault(n->sim, SIM_EIO, SIM_APPEND, "MANIFEST", 1, 0);
    check(load(n, &(import_options){0}, &told) == ERR_IO);
    check(count_all(n, &TABLE) == 0 && files_in(n, DIR "/upload").n == 3);
    check(load(n, &(import_options){0}, &told) == 0 && count_all(n, &TABLE) == LOADED);
    close_main(n);
}

static void bad_files(void **state)
{
    (void)state;
    node n;
    node_init(&n, 2);
    check(sim_run_main(n.sim, bad_main, &n));
    sim_free(n.sim);
}

/* ---- power failures ---- */

typedef struct cut {
    node n;
    bool began, loaded;
} cut;

static void cut_main(void *arg)
{
    cut *x = arg;
    imported told;
    prepare(&x->n);
    if (x->n.result < 0)
        return;
    x->began = true;
    x->loaded = load(&x->n, &(import_options){0}, &told) == 0;
    close_main(&x->n);
}

static void check_cut(void *arg)
{
    cut *x = arg;
    node *n = &x->n;
    imported told;
    open_main(n);
    check(n->result == 0);
    if (x->began) {
        int all = count_all(n, &TABLE);
        check(all == LOADED || (all == 0 && !x->loaded && files_in(n, DIR).n == 0));
        check(load(n, &(import_options){0}, &told) == 0); /* goes on where it was cut off */
        check(count_all(n, &TABLE) == LOADED && files_in(n, DIR "/upload").n == 0);
    }
    close_main(n);
}

static void cut_everywhere(void **state)
{
    (void)state;
    unsigned inside = 0;
    for (uint64_t at = 1;; at++) {
        cut x = {0};
        node_init(&x.n, at);
        sim_fault(x.n.sim, SIM_CRASH, SIM_WRITES, NULL, at, 0);
        bool through = sim_run_main(x.n.sim, cut_main, &x);
        inside += !through && x.began;
        sim_heal(x.n.sim);
        x.n.s = NULL;
        check(sim_run_main(x.n.sim, check_cut, &x));
        sim_free(x.n.sim);
        if (through)
            break;
    }
    check(inside > 10);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(loads),
        cmocka_unit_test(bad_files),
        cmocka_unit_test(cut_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
