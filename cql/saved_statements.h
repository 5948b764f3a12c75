/* saved_statements.h: keeps prepared statements across a restart, so that clients need not prepare
 * them again.
 *
 * The cache is written to a file soon after it changes, and at a stop. No request waits for that.
 * A start loads only the texts. The first execution analyzes a statement as after a schema change,
 * so it is unprepared if its columns have changed. Every execution checks permissions anyway.
 *
 * Owner:   the node, which closes it before it frees the cql.
 * Thread:  worker 0.
 * Errors:  are logged. The file is only a cache.
 * Format:  docs/internals/formats.md, "saved caches".
 */
#pragma once
#include "cql/cql.h"

typedef struct saved_statements saved_statements;

/* Loads the saved statements into the cache, and starts saving its changes. Call it before the
 * first request. The directory must outlive the result. */
saved_statements *co_fn saved_statements_open(cql *q, env *e, const char *directory);
/* Saves the last changes of the prepared statement cache, and frees x. NULL is fine; returns
 * NULL. */
saved_statements *co_fn saved_statements_close(saved_statements *x);
