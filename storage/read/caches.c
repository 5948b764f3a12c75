/* caches.c: see caches.h. */
#include "storage/read/caches.h"

#include "base/hash.h"
#include "storage/cache/hot_rows.h"
#include "storage/files/files.h"
#include "storage/files/filter_loader.h"
#include "storage/read/read_internal.h"

enum { FORMAT = 1, HEADER_BYTES = 14, FILE_MAX = 1 << 30, KEYS_PER_TURN = 16 };
static const uint8_t MAGIC[4] = "ILCK";
static const char *const NAMES[CACHES_N] = {[CACHE_KEYS] = "KeyCache", [CACHE_ROWS] = "RowCache"};

/* What is known of the caches beside what is in them. Worker 0. */
struct cache_keeper {
    bool started;
    uint64_t keys_to_save[CACHES_N]; /* 0: all */
};

struct cache_keeper *caches_new(storage *s)
{
    struct cache_keeper *k = xzalloc(sizeof *k);
    for (cache_kind kind = 0; kind < CACHES_N; kind++) {
        s->caches[kind] = lru_cache_new(s->o.caches[kind].bytes);
        k->keys_to_save[kind] = s->o.caches[kind].keys_to_save;
    }
    const fifo_lender lender = {s->o.hot_rows_may_grow ? files_lend_to_rows : NULL, s->files};
    s->hot_rows = hot_rows_new(s->o.hot_rows_bytes, s->env->workers, &lender);
    return k;
}

struct cache_keeper *caches_free(storage *s)
{
    for (cache_kind kind = 0; kind < CACHES_N; kind++)
        s->caches[kind] = lru_cache_free(s->caches[kind]);
    s->hot_rows = hot_rows_free(s->hot_rows);
    free(s->keeper);
    return NULL;
}

static char *caches_path_of(const storage *s, cache_kind kind)
{
    return xprintf("%s/%s.db", s->o.saved_caches_dir, NAMES[kind]);
}

/* Whether a range read is long, so that it should not fill the block cache. It is not if it asks
 * for only a few rows, or the table is small. Its blocks are then cached like those of a read by
 * key. */
bool caches_is_long_scan(const reading *r)
{
    enum { SHORT_SCAN_ROWS = 100, SMALL_TABLE_SHARE = 8 };
    if (!r->command->resume_key.p && r->command->limit <= SHORT_SCAN_ROWS)
        return false;
    uint64_t small = r->storage->o.block_cache_bytes / SMALL_TABLE_SHARE, uncompressed = 0;
    for (unsigned i = 0; i < r->version->n_sstables && uncompressed <= small; i++)
        uncompressed += sstable_get_stats(r->version->sstables[i])->data_bytes;
    return uncompressed > small;
}

/* ---- saving ---- */

typedef struct saving {
    storage *storage;
    cache_kind kind;
    buf keys;
    int result;
    err_info err;
} saving;

static void caches_put_key(void *arg, bytes key)
{
    buf_vbytes(&((saving *)arg)->keys, key);
}

/* Header: magic, version, kind, partitioner, CRC of the two and the keys. */
static uint32_t check_of(cache_kind kind, partitioner p, bytes keys)
{
    const uint8_t whose[] = {(uint8_t)kind, (uint8_t)p};
    return hash_crc32(hash_crc32(0, bytes_of(whose, sizeof whose)), keys);
}

static void write_keys(void *arg)
{
    saving *x = arg;
    storage *s = x->storage;
    buf out = {0};
    autofree char *path = caches_path_of(s, x->kind);
    buf_put(&out, MAGIC, sizeof MAGIC);
    buf_be32(&out, FORMAT);
    buf_u8(&out, (uint8_t)x->kind);
    buf_u8(&out, (uint8_t)s->o.partitioner);
    buf_be32(&out, check_of(x->kind, s->o.partitioner, buf_view(&x->keys)));
    buf_bytes(&out, buf_view(&x->keys));
    x->result = env_mkdirs(s->env, s->o.saved_caches_dir, &x->err);
    if (x->result == 0)
        x->result = env_write_file(s->env, path, buf_view(&out), &x->err);
    buf_done(&out);
}

