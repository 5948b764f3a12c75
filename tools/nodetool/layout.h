/* layout.h: which lines, labels and columns nodetool prints.
 *
 * Ilion's own layout never changes, because scripts for its releases read it. NODETOOL_LAYOUT=5.0
 * selects that of Cassandra 5.0. The layout is chosen once, before a command runs. The two differ
 * in many unrelated details, so each formatter asks where it prints one.
 */
#pragma once
#include <stdbool.h>

#include "base/errors.h"

/* Selects nodetool's output layout by the value of NODETOOL_LAYOUT: "5.0" for that of Cassandra
 * 5.0, and NULL or "" for Ilion's own. Fails with ERR_INVALID for any other. */
int layout_choose(const char *name, err_info *err);
bool layout_is_5(void);
