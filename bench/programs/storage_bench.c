/* storage_bench.c: the storage engine alone, under the load of storage_load.h. After fill and
 * compact it also prints what the files hold, and the length of an entry: its encoded key and row.
 */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/allocator.h"
#include "bench/programs/storage_load.h"
#include "model/key.h"
#include "storage/files/filter_loader.h"
#include "storage/format/entry.h"
#include "storage/maintenance/maintenance.h"
#include "storage/read/caches.h"
#include "storage/storage.h"

enum { PAGE_ROWS = 4000 };

typedef struct bench {
    storage_load load;
    runtime *runtime;
    storage *storage;
    atomic_uint left;
    atomic_uint_fast64_t found;
    atomic_size_t entry_bytes;
} bench;

typedef struct share { /* of one thread */
    bench *b;
    env *e;
    uint64_t ops, random;
} share;

static const uuid TABLE = {{1}};

static void fail(const err_info *err)
{
    fprintf(stderr, "storage_bench: %s\n", err->text);
    exit(1);
}

static void apply(share *s, const mutation *m)
{
    err_info err;
    if (storage_apply(s->b->storage, REQUEST(s->e, NULL, &err), &m, 1, WRITE_LOGGED) < 0)
        fail(&err);
}

static void delete_one(share *s, const uint8_t *key)
{
    int64_t now_us = env_now_us(s->e);
    mutation m = {.table = TABLE,
                  .key = bytes_of(key, KEY_BYTES),
                  .deletion = {now_us, (int32_t)(now_us / 1000000) - 1}};
    apply(s, &m);
}

static size_t entry_bytes(const mutation *m)
{
    entry_list l = {0};
    entry_list_fill(&l, PARTITIONER_MURMUR3, m);
    size_t n = l.prefix.n + l.entries.p[0].key.n + l.entries.p[0].value.n;
    entry_list_done(&l);
    return n;
}

static void put_one(share *s, const uint8_t *key)
{
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = env_now_us(s->e),
              .value = bytes_of(load_next_value(&s->random), VALUE_BYTES)};
    row r = {.clustering = CLUSTERING_EMPTY,
             .live = {c.timestamp, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.table = TABLE,
                  .key = bytes_of(key, KEY_BYTES),
                  .deletion = DELETION_NONE,
                  .n_rows = 1,
                  .rows = &r};
    if (!s->b->entry_bytes)
        s->b->entry_bytes = entry_bytes(&m);
    apply(s, &m);
}

static uint64_t get_one(share *s, const uint8_t *key, arena *a)
{
    static const clustering_slice ALL = {{(const uint8_t *)"\x38", 1},
                                         {(const uint8_t *)"\x38", 2}};
    err_info err;
    read_result *r;
    read_command c = {.table = TABLE,
                      .key = bytes_of(key, KEY_BYTES),
                      .n_slices = 1,
                      .slices = &ALL,
                      .limit = 1,
                      .partition_limit = 1,
                      .now_s = 1};
    if (storage_read(s->b->storage, REQUEST(s->e, a, &err), &c, &r) < 0)
        fail(&err);
    uint64_t found = r->live_rows;
    arena_reset(a);
    return found;
}

static void scan_all(share *s, arena *a)
{
    read_command c = {
        .table = TABLE, .limit = PAGE_ROWS, .partition_limit = UINT32_MAX, .now_s = 1};
    uint8_t last[KEY_BYTES];
    err_info err;
    read_result *r;
    do {
        if (storage_read(s->b->storage, REQUEST(s->e, a, &err), &c, &r) < 0)
            fail(&err);
        s->b->found += r->live_rows;
        if (r->n_partitions) {
            memcpy(last, r->partitions[r->n_partitions - 1].key.p, KEY_BYTES);
            c.resume_key = bytes_of(last, KEY_BYTES);
        }
        bool more = r->more;
        arena_reset(a);
        if (!more)
            return;
    } while (true);
}

static void run_share(void *arg)
{
    share *s = arg;
    bench *b = s->b;
    uint64_t found = 0;
    arena a;
    arena_init(&a, 8 << 20);
    for (uint64_t i = 0; i < s->ops; i++) {
        uint8_t key[KEY_BYTES];
        load_next_key(&b->load, &s->random, key);
        if (!strcmp(b->load.operation, "fill"))
            put_one(s, key);
        else if (!strcmp(b->load.operation, "delete"))
            delete_one(s, key);
        else
            found += get_one(s, key, &a);
        if (i % OPS_PER_TURN == 0)
            env_yield(s->e);
    }
    if (!strcmp(b->load.operation, "scan"))
        scan_all(s, &a);
    b->found += found;
    arena_done(&a);
    atomic_fetch_sub(&b->left, 1);
}

