/* shipper.c: continuous backup. The commit log's archiver uploads each finished segment. At every
 * backup_continuous_interval, the node finishes its segments, waits for their upload, and then
 * writes a status that says how far its log is complete. */
#include <sys/param.h>

#include "runtime/rare_path.h"
#include "server/backup/catalog/shipped_log.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/jobs/log_history.h"
#include "server/backup/jobs/log_receipt.h"
#include "server/core/state.h"
#include "storage/log/archive.h"

enum { UPLOAD_WAIT_US = 30000000, LAST_WAIT_US = 10000000, BEHIND_MS = 120000 };
enum { OBSERVE_US = 1000000, MEETING_US = 30000000 };

typedef struct shipper {
    node *node;
    bool started, ended;
    background tasks;
    co_event wake;
    co_mutex lock; /* of the task, `host` and `next` */
    effort effort;
    backup_task task;
    uuid host;        /* whose log it continues */
    uint64_t next;    /* the number of the next segment; 0 until the destination was listed */
    int64_t since_ms; /* see log_receipt_start */
    /* The start and the gaps of this node's log, as found in the destination. */
    log_status found;
    log_gap found_gaps[LOG_GAPS_MAX];
    _Atomic int64_t until_ms; /* of the last status */
    log_history history;
    bool is_member;  /* it has been in the ring during this run */
    int64_t left_ms; /* when it left the ring; 0: it has not */
    bool failing;
} shipper;

shipper *shipper_new(node *n)
{
    if (!n->config->backup_continuous)
        return NULL;
    shipper *s = xzalloc(sizeof *s);
    s->node = n;
    background_init(&s->tasks, n->home);
    co_mutex_init(&s->lock);
    co_event_init(&s->wake);
    task_init(&s->task, n, &s->effort);
    return s;
}

shipper *shipper_free(shipper *s)
{
    if (s)
        task_done(&s->task);
    free(s);
    return NULL;
}

/* ---- uploads ---- */

/* A replacement at the same address adopts the host id of the dead node while it runs. */
static bool knows_next_number(const shipper *s)
{
    return s->next && uuid_eq(s->host, s->node->host_id) && !s->history.replaced_ms;
}

/* Remembers the start and the gaps of the status found in the destination. Every later status
 * repeats them, so that complete periods stay complete. */
static void remember_found_status(shipper *s, const log_status *found)
{
    s->found = (log_status){found->next ? found->since_ms : s->since_ms, .gaps = s->found_gaps};
    log_status_add_gaps(&s->found, found);
}

/* Reads the node's log in the destination, in order to continue it. */
static int co_fn find_next_number(shipper *s)
{
    host_log log = {s->node->host_id};
    if (knows_next_number(s))
        return 0;
    s->next = 0;
    int r = task_run(&s->task, host_log_read, &log);
    if (r < 0 || (r = log_receipt_check(&s->task, &log, &s->since_ms)) < 0)
        return r;
    remember_found_status(s, &log.status);
    log_history_continue(&s->history, &log.status);
    if (log.status.until_ms <= node_now_ms(s->node))
        s->until_ms = MAX(s->until_ms, log.status.until_ms);
    s->host = log.host;
    s->next = MAX(log.n ? log.objects[log.n - 1].number + 1 : 1, log.status.next);
    return 0;
}

/* Runs fn once the node may write, and knows where its log continues. The destination stays open
 * until an upload fails. */
static int co_fn run_locked(shipper *s, int co_fn (*fn)(shipper *s, void *arg), void *arg,
                            err_info *err)
{
    co_lock(s->node->home, &s->lock);
    arena_reset(&s->task.arena);
    int r = writer_check(&s->task, INTENT_CLAIM, NULL);
    if (r == 0 && (r = find_next_number(s)) == 0)
        r = fn(s, arg);
    if (r < 0) {
        *err = s->task.err;
        s->task.destination = destination_close(s->task.destination);
    }
    s->failing = r < 0;
    co_unlock(s->node->home, &s->lock);
    return r;
}

typedef struct segment_upload {
    const char *path;
    uint64_t size;
    const char *name;
} segment_upload;

static int put_segment(backup_task *t, void *arg)
{
    const segment_upload *u = arg;
    object_source from;
    int r = object_source_of_file(t->node->home, u->path, &from, &t->err);
    if (r < 0)
        return r;
    from.size = MIN(from.size, u->size); /* the file is shorter after a failed write */
    r = object_put(t->destination, u->name, &from, &t->err);
    file_close(from.arg);
    return r;
}

