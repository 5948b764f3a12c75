/* flush.h: memtables become SSTables.
 *
 * A table is flushed when memory or the commit log want it (flusher.c), when its
 * memtable_flush_period_in_ms has passed, or on request.
 *
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/table/table.h"

struct file_change;

/* Callbacks that notify the higher layers. */
typedef struct flush_hooks {
    /* The file is complete, and not yet part of its table; not with skip_backups. On a plain
     * stack. */
    void (*written)(storage *s, const sstable *x);
    /* The files are about to be published. May suspend. */
    void (*prepare)(storage *s, storage_table *t, const struct file_change *c);
    /* The table's set of files has changed. */
    void (*flushed)(storage *s, storage_table *t);
} flush_hooks;

struct flushing *flushing_new(env *e, const storage_options *o, const flush_hooks *h);
struct flushing *flushing_free(struct flushing *f); /* returns NULL */
/* Creates the flush state of a table. Any worker may call it. */
struct table_flushing *flush_table_new(env *e);
struct table_flushing *flush_table_free(struct table_flushing *f); /* returns NULL */

/* Writes all that is in the table's memtables now. */
int co_fn flush_table(storage *s, storage_table *t, err_info *err);
/* The callbacks of flush_observed. No other flush of the table runs between the two calls. */
typedef struct flush_observer {
    void (*switched)(void *arg); /* called once later writes are excluded from this flush */
    void (*written)(void *arg); /* called once all earlier writes are in SSTables; not on failure */
    void *arg;
} flush_observer;
/* Writes the table's memtables to SSTables, and reports the progress to the observer. */
int co_fn flush_observed(storage *s, storage_table *t, const flush_observer *o, err_info *err);
/* Requests a background flush of the table, and does not wait. Any worker may call it; `e` is that
 * worker's env. */
void flush_soon(storage *s, storage_table *t, env *e);
/* Deletes the parts of the commit log that no memtable needs any more. */
void co_fn flush_discard_log(storage *s);

/* Takes exclusive access to the table's memtables and to the publication of their SSTables. */
void co_fn flush_lock(storage *s, storage_table *t);
void flush_unlock(storage *s, storage_table *t);
/* Takes the active memtable out of service; afterwards it no longer changes. The caller must hold
 * flush_lock. */
void co_fn flush_switch(storage *s, storage_table *t);
/* Clears the table's flush error and retry delay. Call it when none of the data that failed to
 * flush remains. */
void flush_forgive(storage_table *t);

typedef struct flush_figures {
    uint64_t done;
    unsigned active, pending;
    bool failing; /* the last one did not succeed */
} flush_figures;
void flush_get_figures(const storage *s, flush_figures *ret);
