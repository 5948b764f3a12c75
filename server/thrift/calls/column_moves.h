/* column_moves.h: moves the values of columns that are declared in a table that already has rows.
 *
 * Declared columns are stored apart from undeclared ones (columns.h), so their existing values must
 * move. That reads the whole table and runs in the background. Meanwhile reads look in both
 * locations, and queries on an index of such a column wait.
 *
 * A table extension records the host ID of the node that moves the values, and the columns ("ID
 * 0x6162"). After a restart, the next request for the table resumes the move. Values that are not
 * valid for the new type stay where they are: Thrift shows them, CQL does not.
 *
 * Thread: any worker. The move runs on worker 0, and stops once the node is no longer steady.
 */
#pragma once
#include "server/thrift/calls/calls.h"

typedef struct column_mover column_mover;
column_mover *column_mover_new(void);
column_mover *column_mover_free(column_mover *m);

/* Adds the extension if the new definition declares columns that the table does not. */
void column_moves_mark(thrift_context *x, const table *before, table_draft *after);
/* Starts the move if the table's extension names this node and no move is running. Any worker. */
void column_moves_resume(node *n, const table *t);
/* Waits until all values of the column have moved, and so are indexed. ERR_IO: timed out. */
int co_fn column_moves_await_column(thrift_context *x, const table *t, const column *c);
/* Waits briefly for the move, which is enough for a small table. */
void co_fn column_moves_await(thrift_context *x, const char *keyspace, const char *table);
