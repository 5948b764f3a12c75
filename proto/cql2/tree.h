/* tree.h: the syntax tree of a CQL 2 statement.
 *
 * Thrift clients used CQL 2 (execute_cql_query) before CQL 3. It has Thrift's data model: column
 * families of rows with a key and named columns. Names and literals keep their text and case. The
 * column family's types determine their values.
 *
 * Owner:  the tree lives in the arena and points into the text.
 * Thread: pure functions.
 * Errors: ERR_SYNTAX, with the position in the message.
 */
#pragma once
#include "base/arena.h"
#include "base/co_fn.h"
#include "base/errors.h"
#include "model/consistency.h"

enum { CQL2_ROWS = 10000, CQL2_COLUMNS = 10000 }; /* default limits of a SELECT */

/* A name or a value: text, or the value bound to a marker. */
typedef struct cql2_term {
    bytes text;
    int marker; /* its index, or -1 */
} cql2_term;
typedef struct cql2_terms {
    uint32_t n;
    cql2_term *at;
} cql2_terms;

typedef struct cql2_table {
    bytes keyspace, name; /* keyspace null: the session's */
} cql2_table;

typedef struct cql2_using {
    bool has_level, has_timestamp, has_ttl;
    consistency level;
    int64_t timestamp_us, ttl_s;
} cql2_using;

/* name = value, or name IN (values). */
typedef struct cql2_keys {
    cql2_term name;
    cql2_terms values;
} cql2_keys;

typedef enum cql2_operator { CQL2_EQ, CQL2_LT, CQL2_LE, CQL2_GT, CQL2_GE } cql2_operator;
typedef struct cql2_relation {
    cql2_term name, value;
    cql2_operator op;
} cql2_relation;
typedef struct cql2_relations {
    uint32_t n;
    cql2_relation *at;
} cql2_relations;

typedef enum cql2_selected { CQL2_NAMES, CQL2_RANGE, CQL2_STAR } cql2_selected;
typedef struct cql2_select {
    cql2_selected selected;
    cql2_terms columns; /* names; the start and end of a range */
    bool counts, reversed, has_first;
    int64_t first, limit; /* limits: columns per row, rows */
    cql2_table table;
    cql2_using using;
    cql2_keys keys;           /* the IN clause; n is 0 if there is none */
    cql2_relations relations; /* without IN: the restrictions on the key or on columns */
} cql2_select;

/* name = value; name = base + value; name = base - value. */
typedef struct cql2_assignment {
    cql2_term name, base, value;
    char op; /* = + - */
} cql2_assignment;
typedef struct cql2_assignments {
    uint32_t n;
    cql2_assignment *at;
} cql2_assignments;

/* INSERT, UPDATE or DELETE. */
typedef struct cql2_write {
    bool deletes;
    cql2_table table;
    cql2_using using;
    cql2_assignments set; /* a DELETE has only names; without any it deletes the whole row */
    cql2_keys keys;
} cql2_write;
/* A single write is a batch of one (`alone`) without a USING clause of its own. */
typedef struct cql2_batch {
    bool alone;
    cql2_using using;
    uint32_t n;
    cql2_write *at;
} cql2_batch;

typedef struct cql2_property {
    bytes name, value; /* name: "strategy_options:replication_factor" */
} cql2_property;
typedef struct cql2_properties {
    uint32_t n;
    cql2_property *at;
} cql2_properties;

typedef struct cql2_column {
    bytes name, type;
    bool primary;
} cql2_column;
typedef struct cql2_columns {
    uint32_t n;
    cql2_column *at;
} cql2_columns;

typedef enum cql2_kind {
    CQL2_USE,
    CQL2_SELECT,
    CQL2_BATCH,
    CQL2_TRUNCATE,
    CQL2_CREATE_KEYSPACE,
    CQL2_CREATE_TABLE,
    CQL2_CREATE_INDEX,
    CQL2_DROP_KEYSPACE,
    CQL2_DROP_TABLE,
    CQL2_DROP_INDEX,
    CQL2_ADD_COLUMN,
    CQL2_ALTER_COLUMN,
    CQL2_DROP_COLUMN,
    CQL2_ALTER_TABLE,
} cql2_kind;

typedef struct cql2_statement {
    cql2_kind kind;
    int n_markers;
    cql2_select select;
    cql2_batch batch;
    cql2_table table; /* TRUNCATE */
    /* The object that is created, dropped, altered or used. An index's name may be empty. */
    bytes name;
    /* The columns of a new table, or the column that is added, altered or indexed. */
    cql2_columns columns;
    bytes on; /* CREATE INDEX: the table */
    cql2_properties properties;
} cql2_statement;

int cql2_parse(bytes text, arena *a, const cql2_statement **ret, err_info *e);
/* cql2_parse_paced is cql2_parse for text of any length: checkpoint is called at intervals. It may
 * suspend, and an error from it ends the parse. */
typedef struct cql2_pacer {
    int (*checkpoint)(const void *arg);
    const void *arg;
} cql2_pacer;
int co_fn cql2_parse_paced(bytes text, const cql2_pacer *pacer, arena *a,
                           const cql2_statement **ret, err_info *e);
