/* What the key cache and the row cache take from reads, when they are asked, and how they come back
 * after a restart. That answers are right with them is the matter of tests/sim/storage. */
#include "storage/cache/head.h"
#include "storage/files/files.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/caches.h"
#include "storage/storage.h"
#include "storage/table/table.h"
#include "tests/unit/storage/files_read.h"
#include "tests/unit/storage/small_node.h"
#include "tests/unit/test_main.h"

static void set_caching(node *n, const uuid *table, bool keys, uint32_t rows)
{
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.caching = (caching_params){.keys = keys, .rows_per_partition = rows};
    storage_set_table(n->s, table, &t);
}

static void open_cached(node *n)
{
    open_main(n);
    check(n->result == 0);
    set_caching(n, &TABLE, true, UINT32_MAX);
    set_caching(n, &OTHER, true, UINT32_MAX);
}

static void begin(node *n)
{
    node_init(n, 1);
    n->o.caches[CACHE_KEYS] = (cache_options){1 << 20, 3600, 0};
    n->o.caches[CACHE_ROWS] = (cache_options){4 << 20, 3600, 0};
    n->o.saved_caches_dir = "/n/caches";
    n->o.key_cache_min_files = 3;
}

static cache_figures figures(node *n, cache_kind kind)
{
    cache_figures f;
    storage_cache_figures(n->s, kind, &f);
    return f;
}

static void flush(node *n, const uuid *table)
{
    check(storage_flush(n->s, table, &n->err) == 0);
}

/* Rows 0 to n - 1: five partitions. */
static void fill(node *n, const uuid *table, int rows)
{
    for (int i = 0; i < rows; i++)
        check(write_row(n, table, i) == 0);
    flush(n, table);
}

/* Reads a row that is there, or not, and tells whether the row cache had it. */
static bool hits(node *n, int i, int there)
{
    uint64_t before = figures(n, CACHE_ROWS).hits;
    check(count_row(n, &TABLE, i) == there);
    return figures(n, CACHE_ROWS).hits > before;
}

static void rows_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    fill(n, &TABLE, 10);
    check(!hits(n, 0, 1) && hits(n, 0, 1) && hits(n, 5, 1) && hits(n, 10, 0));
    check(!hits(n, 1, 1) && figures(n, CACHE_ROWS).entries == 2);
    check(write_row(n, &TABLE, 10) == 0 && hits(n, 10, 1)); /* in a memtable */
    flush(n, &TABLE);
    check(!hits(n, 10, 1) && hits(n, 10, 1)); /* its partition is in another file, too */
    check(hits(n, 1, 1));                     /* this one is not */
    check(storage_compact(n->s, &TABLE, &n->err) == 0);
    check(!hits(n, 1, 1) && hits(n, 1, 1));
    set_caching(n, &TABLE, true, 0);
    uint64_t requests = figures(n, CACHE_ROWS).requests;
    check(!hits(n, 1, 1) && figures(n, CACHE_ROWS).requests == requests);
    set_caching(n, &TABLE, true, UINT32_MAX);
    check(storage_truncate(n->s, &TABLE, &n->err) == 0);
    env_sleep_us(n->e, 100000); /* they are forgotten in the background */
    check(figures(n, CACHE_ROWS).entries == 0 && !hits(n, 1, 0));
    close_main(n);
}

static uint32_t count_first(node *n, uint32_t limit)
{
    read_command c = {
        .table = TABLE, .key = bytes_of((const uint8_t[]){0}, 1), .limit = limit, .now_s = 1};
    c.partition_limit = UINT32_MAX;
    arena a;
    read_result *r;
    err_info e = {0};
    arena_init(&a, 1024);
    ok(storage_read(n->s, REQUEST(n->e, &a, &e), &c, &r));
    uint32_t found = r->live_rows;
    check(r->more == (found == limit && limit < 8));
    arena_done(&a);
    return found;
}

static void first_rows_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    set_caching(n, &TABLE, true, 3);
    fill(n, &TABLE, 40); /* eight in each */
    check(count_first(n, 3) == 3 && count_first(n, 3) == 3 && count_first(n, 1) == 1);
    check(figures(n, CACHE_ROWS).hits == 2);
    check(count_first(n, 4) == 4 && count_first(n, 8) == 8 && count_first(n, 100) == 8);
    check(figures(n, CACHE_ROWS).hits == 2 && figures(n, CACHE_ROWS).requests == 6);
    check(hits(n, 5, 1) && !hits(n, 35, 1)); /* the second row of the partition, and the last */
    close_main(n);
}

