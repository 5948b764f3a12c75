/* compaction.h: one compaction from choice to publication, and who chooses.
 *
 * A compaction is a coroutine on worker 0 that has its rewrite done in steps (file_work.h). An
 * SSTable is in one compaction at a time.
 *
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/compaction/file_work.h"
#include "storage/compaction/rewrite.h"
#include "storage/compaction/strategy.h"
#include "storage/files/publish.h"

typedef struct compaction {
    file_work work;
    const compaction_plan *plan;
    rewrite rewrite;
    bool published; /* the outputs are, or may be, part of the table */
} compaction;

/* ---- compaction.c ---- */
/* Runs to its end. On ERR_CORRUPT the file that could not be read is set aside. */
int co_fn compaction_run(storage *s, storage_table *t, const compaction_plan *p, err_info *err);
/* Is the file in a compaction, or set aside? */
bool compaction_is_busy(const sstable *x);
/* That of the outputs. A shard that is rewritten alone stays in its run. */
sstable_origin compaction_origin(const compaction_plan *p);
/* With snapshot_before_compaction, keeps what the strategies would take away. */
int co_fn compaction_keep_snapshot(storage *s, storage_table *t, compaction_kind kind,
                                   err_info *err);

/* ---- compactor.c ---- */
/* Calls into the layer above. */
typedef struct compactor_hooks {
    void (*changed)(storage *s); /* soon after compactor_kick, and after each compaction */
    /* The outputs are about to be published. May suspend. */
    void (*prepare)(storage *s, storage_table *t, const file_change *c);
} compactor_hooks;

struct compactor *compactor_new(const compactor_hooks *h);
struct compactor *compactor_free(struct compactor *c); /* returns NULL */
/* What is remembered of each table; any worker. */
struct table_compaction *compactor_table_new(void);
struct table_compaction *compactor_table_free(struct table_compaction *c); /* returns NULL */
/* From now on it chooses; ends when the storage closes. */
void compactor_start(storage *s);
/* The table's options, less what was set by hand. */
void compactor_set_options(storage *s, storage_table *t, const storage_table_options *o);
/* Something has changed that may call for a compaction of this table (NULL: of any). */
void compactor_kick(storage *s, storage_table *t);
/* Whether a background compaction of the table may begin now. */
bool compactor_allows(storage *s, const storage_table *t);
/* Stops those of a table (NULL: all) and waits; none begins until compactor_resume. Nests. */
void co_fn compactor_pause(storage *s, storage_table *t);
void compactor_resume(storage *s, storage_table *t);
/* The same, and no other work on the table as a whole meanwhile. */
void co_fn compactor_hold(storage *s, storage_table *t);
void compactor_release(storage *s, storage_table *t);
/* Likewise, to empty the table: what waits to begin ends at once. */
void co_fn compactor_begin_clearing(storage *s, storage_table *t);
bool compactor_is_clearing(const storage_table *t);
void compactor_end_clearing(storage *s, storage_table *t);
/* The table's parameters, fitted to a small or tight disk. */
compaction_params compactor_params(const storage *s, const storage_table *t);
/* What the strategy sees of a table's files, in the order of v->sstables. */
strategy_file *compactor_files(storage *s, storage_table *t, const table_version *v, arena *a);
/* What a choice among those files means; the plan's list of inputs lies in the arena, and
 * has a reference to each for merge_run. */
compaction_plan compactor_plan(const table_version *v, const strategy_choice *x, arena *a);
