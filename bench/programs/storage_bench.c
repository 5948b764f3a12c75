/* storage_bench.c: the storage engine alone, and LevelDB's C API beside it, on the entries of
 * RocksDB's db_bench: 16-byte keys, 100-byte values that compress to half.
 *
 *     storage_bench [-c none|snappy|lz4|deflate] [-r READS] [-m CACHE_MIB] [-w MEMTABLES_MIB] [-l]
 *                   ilion|leveldb ENTRIES THREADS DIRECTORY [fill|read|scan|delete|compact ...]
 *
 * -l: leveled compaction, as RocksDB's, instead of size-tiered.
 * fill: ENTRIES random writes with the log on, into an empty store, then (not timed) a flush and
 * the compactions that follow. read: READS random point reads (as many as ENTRIES). scan: all
 * entries in order. delete (ilion): half as many random deletions. compact: a major compaction.
 * Random keys come from [0, ENTRIES), so some are written twice and some reads find nothing, as in
 * db_bench. Prints a line per operation: "ENGINE NAME ops_per_second N ops N cpu_s N" (processor
 * time since the start), what the files hold after fill and compact, and how long an entry is:
 * encoded key and row.
 */
#include <leveldb/c.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/allocator.h"
#include "base/must.h"
#include "model/key.h"
#include "storage/format/entry.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"

enum {
    KEY_BYTES = 16,
    VALUE_BYTES = 100,
    POOL_BYTES = 1 << 20,
    OPS_PER_TURN = 16, /* writes that share an append to the log, in every engine */
    PAGE_ROWS = 4000
};
enum { MEMTABLES_MIB = 64, CACHE_MIB = 8 };

typedef struct bench {
    const char *engine, *dir;
    uint64_t entries, reads;
    size_t cache_bytes, memtable_bytes;
    unsigned threads;
    char **operations;
    int n_operations;
    compression_kind compression;
    bool leveled;
    uint8_t pool[POOL_BYTES + VALUE_BYTES];
    /* ilion */
    runtime *runtime;
    storage *storage;
    atomic_uint left;
    atomic_uint_fast64_t found;
    atomic_size_t entry_bytes;
    const char *operation;
    int status;
} bench;

typedef struct share { /* of one thread */
    bench *b;
    env *e;
    leveldb_t *db;
    unsigned number;
    uint64_t ops, random;
} share;

static uint64_t next_random(uint64_t *state)
{
    *state += 0x9e3779b97f4a7c15;
    uint64_t z = *state;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
}

/* Reads draw other keys than writes did. */
static uint64_t seed_of(const bench *b, unsigned thread)
{
    return thread + 1000 * (uint64_t)b->operation[0];
}

static void make_pool(bench *b)
{
    uint64_t state = 7;
    for (size_t i = 0; i < sizeof b->pool; i++) /* every second half of a value repeats the first */
        b->pool[i] = i % VALUE_BYTES < VALUE_BYTES / 2 ? (uint8_t)next_random(&state)
                                                       : b->pool[i - VALUE_BYTES / 2];
}

static void make_key(uint64_t n, uint8_t key[KEY_BYTES])
{
    for (int i = KEY_BYTES - 1; i >= 0; i--, n /= 10)
        key[i] = (uint8_t)('0' + n % 10);
}

static bytes some_value(const bench *b, uint64_t random)
{
    return bytes_of(b->pool + random % (POOL_BYTES / VALUE_BYTES) * VALUE_BYTES, VALUE_BYTES);
}

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void report(const bench *b, double began, uint64_t ops)
{
    struct timespec cpu;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
    printf("%s %s ops_per_second %.0f ops %llu cpu_s %.2f\n", b->engine, b->operation,
           (double)ops / (now_s() - began), (unsigned long long)ops,
           (double)cpu.tv_sec + (double)cpu.tv_nsec / 1e9);
    fflush(stdout);
}

/* ---- ilion ---- */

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

static void delete_one(share *s, uint64_t n)
{
    uint8_t key[KEY_BYTES];
    make_key(n, key);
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

static void put_one(share *s, uint64_t n)
{
    uint8_t key[KEY_BYTES];
    make_key(n, key);
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = env_now_us(s->e),
              .value = some_value(s->b, next_random(&s->random))};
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

static uint64_t get_one(share *s, uint64_t n, arena *a)
{
    static const clustering_slice ALL = {{(const uint8_t *)"\x38", 1},
                                         {(const uint8_t *)"\x38", 2}};
    uint8_t key[KEY_BYTES];
    err_info err;
    read_result *r;
    make_key(n, key);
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
        uint64_t n = next_random(&s->random) % b->entries;
        if (!strcmp(b->operation, "fill"))
            put_one(s, n);
        else if (!strcmp(b->operation, "delete"))
            delete_one(s, n);
        else
            found += get_one(s, n, &a);
        if (i % OPS_PER_TURN == 0)
            env_yield(s->e);
    }
    if (!strcmp(b->operation, "scan"))
        scan_all(s, &a);
    b->found += found;
    arena_done(&a);
    atomic_fetch_sub(&b->left, 1);
}

