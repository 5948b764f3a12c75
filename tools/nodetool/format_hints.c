/* format_hints.c: hinted handoff. */

#include "base/clock.h"
#include "tools/nodetool/format.h"

enum { COLUMNS = 8 };

void format_handoff(buf *out, const json_t *hints)
{
    size_t i;
    const json_t *dc;
    buf_printf(out, "Hinted handoff is %s\n",
               field_bool(hints, "enabled") ? "running" : "not running");
    json_array_foreach(json_object_get(hints, "disabled_datacenters"), i, dc)
        buf_printf(out, "Data center %s is disabled\n", json_string_value(dc));
}

void format_hint_window(buf *out, const json_t *hints)
{
    buf_printf(out, "Current max hint window: %lld ms\n", field_int(hints, "max_window_ms"));
}

static const char *hint_time_text(long long ms, arena *a)
{
    const char *second = clock_utc_text(a, "%Y-%m-%d %H:%M:%S", ms / 1000);
    return arena_printf(a, "%s,%03lld", second, ms % 1000);
}

static void add_owed(text_table *t, const json_t *node)
{
    static const char *const fields[] = {"host_id", "address", "rack", "datacenter", "status"};
    const char *row[COLUMNS];
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        row[i] = json_object_get(node, fields[i]) ? field_str(node, fields[i]) : "Unknown";
    row[5] = arena_printf(&t->arena, "%lld", field_int(node, "files"));
    row[6] = hint_time_text(field_int(node, "newest_ms"), &t->arena);
    row[7] = hint_time_text(field_int(node, "oldest_ms"), &t->arena);
    text_table_add(t, row);
}

void format_pending_hints(buf *out, const json_t *hints)
{
    static const char *const head[COLUMNS] = {"Host ID", "Address",     "Rack",   "DC",
                                              "Status",  "Total files", "Newest", "Oldest"};
    const json_t *nodes = json_object_get(hints, "nodes"), *node;
    size_t i;
    text_table t;
    if (!json_array_size(nodes)) {
        buf_str(out, "This node does not have any pending hints\n");
        return;
    }
    text_table_begin(&t, head, COLUMNS);
    json_array_foreach(nodes, i, node) add_owed(&t, node);
    text_table_end(&t, out);
}
