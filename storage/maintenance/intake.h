/* intake.h: makes SSTables of the windows that another node sends (export_window.h).
 *
 * Pages are written to new files as they arrive. Publishing adds these files to the table,
 * atomically and durably. Unpublished data leaves no files behind, however the node stops.
 *
 * The input is validated: keys must ascend, every entry must be readable, and every block must
 * match its checksum.
 *
 * Owner:   one coroutine.
 * Thread:  worker 0; the work is done on a thread for long work.
 * Errors:  ERR_PROTOCOL: a page fails the checks; ERR_INVALID: the table was dropped; ERR_IO,
 *          ERR_NO_SPACE. After an error the unpublished files are gone, and the intake can continue
 *          from the last publication.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/maintenance/export_window.h"

typedef struct intake intake;
/* stream_s: when the stream began. Compaction treats the files of one stream as one. */
intake *intake_new(storage *s, const uuid *table, int64_t stream_s);
/* The pages of a window, in order. Publish after its last, and not before. */
int co_fn intake_put_items(intake *x, bytes page, err_info *err);
int co_fn intake_publish(intake *x, err_info *err);
intake *co_fn intake_free(intake *x); /* NULL is fine; returns NULL */
