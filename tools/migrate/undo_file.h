/* undo_file.h: the rows of the target that a repair has replaced. Each run has its own file.
 *
 *   file     "ilion-migrate undo\n" | records, of which the last is the end
 *   record   u32 length | u32 CRC-32 of the length | u32 CRC-32 of the rest | u8 kind | body
 *   row      vbytes keyspace | vbytes table | vbytes table id | u8 row_part | u64 read_us |
 *            values key | values columns | values before | values wanted | values ttls |
 *            values hosts
 *   outcome  vint number of the row, from 0 | u64 latest_us | values times
 *   values   vint n | n nullable values
 *
 * A row is on disk before the repair writes it. Its outcomes follow later, unless the repair was
 * interrupted.
 *
 * Owner: embeds; undo_file_close().
 */
#pragma once
#include <stdio.h>

#include "base/arena.h"
#include "base/errors.h"

typedef struct saved_values {
    unsigned n;
    const bytes *p; /* NULL if n is 0 */
} saved_values;

typedef struct undo_row {
    const char *keyspace, *table, *table_id;
    uint8_t part;
    int64_t read_us;
    saved_values key;
    saved_values columns; /* what identifies each one */
    /* The target's value, write time and TTL of each column. Empty if the target had no row. */
    saved_values before;
    saved_values wanted; /* the source's value of each column; empty if it had no row */
    /* For each wanted value, a u32 TTL for each of its cells; 0 if the cell does not expire. */
    saved_values ttls;
    saved_values hosts; /* the host ids of the target; only the first row has them */
} undo_row;

/* What the repair has left in a row. */
typedef struct undo_outcome {
    uint64_t number;
    int64_t latest_us;  /* the latest timestamp of the repair's writes */
    saved_values times; /* the write times of each column; empty if there is no row */
} undo_outcome;

typedef enum undo_kind { UNDO_END, UNDO_ROW, UNDO_OUTCOME } undo_kind;
typedef struct undo_record {
    undo_row row;
    undo_outcome outcome;
} undo_record;

typedef struct undo_file {
    const char *path;
    const char *const *candidates; /* paths for a new file; the first that works becomes `path` */
    FILE *stream;                  /* NULL: nothing is written or read yet */
    uint64_t rows;                 /* written */
} undo_file;

/* Returns when the row is on disk. The first one creates the file, which must not exist. */
int undo_file_add_row(undo_file *f, const undo_row *r, err_info *e);
int undo_file_add_outcome(undo_file *f, const undo_outcome *o, err_info *e);
/* Marks the file as complete, if there is one. After a failure it looks interrupted. */
void undo_file_end(undo_file *f);
/* Reads the next record into the arena, and returns its undo_kind. ERR_CORRUPT: it is damaged or
 * missing. After undo_file_close() it begins again. */
int undo_file_next(undo_file *f, arena *a, undo_record *ret, err_info *e);
void undo_file_close(undo_file *f);
