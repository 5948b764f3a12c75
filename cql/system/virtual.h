/* virtual.h: tables that are answered by functions.
 *
 * A provider emits all rows of its table through a virtual_rows; virtual_read then picks what the
 * read command asks for, so that virtual tables take the same way as stored ones (restrictions,
 * filters, limits, paging).
 */
#pragma once
#include "cql/statement/exec.h"

/* Whether the table's rows come from a function and not from storage: the table is virtual, or is a
 * schema table whose rows clients see in another form than the stored one. */
bool virtual_answers(const exec *x, const table *t);
/* The answer that storage would give. */
int co_fn virtual_read(exec *x, const table *t, const read_command *cmd, arena *a,
                       read_result **ret);

struct virtual_rows {
    exec *x;
    const read_command *command; /* what is asked; rows that are not asked do no harm */
    void *around;                /* of cql_set_virtual_tables */
    const table *table;
    arena *a;
    ring *ring;
    const schema *schema;
    mutations ms; /* one for each row */
    row_builder b;
    int result; /* a provider's error, which fails the read */
};

/* A new row: partition key values, then clustering values, text or (given) wire values. */
void virtual_row(virtual_rows *v, const bytes *key, const bytes *clustering);
void virtual_row_text(virtual_rows *v, const char *key, const char *c1, const char *c2);
void virtual_text(virtual_rows *v, const char *column, const char *text); /* NULL: null */
void virtual_int(virtual_rows *v, const char *column, int64_t n);
void virtual_flag(virtual_rows *v, const char *column, bool on);
void virtual_bytes(virtual_rows *v, const char *column, bytes value);
void virtual_double(virtual_rows *v, const char *column, double d);
void virtual_uuid(virtual_rows *v, const char *column, uuid u);
void virtual_inet(virtual_rows *v, const char *column, const char *address);
bytes virtual_inet_value(virtual_rows *v, const char *address);
void virtual_list(virtual_rows *v, const char *column, const char *const *items, unsigned n);

/* Whether rows of this partition are asked, of tables whose key is one text. */
bool virtual_wants(const virtual_rows *v, const char *key);
/* Whether rows about a table are asked, where the key is its keyspace and the first clustering
 * column its name. */
bool virtual_wants_table(const virtual_rows *v, const table *t);

typedef struct virtual_table {
    const char *keyspace, *name, *comment;
    const column_draft *columns;
    unsigned n;
    virtual_fn *fn; /* NULL: cql_set_virtual_tables knows, or it is always empty */
} virtual_table;
enum { VIEWS_MAX = 64 };
extern const virtual_table virtual_views[]; /* system_views; ends with an empty one */
virtual_fn *virtual_find(const cql *q, const table *t);
/* legacy_schema.c: the schema tables of Cassandra 2. */
virtual_fn virtual_schema_keyspaces, virtual_schema_columnfamilies, virtual_schema_columns,
    virtual_schema_usertypes;
/* legacy_schema.c: definitions of the virtual tables themselves. */
virtual_fn virtual_keyspaces, virtual_tables, virtual_columns;
virtual_fn virtual_schema_comments, virtual_schema_security_labels;
virtual_fn virtual_cdc_generations, virtual_cdc_streams;
virtual_fn virtual_shown_columns; /* system_schema.columns, as CQL shows tables */
/* shown_functions.c: system_schema.functions and system_schema.aggregates. */
virtual_fn virtual_shown_functions, virtual_shown_aggregates;
