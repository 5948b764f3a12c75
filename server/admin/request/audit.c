/* audit.c: the entries of the management port, and the endpoints that control the audit log. */
#include "server/admin/audit.h"

#include <limits.h>
#include <strings.h>

#include "cql/auth/login.h"
#include "cql/parse/passwords.h"

/* ---- entries ---- */

static bool is_action(const admin_endpoint *e)
{
    return e && e->permission != ADMIN_PUBLIC && e->permission != ADMIN_MONITOR &&
           e->permission != ADMIN_READ;
}

/* A command line may hold credentials for the place that it copies files to. */
static bool is_secret(const admin_param *p)
{
    return strstr(p->name, "password") || strstr(p->name, "secret") || strstr(p->name, "command");
}

/* "POST /api/v1/flush keyspace=shop table=orders" */
static const char *operation_of(admin_request *q)
{
    if (!q->endpoint)
        return "(unknown endpoint)";
    buf text = {0};
    buf_printf(&text, "%s %s", q->endpoint->method, q->endpoint->path);
    for (const admin_param *p = q->params; p < q->params + q->n_params; p++)
        buf_printf(&text, " %s=%s", p->name,
                   is_secret(p) ? PASSWORD_MASK : without_passwords(p->value, &q->arena));
    const char *operation = arena_str(&q->arena, buf_view(&text));
    buf_done(&text);
    return operation;
}

static void write_entry(admin_request *q, audit_entry e)
{
    e.timestamp_us = env_now_us(q->rq.env);
    e.protocol = "http";
    e.client = q->rq.client;
    if (audit_accepts(&q->node->audit, &e))
        audit_append_now(&q->node->audit, q->rq.env, &e);
}

static bytes user_of(const admin_request *q)
{
    return bytes_str(user_name(q->rq.user));
}

/* A monitoring system logs in every few seconds. */
void admin_audit_login(admin_request *q)
{
    if (audit_is_enabled(&q->node->audit) &&
        !(q->endpoint && q->endpoint->permission == ADMIN_MONITOR))
        write_entry(q, (audit_entry){.type = AUDIT_LOGIN_SUCCESS,
                                     .user = user_of(q),
                                     .operation = "LOGIN SUCCESSFUL"});
}

void admin_audit_action(admin_request *q)
{
    if (audit_is_enabled(&q->node->audit) && is_action(q->endpoint))
        write_entry(q, (audit_entry){.type = AUDIT_MANAGEMENT,
                                     .user = user_of(q),
                                     .operation = operation_of(q)});
}

void admin_audit_failure(admin_request *q, int result)
{
    if (!audit_is_enabled(&q->node->audit))
        return;
    audit_entry e = {.user = user_of(q), .operation = operation_of(q), .error = q->err.text};
    if (q->login_name && !q->rq.user) {
        e.type = AUDIT_LOGIN_ERROR;
        e.user = bytes_str(q->login_name);
        e.operation = "LOGIN FAILURE";
    } else if (result == ERR_UNAUTHORIZED || result == ERR_BAD_CREDENTIALS) {
        e.type = AUDIT_UNAUTHORIZED_ATTEMPT;
        e.user = q->rq.user ? e.user : BYTES_NULL;
    } else if (is_action(q->endpoint)) {
        e.type = AUDIT_REQUEST_FAILURE;
        /* Errors of parsing quote the query or the body. */
        if (!q->running || may_hold_password(bytes_str(e.error)))
            e.error = err_text(result);
    } else {
        return;
    }
    write_entry(q, e);
}

/* ---- endpoints ---- */

int co_fn admin_audit_status(admin_request *q)
{
    audit_status s = audit_get_status(&q->node->audit, &q->arena);
    const audit_options *o = &s.options;
    q->json = json_pack("{s:b, s:s, s:b, s:I, s:I, s:I, s:I}", "enabled",
                        (int)audit_is_enabled(&q->node->audit), "audit_logs_dir", s.dir, "block",
                        (int)o->block, "max_log_size", (json_int_t)o->max_log_size,
                        "max_queue_weight", (json_int_t)o->max_queue_weight, "max_archive_retries",
                        (json_int_t)o->max_archive_retries, "dropped", (json_int_t)s.dropped);
#define X(name) json_object_set_new(q->json, #name, json_string(o->name));
    AUDIT_TEXT_OPTIONS(X)
#undef X
    return 0;
}

static int read_number(admin_request *q, const char *name, long least, int64_t *value)
{
    long given = *value;
    int r = request_number(q, name, least, LONG_MAX, &given);
    *value = given;
    return r;
}

static int read_block(admin_request *q, bool *value)
{
    const char *text = request_param(q, "block");
    if (!text)
        return 0;
    *value = strcasecmp(text, "true") == 0;
    if (!*value && strcasecmp(text, "false") != 0)
        return err_set(&q->err, ERR_INVALID,
                       "Invalid [%s]. Blocking only accepts 'true' or 'false'.", text);
    return 0;
}

/* Replaces the options that the request names. */
static int read_options(admin_request *q, audit_options *o)
{
    if (request_param(q, "archive_command") &&
        !q->node->config->audit_allow_nodetool_archive_command)
        return err_set(&q->err, ERR_INVALID,
                       "Can't enable audit log archiving via nodetool unless "
                       "audit_logging_options.allow_nodetool_archive_command is set to true");
#define X(name)                                                                                    \
    if (request_param(q, #name))                                                                   \
        o->name = request_param(q, #name);
    AUDIT_TEXT_OPTIONS(X)
#undef X
    int r = read_block(q, &o->block);
    if (r == 0)
        r = read_number(q, "max_queue_weight", 1, &o->max_queue_weight);
    if (r == 0)
        r = read_number(q, "max_log_size", 1, &o->max_log_size);
    return r < 0 ? r : read_number(q, "max_archive_retries", 0, &o->max_archive_retries);
}

int co_fn admin_enable_audit(admin_request *q)
{
    audit_options o = audit_options_configured(q->node->config, &q->arena);
    bool was_logged = audit_is_enabled(&q->node->audit);
    int r = read_options(q, &o);
    if (r == 0)
        r = audit_enable(&q->node->audit, &o, &q->err);
    if (r < 0)
        return r;
    if (!was_logged)
        admin_audit_action(q);
    return admin_audit_status(q);
}

int co_fn admin_disable_audit(admin_request *q)
{
    audit_disable(&q->node->audit);
    return admin_audit_status(q);
}
