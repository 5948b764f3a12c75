/* cells.h: tables made for CQL, as Thrift sees them: each cell is a column (SHAPE_CELLS).
 *
 * Its name is CompositeType bytes: the values of the row's clustering, then the CQL column's name,
 * then in a collection the element (in a list, a UUID). Where the column's name is empty it is the
 * row's marker. Static columns have FF FF in front and empty values for the clustering.
 *
 * Names compare by the place of their cell, which is the row's encoded clustering (model/key.h)
 * without its end, 40 and the form of the column's name, 40 and the path of the element, 38. Places
 * of static columns are 10 and the same without a clustering, so they come first.
 *
 * Owner, thread, errors: columns.h, whose functions come here.
 */
#pragma once
#include "server/thrift/columns/columns.h"
#include "server/thrift/columns/composite.h"

typedef struct cell_name {
    composite name; /* without FF FF */
    unsigned n_clustering;
    bool is_static, in_row; /* in_row: it names more than rows */
    const column *column;   /* NULL: the marker, or none of the table's */
    bytes element;          /* null: none */
} cell_name;

/* False: name.why. */
bool cell_name_split(const column_layout *v, bytes name, cell_name *ret);

int cell_check_name(const column_layout *v, bytes name, bool bound, err_info *e);
/* Of a slice that is to be deleted: no end of it may lie among the elements of a collection. */
int cell_check_slice_deletion(const column_layout *v, bytes start, bytes finish, err_info *e);
/* The CQL column that a cell is of; NULL: the marker. */
const column *cell_column(const column_layout *v, bytes name);
const type *cell_value_type(const column_layout *v, bytes name);
/* Places: of the cell; of a bound. */
bytes cell_sort_key(const column_layout *v, bytes name);
bytes cell_bound(const column_layout *v, bytes name, bool upper);
/* The rows that have cells between two bounds. */
clustering_slice cell_rows(const column_layout *v, bytes low, bytes high);
/* Adds to the layout's scratch, which has the beginning of a place, what one column's cell has
 * more.
 */
void cell_put_sort_key(const column_layout *v, bytes column, bytes path);
enum { CELL_STATICS = 0x10 };

/* ---- writing ---- */
void cell_write(column_writer *w, const thrift_column *c);
void cell_count(column_writer *w, bytes name, counter_add add);
void cell_remove(column_writer *w, bytes name, int64_t timestamp);
/* The slice was checked (cell_check_slice_deletion). */
void cell_remove_slice(column_writer *w, bytes start, bytes finish, int64_t timestamp);

/* ---- reading ---- */
/* Whether one of the slices holds the place. */
bool column_query_holds(const column_query *q, bytes sort_key);
bool cell_collect(column_collector *c, const partition *p);
/* After the last page. */
void cell_collect_end(column_collector *c);
