/* reclaim.c: see reclaim.h. */
#include "storage/compaction/reclaim.h"

#include <math.h>
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/garbage.h"
#include "storage/flush/flush.h"
#include "storage/flush/space.h"
#include "storage/log/commitlog.h"

/* At a slack of 5 %, a file is rewritten if a fifth of it is garbage. */
#define SHARE_OF_SLACK 4.0
#define LEAST_SHARE 0.02
enum {
    REST_FACTOR = 9, /* unless writes are slowed, the estimates take a tenth of one thread */
    ROOMY_US = 10000000,
    TIGHT_US = 1000000,
    PRESSED_US = 100000,
    FLUSH_AGAIN_US = 5000000,
    /* Flushes go on after a shortage, because more deletions may follow those that ended it. */
    FLUSH_LONGER_US = 60000000,
    ASKED_FOR_US = 120000000,
};

/* ---- choosing ---- */

static bool is_collectable(const storage *s, sstable *x, uint64_t room)
{
    return (1 - sstable_garbage(x)->share) * (double)sstable_size(x) < (double)room &&
           !garbage_is_pinned(s, x);
}

static double worthwhile_share(const storage *s)
{
    return MAX(SHARE_OF_SLACK * space_slack_share(s), LEAST_SHARE);
}

reclaim_choice reclaim_choose(storage *s)
{
    reclaim_choice best = {0};
    double least = worthwhile_share(s);
    if (space_slack_share(s) >= SPACE_TIGHT)
        return best;
    const uint64_t room = file_work_room(s);
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        if (!compactor_allows(s, t) || file_work_runs(s, t, COMPACTION_GARBAGE))
            continue;
        for (unsigned i = 0; i < t->version->n_sstables; i++) {
            sstable *x = t->version->sstables[i];
            const double share = sstable_garbage(x)->share;
            if (share > least && !compaction_is_busy(x) && is_collectable(s, x, room)) {
                best = (reclaim_choice){t, x};
                least = share;
            }
        }
    }
    return best;
}

/* At most the change in size since the last such merge, so that a wrong estimate cannot repeat it.
 */
static double mergeable_share(const storage *s, const storage_table *t)
{
    const table_version *v = t->version;
    double bytes = 0;
    for (unsigned i = 0; i < v->n_sstables; i++) {
        if (compaction_is_busy(v->sstables[i]) || garbage_must_wait(s, v->sstables[i]))
            return 0;
        bytes +=
            sstable_garbage(v->sstables[i])->repeated_share * (double)sstable_size(v->sstables[i]);
    }
    return fmin(bytes, fabs((double)v->bytes - (double)t->compaction->merged_bytes)) /
           (double)(v->bytes + 1);
}

storage_table *reclaim_choose_merge(storage *s)
{
    storage_table *best = NULL;
    double least = worthwhile_share(s);
    for (storage_table *t = NULL; space_slack_share(s) < SPACE_TIGHT && (t = table_next(s, t));) {
        const bool may_merge = t->options.compaction.strategy == STRATEGY_SIZE_TIERED &&
                               t->version->n_sstables > 1 && compactor_allows(s, t);
        const double share = may_merge ? mergeable_share(s, t) : 0;
        if (share > least) {
            best = t;
            least = share;
        }
    }
    return best;
}

/* ---- estimating ---- */

static bool is_pressed(const storage *s)
{
    return space_slack_share(s) < SPACE_PRESSED || space_get(s)->admitted;
}

static bool is_urgent(const storage *s)
{
    return is_pressed(s) && !space_has_given_up(s);
}

/* It holds one file at a time, so that it keeps none on the disk that has been replaced. */
static sstable *next_stale(storage *s, const storage_table *t, uint64_t after, uint64_t before)
{
    sstable *next = NULL;
    for (unsigned i = 0; i < t->version->n_sstables; i++) {
        sstable *x = t->version->sstables[i];
        const uint64_t generation = sstable_generation(x);
        if (generation > after && generation < before && !compaction_is_busy(x) &&
            garbage_is_stale(s, t, x)) {
            next = x;
            before = generation;
        }
    }
    return next ? sstable_ref(next) : NULL;
}

static void co_fn estimate_table(storage *s, storage_table *t, int64_t *owed_rest_us)
{
    uint64_t after = 0, before = 0;
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        before = MAX(before, sstable_generation(t->version->sstables[i]) + 1);
    for (sstable *x; !s->compactor->off && !t->dropped && (x = next_stale(s, t, after, before));) {
        const int64_t began_us = env_mono_us(s->env);
        garbage_estimate(s, t, x);
        after = sstable_generation(x);
        if (sstable_garbage(x)->share > SHARE_OF_SLACK * space_slack_share(s))
            compactor_choose(s);
        file_list_release(s, &x, 1);
        *owed_rest_us += is_urgent(s) ? 0 : REST_FACTOR * (env_mono_us(s->env) - began_us);
        if (*owed_rest_us > TIGHT_US) {
            space_sleep(s, env_mono_us(s->env) + *owed_rest_us);
            *owed_rest_us = 0;
        }
    }
}

