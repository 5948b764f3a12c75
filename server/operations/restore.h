/* restore.h: SSTables that come from a backup, checked against the schema; and the part of a
 * restore that needs the schema (storage/restore/restore.h has the rest).
 *
 * Thread: worker 0, unless it says otherwise.
 */
#pragma once
#include "model/schema/column_types.h"
#include "server/core/node.h"
#include "storage/maintenance/verify.h"

typedef struct schema_check {
    schema *schema; /* kept while the check is in use */
    const table *table;
    type_match match;
    bool values;        /* check cell values as well as keys; initially true */
    const char *advice; /* is appended to the message about a mismatch of types */
    unsigned n_unfit;   /* how many checks have failed; a file's first failure ends its check */
} schema_check;

entry_check schema_check_begin(schema_check *c, node *n, const uuid *table, type_match match);
void schema_check_end(schema_check *c);

/* A callback for storage_options that returns a table's column types. It may run on any thread. */
bytes restore_columns_of(void *node, const uuid *table, arena *a);

/* Call it at startup, once the schema is loaded. Checks restored tables, schedules the rebuild of
 * their indexes and views, imports SSTables that were copied into table directories, and warns of
 * rows that belong to no table. ERR_CORRUPT: restored files do not fit their table. */
int co_fn restore_finish(node *n, err_info *err);
/* Waits a few seconds for the rebuilds, enough for small tables. Call it before clients connect. */
int co_fn restore_await_builds(node *n, err_info *err);
