#include "server/backup/jobs/log_receipt.h"

#include <sys/param.h>

#include "server/core/state.h"

enum { NAME_MAX_BYTES = 4096 };
#define SINCE_KEY "backup log"
#define RECEIPT_PATH "%s/UPLOADED"

/* ---- the file ---- */

/* Durably deletes the receipt, the file that names the last uploaded segment. Succeeds if there is
 * none. */
static int remove_receipt(node *n, err_info *err)
{
    autofree char *path = xprintf(RECEIPT_PATH, n->config->commitlog_directory);
    int r = env_unlink(n->home, path, err);
    if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r;
    return env_sync_dir(n->home, n->config->commitlog_directory, err);
}

/* Writes the receipt, the file that names the last uploaded segment. If the receipt cannot be
 * written, the old one is deleted instead: it must not stay, and a full disk must not stop the
 * uploads, which free it. */
int log_receipt_write(backup_task *t, void *arg)
{
    node *n = t->node;
    const char *path = arena_printf(&t->arena, RECEIPT_PATH, n->config->commitlog_directory);
    return env_write_file(n->home, path, bytes_str(arg), NULL) < 0 ? remove_receipt(n, &t->err) : 0;
}

typedef struct comparison {
    const host_log *log;
    bool has_receipt, has_segment;
} comparison;

/* A task_fn: checks whether the destination has the last segment that this node has uploaded, which
 * the local receipt file names. */
static int compare_receipt(backup_task *t, void *arg)
{
    comparison *c = arg;
    const host_log *l = c->log;
    const char *path = arena_printf(&t->arena, RECEIPT_PATH, t->node->config->commitlog_directory);
    bytes name;
    int r = env_read_file(t->node->home, path, NAME_MAX_BYTES, &t->arena, &name, &t->err);
    c->has_receipt = r == 0;
    for (unsigned i = l->n; c->has_receipt && !c->has_segment && i-- > 0;)
        c->has_segment = bytes_eq_str(name, log_object_name(&l->host, &l->objects[i], &t->arena));
    return r == ERR_NOT_FOUND ? 0 : r;
}

/* ---- the row in system.ilion_state ---- */

/* Stores since_ms and the destination in system.ilion_state, unless the row equals `saved`. A run
 * without continuous backup clears the row, and an earlier release drops its last byte. Both
 * thereby invalidate the receipt. */
static int co_fn save_since(node *n, int64_t since_ms, bytes saved, err_info *err)
{
    buf row = {0};
    if (n->config->backup_continuous) {
        buf_vint(&row, (uint64_t)since_ms);
        buf_vbytes(&row, bytes_str(n->config->backup_destination));
        buf_u8(&row, true);
    }
    bool differs = (row.n || saved.n) && !bytes_eq(saved, buf_view(&row));
    int r = differs ? state_put(n, SINCE_KEY, buf_view(&row), err) : 0;
    buf_done(&row);
    return r;
}

/* Returns the time since which all commit log segments have gone to the current destination. The
 * result is 0 for a new node, which has missed no segment. */
int64_t co_fn log_receipt_start(node *n)
{
    const config *c = n->config;
    int64_t since_ms = node_is_first_start(n) ? 0 : n->info.started_us / 1000;
    err_info why = {0};
    bytes saved = BYTES_NULL;
    arena a;
    arena_init(&a, 1024);
    state_get(n, SINCE_KEY, &a, &saved, &why);
    reader in = reader_of(saved.p ? saved : BYTES_EMPTY);
    int64_t saved_ms = rd_time_ms(&in);
    bytes destination = rd_vbytes(&in);
    if (c->backup_continuous && !in.bad && bytes_eq_str(destination, c->backup_destination))
        since_ms = saved_ms;
    bool is_cancelled = c->backup_continuous && !rd_u8(&in);
    if ((is_cancelled && remove_receipt(n, &why) < 0) || save_since(n, since_ms, saved, &why) < 0)
        log_warn(n->home->log, "Failed to save the state of the continuous backup: %s", why.text);
    arena_done(&a);
    return since_ms;
}

/* ---- the check ---- */

/* Whether the uploaded commit log's status has yet to account for an interruption that ended at
 * since_ms. A status that reaches into this run was written before the clock was set back. */
static bool status_misses_gap(const log_status *s, int64_t since_ms, int64_t started_ms)
{
    return s->next && s->since_ms < since_ms &&
           (s->until_ms < since_ms || s->until_ms >= started_ms);
}

/* Records a gap if the destination lacks commit log segments of this node. The gap concerns only
 * this destination, so only its status records the gap. The status must be stored before the next
 * upload, whose receipt would hide the gap. */
int co_fn log_receipt_check(backup_task *t, host_log *found, int64_t *since_ms)
{
    int64_t started_ms = t->node->info.started_us / 1000;
    comparison c = {found};
    int r = task_run(t, compare_receipt, &c);
    if (r < 0 || c.has_segment)
        return r;
    if (c.has_receipt && *since_ms != started_ms) {
        if ((r = save_since(t->node, started_ms, BYTES_EMPTY, &t->err)) < 0)
            return r;
        *since_ms = started_ms;
    }
    log_gap gap = {GAP_DISCARDED, MIN(found->status.until_ms, *since_ms - 1), *since_ms};
    if (!status_misses_gap(&found->status, *since_ms, started_ms) ||
        !log_status_add_gap(&found->status, gap))
        return 0;
    log_warn(t->node->home->log,
             "backup_destination lacks this node's commit log between %s and %s. Take a backup, so "
             "that later points in time can be restored",
             time_text(gap.from_ms, &t->arena), time_text(gap.to_ms, &t->arena));
    return task_run(t, host_log_write_status, found);
}
