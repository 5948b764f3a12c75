/* side.h: a connection to one of the two clusters, and paged reads from it.
 *
 *     cursor c;
 *     for (cursor_open(&c, side, text); cursor_next(&c);)
 *         use(c.row);
 *     r = cursor_close(&c, &e);
 *
 * Owner:  both embed. Any number of cursors may be open on a side; each holds one page.
 * Errors: reads are retried after timeouts and lost connections. Messages name the side.
 */
#pragma once
#include "tools/client/client.h"

/* Ilion counts as Cassandra. */
typedef enum product { PRODUCT_CASSANDRA, PRODUCT_SCYLLA, PRODUCT_DSE } product;

typedef struct side {
    const char *name;
    client client;
    consistency cl;
    product product;
    const char *data_center; /* of the node */
} side;

typedef struct cursor {
    side *side;
    const char *text;
    native_params params; /* the caller may set values and cl before the first row */
    unsigned n_columns;   /* the caller may require this many */
    arena page;
    native_rows rows;
    size_t next;
    bool started;
    bool may_be_void; /* the caller may set it: a result that is not rows counts as no rows */
    bool is_probe;    /* the caller may set it: a failure of the replicas is not retried */
    /* The caller may set them: a page's rows are returned only if this function accepts it. */
    int (*check_page)(struct cursor *c, err_info *e);
    void *owner;
    const bytes *row; /* NULL at the end */
    double read_s;    /* when the page was requested */
    err_info error;
} cursor;

void side_init(side *s, const char *name, const client_options *o, consistency cl);
int side_connect(side *s, err_info *e); /* unless it is connected */
/* Runs a statement once, or until a rate limit admits it. The response, which has the warnings, is
 * in the arena. */
int side_send(side *s, const char *text, const bytes *values, unsigned n, int64_t timestamp,
              arena *a, native_response *ret, err_info *e);
/* Runs a statement without a result, once. */
int side_execute(side *s, const char *text, err_info *e);
int side_prepare(side *s, const char *text, unsigned n_markers, arena *a, native_prepared *ret,
                 err_info *e);
/* The version of Cassandra that the node reports, as 100 * major + minor. ScyllaDB reports
 * 3.0. DSE 6 reports 4.0 but lacks its system tables, and counts as 3.11. */
int side_version(const side *s);
/* Returns the value of a server setting, "" if the side lacks it, or NULL after an error. */
const char *side_setting(side *s, const char *name, arena *a, err_info *e);
/* Returns 1 if the query has a row in which the column `flag` is true. If `flag` is NULL, any row
 * counts. */
int side_has_row(side *s, const char *query, const char *flag, arena *a, err_info *e);
/* Returns 1 if the side's login role is a superuser, or has been granted a superuser role. */
int side_is_superuser(side *s, arena *a, err_info *e);

void cursor_open(cursor *c, side *s, const char *text);
/* For the node's own tables: reads at ONE, and binds up to two texts; NULL: none. */
void cursor_open_system(cursor *c, side *s, const char *text, const char *first, const char *second,
                        arena *a);
bool cursor_next(cursor *c);
int cursor_close(cursor *c, err_info *e);

/* Columns of the current row by name. An absent column is null, and a null is "" or false. */
bytes cursor_value(const cursor *c, const char *name, const type **ret_type);
const char *cursor_text(const cursor *c, const char *name, arena *a);
bool cursor_flag(const cursor *c, const char *name);
/* The items of a collection of texts, followed by NULL. */
const char **cursor_texts(const cursor *c, const char *name, arena *a);
/* Returns the value for `key` in the text map column `name`, or NULL if the map lacks the key. */
const char *cursor_map_value(const cursor *c, const char *name, const char *key, arena *a);
/* Whether the row's column `flags` contains the flag. */
bool cursor_has_table_flag(const cursor *c, const char *flag, arena *a);

/* "keyspace"."name" */
const char *qualified(arena *a, const char *keyspace, const char *name);
