/* commands_diagnose.c: diagnose: the cluster's verdict, with the evidence and what to do. */
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

enum { EXIT_NEEDS_ATTENTION = 3 };

static void put_field(buf *out, const char *label, const json_t *reason, const char *field)
{
    if (*field_str(reason, field))
        buf_printf(out, "  %-12s%s\n", label, field_str(reason, field));
}

static void put_addresses(buf *out, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        buf_printf(out, "%s%s", i ? ", " : "", json_string_value(json_array_get(list, i)));
    buf_u8(out, '\n');
}

static void put_reason(buf *out, const json_t *reason)
{
    const json_t *nodes = json_object_get(reason, "nodes");
    buf_printf(out, "\n%s (%s): %s\n",
               strcmp(field_str(reason, "level"), "critical") ? "WARNING" : "CRITICAL",
               field_str(reason, "kind"), field_str(reason, "text"));
    put_field(out, "Evidence:", reason, "evidence");
    put_field(out, "Statement:", reason, "statement");
    if (json_array_size(nodes)) {
        buf_printf(out, "  %-12s", "Nodes:");
        put_addresses(out, nodes);
    }
    put_field(out, "What to do:", reason, "advice");
}

int run_diagnose(session *s, err_info *err)
{
    json_t *answer;
    int r = session_get(s, API "diagnosis", &answer, err);
    if (r < 0)
        return r;
    const json_t *reasons = json_object_get(answer, "reasons");
    const json_t *missing = json_object_get(answer, "missing");
    size_t n = json_array_size(reasons);
    if (n)
        buf_printf(&s->out, "%zu %s attention.\n", n, n == 1 ? "problem needs" : "problems need");
    else
        buf_printf(&s->out, "%s\n", field_str(answer, "summary"));
    for (size_t i = 0; i < n; i++)
        put_reason(&s->out, json_array_get(reasons, i));
    if (json_array_size(missing)) {
        buf_str(&s->out, "\nNo report on their load came from: ");
        put_addresses(&s->out, missing);
    }
    s->exit_status = n ? EXIT_NEEDS_ATTENTION : 0;
    return 0;
}
