/* dense_node.h: a storage on a simulated disk, with one table of incompressible rows and a model of
 * which of them are there. Writes bypass the commit log, so a row is durable once it is flushed. */
#pragma once
#include "runtime/sim/sim.h"
#include "storage/maintenance/maintenance.h"
#include "storage/storage.h"
#include "tests/unit/runtime/suite.h"

static const uuid TABLE = {{7}};
enum { ROW_BYTES = 1000, KEYS_MAX = 100000 };

typedef struct dense_node {
    sim *sim;
    env *e;
    storage_options o;
    storage_table_options t;
    storage *s;
    int64_t timestamp;
    column_id column;          /* that dense_put writes */
    int64_t written[KEYS_MAX]; /* the timestamp of each key's row; 0: it has none */
    void (*test)(struct dense_node *n);
} dense_node;

dense_node *dense_new(uint64_t seed);
void dense_free(dense_node *n);
/* Opens the storage, runs the test and closes it. False: the power has failed. */
bool dense_run(dense_node *n, void (*test)(dense_node *n));

void dense_put(dense_node *n, unsigned key);
void dense_delete(dense_node *n, unsigned key);
void dense_flush(dense_node *n);
/* Writes the keys from `first` on, and flushes. */
void dense_fill(dense_node *n, unsigned first, unsigned count);
void dense_settle(dense_node *n); /* until no compaction runs or is pending */
/* Compares a scan, and a read of each key below `keys`, with the model. */
void dense_check(dense_node *n, unsigned keys);
storage_table_stats dense_stats(dense_node *n);
