/* reconciliation.h: the workload of read shapes over diverged replicas, and its naive model.
 *
 * reconciliation.c makes the replicas differ and keeps the model. reconciliation_cql.c and
 * reconciliation_thrift.c draw one read, compute its answer from the model, and compare.
 *
 * Suspend: functions marked co_fn, on home.
 */
#pragma once
#include "base/must.h"
#include "tests/sim/client.h"
#include "tests/sim/ring.h"

enum {
    SHAPE_NODES_MAX = 4,
    SHAPE_KEYS = 4,    /* p */
    SHAPE_FIRSTS = 4,  /* c */
    SHAPE_SECONDS = 2, /* d */
    SHAPE_ROWS = SHAPE_FIRSTS * SHAPE_SECONDS,
    SHAPE_VALUES = 2,
    SHAPE_REQUEST_US = 20000000,
    SHAPE_NULL = -1
};

/* What sim.t is. */
typedef enum shape_source {
    SOURCE_TABLE,  /* ((p, k), c, d), static s, v, w, map m; k is p % 2 */
    SOURCE_VIEW,   /* the same without s and m, as a view of sim.base */
    SOURCE_THRIFT, /* compact (p, c), v; beside it sim.flat (p), s */
} shape_source;

typedef struct shape_row {
    bool marker;
    int v, w, m[SHAPE_VALUES];
} shape_row;

typedef struct shape_partition {
    int s;
    shape_row rows[SHAPE_ROWS]; /* [c * SHAPE_SECONDS + d] */
} shape_partition;

typedef struct reconciliation {
    sim *s;
    sim_cluster *c;
    sim_report *report;
    shape_source source;
    consistency cl; /* of reads; every write reaches a replica of each such read */
    int64_t timestamp;
    client clients[SHAPE_NODES_MAX];
    char refused[SHAPE_NODES_MAX][4]; /* each node's fail_writes_keyspace */
    int by_token[SHAPE_KEYS];
    shape_partition model[SHAPE_KEYS];
} reconciliation;

static inline int reconciliation_draw(reconciliation *w, int n)
{
    return (int)sim_choose(w->s, (uint64_t)n);
}

bool shape_row_is_live(const shape_row *r);
/* Through any node. An ERROR is given as its err_t, with the message in ret->error. */
int co_fn reconciliation_ask(reconciliation *w, const char *text, const native_params *p,
                             native_response *ret);
/* Reports a difference, and releases the three buffers. */
void reconciliation_compare(reconciliation *w, buf *question, buf *expected, buf *got);
/* Of an int or a bigint. */
int reconciliation_number(bytes value);

void co_fn reconciliation_check_cql(reconciliation *w);
void co_fn reconciliation_check_thrift(reconciliation *w);
