/* strategy_sim.h: a table of SSTables in memory that obeys a strategy: files are flushed, choices
 * run side by side and end in any order, some are given up. Every choice is checked. */
#pragma once
#include "runtime/random.h"
#include "storage/compaction/strategy.h"

enum { ENTRY_BYTES = 1000, SIM_KEYS = 20000, SIM_RUNNING = 4, SIM_FILES = 4096 };

typedef struct sim_entry {
    uint32_t key;
    int64_t timestamp;
} sim_entry;

typedef struct sim_file {
    strategy_file f;
    unsigned n;
    sim_entry *entries; /* by key */
    uint8_t keys[8];    /* first, last */
} sim_file;

typedef struct sim_running {
    unsigned n, level;
    uint64_t generations[SIM_FILES], max_output_bytes;
} sim_running;

typedef struct sim_table {
    compaction_params p;
    random_state rng;
    int64_t now_s, timestamp;
    unsigned n, n_running;
    sim_file files[SIM_FILES];
    sim_running running[SIM_RUNNING];
    uint64_t generation, flushed_bytes, written_bytes, compactions, given_up;
    int64_t newest[SIM_KEYS]; /* what was written last */
} sim_table;

sim_table *strategy_sim_new(const compaction_params *p, uint64_t seed);
void strategy_sim_free(sim_table *t);
/* A flush of n entries of any keys, all written at the table's timestamp and the n - 1 before. */
void sim_flush(sim_table *t, unsigned n);
/* Starts what the strategy wants, or ends something that runs; false: nothing was to be done. */
bool sim_step(sim_table *t);
void sim_settle(sim_table *t); /* until nothing is to be done */
/* Everything written last is there, no level overlaps in itself. */
void sim_check(const sim_table *t);
