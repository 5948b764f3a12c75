/* staging.h: prepares SSTables outside of any table, for storage_import.
 *
 * Thread: a plain stack of any thread, one at a time.
 * Errors: ERR_CORRUPT: the input is damaged; ERR_IO, ERR_NO_SPACE; ERR_CANCELLED once *stop is
 *         true. After an error an output file may be incomplete.
 */
#pragma once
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
/* Copies the wanted entries of an SSTable to the new file `to`, which is empty if there are none.
 * Returns 1, and writes nothing, if all entries are wanted. */
int staging_trim(const staging *s, const char *from, const char *to, err_info *err);

/* Sorts and merges mutations of one table in memory. */
typedef struct staged_rows staged_rows;
staged_rows *staged_rows_new(void);
staged_rows *staged_rows_free(staged_rows *x); /* NULL is fine; returns NULL */
int staged_rows_add(staged_rows *x, const staging *s, const mutation *m, err_info *err);
size_t staged_rows_bytes(const staged_rows *x);
/* Writes them to a new SSTable. */
int staged_rows_write(staged_rows *x, const staging *s, const char *path, err_info *err);
