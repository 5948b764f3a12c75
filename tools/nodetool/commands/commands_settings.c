/* commands_settings.c: settings of the node, and what of them can be changed while it runs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/alloc.h"
#include "base/must.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

/* Returns the configuration key for a type of internode timeout, such as "internodeconnect".
 * Returns NULL for any other type. */
static const char *internode_key(const char *type)
{
    static const char *const keys[][2] = {
        {"internodeconnect", "internode_tcp_connect_timeout"},
        {"internodeuser", "internode_tcp_user_timeout"},
        {"internodestreaminguser", "internode_streaming_tcp_user_timeout"}};
    for (size_t i = 0; i < ARRAY_LEN(keys); i++)
        if (strcmp(keys[i][0], type) == 0)
            return keys[i][1];
    return NULL;
}

/* Runs nodetool gettimeout. It prints 0 for an internode timeout that is not among the settings. */
int run_get_timeout(session *s, err_info *err)
{
    const char *type = s->options->args[0], *key = internode_key(type);
    json_t *answer;
    buf query = query_new(key ? API "settings" : API "timeout");
    query_add(&query, "type", key ? NULL : type);
    int r = session_send(s, "GET", &query, &answer, err);
    if (r == 0)
        buf_printf(&s->out, "Current timeout for type %s: %lld ms\n", type,
                   key ? strtoll(field_str(answer, key), NULL, 10) : field_int(answer, "ms"));
    return r;
}

/* Runs nodetool settimeout. A timeout that cannot be set is a warning, so that a script goes on. */
int run_set_timeout(session *s, err_info *err)
{
    const char *type = s->options->args[0], *ms = s->options->args[1];
    json_t *answer;
    if (!internode_key(type) && strcasecmp(type, "misc") != 0) {
        buf query = query_new(API "timeout/set");
        query_add(&query, "type", type);
        query_add(&query, "ms", ms);
        return session_post(s, &query, err);
    }
    if (!*ms || ms[strspn(ms, "0123456789")])
        return err_set(err, ERR_INVALID, "The timeout must be a number of milliseconds, not '%s'",
                       ms);
    int r = session_get(s, API "version", &answer, err);
    if (r == 0)
        fprintf(stderr, "Warning: Ilion cannot set the timeout %s, so nothing has changed.\n",
                type);
    return r;
}

/* setlogginglevel [class] [level]: there is one logger, whatever class is named. */
int run_set_logging_level(session *s, err_info *err)
{
    buf query = query_new(API "logging");
    query_add(&query, "level", s->options->n_args == 2 ? s->options->args[1] : NULL);
    return session_post(s, &query, err);
}

int session_set(session *s, const char *setting, const char *value, err_info *err)
{
    buf query = query_new(API "settings/set");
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
    buf query = query_new(API "binary/disable");
    query_add_flag(&query, "force", s->options->at_once);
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

void format_cluster_secret(buf *out, const json_t *answer)
{
    buf_printf(out, "%s\n", field_str(answer, "secret"));
}

int run_reload_seeds(session *s, err_info *err)
{
    json_t *settings;
    buf query = query_new(API "seeds/reload");
    int r = session_post(s, &query, err);
    if (r == 0)
        r = session_get(s, API "settings", &settings, err);
    if (r == 0)
        put_seeds(&s->out, "Updated seed node IP list", settings);
    return r;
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
    buf_printf(out, "%20lld%20d%20d%20s%20d%20d%25lld\n", 1000 * field_int(info, "uptime_s"), 0, 0,
               "NaN", 0, 0, field_int(info, "memory_bytes"));
}
