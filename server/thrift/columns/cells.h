/* cells.h: CQL tables as Thrift sees them, with one Thrift column for each cell (SHAPE_CELLS).
 *
 * A column's name is a CompositeType value: the row's clustering values, the CQL column's name and,
 * in a collection, the element (in a list, a UUID). An empty CQL column name is the row marker.
 * Names of static columns begin with FF FF and have empty clustering values.
 *
 * Names compare by their sort key: the row's encoded clustering (model/key.h) without its
 * terminator, 40 and the encoded column name, 40 and the element's path, then 38. Static columns
 * have 10 in place of the clustering, so they sort first.
 *
 * Owner, thread, errors: as in columns.h, whose functions call these.
 */
#pragma once
#include "server/thrift/columns/columns.h"
#include "server/thrift/columns/composite.h"

typedef struct cell_name {
    composite name; /* without FF FF */
    unsigned n_clustering;
    bool is_static, in_row; /* in_row: it has components after the clustering */
    const column *column;   /* NULL: the row marker, or an unknown column */
    bytes element;          /* null: none */
} cell_name;

/* Returns false if the name is malformed; ret->name.why then gives the reason. */
bool cell_name_split(const column_layout *v, bytes name, cell_name *ret);

int cell_check_name(const column_layout *v, bytes name, bool bound, err_info *e);
/* Checks that neither end of a slice to be deleted lies among the elements of a collection. */
int cell_check_slice_deletion(const column_layout *v, bytes start, bytes finish, err_info *e);
/* The CQL column of a cell; NULL for the row marker. */
const column *cell_column(const column_layout *v, bytes name);
const type *cell_value_type(const column_layout *v, bytes name);
/* The sort key of a cell, and of a slice's bound. */
bytes cell_sort_key(const column_layout *v, bytes name);
bytes cell_bound(const column_layout *v, bytes name, bool upper);
/* The rows that have cells between two bounds. */
clustering_slice cell_rows(const column_layout *v, bytes low, bytes high);
/* Appends a column's name and path to the row's part of a sort key, in the layout's scratch. */
void cell_put_sort_key(const column_layout *v, bytes column, bytes path);
enum { CELL_STATICS = 0x10 };

/* ---- writing ---- */
void cell_write(column_writer *w, const thrift_column *c);
void cell_count(column_writer *w, bytes name, counter_add add);
void cell_remove(column_writer *w, bytes name, int64_t timestamp);
/* The slice must have passed cell_check_slice_deletion. */
void cell_remove_slice(column_writer *w, bytes start, bytes finish, int64_t timestamp);

/* ---- reading ---- */
/* Whether one of the query's slices contains the sort key. */
bool column_query_holds(const column_query *q, bytes sort_key);
bool cell_collect(column_collector *c, const partition *p);
/* Call this after the last page. */
void cell_collect_end(column_collector *c);
