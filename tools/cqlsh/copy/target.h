/* target.h: the table that is copied, and which of its columns.
 *
 * Owner: all lives in the arena.
 */
#pragma once
#include "tools/cqlsh/copy/statement.h"
#include "tools/cqlsh/shell.h"

typedef struct copy_column {
    const char *name;
    int position; /* in the primary key; -1 for other columns */
    bool partition, counter, is_static;
    bool checked; /* it has constraints */
} copy_column;

typedef struct copy_target {
    const char *keyspace, *table;
    uint32_t n_all; /* partition key, clustering key, the others by name */
    copy_column *all;
    uint32_t n; /* those that are copied, in their order in the file */
    const copy_column **columns;
    bool named; /* the statement lists the columns */
    /* Whether the client's timestamps can order its writes. A transactional table replaces them,
     * and a retry with the same timestamp doubles the elements of a list. */
    bool takes_timestamps;
} copy_target;

int copy_target_read(shell *s, const copy_statement *c, arena *a, copy_target *ret, err_info *e);
const copy_column *copy_target_find(const copy_target *t, bytes name);
/* Appends the column names in CQL syntax, separated by commas. */
void copy_put_names(buf *out, const copy_column *const *columns, uint32_t n);
void copy_put_name(buf *out, const char *name);