static uint64_t run_operation(bench *b, env *e)
{
    uint64_t ops = load_steps(&b->load);
    share *shares = xzalloc(b->load.threads * sizeof *shares);
    bool scan = !strcmp(b->load.operation, "scan");
    b->left = scan ? 1 : b->load.threads;
    b->found = 0;
    for (unsigned i = 0; i < b->left; i++) {
        shares[i] = (share){.b = b,
                            .e = e->peers[i],
                            .ops = scan ? 0 : ops / b->load.threads,
                            .random = load_seed(&b->load, i)};
    }
    for (unsigned i = 0, n = b->left; i < n; i++)
        env_post(shares[i].e, run_share, &shares[i]);
    while (atomic_load(&b->left))
        env_sleep_us(e, 1000);
    free(shares);
    return scan ? b->found : ops / b->load.threads * b->load.threads;
}

static void show_files(const bench *b)
{
    storage_table_stats s;
    compaction_totals t;
    storage_stats(b->storage, &TABLE, &s);
    storage_compaction_totals(b->storage, &t);
    printf("files %llu bytes %llu compacted_bytes %llu entry_bytes %zu\n",
           (unsigned long long)s.sstables, (unsigned long long)s.live_bytes,
           (unsigned long long)t.bytes_out, atomic_load(&b->entry_bytes));
}

/* Those that wait, and those that run. */
static bool has_compactions(const bench *b, arena *a)
{
    const compaction_status *running;
    return storage_pending_compactions(b->storage, NULL) ||
           storage_list_compactions(b->storage, a, &running);
}

static void settle(bench *b, env *e)
{
    err_info err;
    arena a;
    if (storage_flush(b->storage, NULL, &err) < 0)
        fail(&err);
    arena_init(&a, 1024);
    while (has_compactions(b, &a)) {
        arena_reset(&a);
        env_sleep_us(e, 10000);
    }
    arena_done(&a);
}

static uint64_t compact(bench *b)
{
    err_info err;
    storage_table_stats s;
    storage_stats(b->storage, &TABLE, &s);
    if (storage_compact(b->storage, &TABLE, &err) < 0)
        fail(&err);
    return s.partitions_estimate;
}

static void ilion_main(void *arg)
{
    bench *b = arg;
    env *e = runtime_env(b->runtime, 0);
    autofree char *data = xprintf("%s/data", b->load.dir), *log = xprintf("%s/log", b->load.dir);
    storage_options o = {.data_dir = data,
                         .commitlog_dir = log,
                         .cluster_name = "bench",
                         .sync = SYNC_PERIODIC,
                         .sync_period_ms = 10000,
                         .segment_bytes = 32 << 20,
                         .commitlog_total_bytes = 256 << 20,
                         .memtable_bytes = b->load.memtable_bytes,
                         .block_cache_bytes = b->load.cache_bytes};
    err_info err;
    if (storage_open(e, &o, &b->storage, &err) < 0)
        fail(&err);
    storage_table_options t = storage_table_defaults();
    t.compression.kind = (compression_kind)b->load.compression;
    if (b->load.leveled)
        t.compaction.strategy = STRATEGY_LEVELED;
    t.gc_grace_s = 0; /* so that a compaction drops deletions, too */
    storage_set_table(b->storage, &TABLE, &t);
    storage_limit_compactions(b->storage, 1, 0);
    filter_loader_load_all(b->storage); /* before the clock starts, as RocksDB does when it opens */
    storage_start_caches(b->storage);
    for (int i = 0; i < b->load.n_operations; i++) {
        b->load.operation = b->load.operations[i];
        double began = load_now_s();
        bool compacts = !strcmp(b->load.operation, "compact");
        load_report(&b->load, began, compacts ? compact(b) : run_operation(b, e));
        if (!strcmp(b->load.operation, "fill"))
            settle(b, e);
        if (!strcmp(b->load.operation, "fill") || compacts)
            show_files(b);
    }
    b->storage = storage_close(b->storage);
    runtime_stop(b->runtime);
}

int main(int argc, char **argv)
{
    bench b = {.load = load_parse(argc, argv)};
    runtime_options o = {
        .workers = b.load.threads, .io_threads = 2, .long_threads = 2, .log = &log_stderr};
    allocator_release_in_background();
    b.runtime = runtime_new_uv(&o);
    runtime_run(b.runtime, ilion_main, &b);
    runtime_free(b.runtime);
    return 0;
}
