/* value_blocks.h: in format 4, each large value of a row has a block of its own.
 *
 * The row is stored as a stub, in which these values are empty. The stub ends its block, and the
 * value blocks follow at once, in the same section. They are numbered, compressed, checked and
 * cached like other blocks, but their index records mark them, and cursors step over them.
 *
 * Owner:   both structures embed, and begin zeroed.
 * Thread:  one.
 * Errors:  those of table_cursor.h.
 * Suspend: functions marked co_fn.
 * Format:  docs/internals/formats.md, "SSTable format 4".
 */
#pragma once
#include "model/row/large_values.h"
#include "storage/sstable/table_cursor.h"

/* ---- writing ---- */

typedef struct split_row {
    buf stub;
    vec(bytes) values; /* they point into the encoded row */
} split_row;

/* Splits a row into a stub and its values of at least min_bytes. Returns false if the row must be
 * stored whole. */
bool split_row_set(split_row *s, bytes encoded, size_t min_bytes);
void split_row_done(split_row *s);

/* ---- reading ---- */

typedef struct joined_row {
    value_filter *filter; /* NULL: all values are read */
    buf row;
    size_t charged;   /* the bytes charged to the cursor's account */
    uint32_t missing; /* the large values of the cursor's stub, until joined_row_load */
} joined_row;

/* Finds out whether the cursor stands on a stub. Call it after each move of a cursor in a file of
 * format 4. */
int co_fn joined_row_arrive(joined_row *j, table_cursor *c, err_info *err);
/* If it does, reads the needed values and makes the complete row the cursor's value. */
int co_fn joined_row_load(joined_row *j, table_cursor *c, err_info *err);
/* Frees the last row. The structure can be used again. */
void joined_row_release(joined_row *j, const table_cursor *c);
