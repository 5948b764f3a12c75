/* A table's entries, exported page by page, make the same table elsewhere. */
#include "storage/maintenance/export.h"
#include "storage/maintenance/intake.h"
#include "storage/maintenance/maintenance.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

enum { ROWS = 250, SMALL_PAGE = 300 };

static unsigned files(node *n, const uuid *table)
{
    storage_table_stats st;
    storage_stats(n->s, table, &st);
    return (unsigned)st.sstables;
}

static void begin(node *n)
{
    err_info e = {0};
    open_main(n);
    for (int i = 0; i < ROWS; i++) {
        check(write_row(n, &TABLE, i) == 0);
        if (i == ROWS / 2)
            ok(storage_flush(n->s, &TABLE, &e));
    }
}

/* Pages from `at` on, until there is no more or so many came; returns where to go on. */
static bytes carry(node *n, intake *in, bytes at, unsigned pages, arena *a)
{
    err_info e = {0};
    uint64_t left = UINT64_MAX;
    for (; pages > 0 && at.p; pages--) {
        key_range all = {at, BYTES_NULL};
        exported out;
        export_order o = {TABLE, &all, 1, SMALL_PAGE};
        ok(storage_export(n->s, REQUEST(n->e, a, &e), &o, &out));
        ok(intake_put(in, buf_view(&out.page), &e));
        check(out.left_bytes <= left && (out.left_bytes > 0) == (out.next.p != NULL));
        left = out.left_bytes;
        at = out.next;
        buf_done(&out.page);
    }
    return at;
}

static void copy_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    arena a;
    arena_init(&a, 4096);
    begin(n);
    intake *in = intake_new(n->s, &OTHER, 1);
    bytes at = carry(n, in, BYTES_EMPTY, 5, &a);
    check(at.p && count_all(n, &OTHER) == 0);
    ok(intake_publish(in, &e));
    int some = count_all(n, &OTHER);
    check(some > 0 && some < ROWS && files(n, &OTHER) == 1);
    check(!carry(n, in, at, UINT32_MAX, &a).p);
    ok(intake_publish(in, &e));
    intake_free(in);
    check(count_all(n, &OTHER) == ROWS);
    for (int i = 0; i < ROWS; i++)
        check(count_row(n, &OTHER, i) == 1);
    arena_done(&a);
    close_main(n);
}

/* What is not published leaves nothing; what makes no sense is refused. */
static void refuse_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    arena a;
    key_range all = {BYTES_EMPTY, BYTES_NULL};
    exported out;
    arena_init(&a, 4096);
    begin(n);
    intake *in = intake_new(n->s, &OTHER, 1);
    carry(n, in, BYTES_EMPTY, 2, &a);
    in = intake_free(in);
    check(files(n, &OTHER) == 0 && count_all(n, &OTHER) == 0);
    in = intake_new(n->s, &OTHER, 1);
    export_order o = {TABLE, &all, 1, SMALL_PAGE};
    ok(storage_export(n->s, REQUEST(n->e, &a, &e), &o, &out));
    ok(intake_put(in, buf_view(&out.page), &e));
    check(intake_put(in, buf_view(&out.page), &e) == ERR_PROTOCOL); /* not behind what came */
    ok(intake_put(in, buf_view(&out.page), &e));
    out.page.n--;
    check(intake_put(in, buf_view(&out.page), &e) == ERR_PROTOCOL);
    ok(intake_publish(in, &e));
    check(files(n, &OTHER) == 0);
    buf_done(&out.page);
    intake_free(in);
    arena_done(&a);
    close_main(n);
}

static void run(void (*fn)(void *arg))
{
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, fn, &n));
    sim_free(n.sim);
}

static void pages_make_the_same_table(void **state)
{
    (void)state;
    run(copy_main);
}

static void what_is_not_whole_leaves_nothing(void **state)
{
    (void)state;
    run(refuse_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_make_the_same_table),
        cmocka_unit_test(what_is_not_whole_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
