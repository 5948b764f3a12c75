/* source.h: the queries of ilion-cdc, which survive the loss of a node.
 *
 * Owner:  embeds; source_done().
 * Errors: once a query has succeeded, timeouts and lost connections are retried without end, on
 *         each node in turn. ERR_CANCELLED: a signal has arrived.
 */
#pragma once
#include "model/schema/schema.h"
#include "tools/cdc/options.h"
#include "tools/client/client.h"

typedef struct source {
    const follow_options *o;
    const volatile sig_atomic_t *interrupted;
    client client;
    unsigned node;
    bool has_worked;
} source;

void source_init(source *s, const follow_options *o, const volatile sig_atomic_t *interrupted);
void source_done(source *s);
/* Returns early after a signal. */
void source_pause_ms(const source *s, int64_t ms);

/* Calls fn for each page, which is valid until the next query. */
typedef int page_fn(void *arg, const native_rows *page, err_info *e);
typedef struct paged_query {
    const char *text;
    consistency cl;
    page_fn *fn;
    void *arg;
} paged_query;
int source_read(source *s, const paged_query *q, err_info *e);

typedef struct log_status {
    cdc_options options;
    int64_t now_ms; /* by the node's clock */
} log_status;
/* ERR_NOT_FOUND: the table does not exist or has no CDC. */
int source_status(source *s, log_status *ret, err_info *e);

/* The properties of a base table's column that the log's own columns do not show. */
typedef struct base_column {
    bool is_key, in_partition_key, is_list, is_static;
    int position;
} base_column;
/* Fills a map in the arena: name -> base_column. */
int source_columns(source *s, arena *a, map *ret, err_info *e);
