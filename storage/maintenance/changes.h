/* changes.h: which data of a table arrived when, for incremental repair.
 *
 * Repair numbers its rounds. The manifest gives each new SSTable the table's current round,
 * whatever brought the file and whatever timestamps it has, and a compaction's outputs get the
 * latest round of its inputs. So a file with a round below r has only data from before round r
 * began here.
 *
 * A query by time needs no round. It reads the files that were created since then, which may also
 * have older data.
 *
 * The epoch is a random number that changes whenever the table may have lost rows: when files are
 * removed by anything but a compaction, and with a manifest that has no epoch. What a repair has
 * established holds only within one epoch.
 *
 * Thread:  worker 0, but storage_list_changes on any worker.
 * Errors:  ERR_CORRUPT, ERR_IO, ERR_NO_SPACE.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "model/read/changes.h"
#include "runtime/request.h"
#include "storage/core/options.h"

/* Flushes the table and begins the round, unless it or a later one has begun. Rounds are times in
 * milliseconds. *ret_epoch is not 0. */
int co_fn storage_begin_round(storage *s, const uuid *table, uint64_t round, uint64_t *ret_epoch,
                              err_info *err);
/* Makes the table's current rows survive a power failure. Set is_logged if they are in the commit
 * log. */
int co_fn storage_sync_table(storage *s, const uuid *table, bool is_logged, err_info *err);
/* Records that all ranges of the table were repaired since this time, so compaction may mix the
 * earlier rounds. */
void storage_set_compared(storage *s, const uuid *table, uint64_t at_ms);

/* Whether listing the changes since this round would read most of a large table. */
bool storage_has_mostly_changed(storage *s, const uuid *table, uint64_t round);
/* The page is in the request's arena. */
int co_fn storage_list_changes(storage *s, request *rq, const change_query *q, change_page *ret);
/* Estimates the size of a range in the table's SSTables. A null `to` means the end of the ring. */
uint64_t co_fn storage_range_bytes(storage *s, const uuid *table, bytes from, bytes to);
