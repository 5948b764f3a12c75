/* scene.h: a storage whose TABLE has every kind of entry, and the operations that sweeps run on it.
 *
 * A sweep runs each operation once without faults, and then under each of its faults. So a test of
 * an operation needs no model: the first run gives the expected answer and rows.
 *
 * Errors:  a check that fails aborts.
 * Suspend: all functions that use the disk.
 */
#pragma once
#include "model/key.h"
#include "storage/hints/hint_store.h"
#include "tests/unit/storage/small_node.h"

#define TABLE_FOLDER "unnamed/table-07000000000000000000000000000000"
#define TABLE_PATH "/n/data/" TABLE_FOLDER
#define LEGACY_FILE TABLE_PATH "/1-Data.ldb"
#define SECOND_FILE TABLE_PATH "/2-Data.ldb"
#define THIRD_FILE TABLE_PATH "/3-Data.ldb"

extern const hint_store_options SCENE_HINTS; /* in /n/hints */

typedef struct scene {
    node n;
    arena arena;
    request rq;
    buf answer;        /* what the operation returned */
    unsigned warnings; /* and errors, in the log */
} scene;

void scene_init(scene *x, uint64_t seed);
void scene_done(scene *x);
void scene_use_caches(scene *x); /* from the next start on */
int scene_try_start(scene *x);
void scene_start(scene *x);
void scene_stop(scene *x); /* a stopped one stays so */
/* Makes the names of all files durable. */
void scene_sync_disk(scene *x);
/* How many files of TABLE have this text in their names. */
unsigned scene_count_files(scene *x, const char *text);
/* Starts, and fills TABLE: the three files above, and a memtable. */
void scene_fill(scene *x);
/* Writes the first n changes of a random sequence. */
void scene_write(scene *x, const uuid *table, uint64_t sequence, unsigned n);
/* Appends a digest of the result to `out`. */
int scene_read(scene *x, read_command c, buf *out);
/* A digest of all rows of TABLE and OTHER. */
uint64_t scene_rows(scene *x);
/* The storage key before a partition of tests/sim/storage/rows.h, in the order of the ring. */
bytes scene_bound(scene *x, unsigned nth);

typedef struct operation {
    const char *name;
    /* Fails with x->n.err. It must succeed when it is repeated after a failure. */
    int (*run)(scene *x);
    void (*prepare)(scene *x); /* after scene_fill; may be NULL */
    void (*inspect)(scene *x); /* at the end of each run, on a disk that works; may be NULL */
    bool offline;              /* the storage is stopped, and may be unable to start before it */
    bool omits;                /* leaves what it cannot read out of its answer, by design */
    bool trusts_reads;         /* a bit that is read wrong may change its outcome, by design */
    bool warns;                /* also on a disk that works */
    bool lists_files; /* its answer depends on which files there are, not only on the rows */
} operation;

/* Each list ends with an operation that has no name. */
extern const operation queries[], changes[], log_operations[], index_operations[];
