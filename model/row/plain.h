/* plain.h: most rows, read without making a row of them.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

enum { PLAIN_CELLS = 16 };
/* It is not empty; all of it has one timestamp, does not expire and deletes nothing; a few cells,
 * no collections. */
typedef struct plain_row {
    int64_t timestamp;
    bool marker;
    unsigned n;
    column_id columns[PLAIN_CELLS]; /* of the cells, ascending */
} plain_row;

/* False: row_decode has to read it, and may say that it is malformed. */
bool plain_row_decode(bytes encoded, plain_row *ret);
