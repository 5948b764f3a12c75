/* row_checks.h: enforces a table's CHECK and NOT NULL constraints on a mutation.
 *
 * Nothing is read, so a write to a row must have every NOT NULL column. Deletions pass, except that
 * of a NOT NULL column alone. CQL itself refuses a null that is assigned to a checked column.
 *
 * Nothing in a row may be newer than its NOT NULL values, or expire later. So a deletion that
 * covers one of them, in this mutation or in any other, also covers all that was written with it.
 *
 * Errors: ERR_INVALID, and those of request_checkpoint.
 */
#pragma once
#include "coordinator/replicas/patterns.h"
#include "model/mutation.h"
#include "model/schema/schema.h"
#include "runtime/request.h"

int co_fn row_checks_run(const request *rq, pattern_cache *patterns, const table *t,
                         const mutation *m);
