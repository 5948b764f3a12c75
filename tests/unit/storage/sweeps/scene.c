#include "tests/unit/storage/sweeps/scene.h"

#include "base/hash.h"
#include "storage/files/files.h"
#include "tests/sim/storage/rows.h"

enum { CHANGES = 50, NOW_S = 1 };

static void count_warning(void *arg, int64_t mono_us, const char *name, log_level level,
                          const char *text)
{
    (void)mono_us, (void)name, (void)text;
    ((scene *)arg)->warnings += level >= LOG_WARN;
}

/* Format 1 and format 2 store it in different places. */
static bytes columns_of(void *arg, const uuid *table, arena *a)
{
    (void)arg, (void)table, (void)a;
    return BYTES_LIT("column types");
}

static void ignore_pressure(void *arg)
{
    (void)arg;
}

const hint_store_options SCENE_HINTS = {"/n/hints", 256, .memory_bytes = 1 << 20, .compress = true,
                                        .on_pressure = ignore_pressure};

void scene_init(scene *x, uint64_t seed)
{
    *x = (scene){0};
    node_init(&x->n, seed);
    x->n.o.segment_bytes = 32 << 10;
    x->n.o.block_cache_bytes = 0;
    x->n.o.commit_failure = POLICY_IGNORE;
    x->n.o.columns_of = columns_of;
    x->n.o.large_value_bytes = 24;
    arena_init(&x->arena, 4096);
    x->rq = *REQUEST(x->n.e, &x->arena, &x->n.err);
    sim_log(x->n.sim, LOG_INFO, count_warning, x);
}

void scene_done(scene *x)
{
    sim_free(x->n.sim);
    arena_done(&x->arena);
    buf_done(&x->answer);
}

void scene_use_caches(scene *x)
{
    x->n.o.saved_caches_dir = "/n/caches";
    x->n.o.key_cache_min_files = 1;
    x->n.o.caches[CACHE_KEYS] = x->n.o.caches[CACHE_ROWS] = (cache_options){1 << 20, 3600};
}

int scene_try_start(scene *x)
{
    storage_table_options o = storage_table_defaults();
    o.compaction.enabled = false;
    o.compaction.min_sstable_bytes = 1024;
    o.compression.chunk_bytes = 1024;
    o.caching.rows_per_partition = x->n.o.caches[CACHE_ROWS].bytes ? 5 : 0;
    open_main(&x->n);
    if (x->n.result < 0)
        return x->n.result;
    storage_set_table(x->n.s, &TABLE, &o);
    storage_set_table(x->n.s, &OTHER, &o);
    return 0;
}

void scene_start(scene *x)
{
    if (scene_try_start(x) < 0)
        fprintf(stderr, "%s\n", x->n.err.text);
    check(x->n.result == 0);
}

void scene_stop(scene *x)
{
    close_main(&x->n);
}

typedef struct tree_walk {
    env *env;
    const char *path;
} tree_walk;

static void sync_tree(void *arg, const char *name)
{
    const tree_walk *parent = arg;
    autofree char *path = xprintf("%s/%s", parent->path, name);
    if (env_list(parent->env, path, sync_tree, &(tree_walk){parent->env, path}, NULL) == 0)
        check(env_sync_dir(parent->env, path, NULL) == 0);
}

void scene_sync_disk(scene *x)
{
    sync_tree(&(tree_walk){x->n.e, ""}, "n");
}

typedef struct file_count {
    const char *text;
    unsigned n;
} file_count;

static void count_file(void *arg, const char *name)
{
    file_count *count = arg;
    count->n += strstr(name, count->text) != NULL;
}

unsigned scene_count_files(scene *x, const char *text)
{
    file_count count = {text};
    int r = env_list(x->n.e, TABLE_PATH, count_file, &count, NULL);
    check(r == 0 || r == ERR_NOT_FOUND);
    return count.n;
}

void scene_write(scene *x, const uuid *table, uint64_t sequence, unsigned n)
{
    static kept_table unused; /* only counters depend on what was written before */
    const change_style style = {.now_us = env_now_us(x->n.e), .jitter_us = 3000000};
    uint32_t next_value = 2;
    random_state random;
    random_seed(&random, sequence);
    for (unsigned i = 0; i < n; i++) {
        change c;
        change_draw(&random, &style, &unused, &next_value, &c);
        if (i == 0) /* every file has a partition deletion; it covers few of the rows */
            c.deletion = (deletion){style.now_us - 2500000, (int32_t)(style.now_us / 1000000)};
        const mutation *m = change_mutation(&c, table, &x->arena);
        check(storage_apply(x->n.s, &x->rq, &m, 1, WRITE_LOGGED) == 0);
    }
}

void scene_fill(scene *x)
{
    scene_start(x);
    for (uint64_t file = 1; file <= 3; file++) {
        files_set_format(x->n.s, SSTABLE_FORMAT_1 + (unsigned)file);
        scene_write(x, &TABLE, file, CHANGES);
        check(storage_flush(x->n.s, &TABLE, &x->n.err) == 0);
    }
    scene_write(x, &TABLE, 4, CHANGES / 10);
    check(env_exists(x->n.e, LEGACY_FILE) && env_exists(x->n.e, THIRD_FILE));
}

int scene_read(scene *x, read_command c, buf *out)
{
    read_result *result;
    uint8_t digest[16];
    c.now_s = NOW_S;
    c.with_static = true;
    c.partition_limit = UINT32_MAX;
    c.limit = c.limit ? c.limit : UINT32_MAX;
    int r = storage_read(x->n.s, &x->rq, &c, &result);
    if (r < 0)
        return r;
    read_result_digest(&c, result, digest);
    buf_put(out, digest, sizeof digest);
    return 0;
}

uint64_t scene_rows(scene *x)
{
    buf digests = {0};
    if (scene_read(x, (read_command){.table = TABLE}, &digests) < 0 ||
        scene_read(x, (read_command){.table = OTHER}, &digests) < 0)
        fprintf(stderr, "%s\n", x->n.err.text);
    check(digests.n == 32);
    uint64_t hash = hash_fast(buf_view(&digests));
    buf_done(&digests);
    return hash;
}

static int by_bytes(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

bytes scene_bound(scene *x, unsigned nth)
{
    bytes all[PARTITIONS];
    for (unsigned i = 0; i < PARTITIONS; i++)
        all[i] = key_partition_prefix(x->n.o.partitioner, partition_key(i), &x->arena);
    qsort(all, PARTITIONS, sizeof *all, by_bytes);
    return all[nth];
}
