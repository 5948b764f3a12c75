/* select.h: SELECT as a plan: which partitions and rows (restrictions), what of each (terms), and
 * how many.
 *
 * Plans of plain columns carry a projector: for each kind of column where its value goes, cells
 * sorted by column id, so that a row is projected in one walk over its cells.
 */
#pragma once
#include "cql/where/row_values.h"

int compile_select(compiler *c, const ast_select *ast, statement *s);
int co_fn execute_select(exec *x, const select_plan *p, cql_result *ret);

/* ---- the plan ---- */

typedef struct cell_target {
    const column *column;
    unsigned out;
    bool multicell;
} cell_target;
typedef struct cell_targets {
    unsigned n;
    const cell_target *at;
} cell_targets;

struct select_plan {
    const table *table;
    const keyspace *keyspace;
    restrictions where;
    bool distinct, reversed, sort_rows;
    bool one_per_partition; /* DISTINCT, and tables whose rows are partitions */
    bool static_alone;      /* a partition of statics only gives a row */
    bool wants_statics, wants_clustering;
    const index_def *ann_index; /* ORDER BY its column ANN OF ann_vector; else NULL */
    const term *ann_vector;
    const term *limit, *per_partition_limit;
    unsigned n_columns;
    const column_spec *specs;
    const term *const *columns;
    unsigned n_slots;             /* aggregates */
    bool aggregate;               /* all rows become one */
    bool first_row_decides;       /* the aggregate needs only the first row of each partition */
    bool grouped;                 /* GROUP BY: rows of a partition that begin with the same ... */
    unsigned order_columns;       /* of sort_rows: by the first so many clustering columns */
    unsigned group_columns;       /* ... values of this many clustering columns become one */
    const term *group_by;         /* of the last of these; NULL: it is itself */
    const column_spec *json;      /* SELECT JSON: the one column of the result; else NULL */
    bool plain;                   /* every term is a column: the projector does it */
    bool has_thresholds;          /* the tombstone thresholds apply to a client's read */
    const column_filter *queried; /* selected or restricted; NULL: all (tombstone_rules) */
    const column_filter *valued;  /* the columns whose values are needed (read_command.valued) */
    const column_filter *narrow;  /* the columns that are needed whole; NULL: whole rows are read */
    unsigned n_elements;
    const term *const *elements; /* `m[key]` of the columns that `narrow` lacks */
    cell_targets keys, clusterings, cells, statics;
    const read_command *row_command; /* of a read of one row (select_row.h); else NULL */
};
