/* storage_load.c: see storage_load.h. */
#include "bench/programs/storage_load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { POOL_BYTES = 1 << 20, MEMTABLES_MIB = 64, CACHE_MIB = 8 };

static uint8_t pool[POOL_BYTES + VALUE_BYTES];

static uint64_t next_random(uint64_t *state)
{
    *state += 0x9e3779b97f4a7c15;
    uint64_t z = *state;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9;
    z = (z ^ (z >> 27)) * 0x94d049bb133111eb;
    return z ^ (z >> 31);
}

/* The second half of each value repeats the first. */
static void fill_pool(void)
{
    uint64_t state = 7;
    for (size_t i = 0; i < sizeof pool; i++)
        pool[i] = i % VALUE_BYTES < VALUE_BYTES / 2 ? (uint8_t)next_random(&state)
                                                    : pool[i - VALUE_BYTES / 2];
}

static _Noreturn void exit_with_usage(const char *program)
{
    fprintf(stderr,
            "usage: %s [-c none|snappy|lz4|deflate] [-r READS] [-m CACHE_MIB] [-w MEMTABLES_MIB] "
            "[-l] ENTRIES THREADS DIRECTORY fill|read|scan|delete|compact ...\n",
            program);
    exit(2);
}

static bool parse_compression(const char *name, load_compression *ret)
{
    static const char *const names[] = {"none", "snappy", "lz4", "deflate"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (!strcmp(name, names[i])) {
            *ret = (load_compression)i;
            return true;
        }
    return false;
}

storage_load load_parse(int argc, char **argv)
{
    storage_load l = {.compression = LOAD_LZ4,
                      .cache_bytes = CACHE_MIB << 20,
                      .memtable_bytes = MEMTABLES_MIB << 20};
    for (int c; (c = getopt(argc, argv, "c:r:m:w:l")) >= 0;)
        if (c == 'r')
            l.reads = strtoull(optarg, NULL, 10);
        else if (c == 'm')
            l.cache_bytes = strtoul(optarg, NULL, 10) << 20;
        else if (c == 'w')
            l.memtable_bytes = strtoul(optarg, NULL, 10) << 20;
        else if (c == 'l')
            l.leveled = true;
        else if (c != 'c' || !parse_compression(optarg, &l.compression))
            exit_with_usage(argv[0]);
    if (argc - optind < 4)
        exit_with_usage(argv[0]);
    l.entries = strtoull(argv[optind], NULL, 10);
    l.threads = (unsigned)strtoul(argv[optind + 1], NULL, 10);
    l.dir = argv[optind + 2];
    l.operations = argv + optind + 3;
    l.n_operations = argc - optind - 3;
    if (!l.entries || !l.threads)
        exit_with_usage(argv[0]);
    if (!l.reads)
        l.reads = l.entries;
    fill_pool();
    return l;
}

uint64_t load_steps(const storage_load *l)
{
    return !strcmp(l->operation, "delete") ? l->entries / 2
           : !strcmp(l->operation, "read") ? l->reads
                                           : l->entries;
}

/* Reads draw other keys than writes did. */
uint64_t load_seed(const storage_load *l, unsigned thread)
{
    return thread + 1000 * (uint64_t)l->operation[0];
}

void load_next_key(const storage_load *l, uint64_t *state, uint8_t ret[KEY_BYTES])
{
    uint64_t n = next_random(state) % l->entries;
    for (int i = KEY_BYTES - 1; i >= 0; i--, n /= 10)
        ret[i] = (uint8_t)('0' + n % 10);
}

const uint8_t *load_next_value(uint64_t *state)
{
    return pool + next_random(state) % (POOL_BYTES / VALUE_BYTES) * VALUE_BYTES;
}

static double clock_s(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

double load_now_s(void)
{
    return clock_s(CLOCK_MONOTONIC);
}

void load_report(const storage_load *l, double began_s, uint64_t steps)
{
    printf("%s ops_per_second %.0f ops %llu cpu_s %.2f\n", l->operation,
           (double)steps / (load_now_s() - began_s), (unsigned long long)steps,
           clock_s(CLOCK_PROCESS_CPUTIME_ID));
    fflush(stdout);
}
