/* commands_files.c: commands that check, mend and load the files of tables. */
#include <string.h>

#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

#define API "/api/v1/"

/* A flag of the command line and the parameter that it becomes. */
typedef struct flag {
    const char *given, *param;
} flag;

/* Posts keyspace and tables, of the arguments, and the flags; frees the query. */
static int act(session *s, buf *query, const flag *flags, size_t n_flags, json_t **ret,
               err_info *err)
{
    for (size_t i = 0; i < n_flags; i++)
        if (flags[i].given)
            query_add(query, flags[i].param, "true");
    buf_u8(query, 0);
    int r = http_ask(&s->at, "POST", (const char *)query->p, ret, err);
    buf_done(query);
    return r;
}

static void begin(buf *query, const char *path, const nodetool_options *o)
{
    buf_str(query, path);
    for (int i = 0; i < o->n_args; i++)
        query_add(query, i ? "table" : "keyspace", o->args[i]);
}

/* ---- verify ---- */

int run_verify(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const flag flags[] = {{o->extended, "extended"},
                          {o->quick_check, "quick"},
                          {o->check_version, "check_version"},
                          {o->check_tokens, "check_tokens"},
                          {o->failure_policy, "failure_policy"}};
    buf query = {0};
    json_t *answer, *table, *fault;
    size_t i, k, files = 0, faults = 0;
    begin(&query, API "verify", o);
    int r = act(s, &query, flags, sizeof flags / sizeof *flags, &answer, err);
    if (r < 0)
        return r;
    json_array_foreach(json_object_get(answer, "tables"), i, table)
    {
        files += (size_t)field_int(table, "files");
        json_array_foreach(json_object_get(table, "faults"), k, fault)
        {
            buf_printf(&s->out, "%s\n", json_string_value(fault));
            faults++;
        }
    }
    json_decref(answer);
    if (faults == 0)
        return 0;
    if (o->check_version || o->check_tokens) /* a file that fails these is not damaged */
        return err_set(err, ERR_SERVER, "%zu of %zu SSTables failed the verification", faults,
                       files);
    return err_set(
        err, ERR_SERVER,
        "%zu of %zu SSTables are damaged; run nodetool scrub to keep their readable data", faults,
        files);
}

/* ---- scrub ---- */

static void put_scrubbed(buf *out, const json_t *t)
{
    long long rows = field_int(t, "lost_rows"), partitions = field_int(t, "lost_partitions"),
              holes = field_int(t, "holes"), bad = field_int(t, "malformed"),
              late = field_int(t, "late"), aside = field_int(t, "put_aside");
    if (aside)
        buf_printf(out, "%s.%s: %lld SSTables could not be opened and were moved to damaged/\n",
                   field_str(t, "keyspace"), field_str(t, "table"), aside);
    if (rows || partitions || holes || bad || late)
        buf_printf(out,
                   "%s.%s: %lld rows and %lld partitions lost, %lld holes, %lld malformed and %lld "
                   "late entries\n",
                   field_str(t, "keyspace"), field_str(t, "table"), rows, partitions, holes, bad,
                   late);
}

int run_scrub(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const flag flags[] = {{o->no_snapshot, "no_snapshot"}, {o->skip_corrupted, "skip_corrupted"}};
    buf query = {0};
    json_t *answer, *table;
    size_t i;
    begin(&query, API "scrub", o);
    int r = act(s, &query, flags, 2, &answer, err);
    if (r < 0)
        return r;
    json_array_foreach(json_object_get(answer, "tables"), i, table) put_scrubbed(&s->out, table);
    json_decref(answer);
    return 0;
}

/* ---- upgradesstables, garbagecollect ---- */

int run_collect_garbage(session *s, err_info *err)
{
    buf query = {0};
    json_t *answer;
    begin(&query, API "garbagecollect", s->options);
    if (s->options->granularity)
        query_add(&query, "granularity", s->options->granularity);
    int r = act(s, &query, NULL, 0, &answer, err);
    if (r == 0)
        json_decref(answer);
    return r;
}

int run_upgrade(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    const flag flags[] = {{o->all_sstables, "all"}};
    buf query = {0};
    json_t *answer;
    begin(&query, API "upgradesstables", o);
    if (o->max_timestamp)
        query_add(&query, "max_timestamp", o->max_timestamp);
    int r = act(s, &query, flags, 1, &answer, err);
    if (r == 0)
        json_decref(answer);
    return r;
}

/* ---- refresh, import ---- */

