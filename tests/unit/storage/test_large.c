/* Large things on libuv and a real disk: a partition of many rows and range tombstones, read either
 * way in pages that must not take more memory for it; many SSTables in one table; huge values.
 * `test_large long` is the size that counts, without it everything is a hundred times smaller. */
#include "model/key.h"
#include "storage/storage.h"
#include "tests/unit/runtime/suite.h"
#include "tests/unit/test_main.h"

static const uuid TABLE = {{7}};
enum { PAGE_ROWS = 5000, PAGE_BYTES = 4 << 20, DELETED_EVERY = 10 };

static unsigned scale = 1; /* 100: long */

typedef struct large {
    runtime *r;
    env *e;
    char dir[64], data[80], log[80];
    storage_options o;
    storage *s;
    err_info err;
    void (*test)(struct large *l);
    size_t most_arena; /* of any page */
    unsigned pages;
} large;

#define must_do(call)                                                                              \
    do {                                                                                           \
        if ((call) != 0) {                                                                         \
            fprintf(stderr, "%s:%d: %s\n", __FILE__, __LINE__, l->err.text);                       \
            abort();                                                                               \
        }                                                                                          \
    } while (0)

/* ---- life ---- */

static void open_it(large *l)
{
    must_do(storage_open(l->e, &l->o, &l->s, &l->err));
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    storage_set_table(l->s, &TABLE, &t);
}

static void large_main(void *arg)
{
    large *l = arg;
    open_it(l);
    l->test(l);
    l->s = storage_close(l->s);
    runtime_stop(l->r);
}

static void run(void (*test)(large *l))
{
    runtime_options ro = {.workers = 1, .io_threads = 2, .long_threads = 1};
    large l = {.dir = "/tmp/ilion-large-XXXXXX", .test = test};
    check(mkdtemp(l.dir));
    snprintf(l.data, sizeof l.data, "%s/data", l.dir);
    snprintf(l.log, sizeof l.log, "%s/log", l.dir);
    l.o = (storage_options){.data_dir = l.data,
                            .commitlog_dir = l.log,
                            .cluster_name = "Test Cluster",
                            .sync = SYNC_PERIODIC,
                            .sync_period_ms = 10000,
                            .segment_bytes = 32 << 20,
                            .commitlog_total_bytes = 256 << 20,
                            .memtable_bytes = scale > 1 ? 64 << 20 : 4 << 20,
                            .block_cache_bytes = 8 << 20};
    l.r = runtime_new_uv(&ro);
    l.e = runtime_env(l.r, 0);
    runtime_run(l.r, large_main, &l);
    runtime_free(l.r);
    char *command autofree = xprintf("rm -rf %s", l.dir);
    check(system(command) == 0);
}

static void put(large *l, mutation *m)
{
    const mutation *p = m;
    m->table = TABLE;
    must_do(storage_apply(l->s, REQUEST(l->e, NULL, &l->err), &p, 1, WRITE_VOLATILE));
    l->pages++;
    if (l->pages % 256 == 0)
        env_yield(l->e); /* flushes want their turn */
}

/* ---- a large partition ---- */

static unsigned rows_of_all(void)
{
    return 100000 * scale;
}

static bytes clustering(uint8_t *at, uint32_t i, uint8_t end)
{
    at[0] = CK_COMPONENT;
    put_be32(at + 1, i);
    at[5] = end;
    return bytes_of(at, 6);
}

