/* flush.h: memtables become SSTables.
 *
 * A table is flushed when memory or the commit log want it (flusher.c), when its
 * memtable_flush_period_in_ms has passed, or when somebody asks.
 *
 * Thread:  worker 0.
 * Suspend: functions marked co_fn.
 */
#pragma once
#include "storage/table/table.h"

struct file_change;

/* What stands above is told by these. */
typedef struct flush_hooks {
    /* The file is complete, and not yet part of its table; not with skip_backups. On a plain
     * stack. */
    void (*written)(storage *s, const sstable *x);
    /* The files are about to be published. May suspend. */
    void (*prepare)(storage *s, storage_table *t, const struct file_change *c);
    /* The table consists of other files. */
    void (*flushed)(storage *s, storage_table *t);
} flush_hooks;

struct flushing *flushing_new(env *e, const storage_options *o, const flush_hooks *h);
struct flushing *flushing_free(struct flushing *f); /* returns NULL */
/* What is remembered of each table; any worker. */
struct table_flushing *flush_table_new(env *e);
struct table_flushing *flush_table_free(struct table_flushing *f); /* returns NULL */

/* Writes all that is in the table's memtables now. */
int co_fn flush_table(storage *s, storage_table *t, err_info *err);
/* Has a flusher do that, and does not wait. e: of the calling worker, which may be any. */
void flush_soon(storage *s, storage_table *t, env *e);
/* Deletes what no memtable needs of the log any more. */
void co_fn flush_discard_log(storage *s);

/* Alone with the table's memtables, and what is published of them. */
void co_fn flush_lock(storage *s, storage_table *t);
void flush_unlock(storage *s, storage_table *t);
/* Locked: takes the active memtable out of service; afterwards it no longer changes. */
void co_fn flush_switch(storage *s, storage_table *t);
/* Nothing is left of what could not be written. */
void flush_forgive(storage_table *t);

typedef struct flush_figures {
    uint64_t done;
    unsigned active, pending;
    bool failing; /* the last one did not succeed */
} flush_figures;
void flush_get_figures(const storage *s, flush_figures *ret);
