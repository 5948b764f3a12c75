/* cache_bench.c: what the row cache saves a read out of many files.
 *
 *     cache_bench DIRECTORY [FILES ...]
 *
 * For each number of files: as many SSTables, with partitions of one row, each in one file, and
 * partitions of 20 rows that lie spread over ten files (fewer, if there are fewer). All of it is in
 * the page cache, the blocks in the block cache. Prints the processor time of one read of a row,
 * and of a partition, without the cache and with it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/alloc.h"
#include "base/allocator.h"
#include "model/key.h"
#include "storage/storage.h"

enum {
    ROW_PARTITIONS = 20000,
    WIDE_PARTITIONS = 1000,
    WIDE_ROWS = 20,
    SPREAD = 10,
    READS = 200000
};
enum { VALUE_BYTES = 100 };

static const uuid TABLE = {{1}};

typedef struct bench {
    runtime *runtime;
    const char *dir;
    char **files;
    int n_files;
    storage *s;
    env *e;
} bench;

static void must_work(int r, const err_info *err)
{
    if (r == 0)
        return;
    fprintf(stderr, "cache_bench: %s\n", err->text);
    exit(1);
}

static bytes key_of(char *room, char kind, unsigned n)
{
    return bytes_of((const uint8_t *)room, (size_t)snprintf(room, 32, "%c%015u", kind, n));
}

static void put(bench *b, char kind, unsigned partition, unsigned at)
{
    static const uint8_t value[VALUE_BYTES] = "value";
    char room[32];
    uint8_t clustering[] = {CK_COMPONENT, (uint8_t)at, CK_END};
    cell c = {.column = 1,
              .local_s = NO_DELETION_TIME,
              .timestamp = env_now_us(b->e),
              .value = bytes_of(value, VALUE_BYTES)};
    row r = {.clustering = bytes_of(clustering, 3),
             .live = {c.timestamp, NO_TTL, NO_DELETION_TIME},
             .deletion = DELETION_NONE,
             .n_cells = 1,
             .cells = &c};
    mutation m = {.table = TABLE,
                  .key = key_of(room, kind, partition),
                  .deletion = DELETION_NONE,
                  .n_rows = 1,
                  .rows = &r};
    const mutation *p = &m;
    err_info err;
    must_work(storage_apply(b->s, REQUEST(b->e, NULL, &err), &p, 1, WRITE_LOGGED), &err);
}

static void fill(bench *b, unsigned files)
{
    err_info err;
    unsigned spread = files < SPREAD ? files : SPREAD;
    for (unsigned f = 0; f < files; f++) {
        for (unsigned p = f; p < ROW_PARTITIONS; p += files)
            put(b, 'r', p, 0);
        for (unsigned p = 0; p < WIDE_PARTITIONS; p++)
            for (unsigned at = 0; at < WIDE_ROWS; at++)
                if ((p + at % spread) % files == f)
                    put(b, 'w', p, at);
        must_work(storage_flush(b->s, &TABLE, &err), &err);
    }
}

static double cpu_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static double read_all(bench *b, char kind, unsigned partitions)
{
    const uint8_t row[] = {CK_COMPONENT, 0, CK_END, 0};
    const clustering_slice one = {bytes_of(row, 3), bytes_of(row, 4)};
    char room[32];
    uint32_t expected = kind == 'r' ? 1 : WIDE_ROWS;
    read_command c = {.table = TABLE,
                      .slices = &one,
                      .n_slices = kind == 'r',
                      .limit = UINT32_MAX,
                      .partition_limit = UINT32_MAX,
                      .now_s = 1};
    arena a;
    arena_init(&a, 1 << 20);
    double began = cpu_us();
    for (unsigned i = 0; i < READS; i++) {
        read_result *r;
        err_info err;
        c.key = key_of(room, kind, (unsigned)((uint64_t)i * 7919 % partitions));
        must_work(storage_read(b->s, REQUEST(b->e, &a, &err), &c, &r), &err);
        if (r->live_rows != expected)
            must_work(err_set(&err, ERR_SERVER, "%u rows", r->live_rows), &err);
        arena_reset(&a);
    }
    arena_done(&a);
    return (cpu_us() - began) / READS;
}

static void set_caching(bench *b, bool rows)
{
    storage_table_options t = storage_table_defaults();
    t.compaction.enabled = false;
    t.caching = (caching_params){.rows_per_partition = rows ? UINT32_MAX : 0};
    storage_set_table(b->s, &TABLE, &t);
}

static void run(bench *b, unsigned files)
{
    err_info err;
    autofree char *data = xprintf("%s/%u/data", b->dir, files);
    autofree char *log = xprintf("%s/%u/log", b->dir, files);
    storage_options o = {.data_dir = data,
                         .commitlog_dir = log,
                         .cluster_name = "bench",
                         .sync_period_ms = 10000,
                         .segment_bytes = 32 << 20,
                         .commitlog_total_bytes = 256 << 20,
                         .memtable_bytes = 256 << 20,
                         .block_cache_bytes = 64 << 20,
                         .caches = {[CACHE_ROWS] = {.bytes = 64 << 20}}};
    must_work(storage_open(b->e, &o, &b->s, &err), &err);
    set_caching(b, false);
    fill(b, files);
    for (int cached = 0; cached < 2; cached++) {
        set_caching(b, cached);
        read_all(b, 'r', ROW_PARTITIONS);
        read_all(b, 'w', WIDE_PARTITIONS);
        double row = read_all(b, 'r', ROW_PARTITIONS), wide = read_all(b, 'w', WIDE_PARTITIONS);
        printf("files %u row_cache %s row_us %.2f partition_us %.2f\n", files,
               cached ? "on" : "off", row, wide);
    }
    b->s = storage_close(b->s);
}

static void bench_main(void *arg)
{
    bench *b = arg;
    b->e = runtime_env(b->runtime, 0);
    for (int i = 0; i < b->n_files; i++)
        run(b, (unsigned)atoi(b->files[i]));
    runtime_stop(b->runtime);
}

int main(int argc, char **argv)
{
    static char *usual[] = {"1", "4", "10", "50"};
    runtime_options o = {.workers = 1, .io_threads = 2, .long_threads = 2, .log = &log_stderr};
    if (argc < 2) {
        fprintf(stderr, "usage: cache_bench DIRECTORY [FILES ...]\n");
        return 2;
    }
    allocator_release_in_background();
    bench b = {
        .dir = argv[1], .files = argc > 2 ? argv + 2 : usual, .n_files = argc > 2 ? argc - 2 : 4};
    b.runtime = runtime_new_uv(&o);
    runtime_run(b.runtime, bench_main, &b);
    runtime_free(b.runtime);
    return 0;
}