static void co_fn estimate_all(storage *s, int64_t *owed_rest_us)
{
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        TABLE_HOLD(t, s->env);
        estimate_table(s, t, owed_rest_us);
    }
}

garbage_sums storage_garbage_bytes(storage *s)
{
    garbage_sums sums = {0};
    const bool was_estimating = env_mono_us(s->env) < s->compactor->estimates_until_us;
    s->compactor->estimates_until_us = env_mono_us(s->env) + ASKED_FOR_US;
    if (!was_estimating)
        space_wake(s);
    for (storage_table *t = NULL; (t = table_next(s, t));)
        for (unsigned i = 0; i < t->version->n_sstables; i++) {
            sstable *x = t->version->sstables[i];
            const uint64_t bytes = garbage_bytes(x);
            sums.all += bytes;
            sums.pinned += garbage_must_wait(s, x) ? sstable_size(x) : 0;
            sums.collectable += bytes && is_collectable(s, x, space_get(s)->free) ? bytes : 0;
        }
    return sums;
}

void storage_set_drops(storage *s, const uuid *table, const column_drop *drops, unsigned n)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    t->drops.n = 0;
    for (unsigned i = 0; i < n; i++)
        vec_push(&t->drops, drops[i]);
    for (unsigned i = 0; i < t->version->n_sstables; i++)
        sstable_garbage(t->version->sstables[i])->is_known = false;
    if (n && space_has_given_up(s))
        space_try_again(s);
}

/* ---- the task ---- */

static bool is_still(const storage *s)
{
    return !s->compactor->running && !s->compactor->merges_in_parts;
}

/* Deletions free nothing until they are flushed, and the log then goes too. Returns false if a
 * flush has failed while a compaction held space, so that it may succeed later. */
static bool co_fn flush_all(storage *s)
{
    const bool has_rows = space_get(s)->unflushed, was_still = is_still(s);
    bool has_failed = false;
    REACHED("a full disk flushes all tables");
    commitlog_end_segments(s->log, s->env, &(err_info){0});
    for (storage_table *t = NULL; has_rows && (t = table_next(s, t));) {
        TABLE_HOLD(t, s->env);
        if (!s->compactor->off && (t->version->n_memtables > 1 || t->version->memtables[0]->bytes))
            has_failed |= flush_table(s, t, &(err_info){0}) < 0;
    }
    flush_discard_log(s);
    return !has_failed || was_still;
}

/* Grows with each event after which a flush or an estimate may have another result. */
static uint64_t count_progress(const storage *s)
{
    return space_get(s)->openings + s->compactor->totals.completed;
}

/* A long merge keeps its files from being rewritten for their garbage. It keeps the parts that it
 * has finished. */
static void interrupt_merges(storage *s)
{
    for (storage_table *t = NULL; (t = table_next(s, t));)
        if (!t->compaction->lock.held)
            file_work_interrupt_merges(s, t);
}

/* The node gives up only if it has flushed all tables and then found no garbage, and no write was
 * admitted and no compaction has ended meanwhile. */
static void co_fn watch_space(void *arg)
{
    storage *s = arg;
    int64_t owed_rest_us = 0, flush_at = 0, flush_until = 0, pause_us;
    uint64_t flushed_in = UINT64_MAX; /* the progress at the last flush for which writes waited */
    do {
        space_keep_spare(s);
        const bool was_still = is_still(s);
        const bool is_tight = space_slack_share(s) < SPACE_TIGHT || space_get(s)->admitted;
        if (is_pressed(s))
            flush_until = env_mono_us(s->env) + FLUSH_LONGER_US;
        if (is_tight || env_mono_us(s->env) < s->compactor->estimates_until_us)
            estimate_all(s, &owed_rest_us);
        if (is_tight)
            compactor_choose_now(s);
        const bool waits = space_get(s)->admitted, is_idle = !s->compactor->reclaiming;
        const bool has_flushed = waits && flushed_in == count_progress(s);
        pause_us = is_urgent(s) ? PRESSED_US : is_tight ? TIGHT_US : ROOMY_US;
        if (space_is_awaited(s) && is_idle)
            interrupt_merges(s);
        if (has_flushed && was_still && is_still(s))
            space_give_up(s);
        if (is_idle && !s->compactor->off &&
            (waits ? !has_flushed || space_has_given_up(s)
                   : flush_at < flush_until && env_mono_us(s->env) >= flush_at)) {
            const uint64_t progress = count_progress(s);
            const bool is_done = flush_all(s);
            flushed_in = waits && is_done ? progress : UINT64_MAX;
            if (is_done && !has_flushed && !space_has_given_up(s))
                pause_us = 0;
            flush_at = env_mono_us(s->env) + FLUSH_AGAIN_US;
        }
    } while (space_sleep(s, env_mono_us(s->env) + pause_us));
}

void reclaim_start(storage *s)
{
    background_spawn(&s->tasks, watch_space, s);
}
