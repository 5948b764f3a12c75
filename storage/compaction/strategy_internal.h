/* strategy_internal.h: what the strategies share. A set is indexes into the table's files. */
#pragma once
#include "storage/compaction/strategy.h"

typedef struct table_files {
    const compaction_params *p;
    const strategy_file *at;
    unsigned n;
    int64_t now_s;
    arena *a;
} table_files;

typedef struct file_set {
    unsigned n, *at;
} file_set;

file_set file_set_new(const table_files *t); /* room for all files */
void file_set_add(file_set *s, unsigned i);
/* Those that may be chosen: neither busy nor set aside. */
file_set idle_files(const table_files *t);
bool file_is_idle(const strategy_file *f);

/* Orders a set; equal ones by generation. */
typedef int file_order(const strategy_file *a, const strategy_file *b);
void file_set_sort(const table_files *t, file_set *s, file_order *order);
file_order by_size, by_max_timestamp, by_first;

uint64_t file_set_bytes(const table_files *t, const file_set *s);

/* ---- strategy_runs.c ---- */
/* A set of files, seen as a table with one file for each run. */
typedef struct run_view {
    table_files runs;
    file_set all;      /* of `runs` */
    file_set *members; /* of the original table, by run */
} run_view;
run_view runs_of(const table_files *t, file_set *s); /* sorts s */
file_set files_of_runs(const run_view *v, const file_set *runs);

/* ---- strategy_shadows.c ---- */
bool file_is_expired(const strategy_file *f, int64_t gc_before_s);
/* Removes from the set each file whose tombstones may shadow rows of another file. Files that had
 * expired before expired_s do not count as such. Sorts s. */
void keep_shadowless(const table_files *t, file_set *s, int64_t expired_s);

/* ---- strategy_space.c ---- */
/* A compaction that the free space calls for. */
bool space_next(const table_files *t, const strategy_table *of, strategy_choice *ret);

/* ---- strategy_size_tiered.c ---- */
/* The hottest bucket with enough runs, at most max_threshold of them; n 0: none. Sorts s. */
file_set size_tiered_next(const table_files *t, file_set *s);
unsigned size_tiered_pending(const table_files *t, file_set *s);
/* How many runs are in buckets that have enough. Sorts s. */
unsigned size_tiered_waiting(const table_files *t, file_set *s);

/* ---- strategy_leveled.c ---- */
bool leveled_next(const table_files *t, strategy_choice *ret);
/* The level where so much can lie as one sorted run. */
unsigned leveled_home(const compaction_params *p, uint64_t bytes);
unsigned leveled_pending(const table_files *t);

/* ---- strategy_time_window.c ---- */
/* By window, the newest first; *ret_n of them. */
file_set *time_windows(const table_files *t, const file_set *s, unsigned *ret_n);
bool time_window_next(const table_files *t, strategy_choice *ret);
unsigned time_window_pending(const table_files *t);
