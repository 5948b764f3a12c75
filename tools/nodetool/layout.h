/* layout.h: which lines, labels and columns nodetool prints.
 *
 * Ilion's own layout never changes, because scripts for its releases read it. NODETOOL_LAYOUT=5.0
 * selects that of Cassandra 5.0. The layout is chosen once, before a command runs. The two differ
 * in many unrelated details, so each formatter asks where it prints one.
 */
#pragma once
#include <stdbool.h>

#include "base/errors.h"

/* `name` is the variable's value; NULL or "" selects Ilion's own layout. ERR_INVALID. */
int layout_choose(const char *name, err_info *err);
bool layout_is_5(void);
