/* backlog.c: see backlog.h. */
#include "storage/compaction/backlog.h"

#include <math.h>
#include <sys/param.h>

#include "storage/compaction/compaction.h"
#include "storage/compaction/compactor_internal.h"
#include "storage/compaction/control.h"
#include "storage/compaction/garbage.h"
#include "storage/compaction/overwrites.h"
#include "storage/flush/pressure.h"

enum {
    HURRY_FROM = 12, /* files */
    SLOW_FROM = 16,
    DOUBLES_EVERY = 2,
    LEAST_PAUSE_US = 100,
    MOST_PAUSE_US = 100000,
    WARN_AGAIN_US = 60000000,
    BRIEF_US = 30000000, /* an import or a restore leaves a backlog that soon ends */
    SPACE_DOUBLINGS_MAX = 12,
};

static void set_pinned_aside(const storage *s, const table_version *v, strategy_file *files)
{
    for (unsigned i = 0; i < v->n_sstables; i++)
        files[i].set_aside |= garbage_must_wait(s, v->sstables[i]);
}

/* Counts the files that compaction can take, scaled to the default min_threshold. */
static unsigned waiting_files(storage *s, storage_table *t)
{
    if (t->version->n_sstables < HURRY_FROM || !t->compaction->configured || t->dropped)
        return 0;
    const compaction_params params = compactor_params(s, t), *p = &params;
    unsigned threshold = p->min_threshold > 4 ? p->min_threshold : 4;
    arena a;
    arena_init(&a, 4096);
    strategy_file *files = compactor_file_sizes(s, t, t->version, &a);
    set_pinned_aside(s, t->version, files);
    unsigned n = strategy_waiting(p, files, t->version->n_sstables);
    arena_done(&a);
    return 4 * n / threshold;
}

/* Time windows never wait for each other, so only the pending compactions show their backlog. */
unsigned storage_compaction_backlog(storage *s, const uuid *table)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    if (!t || t->version->n_sstables < HURRY_FROM)
        return 0;
    const compaction_params params = compactor_params(s, t), *p = &params;
    unsigned n = t->version->n_sstables, threshold = p->min_threshold > 4 ? p->min_threshold : 4;
    arena a;
    arena_init(&a, 4096);
    strategy_file *files = compactor_files(s, t, t->version, &a);
    set_pinned_aside(s, t->version, files);
    unsigned waiting = p->strategy == STRATEGY_TIME_WINDOW
                           ? threshold * strategy_pending(p, files, n, env_now_us(s->env) / 1000000)
                           : strategy_waiting(p, files, n);
    arena_done(&a);
    return 4 * waiting / threshold < HURRY_FROM ? 0 : waiting < n ? waiting : n;
}

bool backlog_is_long(const storage_table *t)
{
    return atomic_load_explicit(&t->compaction->hurried, memory_order_relaxed);
}

static int pause_for(unsigned files)
{
    if (files < SLOW_FROM)
        return 0;
    unsigned doublings = (files - SLOW_FROM) / DOUBLES_EVERY;
    return doublings > 9 ? MOST_PAUSE_US : LEAST_PAUSE_US << doublings;
}

/* While compactions free space, writes must not take it faster. The pause begins at SPACE_PRESSED,
 * and doubles in equal steps until no slack is left. */
static int pause_for_space(storage *s)
{
    const double lacking = 1 - space_slack_share(s) / SPACE_PRESSED;
    if (lacking <= 0 || !s->compactor->reclaiming || space_has_given_up(s))
        return 0;
    return LEAST_PAUSE_US << (int)(fmin(lacking, 1) * SPACE_DOUBLINGS_MAX);
}

/* Logs one warning if a backlog persists. `worst` is the most throttled table, or NULL if none is
 * throttled. */
static void note_backlog(storage *s, const storage_table *worst, unsigned files)
{
    int64_t *warn_at_us = &s->compactor->backlog_warning_us;
    if (!worst || !*warn_at_us) {
        *warn_at_us = worst ? env_mono_us(s->env) + BRIEF_US : 0;
        return;
    }
    if (env_mono_us(s->env) < *warn_at_us)
        return;
    *warn_at_us = NO_DEADLINE;
    log_warn(s->env->log,
             "Compaction cannot keep up: %u SSTables of %s are pending, and writes are throttled "
             "until the backlog shrinks",
             files, worst->directory);
}

void backlog_weigh(storage *s)
{
    must_be_home(s);
    const storage_table *worst = NULL;
    unsigned most = 0;
    int space_pause = pause_for_space(s);
    const bool is_pressed = space_slack_share(s) < SPACE_PRESSED;
    bool is_behind = is_pressed;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        unsigned n = waiting_files(s, t);
        const bool must_hurry = is_pressed || n >= HURRY_FROM || overwrites_pile_up(t);
        atomic_store_explicit(&t->compaction->hurried, must_hurry, memory_order_relaxed);
        if (!compactor_allows(s, t))
            n = 0;
        else if (must_hurry)
            is_behind = true;
        gate_slow_table(t, pause_for(n));
        worst = n > most ? t : worst;
        most = n > most ? n : most;
    }
    s->compactor->is_behind = is_behind;
    const int pause = pause_for(most);
    const bool was_slow = gate_slow_down(s, space_pause);
    note_backlog(s, pause ? worst : NULL, most);
    if (was_slow || !(pause || space_pause) || env_mono_us(s->env) < s->compactor->next_warning_us)
        return;
    s->compactor->next_warning_us = env_mono_us(s->env) + WARN_AGAIN_US;
    if (space_pause > pause)
        log_warn(s->env->log, "The disk is nearly full, and writes are throttled until compaction "
                              "has freed space");
    else
        log_info(s->env->log,
                 "%u SSTables of %s wait for compaction, and writes are throttled until the "
                 "backlog shrinks",
                 most, worst->directory);
}
