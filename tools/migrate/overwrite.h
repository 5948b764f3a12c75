/* overwrite.h: the writes that make a row of the target equal to the source's, as both were read.
 *
 * A cell is written at the source's write time, or else at the first one that replaces the target's
 * cell. CQL does not reveal the times of tombstones and row markers, so the caller reads the row
 * again, and repeats the writes at a later time while they have no effect.
 *
 * The target must have received every write of the application up to the horizon. No write here is
 * later than that, unless it replaces a single cell that is later already.
 *
 * Errors: the first one is kept in `error`, and ends the writes.
 */
#pragma once
#include "tools/migrate/difference.h"

typedef struct overwrite {
    layout *table;
    arena *scratch;
    const bytes *key;
    row_part part;            /* static or regular */
    const bytes *rows[SIDES]; /* NULL: that side has none */
    double read_s;
    int64_t horizon_us;
    int64_t floor_us, latest_us; /* no write is earlier; of the latest one. Initially INT64_MIN */
    int raises;
    err_info error;
} overwrite;

void overwrite_column(overwrite *o, const layout_column *c);
/* Creates or deletes the row itself. Call it after the columns. */
void overwrite_row(overwrite *o);
/* The number of leading key columns that the rows of a range share. The others have one order. */
unsigned overwrite_range_prefix(const layout *l);
/* Deletes the rows from o->key to `last`, unless the source has one of them. */
void overwrite_range(overwrite *o, const bytes *last, int64_t timestamp);
/* Adds the difference to a counter. */
void overwrite_counter(overwrite *o, const layout_column *c);
/* Deletes the row and adds the source's counters, since a single counter that is deleted can never
 * be incremented again. Static counters can only be deleted with a partition that the source lacks.
 */
void overwrite_counter_row(overwrite *o);
/* Makes the next writes later than the previous ones. False: the horizon does not allow that. */
bool overwrite_raise(overwrite *o);
