/* restrictions.h: the WHERE clause, analyzed into partitions, rows and remaining filters. */
#pragma once
#include "cql/terms/term.h"

static inline bool operator_is_slice(ast_operator op)
{
    return op == AST_LT || op == AST_LE || op == AST_GT || op == AST_GE;
}

static inline bool operator_is_exclusion(ast_operator op)
{
    return op == AST_NE || op == AST_NOT_IN;
}

static inline bool operator_is_negated(ast_operator op)
{
    return operator_is_exclusion(op) || op == AST_NOT_CONTAINS || op == AST_NOT_CONTAINS_KEY;
}

/* [NOT] CONTAINS KEY */
static inline bool operator_tests_keys(ast_operator op)
{
    return op == AST_CONTAINS_KEY || op == AST_NOT_CONTAINS_KEY;
}

/* [NOT] CONTAINS [KEY] */
static inline bool operator_tests_members(ast_operator op)
{
    return op == AST_CONTAINS || op == AST_NOT_CONTAINS || operator_tests_keys(op);
}

/* Whether the operator is IS NULL or IS NOT NULL. */
static inline bool operator_tests_null(ast_operator op)
{
    return op == AST_IS || op == AST_IS_NOT;
}

/* Restrictions that are joined by AND. */
typedef struct conjunction {
    unsigned n;
    const struct restriction *all;
} conjunction;

/* The restriction of one column or tuple of columns. = has one value, [NOT] IN has several, and
 * [NOT] IN ? has one term of a list type. BETWEEN becomes two restrictions, >= and <=. An OR has
 * only branches. */
typedef struct restriction {
    ast_operator op;
    unsigned n_columns;
    const column *const *columns;
    unsigned n_values;
    const term *const *values; /* each a value, or (n_columns > 1) a tuple */
    const term *list;          /* IN ?: a list of values */
    bool in_tuples;            /* the list holds one-element tuples: (c) IN ? */
    const term *map_key;       /* m[key] = value: filtering only */
    /* The index whose analyzer decides what matches, also in a filter; NULL: values are compared
     * as they are. A LIKE without one is a filter with a pattern of like.h. */
    const index_def *rules;
    bool maps_addresses; /* a range that orders addresses as an index does (index_maps_addresses) */
    unsigned n_branches;
    const conjunction *branches;
} restriction;

/* Whether the restriction tests the members of a collection, or an entry of a map. */
static inline bool restriction_tests_members(const restriction *r)
{
    return operator_tests_members(r->op) || r->map_key;
}

/* A restriction that an index can answer. */
typedef struct index_condition {
    const index_def *index;
    const restriction *r;
    const restriction *until; /* the other end of a range, or NULL */
} index_condition;

/* The index lookups that find all rows of one restriction. A condition has one lookup for each
 * value. An OR has the lookups of one choice in each branch (index_unions.h). */
typedef struct index_union {
    index_condition by;
    unsigned n_branches;
    const struct union_choices *branches;
} index_union;

typedef struct restrictions {
    const table *table;
    bool key_complete;                 /* all partition key columns by = or IN */
    const restriction *const *key;     /* n_partition of them when key_complete */
    bool key_single;                   /* key_complete by = only */
    const term *token_from, *token_to; /* token(k) bounds */
    bool token_from_inclusive, token_to_inclusive;
    bool has_token;
    /* Clustering restrictions that become slices: n_eq columns by = or IN in key order (an item
     * may cover several columns), then bounds and exclusions on the next column or columns. */
    unsigned n_prefix;
    const restriction *const *prefix;
    unsigned prefix_columns;
    unsigned n_bounds;
    const restriction *const *bounds;
    bool row_exact;      /* every clustering column by = */
    bool has_clustering; /* any clustering restriction */
    unsigned n_filters;
    const restriction **filters;
    unsigned n_compared;
    const restriction **compared; /* the filters, with each OR replaced by its conditions */
    bool passes_static_row;       /* a partition's static row may match on its own */
    const index_def *index;       /* the index that finds the rows */
    const restriction *indexed;   /* the restriction that it answers, or NULL */
    const restriction *until;     /* of an ordered index: the other end, or NULL */
    /* Other conditions whose index may be read instead of `index` (index_clauses.h). If there are
     * any, or `index` is skipped, `indexed` and `until` are among the filters. */
    unsigned n_alternatives;
    const index_condition *alternatives;
    /* For IN and OR: unions that may be read instead (index_unions.h). */
    unsigned n_unions;
    const index_union *unions;
    bool relies_on_unions; /* without the unions, the statement would need ALLOW FILTERING */
} restrictions;

/* A single row is read by its key, and not found through a SASI or SAI index. */
static inline bool restrictions_skip_index(const restrictions *r)
{
    return r->index->ordered && r->key_single && r->row_exact;
}

typedef enum where_use { WHERE_SELECT, WHERE_UPDATE, WHERE_DELETE } where_use;
int co_fn compile_where(compiler *c, const ast_relations *where, where_use use,
                        bool allow_filtering, restrictions *ret);
/* Adds the restriction of the index to the filters, so that a read may do without the index. */
void restrictions_filter_indexed(restrictions *r, arena *a);
/* Compiles each relation of a materialized view's WHERE clause separately, without deciding how a
 * read would use it. */
int co_fn compile_comparisons(compiler *c, const ast_relations *where, unsigned *ret_n,
                              const restriction **ret);
/* An equality with a value given elsewhere (INSERT). */
const restriction *restriction_eq(compiler *c, const column *col, const term *value);

/* The values of IN ?; ERR_INVALID if one is null. */
int co_fn restriction_list(const restriction *r, exec *x, unsigned *ret_n, bytes **ret);
/* Sorts values of the restriction and drops duplicates. Returns how many are left. */
unsigned co_fn restriction_sort(const restriction *r, bytes *values, unsigned n);
/* The values of the columns in one value of the restriction; ERR_INVALID if one is missing. */
int restriction_split(const restriction *r, exec *x, bytes value, bytes *ret);
/* Returns the name that messages use for a type which contains a duration, and so has no order.
 * Returns NULL for other types. */
const char *unordered_type(const type *t);
/* Returns ERR_INVALID if n exceeds the number of keys or rows that the IN lists of one statement
 * may name. */
int check_product(exec *x, uint64_t n);
/* Returns the raw partition keys that the restrictions select. Several keys are sorted and have no
 * duplicates. */
int co_fn restrictions_keys(const restrictions *r, exec *x, unsigned *ret_n, const bytes **ret);
/* The one partition key of key_single. */
int co_fn restrictions_key(const restrictions *r, exec *x, bytes *ret);
/* Returns sorted, disjoint clustering slices. If there is no restriction, *ret_all is true and
 * *ret_n is 0. */
int co_fn restrictions_slices(const restrictions *r, exec *x, bool *ret_all, unsigned *ret_n,
                              const clustering_slice **ret);
/* Returns the full clusterings and, row by row, their column values. Every clustering column must
 * be restricted by = or IN. */
int co_fn restrictions_rows(const restrictions *r, exec *x, unsigned *ret_n, const bytes **ret,
                            const bytes **ret_values);
/* If all partition key columns are plain bind markers, lists their markers and returns n_partition.
 * Otherwise returns 0. */
unsigned restrictions_key_markers(const restrictions *r, arena *a, const uint16_t **ret);
/* Encodes the clustering of a row if `end` is 0, and otherwise a slice bound (CK_BEFORE or
 * CK_AFTER). */
bytes encode_clustering(const table *t, const bytes *values, unsigned n, uint8_t end, arena *a);
