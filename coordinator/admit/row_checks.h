/* row_checks.h: enforces a table's CHECK and NOT NULL constraints on a mutation.
 *
 * Nothing is read, so a write to a row must have every NOT NULL column. Deletions pass, except that
 * of a NOT NULL column alone. CQL itself refuses a null that is assigned to a checked column.
 *
 * A mutation must not itself leave such a column null: nothing in a row may expire after its NOT
 * NULL values, or survive a deletion of the same mutation that covers one of them.
 *
 * Errors: ERR_INVALID, and those of request_checkpoint.
 */
#pragma once
#include "coordinator/admit/patterns.h"
#include "model/mutation.h"
#include "model/schema/schema.h"
#include "runtime/request.h"

int co_fn row_checks_run(const request *rq, pattern_cache *patterns, const table *t,
                         const mutation *m);
