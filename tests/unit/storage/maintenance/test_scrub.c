/* Scrubbing: what can be read is kept, what cannot is counted, whatever bytes are damaged. */
#include "storage/maintenance/maintenance.h"
#include "storage/sstable/sstable.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

static const char PATH[] = "/n/data/unnamed/table-07000000000000000000000000000000/1-Data.ldb";
enum { MANY = 250 };

static void make_table(node *n)
{
    open_main(n);
    check(n->result == 0);
    for (int i = 0; i < MANY; i++)
        check(write_row(n, &TABLE, i) == 0);
    check(storage_flush(n->s, NULL, &n->err) == 0);
}

static int rows_that_can_be_read(node *n)
{
    int found = 0;
    for (int i = 0; i < MANY; i++)
        found += count_row(n, &TABLE, i);
    return found;
}

static uint64_t size_of_file(node *n)
{
    err_info e = {0};
    file *f;
    uint64_t size;
    ok(env_open(n->e, PATH, FILE_READ, &f, &e));
    ok(file_size(f, &size, &e));
    file_close(f);
    return size;
}

/* Where the data ends and what is said about it begins. */
static uint64_t data_end(node *n)
{
    err_info e = {0};
    sstable *t;
    ok(sstable_open(n->e, &(sstable_source){PATH, 1}, &t, &e));
    uint64_t size = sstable_size(t);
    sstable_unref(t);
    return size * 3 / 4;
}

static void whole_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    storage_scrubbed told;
    make_table(n);
    ok(storage_scrub(n->s, &TABLE, true, &told, &e));
    check(told.files == 1 && told.kept == MANY && !told.holes && !told.lost_rows);
    check(!env_exists(n->e, PATH) && rows_that_can_be_read(n) == MANY);
    close_main(n);
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == MANY);
    ok(storage_scrub(n->s, &OTHER, true, &told, &e));
    check(told.files == 0);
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

typedef struct damage {
    node n;
    uint64_t at; /* of `of` places */
    uint64_t of;
} damage;

static void damaged_main(void *arg)
{
    damage *d = arg;
    node *n = &d->n;
    err_info e = {0};
    storage_scrubbed told;
    make_table(n);
    uint64_t size = size_of_file(n), at = data_end(n) * d->at / d->of;
    check(at < size);
    ok(sim_corrupt(n->sim, PATH, at, 5));
    close_main(n); /* the cache forgets what it read */
    open_main(n);
    check(n->result == 0);
    check(storage_scrub(n->s, &TABLE, true, &told, &e) == ERR_CORRUPT);
    check(env_exists(n->e, PATH));
    ok(storage_scrub(n->s, &TABLE, false, &told, &e));
    check(told.files == 1 && told.holes == 1 && told.lost_rows > 0 && told.lost_rows < MANY);
    check(told.kept + told.lost_rows == MANY && told.malformed == 0);
    check(count_all(n, &TABLE) == (int)told.kept && rows_that_can_be_read(n) == (int)told.kept);
    check(!env_exists(n->e, PATH));
    close_main(n);
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) == (int)told.kept);
    close_main(n);
}

static void damaged(void **state)
{
    (void)state;
    enum { PLACES = 8 };
    for (uint64_t i = 0; i < PLACES; i++) {
        damage d = {.at = i, .of = PLACES};
        node_init(&d.n, i + 1);
        d.n.o.memtable_bytes = 4 << 20;
        check(sim_run_main(d.n.sim, damaged_main, &d));
        sim_free(d.n.sim);
    }
}

/* ---- power failures ---- */

static void cut_main(void *arg)
{
    node *n = arg;
    storage_scrubbed told;
    open_main(n);
    for (int i = 0; n->result == 0 && i < 20; i++)
        n->result = write_row(n, &TABLE, i);
    if (n->result == 0)
        n->result = storage_flush(n->s, NULL, &n->err);
    n->acked = n->result == 0 ? 20 : 0;
    if (n->result == 0)
        n->result = storage_scrub(n->s, &TABLE, true, &told, &n->err);
    if (n->result == 0)
        close_main(n);
}

static void check_cut(void *arg)
{
    node *n = arg;
    open_main(n);
    check(n->result == 0 && count_all(n, &TABLE) >= n->acked);
    close_main(n);
}

static void cut(void **state)
{
    (void)state;
    for (uint64_t at = 1;; at++) {
        node n;
        node_init(&n, at);
        sim_fault(n.sim, SIM_CRASH, SIM_WRITES, NULL, at, 0);
        bool through = sim_run_main(n.sim, cut_main, &n);
        sim_heal(n.sim);
        n.s = NULL;
        check(sim_run_main(n.sim, check_cut, &n));
        sim_free(n.sim);
        if (through)
            break;
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whole),
        cmocka_unit_test(damaged),
        cmocka_unit_test(cut),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
