/* commands_audit.c: enableauditlog and getauditlog. */
#include "base/must.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

int run_enable_audit_log(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = query_new(API "audit/enable");
    query_add(&query, "logger", o->logger);
    query_add(&query, "included_keyspaces", o->included_keyspaces);
    query_add(&query, "excluded_keyspaces", o->excluded_keyspaces);
    query_add(&query, "included_categories", o->included_categories);
    query_add(&query, "excluded_categories", o->excluded_categories);
    query_add(&query, "included_users", o->included_users);
    query_add(&query, "excluded_users", o->excluded_users);
    query_add(&query, "roll_cycle", o->roll_cycle);
    query_add(&query, "block", o->blocking);
    query_add(&query, "max_queue_weight", o->max_queue_weight);
    query_add(&query, "max_log_size", o->max_log_size);
    query_add(&query, "archive_command", o->archive_command);
    query_add(&query, "max_archive_retries", o->max_archive_retries);
    return session_post(s, &query, err);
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
