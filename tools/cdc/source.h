/* source.h: the queries of ilion-cdc, which survive the loss of a node.
 *
 * A driver fetches single pages: connection.h for the program, and the simulator's for its tests.
 *
 * Errors: transient ones are retried without end. ERR_CANCELLED: the driver wants to stop.
 */
#pragma once
#include "model/consistency.h"
#include "proto/native/native.h"

typedef struct source source;

typedef struct page_request {
    const char *text;
    consistency cl;
    int size;
    bytes state;      /* null: the first page */
    bool is_optional; /* a failure is not worth a message */
} page_request;

enum { SOURCE_TRANSIENT = 1 };

typedef struct source_driver {
    /* Returns 0, an error, or SOURCE_TRANSIENT. The page is valid until the next call. */
    int (*fetch)(source *s, const page_request *p, native_rows *ret, err_info *e);
    /* It may return early to stop. */
    void (*pause_ms)(source *s, int64_t ms);
    int64_t (*mono_ms)(source *s);
} source_driver;

struct source {
    const source_driver *driver;
    const char *keyspace, *table;
    consistency cl;
    bool asks_all; /* for FROM_MOST. The first failure at ALL clears it. */
};

typedef enum read_scope {
    FROM_NODE, /* only the connected node, for its own schema */
    FROM_MOST, /* all replicas if asks_all, and else as many as cl needs */
    FROM_ALL   /* ERR_UNAVAILABLE instead of a retry */
} read_scope;

/* It may run other queries once it has finished with the page. */
typedef int page_fn(void *arg, const native_rows *page, err_info *e);
typedef struct paged_query {
    const char *text;
    unsigned n_columns;
    read_scope scope;
    page_fn *fn;
    void *arg;
} paged_query;
/* Calls fn for each page that has rows. ERR_PROTOCOL: a page has another number of columns. */
int source_read(source *s, const paged_query *q, err_info *e);

/* A value of type int or bigint. 0 if it is null. */
static inline int64_t number_of(bytes v)
{
    return v.n == 8 ? (int64_t)get_be64(v.p) : v.n == 4 ? (int32_t)get_be32(v.p) : 0;
}
