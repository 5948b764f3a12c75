/* columns.h: Thrift's columns in a row, as a view of model rows.
 *
 * Thrift knows a row (our partition) as columns sorted by the comparator, each with name, value,
 * timestamp and perhaps a ttl; a super column family has one more level. Shapes of tables:
 *
 *   SHAPE_DENSE   a column is a clustering row: its name is the clustering value, or CompositeType
 *                 bytes of all clustering values; its value is the one regular column.
 *   SHAPE_SUPER   the same with two clustering columns: super column, then column.
 *   SHAPE_STATIC  declared names are static columns; any other name is a row under the hidden
 *                 clustering column. A slice merges both.
 *   SHAPE_CELLS   a table made for CQL: each of its cells is a column (cells.h).
 *
 * Names compare as encoded clusterings do (model/key.h): declared names are encoded, too, wherever
 * they are compared with rows or bounds. A slice of names is so one interval of encoded bytes.
 *
 * Owner:   results live in the layout's arena; bytes are borrowed from what was given.
 * Thread:  pure functions. Suspend: never.
 * Errors:  ERR_INVALID with the sentences that Thrift clients know.
 */
#pragma once
#include "model/mutation.h"
#include "model/read/read.h"
#include "model/schema/schema.h"
#include "proto/thrift/thrift.h"

enum { COLUMN_NAME_MAX = 65535 };
/* An extension of tables (column_moves.h). */
#define COLUMNS_MOVING "moving"

typedef enum column_shape { SHAPE_DENSE, SHAPE_SUPER, SHAPE_STATIC, SHAPE_CELLS } column_shape;

typedef struct column_layout {
    const table *table;
    column_shape shape;
    bool composite;      /* names are CompositeType bytes */
    bool moving;         /* columns may have been declared whose values are still rows */
    bool told;           /* rows may have values of types of their own (row_metadata.h) */
    const column *value; /* of a clustering row; NULL in SHAPE_CELLS */
    const type *others;  /* of the values of columns that are not declared; likewise */
    int64_t now_s;       /* for what expires; 0: nobody writes */
    arena *arena;        /* of who looks */
    buf *scratch;        /* any buffer, for work that does not suspend */
    /* A write that would expire later is capped, unless expiry_overflow refuses it. */
    uint32_t max_expiry_s;
    int (*expiry_overflow)(void *arg, const table *t, int64_t ttl_s, bool is_default);
    void *arg;
} column_layout;

/* ERR_INVALID: Thrift cannot see this table. */
int column_layout_of(const table *t, arena *a, buf *scratch, column_layout *ret, err_info *e);

/* ---- names ---- */
/* super: of the super column whose columns are meant; null in tables without, and where super
 * columns themselves are meant. */

/* The declared column of that name in a SHAPE_STATIC table, or NULL. */
const column *column_find_declared(const column_layout *v, bytes name);
static inline const column *column_declared(const column_layout *v, bytes name)
{
    return v->shape == SHAPE_STATIC ? column_find_declared(v, name) : NULL;
}
/* The column of the table that holds the values of such a name; NULL: one that is for all names. */
const column *column_named(const column_layout *v, bytes name);
/* Of the values of a column of that name. */
const type *column_value_type(const column_layout *v, bytes name);
/* Is the name (not empty) one that the comparator takes? A bound may be a part of a composite name,
 * ended as a place before or after what starts with it. */
int column_check_name(const column_layout *v, bytes super, bytes name, bool bound, err_info *e);
/* The encoded clustering of one column (SHAPE_CELLS: its place). The name was checked. */
bytes column_encode(const column_layout *v, bytes super, bytes name);
/* Keeps a written row's name where its encoded clustering does not give it back. */
void column_add_name(const column_layout *v, bytes super, bytes name, row *r, liveness written);
static inline void column_keep_name(const column_layout *v, bytes super, bytes name, row *r,
                                    liveness written)
{
    if (!v->table->clustering.exact)
        column_add_name(v, super, name, r, written);
}
/* The encoded bound of a slice that starts (upper: ends) with the name, both inclusive; an empty
 * name is the begin or end of all. The name was checked. */