static void co_fn save(storage *s, cache_kind kind)
{
    uint64_t most = s->keeper->keys_to_save[kind];
    saving x = {.storage = s, .kind = kind};
    lru_cache_walk(s->caches[kind], most ? most : UINT64_MAX, caches_put_key, &x);
    if (x.keys.n)
        env_offload(s->env, POOL_IO, write_keys, &x);
    if (x.result < 0)
        log_warn(s->env->log, "Failed to save the %s: %s", NAMES[kind], x.err.text);
    buf_done(&x.keys);
}

void caches_save(storage *s)
{
    must_be_home(s);
    for (cache_kind k = 0; k < CACHES_N; k++)
        if (s->keeper->started && s->o.saved_caches_dir && s->o.caches[k].save_period_s)
            save(s, k);
}

/* ---- loading ---- */

typedef struct loading {
    storage *storage;
    cache_kind kind;
    arena arena; /* of the file */
    vec(bytes) keys;
    int result;
    err_info err;
} loading;

static int not_ours(loading *l, const char *path, const char *why)
{
    return err_set(&l->err, ERR_CORRUPT, "%s %s", path, why);
}

/* A table's id and the partition prefix of storage keys, of this partitioner. */
static bool is_key(partitioner p, bytes key)
{
    enum { ID = sizeof(uuid) };
    return key.n > ID && key_partition_length(p, bytes_of(key.p + ID, key.n - ID)) == key.n - ID;
}

static int parse_keys(loading *l, const char *path, bytes content)
{
    partitioner p = l->storage->o.partitioner;
    reader r = reader_of(content);
    bytes magic = rd_take(&r, sizeof MAGIC);
    if (r.bad || memcmp(magic.p, MAGIC, sizeof MAGIC) != 0 || rd_be32(&r) != FORMAT)
        return not_ours(l, path, "is not a saved cache that this version supports");
    uint8_t kind = rd_u8(&r), whose = rd_u8(&r);
    uint32_t check = rd_be32(&r);
    if (r.bad || check != check_of(kind, whose, bytes_of(r.p, rd_left(&r))))
        return not_ours(l, path, "is damaged");
    if (kind != l->kind || whose != p)
        return not_ours(l, path, "belongs to another node or cache");
    while (rd_left(&r)) {
        bytes key = rd_vbytes(&r);
        if (r.bad || !is_key(p, key))
            return not_ours(l, path, "has a malformed key");
        vec_push(&l->keys, key);
    }
    return 0;
}

static void caches_read_keys(void *arg)
{
    loading *l = arg;
    autofree char *path = caches_path_of(l->storage, l->kind);
    bytes content;
    l->result = env_read_file(l->storage->env, path, FILE_MAX, &l->arena, &content, &l->err);
    if (l->result == 0)
        l->result = parse_keys(l, path, content);
}

/* True: it is cached again. */
static bool co_fn warm(storage *s, cache_kind kind, bytes key)
{
    uuid id;
    memcpy(id.b, key.p, sizeof id.b);
    storage_table *t = table_find(s, &id);
    TABLE_HOLD(t, s->env);
    if (!t)
        return false;
    arena a;
    arena_init(&a, 4096);
    read_command c = {
        .table = id, .partitioner = s->o.partitioner, .now_s = env_now_us(s->env) / 1000000};
    bytes prefix = bytes_of(key.p + sizeof id.b, key.n - sizeof id.b);
    table_version *whole = table_version_ref(t);
    reading r = {.storage = s,
                 .deadline = NO_DEADLINE,
                 .table = t,
                 .version = table_version_slice(whole, prefix),
                 .counters = table_counters_of(t, s->env->worker),
                 .command = &c,
                 .arena = &a};
    bool warmed = kind == CACHE_ROWS ? read_warm_head(&r, prefix) : read_warm_places(&r, prefix);
    table_version_leave(s, whole);
    arena_done(&a);
    return warmed;
}

