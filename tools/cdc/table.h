/* table.h: the lines that ilion-cdc makes of the table itself.
 *
 * Errors: those of source_read and of the sink.
 */
#pragma once
#include "tools/cdc/reader.h"

/* Prints all present rows. */
int table_print_snapshot(log_reader *x, err_info *e);

/* Compares the rows in doubt with the table. Then releases the held lines, and follows them with
 * the present state of each row that differs.
 *
 * That state may be ahead of the log's position. The next lines then take the copy back for a
 * while, but the last change of each cell is either in order or corrected in turn. */
int table_release_with_corrections(log_reader *x, err_info *e);