static int load(session *s, buf *query, err_info *err)
{
    const nodetool_options *o = s->options;
    const flag flags[] = {{o->extended, "extended"},
                          {o->quick ? o->quick : o->no_verify, "quick"},
                          {o->force, "force"},
                          {o->copy_data, "copy"}};
    json_t *answer, *one;
    size_t i;
    int r = act(s, query, flags, sizeof flags / sizeof *flags, &answer, err);
    if (r < 0)
        return r;
    json_array_foreach(json_object_get(answer, "loaded"), i, one)
        buf_printf(&s->out, "%lld SSTables loaded from %s\n", field_int(one, "files"),
                   field_str(one, "directory"));
    json_decref(answer);
    return 0;
}

int run_refresh(session *s, err_info *err)
{
    buf query = {0};
    begin(&query, API "load", s->options);
    return load(s, &query, err);
}

int run_import(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = {0};
    buf_str(&query, API "load");
    query_add(&query, "keyspace", o->args[0]);
    query_add(&query, "table", o->args[1]);
    for (int i = 2; i < o->n_args; i++)
        query_add_file(&query, "directory", o->args[i]);
    return load(s, &query, err);
}

/* ---- getsstables ---- */

int run_get_sstables(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = {0};
    json_t *answer, *path;
    size_t i;
    begin(&query, API "sstables", &(nodetool_options){.args = o->args, .n_args = 2});
    query_add(&query, "key", o->args[2]);
    if (o->hex)
        query_add(&query, "hex", "true");
    buf_u8(&query, 0);
    int r = http_ask(&s->at, "GET", (const char *)query.p, &answer, err);
    buf_done(&query);
    if (r < 0)
        return r;
    const json_t *levels = o->show_levels ? json_object_get(answer, "levels") : NULL;
    json_array_foreach(json_object_get(answer, "sstables"), i, path)
    {
        if (levels)
            buf_printf(&s->out, "%lld: ", json_integer_value(json_array_get(levels, i)));
        buf_printf(&s->out, "%s\n", json_string_value(path));
    }
    json_decref(answer);
    return 0;
}

/* ---- where things are ---- */

static void format_datapaths(buf *out, const json_t *datapaths)
{
    const char *keyspace = "";
    size_t i;
    json_t *t;
    json_array_foreach(json_object_get(datapaths, "tables"), i, t)
    {
        if (strcmp(field_str(t, "keyspace"), keyspace) != 0) {
            buf_str(out, i ? "----------------\n" : "");
            keyspace = field_str(t, "keyspace");
            buf_printf(out, "Keyspace: %s\n", keyspace);
        }
        buf_printf(out, "\tTable: %s\n\tPaths:\n\t\t%s\n\n", field_str(t, "table"),
                   field_str(t, "path"));
    }
    buf_str(out, i ? "----------------\n" : "");
}

/* {"ks": {"table": ["path"]}} */
static json_t *datapaths_object(const json_t *datapaths)
{
    json_t *all = json_object(), *t;
    size_t i;
    json_array_foreach(json_object_get(datapaths, "tables"), i, t)
    {
        json_t *ks = json_object_get(all, field_str(t, "keyspace"));
        if (!ks) {
            ks = json_object();
            json_object_set_new(all, field_str(t, "keyspace"), ks);
        }
        json_object_set_new(ks, field_str(t, "table"), json_pack("[s]", field_str(t, "path")));
    }
    return all;
}

/* Of keyspaces, and of keyspace.tables. */
int run_datapaths(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = {0};
    json_t *answer;
    buf_str(&query, API "datapaths");
    for (int i = 0; i < o->n_args; i++)
        query_add(&query, strchr(o->args[i], '.') ? "table" : "keyspace", o->args[i]);
    buf_u8(&query, 0);
    int r = http_ask(&s->at, "GET", (const char *)query.p, &answer, err);
    buf_done(&query);
    if (r < 0)
        return r;
    json_t *object = o->format ? datapaths_object(answer) : NULL;
    if (object)
        r = format_object(&s->out, object, o->format, err);
    else
        format_datapaths(&s->out, answer);
    json_decref(object);
    json_decref(answer);
    return r;
}

void format_rangekeysample(buf *out, const json_t *sample)
{
    size_t i;
    json_t *token;
    buf_str(out, "RangeKeySample: \n");
    json_array_foreach(json_object_get(sample, "tokens"), i, token)
        buf_printf(out, "\t%s\n", json_string_value(token));
}