/* From the end: the most recently used come first in the file, and are to be so in the cache. */
static unsigned co_fn warm_all(const loading *l)
{
    storage *s = l->storage;
    unsigned warmed = 0;
    for (size_t i = l->keys.n; i-- > 0 && !background_is_stopping(&s->tasks);) {
        warmed += warm(s, l->kind, l->keys.p[i]);
        if (i % KEYS_PER_TURN == 0)
            env_yield(s->env);
    }
    return warmed;
}

static void co_fn caches_load(storage *s, cache_kind kind)
{
    loading l = {.storage = s, .kind = kind};
    arena_init(&l.arena, 4096);
    env_offload(s->env, POOL_IO, caches_read_keys, &l);
    unsigned warmed = l.result == 0 ? warm_all(&l) : 0;
    if (l.result == 0)
        log_info(s->env->log, "%s: reloaded %u of %zu saved partitions", NAMES[kind], warmed,
                 l.keys.n);
    else if (l.result != ERR_NOT_FOUND)
        log_warn(s->env->log, "Starting with an empty %s: %s", NAMES[kind], l.err.text);
    vec_done(&l.keys);
    arena_done(&l.arena);
}

/* ---- in the background ---- */

typedef struct keeper {
    storage *storage;
    cache_kind kind;
} keeper;

static void co_fn keep_cache(void *arg)
{
    keeper *k = arg;
    storage *s = k->storage;
    uint32_t period_s = s->o.caches[k->kind].save_period_s;
    if (lru_cache_is_on(s->caches[k->kind]))
        caches_load(s, k->kind);
    while (period_s && background_sleep_us(&s->tasks, period_s * INT64_C(1000000)))
        save(s, k->kind);
    free(k);
}

void storage_start_caches(storage *s)
{
    must_be_home(s);
    if (s->keeper->started)
        return;
    s->keeper->started = true;
    filter_loader_start(s);
    for (cache_kind kind = 0; kind < CACHES_N && s->o.saved_caches_dir; kind++) {
        keeper *k = xmalloc(sizeof *k);
        *k = (keeper){s, kind};
        background_spawn(&s->tasks, keep_cache, k);
    }
}

/* ---- by hand ---- */

void storage_cache_figures(storage *s, cache_kind kind, cache_figures *ret)
{
    must(kind < CACHES_N);
    lru_cache_get_figures(s->caches[kind], ret);
}

void storage_set_cache_capacity(storage *s, cache_kind kind, uint64_t bytes)
{
    must(kind < CACHES_N);
    lru_cache_set_capacity(s->caches[kind], bytes);
}

void storage_set_keys_to_save(storage *s, cache_kind kind, uint64_t keys)
{
    must(kind < CACHES_N);
    s->keeper->keys_to_save[kind] = keys;
}

uint64_t storage_keys_to_save(const storage *s, cache_kind kind)
{
    must(kind < CACHES_N);
    return s->keeper->keys_to_save[kind];
}

void storage_clear_cache(storage *s, cache_kind kind)
{
    must(kind < CACHES_N);
    lru_cache_clear(s->caches[kind], BYTES_EMPTY);
}

typedef struct forgetting {
    storage *storage;
    uuid table;
} forgetting;

static void do_forget(void *arg)
{
    const forgetting *f = arg;
    for (cache_kind kind = 0; kind < CACHES_N; kind++)
        lru_cache_clear(f->storage->caches[kind], bytes_of(f->table.b, sizeof f->table.b));
}

static void co_fn forget_table(void *arg)
{
    forgetting f = *(forgetting *)arg;
    env_offload(f.storage->env, POOL_LONG, do_forget, &f);
}

void caches_forget(storage *s, const uuid *table)
{
    background_spawn(&s->tasks, forget_table, &(forgetting){s, *table});
}
