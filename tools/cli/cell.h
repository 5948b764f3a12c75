/* cell.h: keys and columns as statements name them, and results as the user sees them. */
#pragma once
#include "tools/cli/family.h"

/* What s->path names. Null where nothing is named. */
typedef struct cell_path {
    bytes key, super, column;
} cell_path;

int cell_read(cli *c, const family *f, const statement *s, cell_path *ret, err_info *e);
/* A term as that type, unless it says its own. */
int cell_term(cli *c, const term *from, const type *t, bytes *ret, err_info *e);
/* ... and its own is what the column is shown as from then on. */
int cell_value(cli *c, const family *f, bytes column, const term *from, bytes *ret, err_info *e);

void cell_show_columns(cli *c, const family *f, const thrift_list_column_or_super_column *columns,
                       bool sub);
void cell_show_rows(cli *c, const family *f, const thrift_key_slice *rows, size_t n);
