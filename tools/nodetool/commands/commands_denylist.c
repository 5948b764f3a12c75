/* commands_denylist.c: denylist: the partitions that clients may not use. */
#include <string.h>

#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

/* Prints the nodes of one outcome after a label, if there are any. Returns their number. */
static size_t put_nodes(buf *out, const json_t *answer, const char *outcome, const char *label)
{
    const json_t *nodes = json_object_get(answer, outcome);
    const size_t n = json_array_size(nodes);
    for (size_t i = 0; i < n; i++)
        buf_printf(out, "%s%s%s%s", i ? "" : label, i ? ", " : ": ",
                   json_string_value(json_array_get(nodes, i)), i + 1 == n ? "\n" : "");
    return n;
}

/* Runs denylist add, remove or reload, and prints the outcome for each node. The exit status is 1
 * unless every live node now has the list in force. */
static int change(session *s, const char *path, err_info *err)
{
    const nodetool_options *o = s->options;
    json_t *answer;
    buf query = query_new(path);
    if (o->n_args == 4) {
        query_add_tables(&query, o->args + 1, 2);
        query_add(&query, "key", o->args[3]);
        query_add_flag(&query, "hex", o->hex);
    }
    const int r = session_send(s, "POST", &query, &answer, err);
    if (r < 0)
        return r;
    put_nodes(&s->out, answer, "loaded", "The denylist is in force on");
    put_nodes(&s->out, answer, "down", "Down, and will load it at their start");
    size_t lacking = put_nodes(&s->out, answer, "failed", "Failed to load it, and will retry");
    lacking += put_nodes(&s->out, answer, "disabled",
                         "Not in force until nodetool denylist enable runs on");
    s->exit_status = lacking > 0;
    return 0;
}

/* Runs denylist add, and warns if the key is in single quotes. Quotes that were pasted from a
 * statement become part of the key, which is still valid. */
static int add_key(session *s, const char *path, err_info *err)
{
    const char *key = s->options->args[3];
    const size_t n = strlen(key);
    const int r = change(s, path, err);
    if (r == 0 && n >= 2 && key[0] == '\'' && key[n - 1] == '\'')
        buf_str(&s->out, "Warning: the quotes are part of the key. If they are CQL's, remove this "
                         "key, and add it without them.\n");
    return r;
}

/* Runs denylist list [keyspace [table]], which prints the denied partition keys. */
static int list_keys(session *s, const char *path, err_info *err)
{
    const nodetool_options *o = s->options;
    json_t *answer, *k;
    size_t i;
    text_table t;
    buf query = query_new(path);
    query_add_tables(&query, o->args + 1, o->n_args - 1);
    const int r = session_send(s, "GET", &query, &answer, err);
    if (r < 0)
        return r;
    text_table_begin(&t, (const char *[]){"Keyspace", "Table", "Key", "Hexadecimal"}, 4);
    json_array_foreach(json_object_get(answer, "keys"), i, k)
        text_table_add(&t, (const char *[]){field_str(k, "keyspace"), field_str(k, "table"),
                                            field_str(k, "key"), field_str(k, "hex")});
    text_table_end(&t, &s->out);
    if (field_bool(answer, "truncated"))
        buf_str(&s->out, "Further keys are ignored. See denylist_max_keys_per_table and "
                         "denylist_max_keys_total.\n");
    if (!field_bool(answer, "enabled"))
        buf_str(&s->out, "The denylist is disabled on this node.\n");
    return 0;
}

/* Runs denylist enable or disable, by setting partition_denylist_enabled to `value`. */
static int set_enabled(session *s, const char *value, err_info *err)
{
    return session_set(s, "partition_denylist_enabled", value, err);
}

int run_denylist(session *s, err_info *err)
{
    static const struct {
        const char *name;
        int min_args, max_args;
        int (*run)(session *s, const char *text, err_info *err);
        const char *text;
    } actions[] = {
        {"add", 3, 3, add_key, API "denylist/add"},
        {"remove", 3, 3, change, API "denylist/remove"},
        {"reload", 0, 0, change, API "denylist/reload"},
        {"list", 0, 2, list_keys, API "denylist"},
        {"enable", 0, 0, set_enabled, "true"},
        {"disable", 0, 0, set_enabled, "false"},
    };
    const int n = s->options->n_args - 1;
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (!strcmp(s->options->args[0], actions[i].name) && n >= actions[i].min_args &&
            n <= actions[i].max_args)
            return actions[i].run(s, actions[i].text, err);
    return err_set(err, ERR_INVALID,
                   "nodetool denylist takes: add or remove <keyspace> <table> <key>, list "
                   "[keyspace [table]], reload, enable or disable");
}