static void put_row(large *l, uint32_t i)
{
    uint8_t at[6], value[60] = {0};
    put_be32(value, i);
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = 10,
              .value = bytes_of(value, sizeof value)};
    row r = {.clustering = clustering(at, i, CK_END),
             .live = {10, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.key = bytes_str("large"), .deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
    put(l, &m);
}

/* Rows 3 and 4 of every ten. */
static void put_range(large *l, uint32_t i)
{
    uint8_t from[6], to[6];
    range_tombstone t = {
        clustering(from, i + 3, CK_BEFORE), clustering(to, i + 4, CK_AFTER), {20, 100}};
    mutation m = {
        .key = bytes_str("large"), .deletion = DELETION_NONE, .n_ranges = 1, .ranges = &t};
    put(l, &m);
}

static bool is_there(uint32_t i)
{
    return i % DELETED_EVERY != 3 && i % DELETED_EVERY != 4;
}

/* Scattered, so that every SSTable has some of everywhere. */
static void fill(large *l)
{
    uint32_t n = rows_of_all(), step = 7919;
    while (n % step == 0)
        step += 2;
    for (uint64_t i = 0, at = 0; i < n; i++, at = (at + step) % n) {
        put_row(l, (uint32_t)at);
        if (at % DELETED_EVERY == 0)
            put_range(l, (uint32_t)at);
    }
    must_do(storage_flush(l->s, NULL, &l->err));
}

static uint32_t row_number(const row *r)
{
    return get_be32(r->clustering.p + 1);
}

/* The rows of a page, from the one that is due next; returns the next after it. */
static int64_t check_page(const read_result *r, int64_t due, int step)
{
    if (r->n_partitions == 0)
        return due;
    const partition *p = &r->partitions[0];
    for (uint32_t i = 0; i < p->n_rows; i++) {
        check(row_is_live(p->rows[i], 100));
        while (!is_there((uint32_t)due))
            due += step;
        check(row_number(p->rows[i]) == due && get_be32(p->rows[i]->cells[0].value.p) == due);
        due += step;
    }
    return due;
}

/* Returns how many rows were read. */
static uint32_t read_all(large *l, bool reversed)
{
    read_command c = {.table = TABLE,
                      .key = bytes_str("large"),
                      .reversed = reversed,
                      .limit = PAGE_ROWS,
                      .partition_limit = UINT32_MAX,
                      .max_bytes = PAGE_BYTES,
                      .now_s = 100};
    uint8_t last[6];
    uint32_t live = 0;
    int64_t due = reversed ? rows_of_all() - 1 : 0;
    for (bool more = true; more;) {
        arena a;
        read_result *r;
        arena_init(&a, 4096);
        must_do(storage_read(l->s, REQUEST(l->e, &a, &l->err), &c, &r));
        due = check_page(r, due, reversed ? -1 : 1);
        live += r->live_rows;
        more = r->more;
        if (more) {
            const partition *p = &r->partitions[0];
            memcpy(last, p->rows[p->n_rows - 1]->clustering.p, sizeof last);
            c.resume_key = c.key;
            c.resume_clustering = bytes_of(last, sizeof last);
            c.resume_partition_rows = live;
            check(p->n_ranges <= 2 * PAGE_ROWS); /* those of the page's rows, twice at most */
        }
        if (a.used > l->most_arena)
            l->most_arena = a.used;
        arena_done(&a);
        env_yield(l->e);
    }
    return live;
}

static void large_partition_main(large *l)
{
    uint32_t expected = rows_of_all() / 10 * 8;
    fill(l);
    storage_table_stats s;
    storage_stats(l->s, &TABLE, &s);
    int64_t start = env_tick_ns(l->e);
    check(read_all(l, false) == expected);
    int64_t middle = env_tick_ns(l->e);
    check(read_all(l, true) == expected);
    int64_t end = env_tick_ns(l->e);
    printf("%u rows in %llu SSTables: %.0f ns/row forward, %.0f backward, at most %zu KiB a page\n",
           rows_of_all(), (unsigned long long)s.sstables, (double)(middle - start) / expected,
           (double)(end - middle) / expected, l->most_arena >> 10);
    check(l->most_arena < 8 << 20);
}

/* ---- huge values ---- */

enum { HUGE_BYTES = 16 << 20, HUGE_ROWS = 2 };

static void fill_huge(uint8_t *p, uint32_t i)
{
    for (uint32_t k = 0; k < HUGE_BYTES; k += 4)
        put_be32(p + k, k % 64 ? i : k * 2654435761u); /* shrinks, but not to nothing */
}

static void put_huge(large *l, uint8_t *value, uint32_t i)
{
    uint8_t at[6];
    fill_huge(value, i);
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = 10,
              .value = bytes_of(value, HUGE_BYTES)};
    row r = {.clustering = clustering(at, i, CK_END),
             .live = LIVENESS_NONE,
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.table = TABLE,
                  .key = bytes_str("huge"),
                  .deletion = DELETION_NONE,
                  .n_rows = 1,
                  .rows = &r};
    const mutation *p = &m;
    must_do(storage_apply(l->s, REQUEST(l->e, NULL, &l->err), &p, 1, WRITE_LOGGED));
}

