/* view_diff.h: how a row of a materialized view differs from what its table says, and the write
 * that corrects it.
 *
 * Only what a reader can see counts. The correction has the table's own timestamps where these win.
 * Where the view has something newer, it takes the lowest timestamp that wins, so that later writes
 * to the table still reach the view.
 *
 * Thread: pure functions.
 */
#pragma once
#include "model/row/row.h"

typedef enum view_difference {
    VIEW_EQUAL,
    VIEW_ORPHAN,  /* the table has no such row */
    VIEW_MISSING, /* the view has none */
    VIEW_STALE,   /* values or their expiry differ */
    VIEW_DIFFERENCES
} view_difference;

typedef struct view_pair {
    const row *have; /* in the view, merged; NULL: nothing */
    const row *want; /* view_derive of the table's row, at the same key; NULL: nothing */
    bool other_key;  /* whether view_other_column finds a column */
    int64_t now_s;
} view_pair;

view_difference view_compare(const view_pair *p, arena *a);
/* Returns the write that corrects a pair that differs. It is safe only if the table was read from
 * all replicas, after the view was read. Otherwise the view may be the one that is right. */
row *view_correction(const view_pair *p, arena *a);
