/* difference.h: compares a row of the source with the target's. */
#pragma once
#include "tools/migrate/stamps.h"

/* Byte for byte, except that a user type's value may lack its last null fields. */
bool values_equal(const type *t, bytes a, bytes b);
/* Returns what differs in a column ("value", "write time" or "TTL"), or NULL if nothing does. */
const char *difference_of_column(const layout *l, const layout_column *c, const bytes *source,
                                 const bytes *target);

typedef enum row_part { ROW_STATICS = 1, ROW_REGULARS = 2, ROW_WHOLE = 3 } row_part;

/* Whether the column belongs to the part. Key columns are regular. */
static inline bool part_has(row_part part, const layout_column *c)
{
    return part & (c->is_static ? ROW_STATICS : ROW_REGULARS);
}

/* The number of key columns that identify the part. */
static inline unsigned key_length(const layout *l, row_part part)
{
    return part == ROW_STATICS ? l->n_partition : l->n_key;
}

/* The first difference in a part of two rows, as verify prints it, or NULL. Either row may be NULL,
 * and then has null static columns. */
const char *difference_of_row(const layout *l, row_part part, const bytes *source,
                              const bytes *target, arena *a);
/* Whether the text of a difference describes a different write time. */
static inline bool difference_is_of_time(const char *difference)
{
    return strncmp(difference, "the write time", strlen("the write time")) == 0;
}
/* Whether the first n values of a key are valid on the target, which otherwise refuses the query.
 */
bool target_takes_key(const layout *l, const bytes *key, unsigned n);
