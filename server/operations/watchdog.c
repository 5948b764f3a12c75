#include "server/operations/watchdog.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "storage/storage.h"

enum { CHECK_US = 1000000, SYNC_WAIT_US = 10000000 };

struct watchdog {
    node *node;
    watchdog_fn *give_up;
    void *arg;
    background tasks;
    co_mutex step_lock; /* giving up takes it for good, so that the storage stays open */
    stop_step step;
    int64_t progress_us;
    uint64_t archived_segments;
    err_info sync_error;
};

static const char *const awaited[] = {
    [STOP_START] = "the start of the node to end",
    [STOP_CLIENTS] = "client connections to close",
    [STOP_CLUSTER] = "requests of other nodes, a ring change or background work",
    [STOP_MANAGEMENT] = "management requests or a cluster-wide operation",
    [STOP_DRAIN] = "compactions to end and memtables to be flushed",
    [STOP_LOGS] = "the continuous backup or the audit log",
    [STOP_CLOSE] = "files and connections to close",
};

/* NULL: it is not open. */
static storage *open_storage(const watchdog *w)
{
    return w->step < STOP_CLOSE ? w->node->storage : NULL;
}

static bool storage_makes_progress(watchdog *w)
{
    storage_totals now;
    if (!open_storage(w))
        return false;
    storage_get_totals(open_storage(w), &now);
    bool has_archived = now.archived_segments != w->archived_segments;
    w->archived_segments = now.archived_segments;
    return has_archived || now.active_flushes;
}

static void co_fn sync_commit_log(void *arg)
{
    watchdog *w = arg;
    if (!open_storage(w) || storage_sync(open_storage(w), &w->sync_error) == 0)
        w->sync_error.code = 0;
}

static void co_fn abandon_stop(watchdog *w)
{
    env *home = w->node->home;
    background syncing;
    co_lock(home, &w->step_lock);
    log_error(home->log, "The stop has waited %d s for %s; syncing the commit log and exiting",
              WATCHDOG_PATIENCE_US / 1000000, awaited[w->step]);
    err_set(&w->sync_error, ERR_TIMEOUT, "the disk does not respond");
    background_init(&syncing, home);
    background_spawn(&syncing, sync_commit_log, w);
    background_join_until(&syncing, env_mono_us(home) + SYNC_WAIT_US);
    if (w->sync_error.code)
        log_error(home->log, "Failed to sync the commit log: %s", w->sync_error.text);
    w->give_up(w->arg, !w->sync_error.code);
    env_sleep_until(home, NO_DEADLINE);
}

static void co_fn check(void *arg)
{
    watchdog *w = arg;
    int64_t now_us = env_mono_us(w->node->home);
    if (storage_makes_progress(w))
        w->progress_us = now_us;
    if (now_us - w->progress_us >= WATCHDOG_PATIENCE_US)
        abandon_stop(w);
}

watchdog *watchdog_start(node *n, watchdog_fn *give_up, void *arg)
{
    watchdog *w = xzalloc(sizeof *w);
    *w = (watchdog){n, give_up, arg, .progress_us = env_mono_us(n->home)};
    co_mutex_init(&w->step_lock);
    background_init(&w->tasks, n->home);
    background_every(&w->tasks, CHECK_US, check, w);
    return w;
}

void co_fn watchdog_enter(watchdog *w, stop_step step)
{
    if (!w)
        return;
    co_lock(w->node->home, &w->step_lock);
    w->step = step;
    w->progress_us = env_mono_us(w->node->home);
    co_unlock(w->node->home, &w->step_lock);
}

watchdog *co_fn watchdog_stop(watchdog *w)
{
    background_stop(&w->tasks);
    free(w);
    return NULL;
}
