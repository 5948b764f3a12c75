/* Looking into a data directory whose node runs, without touching it. */
#include "storage/offline/peek.h"
#include "storage/storage.h"

#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

static int rows_of(env *e, storage *s, const uuid *table)
{
    node n = {.e = e, .s = s};
    return count_all(&n, table);
}

static void peek_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    storage *p;
    peek_options o = {"/n/data", NULL, (const uuid[]){TABLE}, 1};
    check(peek_open(n->e, &o, &p, &e) == ERR_NOT_FOUND);
    open_main(n);
    for (int i = 0; i < 9; i++)
        check(write_row(n, &TABLE, i) == 0 && write_row(n, &OTHER, i) == 0);
    ok(storage_flush(n->s, &TABLE, &e));
    for (int i = 9; i < 15; i++)
        check(write_row(n, &TABLE, i) == 0);
    sim_fault(n->sim, SIM_EIO, SIM_WRITES, NULL, 1, -1); /* from now on nothing can be written */
    ok(peek_open(n->e, &o, &p, &e));
    check(rows_of(n->e, p, &TABLE) == 9 && rows_of(n->e, p, &OTHER) == 0);
    check(peek_partitioner(p) == PARTITIONER_MURMUR3);
    check(peek_level(p, "/n/data/unnamed/table-07000000000000000000000000000000/1-Data.ldb") == 0);
    check(peek_level(p, "/n/data/nosuch") == -1);
    check(peek_close(p) == NULL);
    o.commitlog_dir = "/n/log";
    ok(peek_open(n->e, &o, &p, &e));
    check(rows_of(n->e, p, &TABLE) == 15 && rows_of(n->e, p, &OTHER) == 0);
    peek_close(p);
    sim_heal(n->sim);
    check(write_row(n, &TABLE, 20) == 0 && count_all(n, &TABLE) == 16); /* the node did not mind */
    close_main(n);
}

static void peeking(void **state)
{
    (void)state;
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, peek_main, &n));
    sim_free(n.sim);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(peeking)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
