/* table_entry.h: stored entries in the terms of a table's definition.
 *
 * Storage keeps keys, clusterings and numbered cells without knowing the schema; here they are
 * taken apart by it, and checked against it.
 *
 * Thread: pure functions; what they give lives in the arena or shares the input's memory.
 */
#pragma once
#include "model/read/read.h"
#include "model/schema/schema.h"

/* One cell as wire values. */
typedef struct wire_cell {
    const type *path_type; /* of a collection's element; NULL else */
    bytes path;
    bool is_spelling; /* no element, but the key of one as it was written */
    int field;        /* of a user type; -1 else */
    const type *type; /* of the value; NULL: there is none (a set's element, a tombstone) */
    bytes value;
} wire_cell;
/* False when the path is not one of such a column. */
bool wire_cell_of(const column *col, const cell *c, arena *a, wire_cell *ret);

/* Does an entry (key.h: part and what follows it in the key) fit the table: the partition key's
 * parts, the clustering's, and with `values` the paths and values of the row's cells? Columns that
 * the table has not (any more) are passed over. ERR_CORRUPT. */
int table_check_entry(const table *t, bool values, uint8_t part, bytes partition_key, bytes rest,
                      bytes value, arena *a, err_info *err);

/* Cells of dropped columns do not come back, not even when the column does. r may be NULL. */
void row_forget_dropped(const table *t, row *r);
void partition_forget_dropped(const table *t, const partition *p);
/* The same for the result of a command. Replicas count rows that have only such cells, so a
 * partition may have reached the command's limit with rows that do not exist. If they outnumber
 * spare_rows, that sets lacks_rows: only a read with a higher limit finds the rows that follow. */
void read_result_forget_dropped(const table *t, const read_command *c, read_result *r);

/* The filter for a read that looks only at these columns, whose ids ascend. It refers to `ids`. */
const column_filter *table_column_filter(const table *t, const column_id *ids, uint32_t n,
                                         arena *a);
