/* cost_table.h: a table with a generated schema and history, and a model of its rows.
 *
 * A seed determines the case. The same case can be built with any number of rows, and the
 * proportions of its values and of its deleted rows stay the same.
 *
 * Errors: all functions fail the test.
 */
#pragma once
#include "tests/unit/cql/node.h"

typedef enum cost_index { COST_LEGACY, COST_SAI, COST_SASI, COST_INDEXES } cost_index;

/* What grows with the table. */
typedef enum cost_layout {
    COST_SINGLE_ROWS,     /* the number of partitions; there is no clustering column */
    COST_MANY_PARTITIONS, /* the number of partitions, which have a few rows each */
    COST_WIDE_PARTITIONS, /* the rows of a few partitions */
    COST_LAYOUTS
} cost_layout;

enum { COST_STEPS_MAX = 12 };

typedef struct cost_case {
    uint64_t seed;
    cost_index index;
    cost_layout layout;
    unsigned payload_bytes; /* of each row */
    unsigned n_steps;
    uint8_t steps[COST_STEPS_MAX];
    char text[300]; /* all of this, for error messages */
} cost_case;

/* All but `plain` have an index. A legacy index is of no use for `name`, which then has none. */
typedef enum cost_column {
    COST_NUMBER, /* below the number of rows, so about one row has each value */
    COST_NAME,   /* stored as text by cost_name; three letters, each followed by `number` */
    COST_COLOR,  /* 0 to 2 */
    COST_SHAPE,  /* 0 or 1 */
    COST_DONE,   /* was 0 in all rows, and is now 1 in all but the first few */
    COST_PLAIN,  /* 0 to 2 */
    COST_COLUMNS
} cost_column;
extern const char *const cost_column_names[COST_COLUMNS];

enum { COST_NAMES_PER_LETTER = 100000 };
/* A letter and five digits. The text sorts as the value does. */
char *cost_name(unsigned value, arena *a);

typedef struct cost_row {
    bool is_live;
    unsigned values[COST_COLUMNS];
} cost_row;

/* The row with the index i has the partition key i / width, and the column `id` holds i. */
typedef struct cost_table {
    test_node *node;
    const cost_case *of;
    const char *name; /* in the keyspace ks */
    uuid id;
    unsigned n_rows, width;
    cost_row *rows;
    bool has_extra; /* the column that a history may drop */
} cost_table;

/* Nine consecutive seeds have each kind of index with each layout. */
cost_case cost_case_of(uint64_t seed);
/* A random number that depends only on its arguments. */
unsigned cost_random(uint64_t seed, unsigned subject, unsigned item, unsigned below);

/* Creates the table, and the keyspace if necessary, and applies the history. */
cost_table *co_fn cost_table_new(test_node *n, const cost_case *of, const char *name,
                                 unsigned n_rows);
/* A table with the live rows of another one, each written once. */
cost_table *co_fn cost_table_copy(const cost_table *from, const char *name);
void cost_table_free(cost_table *t);
/* A major compaction that purges all tombstones. */
void co_fn cost_table_compact(cost_table *t);
void co_fn cost_table_delete_all(cost_table *t);
unsigned cost_table_live_rows(const cost_table *t);
storage_table_stats cost_table_stats(const cost_table *t);
