/* Which SSTables a read asks, told by the table's own histogram; what it answers is the model's
 * matter (tests/sim/storage). */
#include "runtime/sim/sim.h"
#include "tests/unit/storage/files_read.h"
#include "tests/unit/test_main.h"

static const uuid TABLE = {{5}};

typedef struct world {
    env *e;
    storage *s;
    arena a;
    int64_t clock; /* the next timestamp */
} world;

static void open_world(world *w, env *e_)
{
    err_info e = {0};
    storage_options o = {.data_dir = "/n/data",
                         .commitlog_dir = "/n/log",
                         .cluster_name = "Test Cluster",
                         .partitioner = PARTITIONER_MURMUR3,
                         .sync_period_ms = 100,
                         .segment_bytes = 1 << 20,
                         .commitlog_total_bytes = 1 << 24,
                         .memtable_bytes = 1 << 24,
                         .block_cache_bytes = 1 << 20};
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    *w = (world){.e = e_, .clock = 100};
    arena_init(&w->a, 4096);
    ok(storage_open(e_, &o, &w->s, &e));
    storage_set_table(w->s, &TABLE, &t);
}

static void close_world(world *w)
{
    storage_close(w->s);
    arena_done(&w->a);
}

static bytes clustering_of(world *w, unsigned i)
{
    uint8_t *p = arena_zalloc(&w->a, 4);
    p[0] = CK_COMPONENT;
    p[1] = (uint8_t)i;
    p[2] = CK_END;
    return bytes_of(p, 3);
}

static void apply(world *w, mutation *m)
{
    err_info e = {0};
    const mutation *p = m;
    m->table = TABLE;
    m->key = bytes_str("k");
    ok(storage_apply(w->s, REQUEST(w->e, NULL, &e), &p, 1, WRITE_LOGGED));
}

static void flush(world *w)
{
    err_info e = {0};
    ok(storage_flush(w->s, &TABLE, &e));
}

static cell cell_of(world *w, column_id column, const char *value)
{
    return (cell){.column = column,
                  .local_s = NO_DELETION_TIME,
                  .timestamp = w->clock++,
                  .value = bytes_str(value)};
}

