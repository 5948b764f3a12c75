/* storage_load.h: the load that storage_bench and peer_bench put on their engines. The entries are
 * those of RocksDB's db_bench: 16-byte keys, and 100-byte values that compress to half.
 *
 *     PROGRAM [-c none|snappy|lz4|deflate] [-r READS] [-m CACHE_MIB] [-w MEMTABLES_MIB] [-l]
 *             ENTRIES THREADS DIRECTORY fill|read|scan|delete|compact ...
 *
 * fill: ENTRIES random writes with the log on, into an empty store, then (not timed) a flush and
 * the compactions that follow. read: READS random point reads (as many as ENTRIES). scan: all
 * entries in order. Only for Ilion: delete, half as many random deletions; compact, a major
 * compaction; -l, leveled compaction instead of size-tiered.
 *
 * Random keys come from [0, ENTRIES), so some are written twice and some reads find nothing. Each
 * operation prints "NAME ops_per_second N ops N cpu_s N", with the CPU time since the start.
 */
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    KEY_BYTES = 16,
    VALUE_BYTES = 100,
    OPS_PER_TURN = 16, /* writes that share an append to the log, in every engine */
};

typedef enum load_compression { LOAD_PLAIN, LOAD_SNAPPY, LOAD_LZ4, LOAD_DEFLATE } load_compression;

typedef struct storage_load {
    const char *dir;
    uint64_t entries, reads;
    size_t cache_bytes, memtable_bytes;
    unsigned threads;
    char **operations;
    int n_operations;
    const char *operation; /* the running one */
    load_compression compression;
    bool leveled;
} storage_load;

/* Prints the usage and exits if the arguments are wrong. */
storage_load load_parse(int argc, char **argv);
/* These return the number of steps of the running operation, and a thread's initial random state
 * for it. */
uint64_t load_steps(const storage_load *l);
uint64_t load_seed(const storage_load *l, unsigned thread);
void load_next_key(const storage_load *l, uint64_t *state, uint8_t ret[KEY_BYTES]);
const uint8_t *load_next_value(uint64_t *state);
double load_now_s(void);
void load_report(const storage_load *l, double began_s, uint64_t steps);
