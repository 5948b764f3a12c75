/* log_table.h: the definition of a table's change log, which follows from that of the table.
 *
 * The log is stored in system_schema like any table, because drivers read it there. Its columns are
 * numbered after those of the base table, so a write finds them without a lookup, and they keep
 * their cells when a key column is renamed.
 *
 * Thread: pure functions. Results live in the arena.
 */
#pragma once
#include "model/schema/table_history.h"

#define CDC_LOG_SUFFIX "_scylla_cdc_log"

/* The column_id of the log's own columns. */
enum {
    CDC_OPERATION = 1,
    CDC_TIMESTAMP,
    CDC_TTL,
    CDC_END_OF_BATCH,
    CDC_FIRST_KEY, /* first of the ids of the partition key columns, then the clustering columns */
};

/* Return the column ids of cdc$deleted_X and cdc$deleted_elements_X. Column X itself has the same
 * id as in the base table. */
static inline column_id cdc_deleted_id(column_id x)
{
    return x ^ 0x5bd1e995;
}
static inline column_id cdc_deleted_elements_id(column_id x)
{
    return x ^ 0x9e3779b9;
}

/* Returns the type that a column of the base table has in the log. */
const type *cdc_value_type(const type *base, arena *a);

/* Moves cdc$timestamp to the end of SELECT *, so that the other columns have ScyllaDB's positions.
 * Other tables keep their order. So does an undated log (generation.h): drivers cache the order of
 * a prepared statement, and nodes of release 0.4.0 may answer the same statement. */
void cdc_order_selection(const table *t, const column **order, unsigned n);

/* Builds the definition of the log for a complete table draft that has CDC enabled. The log gets
 * the id that the draft's options name. Returns ERR_INVALID if the table cannot have a log. */
int cdc_log_draft(const table_draft *base, arena *a, table_draft *ret, err_info *err);

/* Calls schema_put_table, and creates, alters or drops the table's log to match. old may be NULL.
 * Can fail with ERR_INVALID. */
int cdc_put_table(const schema_edit *e, const schema_reach *reach, const table_draft *d,
                  const table *old, err_info *err);
/* Calls schema_drop_table for the table and for its log. */
void cdc_drop_table(const schema_edit *e, const table *t);
/* ERR_INVALID "Cannot <action> ..." if t is a log. */
int cdc_refuse_log(const table *t, const char *action, err_info *err);
