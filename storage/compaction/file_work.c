/* file_work.c: see file_work.h. */
#include "storage/compaction/file_work.h"

#include <inttypes.h>
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/flush/pressure.h"

enum { STEP_BYTES = 1 << 20, PAUSE_MIN_US = 1000, DATA_OVER_HEADROOM = 20 };
enum {
    EARNED_PER_BYTE = 8,        /* about how often compactions read a row of a large table */
    EARNED_MAX_BYTES = 16 << 20 /* so that old writes do not allow a burst */
};

void file_work_begin(storage *s, file_work *w)
{
    must_be_home(s);
    must(w->table && w->done_bytes);
    w->storage = s;
    w->id = uuid_time(env_now_us(s->env), 0, env_random(s->env));
    w->stop = w->table->compaction->clearing > 0 || s->compactor->off > 0;
    list_push(&s->compactor->works, &w->link);
    for (unsigned i = 0; i < w->n_inputs; i++)
        sstable_set_used(w->inputs[i], USE_REWRITE, true);
}

void file_work_end(file_work *w)
{
    must_be_home(w->storage);
    list_remove(&w->link);
    for (unsigned i = 0; i < w->n_inputs; i++)
        sstable_set_used(w->inputs[i], USE_REWRITE, false);
    co_signal(w->storage->env, &w->storage->compactor->works_changed);
}

/* What is written is no longer free: it must not count twice. */
static uint64_t still_reserved(const file_work *w)
{
    uint64_t done = atomic_load(w->done_bytes);
    if (!w->reserved || done >= w->total_bytes)
        return 0;
    return (uint64_t)((double)w->reserved * (double)(w->total_bytes - done) /
                      (double)w->total_bytes);
}

space_claims file_work_claims(const storage *s)
{
    space_claims all = {0};
    for (const list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        const file_work *w = container_of(l, file_work, link);
        all.reserved += w->reserved;
        all.written += w->reserved - still_reserved(w);
    }
    return all;
}

uint64_t file_work_room(const storage *s)
{
    const space_claims all = file_work_claims(s);
    uint64_t there, taken = all.reserved - all.written;
    if (env_free_space(s->env, s->o.data_dir, &there, NULL) < 0)
        return UINT64_MAX;
    return there > taken ? there - taken : 0;
}

int file_work_reserve(file_work *w, uint64_t bytes, bool frees, err_info *err)
{
    must(w->reserved == 0);
    const space_figures *f = space_measure(w->storage);
    const uint64_t for_writes = f->reserve ? f->data / DATA_OVER_HEADROOM : 0;
    uint64_t room = file_work_room(w->storage);
    room -= frees ? 0 : MIN(room, f->reserve + for_writes);
    if (room < bytes)
        return err_set(err, ERR_NO_SPACE,
                       "%s has %" PRIu64 " bytes free beside what runs already, and %s of %s may "
                       "need %" PRIu64 "%s",
                       w->storage->o.data_dir, room, compaction_kind_text(w->kind),
                       w->table->directory, bytes,
                       frees || !w->n_inputs ? "" : ". A snapshot or a backup holds its SSTables");
    w->reserved = bytes;
    return 0;
}

bool file_work_runs(const storage *s, const storage_table *t, compaction_kind kind)
{
    for (const list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        const file_work *w = container_of(l, file_work, link);
        if (w->table == t && w->kind == kind)
            return true;
    }
    return false;
}

uint64_t file_work_done_bytes(const storage *s, compaction_kind kind)
{
    uint64_t sum = 0;
    for (const list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        const file_work *w = container_of(l, file_work, link);
        sum += w->kind == kind ? atomic_load(w->done_bytes) : 0;
    }
    return sum;
}

unsigned file_work_stop(storage *s, const storage_table *t, compaction_kind kind)
{
    must_be(s, STORAGE_MAGIC);
    unsigned n = 0;
    bool news = false;
    for (list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        file_work *w = container_of(l, file_work, link);
        if ((t && w->table != t) || (kind != COMPACTION_KINDS_N && w->kind != kind))
            continue;
        news |= !w->stop;
        w->stop = true;
        n++;
    }
    if (news) /* else those that wait for the same would wake each other all the time */
        co_signal(s->env, &s->compactor->works_changed);
    return n;
}

void file_work_interrupt_merges(storage *s, const storage_table *t)
{
    for (list *l = s->compactor->works.next; l != &s->compactor->works; l = l->next) {
        file_work *w = container_of(l, file_work, link);
        if (w->table == t && w->has_parts && !w->is_interrupted) {
            w->is_interrupted = true;
            co_signal(s->env, &s->compactor->works_changed);
        }
    }
}

/* Deducts `bytes` of compaction work from a credit that grows with the writes to memtables. Returns
 * the bytes that the credit does not cover, which count against the elastic throughput limit. */
static uint64_t spend_earned_bytes(storage *s, uint64_t bytes)
{
    struct compactor *c = s->compactor;
    const uint64_t allocated = atomic_load(&pressure_budget(s->flushing)->allocated);
    c->earned_bytes += EARNED_PER_BYTE * (allocated - c->counted_bytes);
    c->earned_bytes = MIN(c->earned_bytes, EARNED_MAX_BYTES);
    c->counted_bytes = allocated;
    const uint64_t spent = MIN(bytes, c->earned_bytes);
    c->earned_bytes -= spent;
    return bytes - spent;
}

/* Keeps all together to the limit: each books the time its bytes take. */
static void keep_to_limit(file_work *w, uint64_t bytes)
{
    storage *s = w->storage;
    struct compactor *c = s->compactor;
    int64_t now = env_mono_us(s->env);
    if (c->bytes_per_s == 0 || w->is_unthrottled || (c->is_limit_elastic && c->is_behind))
        return;
    if (c->is_limit_elastic)
        bytes = spend_earned_bytes(s, bytes);
    if (c->free_us < now)
        c->free_us = now;
    c->free_us += (int64_t)(bytes * 1000000 / c->bytes_per_s);
    int64_t until = c->free_us;
    while (!w->stop && c->free_us >= until && /* else there is a new limit */
           until - env_mono_us(s->env) > PAUSE_MIN_US)
        co_wait(s->env, &s->compactor->works_changed, until);
}

typedef struct step_job {
    file_work_step *step;
    void *arg;
} step_job;

static int do_step(void *arg, err_info *err)
{
    step_job *j = arg;
    uint64_t budget_bytes =
        SURPRISE("a compaction takes a small step") ? SURPRISE_BYTES : STEP_BYTES;
    return j->step(j->arg, budget_bytes, err);
}

int file_work_run(file_work *w, file_work_step *step, void *arg, err_info *err)
{
    uint64_t before = 0;
    int r = 1;
    while (r == 1 && !w->stop) {
        r = env_offload_job(w->storage->env, POOL_LONG, do_step, &(step_job){step, arg}, err);
        uint64_t done = atomic_load(w->done_bytes);
        if (r == 1)
            keep_to_limit(w, done - before);
        before = done;
        bool is_background = w->kind == COMPACTION_NORMAL && !w->table->compaction->lock.held;
        if (is_background && SURPRISE("a background compaction is stopped"))
            w->stop = true;
    }
    if (r >= 0 && w->stop)
        return err_set(err, ERR_CANCELLED, "%s was stopped", compaction_kind_text(w->kind));
    return r;
}
