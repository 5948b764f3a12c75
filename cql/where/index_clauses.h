/* index_clauses.h: the conditions of a SELECT that indexes can answer, as clauses of its read.
 *
 * The replicas choose among them (coordinator/derived/index/index_plan.h).
 */
#pragma once
#include "cql/where/restrictions.h"

/* Sets cmd->index, or leaves it empty if the rows are read by their key. *ret_nothing is set, and
 * never cleared, if no row can match. */
int co_fn index_clauses_bind(const restrictions *w, exec *x, read_command *cmd, bool *ret_nothing);
