/* shipper.c: continuous backup. The commit log's archiver uploads each finished segment. At every
 * backup_continuous_interval, the node finishes its segments, waits for their upload, and then
 * writes a status that says how far its log is complete. */
#include "server/backup/catalog/shipped_log.h"
#include "server/backup/jobs/internal.h"
#include "server/core/state.h"
#include "storage/log/archive.h"

enum { POLL_US = 10000, UPLOAD_WAIT_US = 30000000, LAST_WAIT_US = 10000000, BEHIND_MS = 120000 };
#define SINCE_KEY "backup log"

typedef struct shipper {
    node *node;
    bool started, ended;
    background tasks;
    co_mutex lock; /* of the task, `host` and `next` */
    effort effort;
    backup_task task;
    uuid host;     /* whose log it continues */
    uint64_t next; /* the number of the next segment; 0 until the destination was listed */
    int64_t since_ms;
    _Atomic int64_t until_ms; /* of the last status */
    unsigned n_members;
    uuid members[RING_NODES_MAX];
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
static int find_next_number(backup_task *t, shipper *s)
{
    host_log log;
    if (s->next && uuid_eq(s->host, s->node->host_id))
        return 0;
    s->host = s->node->host_id;
    s->next = 0;
    int r = host_log_read(t, &s->host, &log);
    if (r < 0)
        return r;
    uint64_t next = log.n ? log.objects[log.n - 1].number + 1 : 1;
    s->next = next > log.status.next ? next : log.status.next;
    return 0;
}

/* The destination stays open until an upload fails. */
static int co_fn run_locked(shipper *s, task_fn *fn, void *arg, err_info *err)
{
    co_lock(s->node->home, &s->lock);
    arena_reset(&s->task.arena);
    int r = task_run(&s->task, fn, arg);
    if (r < 0) {
        *err = s->task.err;
        s->task.destination = destination_close(s->task.destination);
    }
    s->failing = r < 0;
    co_unlock(s->node->home, &s->lock);
    return r;
}

typedef struct segment_upload {
    shipper *shipper;
    const char *path;
    uint64_t size;
} segment_upload;

static int read_segment(void *arg, uint64_t offset, void *p, size_t n, err_info *err)
{
    return file_pread(arg, p, n, offset, err);
}

static int upload_segment(backup_task *t, void *arg)
{
    const segment_upload *u = arg;
    shipper *s = u->shipper;
    uint64_t size;
    file *f;
    int r = find_next_number(t, s);
    if (r < 0 || (r = env_open(t->node->home, u->path, FILE_READ, &f, &t->err)) < 0)
        return r;
    log_object o = {s->next, s->until_ms, task_now_ms(t)};
    r = file_size(f, &size, &t->err); /* it is shorter after a failed write */
    if (r == 0)
        r = object_put(t->destination, log_object_name(&s->host, &o, &t->arena),
                       &(object_source){size < u->size ? size : u->size, read_segment, f}, &t->err);
    file_close(f);
    s->next += r == 0;
    return r;
}

int co_fn backups_ship_segment(void *arg, const char *path, uint64_t size, err_info *err)
{
    node *n = arg;
    shipper *s = n->backups->shipper;
    while (!s->started && !background_is_stopping(&n->backups->tasks))
        env_sleep_us(n->home, POLL_US);
    if (!s->started)
        return err_set(err, ERR_CANCELLED, "the node has not started");
    if (n->ring->endpoints[n->ring->local].status == ENDPOINT_COORDINATOR)
        return 0; /* it has no rows */
    return run_locked(s, upload_segment, &(segment_upload){s, path, size}, err);
}

/* ---- the status ---- */

typedef struct status_upload {
    shipper *shipper;
    log_status status;
} status_upload;

static int upload_status(backup_task *t, void *arg)
{
    status_upload *u = arg;
    shipper *s = u->shipper;
    int r = find_next_number(t, s);
    if (r < 0 || u->status.until_ms <= s->until_ms)
        return r;
    u->status.next = s->next;
    r = log_status_write(t, &s->host, &u->status);
    if (r == 0)
        s->until_ms = u->status.until_ms;
    return r;
}

/* Before the node has joined, its ring lacks the other members. */
static void note_members(shipper *s)
{
    const ring *r = s->node->ring;
    node_state state = node_get_state(s->node);
    if (state != NODE_NORMAL && state != NODE_MOVING && state != NODE_LEAVING)
        return;
    s->n_members = 0;
    for (unsigned i = 0; i < r->n_endpoints && i < RING_NODES_MAX; i++)
        if (r->endpoints[i].placed)
            s->members[s->n_members++] = r->endpoints[i].host_id;
}

static int co_fn ship_all(shipper *s, const atomic_bool *stop, int64_t wait_us, err_info *err)
{
    node *n = s->node;
    int64_t deadline = env_mono_us(n->home) + wait_us;
    uint64_t last;
    note_members(s);
    if (!s->n_members)
        return 0;
    size_t members_bytes = s->n_members * sizeof(uuid);
    autofree uuid *members = memcpy(xmalloc(members_bytes), s->members, members_bytes);
    status_upload u = {s, {s->since_ms, env_now_us(n->home) / 1000 - 1, 0, s->n_members, members}};
    int r = archive_rotate(n->storage, &last, err);
    while (r == 0 && !archive_has_reached(n->storage, last)) {
        if (*stop || env_mono_us(n->home) > deadline)
            return err_set(err, ERR_TIMEOUT,
                           "commit log segments are still waiting for their upload");
        env_sleep_us(n->home, POLL_US);
    }
    return r < 0 ? r : run_locked(s, upload_status, &u, err);
}

/* A node that is drained or has left writes one more status. */
static void co_fn keep_shipping(void *arg)
{
    shipper *s = arg;
    node *n = s->node;
    int64_t next_us = 0;
    while (!s->ended && background_sleep(&s->tasks, next_us)) {
        err_info why = {0};
        node_state state = node_get_state(n);
        next_us = env_mono_us(n->home) + n->config->backup_continuous_interval_ms * 1000;
        int r = ship_all(s, &s->tasks.stopping, UPLOAD_WAIT_US, &why);
        if (!s->n_members)
            next_us = env_mono_us(n->home) + 10 * POLL_US;
        if (r < 0 && !background_is_stopping(&s->tasks))
            log_warn(n->home->log, "The continuous backup is behind: %s", why.text);
        s->ended = r == 0 && (state == NODE_DRAINED || state == NODE_DECOMMISSIONED);
    }
}

/* A failure is left to the leader, which finds out how far the logs reach. */
int co_fn step_ship_log(backup_task *t, reader *args, buf *answer)
{
    shipper *s = t->node->backups->shipper;
    (void)args, (void)answer;
    env_sleep_us(t->node->home, 2000); /* the current millisecond is never complete */
    if (s)
        ship_all(s, &t->effort->stop, UPLOAD_WAIT_US, &t->err);
    return 0;
}

void co_fn backups_note_import(backups *b, const uuid *table)
{
    char id[UUID_TEXT];
    err_info why = {0};
    autofree char *key = xprintf(IMPORT_KEY "%s", uuid_format(*table, id));
    if (b->shipper && state_put(b->node, key, BYTES_EMPTY, &why) < 0)
        log_warn(b->node->home->log, "Failed to record an import for the continuous backup: %s",
                 why.text);
}

/* ---- life cycle ---- */

/* The row says since when all segments have gone to which destination. A run without continuous
 * backup clears it, and a new node has missed nothing. */
static int64_t co_fn settle_since(node *n)
{
    const char *destination = n->config->backup_continuous ? n->config->backup_destination : NULL;
    int64_t since_ms = n->first_start_us >= n->info.started_us ? 0 : n->info.started_us / 1000;
    err_info why = {0};
    bytes saved = BYTES_NULL;
    buf now = {0};
    arena a;
    arena_init(&a, 1024);
    state_get(n, SINCE_KEY, &a, &saved, &why);
    reader in = reader_of(saved.p ? saved : BYTES_EMPTY);
    int64_t saved_ms = rd_time_ms(&in);
    if (destination && bytes_eq_str(rd_vbytes(&in), destination) && !in.bad)
        since_ms = saved_ms;
    if (destination) {
        buf_vint(&now, (uint64_t)since_ms);
        buf_vbytes(&now, bytes_str(destination));
    }
    if ((now.n || saved.n) && !bytes_eq(saved, buf_view(&now)) &&
        state_put(n, SINCE_KEY, buf_view(&now), &why) < 0)
        log_warn(n->home->log, "Failed to save the state of the continuous backup: %s", why.text);
    buf_done(&now);
    arena_done(&a);
    return since_ms;
}

void co_fn shipper_start(node *n)
{
    shipper *s = n->backups->shipper;
    int64_t since_ms = settle_since(n);
    if (!s)
        return;
    s->since_ms = since_ms;
    s->started = true;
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
}

void shipper_get_health(const shipper *s, backup_health *into)
{
    if (!s)
        return;
    int64_t until_ms = s->until_ms, started_ms = s->node->info.started_us / 1000;
    int64_t lag_ms = env_now_us(s->node->home) / 1000 - (until_ms ? until_ms : started_ms);
    into->log_until_ms = until_ms;
    into->log_behind =
        s->failing || (node_is_steady(s->node) && s->n_members && lag_ms > BEHIND_MS);
}
