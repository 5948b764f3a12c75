/* index_internal.h: entries as index_read.c takes them, whatever the layout of their index. */
#pragma once
#include "coordinator/index/indexes.h"

typedef struct index_entry {
    bytes position;
    int64_t timestamp;
} index_entry;

typedef struct index_entries {
    uint32_t n;
    index_entry *p; /* by position */
    bool more;
} index_entries;

/* What is looked for: entries that fit the search and lie between two positions (null: no
 * bound). */
typedef struct index_wish {
    const read_command *cmd;
    const index_def *index;
    const index_search *search;
    key_range between;
    index_position after; /* index_list_rows resumes here; a null key: where the command starts */
} index_wish;

/* What an entry names, and its row once it was read (index_rows.c). */
typedef struct index_row {
    index_position at;
    int64_t timestamp; /* of the entry */
    read_result *found;
} index_row;

typedef struct index_rows {
    uint32_t n, read; /* the first ones are read */
    index_row *p;
} index_rows;

/* The command for rows that an index names: it no longer asks by the index. */
static inline read_command index_base_command(const read_command *cmd)
{
    read_command own = *cmd;
    own.index = (index_clause){.value = BYTES_NULL};
    own.from = own.to = BYTES_NULL;
    own.max_tombstones = 0;
    return own;
}

/* Reads more of them, at least one, until they take so much memory. */
int co_fn index_read_rows(coordinator *c, request *rq, const read_command *cmd, index_rows *rows,
                          size_t room);

/* Without entries: the table's next rows, or its partitions, that the command's key, range and
 * slices select. */
int co_fn index_list_rows(coordinator *c, request *rq, const index_wish *w, index_rows *ret,
                          bool *ret_more);
/* Do the entries name rows, or else partitions? */
static inline bool index_names_rows(const index_def *ix)
{
    return ix->column->kind == COLUMN_CLUSTERING || ix->column->kind == COLUMN_REGULAR;
}

/* Those of an ordered index, as many as are worth a scan. */
int co_fn index_scan_values(coordinator *c, request *rq, const index_wish *w, index_entries *ret);
