/* row_values.h: rows as selectors, conditions and filters see them. */
#pragma once
#include "cql/where/element_index.h"
#include "cql/where/restrictions.h"
#include "model/schema/table_entry.h"

typedef struct row_values {
    const table *table;
    bytes key;
    const bytes *key_parts;
    const bytes *clustering; /* all null if there is only a static row */
    const row *row;          /* NULL: only the static row */
    const row *statics;      /* or NULL */
    int64_t now_s;
    arena *a;
    /* Keeps collections that were put together or indexed, for statements that name them many
     * times. It is valid as long as the rows and `a` are. NULL: nothing is kept. */
    map *cache;
} row_values;
/* Wire value of a column, null when absent. */
bytes co_fn row_values_value(const row_values *v, const column *col);
/* The elements of a column's value, or of a part of one. */
element_index *co_fn row_values_elements(const row_values *v, const type *t, bytes value);
/* Returns the cells of a column, and sets *ret_n to their number. They include dead cells, which
 * the caller must skip. */
const cell *row_values_cells(const row_values *v, const column *col, unsigned *ret_n);
/* Prepared filters: values evaluated once per execution. */
typedef struct filter {
    const restriction *r;
    unsigned n_values;
    bytes *values; /* sorted */
    bytes map_key;
    struct like_pattern *pattern; /* LIKE without an index's rules */
    /* Where the restriction has an index's rules: */
    const struct index_search *search; /* LIKE, and `:` */
    /* For other operators: the values after analysis, sorted. */
    bytes *forms;
    struct filter **branches; /* for an OR: the filters of each branch */
} filter;
bool operator_holds(ast_operator op, int cmp);
int co_fn filter_bind(const restriction *r, exec *x, filter *f);
/* Binds the filters, and the indexed restriction too if the replicas cannot apply its rules. */
int co_fn filters_bind(const restrictions *r, exec *x, unsigned *ret_n, filter **ret);
/* 1 if the row passes all filters, else 0. Only a filter with a pattern uses the request, and it
 * fails as request_checkpoint does. */
int co_fn filters_match(const filter *f, unsigned n, const row_values *v, const request *rq);