static void keys_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    set_caching(n, &TABLE, true, 0);
    fill(n, &TABLE, 10);
    check(count_row(n, &TABLE, 1) == 1 && figures(n, CACHE_KEYS).requests == 0); /* one file */
    fill(n, &TABLE, 10);
    fill(n, &TABLE, 1);
    for (int i = 0; i < 3; i++)
        check(count_row(n, &TABLE, 1) == 1 && count_row(n, &TABLE, 0) == 1);
    check(figures(n, CACHE_KEYS).requests == 6 && figures(n, CACHE_KEYS).hits == 4);
    fill(n, &TABLE, 1);
    check(count_row(n, &TABLE, 1) == 1 && figures(n, CACHE_KEYS).hits == 4);
    storage_clear_cache(n->s, CACHE_KEYS);
    check(figures(n, CACHE_KEYS).entries == 0);
    set_caching(n, &TABLE, false, 0);
    check(count_row(n, &TABLE, 1) == 1 && figures(n, CACHE_KEYS).requests == 7);
    close_main(n);
}

static void restart(node *n)
{
    check(storage_drain(n->s, &n->err) == 0);
    close_main(n);
    open_cached(n);
    storage_start_caches(n->s);
    env_sleep_us(n->e, 1000000);
}

static void saved_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    storage_start_caches(n->s);
    for (int i = 0; i < 3; i++) {
        fill(n, &TABLE, 10);
        fill(n, &OTHER, 10);
    }
    for (int i = 0; i < 5; i++)
        check(count_row(n, &TABLE, i) == 1 && count_row(n, &OTHER, i) == 1);
    set_caching(n, &OTHER, true, 0); /* its keys are looked up in the key cache from now on */
    check(count_row(n, &OTHER, 0) == 1 && count_row(n, &OTHER, 1) == 1);
    check(figures(n, CACHE_ROWS).entries == 10 && figures(n, CACHE_KEYS).entries == 2);
    restart(n);
    check(figures(n, CACHE_ROWS).entries == 10 && figures(n, CACHE_KEYS).entries == 2);
    check(figures(n, CACHE_ROWS).requests == 0);
    for (int i = 0; i < 5; i++)
        check(count_row(n, &TABLE, i) == 1 && count_row(n, &OTHER, i) == 1);
    check(figures(n, CACHE_ROWS).hits == 10);
    storage_set_keys_to_save(n->s, CACHE_ROWS, 4);
    check(storage_drop(n->s, &OTHER, &n->err) == 0);
    env_sleep_us(n->e, 1000000); /* it is forgotten soon */
    restart(n);
    check(figures(n, CACHE_ROWS).entries == 4 && count_row(n, &OTHER, 1) == 0);
    close_main(n);
}

static void damaged_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    storage_start_caches(n->s);
    fill(n, &TABLE, 10);
    check(count_row(n, &TABLE, 1) == 1);
    for (int i = 0; i < 3; i++) { /* magic, a key, the end */
        restart(n);
        check(figures(n, CACHE_ROWS).entries == 1);
        check(storage_drain(n->s, &n->err) == 0);
        close_main(n);
        check(sim_corrupt(n->sim, "/n/caches/RowCache.db", (uint64_t[]){0, 20, 32}[i], 1) == 0);
        open_cached(n);
        storage_start_caches(n->s);
        env_sleep_us(n->e, 1000000);
        check(figures(n, CACHE_ROWS).entries == 0 && count_row(n, &TABLE, 1) == 1);
    }
    close_main(n);
}

static void on_node(void (*fn)(void *arg))
{
    node n;
    begin(&n);
    check(sim_run_main(n.sim, fn, &n));
    sim_free(n.sim);
}

static void delete_partition(node *n, const uuid *table, bytes key)
{
    const mutation m = {.table = *table, .key = key, .deletion = {.timestamp = 2, .local_s = 1}};
    check(storage_apply(n->s, REQUEST(n->e, NULL, &n->err), &(const mutation *){&m}, 1,
                        WRITE_VOLATILE) == 0);
}

/* Reads rows 0 to 9, and returns how many SSTables that has asked. */
static uint64_t files_for_rows(node *n, const uuid *table)
{
    const table_counters *c = table_counters_of(table_find(n->s, table), 0);
    const uint64_t before = c->files_read;
    for (int i = 0; i < 10; i++)
        check(count_row(n, table, i) == 1);
    return c->files_read - before;
}

static void deletions_main(void *arg)
{
    node *n = arg;
    n->o.hot_rows_bytes = 1 << 20;
    n->o.memtable_bytes = 64 << 20;
    open_main(n);
    check(n->result == 0);
    fill(n, &TABLE, 10);
    fill(n, &OTHER, 10);
    check(files_for_rows(n, &OTHER) == 10);
    check(files_for_rows(n, &TABLE) == 10 && files_for_rows(n, &TABLE) == 0);
    for (uint32_t i = 0; i < 20000; i++)
        delete_partition(n, &OTHER, bytes_of(&i, sizeof i));
    check(files_for_rows(n, &TABLE) == 0);
    delete_partition(n, &TABLE, bytes_str("\1"));
    check(count_row(n, &TABLE, 1) == 0 && count_row(n, &TABLE, 6) == 0);
    close_main(n);
}