bytes column_bound(const column_layout *v, bytes super, bytes name, bool upper);
/* The interval that holds what a name means: one column, or a whole super column. */
clustering_slice column_interval(const column_layout *v, bytes super, bytes name);
/* The name of a row's column; of a SHAPE_SUPER row also that of its super column. False: the
 * clustering is malformed. */
typedef struct column_name {
    bytes super, name;
} column_name;
bool column_name_of(const column_layout *v, const row *r, int64_t now_s, arena *a,
                    column_name *ret);

/* What the scratch buffer has, in the arena and followed by a zero byte: x and x\0 hold exactly x.
 */
bytes column_keep(const column_layout *v);

/* The comparator as one type. */
const type *column_name_type(const column_layout *v);

/* ---- writing ---- */
/* Fills the mutation of one partition. */
typedef struct column_writer {
    const column_layout *layout;
    mutation *mutation;
    int32_t now_s;
    uint32_t room; /* rows that there is room for; a power of two */
} column_writer;

void column_writer_init(column_writer *w, const column_layout *v, bytes key, mutation *m);
/* At first: about so many columns are to come. */
void column_writer_expect(column_writer *w, size_t n);
/* The column was checked: name, value, timestamp and ttl. */
void column_write(column_writer *w, bytes super, const thrift_column *c);
typedef struct counter_add {
    int64_t n, timestamp;
} counter_add;
/* Adds to a counter; increments of one column add up. */
void column_count(column_writer *w, bytes super, const thrift_counter_column *c, int64_t timestamp);
void column_remove_all(column_writer *w, int64_t timestamp);
/* A column, or a whole super column (super null, name that of the super column). */
void column_remove(column_writer *w, bytes super, bytes name, int64_t timestamp);
/* start and finish inclusive, either may be empty. */
void column_remove_slice(column_writer *w, bytes super, bytes start, bytes finish,
                         int64_t timestamp);
/* Call last, where more than one column was written or removed. */
void column_writer_end(column_writer *w);

/* ---- reading ---- */
typedef struct declared_name {
    bytes at; /* encoded */
    const column *column;
} declared_name;

/* A SlicePredicate, resolved. */
typedef struct column_query {
    const column_layout *layout;
    bool supers; /* the unit is the super column */
    bool whole;  /* every row that is there has some of the columns */
    bool reversed;
    bool keeps_shards; /* counters stay columns, whose values are their shards */
    uint32_t count;    /* at most so many columns, or super columns */
    uint32_t n_slices, n_rows;
    clustering_slice *slices;
    clustering_slice *rows; /* SHAPE_CELLS: those that the slices lie in */
    uint32_t n_declared;    /* declared columns asked for, in the asked order */
    declared_name *declared;
} column_query;

/* The predicate was checked (checks.h). */
void column_query_init(column_query *q, const column_layout *v, bytes super,
                       const thrift_slice_predicate *p);
/* Of several slices, which may overlap (get_multi_slice). They were checked. */
void column_query_slices(column_query *q, const column_layout *v,
                         const thrift_multi_slice_request *r);
/* Sets which rows of a partition a command reads, and its limits for one partition. */
void column_query_apply(const column_query *q, read_command *c);

/* Takes partitions of one row, page after page, and makes columns of them. */
typedef struct column_collector {
    const column_query *query;
    arena *arena;
    int64_t now_s;
    bool counting; /* n only, no columns */
    uint32_t n;    /* columns, or super columns */
    size_t cap;
    thrift_list_column_or_super_column out;
    uint32_t next_declared;
    const row *static_row;
    const column *leftover_of; /* a declared column whose value is still a row */
    cell leftover;
    bytes super; /* the super column being filled */
    size_t super_cap;
} column_collector;

void column_collector_init(column_collector *c, const column_query *q, int64_t now_s, arena *a);
static inline bool column_collector_is_full(const column_collector *c)
{
    return c->n >= c->query->count;
}
/* One more column. */
void column_collector_add(column_collector *c, bytes name, const cell *value);
/* False once the query is satisfied. Rows are those that the query's slices hold. */
bool column_collect(column_collector *c, const partition *p);
/* After the last page. */
void column_collector_end(column_collector *c);
