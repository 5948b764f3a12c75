/* commands_views.c: viewbuildstatus: is a materialized view complete? */
#include <string.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

static int put_nodes(buf *out, const json_t *nodes)
{
    enum { COLUMNS = 2 };
    size_t n = json_array_size(nodes), i;
    const char **cells = xmalloc((n + 1) * COLUMNS * sizeof *cells);
    json_t *node;
    int unfinished = 0;
    cells[0] = "Host";
    cells[1] = "Info";
    json_array_foreach(nodes, i, node)
    {
        cells[(i + 1) * COLUMNS] = field_str(node, "address");
        cells[(i + 1) * COLUMNS + 1] = field_str(node, "status");
        unfinished += strcmp(field_str(node, "status"), "SUCCESS") != 0;
    }
    if (unfinished)
        format_table(out, cells, n + 1, COLUMNS);
    free(cells);
    return unfinished;
}

/* keyspace view, or keyspace.view */
int run_view_build_status(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    size_t n = strcspn(o->args[0], ".");
    const char *view = o->n_args == 2 ? o->args[1] : o->args[0][n] ? o->args[0] + n + 1 : "";
    char *keyspace autofree =
        xprintf("%.*s", o->n_args == 2 ? (int)strlen(o->args[0]) : (int)n, o->args[0]);
    json_t *answer;
    if (!*view)
        return err_set(err, ERR_INVALID,
                       "viewbuildstatus requires keyspace and view name arguments");
    buf query = query_new(API "viewbuilds");
    query_add(&query, "keyspace", keyspace);
    query_add(&query, "view", view);
    int r = session_send(s, "GET", &query, &answer, err);
    if (r < 0)
        return r;
    int unfinished = put_nodes(&s->out, json_object_get(answer, "nodes"));
    if (unfinished)
        return err_set(err, ERR_INVALID, "%s.%s has not finished building: %d nodes are not done",
                       keyspace, view, unfinished);
    buf_printf(&s->out, "%s.%s has finished building\n", keyspace, view);
    return 0;
}
