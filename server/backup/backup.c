#include "server/backup/backup.h"

#include "cql/schema/ddl.h"
#include "server/backup/catalog/log_coverage.h"
#include "server/backup/jobs/internal.h"
#include "server/backup/restore/pieces.h"
#include "server/backup/restore/plan.h"
#include "server/backup/restore/unfinished.h"

enum { TICK_US = 1000000, RUNNING_MAX = 4, FINISHED_KEPT = 8 };

backups *backups_new(node *n)
{
    backups *b = xzalloc(sizeof *b);
    b->node = n;
    n->bucket_credentials = credential_cache_new(n->home);
    writer_init(&b->writer, n);
    b->shipper = shipper_new(n);
    b->unfinished = unfinished_new();
    background_init(&b->tasks, n->home);
    co_mutex_init(&b->listing_lock);
    return b;
}

backups *backups_free(backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        job_unref(b->jobs.p[i]);
    vec_done(&b->jobs);
    shipper_free(b->shipper);
    unfinished_free(b->unfinished);
    b->node->bucket_credentials = credential_cache_free(b->node->bucket_credentials);
    free(b);
    return NULL;
}

/* ---- each node's steps ---- */

static int check_destination(node *n, err_info *err)
{
    return n->config->backup
               ? 0
               : err_set(err, ERR_CONFIG, "backup_destination is not set in its cassandra.yaml");
}

static int co_fn run_step(node *n, effort *e, unsigned step, reader *args, buf *answer,
                          err_info *err)
{
    static step_fn *const steps[STEP_KINDS] = {
        [STEP_HOLD] = step_hold,           [STEP_UPLOAD] = step_upload,
        [STEP_PURGE] = step_purge,         [STEP_SHIP_LOG] = step_ship_log,
        [STEP_INSPECT] = step_inspect,     [STEP_FETCH] = step_fetch,
        [STEP_BEGIN] = step_begin,         [STEP_LOAD] = step_load,
        [STEP_BUILD] = step_build,         [STEP_CLEAN] = step_clean,
        [STEP_FIND_LOSS] = step_find_loss,
    };
    backup_task t;
    task_init(&t, n, e);
    args->bad |= step >= STEP_KINDS;
    int r = args->bad ? step_check_args(&t, args) : steps[step](&t, args, answer);
    *err = t.err;
    task_done(&t);
    return r;
}

static void co_fn end_claim(node *n)
{
    held_files_release(n);
    pieces_end_claim(n);
}

static const operation_steps job_steps = {check_destination, run_step, end_claim, outcome_encode,
                                          outcome_merge};

/* ---- jobs ---- */

static int check_ready(const backups *b, err_info *err)
{
    if (!b->node->config->backup)
        return err_set(err, ERR_INVALID,
                       "backup_destination is not set. Set it in cassandra.yaml on every node, "
                       "such as file:///mnt/backups or s3://bucket/path, and restart them");
    return operations_may_work(b->node->operations)
               ? 0
               : err_set(err, ERR_OVERLOADED, "The node is starting, draining or stopping");
}

