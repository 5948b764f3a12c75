/* plain.h: a fast path that reads the most common rows without building a `row`.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

enum { PLAIN_CELLS = 16 };
/* A plain row is not empty, has a single timestamp, does not expire and deletes nothing. It has at
 * most PLAIN_CELLS cells and no collections. */
typedef struct plain_row {
    int64_t timestamp;
    bool marker;
    unsigned n;
    column_id columns[PLAIN_CELLS]; /* of the cells, ascending */
} plain_row;

/* Returns false if the row is not plain. The caller must then use row_decode, which may find that
 * it is malformed. */
bool plain_row_decode(bytes encoded, plain_row *ret);
