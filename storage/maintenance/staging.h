/* staging.h: prepares SSTables outside of any table, for storage_import.
 *
 * Thread: a plain stack of any thread, one at a time.
 * Errors: ERR_CORRUPT: the input is damaged; ERR_IO, ERR_NO_SPACE; ERR_CANCELLED once *stop is
 *         true. After an error an output file may be incomplete.
 */
#pragma once
#include "base/map.h"
#include "model/key.h"
#include "model/mutation.h"
#include "storage/sstable/sstable.h"

typedef struct staging {
    env *env;
    partitioner partitioner;
    sstable_write_options options; /* of new files */
    const key_range *ranges;       /* the keys that are wanted; sorted, disjoint */
    unsigned n_ranges;
    const atomic_bool *stop;
} staging;

bool staging_wants(const staging *s, bytes storage_key);
/* Returns 1 if all keys of the SSTable lie in the wanted ranges, s->ranges, and otherwise 0. */
int co_fn staging_wants_all(const staging *s, sstable *t, err_info *err);
/* Copies the wanted entries of an SSTable to the new file `to`, which is empty if there are none.
 * Returns 1, and writes nothing, if all entries are wanted. */
int co_fn staging_trim(const staging *s, const char *from, const char *to, err_info *err);

/* Rewrites these SSTables of a directory, in this order, without redundant entries. An entry is
 * redundant if the directory's other SSTables, and those rewritten before, give the same rows
 * without it.
 * An SSTable that keeps no entry becomes the empty file <generation>.empty. One that is missing is
 * skipped, and so is one with other hard links, whose rewrite would free no space. */
int co_fn staging_reduce(const staging *s, const char *directory, const uint64_t *generations,
                         size_t n, err_info *err);

/* The files below a directory, except in hidden folders. What cannot be read is left out. */
typedef struct file_census {
    uint64_t bytes;
    unsigned n;
    const char **sstables; /* their paths */
    map by_generation;     /* from a uint64_t to one of those paths */
} file_census;
file_census staging_count_files(env *e, const char *directory, arena *a);
/* Deletes those SSTables below a directory that have no other hard link. Errors are ignored. */
void staging_remove_unshared(env *e, const char *directory);
/* On worker 0: deletes the SSTables of a directory that are hard links to those of the table.
 * The table would otherwise assume that a snapshot has these files, and would never compact them
 * on a tight disk.
 */
struct storage;
int co_fn staging_remove_loaded(struct storage *s, const uuid *table, const char *directory,
                                err_info *err);

/* Sorts and merges mutations of one table in memory. */
typedef struct staged_rows staged_rows;
staged_rows *staged_rows_new(void);
staged_rows *staged_rows_free(staged_rows *x); /* NULL is fine; returns NULL */
int staged_rows_add(staged_rows *x, const staging *s, const mutation *m, err_info *err);
size_t staged_rows_bytes(const staged_rows *x);
/* Writes them to a new SSTable. */
int staged_rows_write(staged_rows *x, const staging *s, const char *path, err_info *err);
