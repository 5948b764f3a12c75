/* index_rows.h: reads the rows of the base table that an index names.
 *
 * Thread: any worker.
 */
#pragma once
#include "coordinator/derived/index/index_scan.h"
#include "storage/read/row_cursors.h"

typedef struct index_row {
    index_position at;
    uint64_t jumps;     /* candidates.jumps when the row was listed */
    found_row stored;   /* what the index cursor has seen of the row */
    read_result *found; /* set once the row is read */
} index_row;

typedef struct index_rows {
    uint32_t n, read; /* the first `read` of them are read */
    index_row *p;
} index_rows;

/* The command without its index clause and its token range. */
static inline read_command index_base_command(const read_command *cmd)
{
    read_command own = *cmd;
    own.index = (index_clause){.value = BYTES_NULL};
    own.from = own.to = BYTES_NULL;
    own.only = NULL;
    own.max_tombstones = 0;
    return own;
}

/* The state of one query's reads. It begins zeroed, and ends with row_cursors_done. */
typedef struct index_reader {
    row_cursors cursors;
    bool has_waited; /* a read has waited for the disk */
} index_reader;

/* Reads at least one more row, and stops when the rows take `room` bytes. */
int co_fn index_read_rows(index_reader *by, const index_query *q, index_rows *rows, size_t room);
