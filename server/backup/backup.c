#include "server/backup/backup.h"

#include "cql/schema/ddl.h"
#include "server/backup/jobs/internal.h"

enum { TICK_US = 1000000, RUNNING_MAX = 4, FINISHED_KEPT = 8 };

backups *backups_new(node *n)
{
    backups *b = xzalloc(sizeof *b);
    b->node = n;
    b->member = member_new(n);
    b->shipper = shipper_new(n);
    co_event_init(&b->changed);
    co_mutex_init(&b->listing_lock);
    return b;
}

backups *backups_free(backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        job_unref(b->jobs.p[i]);
    vec_done(&b->jobs);
    member_free(b->member);
    shipper_free(b->shipper);
    free(b);
    return NULL;
}

/* ---- coroutines ---- */

typedef struct spawned {
    backups *backups;
    void co_fn (*fn)(void *arg);
    void *arg;
} spawned;

static void co_fn run_spawned(void *arg)
{
    spawned s = *(spawned *)arg;
    account_enter(NULL);
    s.fn(s.arg);
    s.backups->running--;
    co_signal(s.backups->node->home, &s.backups->changed);
}

void backups_spawn(backups *b, void co_fn (*fn)(void *arg), void *arg)
{
    b->running++;
    env_spawn(b->node->home, run_spawned, &(spawned){b, fn, arg});
}

bool backups_may_work(const backups *b)
{
    node_state state = node_get_state(b->node);
    return b->started && !b->stopping && state >= NODE_COORDINATING && state <= NODE_LEAVING;
}

/* ---- jobs ---- */

static int check_ready(const backups *b, err_info *err)
{
    if (!b->node->config->backup)
        return err_set(err, ERR_INVALID,
                       "backup_destination is not set. Set it in cassandra.yaml on every node, "
                       "such as file:///mnt/backups or s3://bucket/path, and restart them");
    return backups_may_work(b)
               ? 0
               : err_set(err, ERR_OVERLOADED, "The node is starting, draining or stopping");
}

static int check_restore(const backups *b, const job_order *o, err_info *err)
{
    if (!o->name && !o->at_ms)
        return err_set(err, ERR_INVALID, "A restore needs a backup's name or a point in time");
    if (o->at_ms > env_now_us(b->node->home) / 1000)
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
    return a->kind == JOB_RESTORE && b->kind == JOB_RESTORE && is_same_text(a->name, b->name) &&
           is_same_text(a->keyspace, b->keyspace) && is_same_text(a->table, b->table) &&
           is_same_text(a->as_keyspace, b->as_keyspace) && is_same_text(a->as_table, b->as_table) &&
           a->at_ms == b->at_ms && a->mode == b->mode;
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

int backups_run(backups *b, const job_order *order, job **ret, err_info *err)
{
    static job_fn *const leaders[] = {[JOB_BACKUP] = lead_backup,
                                      [JOB_RESTORE] = lead_restore,
                                      [JOB_VERIFY] = lead_verify,
                                      [JOB_DELETE] = lead_delete};
    int r = check_ready(b, err);
    if (r == 0 && order->name)
        r = backup_check_name(order->name, err);
    if (r == 0 && order->kind == JOB_RESTORE)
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
        job *started = job_start(b->node, ++b->last_number, order, leaders[order->kind]);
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
    co_unlock(rq->env, &b->listing_lock);
    if (r < 0)
        *rq->err = t.err;
    for (unsigned i = 0; r == 0 && i < ret->n; i++)
        if (backup_is_own(&ret->entries[i].manifest, b->node->ring))
            outcome_note_success(b, ret->entries[i].manifest.id.started_ms);
    arena_adopt(rq->arena, &t.arena);
    task_done(&t);
    return r;
}

/* ---- the node's life cycle ---- */

static void stop_jobs(backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        b->jobs.p[i]->effort.stop = true;
}

static bool has_pending_backup(const backups *b)
{
    for (size_t i = 0; i < b->jobs.n; i++)
        if (b->jobs.p[i]->running && b->jobs.p[i]->order.kind == JOB_BACKUP)
            return true;
    return false;
}

static void co_fn tick(backups *b)
{
    job *j;
    if (!backups_may_work(b)) {
        stop_jobs(b);
        return;
    }
    for (size_t i = 0; i < b->jobs.n; i++)
        job_renew(b->jobs.p[i]);
    if (!has_pending_backup(b) && schedule_is_my_turn(b) &&
        backups_run(b, &(job_order){JOB_BACKUP, .scheduled = true}, &j, NULL) == 0)
        job_unref(j);
    outcome_save(b);
}

static void co_fn keep_ticking(void *arg)
{
    backups *b = arg;
    env *e = b->node->home;
    while (!b->stopping) {
        int64_t next_us = env_mono_us(e) + TICK_US;
        while (!b->stopping && co_wait(e, &b->changed, next_us) == 0)
            continue;
        tick(b);
    }
}

typedef struct received_call {
    backups *backups;
    const message *message;
    buf *reply;
    err_info *err;
    int result;
} received_call;

static void co_fn answer_at_home(void *arg)
{
    received_call *c = arg;
    c->result =
        member_answer(c->backups->member, c->message->peer, c->message->body, c->reply, c->err);
}

static int co_fn handle_call(void *arg, request *rq, const message *q, buf *reply)
{
    received_call c = {arg, q, reply, rq->err};
    env_call(rq->env, c.backups->node->home, answer_at_home, &c);
    return c.result;
}

void co_fn backups_start(backups *b)
{
    node *n = b->node;
    messaging_handle(n->messaging, VERB_BACKUP, handle_call, b);
    shipper_start(n);
    if (!n->config->backup)
        return;
    outcome_load(b);
    b->started = true;
    backups_spawn(b, keep_ticking, b);
}

void backups_interrupt(backups *b)
{
    b->stopping = true;
    b->listing.stop = true;
    stop_jobs(b);
    co_signal(b->node->home, &b->changed);
}

void co_fn backups_stop(backups *b)
{
    backups_interrupt(b);
    while (b->running)
        co_wait(b->node->home, &b->changed, NO_DEADLINE);
    outcome_save(b);
}

void co_fn backups_close(backups *b)
{
    shipper_stop(b->shipper);
}
