/* commands_compaction.c: commands about compaction that are more than a question. */
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

/* ---- compact, stop ---- */

/* One argument may name several, as JMX clients have them: a,b. */
static void add_files(buf *query, const char *names)
{
    while (*names) {
        size_t n = strcspn(names, ",");
        autofree char *name = xprintf("%.*s", (int)n, names);
        if (n)
            query_add_file(query, "file", name);
        names += n + (names[n] == ',');
    }
}

static int compact_files(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = query_new(API "compact/files");
    for (int i = 0; i < o->n_args; i++)
        add_files(&query, o->args[i]);
    return session_post(s, &query, err);
}

int run_compact(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    bool tokens = o->start_token || o->end_token || o->partition;
    bool split = o->split_output;
    if (split && (o->user_defined || tokens))
        return err_set(err, ERR_INVALID,
                       "Invalid option combination: Can not use split-output here");
    if (o->user_defined && tokens)
        return err_set(err, ERR_INVALID,
                       "Invalid option combination: Can not provide tokens when using "
                       "user-defined");
    if (o->user_defined)
        return compact_files(s, err);
    buf query = query_new(API "compact");
    query_add(&query, "start_token", o->start_token);
    query_add(&query, "end_token", o->end_token);
    query_add(&query, "key", o->partition);
    query_add_flag(&query, "split_output", split);
    query_add_tables(&query, o->args, o->n_args);
    return session_post(s, &query, err);
}

int run_force_compact(session *s, err_info *err)
{
    enum { KEYS_MAX = 60 }; /* a request has at most 64 parameters */
    const nodetool_options *o = s->options;
    int r = 0;
    for (int first = 2; first < o->n_args && r == 0; first += KEYS_MAX) {
        buf query = query_new(API "compact/force");
        query_add_tables(&query, o->args, 2);
        for (int i = first; i < o->n_args && i < first + KEYS_MAX; i++)
            query_add(&query, "key", o->args[i]);
        r = session_post(s, &query, err);
    }
    return r;
}

int run_stop_compaction(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = query_new(API "compaction/stop");
    if (o->n_args)
        query_add(&query, "type", o->args[0]);
    query_add(&query, "id", o->compaction_id);
    return session_post(s, &query, err);
}

/* ---- setcompactionthreshold ---- */

static bool is_number(const char *text, long *ret)
{
    char *end;
    *ret = strtol(text, &end, 10);
    return end != text && !*end;
}

int run_set_compaction_threshold(session *s, err_info *err)
{
    const char **args = s->options->args;
    long min, max;
    if (!is_number(args[2], &min) || !is_number(args[3], &max) || min < 0 || max < 0)
        return err_set(err, ERR_INVALID, "Thresholds must be positive integers");
    if (min > max)
        return err_set(err, ERR_INVALID, "Min threshold cannot be greater than max.");
    if (min < 2)
        return err_set(err, ERR_INVALID, "Min threshold must be at least 2");
    buf query = query_new(API "compaction/threshold");
    query_add_tables(&query, args, 2);
    query_add(&query, "min", args[2]);
    query_add(&query, "max", args[3]);
    return session_post(s, &query, err);
}

/* ---- statusautocompaction ---- */

static bool is_asked_for(const nodetool_options *o, const char *table)
{
    bool found = o->n_args < 2;
    for (int i = 1; i < o->n_args; i++)
        found |= strcmp(o->args[i], table) == 0;
    return found;
}

static int check_tables(const nodetool_options *o, const json_t *tables, err_info *err)
{
    for (int i = 1; i < o->n_args; i++) {
        bool found = false;
        size_t k;
        json_t *t;
        json_array_foreach(tables, k, t) found |= strcmp(field_str(t, "name"), o->args[i]) == 0;
        if (!found)
            return err_set(err, ERR_NOT_FOUND, "Unknown keyspace/cf pair (%s.%s)", o->args[0],
                           o->args[i]);
    }
    return 0;
}

/* Only the tables asked for stay. */
static int pick_tables(const nodetool_options *o, json_t *keyspaces, err_info *err)
{
    size_t i;
    json_t *ks;
    json_array_foreach(keyspaces, i, ks)
    {
        json_t *tables = json_object_get(ks, "tables");
        int r = check_tables(o, tables, err);
        if (r < 0)
            return r;
        for (size_t k = json_array_size(tables); k-- > 0;)
            if (!is_asked_for(o, field_str(json_array_get(tables, k), "name")))
                json_array_remove(tables, k);
    }
    return 0;
}

int run_status_auto_compaction(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    json_t *answer;
    buf query = query_new(API "tables");
    if (o->n_args)
        query_add(&query, "keyspace", o->args[0]);
    int r = session_send(s, "GET", &query, &answer, err);
    if (r == 0)
        r = pick_tables(o, json_object_get(answer, "keyspaces"), err);
    if (r == 0)
        format_auto_compaction(&s->out, answer, o->all_sstables || o->each);
    return r;
}
