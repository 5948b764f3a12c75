/* excise.h: removes the damage from a table whose rows other replicas can restore.
 *
 * A corrupt block may have held tombstones that the other replicas have purged. The rows that they
 * deleted may still be in any SSTable. So all live data of the damaged ranges that is old enough to
 * be covered goes too, in the same manifest edit as the corrupt files. Tombstones stay.
 *
 * Nothing is deleted from the disk. Corrupt files go to the table's `damaged/`, and the others that
 * lose rows stay in a snapshot `pre-heal-...`.
 *
 * Thread:  worker 0. Suspend: functions marked co_fn.
 * Errors:  those of a scrub. After an error the table has all of its damage, or none.
 */
#pragma once
#include <stdatomic.h>

#include "storage/maintenance/maintenance.h"

typedef struct table_damage {
    const atomic_bool *stop; /* set by the caller: the work ends soon after it becomes true */
    uint64_t *generations;   /* of the corrupt files that are open */
    unsigned n_files, n_unopened;
    key_range *ranges; /* where they have lost entries: whole tokens, sorted and disjoint */
    unsigned n_ranges;
    /* The newest timestamp that a purgeable tombstone lost from the open files can have, or
     * NO_TIMESTAMP if they had none. Live data of the ranges is discarded up to this timestamp,
     * which the caller may change. */
    int64_t discarded_us;
    int64_t newest_us; /* the greatest timestamp in the table's open files */
} table_damage;

/* The tables with a file that was found to be corrupt, except those being verified or scrubbed. */
unsigned storage_list_damaged(storage *s, arena *a, uuid **ret);
/* The least and the greatest timestamp of what those files of a table may have lost. It is the
 * widest span if a file cannot be opened, or if none is known to be corrupt. */
typedef struct time_span {
    int64_t first_us, last_us;
} time_span;
time_span storage_corrupt_times(storage *s, const uuid *table);
/* Fails with the error of a file of the table that could not be opened, unless disk_failure_policy
 * lets a node start without it. */
int storage_check_opened(storage *s, const uuid *table, err_info *err);
/* Reads the files that were found to be corrupt, or all. The result is in the request's arena.
 * Without all_files, a file that is missing or has an I/O error fails the call. */
int co_fn storage_find_damage(storage *s, request *rq, const uuid *table, bool all_files,
                              table_damage *d);
/* Flushes the table and replaces the files. Adds the losses of the corrupt files to *sum. Returns
 * ERR_CORRUPT if there is more damage than d describes. */
int co_fn storage_excise(storage *s, const uuid *table, const table_damage *d,
                         storage_scrubbed *sum, err_info *err);