/* Page by page: a row of this size is a page. */
static void check_huge(large *l, uint8_t *value)
{
    read_command c = {.table = TABLE,
                      .key = bytes_str("huge"),
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .max_bytes = 1 << 20,
                      .now_s = 100};
    uint8_t last[6];
    uint32_t seen = 0;
    for (bool more = true; more; seen++) {
        arena a;
        read_result *r;
        arena_init(&a, 4096);
        must_do(storage_read(l->s, REQUEST(l->e, &a, &l->err), &c, &r));
        check(r->live_rows == 1);
        const row *x = r->partitions[0].rows[0];
        fill_huge(value, seen);
        check(bytes_eq(x->cells[0].value, bytes_of(value, HUGE_BYTES)));
        memcpy(last, x->clustering.p, sizeof last);
        c.resume_key = c.key;
        c.resume_clustering = bytes_of(last, sizeof last);
        c.resume_partition_rows = seen + 1;
        more = r->more;
        check(a.used < 3 * (size_t)HUGE_BYTES);
        arena_done(&a);
    }
    check(seen == HUGE_ROWS);
}

static void huge_values_main(large *l)
{
    uint8_t *value = xmalloc(HUGE_BYTES);
    for (int kind = COMPRESSION_NONE; kind <= COMPRESSION_ZSTD; kind++) {
        storage_table_options t = storage_table_defaults();
        t.compaction.enabled = false;
        t.compression.kind = (compression_kind)kind;
        storage_set_table(l->s, &TABLE, &t);
        for (uint32_t i = 0; i < HUGE_ROWS; i++)
            put_huge(l, value, i);
        check_huge(l, value);
        must_do(storage_flush(l->s, &TABLE, &l->err));
        check_huge(l, value);
        must_do(storage_truncate(l->s, &TABLE, &l->err));
    }
    for (uint32_t i = 0; i < HUGE_ROWS; i++)
        put_huge(l, value, i);
    l->s = storage_close(l->s);
    open_it(l);
    check_huge(l, value); /* replayed */
    free(value);
}

/* ---- many SSTables ---- */

enum { KEYS = 50 };

static unsigned files_of_all(void)
{
    return scale > 1 ? 1000 : 100;
}

/* Row i of every key of a part of them. */
static void put_file(large *l, uint32_t i)
{
    for (uint32_t key = i % 2; key < KEYS; key += 2) {
        uint8_t at[6], name[4];
        put_be32(name, key);
        row r = {.clustering = clustering(at, i, CK_END),
                 .live = {10, NO_TTL, NO_DELETION_TIME},
                 .deletion = DELETION_NONE};
        mutation m = {.key = bytes_of(name, 4), .deletion = DELETION_NONE, .n_rows = 1, .rows = &r};
        put(l, &m);
    }
    must_do(storage_flush(l->s, &TABLE, &l->err));
}

static uint32_t count(large *l, const read_command *c)
{
    arena a;
    read_result *r;
    arena_init(&a, 4096);
    must_do(storage_read(l->s, REQUEST(l->e, &a, &l->err), c, &r));
    uint32_t n = r->live_rows;
    arena_done(&a);
    return n;
}

static void check_files(large *l)
{
    uint32_t n = files_of_all();
    read_command c = {
        .table = TABLE, .limit = UINT32_MAX, .partition_limit = UINT32_MAX, .now_s = 100};
    check(count(l, &c) == n * KEYS / 2);
    for (uint32_t key = 0; key < KEYS; key++) {
        uint8_t name[4];
        put_be32(name, key);
        c.key = bytes_of(name, 4);
        check(count(l, &c) == n / 2);
    }
}

static void many_files_main(large *l)
{
    for (uint32_t i = 0; i < files_of_all(); i++)
        put_file(l, i);
    storage_table_stats s;
    storage_stats(l->s, &TABLE, &s);
    check(s.sstables == files_of_all());
    int64_t start = env_tick_ns(l->e);
    check_files(l);
    int64_t middle = env_tick_ns(l->e);
    l->s = storage_close(l->s);
    int64_t closed = env_tick_ns(l->e);
    open_it(l);
    int64_t opened = env_tick_ns(l->e);
    check_files(l);
    printf("%u SSTables: read in %.1f ms, opened in %.1f ms\n", files_of_all(),
           (double)(middle - start) / 1e6, (double)(opened - closed) / 1e6);
}

static void huge_values(void **state)
{
    (void)state;
    run(huge_values_main);
}

static void many_files(void **state)
{
    (void)state;
    run(many_files_main);
}

static void large_partition(void **state)
{
    (void)state;
    run(large_partition_main);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_partition),
        cmocka_unit_test(huge_values),
        cmocka_unit_test(many_files),
    };
    if (argc > 1 && strcmp(argv[1], "long") == 0)
        scale = 100;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
