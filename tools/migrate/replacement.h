/* replacement.h: keeps copy from destroying counters and lists, which write times do not protect.
 *
 * Each row in which one is replaced is saved for undo. During a migration, the target has a part of
 * the source's increments and elements. If it has more, the sides may be exchanged, so the number
 * of such rows is limited as in a repair.
 *
 * Errors: ERR_INVALID if the limit is reached; those of the undo file.
 */
#pragma once
#include "tools/migrate/overwrite.h"

/* Whether the target's value of a column has increments or cells that the source's lacks. */
bool replacement_loses(const overwrite *o, const layout_column *c);
/* Whether a repair would give a cell of the target a shorter TTL. Call it only for a column that
 * differs, and only if the source has all of the target's cells. */
bool replacement_shortens_ttl(const overwrite *o, const layout_column *c);
/* Call it before the target's counters or lists are made equal to the source's. *count is the
 * number of the table's rows that have lost something. */
int replacement_admit(const overwrite *o, uint64_t *count, err_info *e);
