/* commands_operations.c: lists and cancels cluster-wide operations. */
#include <string.h>

#include "base/arena.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

static void format_operations(buf *out, const json_t *all)
{
    static const char *const heads[] = {"ID", "Operation", "Leader", "Progress", "Status"};
    enum { COLUMNS = sizeof heads / sizeof *heads };
    const json_t *op;
    size_t i;
    arena a;
    arena_init(&a, 1024);
    const char **cells = arena_array(&a, const char *, (json_array_size(all) + 1) * COLUMNS);
    memcpy(cells, heads, sizeof heads);
    json_array_foreach(all, i, op)
    {
        double done = field_real(op, "done"), total = field_real(op, "total");
        const char *row[COLUMNS] = {
            field_str(op, "id"), field_str(op, "title"), field_str(op, "leader"),
            total > 0 ? arena_printf(&a, "%d%%", (int)(100 * done / total)) : "-",
            field_str(op, "status")};
        memcpy(cells + (i + 1) * COLUMNS, row, sizeof row);
    }
    if (json_array_size(all))
        format_table(out, cells, json_array_size(all) + 1, COLUMNS);
    else
        buf_str(out, "No operation is running\n");
    arena_done(&a);
}

int run_operations(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    bool cancels = o->n_args > 0;
    json_t *answer;
    if (cancels && (o->n_args != 2 || strcmp(o->args[0], "cancel") != 0))
        return err_set(err, ERR_INVALID, "Give no argument, or cancel and an operation's ID");
    buf query = query_new(cancels ? API "operations/cancel" : API "operations");
    if (cancels)
        query_add(&query, "id", o->args[1]);
    int r = session_send(s, cancels ? "POST" : "GET", &query, &answer, err);
    if (r < 0)
        return r;
    if (cancels)
        buf_printf(&s->out, "%s\n", field_str(answer, "message"));
    else
        format_operations(&s->out, json_object_get(answer, "operations"));
    return 0;
}
