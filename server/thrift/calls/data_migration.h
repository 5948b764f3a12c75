/* data_migration.h: adapts stored data to a change of a column family's definition.
 *
 * Declared columns are stored apart from undeclared ones (columns.h). A column that is no longer
 * declared is copied before the schema changes. A newly declared one moves in the background
 * (column_moves.h). Every value must be valid for its new type, because readers rely on that.
 *
 * Thread: the worker's. Errors: ERR_CONFIG, and those of the coordinator.
 */
#pragma once
#include "server/thrift/calls/calls.h"

typedef struct data_migration {
    thrift_target before;
    const table_draft *after;
} data_migration;

/* Before the definition changes: validates the values, and copies those that move. The copies are
 * not visible yet, and a repeated call changes nothing. */
int co_fn data_migration_prepare(thrift_context *x, const data_migration *c);
/* After the definition has changed: moves values written meanwhile, and deletes the originals. */
int co_fn data_migration_finish(thrift_context *x, const data_migration *c);

typedef struct data_migration_count {
    size_t moved, left; /* left: values that are invalid for the type */
} data_migration_count;
/* Moves the values of declared columns into the static row. */
int co_fn data_migration_move_declared(thrift_context *x, const thrift_target *t,
                                       data_migration_count *ret);
