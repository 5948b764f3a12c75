/* commands_settings.c: settings of the node, and what of them can be changed while it runs. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

#define API "/api/v1/"

static int ask_with(session *s, const char *method, const char *path, const char *const *params,
                    json_t **ret, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = {0};
    buf_str(&query, path);
    for (int i = 0; i < o->n_args && params[i]; i++)
        query_add(&query, params[i], o->args[i]);
    buf_u8(&query, 0);
    int r = http_ask(&s->at, method, (const char *)query.p, ret, err);
    buf_done(&query);
    return r;
}

int run_get_timeout(session *s, err_info *err)
{
    json_t *answer;
    int r = ask_with(s, "GET", API "timeout", (const char *const[]){"type", NULL}, &answer, err);
    if (r < 0)
        return r;
    buf_printf(&s->out, "Current timeout for type %s: %lld ms\n", field_str(answer, "type"),
               field_int(answer, "ms"));
    json_decref(answer);
    return 0;
}

/* setlogginglevel [class] [level]: there is one logger, whatever class is named. */
int run_set_logging_level(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    json_t *answer;
    buf query = {0};
    buf_str(&query, API "logging");
    if (o->n_args == 2)
        query_add(&query, "level", o->args[1]);
    buf_u8(&query, 0);
    int r = http_ask(&s->at, "POST", (const char *)query.p, &answer, err);
    buf_done(&query);
    if (r == 0)
        json_decref(answer);
    return r;
}

int session_set(session *s, const char *setting, const char *value, err_info *err)
{
    buf query = {0};
    buf_str(&query, API "settings/set");
    query_add(&query, "name", setting);
    query_add(&query, "value", value);
    return session_post(s, &query, err);
}

int run_set_default_rf(session *s, err_info *err)
{
    return session_set(s, "default_keyspace_rf", s->options->args[0], err);
}

int run_disable_binary(session *s, err_info *err)
{
    buf query = {0};
    buf_str(&query, s->options->at_once ? API "binary/disable?force=true" : API "binary/disable");
    return session_post(s, &query, err);
}

/* The seeds except this node. */
static void put_seeds(buf *out, const char *title, const json_t *settings)
{
    const char *seeds = field_str(settings, "seed_provider.parameters.seeds");
    const char *own = field_str(settings, "broadcast_address");
    buf others = {0};
    for (size_t n; *seeds; seeds += n + (seeds[n] == ',')) {
        n = strcspn(seeds, ",");
        if (n && (n != strlen(own) || memcmp(seeds, own, n) != 0))
            buf_printf(&others, " /%.*s:%s", (int)n, seeds, field_str(settings, "storage_port"));
    }
    if (others.n)
        buf_printf(out, "%s, excluding the current node's IP:%.*s\n", title, (int)others.n,
                   (const char *)others.p);
    else
        buf_str(out, "Seed node list does not contain any remote node IPs\n");
    buf_done(&others);
}

void format_seeds(buf *out, const json_t *settings)
{
    put_seeds(out, "Current list of seed node IPs", settings);
}

int run_reload_seeds(session *s, err_info *err)
{
    json_t *settings;
    buf query = {0};
    buf_str(&query, API "seeds/reload");
    int r = session_post(s, &query, err);
    if (r == 0)
        r = http_ask(&s->at, "GET", API "settings", &settings, err);
    if (r < 0)
        return r;
    put_seeds(&s->out, "Updated seed node IP list", settings);
    json_decref(settings);
    return 0;
}

void format_default_rf(buf *out, const json_t *settings)
{
    buf_printf(out, "%s\n", field_str(settings, "default_keyspace_rf"));
}

/* Nobody collects garbage here: no pause is the truth. */
void format_gcstats(buf *out, const json_t *info)
{
    buf_printf(out, "%20s%20s%20s%20s%20s%20s%25s\n", "Interval (ms)", "Max GC Elapsed (ms)",
               "Total GC Elapsed (ms)", "Stdev GC Elapsed (ms)", "GC Reclaimed (MB)", "Collections",
               "Direct Memory Bytes");
    buf_printf(out, "%20lld%20d%20d%20d%20d%20d%25lld\n", 1000 * field_int(info, "uptime_s"), 0, 0,
               0, 0, 0, field_int(info, "memory_bytes"));
}

/* What the command wants is so already. */
int run_nothing(session *s, err_info *err)
{
    json_t *answer;
    int r = http_ask(&s->at, "GET", API "version", &answer, err);
    if (r == 0)
        json_decref(answer);
    return r;
}
