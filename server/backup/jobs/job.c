#include "server/backup/jobs/job.h"

#include <stdio.h>

#include "base/unicode.h"
#include "cql/auth/login.h"
#include "server/backup/jobs/internal.h"
#include "server/observe/audit/audit.h"

void job_list(job *j, const char *line)
{
    vec_push(&j->lines, unicode_valid_copy(&j->texts, bytes_str(line)));
}

void job_say(job *j, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    const char *line = arena_vprintf(&j->task.arena, format, ap);
    va_end(ap);
    job_list(j, line);
    unicode_fit_string(j->op.lease.status, sizeof j->op.lease.status, line);
    log_info(j->task.node->home->log, "%s", line);
}

void job_audit(job *j, const char *action, const char *backup)
{
    audit_log *log = j->task.node->audit;
    audit_entry e = {AUDIT_MANAGEMENT, env_now_us(j->task.node->home),
                     .operation = arena_printf(&j->task.arena, "%s name=%s", action, backup)};
    if (audit_is_enabled(log) && audit_accepts(log, &e))
        audit_append_now(log, j->task.node->home, &e);
}

void co_fn job_set_name(job *j, const char *name)
{
    lease *l = &j->op.lease;
    j->name = name ? arena_strdup(&j->texts, name) : NULL;
    if (!name)
        return;
    snprintf(l->title, sizeof l->title, "%s %s%s",
             j->order.undoes ? "recovery" : operation_rules[l->kind].noun,
             l->kind == OPERATION_BACKUP ? "" : "of backup ", name);
    operation_announce(&j->op);
}

int co_fn job_claim(job *j)
{
    char *status = j->op.lease.status;
    int r;
    while ((r = operation_claim(&j->op, &j->task.err)) == LEASE_WAITS)
        if (!strstr(status, j->task.err.text)) {
            job_say(j, "Waiting for %.240s", j->task.err.text);
            operation_announce(&j->op);
        }
    *status = 0;
    return r;
}

static void note_failure(job *j, int code)
{
    const char *aftermath = j->aftermath;
    if (!aftermath && j->op.cancelled)
        aftermath = operation_rules[j->order.kind].after_cancel;
    operation_check_stop(&j->op, &j->task.err);
    j->error = arena_printf(&j->texts, "The %s failed: %s%s%s", j->op.lease.title, j->task.err.text,
                            aftermath ? ". " : "", aftermath ? aftermath : "");
    log_error(j->task.node->home->log, "%s", j->error);
    if (code != ERR_EXISTS && j->order.kind == OPERATION_BACKUP)
        outcome_note_failure(j->task.node->backups, j->error);
}

static void co_fn run_job(void *arg)
{
    job *j = arg;
    account_enter(NULL); /* the job outlives its request */
    int r = j->fn(j);
    if (r < 0)
        note_failure(j, r);
    operation_end(&j->op);
    task_done(&j->task);
    j->order.user = user_unref(j->order.user);
    j->running = false;
    co_signal(j->task.node->home, &j->ended);
    job_unref(j);
}

job *co_fn job_start(node *n, uint64_t number, const job_order *order, job_fn *fn)
{
    job *j = xzalloc(sizeof *j);
    *j = (job){.refs = 2, .number = number, .order = *order, .fn = fn, .running = true};
    const char **texts[] = {&j->order.name,        &j->order.keyspace, &j->order.table,
                            &j->order.as_keyspace, &j->order.as_table, &j->order.client};
    arena_init_shared(&j->texts, 1024);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        *texts[i] = *texts[i] ? arena_strdup(&j->texts, *texts[i]) : NULL;
    if (order->user)
        j->requester = arena_strdup(&j->texts, user_name(user_ref(order->user)));
    co_event_init(&j->ended);
    operation_begin(&j->op, n, order->kind);
    job_set_name(j, order->name);
    task_init(&j->task, n, &j->op.effort);
    background_spawn(&n->backups->tasks, run_job, j);
    return j;
}

job *job_unref(job *j)
{
    if (--j->refs == 0) {
        vec_done(&j->lines);
        arena_done(&j->texts);
        free(j);
    }
    return NULL;
}

void co_fn job_wait(job *j)
{
    while (j->running)
        co_wait(j->task.node->home, &j->ended, NO_DEADLINE);
}
