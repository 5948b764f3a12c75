/* cell.h: keys and columns as statements name them, and results as the user sees them. */
#pragma once
#include "tools/cli/family.h"

/* The components of s->path. A component that the statement does not give is null. */
typedef struct cell_path {
    bytes key, super, column;
} cell_path;

int cell_read(cli *c, const family *f, const statement *s, cell_path *ret, err_info *e);
/* Converts a term to type t, or to the type of the term's function if it has one. */
int cell_term(cli *c, const term *from, const type *t, bytes *ret, err_info *e);
/* Like cell_term, for a column's value. If the term has a function, the column is shown in that
 * function's type from then on. */
int cell_value(cli *c, const family *f, bytes column, const term *from, bytes *ret, err_info *e);

void cell_show_columns(cli *c, const family *f, const thrift_list_column_or_super_column *columns,
                       bool sub);
void cell_show_rows(cli *c, const family *f, const thrift_key_slice *rows, size_t n);
