/* audit.c: the endpoints that control the audit log. */
#include <limits.h>
#include <strings.h>

#include "server/admin/endpoints/handlers.h"
#include "server/admin/request/audit.h"
#include "server/observe/audit/audit.h"

int co_fn admin_audit_status(admin_request *q)
{
    audit_status s = audit_get_status(q->node->audit, &q->arena);
    const audit_options *o = &s.options;
    q->json = json_pack("{s:b, s:s, s:b, s:I, s:I, s:I, s:I}", "enabled",
                        (int)audit_is_enabled(q->node->audit), "audit_logs_dir", s.dir, "block",
                        (int)o->block, "max_log_size", (json_int_t)o->max_log_size,
                        "max_queue_weight", (json_int_t)o->max_queue_weight, "max_archive_retries",
                        (json_int_t)o->max_archive_retries, "dropped", (json_int_t)s.dropped);
#define X(name) json_object_set_new(q->json, #name, json_string(o->name));
    AUDIT_TEXT_OPTIONS(X)
#undef X
    if (access_only_looks(q) && *o->archive_command) /* it may hold credentials */
        json_object_set_new(q->json, "archive_command", json_string("(hidden)"));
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
    bool was_logged = audit_is_enabled(q->node->audit);
    int r = read_options(q, &o);
    if (r == 0)
        r = audit_enable(q->node->audit, &o, &q->err);
    if (r < 0)
        return r;
    if (!was_logged)
        admin_audit_action(q);
    return admin_audit_status(q);
}

int co_fn admin_disable_audit(admin_request *q)
{
    audit_disable(q->node->audit);
    return admin_audit_status(q);
}
