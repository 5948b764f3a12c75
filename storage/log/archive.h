/* archive.h: finished commit log segments are copied away by a command of the administrator, and
 * brought back by another.
 *
 * Archiving: a coroutine on worker 0 runs the command for one finished segment after the other, the
 * oldest first. A segment is deleted only when that succeeded; if it fails, the segment is kept and
 * tried again, with growing pauses. An empty file <segment>.archived says that it was done, as long
 * as the segment stands: what a crash interrupts is done again, what was done is not. Continuous
 * backup may give up segments that have piled up; the command still gets them.
 *
 * Restoring: at start, before the replay, the command is run for every segment in the directories
 * that the log does not have. With a point in time the replay leaves out what is later than it; a
 * file RESTORED in the commit log's directory notes that time, and from which segment on the node
 * wrote after it: so later starts lose nothing of that, and leave out the same again, whether the
 * point in time is still set or not.
 *
 * Thread: worker 0.
 * Errors: of a restore: ERR_IO with what the command said last; the start is refused.
 */
#pragma once
#include "runtime/env.h"
#include "storage/core/options.h"

struct archive *archive_new(void);
struct archive *archive_free(struct archive *a); /* returns NULL */

/* ---- at start, in this order ---- */
/* Removes what is left of segments that are gone. */
void archive_sweep(storage *s);
/* Brings segments back. Holds the data directory's lock already. */
int co_fn archive_restore(storage *s, err_info *err);
/* Segments with an id below are replayed up to that timestamp only (INT64_MAX: whole). */
typedef struct restore_bound {
    int64_t until;
    uint64_t below;
} restore_bound;
int archive_read_bound(storage *s, restore_bound *ret, err_info *err);
/* Was this segment of an earlier run archived (or restored) already? */
bool archive_was_done(storage *s, uint64_t segment);
/* The replay is done, and a new log begun. */
int archive_write_bound(storage *s, err_info *err);
/* Begins; ends when the storage closes. `archived`, a co_fn, is told that one more segment is. */
typedef void archive_hook(storage *s);
void archive_start(storage *s, archive_hook *archived);

/* Any worker: a segment is finished. */
void archive_request(void *storage, env *e);
/* Finishes the segments that have records. All earlier records are archived once
 * archive_has_reached(*ret_last). */
int co_fn archive_rotate(storage *s, uint64_t *ret_last, err_info *err);
bool archive_has_reached(storage *s, uint64_t segment);
/* Makes the archiver retry a failed segment now, without waiting for its pause to end. */
void archive_retry(storage *s);
/* Waits until all finished segments are archived, one of them fails, or one takes too long. */
void co_fn archive_finish(storage *s);
/* The storage is closing: kills a command that still runs. */
void archive_stop(storage *s);
uint64_t archive_count(const storage *s); /* segments that this run archived */