/* Uploads one segment, and then writes its receipt. The archiver may delete the segment only after
 * that. */
static int co_fn upload_segment(shipper *s, void *arg)
{
    segment_upload *u = arg;
    log_object o = {s->next, s->until_ms, task_now_ms(&s->task)};
    u->name = log_object_name(&s->host, &o, &s->task.arena);
    int r = task_run(&s->task, put_segment, u);
    s->next += r == 0;
    return r < 0 ? r : task_run(&s->task, log_receipt_write, (void *)u->name);
}

/* A node that is starting may not know yet which cluster it belongs to. */
static bool is_finding_ring(node *n)
{
    return !n->backups->shipper->started || node_get_state(n) == NODE_STARTING ||
           (node_get_state(n) == NODE_ANNOUNCED && n->ring->n_endpoints == 1);
}

/* The seeds of a new cluster each begin alone, and one claims the destination before they meet. */
static bool is_new(const node *n)
{
    return env_now_us(n->home) - n->first_start_us < MEETING_US;
}

/* Whether the node is stopping before it has met its cluster. Its uploads would then be taken for
 * those of another cluster. */
static bool has_failed_to_join(node *n)
{
    return background_is_stopping(&n->backups->tasks) && n->ring->n_endpoints == 1 &&
           !n->ring->endpoints[0].placed;
}

/* Uploads a commit log segment, once the node knows its ring. ERR_CANCELLED: the node stops before
 * that. */
int co_fn backups_ship_segment(void *arg, const char *path, uint64_t size, err_info *err)
{
    node *n = arg;
    shipper *s = n->backups->shipper;
    while (is_finding_ring(n) && background_await(&n->backups->tasks, NO_DEADLINE))
        ;
    if (!s->started || has_failed_to_join(n))
        return err_set(err, ERR_CANCELLED, "the node has not started");
    if (n->ring->endpoints[n->ring->local].status == ENDPOINT_COORDINATOR)
        return 0; /* it has no rows */
    int r;
    do
        r = run_locked(s, upload_segment, &(segment_upload){path, size}, err);
    while (r == ERR_UNAUTHORIZED && is_new(n) && background_await(&n->backups->tasks, NO_DEADLINE));
    return r;
}

/* ---- the backlog ---- */

/* Returns how many bytes of segments may wait for their upload. While uploads fail or stall, the
 * segments may take at most half of the disk space that is available to them. */
static uint64_t backlog_limit(const shipper *s)
{
    const config *c = s->node->config;
    uint64_t limit = (uint64_t)c->backup_continuous_max_backlog_bytes, free_bytes = limit;
    if (s->failing || s->lock.held)
        env_free_space(s->node->home, c->commitlog_directory, &free_bytes, NULL);
    return MIN(limit, free_bytes);
}

/* Returns true if the archiver must discard a segment, because the backlog exceeds its limit.
 * Stores the gap first, so that no later status claims the discarded records. After a start, the
 * node may not have read its last status yet. The gap then begins at the stored time. */
bool co_fn backups_give_up_segment(void *arg, uint64_t waiting_bytes)
{
    node *n = arg;
    shipper *s = n->backups->shipper;
    if (!s->started || waiting_bytes <= backlog_limit(s))
        return false;
    REACHED("the continuous backup discards a segment");
    if (shipper_discarded_ms(s) <= s->until_ms)
        log_error(n->home->log,
                  "Discarding commit log segments that could not be uploaded, because they exceed "
                  "backup_continuous_max_backlog or the disk's free space. Fix backup_destination, "
                  "and then take a backup, so that later points in time can be restored");
    int64_t *stored_ms = &s->history.status.until_ms;
    *stored_ms = s->until_ms ? s->until_ms : MIN(*stored_ms, n->info.started_us / 1000);
    log_history_add_gap(&s->history, (log_gap){GAP_DISCARDED, *stored_ms, node_now_ms(n) + 1});
    return log_history_save(&s->history, &(err_info){0}) == 0;
}

/* ---- the status ---- */

/* arg: the time up to which the segments are uploaded. An earlier round may end after a later one,
 * but the time also goes back with the clock. */
