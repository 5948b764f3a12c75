/* table_lines.h: the lines that tablestats prints of a table, in both layouts.
 *
 * `t` is a table of the answer to GET tables.
 */
#pragma once
#include "tools/nodetool/format.h"

/* Adds the fields that lines derive from others. Call it before the functions below. */
void table_lines_prepare(json_t *t);
void table_lines_print(buf *out, const json_t *t, const char *indent, bool human);
/* The lines as members of an object, for -F. The caller owns it. */
json_t *table_lines_object(const json_t *t, bool human);
/* Finds a line by its key in -F json, or by its field in the answer; -1: there is none. */
int table_lines_find(const char *key);
/* The number by which that line sorts tables. */
double table_lines_rank(const json_t *t, int line);