/* Row i with a cell in each of the columns 1 to n; its marker too. */
static void put_row(world *w, unsigned i, unsigned n, bool marker)
{
    cell cells[8];
    row r = {.clustering = clustering_of(w, i),
             .live = LIVENESS_NONE,
             .deletion = DELETION_NONE,
             .n_cells = n,
             .cells = cells};
    for (unsigned k = 0; k < n; k++)
        cells[k] = cell_of(w, k + 1, "v");
    if (marker)
        r.live = (liveness){w->clock++, NO_TTL, NO_DELETION_TIME};
    mutation m = {.deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
    apply(w, &m);
}

static void put_cell(world *w, unsigned i, cell c)
{
    row r = {.clustering = clustering_of(w, i),
             .live = LIVENESS_NONE,
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
    apply(w, &m);
}

static void delete_row(world *w, unsigned i)
{
    row r = {
        .clustering = clustering_of(w, i), .live = LIVENESS_NONE, .deletion = {w->clock++, 100}};
    mutation m = {.deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
    apply(w, &m);
}

static void delete_range(world *w, unsigned from, unsigned to)
{
    uint8_t a[3] = {CK_COMPONENT, (uint8_t)from, CK_BEFORE};
    uint8_t b[3] = {CK_COMPONENT, (uint8_t)to, CK_AFTER};
    range_tombstone t = {bytes_of(a, 3), bytes_of(b, 3), {w->clock++, 100}};
    mutation m = {.deletion = DELETION_NONE, .n_ranges = 1, .ranges = &t};
    apply(w, &m);
}

static void delete_partition(world *w)
{
    mutation m = {.deletion = {w->clock++, 100}};
    apply(w, &m);
}

/* How many SSTables it takes to read rows [from, to]; *ret_live: how many there are. */
static unsigned files_of(world *w, unsigned from, unsigned to, unsigned *ret_live)
{
    bytes start = clustering_of(w, from), end = clustering_of(w, to);
    clustering_slice slice = {start, bytes_of(end.p, end.n + 1)};
    read_command c = {.table = TABLE,
                      .key = bytes_str("k"),
                      .n_slices = 1,
                      .slices = &slice,
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .now_s = 1000};
    read_result *r;
    unsigned files = files_read(w->s, w->e, &c, &w->a, &r);
    *ret_live = r->live_rows;
    return files;
}

static unsigned files_of_row(world *w, unsigned i, unsigned *ret_live)
{
    return files_of(w, i, i, ret_live);
}

/* ---- the tests ---- */

static void newest_row_is_enough_main(void *arg)
{
    world w;
    unsigned live;
    open_world(&w, arg);
    for (int i = 0; i < 4; i++) {
        put_row(&w, 1, 3, true);
        flush(&w);
    }
    check(files_of_row(&w, 1, &live) == 1 && live == 1);
    put_row(&w, 1, 2, false); /* neither all columns nor the marker: one more file */
    flush(&w);
    check(files_of_row(&w, 1, &live) == 2 && live == 1);
    delete_row(&w, 1);
    flush(&w);
    check(files_of_row(&w, 1, &live) == 1 && live == 0);
    put_row(&w, 1, 3, true); /* in memory; the row deletion still counts, what it covers does not */
    check(files_of_row(&w, 1, &live) == 1 && live == 1);
    close_world(&w);
}

static void what_may_add_is_asked_main(void *arg)
{
    world w;
    unsigned live;
    open_world(&w, arg);
    for (int i = 0; i < 3; i++) {
        cell c = cell_of(&w, 1, "element");
        c.path = bytes_str(i == 1 ? "a" : "b");
        put_cell(&w, 1, c);
        flush(&w);
    }
    check(files_of_row(&w, 1, &live) == 3); /* elements of a collection */
    for (int i = 0; i < 3; i++) {
        counter_shard shard = {{(uint8_t)i}, 1, 1};
        cell c = cell_of(&w, 2, "");
        c.flags = CELL_COUNTER;
        c.value = counter_build(&w.a, &shard, 1);
        put_cell(&w, 2, c);
        flush(&w);
    }
    check(files_of_row(&w, 2, &live) == 3); /* shards add up; those of row 1 are no more */
    close_world(&w);
}

static void clusterings_leave_files_out_main(void *arg)
{
    world w;
    unsigned live;
    open_world(&w, arg);
    for (unsigned i = 0; i < 5; i++) {
        put_row(&w, 10 * i, 1, true);
        put_row(&w, 10 * i + 5, 1, true);
        flush(&w);
    }
    check(files_of(&w, 20, 25, &live) == 1 && live == 2);
    check(files_of(&w, 26, 29, &live) == 1 && live == 0); /* none at all */
    check(files_of(&w, 0, 60, &live) == 5 && live == 10);
    check(files_of(&w, 15, 30, &live) == 3 && live == 4);
    delete_range(&w, 3, 12);
    flush(&w);
    check(files_of_row(&w, 10, &live) == 1 && live == 0); /* what it covers is not asked */
    check(files_of(&w, 13, 20, &live) == 2 && live == 2);
    delete_range(&w, 9, 11);
    flush(&w);
    check(files_of_row(&w, 10, &live) == 1 && live == 0); /* nor is an older range */
    close_world(&w);
}

static void partition_deletions_cover_files_main(void *arg)
{
    world w;
    unsigned live;
    open_world(&w, arg);
    for (int i = 0; i < 4; i++) {
        put_row(&w, (unsigned)i, 1, true);
        flush(&w);
    }
    check(files_of(&w, 0, 9, &live) == 4 && live == 4);
    delete_partition(&w);
    check(files_of(&w, 0, 9, &live) == 1 && live == 0); /* the deletion is in memory: none */
    flush(&w);
    put_row(&w, 7, 1, true);
    flush(&w);
    check(files_of(&w, 0, 9, &live) == 2 && live == 1);
    check(files_of_row(&w, 2, &live) == 1 && live == 0);
    check(files_of_row(&w, 7, &live) == 2 && live == 1);
    close_world(&w);
}

/* A read of the partition that gives up at so many tombstones; *ret_used: memory it took. */
static int read_bounded(world *w, uint32_t max_tombstones, size_t *ret_used)
{
    err_info e = {0};
    read_command c = {.table = TABLE,
                      .key = bytes_str("k"),
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .max_tombstones = max_tombstones,
                      .now_s = 1000};
    arena a;
    arena_init(&a, 256);
    read_result *result;
    int r = storage_read(w->s, REQUEST(w->e, &a, &e), &c, &result);
    check(r < 0 || !max_tombstones || result->tombstones < max_tombstones);
    *ret_used = a.used;
    arena_done(&a);
    return r;
}

/* They bound the work, not only the answer. */
static void check_bound(world *w, uint32_t n)
{
    size_t all, some, few;
    check(read_bounded(w, 0, &all) == 0);
    check(read_bounded(w, n + 1, &some) == 0 && some == all);
    check(read_bounded(w, n, &some) == ERR_READ_FAILURE);
    check(read_bounded(w, n / 10, &few) == ERR_READ_FAILURE && few < all / 3);
}

static void tombstones_bound_a_read_main(void *arg)
{
    world w;
    open_world(&w, arg);
    for (unsigned i = 0; i < 200; i++)
        delete_row(&w, i);
    check_bound(&w, 200);
    flush(&w);
    check_bound(&w, 200);
    close_world(&w);
}

static void ranges_bound_a_read_main(void *arg)
{
    world w;
    open_world(&w, arg);
    for (unsigned i = 0; i < 200; i += 2)
        delete_range(&w, i, i);
    check_bound(&w, 200); /* both bounds of each range count */
    flush(&w);
    check_bound(&w, 200);
    close_world(&w);
}

static uint64_t index_bytes(world *w)
{
    storage_table_stats st;
    storage_stats(w->s, &TABLE, &st);
    check(st.sstables > 0 && st.bloom_bytes == 0);
    return st.index_bytes;
}

/* The files have no filter, because a resident filter keeps its file's summary in memory. */
static void only_what_is_read_takes_memory_main(void *arg)
{
    world w;
    unsigned live;
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.bloom_fp_chance = 1;
    open_world(&w, arg);
    storage_set_table(w.s, &TABLE, &t);
    put_row(&w, 1, 3, true);
    flush(&w);
    check(index_bytes(&w) == 0);
    check(files_of_row(&w, 1, &live) == 1 && live == 1);
    uint64_t one = index_bytes(&w);
    check(one > 0);
    put_row(&w, 2, 3, true);
    flush(&w); /* the table is being read */
    check(index_bytes(&w) > one);
    one = index_bytes(&w);
    put_row(&w, 3, 3, true);
    flush(&w); /* nobody has read since */
    check(index_bytes(&w) == one);
    check(files_of_row(&w, 3, &live) == 1 && live == 1);
    check(index_bytes(&w) > one);
    close_world(&w);
}

static void on_sim(void (*fn)(void *))
{
    sim *s = sim_new(1);
    check(sim_run_main(s, fn, sim_env(s)));
    sim_free(s);
}

static void newest_row_is_enough(void **state)
{
    (void)state;
    on_sim(newest_row_is_enough_main);
}

static void what_may_add_is_asked(void **state)
{
    (void)state;
    on_sim(what_may_add_is_asked_main);
}

/* How many SSTables it takes to read so many rows from one end; they must count up or down. */
static unsigned files_of_limit(world *w, unsigned limit, bool reversed, unsigned first)
{
    read_command c = {.table = TABLE,
                      .key = bytes_str("k"),
                      .reversed = reversed,
                      .limit = limit,
                      .partition_limit = UINT32_MAX,
                      .now_s = 1000};
    read_result *r;
    unsigned files = files_read(w->s, w->e, &c, &w->a, &r);
    check(r->n_partitions == 1 && r->partitions->n_rows == limit && r->more);
    for (unsigned i = 0; i < limit; i++)
        check(r->partitions->rows[i]->clustering.p[1] == (reversed ? first - i : first + i));
    return files;
}

static void limits_leave_files_out_main(void *arg)
{
    world w;
    open_world(&w, arg);
    for (unsigned i = 10; i < 70; i++) {
        put_row(&w, i, 1, true);
        if (i % 10 == 9)
            flush(&w);
    }
    check(files_of_limit(&w, 5, false, 10) == 1);
    check(files_of_limit(&w, 25, false, 10) == 3);
    check(files_of_limit(&w, 5, true, 69) == 1);
    put_row(&w, 10, 2, true); /* equal to a file's bound */
    check(files_of_limit(&w, 5, false, 10) == 1);
    for (unsigned i = 1; i < 10; i++)
        put_row(&w, i, 1, true);
    check(files_of_limit(&w, 5, false, 1) == 1); /* none at all */
    check(files_of_limit(&w, 12, false, 1) == 1);
    delete_range(&w, 1, 30);
    flush(&w);
    check(files_of_limit(&w, 5, false, 31) == 4);
    close_world(&w);
}

static void limits_leave_files_out(void **state)
{
    (void)state;
    on_sim(limits_leave_files_out_main);
}

static void clusterings_leave_files_out(void **state)
{
    (void)state;
    on_sim(clusterings_leave_files_out_main);
}

static void partition_deletions_cover_files(void **state)
{
    (void)state;
    on_sim(partition_deletions_cover_files_main);
}

static void tombstones_bound_a_read(void **state)
{
    (void)state;
    on_sim(tombstones_bound_a_read_main);
}

static void ranges_bound_a_read(void **state)
{
    (void)state;
    on_sim(ranges_bound_a_read_main);
}

static void only_what_is_read_takes_memory(void **state)
{
    (void)state;
    on_sim(only_what_is_read_takes_memory_main);
}

/* Reads the first two live rows in that direction, and returns how many entries that examined. */
static uint64_t examined_for_two(world *w, bytes key, bool reversed, unsigned first)
{
    const read_command c = {.table = TABLE,
                            .key = key,
                            .reversed = reversed,
                            .limit = 2,
                            .partition_limit = UINT32_MAX,
                            .now_s = 1000};
    storage_table_stats before, after;
    read_result *r;
    storage_stats(w->s, &TABLE, &before);
    files_read(w->s, w->e, &c, &w->a, &r);
    storage_stats(w->s, &TABLE, &after);
    assert_int_equal(r->live_rows, 2);
    assert_true(bytes_eq(r->partitions->rows[0]->clustering, clustering_of(w, first)));
    return after.entries_examined - before.entries_examined;
}

/* The rows and their deletion, of ranges or of the partition, are in a memtable or in a file. */
static void deleted_runs_are_not_walked_main(void *arg)
{
    err_info e = {0};
    for (unsigned flushes = 0; flushes < 8; flushes++) {
        world w;
        open_world(&w, arg);
        for (unsigned i = 0; i < 250; i++)
            put_row(&w, i, 2, i % 2);
        if (flushes & 1)
            flush(&w);
        if (flushes & 4) {
            delete_partition(&w);
        } else {
            delete_range(&w, 0, 119);
            delete_range(&w, 130, 249);
        }
        put_row(&w, 120, 1, true);
        put_row(&w, 129, 1, true);
        if (flushes & 2)
            flush(&w);
        assert_in_range(examined_for_two(&w, bytes_str("k"), false, 120), 2, 12);
        assert_in_range(examined_for_two(&w, bytes_str("k"), true, 129), 2, 12);
        assert_in_range(examined_for_two(&w, BYTES_NULL, false, 120), 2, 12);
        ok(storage_truncate(w.s, &TABLE, &e));
        close_world(&w);
    }
}

static void deleted_runs_are_not_walked(void **state)
{
    (void)state;
    on_sim(deleted_runs_are_not_walked_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(newest_row_is_enough),
        cmocka_unit_test(what_may_add_is_asked),
        cmocka_unit_test(clusterings_leave_files_out),
        cmocka_unit_test(limits_leave_files_out),
        cmocka_unit_test(partition_deletions_cover_files),
        cmocka_unit_test(tombstones_bound_a_read),
        cmocka_unit_test(ranges_bound_a_read),
        cmocka_unit_test(only_what_is_read_takes_memory),
        cmocka_unit_test(deleted_runs_are_not_walked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
