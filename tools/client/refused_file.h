/* refused_file.h: the file of --refused-rows, for sstableloader and ilion-migrate.
 *
 *     refused_file_begin(f, ...);
 *     refused_file_add(f, &cell);
 *     r = refused_file_end(f, &e);
 *
 * Owner:  embeds; refused_file_close(), also if it is zero.
 * Format: one line of JSON is appended for each row; docs/start/migration.md, "Refused rows".
 */
#pragma once
#include <stdio.h>

#include "model/type/type.h"

typedef struct refused_file {
    const char *path;
    FILE *file; /* NULL: the option was not given */
    buf line;
    bool has_cells;
} refused_file;

typedef struct refused_cell {
    const char *column;
    const type *type, *element_type;
    bytes value, element; /* they may be invalid; element: null in a column of one cell */
    int64_t timestamp;    /* INT64_MIN: none */
    int64_t expiry_s;     /* 0: none */
} refused_cell;

/* Does nothing if path is NULL. Only its owner may read a new file. */
int refused_file_open(refused_file *f, const char *path, err_info *e);
void refused_file_close(refused_file *f);
void refused_file_begin(refused_file *f, const char *table, const char *key, const char *cause);
void refused_file_add(refused_file *f, const refused_cell *c);
int refused_file_end(refused_file *f, err_info *e);
