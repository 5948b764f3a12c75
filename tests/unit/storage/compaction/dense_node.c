#include "tests/unit/storage/compaction/dense_node.h"

#include "tests/unit/test_main.h"

dense_node *dense_new(uint64_t seed)
{
    test_allow_leaks();
    dense_node *n = xzalloc(sizeof *n);
    n->sim = sim_new(seed);
    n->e = sim_env(n->sim);
    n->o = (storage_options){.data_dir = "/n/data",
                             .commitlog_dir = "/n/log",
                             .cluster_name = "Test Cluster",
                             .sync = SYNC_PERIODIC,
                             .sync_period_ms = 1000,
                             .segment_bytes = 16 << 10,
                             .commitlog_total_bytes = 1 << 20,
                             .memtable_bytes = 64 << 20,
                             .block_cache_bytes = 1 << 16};
    n->t = storage_table_defaults();
    n->t.gc_grace_s = 10;
    n->column = 1;
    return n;
}

void dense_free(dense_node *n)
{
    sim_free(n->sim);
    free(n);
}

static void open_and_test(void *arg)
{
    dense_node *n = arg;
    err_info e = {0};
    ok(storage_open(n->e, &n->o, &n->s, &e));
    storage_limit_compactions(n->s, 4, 0);
    storage_set_table(n->s, &TABLE, &n->t);
    n->test(n);
    n->s = storage_close(n->s);
}

bool dense_run(dense_node *n, void (*test)(dense_node *n))
{
    n->test = test;
    bool ended = sim_run_main(n->sim, open_and_test, n);
    check(ended || sim_crashed(n->sim));
    return ended;
}

/* ---- writing ---- */

/* Keys share a long prefix, which matters to ByteOrderedPartitioner. */
typedef struct key_text {
    char text[32];
} key_text;

static bytes key_of(unsigned key, key_text *room)
{
    snprintf(room->text, sizeof room->text, "a common prefix %06u", key);
    return bytes_str(room->text);
}

static void apply(dense_node *n, unsigned key, mutation m)
{
    key_text room;
    err_info e = {0};
    const mutation *list = &m;
    m.table = TABLE;
    m.key = key_of(key, &room);
    ok(storage_apply(n->s, REQUEST(n->e, NULL, &e), &list, 1, WRITE_VOLATILE));
}

void dense_put(dense_node *n, unsigned key)
{
    uint8_t value[ROW_BYTES];
    for (size_t i = 0; i < sizeof value; i += 8)
        put_be64(value + i, env_random(n->e));
    n->written[key] = ++n->timestamp;
    cell c = {.column = n->column,
              .local_s = NO_DELETION_TIME,
              .timestamp = n->timestamp,
              .value = bytes_of(value, sizeof value)};
    row r = {.clustering = CLUSTERING_EMPTY,
             .live = LIVENESS_NONE,
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    apply(n, key, (mutation){.deletion = DELETION_NONE, .n_rows = 1, .rows = &r});
}

void dense_delete(dense_node *n, unsigned key)
{
    n->written[key] = 0;
    apply(n, key, (mutation){.deletion = {++n->timestamp, (uint32_t)(env_now_us(n->e) / 1000000)}});
}

void dense_flush(dense_node *n)
{
    err_info e = {0};
    ok(storage_flush(n->s, &TABLE, &e));
}

void dense_fill(dense_node *n, unsigned first, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        dense_put(n, first + i);
    dense_flush(n);
}

void dense_settle(dense_node *n)
{
    arena a;
    const compaction_status *running;
    arena_init(&a, 1024);
    do
        env_sleep_us(n->e, 1000000);
    while (storage_pending_compactions(n->s, &TABLE) ||
           storage_list_compactions(n->s, &a, &running));
    arena_done(&a);
}

/* ---- reading ---- */

static const read_result *read_rows(dense_node *n, bytes key, arena *a)
{
    read_command c = {.table = TABLE,
                      .partitioner = n->o.partitioner,
                      .key = key,
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .now_s = env_now_us(n->e) / 1000000};
    read_result *r;
    err_info e = {0};
    ok(storage_read(n->s, REQUEST(n->e, a, &e), &c, &r));
    return r;
}

void dense_check(dense_node *n, unsigned keys)
{
    unsigned live = 0;
    arena a;
    arena_init(&a, 4096);
    for (unsigned key = 0; key < keys; key++, arena_reset(&a)) {
        key_text room;
        const read_result *r = read_rows(n, key_of(key, &room), &a);
        check((r->live_rows ? r->partitions[0].rows[0]->cells[0].timestamp : 0) == n->written[key]);
        live += r->live_rows;
    }
    check(read_rows(n, BYTES_NULL, &a)->live_rows == live);
    arena_done(&a);
}

storage_table_stats dense_stats(dense_node *n)
{
    storage_table_stats s;
    storage_stats(n->s, &TABLE, &s);
    return s;
}
