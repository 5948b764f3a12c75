/* ranges.h: works through a token range, and around the partitions that cannot be read, as for
 * their tombstones.
 *
 * Errors: such a partition is reported with migrate_problem(), and counted in layout.unreadable.
 */
#pragma once
#include "tools/migrate/layout.h"

typedef struct range_work {
    layout *table;
    int last_side; /* fn reads the sides from SOURCE up to this one */
    int (*fn)(void *arg, span s, err_info *e);
    void *arg;
} range_work;

/* Calls fn for the parts [from, to) of RING_PARTS. After ERR_READ_FAILURE, it calls fn again for
 * each piece that can be read. The first call may have got rows of an unreadable partition. */
int range_run(const range_work *w, uint32_t from, uint32_t to, err_info *e);
/* Fails if a partition of the table was left out. */
int range_check_all_read(const layout *l, err_info *e);
