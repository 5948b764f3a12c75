/* cql2.h: runs CQL 2 statements (proto/cql2/tree.h) as Thrift operations on column families.
 *
 * Files:  calls.c has the calls and a connection's prepared statements; terms.c converts names and
 *         values; select.c, answer.c, write.c and schema.c run the statements.
 * Errors: Cassandra 2.0's messages, where it has one.
 */
#pragma once
#include "proto/cql2/tree.h"
#include "server/thrift/calls/calls.h"

typedef struct cql2_run {
    thrift_context *x;
    const cql2_statement *statement;
    const thrift_list_bytes *values; /* the values of the bind markers */
    bytes indexed;                   /* DROP INDEX: the column family that has the index */
} cql2_run;

/* Runs one kind of statement. ret is the client's result, preset to VOID. */
typedef int co_fn cql2_fn(const cql2_run *q, thrift_cql_result *ret);
cql2_fn cql2_select_rows, cql2_write_batch;
cql2_fn cql2_use, cql2_truncate, cql2_create_keyspace, cql2_drop_keyspace;
cql2_fn cql2_create_table, cql2_drop_table, cql2_alter_table;
cql2_fn cql2_create_index, cql2_drop_index;
/* Finds the column family that has the index which DROP INDEX names. Returns ERR_INVALID if there
 * is none. */
int cql2_find_indexed(const cql2_run *q, bytes *ret);

/* ---- terms ---- */
/* The text of a term, a marker's value included. */
bytes cql2_term_text(const cql2_run *q, const cql2_term *t);
int cql2_value(const cql2_run *q, const cql2_term *t, const type *type, bytes *ret);
/* A column's name; empty for an open end of a range. */
int cql2_column_name(const cql2_run *q, const cql2_term *t, const column_layout *v, bytes *ret);
/* The name of the key: "KEY" unless the column family has a key alias. */
bytes cql2_key_name(const table *t);
/* Whether a term names the key, ignoring case. */
bool cql2_is_key(const cql2_run *q, const cql2_term *t, const table *table);
/* The keys of KEY = value or KEY IN (...). */
int cql2_keys_of(const cql2_run *q, const cql2_keys *k, const column_layout *v,
                 thrift_list_bytes *ret);
/* Overrides the call's keyspace if the table name has one. */
void cql2_set_keyspace(const cql2_run *q, const cql2_table *t);
/* CQL 2 supports neither composite partition keys nor super columns. */
int cql2_check_table(const cql2_run *q, const column_layout *v);

/* ---- answer.c ---- */
/* The rows of a SELECT. The result has its order of columns, and the key if it is selected. */
typedef struct cql2_rows {
    thrift_list_key_slice list;
    bool by_key; /* the statement gave their keys */
} cql2_rows;
int co_fn cql2_answer_rows(const cql2_run *q, const column_layout *v, const cql2_rows *rows,
                           thrift_cql_result *ret);
