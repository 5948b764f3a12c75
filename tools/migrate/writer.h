/* writer.h: writes the source's rows of one table to the target. A repeated row changes nothing.
 *
 * Owner:  writer_free(). It has a connection of its own.
 * Errors: a row that the target cannot take is refused (refusal.h). Another failure of a write is
 *         reported with migrate_problem(), and fails the next call.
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

typedef struct writer_guesses {
    uint64_t untimed;  /* rows that revealed no write time at all */
    uint64_t expiring; /* other rows of which all cells expire, and so their marker too */
} writer_guesses;
writer_guesses writer_guesses_of(const writer *w);
