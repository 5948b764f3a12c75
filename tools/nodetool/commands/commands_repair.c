/* commands_repair.c: repair, which prints what the node says while it works. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>
#include <time.h>

#include "base/alloc.h"
#include "base/unicode.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

static volatile sig_atomic_t interrupted;

static void on_interrupt(int signo)
{
    (void)signo;
    interrupted = 1;
}

/* At once, for it may take hours. */
static void say(const char *line)
{
    struct timeval now;
    struct tm tm;
    char when[32];
    gettimeofday(&now, NULL);
    strftime(when, sizeof when, "%Y-%m-%d %H:%M:%S", localtime_r(&now.tv_sec, &tm));
    unicode_fprintf(stdout, "[%s,%03d] %s\n", when, (int)(now.tv_usec / 1000), line);
    fflush(stdout);
}

/* ---- one keyspace ---- */

/* Without a token range, a keyspace that the node does not replicate is skipped in any case. */
static bool ignores_unreplicated(const nodetool_options *o)
{
    return o->ignore_unreplicated && o->start_token && o->end_token;
}

static void put_flags(buf *query, const nodetool_options *o)
{
    query_add_flag(query, "primary_range", o->primary_range);
    query_add_flag(query, "local", o->local);
    query_add_flag(query, "preview", o->preview || o->validate);
    query_add_flag(query, "pull", o->pull);
    query_add_flag(query, "force", o->force);
    query_add_flag(query, "ignore_unreplicated", ignores_unreplicated(o));
    query_add(query, "parallelism", o->sequential ? "sequential" : NULL);
    query_add(query, "parallelism", o->dc_parallel ? "dc_parallel" : NULL);
    query_add(query, "datacenter", o->dc);
    query_add(query, "host", o->hosts);
    query_add(query, "host", o->more_hosts);
    query_add(query, "start_token", o->start_token);
    query_add(query, "end_token", o->end_token);
    query_add(query, "threads", o->jobs);
    query_add(query, "threads", o->job_threads);
}

static int begin(session *s, const char *keyspace, long long *ret_number, err_info *err)
{
    json_t *answer;
    buf query = query_new(API "repair");
    query_add(&query, "keyspace", keyspace);
    for (int i = 1; i < s->options->n_args; i++)
        query_add(&query, "table", s->options->args[i]);
    put_flags(&query, s->options);
    int r = session_send(s, "POST", &query, &answer, err);
    if (r == 0)
        *ret_number = field_int(answer, "number");
    return r;
}

static void cancel(session *s, const char *id)
{
    buf query = query_new(API "repair/cancel");
    query_add(&query, "id", id);
    session_post(s, &query, NULL);
}

static int follow(session *s, long long number, err_info *err)
{
    size_t seen = 0, i;
    bool running = true, failed = false, cancelled = false;
    char last[480] = "";
    while (running) {
        json_t *answer, *line;
        char *path autofree = xprintf(API "repair?number=%lld&from=%zu", number, seen);
        int r = http_ask(&s->at, "GET", path, &answer, err);
        if (r < 0)
            return r;
        json_array_foreach(json_object_get(answer, "lines"), i, line)
        {
            say(json_string_value(line));
            snprintf(last, sizeof last, "%s", json_string_value(line));
            seen++;
        }
        if (interrupted && !cancelled)
            cancel(s, field_str(answer, "id"));
        cancelled = interrupted;
        running = strcmp(field_str(answer, "state"), "running") == 0;
        failed = strcmp(field_str(answer, "state"), "failed") == 0;
        json_decref(answer);
    }
    return failed ? err_set(err, ERR_CORRUPT,
                            "error: Repair job has failed with the error message: %s. Check the "
                            "logs on the repair participants for further details",
                            last)
                  : 0;
}

static int repair_one(session *s, const char *keyspace, err_info *err)
{
    long long number = 0;
    int r = begin(s, keyspace, &number, err);
    if (r < 0 || number)
        return r < 0 ? r : follow(s, number, err);
    const nodetool_options *o = s->options;
    char *line autofree =
        ignores_unreplicated(o)
            ? xprintf(
                  "Nothing to repair for (%s,%s] in %s - unreplicated keyspace is ignored since "
                  "repair was called with --ignore-unreplicated-keyspaces",
                  o->start_token, o->end_token, keyspace)
            : xprintf("Replication factor is 1. No repair is needed for keyspace '%s'", keyspace);
    say(line);
    return 0;
}

/* ---- repair ---- */

/* Each of them, whatever became of those before. */
static int repair_all(session *s, err_info *err)
{
    json_t *answer, *name;
    size_t i;
    int result = session_get(s, API "repairs", &answer, err);
    if (result < 0)
        return result;
    json_array_foreach(json_object_get(answer, "keyspaces"), i, name)
    {
        err_info why;
        int r = interrupted ? 0 : repair_one(s, json_string_value(name), &why);
        if (r < 0 && result == 0) {
            result = r;
            *err = why;
        }
    }
    return result;
}

int run_repair(session *s, err_info *err)
{
    struct sigaction act = {.sa_handler = on_interrupt, .sa_flags = SA_RESTART};
    if (s->options->trace)
        say("Repairs are not traced; system_distributed.repair_history records their sessions");
    sigaction(SIGINT, &act, NULL);
    return s->options->n_args ? repair_one(s, s->options->args[0], err) : repair_all(s, err);
}
