/* mutation_check.h: validates a decoded mutation that did not come from a statement.
 *
 * A mutation that passes has only what statements could have written to the table: keys, bounds
 * and paths in their one encoding, valid values, and cells of the right kind for their columns.
 *
 * Thread: pure. Errors: ERR_INVALID.
 */
#pragma once
#include "model/schema/schema.h"

/* Removes from m what belongs to dropped columns. The arena is scratch. */
int mutation_check(const table *t, mutation *m, arena *a, err_info *err);