static void deletions_leave_the_hot_rows_of_other_tables(void **state)
{
    (void)state;
    on_node(deletions_main);
}

static uint64_t files_for_many_rows(node *n, int rows)
{
    const table_counters *c = table_counters_of(table_find(n->s, &TABLE), 0);
    const uint64_t before = c->files_read;
    for (int i = 0; i < rows; i++)
        check(count_row(n, &TABLE, i) == 1);
    return c->files_read - before;
}

static void growth_main(void *arg)
{
    enum { ROWS = 200 };
    node *n = arg;
    n->o.hot_rows_bytes = 2 << 10;
    n->o.hot_rows_may_grow = true;
    n->o.block_cache_bytes = 64 << 20;
    open_main(n);
    check(n->result == 0);
    fill(n, &TABLE, ROWS);
    check(files_for_many_rows(n, ROWS) >= ROWS);
    check(files_for_many_rows(n, ROWS) < ROWS / 2);
    check(files_for_many_rows(n, ROWS) == 0);
    close_main(n);
}

static void hot_rows_grow_into_the_block_cache(void **state)
{
    (void)state;
    on_node(growth_main);
}

static void large_memtable_main(void *arg)
{
    node *n = arg;
    n->o.hot_rows_bytes = 1 << 20;
    n->o.memtable_bytes = n->o.commitlog_total_bytes = 256 << 20;
    open_main(n);
    check(n->result == 0 && write_row(n, &TABLE, 0) == 0 && count_row(n, &TABLE, 0) == 1);
    const storage_table *t = table_find(n->s, &TABLE);
    check(!t->has_hot_rows);
    for (int i = 0; t->version->memtables[0]->bytes < 16 << 20; i++)
        check(write_row(n, &TABLE, i % 100) == 0);
    check(count_row(n, &TABLE, 0) == 1 && t->has_hot_rows && !t->version->n_sstables);
    check(storage_truncate(n->s, &TABLE, &n->err) == 0 && count_row(n, &TABLE, 0) == 0);
    close_main(n);
}

static void rows_of_a_large_memtable_are_hot(void **state)
{
    (void)state;
    on_node(large_memtable_main);
}

static void deleted_files_main(void *arg)
{
    node *n = arg;
    n->o.block_cache_bytes = 64 << 20;
    open_main(n);
    check(n->result == 0);
    uint64_t first_bytes = 0;
    for (int round = 0; round < 10; round++) {
        fill(n, &TABLE, 200);
        check(count_all(n, &TABLE) == 200);
        first_bytes = round ? first_bytes : files_cached_bytes(n->s);
        check(files_cached_bytes(n->s) < 2 * first_bytes);
        check(storage_truncate(n->s, &TABLE, &n->err) == 0);
        env_sleep_us(n->e, 1000000);
    }
    close_main(n);
}

static void blocks_of_deleted_files_leave_the_cache(void **state)
{
    (void)state;
    on_node(deleted_files_main);
}

static void block_figures_main(void *arg)
{
    node *n = arg;
    cache_figures cold, warm;
    n->o.block_cache_bytes = 64 << 20;
    open_main(n);
    check(n->result == 0);
    fill(n, &TABLE, 200);
    check(count_all(n, &TABLE) == 200);
    files_get_block_figures(n->s, &cold);
    check(cold.hits < cold.requests);
    check(count_all(n, &TABLE) == 200);
    files_get_block_figures(n->s, &warm);
    check(warm.hits > cold.hits && warm.requests - warm.hits == cold.requests - cold.hits);
    close_main(n);
}

static void the_block_cache_counts_hits_and_misses(void **state)
{
    (void)state;
    on_node(block_figures_main);
}

static void rows_come_from_memory(void **state)
{
    (void)state;
    on_node(rows_main);
}

static void first_rows_answer_limits(void **state)
{
    (void)state;
    on_node(first_rows_main);
}

static void keys_tell_files(void **state)
{
    (void)state;
    on_node(keys_main);
}

static void all_tables_are_warmed(void **state)
{
    (void)state;
    on_node(saved_main);
}

static void damaged_files_are_left_out(void **state)
{
    (void)state;
    on_node(damaged_main);
}

/* ---- the container ---- */

