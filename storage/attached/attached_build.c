/* attached_build.c: builds or opens one attached file. */
#include <inttypes.h>
#include <sys/param.h>

#include "base/log_history.h"
#include "storage/attached/attached_internal.h"

enum { MEMORY_BYTES_MAX = 256 << 20, FLUSH_STEP_BYTES = 1 << 20 };
enum { RETRY_STOPPED_US = 10000000, RETRY_FAILED_US = 60000000 };

typedef struct job {
    const attached_kind *kind;
    storage_index *index;
    slot *slot;
    attached_source source;
    tally done_bytes;
    void *build;
    attached_file *file;
} job;

/* Each compaction and the background task may build at the same time. */
static uint64_t memory_bytes(const storage *s)
{
    uint64_t share = s->o.compaction_bytes / (storage_concurrent_compactions(s) + 1);
    return share && share < MEMORY_BYTES_MAX ? share : MEMORY_BYTES_MAX;
}

static void job_begin(job *j, storage *s, const build_order *o)
{
    static const atomic_bool always = true;
    *j = (job){o->of.kind, storage_index_ref(o->of.index),
               slots_get(s, o->sstable, o->of.kind, o->of.index->number)};
    j->source = (attached_source){s,
                                  sstable_ref(o->sstable),
                                  j->index,
                                  j->slot->path,
                                  memory_bytes(s),
                                  o->reason == BUILD_FLUSH ? &always : &o->table->attached->hurried,
                                  &j->done_bytes};
    j->slot->is_building = true;
}

static void release_sstable(void *sstable)
{
    sstable_unref(sstable);
}

/* The SSTable is released on another thread, because removing large files takes long. */
static void co_fn job_end(job *j, env_pool pool)
{
    storage *s = j->source.storage;
    if (j->file)
        slots_set_file(s, j->source.sstable, j->slot, j->file);
    j->slot->is_building = j->slot->is_found = false;
    storage_index_unref(j->index);
    co_signal(s->env, &s->attached->changed);
    env_signal_change(s->env);
    env_offload(s->env, pool, release_sstable, j->source.sstable);
}

/* ---- on a pool thread ---- */

static int co_fn open_file(void *arg, err_info *err)
{
    job *j = arg;
    int r = j->kind->open(&j->source, &j->file, err);
    if (r < 0)
        return r;
    j->file->refs = 1;
    j->file->kind = j->kind;
    j->file->definition = j->index->definition;
    return 0;
}

static int co_fn build_step(void *arg, uint64_t budget_bytes, err_info *err)
{
    job *j = arg;
    if (sstable_is_obsolete(j->source.sstable))
        return err_set(err, ERR_CANCELLED, "the SSTable was removed");
    if (!j->build)
        j->build = j->kind->build_new(&j->source);
    int r = j->kind->build_step(j->build, budget_bytes, err);
    return r == 0 ? open_file(j, err) : r;
}

static void free_build(void *arg)
{
    job *j = arg;
    if (j->build)
        j->kind->build_free(j->build);
}

static int co_fn build_whole(void *arg, err_info *err)
{
    int r = 1;
    while (r == 1)
        r = build_step(arg, FLUSH_STEP_BYTES, err);
    free_build(arg);
    return r;
}

/* ---- on worker 0 ---- */

/* An index of long values is as large as its SSTable. Queries work without a missing file, so its
 * build must not take the last free space. */
static uint64_t space_needed(const job *j, const build_order *o)
{
    uint64_t estimate = j->kind->estimate_size(&j->source);
    return o->reason == BUILD_MISSING ? MAX(estimate, sstable_size(o->sstable)) : estimate;
}

/* As work that is listed and can be stopped. A cheap build that is part of other work is not
 * throttled, because that work has paid for these bytes. */
static int co_fn build_as_work(job *j, const build_order *o, err_info *err)
{
    storage *s = j->source.storage;
    file_work work = {.table = o->table,
                      .kind = COMPACTION_INDEX_BUILD,
                      .index = j->index->name,
                      .done_bytes = &j->done_bytes,
                      .total_bytes = sstable_get_stats(o->sstable)->data_bytes,
                      .is_unthrottled = o->reason != BUILD_MISSING && j->kind->is_cheap};
    j->slot->work = &work;
    file_work_begin(s, &work);
    int r = file_work_reserve(&work, space_needed(j, o), o->replaces, err);
    if (r == 0)
        r = file_work_run(&work, build_step, j, err);
    env_offload(s->env, POOL_LONG, free_build, j);
    j->slot->work = NULL;
    file_work_end(&work);
    return r;
}

static void note_outcome(const job *j, build_reason reason, int result, const err_info *why)
{
    storage *s = j->source.storage;
    if (result == ERR_CANCELLED) {
        j->slot->retry_at = env_mono_us(s->env) + RETRY_STOPPED_US;
    } else if (result < 0) {
        j->slot->retry_at = env_mono_us(s->env) + RETRY_FAILED_US;
        log_task(s->env->log, "compaction", LOG_ERROR,
                 "Failed to build %s; searches scan the SSTable until a retry succeeds: %s",
                 j->slot->path, why->text);
    } else if (reason == BUILD_MISSING || !j->kind->is_cheap) {
        s->attached->built_bytes += j->done_bytes;
        log_task(s->env->log, "compaction", LOG_INFO, "Built %s: %" PRIu64 " bytes", j->slot->path,
                 j->file->size);
    }
}

int co_fn attached_build(storage *s, const build_order *o, err_info *err)
{
    job j;
    job_begin(&j, s, o);
    if (o->reason == BUILD_MISSING)
        slots_await_removals(s);
    int r = o->reason == BUILD_FLUSH ? env_offload_job(s->env, POOL_FLUSH, build_whole, &j, err)
                                     : build_as_work(&j, o, err);
    note_outcome(&j, o->reason, r, err);
    job_end(&j, o->reason == BUILD_FLUSH ? POOL_FLUSH : POOL_LONG);
    return r;
}

void co_fn attached_open_found(storage *s, const build_order *o)
{
    job j;
    err_info why = {0};
    job_begin(&j, s, o);
    if (env_offload_job(s->env, POOL_IO, open_file, &j, &why) < 0)
        log_warn(s->env->log, "Rebuilding %s: %s", j.kind->noun, why.text);
    job_end(&j, POOL_IO);
}
