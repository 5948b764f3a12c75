/* flush.c: switches memtables, has them written, publishes the files; truncates and drops.
 *
 * All of it runs on worker 0, one thing at a time per table (flush_lock):
 *
 *   1. note where the log's streams stand; 2. publish a version with an empty memtable in front;
 *   3. wait for the writers that chose the old one; 4. write it to a file on another thread; 5. one
 *   manifest edit: the file and the positions; 6. publish a version with the file instead of the
 *   memtable; 7. discard the log segments nobody needs any more.
 *
 * A writer chooses its memtable before it appends to the log, so every record up to the noted
 * positions is in the old memtable or in files; and so is, of each stream, what the writers of step
 * 3 appended, which a truncation must not leave to the next replay. When step 4 or 5 fails, the
 * memtable stays in the version, readable, and is tried again later, with growing pauses.
 */
#include <stdlib.h>

#include "storage/core/failure.h"
#include "storage/files/publish.h"
#include "storage/flush/density.h"
#include "storage/flush/flush_internal.h"
#include "storage/flush/space.h"
#include "storage/log/commitlog.h"

enum { WRITERS_US = 500 };

/* ---- life ---- */

struct flushing *flushing_new(env *e, const storage_options *o, const flush_hooks *h)
{
    struct flushing *f = xzalloc(sizeof *f);
    f->magic = FLUSHING_MAGIC;
    f->hooks = *h;
    f->n_gates = e->workers;
    f->gates = xzalloc(e->workers * sizeof *f->gates);
    for (unsigned i = 0; i < e->workers; i++) {
        f->gates[i].env = e->peers[i];
        co_mutex_init(&f->gates[i].gate);
        co_event_init(&f->gates[i].space);
    }
    pressure_init(&f->pressure, o);
    f->open_below = f->pressure.flush_at;
    f->disk_open_below = UINT64_MAX;
    co_event_init(&f->flusher.wanted);
    return f;
}

struct flushing *flushing_free(struct flushing *f)
{
    must_be(f, FLUSHING_MAGIC);
    must(atomic_load(&f->active) == 0);
    slabs_done(&f->pressure.slabs);
    free(f->gates);
    f->magic = 0;
    free(f);
    return NULL;
}

struct table_flushing *flush_table_new(env *e)
{
    struct table_flushing *f = xzalloc(sizeof *f);
    co_mutex_init(&f->lock);
    f->since = env_mono_us(e);
    return f;
}

struct table_flushing *flush_table_free(struct table_flushing *f)
{
    must(!f->lock.held);
    free(f);
    return NULL;
}

void flush_lock(storage *s, storage_table *t)
{
    must_be_home(s);
    pressure_await(s, true);
    co_lock(s->env, &t->flushing->lock);
    pressure_await(s, false);
}

void flush_unlock(storage *s, storage_table *t)
{
    must(t->flushing->lock.held);
    co_unlock(s->env, &t->flushing->lock);
}

void flush_forgive(storage_table *t)
{
    t->flushing->retry_pause_s = t->flushing->retry_at = 0;
    atomic_store(&t->flushing->error, 0);
}

void flush_get_figures(const storage *s, flush_figures *ret)
{
    const struct flushing *f = s->flushing;
    *ret = (flush_figures){.done = f->done,
                           .active = atomic_load(&f->active),
                           .pending = atomic_load(&f->pending),
                           .failing = atomic_load(&f->error)};
}

/* ---- the log ---- */

static void least_segments(void *arg, uint64_t *ret)
{
    storage *s = arg;
    unsigned n = s->env->workers + 1;
    for (unsigned i = 0; i < n; i++)
        ret[i] = UINT64_MAX;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        const table_version *v = t->version; /* only worker 0 changes it */
        for (unsigned k = 0; k < v->n_memtables; k++)
            for (unsigned i = 0; i < n; i++) {
                uint64_t first = memtable_first_segment(v->memtables[k], i);
                if (first && first < ret[i])
                    ret[i] = first;
            }
    }
}

void flush_discard_log(storage *s)
{
    must_be_home(s);
    if (s->log)
        commitlog_discard(s->log, s->env, least_segments, s);
}

/* ---- switching ---- */

static bool is_untouched(storage_table *t)
{
    const memtable *m = t->version->memtables[0];
    return memtable_is_empty(m) && !memtable_needs_log(m) && !table_has_writers(t);
}

void flush_switch(storage *s, storage_table *t)
{
    struct table_flushing *f = t->flushing;
    memtable *old = t->version->memtables[0]; /* only worker 0 changes versions */
    must(f->lock.held);
    f->since = env_mono_us(s->env);
    f->is_wanted = false;
    t->had_dead_rows = atomic_exchange(&t->has_dead_rows, false);
    if (is_untouched(t) && !(s->log && f->of_replay))
        return;
    uint64_t *positions = NULL;
    if (s->log) {
        positions = xzalloc(s->env->workers * sizeof *positions);
        commitlog_positions(s->log, positions);
    }
    f->of_replay = !s->log;
    memtable_ref(old);
    table_push_memtable(s, t);
    while (memtable_has_writers(old))
        env_sleep_us(s->env, WRITERS_US);
    memtable_seal(old);
    memtable_set_positions(old, positions, s->env->workers);
    tally_add(&t->switches, 1);
    memtable_unref(old);
}

