/* writer.h: writes the source's rows of one table to the target. A repeated row changes nothing.
 *
 * Owner:  writer_free(). It has a connection of its own.
 * Errors: a row that the target refuses is reported with migrate_problem(), and fails the next
 * call.
 */
#pragma once
#include "tools/migrate/layout.h"

typedef struct writer writer;

writer *writer_new(layout *l);
writer *writer_free(writer *w);
/* Prepares the statements. */
int writer_connect(writer *w, err_info *e);
/* Queues the current row of a scan of the source. */
int writer_put(writer *w, const cursor *source, err_info *e);
/* Waits until the target has all rows. */
int writer_flush(writer *w, err_info *e);
/* Rows so far that revealed no write time at all. */
uint64_t writer_untimed_rows(const writer *w);
