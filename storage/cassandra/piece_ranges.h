/* piece_ranges.h: range tombstones, from the source's clustering order to the table's.
 *
 * The two orders can differ although the types match. A range then becomes several that cover the
 * same rows. One that cannot be translated is refused (piece.h), and never dropped.
 */
#pragma once
#include "storage/cassandra/piece.h"
#include "storage/cassandra/statistics.h"

/* A position before (CK_BEFORE) or after (CK_AFTER) the rows that begin with the values. CK_END is
 * after the row that has only these values, and before the longer ones. */
typedef struct range_bound {
    const bytes *values;
    unsigned n;
    uint8_t side;
} range_bound;

/* Sets p->orders, from the file's header or the source's schema. They live in the arena. */
void piece_find_orders(piece *p, const statistics *s, arena *a);
/* May change the place. */
void piece_delete_range(piece *p, range_bound start, range_bound end, deletion d);