static int co_fn upload_status(shipper *s, void *arg)
{
    int64_t until_ms = *(int64_t *)arg;
    arena *a = &s->task.arena;
    if (until_ms <= s->until_ms && s->until_ms <= task_now_ms(&s->task))
        return 0;
    log_history_observe(&s->history);
    log_status x = s->history.status;
    x.since_ms = s->found.since_ms;
    x.until_ms = until_ms;
    x.next = s->next;
    x.members = (void *)arena_copy(a, bytes_of(x.members, x.n_members * sizeof *x.members)).p;
    x.gaps = arena_array(a, log_gap, LOG_GAPS_MAX);
    x.n_gaps = 0;
    log_status_add_gaps(&x, &s->found);
    log_status_add_gaps(&x, &s->history.status);
    x.has_left = s->left_ms && s->left_ms <= until_ms + 1;
    int r = task_run(&s->task, host_log_write_status, &(host_log){s->host, x});
    if (r == 0)
        s->until_ms = until_ms;
    return r;
}

static void observe(shipper *s)
{
    node_state state = node_get_state(s->node);
    s->is_member |= state == NODE_NORMAL || state == NODE_MOVING || state == NODE_LEAVING;
    if (!s->is_member || s->node->ring->endpoints[s->node->ring->local].placed)
        s->left_ms = 0;
    else if (!s->left_ms)
        s->left_ms = node_now_ms(s->node);
    log_history_observe(&s->history);
}

static void co_fn observe_and_save(void *arg)
{
    shipper *s = arg;
    observe(s);
    if (s->left_ms > s->until_ms + 1 && !s->failing)
        co_signal(s->node->home, &s->wake);
    log_history_save(&s->history, &(err_info){0}); /* or else the next call does */
}

/* Ends the current segments, waits up to wait_us for the upload of all segments, and then uploads
 * the status. Does nothing until the node is a member. */
static int co_fn ship_all(shipper *s, const atomic_bool *stop, int64_t wait_us, err_info *err)
{
    node *n = s->node;
    uint64_t last;
    observe(s);
    int64_t deadline = env_mono_us(n->home) + wait_us, until_ms = node_now_ms(n) - 1;
    if (!s->is_member)
        return 0;
    int r = archive_rotate(n->storage, &last, err);
    while (r == 0 && !archive_has_reached(n->storage, last)) {
        if (*stop || !env_await_change(n->home, deadline))
            return err_set(err, ERR_TIMEOUT,
                           "commit log segments are still waiting for their upload");
    }
    return r < 0 ? r : run_locked(s, upload_status, &until_ms, err);
}

/* Uploads the commit log periodically, once the node is a member. A node that is drained or has
 * left writes one more status. */
static void co_fn keep_shipping(void *arg)
{
    shipper *s = arg;
    node *n = s->node;
    int64_t next_us = 0;
    do
        observe(s);
    while (!s->is_member && background_await(&s->tasks, NO_DEADLINE));
    while (!s->ended && background_wait_for(&s->tasks, &s->wake, next_us)) {
        err_info why = {0};
        node_state state = node_get_state(n);
        next_us = env_mono_us(n->home) + n->config->backup_continuous_interval_ms * 1000;
        int r = ship_all(s, &s->tasks.stopping, UPLOAD_WAIT_US, &why);
        if (r < 0 && !background_is_stopping(&s->tasks))
            log_warn(n->home->log, "The continuous backup is behind: %s", why.text);
        s->ended = r == 0 && (state == NODE_DRAINED || state == NODE_DECOMMISSIONED);
    }
}

/* Uploads the commit log up to now for a restore, also if the archiver pauses after a failure. A
 * further failure is left to the leader, which finds out how far the logs reach. */
int co_fn step_ship_log(backup_task *t, reader *args, buf *answer)
{
    shipper *s = t->node->backups->shipper;
    (void)args, (void)answer;
    if (!s || t->node->backups->writer.is_refused)
        return 0;
    /* The current millisecond is never complete, and the leader's clock may be ahead. */
    env_sleep_us(t->node->home, 2000 + 4000 * s->history.status.clock_error_ms);
    archive_retry(t->node->storage);
    ship_all(s, &t->effort->stop, UPLOAD_WAIT_US, &t->err);
    return 0;
}

/* Records the node's current state in the log's history, and retries failed uploads at once,
 * because a backup may have fixed them by taking over the destination. */
