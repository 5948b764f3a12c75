/* commands_audit.c: enableauditlog and getauditlog. */
#include "base/must.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

int run_enable_audit_log(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const char *const params[][2] = {
        {"logger", o->logger},
        {"included_keyspaces", o->included_keyspaces},
        {"excluded_keyspaces", o->excluded_keyspaces},
        {"included_categories", o->included_categories},
        {"excluded_categories", o->excluded_categories},
        {"included_users", o->included_users},
        {"excluded_users", o->excluded_users},
        {"roll_cycle", o->roll_cycle},
        {"block", o->blocking},
        {"max_queue_weight", o->max_queue_weight},
        {"max_log_size", o->max_log_size},
        {"archive_command", o->archive_command},
        {"max_archive_retries", o->max_archive_retries},
    };
    json_t *answer;
    buf query = {0};
    buf_str(&query, "/api/v1/audit/enable");
    for (size_t i = 0; i < ARRAY_LEN(params); i++)
        if (params[i][1])
            query_add(&query, params[i][0], params[i][1]);
    int r = session_ask(s, "POST", &query, &answer, err);
    if (r == 0)
        json_decref(answer);
    return r;
}

/* Cassandra's rows, in its order. */
void format_audit_log(buf *out, const json_t *status)
{
    static const char *const names[] = {
        "enabled",
        "logger",
        "audit_logs_dir",
        "archive_command",
        "roll_cycle",
        "block",
        "max_log_size",
        "max_queue_weight",
        "max_archive_retries",
        "included_keyspaces",
        "excluded_keyspaces",
        "included_categories",
        "excluded_categories",
        "included_users",
        "excluded_users",
    };
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const json_t *value = json_object_get(status, names[i]);
        buf_printf(out, "%-19s ", names[i]);
        if (json_is_integer(value))
            buf_printf(out, "%lld\n", field_int(status, names[i]));
        else if (json_is_boolean(value))
            buf_str(out, json_is_true(value) ? "true\n" : "false\n");
        else
            buf_printf(out, "%s\n", field_str(status, names[i]));
    }
}
