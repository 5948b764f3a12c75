/* peer_bench.c: LevelDB under the load of storage_load.h. With -DROCKSDB it is RocksDB, whose C API
 * differs only in its prefix and its options; bench/storage.py builds that. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "bench/programs/storage_load.h"

#ifdef ROCKSDB
#include <rocksdb/c.h>
#define DB(name) rocksdb_##name
#else
#include <leveldb/c.h>
#define DB(name) leveldb_##name
#endif

typedef DB(t) database;

enum { BLOOM_BITS = 10 };

static void check(const char *error)
{
    if (!error)
        return;
    fprintf(stderr, "peer_bench: %s\n", error);
    exit(1);
}

#ifdef ROCKSDB
static void set_options(rocksdb_options_t *o, const storage_load *l)
{
    static const int compressions[] = {rocksdb_no_compression, rocksdb_snappy_compression,
                                       rocksdb_lz4_compression, rocksdb_zlib_compression};
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    rocksdb_block_based_options_set_block_cache(table, rocksdb_cache_create_lru(l->cache_bytes));
    rocksdb_block_based_options_set_filter_policy(
        table, rocksdb_filterpolicy_create_bloom_full(BLOOM_BITS));
    rocksdb_options_set_block_based_table_factory(o, table);
    rocksdb_options_set_compression(o, compressions[l->compression]);
}

/* Flushes, and waits for the compactions that follow. */
static void settle(database *db)
{
    char *error = NULL;
    rocksdb_wait_for_compact_options_t *o = rocksdb_wait_for_compact_options_create();
    rocksdb_wait_for_compact_options_set_flush(o, 1);
    rocksdb_wait_for_compact(db, o, &error);
    rocksdb_wait_for_compact_options_destroy(o);
    check(error);
}

/* Without a copy of the value. */
static void get(database *db, const rocksdb_readoptions_t *o, const uint8_t *key, char **error)
{
    rocksdb_pinnableslice_destroy(rocksdb_get_pinned(db, o, (const char *)key, KEY_BYTES, error));
}
#else
/* Snappy is its only compression. */
static void set_options(leveldb_options_t *o, const storage_load *l)
{
    leveldb_options_set_cache(o, leveldb_cache_create_lru(l->cache_bytes));
    leveldb_options_set_filter_policy(o, leveldb_filterpolicy_create_bloom(BLOOM_BITS));
    leveldb_options_set_compression(o, l->compression == LOAD_PLAIN ? leveldb_no_compression
                                                                    : leveldb_snappy_compression);
}

/* It cannot wait for its own compactions. */
static void settle(database *db)
{
    leveldb_compact_range(db, NULL, 0, NULL, 0);
}

static void get(database *db, const leveldb_readoptions_t *o, const uint8_t *key, char **error)
{
    size_t n;
    leveldb_free(leveldb_get(db, o, (const char *)key, KEY_BYTES, &n, error));
}
#endif

/* The part of one thread. */
typedef struct share {
    const storage_load *load;
    database *db;
    uint64_t steps, random;
    pthread_t thread;
} share;

static void *fill(void *arg)
{
    share *s = arg;
    DB(writeoptions_t) *o = DB(writeoptions_create)();
    DB(writebatch_t) *batch = DB(writebatch_create)();
    uint8_t key[KEY_BYTES];
    char *error = NULL;
    for (uint64_t i = 1; i <= s->steps; i++) {
        load_next_key(s->load, &s->random, key);
        const char *value = (const char *)load_next_value(&s->random);
        DB(writebatch_put)(batch, (const char *)key, KEY_BYTES, value, VALUE_BYTES);
        if (i % OPS_PER_TURN && i < s->steps)
            continue;
        DB(write)(s->db, o, batch, &error);
        DB(writebatch_clear)(batch);
        check(error);
    }
    DB(writebatch_destroy)(batch);
    DB(writeoptions_destroy)(o);
    return NULL;
}

static void *read_randomly(void *arg)
{
    share *s = arg;
    DB(readoptions_t) *o = DB(readoptions_create)();
    uint8_t key[KEY_BYTES];
    char *error = NULL;
    for (uint64_t i = 0; i < s->steps; i++) {
        load_next_key(s->load, &s->random, key);
        get(s->db, o, key, &error);
        check(error);
    }
    DB(readoptions_destroy)(o);
    return NULL;
}

static uint64_t scan(database *db)
{
    DB(readoptions_t) *o = DB(readoptions_create)();
    DB(iterator_t) *it = DB(create_iterator)(db, o);
    uint64_t n = 0;
    for (DB(iter_seek_to_first)(it); DB(iter_valid)(it); DB(iter_next)(it))
        n++;
    DB(iter_destroy)(it);
    DB(readoptions_destroy)(o);
    return n;
}

static uint64_t run_threads(const storage_load *l, database *db, void *(*fn)(void *arg))
{
    share *shares = calloc(l->threads, sizeof *shares);
    uint64_t each = load_steps(l) / l->threads;
    if (!shares)
        abort();
    for (unsigned i = 0; i < l->threads; i++) {
        shares[i] = (share){l, db, each, load_seed(l, i)};
        check(pthread_create(&shares[i].thread, NULL, fn, &shares[i]) ? "no thread" : NULL);
    }
    for (unsigned i = 0; i < l->threads; i++)
        pthread_join(shares[i].thread, NULL);
    free(shares);
    return each * l->threads;
}

static void run_operation(const storage_load *l, database *db)
{
    double began_s = load_now_s();
    if (!strcmp(l->operation, "fill")) {
        load_report(l, began_s, run_threads(l, db, fill));
        settle(db);
    } else if (!strcmp(l->operation, "read")) {
        load_report(l, began_s, run_threads(l, db, read_randomly));
    } else if (!strcmp(l->operation, "scan")) {
        load_report(l, began_s, scan(db));
    } else {
        check("the operations are fill, read and scan");
    }
}

int main(int argc, char **argv)
{
    storage_load l = load_parse(argc, argv);
    char *error = NULL;
    DB(options_t) *o = DB(options_create)();
    DB(options_set_create_if_missing)(o, 1);
    DB(options_set_write_buffer_size)(o, l.memtable_bytes);
    set_options(o, &l);
    database *db = DB(open)(o, l.dir, &error);
    check(error);
    for (int i = 0; i < l.n_operations; i++) {
        l.operation = l.operations[i];
        run_operation(&l, db);
    }
#ifdef ROCKSDB
    /* The filters and indexes, which are outside the block cache. */
    uint64_t readers_bytes;
    if (rocksdb_property_int(db, "rocksdb.estimate-table-readers-mem", &readers_bytes) == 0)
        printf("table_readers_bytes %llu\n", (unsigned long long)readers_bytes);
#endif
    DB(close)(db);
    return 0;
}
