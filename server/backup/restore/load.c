/* load.c: a node's other steps of a restore. Each can be repeated: loading the same SSTables twice
 * changes nothing, also for counters, whose shards merge by their clocks. */
#include <inttypes.h>

#include "coordinator/derived/builder.h"
#include "coordinator/holdings/losses.h"
#include "coordinator/order/resets.h"
#include "coordinator/repair/repair.h"
#include "coordinator/restore.h"
#include "cql/auth/login.h"
#include "server/backup/jobs/placement.h"
#include "server/backup/restore/opening.h"
#include "server/backup/restore/pieces.h"
#include "server/backup/restore/unfinished.h"
#include "server/core/state.h"
#include "storage/maintenance/import.h"

enum { SWEEP_US = 200000, SCHEMA_WAIT_US = 60000000, BUILD_FAILURES_MAX = 20 };

/* ---- the mark of a restore that has begun ---- */

typedef struct mark {
    const restore_order *order;
    bytes content; /* empty: there is none */
} mark;

static const char *mark_path(backup_task *t, uint64_t id)
{
    return arena_printf(&t->arena, "%s/%016" PRIx64, staging_path(t, "begun"), id);
}

static int read_mark(backup_task *t, void *arg)
{
    mark *m = arg;
    int r = env_read_file(t->node->home, mark_path(t, m->order->id), RECORD_MAX_BYTES, &t->arena,
                          &m->content, &t->err);
    return r == ERR_NOT_FOUND ? 0 : r;
}

/* Only the last restore that has begun can be resumed. The tables of an earlier one may have been
 * restored again since, and be in use. */
static int write_mark(backup_task *t, void *arg)
{
    const restore_order *o = arg;
    env *e = t->node->home;
    const char *folder = staging_path(t, "begun"), *own = mark_path(t, o->id);
    directory_entries marks;
    int r = env_mkdirs(e, folder, &t->err);
    if (r == 0)
        r = env_sync_dir(e, staging_path(t, ""), &t->err);
    if (r == 0)
        r = env_sync_dir(e, staging_path(t, ".."), &t->err);
    if (r == 0)
        r = directory_read(e, folder, &t->arena, &marks, &t->err);
    for (unsigned i = 0; r == 0 && i < marks.n; i++) {
        const char *path = arena_printf(&t->arena, "%s/%s", folder, marks.names[i]);
        r = strcmp(path, own) == 0 ? 0 : env_unlink(e, path, &t->err);
    }
    buf content = {0};
    buf_u8(&content, o->mode);
    buf_bytes(&content, o->findings);
    bytes all = buf_finish(&content, &t->arena);
    return r < 0 ? r : env_write_file(e, own, all, &t->err);
}

/* The answer has a byte for the mark, one for each table that says whether it has rows, and then
 * the mark's findings, also if its mode is another. */
int co_fn step_inspect(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    mark m = {&o};
    unfinished_await_removal(t->node);
    int r = restore_order_read(t, args, &o);
    if (r < 0 || (r = task_run(t, read_mark, &m)) < 0)
        return r;
    buf_u8(answer, m.content.n && m.content.p[0] == o.mode);
    for (unsigned i = 0; i < o.n; i++) {
        storage_table_stats stats;
        storage_stats(t->node->storage, &o.targets[i].id, &stats);
        buf_u8(answer, stats.sstables || stats.memtable_rows || stats.unreadable_sstables);
    }
    if (m.content.n)
        buf_bytes(answer, bytes_from(m.content, 1));
    return 0;
}

int co_fn step_begin(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    (void)answer;
    int r = restore_order_read(t, args, &o);
    if (r == 0)
        r = state_put(t->node, RESTORED_KEY, uuid_bytes(&o.backup.leader), &t->err);
    if (r == 0)
        r = task_run(t, write_mark, &o);
    return r < 0 ? r : unfinished_note_begin(t, &o);
}

/* Clears the recorded data losses that happened after the restored time, for each table that was
 * restored whole. A backup from after a loss lacks the lost rows too, and so may a backup that
 * lacks ranges. */
static void co_fn end_losses(backup_task *t, const restore_order *o)
{
    const int64_t restored_ms = o->replay.at_ms ? o->replay.at_ms : o->backup.started_ms;
    for (unsigned i = 0; i < o->n; i++)
        if (o->targets[i].is_whole)
            losses_end(t->node->coordinator, &o->targets[i].id, restored_ms, &(err_info){0});
}

/* The last step of a restore on this node: opens the tables to clients, clears their recorded data
 * losses, and removes the mark of the unfinished restore. The leader has already opened the tables,
 * but does not wait long for a node to follow a schema change. */
int co_fn step_clean(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    (void)answer;
    cql_forget_rights(t->node->cql);
    int r = restore_order_read(t, args, &o);
    if (r == 0)
        r = opening_run(t, &o);
    if (r == 0)
        end_losses(t, &o);
    return r < 0 ? r : unfinished_remove(t);
}

/* ---- loading ---- */

/* 1: this node does not know the table yet. */
static int check_definition(backup_task *t, const restore_target *x)
{
    replication planned;
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    const table *known = schema_table_by_id(s, &x->id);
    int r = !known ? 1 : replication_parse(&x->replication, &planned, &t->err);
    if (r == 0 && !(known->in->placed && replication_equal(known->in->placed, &planned)))
        r = err_set(&t->err, ERR_INVALID, "the replication of keyspace %s has changed",
                    x->keyspace);
    schema_unref(s);
    return r;
}

