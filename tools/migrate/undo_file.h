/* undo_file.h: the rows of the target that a repair has replaced. Each run has its own file.
 *
 *   file    "ilion-migrate undo\n" | records
 *   record  u32 length | u32 CRC-32 | vbytes keyspace | vbytes table | u64 hash of the table's id
 * and columns | u8 row_part | u64 time of the read (us) | values: key | before | wanted values vint
 * n | n nullable values; n is 0 for a row that does not exist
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

typedef struct undo_record {
    const char *keyspace, *table;
    uint64_t definition;
    uint8_t part;
    int64_t read_us;
    saved_values key;
    saved_values before; /* the target's row, as layout.h reads it */
    saved_values wanted; /* the source's value of each column */
} undo_record;

typedef struct undo_file {
    const char *path;
    FILE *stream; /* NULL: nothing is written or read yet */
} undo_file;

/* Returns when the record is on disk. The first one creates the file, which must not exist. */
int undo_file_add(undo_file *f, const undo_record *r, err_info *e);
/* 1: it has read the next record, into the arena. 0: the end, or a last record that is torn. */
int undo_file_next(undo_file *f, arena *a, undo_record *ret, err_info *e);
void undo_file_close(undo_file *f);
