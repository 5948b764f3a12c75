/* column_moves.h: columns that are declared when there are rows already.
 *
 * Declared columns lie elsewhere than others (columns.h), so what rows have of one moves, in the
 * background: a large column family has it all to be read. Until then reads look in both places,
 * and queries by an index of such a column wait. The table says so by an extension: the id of the
 * node that moves, and the columns ("ID 0x6162"). That goes on after a restart as soon as somebody
 * asks for the table. Values that are none of the new type stay where they are: Thrift shows them,
 * CQL does not.
 *
 * Thread: as it says.
 */
#pragma once
#include "server/thrift/calls/calls.h"

typedef struct column_mover column_mover;
column_mover *column_mover_new(void);
column_mover *column_mover_free(column_mover *m);
/* Whether it is moving values. It stops once the node is no longer steady. */
bool column_mover_is_busy(const column_mover *m);

/* Adds the extension to a definition that declares what the table does not. */
void column_moves_mark(thrift_context *x, const table *before, table_draft *after);
/* Of a table with the extension: starts to move where this node is to and does not. Any worker. */
void column_moves_resume(node *n, const table *t);
/* Waits until all its values are where an index knows them. ERR_IO: not in time. */
int co_fn column_moves_await_column(thrift_context *x, const table *t, const column *c);
/* Gives a small table the time to be done with. */
void co_fn column_moves_await(thrift_context *x, const char *keyspace, const char *table);