static uint64_t ops_of(const bench *b)
{
    return !strcmp(b->operation, "delete") ? b->entries / 2
           : !strcmp(b->operation, "read") ? b->reads
                                           : b->entries;
}

static uint64_t run_operation(bench *b, env *e)
{
    uint64_t ops = ops_of(b);
    share *shares = xzalloc(b->threads * sizeof *shares);
    bool scan = !strcmp(b->operation, "scan");
    b->left = scan ? 1 : b->threads;
    b->found = 0;
    for (unsigned i = 0; i < b->left; i++) {
        shares[i] = (share){.b = b,
                            .e = e->peers[i],
                            .number = i,
                            .ops = scan ? 0 : ops / b->threads,
                            .random = seed_of(b, i)};
    }
    for (unsigned i = 0, n = b->left; i < n; i++)
        env_post(shares[i].e, run_share, &shares[i]);
    while (atomic_load(&b->left))
        env_sleep_us(e, 1000);
    free(shares);
    return scan ? b->found : ops / b->threads * b->threads;
}

static void show_files(const bench *b)
{
    storage_table_stats s;
    compaction_totals t;
    storage_stats(b->storage, &TABLE, &s);
    storage_compaction_totals(b->storage, &t);
    printf("ilion files %llu bytes %llu compacted_bytes %llu entry_bytes %zu\n",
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
    autofree char *data = xprintf("%s/data", b->dir), *log = xprintf("%s/log", b->dir);
    storage_options o = {.data_dir = data,
                         .commitlog_dir = log,
                         .cluster_name = "bench",
                         .sync = SYNC_PERIODIC,
                         .sync_period_ms = 10000,
                         .segment_bytes = 32 << 20,
                         .commitlog_total_bytes = 256 << 20,
                         .memtable_bytes = b->memtable_bytes,
                         .block_cache_bytes = b->cache_bytes};
    err_info err;
    if (storage_open(e, &o, &b->storage, &err) < 0)
        fail(&err);
    storage_table_options t = storage_table_defaults();
    t.compression.kind = b->compression;
    if (b->leveled)
        t.compaction.strategy = STRATEGY_LEVELED;
    t.gc_grace_s = 0; /* so that a compaction drops deletions, too */
    storage_set_table(b->storage, &TABLE, &t);
    storage_limit_compactions(b->storage, 1, 0);
    for (int i = 0; i < b->n_operations; i++) {
        b->operation = b->operations[i];
        double began = now_s();
        bool compacts = !strcmp(b->operation, "compact");
        report(b, began, compacts ? compact(b) : run_operation(b, e));
        if (!strcmp(b->operation, "fill"))
            settle(b, e);
        if (!strcmp(b->operation, "fill") || compacts)
            show_files(b);
    }
    b->storage = storage_close(b->storage);
    runtime_stop(b->runtime);
}

static int run_ilion(bench *b)
{
    runtime_options o = {
        .workers = b->threads, .io_threads = 2, .long_threads = 2, .log = &log_stderr};
    b->runtime = runtime_new_uv(&o);
    runtime_run(b->runtime, ilion_main, b);
    runtime_free(b->runtime);
    return b->status;
}

/* ---- LevelDB ---- */

static void check_leveldb(const char *error)
{
    if (!error)
        return;
    fprintf(stderr, "storage_bench: leveldb: %s\n", error);
    exit(1);
}

static void *leveldb_share(void *arg)
{
    share *s = arg;
    bench *b = s->b;
    leveldb_writeoptions_t *w = leveldb_writeoptions_create();
    leveldb_readoptions_t *r = leveldb_readoptions_create();
    leveldb_writebatch_t *batch = leveldb_writebatch_create();
    uint8_t key[KEY_BYTES];
    char *error = NULL;
    for (uint64_t i = 0; i < s->ops; i++) {
        make_key(next_random(&s->random) % b->entries, key);
        if (!strcmp(b->operation, "fill")) {
            bytes v = some_value(b, next_random(&s->random));
            leveldb_writebatch_put(batch, (char *)key, KEY_BYTES, (const char *)v.p, v.n);
            if ((i + 1) % OPS_PER_TURN == 0 || i + 1 == s->ops) {
                leveldb_write(s->db, w, batch, &error);
                leveldb_writebatch_clear(batch);
            }
        } else {
            size_t n;
            char *v = leveldb_get(s->db, r, (char *)key, KEY_BYTES, &n, &error);
            b->found += v != NULL;
            leveldb_free(v);
        }
        check_leveldb(error);
    }
    leveldb_writebatch_destroy(batch);
    leveldb_writeoptions_destroy(w);
    leveldb_readoptions_destroy(r);
    return NULL;
}

static uint64_t leveldb_scan(leveldb_t *db)
{
    leveldb_readoptions_t *r = leveldb_readoptions_create();
    leveldb_iterator_t *it = leveldb_create_iterator(db, r);
    uint64_t n = 0;
    for (leveldb_iter_seek_to_first(it); leveldb_iter_valid(it); leveldb_iter_next(it))
        n++;
    leveldb_iter_destroy(it);
    leveldb_readoptions_destroy(r);
    return n;
}

static uint64_t leveldb_operation(bench *b, leveldb_t *db)
{
    if (!strcmp(b->operation, "scan"))
        return leveldb_scan(db);
    uint64_t ops = ops_of(b);
    share *shares = xzalloc(b->threads * sizeof *shares);
    pthread_t *threads = xzalloc(b->threads * sizeof *threads);
    for (unsigned i = 0; i < b->threads; i++) {
        shares[i] = (share){.b = b, .db = db, .ops = ops / b->threads, .random = seed_of(b, i)};
        must(pthread_create(&threads[i], NULL, leveldb_share, &shares[i]) == 0);
    }
    for (unsigned i = 0; i < b->threads; i++)
        pthread_join(threads[i], NULL);
    free(shares);
    free(threads);
    return ops / b->threads * b->threads;
}

static int run_leveldb(bench *b)
{
    leveldb_options_t *o = leveldb_options_create();
    leveldb_options_set_create_if_missing(o, 1);
    leveldb_options_set_compression(o, b->compression == COMPRESSION_NONE
                                           ? leveldb_no_compression
                                           : leveldb_snappy_compression);
    leveldb_options_set_write_buffer_size(o, b->memtable_bytes);
    leveldb_options_set_cache(o, leveldb_cache_create_lru(b->cache_bytes));
    leveldb_options_set_filter_policy(o, leveldb_filterpolicy_create_bloom(10));
    char *error = NULL;
    leveldb_t *db = leveldb_open(o, b->dir, &error);
    check_leveldb(error);
    for (int i = 0; i < b->n_operations; i++) {
        b->operation = b->operations[i];
        double began = now_s();
        report(b, began, leveldb_operation(b, db));
        if (!strcmp(b->operation, "fill"))
            leveldb_compact_range(db, NULL, 0, NULL, 0);
    }
    leveldb_close(db);
    return 0;
}

static int usage(void)
{
    fprintf(stderr,
            "usage: storage_bench [-c none|snappy|lz4|deflate] [-r READS] [-m CACHE_MIB] [-w "
            "MEMTABLES_MIB] [-l] "
            "ilion|leveldb ENTRIES THREADS DIRECTORY [fill|read|scan|delete|compact ...]\n");
    return 2;
}

static int parse_compression(const char *name, compression_kind *ret)
{
    static const char *const names[] = {"none", "snappy", "lz4", "deflate"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (!strcmp(name, names[i])) {
            *ret = (compression_kind)i;
            return 0;
        }
    return -1;
}

int main(int argc, char **argv)
{
    bench *b = xzalloc(sizeof *b);
    b->compression = COMPRESSION_LZ4;
    b->cache_bytes = CACHE_MIB << 20;
    b->memtable_bytes = MEMTABLES_MIB << 20;
    int c;
    while ((c = getopt(argc, argv, "c:r:m:w:l")) >= 0)
        if (c == 'r')
            b->reads = strtoull(optarg, NULL, 10);
        else if (c == 'm')
            b->cache_bytes = strtoul(optarg, NULL, 10) << 20;
        else if (c == 'w')
            b->memtable_bytes = strtoul(optarg, NULL, 10) << 20;
        else if (c == 'l')
            b->leveled = true;
        else if (c != 'c' || parse_compression(optarg, &b->compression) < 0)
            return usage();
    argv += optind;
    if (argc - optind < 5)
        return usage();
    b->engine = argv[0];
    b->entries = strtoull(argv[1], NULL, 10);
    b->threads = (unsigned)strtoul(argv[2], NULL, 10);
    b->dir = argv[3];
    b->operations = argv + 4;
    b->n_operations = argc - optind - 4;
    if (!b->entries || !b->threads)
        return usage();
    if (!b->reads)
        b->reads = b->entries;
    allocator_start();
    make_pool(b);
    int status = strcmp(b->engine, "leveldb") == 0 ? run_leveldb(b) : run_ilion(b);
    free(b);
    return status;
}
