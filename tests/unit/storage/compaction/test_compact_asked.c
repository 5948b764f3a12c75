/* Compactions that a person asks for: of files, of a part of the ring; stopped by id; and two that
 * may not count on the same space. */
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

#define DIR "/n/data/unnamed/table-07000000000000000000000000000000"
enum { KEYS = 5 };

static unsigned files(node *n, const uuid *table)
{
    storage_table_stats st;
    storage_stats(n->s, table, &st);
    return (unsigned)st.sstables;
}

static void never_compact(node *n, const uuid *table)
{
    storage_table_options o = storage_table_defaults();
    o.compaction.enabled = false;
    storage_set_table(n->s, table, &o);
}

/* A file for each key. */
static void prepare(node *n, const uuid *table)
{
    err_info e = {0};
    never_compact(n, table);
    for (int key = 0; key < KEYS; key++) {
        for (int i = key; i < 250; i += KEYS)
            check(write_row(n, table, i) == 0);
        ok(storage_flush(n->s, table, &e));
    }
    check(files(n, table) == KEYS);
}

static void files_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    open_main(n);
    prepare(n, &TABLE);
    const char *some[] = {DIR "/1-Data.ldb", DIR "/3-Data.ldb", DIR "/99-Data.ldb"};
    check(storage_compact_files(n->s, some, 3, &e) == ERR_NOT_FOUND);
    check(strstr(e.text, "/99-Data.ldb") && files(n, &TABLE) == KEYS);
    ok(storage_compact_files(n->s, some, 2, &e));
    check(files(n, &TABLE) == KEYS - 1 && count_all(n, &TABLE) == 250);
    check(!env_exists(n->e, some[0]) && !env_exists(n->e, some[1]));
    check(env_exists(n->e, DIR "/2-Data.ldb"));
    close_main(n);
}

static bytes bound(arena *a, int key, bool after)
{
    uint8_t k = (uint8_t)key, room[TOKEN_FIXED_MAX];
    buf b = {0};
    bytes token = token_of(PARTITIONER_MURMUR3, bytes_of(&k, 1), room);
    key_encode_token_bound(PARTITIONER_MURMUR3, token, after, &b);
    bytes copy = arena_copy(a, buf_view(&b));
    buf_done(&b);
    return copy;
}

static void range_main(void *arg)
{
    node *n = arg;
    err_info e = {0};
    arena a;
    arena_init(&a, 1024);
    open_main(n);
    prepare(n, &TABLE);
    key_range one = {bound(&a, 2, false), bound(&a, 2, true)};
    ok(storage_compact_range(n->s, &TABLE, &one, &e));
    check(files(n, &TABLE) == KEYS && !env_exists(n->e, DIR "/3-Data.ldb"));
    bytes from = bound(&a, 0, false), to = bound(&a, 1, true);
    if (bytes_cmp(from, to) > 0) /* the order of tokens */
        from = bound(&a, 1, false), to = bound(&a, 0, true);
    unsigned inside = 0;
    for (int key = 0; key < KEYS; key++)
        inside +=
            bytes_cmp(bound(&a, key, false), from) >= 0 && bytes_cmp(bound(&a, key, true), to) <= 0;
    ok(storage_compact_range(n->s, &TABLE, &(key_range){from, to}, &e));
    check(inside >= 2 && files(n, &TABLE) == KEYS - inside + 1);
    check(count_all(n, &TABLE) == 250);
    close_main(n);
    arena_done(&a);
}

typedef struct work {
    node *node;
    int result;
    bool ended;
    co_event changed;
} work;

static void compact(void *arg)
{
    work *w = arg;
    err_info e = {0};
    w->result = storage_compact(w->node->s, &TABLE, &e);
    w->ended = true;
    co_signal(w->node->e, &w->changed);
}

static void start(node *n, work *w, arena *a, uuid *ret_id)
{
    const compaction_status *running;
    *w = (work){.node = n};
    co_event_init(&w->changed);
    env_spawn(n->e, compact, w);
    while (!storage_list_compactions(n->s, a, &running))
        env_yield(n->e);
    *ret_id = running[0].id;
}

static int result_of(work *w)
{
    while (!w->ended)
        co_wait(w->node->e, &w->changed, NO_DEADLINE);
    return w->result;
}

static void stopped_main(void *arg)
{
    node *n = arg;
    work w;
    arena a;
    uuid id, other = {{1}};
    arena_init(&a, 1024);
    open_main(n);
    prepare(n, &TABLE);
    start(n, &w, &a, &id);
    check(!storage_stop_compaction(n->s, &other));
    check(storage_stop_compaction(n->s, &id));
    check(result_of(&w) == ERR_CANCELLED && files(n, &TABLE) == KEYS);
    check(!storage_stop_compaction(n->s, &id));
    close_main(n);
    arena_done(&a);
}

static void space_main(void *arg)
{
    node *n = arg;
    work w;
    arena a;
    uuid id;
    err_info e = {0};
    storage_table_stats st;
    arena_init(&a, 1024);
    open_main(n);
    prepare(n, &TABLE);
    prepare(n, &OTHER);
    storage_stats(n->s, &TABLE, &st);
    sim_disk_space(n->sim, st.live_bytes * 3 / 2); /* for one of them */
    start(n, &w, &a, &id);
    check(storage_compact(n->s, &OTHER, &e) == ERR_NO_SPACE);
    check(strstr(e.text, "beside what runs already") && files(n, &OTHER) == KEYS);
    check(result_of(&w) == 0 && files(n, &TABLE) == 1);
    sim_disk_space(n->sim, UINT64_MAX);
    ok(storage_compact(n->s, &OTHER, &e));
    check(files(n, &OTHER) == 1);
    close_main(n);
    arena_done(&a);
}

static void run(void (*test)(void *arg))
{
    node n;
    node_init(&n, 1);
    check(sim_run_main(n.sim, test, &n));
    sim_free(n.sim);
}

static void of_files(void **state)
{
    (void)state;
    run(files_main);
}

static void of_a_range(void **state)
{
    (void)state;
    run(range_main);
}

static void stopped_by_id(void **state)
{
    (void)state;
    run(stopped_main);
}

static void space_is_counted_once(void **state)
{
    (void)state;
    run(space_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(of_files),
        cmocka_unit_test(of_a_range),
        cmocka_unit_test(stopped_by_id),
        cmocka_unit_test(space_is_counted_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
