/* budget.h: max_schema_memory, the limit on what clients may define.
 *
 * It counts the definitions (model/schema/schema_size.h) and the compiled size of each pattern of a
 * constraint. Only a client's change is checked, by its coordinator, before it is built or stored.
 * So a schema from storage or from a peer always opens, and a change that does not enlarge the
 * schema always passes.
 *
 * Owner:  the coordinator.
 * Thread: worker 0, during a schema change.
 * Errors: ERR_TOO_LARGE, and those of request_yield.
 */
#pragma once
#include "coordinator/coordinator.h"

typedef struct schema_budget schema_budget;
schema_budget *schema_budget_new(size_t max_bytes); /* 0: no limit */
schema_budget *schema_budget_free(schema_budget *b);

/* Checks that the rows of a schema change fit in the budget. */
int co_fn schema_budget_check(coordinator *c, request *rq, const schema *old, const mutations *ms);

/* The patterns that one statement has defined so far. */
typedef struct pattern_total {
    size_t bytes;
    int64_t compile_ns;
} pattern_total;
/* Adds a pattern to the total. Returns false if the pattern is invalid. */
bool co_fn schema_budget_add_pattern(coordinator *c, bytes text, pattern_total *total);
/* Refuses a statement early, before its rows are made, if its patterns alone cost too much. */
int schema_budget_check_patterns(coordinator *c, const pattern_total *total, err_info *err);
