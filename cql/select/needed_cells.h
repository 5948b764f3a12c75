/* needed_cells.h: the cells and values that a SELECT uses, so that its reads can leave out others.
 */
#pragma once
#include "cql/select/select.h"

/* Sets the plan's `queried`, `valued`, `narrow` and `elements` from its terms and restrictions. */
void needed_cells_plan(select_plan *p, arena *a);
/* Returns the filter for one execution of a plan with `narrow`, or NULL to read whole rows. */
const column_filter *co_fn needed_cells_bind(const select_plan *p, exec *x);
