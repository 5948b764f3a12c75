/* inserter.h: writes the rows of COPY FROM with one prepared statement through a pipeline. Rows
 * that the cluster rejects are added to the failures. Of several rows with one key, the last wins.
 *
 * Owner:  inserter_free().
 * Thread: one.
 */
#pragma once
#include "tools/client/pipeline.h"
#include "tools/cqlsh/copy/failures.h"
#include "tools/cqlsh/copy/target.h"

typedef struct inserter {
    shell *shell;
    const copy_options *options;
    const copy_target *target;
    arena *arena;
    failures *failures;
    bytes statement; /* its text */
    native_prepared prepared;
    uint32_t n; /* the number of bind markers; `markers` has the column of each */
    const copy_column **markers;
    bool counters;
    int64_t clock_offset_us; /* the node's clock minus our monotonic one; 0: no timestamps */
    int64_t timestamp_us;    /* of the last row */
    pipeline *pipeline;
    buf scratch;
} inserter;

inserter *inserter_new(shell *s, const copy_target *t, const copy_options *o, arena *a,
                       failures *f);
void inserter_free(inserter *i);
/* `fields` has the columns that the input provides. NULL entries are skipped. */
int inserter_prepare(inserter *i, const copy_column *const *fields, uint32_t n, err_info *e);
/* Returns the index of the column's bind marker, or i->n if it has none. */
uint32_t inserter_marker(const inserter *i, const copy_column *c);
/* The pipeline must not be full. raw: the row as it is in the file. */
void inserter_send(inserter *i, bytes *values, bytes raw, uint64_t line);
