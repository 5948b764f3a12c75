/* cost_query.h: generated queries on a cost_table, and their answers according to its model. */
#pragma once
#include "tests/unit/cql/cost_table.h"

enum {
    COST_ROWS_MIN = 600, /* of a table */
    FEW = 10,            /* the rows of a LIMIT or of a small page */
    DRIVER_PAGE_ROWS = 5000
};

typedef enum condition_kind {
    NO_CONDITION,
    /* These match a constant share of the rows. */
    FILTER,
    COMMON_VALUE,
    OTHER_COMMON_VALUE,
    WIDE_RANGE,
    SHORT_PREFIX,
    /* These match a constant number of rows, so they need an index. */
    RARE_VALUE,
    FORMERLY_COMMON_VALUE,
    NARROW_RANGE,
    LONG_PREFIX,
    CONDITION_KINDS
} condition_kind;

/* from <= value < to; `to` is 0 if there is no condition. */
typedef struct condition {
    cost_column column;
    unsigned from, to;
} condition;

typedef enum extent { LIMITED, LATE_PAGE, ALL_PAGES, PER_PARTITION, DISTINCT, EXTENTS } extent;

typedef struct cost_query {
    condition conditions[2];
    bool in_partition, is_distinct;
    bool is_late; /* only one page near the end counts */
    unsigned partition;
    unsigned limit, partition_limit; /* 0: none */
    unsigned page_rows;
} cost_query;

/* The random choices of one query. Equal choices give the same query at each size of a table. */
typedef struct choices {
    uint64_t seed;
    unsigned subject, drawn;
} choices;

typedef struct query_kind {
    condition_kind condition;
    extent extent;
    bool in_partition;
} query_kind;

static inline unsigned choose(choices *c, unsigned below)
{
    return cost_random(c->seed, c->subject, c->drawn++, below);
}

cost_query cost_query_of(query_kind kind, const cost_table *t, choices c);
/* The first column of its result is `id`, or for DISTINCT the partition key. */
const char *cost_query_text(const cost_query *q, const cost_table *t, arena *a);
/* Marks the rows that the query returns without its LIMIT, and returns their number. For DISTINCT
 * it marks partitions. */
unsigned cost_query_mark_answer(const cost_query *q, const cost_table *t, bool *marks);