static void put(lru_cache *c, uint8_t table, uint32_t i, size_t size)
{
    uint8_t key[sizeof(uuid) + 4] = {table};
    const uint32_t edges[] = {0};
    uint8_t *content = xzalloc(size);
    memcpy(key + sizeof(uuid), &i, 4);
    head *h =
        head_new(&(head_parts){bytes_of(key, sizeof key), bytes_of(content, size), edges, NULL, 0});
    lru_cache_put(c, &h->cached);
    head_unref(h);
    free(content);
}

static bool has(lru_cache *c, uint8_t table, uint32_t i)
{
    uint8_t key[sizeof(uuid) + 4] = {table};
    memcpy(key + sizeof(uuid), &i, 4);
    cached *x = lru_cache_get(c, bytes_of(key, sizeof key));
    cached_unref(x);
    return x;
}

static void size_is_kept(void **state)
{
    (void)state;
    cache_figures f;
    lru_cache *c = lru_cache_new(1 << 20);
    for (uint32_t i = 0; i < 10000; i++) {
        put(c, 1, i, 1000);
        assert_true(has(c, 1, 0)); /* used again and again: it stays */
    }
    lru_cache_get_figures(c, &f);
    assert_true(f.bytes <= 1 << 20 && f.bytes > 1 << 19 && f.entries < 1000);
    assert_false(has(c, 1, 1));
    put(c, 1, 10000, 1 << 19); /* too large */
    assert_false(has(c, 1, 10000));
    put(c, 2, 0, 1000);
    lru_cache_clear(c, bytes_of((uuid){{1}}.b, sizeof(uuid)));
    lru_cache_get_figures(c, &f);
    assert_int_equal(f.entries, 1);
    assert_true(has(c, 2, 0));
    lru_cache_set_capacity(c, 0);
    lru_cache_get_figures(c, &f);
    assert_true(f.entries == 0 && f.bytes == 0);
    put(c, 2, 0, 1000);
    assert_false(has(c, 2, 0));
    lru_cache_free(c);
}

static unsigned files_of(node *n, uint8_t partition)
{
    read_command c = {.table = TABLE,
                      .key = bytes_of(&partition, 1),
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX};
    arena a;
    read_result *r;
    arena_init(&a, 1024);
    unsigned files = files_read(n->s, n->e, &c, &a, &r);
    arena_done(&a);
    return files;
}

static void exact_places_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    set_caching(n, &TABLE, true, 0);
    for (int file = 0; file < 5; file++) { /* each lacks one partition */
        for (int i = 0; i < 5; i++)
            check(i == file || write_row(n, &TABLE, i) == 0);
        flush(n, &TABLE);
    }
    for (int round = 0; round < 3; round++) {
        for (uint8_t i = 0; i < 5; i++)
            check(files_of(n, i) == 4 && files_of(n, i) == 4);
        check(figures(n, CACHE_KEYS).entries == 5);
        restart(n); /* the saved keys are looked up in files that nobody has read yet */
        set_caching(n, &TABLE, true, 0);
    }
    close_main(n);
}

static void files_at_rest_are_asked(void **state)
{
    (void)state;
    on_node(exact_places_main);
}

/* The caches compare the numbers of sets of files, and may outlast a table that is freed. */
static void revived_main(void *arg)
{
    node *n = arg;
    open_cached(n);
    fill(n, &TABLE, 10);
    check(count_row(n, &TABLE, 1) == 1);
    uint64_t files = table_find(n->s, &TABLE)->version->files;
    check(storage_drop(n->s, &TABLE, &n->err) == 0 && !table_find(n->s, &TABLE));
    check(storage_revive(n->s, &TABLE, &n->err) == 0);
    set_caching(n, &TABLE, true, UINT32_MAX);
    fill(n, &TABLE, 1);
    check(table_find(n->s, &TABLE)->version->files != files && count_all(n, &TABLE) == 1);
    restart(n);
    check(count_row(n, &TABLE, 0) == 1 && count_row(n, &TABLE, 1) == 0);
    close_main(n);
}

static void revived_table_has_other_files(void **state)
{
    (void)state;
    on_node(revived_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_come_from_memory),
        cmocka_unit_test(blocks_of_deleted_files_leave_the_cache),
        cmocka_unit_test(the_block_cache_counts_hits_and_misses),
        cmocka_unit_test(hot_rows_grow_into_the_block_cache),
        cmocka_unit_test(rows_of_a_large_memtable_are_hot),
        cmocka_unit_test(deletions_leave_the_hot_rows_of_other_tables),
        cmocka_unit_test(first_rows_answer_limits),
        cmocka_unit_test(keys_tell_files),
        cmocka_unit_test(all_tables_are_warmed),
        cmocka_unit_test(damaged_files_are_left_out),
        cmocka_unit_test(revived_table_has_other_files),
        cmocka_unit_test(size_is_kept),
        cmocka_unit_test(files_at_rest_are_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
