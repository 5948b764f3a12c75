/* unopened.h: SSTables that could not be opened at the start, and that the node started without.
 *
 * disk_failure_policy best_effort and ignore want it so; the others refuse the start, unless a
 * corrupt file may be healed (opens_without_corrupt). Nobody knows what is in such a file, so as
 * long as the manifest names it
 *
 *   - reads of its table fail here and find other replicas, as they do for a corrupt block: rows or
 *     the deletion of rows may be missing. Only best_effort goes on without one that the disk
 *     cannot read, as it does at any time;
 *   - no tombstone of its table is purged: the file may hold what it deletes.
 *
 * Every start tries it again, as do verify and scrub; what opens then joins its table. Scrub puts
 * the others into the table's `damaged/`, and with that they are lost.
 *
 * Thread:  unopened_check and unopened_any on any worker, the rest on worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/files/manifest.h"
#include "storage/table/table.h"

/* At the start: 0 when the node does without it, else the reason why it must not start. */
int unopened_add(storage *s, storage_table *t, manifest_file f, const err_info *why, err_info *err);
bool unopened_are_tolerated(const storage *s); /* by disk_failure_policy */
/* Whether there are some, and none of them is only missing or unreadable. */
bool unopened_are_corrupt(const storage_table *t);
bool unopened_any(const storage_table *t);
unsigned unopened_count(const storage_table *t); /* any thread */
void unopened_free(storage_table *t);            /* its list of them; none is fine */
/* May the table be read? */
int unopened_check(const storage *s, storage_table *t, err_info *err);
/* Opens what can be opened by now. The rest is told: so many sentences (arena_grow). */
unsigned co_fn unopened_retry(storage *s, storage_table *t, arena *a, const char ***ret);
/* For good. Alone with the table. */
int co_fn unopened_put_aside(storage *s, storage_table *t, unsigned *ret_n, err_info *err);
/* The table is emptied: edits for the manifest; and once they hold. */
void unopened_edit_removed(const storage_table *t, buf *edits);
void unopened_remove(storage *s, storage_table *t);

#define UNOPENED_DIRECTORY "damaged"
/* Gives a file a second name in the `damaged/` beside it, durably, which outlives its first. Blocks
 * on the disk. */
int unopened_keep_damaged(storage *s, const char *path, err_info *err);
