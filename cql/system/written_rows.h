/* written_rows.h: what clients write to system.size_estimates and system.table_estimates.
 *
 * Cassandra stores these tables and rewrites them every five minutes, so a client can plant figures
 * until then. Here the rows are computed on each read. Writes are kept in memory, on the node that
 * received them, and are merged over the computed rows until five minutes after the last one.
 *
 * Owner:  one per cql.
 * Thread: any worker. Nothing suspends.
 */
#pragma once
#include "cql/system/virtual.h"

typedef struct written_rows written_rows;
written_rows *written_rows_new(void);
written_rows *written_rows_free(written_rows *w);

/* The mutations are of the two tables. ERR_INVALID: they do not fit, and nothing was written. */
int written_rows_add(exec *x, const write_request *request);
/* Removes the computed rows too. Returns 0. */
int written_rows_truncate(exec *x, const table *t);
/* Applies the writes to the rows that the table's provider has made. */
void written_rows_merge(virtual_rows *v);