/* Waits up to SCHEMA_WAIT_US until this node's schema has the target table. */
static int co_fn await_definition(backup_task *t, const restore_target *x)
{
    env *e = t->node->home;
    int64_t deadline = env_mono_us(e) + SCHEMA_WAIT_US;
    int r;
    while ((r = check_definition(t, x)) > 0 && (r = task_check_stop(t)) == 0) {
        if (storage_was_dropped(t->node->storage, &x->id) || !env_await_change(e, deadline))
            return err_set(&t->err, ERR_INVALID, "its schema lacks table %s.%s", x->keyspace,
                           x->name);
    }
    return r;
}

/* The download has checked the files, but the schema changes since then can take long. */
static int co_fn check_staged(backup_task *t, void *arg)
{
    int r = pieces_check(t, arg);
    return r > 0 ? ERR_CORRUPT : r;
}

int co_fn step_load(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    (void)answer;
    int r = restore_order_read(t, args, &o);
    for (unsigned i = 0; r == 0 && i < o.n; i++)
        r = await_definition(t, &o.targets[i]);
    if (r == 0)
        r = unfinished_note_tables(t, &o);
    for (unsigned i = 0; r == 0 && i < o.n; i++) {
        restore_target *x = &o.targets[i];
        imported done;
        if ((r = await_definition(t, x)) == 0) /* an earlier load may have taken long */
            r = task_run(t, check_staged, x);
        if (r == 0 && o.tight_plan && x->had_rows)
            r = staging_remove_loaded(t->node->storage, &x->id, x->directory, &t->err);
        if (r == 0)
            r = storage_import(t->node->storage, TASK_REQUEST(t), &x->id,
                               &(import_options){x->directory, .quick = true}, &done);
        if (r == 0)
            reset_end(t->node->coordinator, TASK_REQUEST(t), &(table_reset){x->id, CDC_RESTORED});
    }
    return r < 0 ? r : ring_check_version(t, o.ring_version);
}

/* ---- indexes and views ---- */

static bool has_views(backup_task *t, const uuid *id)
{
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    bool found = schema_views(s, id).n;
    schema_unref(s);
    return found;
}

static bool is_building(backup_task *t, const uuid *id)
{
    schema *s = coordinator_schema(t->node->coordinator, t->node->home);
    const table *known = schema_table_by_id(s, id);
    bool building = known && coordinator_is_building(t->node->coordinator, s, known);
    schema_unref(s);
    return building;
}

/* Deletes the staged files that compaction has replaced. They take disk space of their own, which
 * the builds may need. */
static int remove_replaced(backup_task *t, void *arg)
{
    (void)arg;
    staging_remove_unshared(t->node->home, staging_path(t, "files"));
    return 0;
}

/* Waits until the table's indexes and views are built. The builder retries a failed build for ever,
 * so the wait fails after BUILD_FAILURES_MAX failures in a row. */
static int co_fn await_builds(backup_task *t, const restore_target *x)
{
    uint64_t before, failures;
    int r = 0;
    builder_failure(t->node->coordinator, &before);
    int64_t sweep_us = env_mono_us(t->node->home) + SWEEP_US;
    while (is_building(t, &x->id) && (r = task_check_stop(t)) == 0) {
        const err_info *why = builder_failure(t->node->coordinator, &failures);
        before = failures < before ? 0 : before;
        if (failures - before >= BUILD_FAILURES_MAX)
            return err_set(&t->err, ERR_IO,
                           "the rows are restored, but the indexes and materialized views of %s.%s "
                           "are not, because a build keeps failing: %s",
                           x->keyspace, x->name, why->text);
        if (!env_await_change(t->node->home, sweep_us)) {
            task_run(t, remove_replaced, NULL);
            sweep_us = env_mono_us(t->node->home) + SWEEP_US;
        }
    }
    return r;
}

/* Compares the views with their table in this node's primary ranges. */
static int co_fn repair_views(backup_task *t, const restore_target *x)
{
    coordinator *c = t->node->coordinator;
    const repair_request q = {x->keyspace, {&x->name, 1}, .primary_range = true};
    repair_status status;
    unsigned number;
    int r = repair_begin(c, &q, &number, &t->err);
    if (r < 0 || !number)
        return r;
    while ((r = repair_find(c, number, &status, &t->err)) == 0 && status.state == REPAIR_RUNNING) {
        if ((r = task_check_stop(t)) < 0) {
            repair_cancel(c, &status.id);
            return r;
        }
        env_await_change(t->node->home, NO_DEADLINE);
    }
    if (r == 0 && status.error)
        r = err_set(&t->err, ERR_UNAVAILABLE,
                    "the rows are restored, but the materialized views of %s.%s are not, because "
                    "their repair failed: %s",
                    x->keyspace, x->name, status.error);
    return r;
}

/* Waits for the builds that the import has queued, and then repairs the views of tables that had
 * rows. A build only adds view rows, but the restored rows may have moved or deleted some. The
 * repair corrects that while the views keep serving. */
int co_fn step_build(backup_task *t, reader *args, buf *answer)
{
    restore_order o;
    (void)answer;
    int r = restore_order_read(t, args, &o);
    for (unsigned i = 0; r == 0 && i < o.n; i++) {
        const restore_target *x = &o.targets[i];
        r = await_builds(t, x);
        if (r == 0 && x->had_rows && has_views(t, &x->id))
            r = repair_views(t, x);
    }
    return r;
}
