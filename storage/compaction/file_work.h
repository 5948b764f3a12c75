/* file_work.h: long work on SSTables of a table, in steps: what is listed, slowed down and stopped.
 *
 * Steps run on a long-work thread, one after the other; between them the work keeps to the speed
 * limit and looks whether it is to stop. So a flush waits for one step at most, and any number of
 * works share few threads.
 *
 * Owner:   embeds; in the storage's list from file_work_begin to file_work_end.
 * Thread:  worker 0, but the steps.
 * Suspend: file_work_run.
 */
#pragma once
#include "base/list.h"
#include "storage/compaction/control.h"
#include "storage/flush/space.h"

typedef struct file_work {
    list link; /* in compactor.works */
    uuid id;
    storage *storage;
    storage_table *table;
    compaction_kind kind;
    sstable *const *inputs; /* nobody else may rewrite them meanwhile; borrowed, NULL: none */
    unsigned n_inputs;
    const atomic_uint_fast64_t *done_bytes; /* counted by the steps */
    uint64_t total_bytes;
    uint64_t reserved; /* on the disk: what all of it may write */
    const char *index; /* the name of the index that it builds; or NULL */
    bool stop, is_unthrottled;
    /* A merge in parts (merge.h) is not listed, since its parts are. They count as pending. */
    bool has_parts;
    bool is_interrupted; /* it starts no further part */
    unsigned waiting_parts;
} file_work;

/* 1: there is more to do; 0: done; or an error. */
typedef int file_work_step(void *arg, uint64_t budget_bytes, err_info *err);

/* table, kind, inputs and progress are set by the caller. It is stopped from the beginning while
 * the table is being cleared, and once the storage is drained or closing. */
void file_work_begin(storage *s, file_work *w);
void file_work_end(file_work *w);
/* Bytes of the disk that are free and not set aside; UINT64_MAX: nobody knows. */
uint64_t file_work_room(const storage *s);
/* Sets aside what it may write, so that two works cannot count on the same space. Only one that
 * `frees` as much in the end may use the node's reserve (flush/space.h). One that does not
 * also leaves room for writes. ERR_NO_SPACE. */
int file_work_reserve(file_work *w, uint64_t bytes, bool frees, err_info *err);
space_claims_fn file_work_claims;
/* Steps until it is done. ERR_CANCELLED when it was stopped. */
int co_fn file_work_run(file_work *w, file_work_step *step, void *arg, err_info *err);
/* Stops those of a table (NULL: of all) and a kind (COMPACTION_KINDS_N: of any), without waiting;
 * returns how many. */
unsigned file_work_stop(storage *s, const storage_table *t, compaction_kind kind);
/* Lets the merges in parts of a table end after the parts that run. Unlike a stop, this is no
 * error, so the strategy chooses the rest again as soon as it may. */
void file_work_interrupt_merges(storage *s, const storage_table *t);
bool file_work_runs(const storage *s, const storage_table *t, compaction_kind kind);
/* The progress of those of a kind, together. */
uint64_t file_work_done_bytes(const storage *s, compaction_kind kind);
