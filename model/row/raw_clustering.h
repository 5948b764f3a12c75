/* raw_clustering.h: a row's clustering as its writer gave it.
 *
 * Rows are kept by their encoded clustering, and some types' encodings lose bytes of the value
 * (type.h: a decimal's last zeros, a varint's padding, ...). A row written with such a value has
 * one more cell, of column 0 (no column has that id), that holds the values. It has the statement's
 * timestamp and ttl and merges like any cell, so the newest wins; but it is no content: by itself
 * it makes no row live (row_is_live), and no reader sees it as a column. Order and equality of rows
 * are the encoding's alone.
 *
 * Thread: pure functions. Format: docs/internals/formats.md, "row".
 */
#pragma once
#include "model/key.h"
#include "model/row/row.h"

/* After the row's clustering and cells are set: adds the cell where the encoding does not give back
 * the n values. The liveness says timestamp and ttl. The row's old cells are left as they were. */
void row_keep_clustering(row *r, const clustering_type *ct, const bytes *values, unsigned n,
                         liveness written, arena *a);
/* As clustering_decode, with the kept values while they live. */
int row_clustering(const row *r, const clustering_type *ct, int64_t now_s, arena *a,
                   bytes *ret_values);