/* ---- flushing ---- */

static int do_write(void *arg, err_info *err)
{
    flush_write *w = arg;
    int r = flush_write_run(w, err);
    for (size_t i = 0; i < w->fresh.n && !w->options.skip_backups; i++)
        w->storage->flushing->hooks.written(w->storage, w->fresh.p[i]); /* still unnamed */
    return r;
}

/* It may be named otherwise next time. */
static void forget_directory_unless_saved(storage_table *t)
{
    if (t->directory_saved)
        return;
    table_set_directory(t, NULL, false);
}

/* Writes the files of one run to w->fresh. */
static int co_fn write_memtable(storage *s, storage_table *t, flush_write *w, err_info *err)
{
    struct flushing *f = s->flushing;
    arena a;
    arena_init_shared(&a, 1024);
    publish_name_directory(s, t);
    w->directory = t->directory;
    atomic_fetch_add(&f->active, 1);
    const density_job job = {WRITER_FLUSH, w->memtable->bytes};
    w->density = density_choose(s, t, &job, &w->options).density;
    flush_write_find_shards(w, t, &a);
    int r = env_offload_job(s->env, POOL_FLUSH, do_write, w, err);
    atomic_fetch_sub(&f->active, 1);
    arena_done(&a);
    sstable_origin origin = {w->fresh.n > 1 ? shards_new_run(s) : 0};
    for (size_t i = 0; i < w->fresh.n; i++)
        sstable_set_origin(w->fresh.p[i], origin);
    return r;
}

/* Replaces the memtable by its files. */
static int co_fn retire_memtable(storage *s, storage_table *t, memtable *m, err_info *err)
{
    must(m->sealed && t->flushing->lock.held);
    flush_write w = {s, m, t->options};
    int r = memtable_is_empty(m) ? 0 : write_memtable(s, t, &w, err);
    /* A write must not outlive the parts of it in other tables, or the write that it depends on. If
     * the log fails, the file is its only copy. */
    if (r == 0 && s->log)
        commitlog_sync_required(s->log, s->env, NULL);
    file_change c = {
        .flushed = m, .fresh = w.fresh.p, .n_fresh = (unsigned)w.fresh.n, .keeps_rows = true};
    if (r == 0) {
        s->flushing->hooks.prepare(s, t, &c);
        r = publish_files(s, t, &c, err);
    }
    if (r < 0) {
        memtable_set_written(m, 0);
        forget_directory_unless_saved(t);
    } else if (w.fresh.n)
        s->flushing->done++;
    for (size_t i = 0; i < w.fresh.n; i++)
        sstable_unref(w.fresh.p[i]);
    vec_done(&w.fresh);
    return r;
}

static void free_memtable(void *memtable)
{
    memtable_unref(memtable);
}

static int co_fn flush_memtables(storage *s, storage_table *t, const flush_observer *o,
                                 err_info *err)
{
    int r = 0;
    flush_lock(s, t);
    flush_switch(s, t);
    if (o)
        o->switched(o->arg);
    while (r == 0 && t->version->n_memtables > 1) {
        memtable *m = memtable_ref(t->version->memtables[t->version->n_memtables - 1]);
        r = retire_memtable(s, t, m, err);
        env_offload(s->env, POOL_FLUSH, free_memtable, m); /* it has many blocks to give back */
    }
    if (o && r == 0)
        o->written(o->arg);
    flush_unlock(s, t);
    return r;
}

static int co_fn run_flush(storage *s, storage_table *t, const flush_observer *o, err_info *err)
{
    struct flushing *f = s->flushing;
    err_info why;
    must_be_home(s);
    atomic_fetch_add(&f->pending, 1);
    int r = flush_memtables(s, t, o, &why);
    atomic_fetch_sub(&f->pending, 1);
    atomic_store(&f->error, r);
    atomic_store(&t->flushing->error, r);
    f->may_be_stuck |= r < 0;
    if (r == 0) {
        flush_forgive(t);
        f->hooks.flushed(s, t);
    }
    if (r == ERR_NO_SPACE && s->log)
        commitlog_give_back(s->log, s->env);
    flusher_wake(s); /* whom it wakes finds the log discarded */
    flush_discard_log(s);
    space_measure(s);
    return failure_report(s, r, &why, err);
}

int flush_in_background(storage *s, storage_table *t, err_info *err)
{
    return run_flush(s, t, NULL, err);
}

int flush_table(storage *s, storage_table *t, err_info *err)
{
    return flush_observed(s, t, NULL, err);
}

int flush_observed(storage *s, storage_table *t, const flush_observer *o, err_info *err)
{
    pressure_await(s, true);
    const int r = run_flush(s, t, o, err);
    pressure_await(s, false);
    return r;
}
