/* timeout.h: ScyllaDB's USING TIMEOUT.
 *
 * The timeout covers the whole execution: one page of a SELECT, with all its reads. Of several
 * timeouts, as in a batch, the shortest applies. It replaces the timeout of a service level.
 *
 * Errors: ERR_INVALID for a value that is no whole number of milliseconds.
 */
#pragma once
#include "cql/terms/term.h"

int co_fn compile_timeouts(compiler *c, statement *s);
/* Sets the request's deadline from a statement that is bound to x->values. */
int co_fn exec_apply_timeouts(exec *x, const statement *s);
