/* intake.h: SSTables made of entries that come in order from another node (export.h).
 *
 * Pages are written to a new file as they come; publishing makes it a part of the table, whole or
 * not at all, and durable. What was not published leaves nothing behind, whatever ends the node.
 *
 * What comes is checked: keys ascend, and every entry can be read.
 *
 * Owner:   one coroutine.
 * Thread:  worker 0; the work is done on a thread for long work.
 * Errors:  ERR_CORRUPT: entries that make no sense; ERR_INVALID: the table was dropped; ERR_IO,
 *          ERR_NO_SPACE. After one the file is gone; the intake may be used on from where the last
 *          one was published.
 * Suspend: all but intake_new, intake_hurry and intake_bytes.
 */
#pragma once
#include "storage/maintenance/export.h"

typedef struct intake intake;
intake *intake_new(storage *s, const uuid *table);
void intake_hurry(intake *x, bool hurried); /* for the next pages; env_give_way */
int co_fn intake_put(intake *x, bytes page, err_info *err);
uint64_t intake_bytes(const intake *x); /* in the file that is not published yet */
int co_fn intake_publish(intake *x, err_info *err);
intake *co_fn intake_free(intake *x); /* NULL is fine; returns NULL */