void co_fn shipper_observe(shipper *s)
{
    if (!s || !s->started)
        return;
    archive_retry(s->node->storage);
    if (s->failing)
        co_signal(s->node->home, &s->wake);
    s->history.backed_up = schema_unref(s->history.backed_up);
    observe(s);
    env_sleep_us(s->node->home, 1000);
}

static int abort_own_uploads(backup_task *t, void *arg)
{
    object_abort_uploads(t->destination, log_prefix(arg, &t->arena));
    return 0;
}

void co_fn shipper_abort_uploads(shipper *s, backup_task *t)
{
    if (s && co_lock_until(t->node->home, &s->lock, env_mono_us(t->node->home) + OBSERVE_US) < 0)
        return;
    task_run(t, abort_own_uploads, &t->node->host_id);
    if (s)
        co_unlock(t->node->home, &s->lock);
}

uint64_t shipper_next_number(const shipper *s)
{
    return s && knows_next_number(s) ? s->next : 0;
}

int co_fn shipper_note_replacement(shipper *s, err_info *err)
{
    if (!s)
        return 0;
    s->history.replaced_ms = node_now_ms(s->node);
    s->history.is_saved = false;
    return log_history_save(&s->history, err);
}

/* Returns the end of the last gap of discarded segments, or 0 if there is none. */
static int64_t last_discarded_ms(const log_status *s)
{
    int64_t ms = 0;
    for (unsigned i = 0; i < s->n_gaps; i++)
        ms = s->gaps[i].kind == GAP_DISCARDED ? MAX(ms, s->gaps[i].to_ms) : ms;
    return ms;
}

/* Returns the end of the last gap of discarded commit log segments, or 0 if there is none. The gaps
 * found in the destination count too, because segments that went to another destination also
 * require a new backup. */
int64_t shipper_discarded_ms(const shipper *s)
{
    return s ? MAX(last_discarded_ms(&s->history.status), last_discarded_ms(&s->found)) : 0;
}

/* Records that a table's rows change outside the commit log. It writes a row of node state, which a
 * restore finds in the commit log. Also records a gap, because the listing of backups reads no
 * segments. */
void co_fn backups_note_unlogged(backups *b, const uuid *table)
{
    char id[UUID_TEXT];
    err_info why = {0};
    autofree char *key = xprintf(IMPORT_KEY "%s", uuid_format(*table, id));
    if (!b->shipper)
        return;
    log_history_load(&b->shipper->history, b->node);
    log_history_note_unlogged(&b->shipper->history, table);
    if (state_put(b->node, key, BYTES_EMPTY, &why) < 0 ||
        log_history_save(&b->shipper->history, &why) < 0)
        log_warn(b->node->home->log, "Failed to record an import for the continuous backup: %s",
                 why.text);
}

/* ---- life cycle ---- */

void co_fn shipper_start(node *n)
{
    shipper *s = n->backups->shipper;
    int64_t since_ms = log_receipt_start(n);
    if (!s)
        return;
    s->since_ms = since_ms;
    log_history_load(&s->history, n);
    s->started = true;
    env_signal_change(n->home);
    background_every(&s->tasks, OBSERVE_US, observe_and_save, s);
    background_spawn(&s->tasks, keep_shipping, s);
}

static void co_fn write_last_status(void *arg)
{
    shipper *s = arg;
    ship_all(s, &s->effort.stop, 0, &(err_info){0});
}

void co_fn shipper_stop(shipper *s)
{
    if (!s || !s->started)
        return;
    env *e = s->node->home;
    int64_t deadline = env_mono_us(e) + LAST_WAIT_US;
    background_cancel(&s->tasks);
    if (!s->failing && !s->ended) {
        background_spawn(&s->tasks, write_last_status, s);
        background_join_until(&s->tasks, deadline);
    }
    s->effort.stop = true;
    background_join(&s->tasks);
    s->history.schema = schema_unref(s->history.schema);
    s->history.backed_up = schema_unref(s->history.backed_up);
}

void shipper_get_health(const shipper *s, backup_health *into)
{
    if (!s)
        return;
    int64_t until_ms = s->until_ms, started_ms = s->node->info.started_us / 1000;
    int64_t lag_ms = node_now_ms(s->node) - (until_ms ? until_ms : started_ms);
    into->log_until_ms = until_ms;
    into->log_behind =
        s->failing || (node_is_steady(s->node) && s->is_member && lag_ms > BEHIND_MS);
}
