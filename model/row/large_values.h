/* large_values.h: rows without the large values that a read does not need.
 *
 * A read may name the columns whose values it needs, the `valued` columns. The cells of the others
 * still decide whether a row exists, and show whether replicas differ. So they stay in the row with
 * their timestamps, but a large value may be omitted: it is then empty.
 *
 * Such rows can be merged. Where only the values decide between two cells, the wrong one may win,
 * but it differs from the right one only in value and ttl. A digest ignores both in these columns.
 * A row that lacks a value must never be stored or cached.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

enum { LARGE_VALUE_BYTES = 32 << 10 };

/* Selects the large values that a read needs. All sources of the read share it. */
typedef struct value_filter {
    const column_filter *valued;
    bool has_omitted; /* a source has omitted a value */
} value_filter;

/* Whether a read needs the value of the cell. A NULL filter needs all. */
bool cell_is_valued(const cell *c, const column_filter *valued);
/* Omits the large values that are not needed. Returns by how much the encoded row gets shorter. */
size_t row_omit_values(row *r, value_filter *f);