static int check_restore(const backups *b, const job_order *o, err_info *err)
{
    if (o->abandons && (o->name || o->at_ms || o->keyspace || o->mode != RESTORE_REFUSE ||
                        o->is_dry_run || o->allows_missing))
        return err_set(err, ERR_INVALID, "--abandon takes no backup's name and no other option");
    if (!o->abandons && !o->name && !o->at_ms)
        return err_set(err, ERR_INVALID, "A restore needs a backup's name or a point in time");
    if (o->at_ms > node_now_ms(b->node))
        return err_set(err, ERR_INVALID, "The point in time lies in the future");
    if (o->keyspace && keyspace_is_system(o->keyspace))
        return err_set(err, ERR_INVALID,
                       "A system keyspace cannot be restored alone. A restore of the whole backup "
                       "includes the roles and permissions");
    if ((o->as_keyspace &&
         (!ddl_name_is_valid(o->as_keyspace) || ddl_check_writable(o->as_keyspace, NULL) < 0)) ||
        (o->as_table && !ddl_table_name_is_valid(o->as_table)))
        return err_set(err, ERR_INVALID,
                       "The new name must have only letters, digits and underscores, at most 48 "
                       "for a keyspace, and must not be in a system keyspace");
    return 0;
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool is_same_restore(const job_order *a, const job_order *b)
{
    return a->kind == OPERATION_RESTORE && b->kind == OPERATION_RESTORE &&
           is_same_text(a->name, b->name) && is_same_text(a->keyspace, b->keyspace) &&
           is_same_text(a->table, b->table) && is_same_text(a->as_keyspace, b->as_keyspace) &&
           is_same_text(a->as_table, b->as_table) && a->at_ms == b->at_ms && a->mode == b->mode &&
           a->is_dry_run == b->is_dry_run && a->allows_missing == b->allows_missing;
}

static size_t count_running(const backups *b)
{
    size_t n = 0;
    for (size_t i = 0; i < b->jobs.n; i++)
        n += b->jobs.p[i]->running;
    return n;
}

static void forget_old_jobs(backups *b)
{
    size_t finished = b->jobs.n - count_running(b), kept = 0;
    for (size_t i = 0; i < b->jobs.n; i++)
        if (!b->jobs.p[i]->running && finished-- > FINISHED_KEPT)
            job_unref(b->jobs.p[i]);
        else
            b->jobs.p[kept++] = b->jobs.p[i];
    b->jobs.n = kept;
}

int co_fn backups_run(backups *b, const job_order *order, job **ret, err_info *err)
{
    static job_fn *const leaders[] = {[OPERATION_BACKUP] = lead_backup,
                                      [OPERATION_RESTORE] = lead_restore,
                                      [OPERATION_VERIFY] = lead_verify,
                                      [OPERATION_DELETE] = lead_delete};
    int r = check_ready(b, err);
    if (r == 0 && order->name)
        r = backup_check_name(order->name, err);
    if (r == 0 && order->kind == OPERATION_RESTORE)
        r = check_restore(b, order, err);
    if (r < 0)
        return r;
    size_t i = 0;
    while (i < b->jobs.n &&
           !(b->jobs.p[i]->running && is_same_restore(&b->jobs.p[i]->order, order)))
        i++;
    if (i == b->jobs.n && count_running(b) >= RUNNING_MAX)
        return err_set(err, ERR_OVERLOADED,
                       "%d backup jobs are running or waiting on this node; retry later",
                       RUNNING_MAX);
    if (i == b->jobs.n) {
        job_fn *leader = order->abandons ? lead_abandonment : leaders[order->kind];
        job *started = job_start(b->node, ++b->last_number, order, leader);
        vec_push(&b->jobs, started);
    }
    *ret = b->jobs.p[i];
    (*ret)->refs++;
    forget_old_jobs(b);
    return 0;
}

const job *backups_job_at(const backups *b, size_t i)
{
    return i < b->jobs.n ? b->jobs.p[b->jobs.n - 1 - i] : NULL;
}

/* Listings take turns, so that a dead destination cannot occupy all threads of the pool. */
int co_fn backups_list(backups *b, request *rq, catalog *ret)
{
    backup_task t;
    int r = check_ready(b, rq->err);
    if (r < 0)
        return r;
    task_init(&t, b->node, &b->listing);
    co_lock(rq->env, &b->listing_lock);
    r = task_run(&t, catalog_read, ret);
    if (r == 0)
        r = task_run(&t, catalog_find_windows, ret);
    co_unlock(rq->env, &b->listing_lock);
    if (r < 0)
        *rq->err = t.err;
    else
        outcome_note_catalog(b, ret);
    arena_adopt(rq->arena, &t.arena);
    task_done(&t);
    return r;
}

/* ---- the node's life cycle ---- */

static void stop_jobs(backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        b->jobs.p[i]->op.effort.stop = true;
    env_signal_change(b->node->home);
}

static bool has_pending_backup(const backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        if (b->jobs.p[i]->running && b->jobs.p[i]->order.kind == OPERATION_BACKUP)
            return true;
    return false;
}

static void co_fn tick(void *arg)
{
    backups *b = arg;
    job *j;
    if (!operations_may_work(b->node->operations)) {
        stop_jobs(b);
        return;
    }
    if (!has_pending_backup(b) && schedule_is_my_turn(b) &&
        backups_run(b, &(job_order){OPERATION_BACKUP, .scheduled = true}, &j, NULL) == 0)
        job_unref(j);
    if (verification_is_due(b) &&
        backups_run(b, &(job_order){OPERATION_VERIFY, .scheduled = true}, &j, NULL) == 0)
        job_unref(j);
    schedule_check_clock(b, NULL);
    presence_tick(b);
    outcome_save(b);
    unfinished_tick(b->node);
}

void co_fn backups_start(backups *b)
{
    node *n = b->node;
    operations_register(n->operations, OPERATION_BACKUP, &job_steps);
    operations_register(n->operations, OPERATION_RESTORE, &job_steps);
    operations_register(n->operations, OPERATION_DELETE, &job_steps);
    pieces_serve(n);
    writer_load(&b->writer);
    shipper_start(n);
    if (!n->config->backup)
        return;
    outcome_load(b);
    unfinished_load(n);
    schedule_check_clock(b, NULL);
    background_spawn(&b->tasks, writer_keep_renewing, &b->writer);
    background_spawn(&b->tasks, outcome_learn, b);
    background_every(&b->tasks, TICK_US, tick, b);
}

void backups_interrupt(backups *b)
{
    background_cancel(&b->tasks);
    b->listing.stop = true;
    stop_jobs(b);
}

void co_fn backups_stop(backups *b)
{
    backups_interrupt(b);
    background_join(&b->tasks);
    outcome_save(b);
}

void co_fn backups_close(backups *b)
{
    shipper_stop(b->shipper);
}
