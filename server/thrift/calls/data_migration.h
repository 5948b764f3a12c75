/* data_migration.h: what is stored follows a change of a column family's definition.
 *
 * Declared columns lie elsewhere than others (columns.h): one that is forgotten moves before
 * anybody is told, one that is declared in the background (column_moves.h). And a value must be one
 * of its new type, for all that reads it counts on that.
 *
 * Thread: the worker's. Errors: ERR_INVALID, the coordinator's.
 */
#pragma once
#include "server/thrift/calls/calls.h"

typedef struct data_migration {
    thrift_target before;
    const table_draft *after;
} data_migration;

/* Before the definition changes: refuses what does not fit, copies what moves. Nobody sees copies
 * yet; doing it again changes nothing. */
int co_fn data_migration_prepare(thrift_context *x, const data_migration *c);
/* Afterwards: moves what has been written meanwhile, and takes the originals away. */
int co_fn data_migration_finish(thrift_context *x, const data_migration *c);

typedef struct data_migration_count {
    size_t moved, left; /* left: values that do not fit */
} data_migration_count;
/* Moves what rows have of declared columns to where those lie. */
int co_fn data_migration_move_declared(thrift_context *x, const thrift_target *t,
                                       data_migration_count *ret);
