/* filter_loader.c: see filter_loader.h. */
#include "storage/files/filter_loader.h"

#include "storage/sstable/sstable_filter.h"
#include "storage/table/table.h"

enum { PERIOD_US = 10 * 1000 * 1000 };

typedef struct filter_load {
    sstable *file;
    bool has_more;
} filter_load;

static void co_fn do_step(void *arg)
{
    filter_load *l = arg;
    l->has_more = sstable_load_filter_step(l->file);
}

static void do_unref(void *file)
{
    sstable_unref(file);
}

/* Loads the filter of one SSTable in steps. Holds a reference only to this file, so that compaction
 * can delete the others meanwhile. Drops the reference on an I/O thread, because the last one
 * deletes an obsolete file, which may take long. */
static void co_fn load_file(storage *s, sstable *file)
{
    filter_load l = {sstable_ref(file), true};
    while (l.has_more && !sstable_is_obsolete(file) && !background_is_stopping(&s->tasks))
        env_offload(s->env, POOL_IO, do_step, &l);
    env_offload(s->env, POOL_IO, do_unref, file);
}

/* Loads the missing filters of a table, newest SSTable first. If the files change meanwhile, the
 * next pass finds any that were skipped. */
static void co_fn load_table(storage *s, storage_table *t)
{
    TABLE_HOLD(t, s->env);
    for (unsigned i = 0; i < t->version->n_sstables && !background_is_stopping(&s->tasks); i++)
        if (sstable_wants_filter(t->version->sstables[i]))
            load_file(s, t->version->sstables[i]);
    env_yield_if_due(s->env);
}

void co_fn filter_loader_load_all(storage *s)
{
    for (storage_table *t = NULL; (t = table_next(s, t));)
        load_table(s, t);
}

/* Loads the missing filters. Returns the time until the next check. */
static int64_t co_fn keep_filters_loaded(void *arg)
{
    filter_loader_load_all(arg);
    return PERIOD_US;
}

void filter_loader_start(storage *s)
{
    must_be_home(s);
    background_repeat(&s->tasks, 0, keep_filters_loaded, s);
}
