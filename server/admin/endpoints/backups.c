/* backups.c: backups of the whole cluster, and restores. */
#include "cql/auth/auth.h"
#include "cql/auth/login.h"
#include "server/admin/endpoints/handlers.h"
#include "server/admin/request/audit.h"
#include "server/backup/backup.h"

static json_t *time_json(int64_t ms)
{
    return ms && ms != INT64_MAX ? json_integer(ms) : json_null();
}

static json_t *id_json(uuid id)
{
    char text[UUID_TEXT];
    return uuid_eq(id, (uuid){0}) ? json_null() : json_string(uuid_format(id, text));
}

/* ---- the destination ---- */

static json_t *backup_json(const catalog_entry *e)
{
    const backup_manifest *m = &e->manifest;
    if (e->unreadable)
        return json_pack("{s:s, s:s}", "name", m->id.name, "error", e->unreadable);
    json_t *missing = json_array();
    for (unsigned i = 0; i < m->n_hosts; i++)
        if (!m->hosts[i].present)
            json_array_append_new(missing, json_string(m->hosts[i].address));
    json_t *incomplete = json_array();
    for (unsigned i = 0; i < m->n_incomplete; i++)
        json_array_append_new(incomplete, json_string(m->incomplete[i]));
    return json_pack(
        "{s:s, s:s, s:I, s:I, s:i, s:o, s:I, s:I, s:I, s:o, s:b, s:b, s:o, s:o, s:o, s:o, s:b}",
        "name", m->id.name, "cluster", m->cluster_name, "started_ms", (json_int_t)m->id.started_ms,
        "finished_ms", (json_int_t)m->finished_ms, "nodes", (int)m->n_hosts, "missing_nodes",
        missing, "sstables", (json_int_t)m->files, "bytes", (json_int_t)m->bytes, "uploaded_bytes",
        (json_int_t)m->uploaded_bytes, "cluster_id", id_json(m->cluster), "own", e->is_own,
        "scheduled", m->is_scheduled, "incomplete_keyspaces", incomplete, "log_from_ms",
        time_json(e->log_end_ms ? m->frozen_ms : 0), "log_until_ms", time_json(e->log_end_ms),
        "log_partly_until_ms", time_json(e->partial_end_ms), "exact", e->is_exact);
}

int co_fn admin_backups(admin_request *q)
{
    catalog all;
    int r = backups_list(q->node->backups, &q->rq, &all);
    if (r < 0)
        return r;
    json_t *list = request_answer_list(q, "backups");
    for (unsigned i = 0; i < all.n; i++)
        json_array_append_new(list, backup_json(&all.entries[i]));
    return 0;
}

/* ---- jobs ---- */

/* The lines of a restore can name roles and their grants. */
static bool may_see_lines(admin_request *q, const job *j)
{
    if (j->order.kind != OPERATION_RESTORE)
        return true;
    if (!q->rq.user)
        return !access_only_looks(q);
    return (j->requester && strcmp(j->requester, user_name(q->rq.user)) == 0) ||
           user_is_superuser(&q->rq);
}

static json_t *job_json(admin_request *q, const job *j)
{
    lease l = operation_describe(&j->op);
    json_t *lines = json_array();
    for (size_t i = 0; may_see_lines(q, j) && i < j->lines.n; i++)
        json_array_append_new(lines, json_string(j->lines.p[i]));
    return json_pack("{s:I, s:s, s:s?, s:s, s:s?, s:I, s:I, s:I, s:o}", "number",
                     (json_int_t)j->number, "kind", operation_rules[l.kind].name, "name", j->name,
                     "state",
                     j->running ? "running"
                     : j->error ? "failed"
                                : "succeeded",
                     "error", j->error, "started_ms", (json_int_t)l.started_ms, "bytes",
                     (json_int_t)l.done, "total_bytes", (json_int_t)l.total, "lines", lines);
}

int co_fn admin_backup_status(admin_request *q)
{
    const config *c = q->node->config;
    backup_health h = backups_get_health(q->node->backups);
    json_t *jobs = json_array();
    const job *j;
    for (size_t i = 0; (j = backups_job_at(q->node->backups, i)); i++)
        json_array_append_new(jobs, job_json(q, j));
    q->json = json_pack(
        "{s:s?, s:s?, s:s?, s:b, s:b, s:o, s:o, s:s?, s:b, s:o, s:b, s:o, s:o}", "destination",
        c->backup_destination, "schedule", c->backup_schedule, "retention", c->backup_retention,
        "continuous", c->backup_continuous, "encrypted", c->backup_key_file != NULL, "succeeded_ms",
        time_json(h.succeeded_ms), "next_ms", time_json(h.next_ms), "failure", h.failure, "overdue",
        h.overdue, "log_until_ms", time_json(h.log_until_ms), "log_behind", h.log_behind, "jobs",
        jobs, "cluster_id", id_json(q->node->cluster_id));
    return 0;
}

static int co_fn run_job(admin_request *q, const job_order *order)
{
    bool waits = true;
    job *j;
    int r = request_boolean(q, "wait", &waits);
    if (r < 0 || (r = backups_run(q->node->backups, order, &j, &q->err)) < 0)
        return r;
    if (waits)
        job_wait(j);
    if (j->error) {
        err_set(&q->err, ERR_SERVER, "%s", j->error);
        admin_audit_failure(q, ERR_SERVER);
    }
    q->json = job_json(q, j);
    job_unref(j);
    return 0;
}

int co_fn admin_create_backup(admin_request *q)
{
    job_order order = {OPERATION_BACKUP, request_param(q, "name")};
    int r = request_boolean(q, "take_over", &order.takes_over);
    return r < 0 ? r : run_job(q, &order);
}

int co_fn admin_verify_backup(admin_request *q)
{
    return run_job(q, &(job_order){OPERATION_VERIFY, request_param(q, "name")});
}

int co_fn admin_delete_backup(admin_request *q)
{
    job_order order = {OPERATION_DELETE, request_param(q, "name")};
    int r = request_boolean(q, "now", &order.skips_grace);
    if (r < 0 || (r = request_boolean(q, "undo", &order.undoes)) < 0)
        return r;
    if (order.skips_grace && order.undoes)
        return err_set(&q->err, ERR_INVALID, "\"now\" and \"undo\" exclude each other");
    return order.name ? run_job(q, &order)
                      : err_set(&q->err, ERR_INVALID, "parameter \"name\" is missing");
}

int co_fn admin_restore_backup(admin_request *q)
{
    job_order order;
    int r = request_restore_order(q, &order);
    return r < 0 ? r : run_job(q, &order);
}
