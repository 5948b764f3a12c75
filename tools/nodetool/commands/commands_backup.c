/* commands_backup.c: backup, restore and their companions.
 *
 * One request runs the job and waits for its end, and a thread asks for the progress meanwhile. So
 * the result arrives even if a restore replaces the caller's password.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/clock.h"
#include "base/must.h"
#include "base/unicode.h"
#include "tools/nodetool/commands.h"
#include "tools/nodetool/format.h"

enum { TICK_US = 10000, POLL_TICKS = 50, PROGRESS_POLLS = 4 };

/* ---- progress ---- */

typedef struct follower {
    const session *session;
    const char *kind;
    atomic_bool ended;
    long long number; /* of the job whose lines were printed */
    size_t printed;
    long long shown_bytes;
} follower;

static void print_new_lines(follower *f, const json_t *job)
{
    const json_t *lines = json_object_get(job, "lines");
    if (field_int(job, "number") != f->number)
        f->printed = 0;
    f->number = field_int(job, "number");
    for (; f->printed < json_array_size(lines); f->printed++) {
        const char *line = json_string_value(json_array_get(lines, f->printed));
        unicode_fprintf(stdout, "%s\n", line ? line : "");
    }
    fflush(stdout);
}

static void print_progress(follower *f, const json_t *job)
{
    char done_text[32], total_text[32];
    long long done = field_int(job, "bytes"), total = field_int(job, "total_bytes");
    if (!total || done == f->shown_bytes)
        return;
    f->shown_bytes = done;
    format_size((double)done, done_text);
    format_size((double)total, total_text);
    printf("  %s of %s (%d%%)\n", done_text, total_text,
           (int)(100.0 * (double)done / (double)total));
    fflush(stdout);
}

static void poll_once(follower *f, bool with_progress)
{
    json_t *status, *job;
    size_t i;
    if (http_ask(&f->session->at, "GET", API "backups/status", &status, &(err_info){0}) < 0)
        return;
    json_array_foreach(json_object_get(status, "jobs"), i, job)
    {
        if (strcmp(field_str(job, "state"), "running") != 0 ||
            strcmp(field_str(job, "kind"), f->kind) != 0 ||
            (f->number && field_int(job, "number") != f->number))
            continue;
        print_new_lines(f, job);
        if (with_progress)
            print_progress(f, job);
    }
    json_decref(status);
}

static void *follow(void *arg)
{
    follower *f = arg;
    for (unsigned ticks = 1; !f->ended; ticks++) {
        usleep(TICK_US);
        if (ticks % POLL_TICKS == 0 && !f->ended)
            poll_once(f, ticks / POLL_TICKS % PROGRESS_POLLS == 1);
    }
    return NULL;
}

static int run_job(session *s, const char *kind, buf *query, err_info *err)
{
    follower f = {s, kind};
    pthread_t thread;
    json_t *job;
    bool follows = pthread_create(&thread, NULL, follow, &f) == 0;
    int r = session_send(s, "POST", query, &job, err);
    f.ended = true;
    if (follows)
        pthread_join(thread, NULL);
    if (r < 0)
        return r;
    print_new_lines(&f, job);
    if (strcmp(field_str(job, "state"), "succeeded") != 0)
        return err_set(err, ERR_SERVER, "%s", field_str(job, "error"));
    return 0;
}

/* ---- commands ---- */

/* The name is an argument, or the value of --name. */
static int begin_query(const session *s, const char *path, buf *query, err_info *err)
{
    const nodetool_options *o = s->options;
    if (o->n_args && o->name)
        return err_set(err, ERR_INVALID, "Give the backup's name only once");
    buf_printf(query, API "backups/%s", path);
    query_add(query, "name", o->n_args ? o->args[0] : o->name);
    return 0;
}

int run_backup(session *s, err_info *err)
{
    buf query = {0};
    int r = begin_query(s, "create", &query, err);
    if (r < 0)
        return r;
    query_add(&query, "take_over", s->options->take_over ? "true" : NULL);
    return run_job(s, "backup", &query, err);
}

int run_verify_backup(session *s, err_info *err)
{
    buf query = {0};
    int r = begin_query(s, "verify", &query, err);
    return r < 0 ? r : run_job(s, "verify", &query, err);
}

int run_delete_backup(session *s, err_info *err)
{
    buf query = {0};
    int r = begin_query(s, "delete", &query, err);
    if (r < 0)
        return r;
    query_add(&query, "now", s->options->now ? "true" : NULL);
    query_add(&query, "undo", s->options->undo ? "true" : NULL);
    return run_job(s, "delete", &query, err);
}

int run_restore(session *s, err_info *err)
{
    const nodetool_options *o = s->options;
    buf query = {0};
    if (o->merge && o->replace)
        return err_set(err, ERR_INVALID, "Give either --merge or --replace");
    if ((o->keyspace && strchr(o->keyspace, ',')) || (o->only_table && strchr(o->only_table, ',')))
        return err_set(err, ERR_INVALID, "A restore takes one keyspace or one table");
    int r = begin_query(s, "restore", &query, err);
    if (r < 0)
        return r;
    query_add(&query, "keyspace", o->keyspace);
    query_add(&query, "table", o->only_table);
    query_add(&query, "as", o->as);
    query_add(&query, "at", o->at);
    query_add(&query, "mode", o->merge ? "merge" : o->replace ? "replace" : NULL);
    query_add(&query, "allow_missing", o->allow_missing ? "true" : NULL);
    query_add(&query, "dry_run", o->dry_run ? "true" : NULL);
    query_add(&query, "abandon", o->abandon ? "true" : NULL);
    return run_job(s, "restore", &query, err);
}

/* ---- listbackups ---- */

static const char *time_text(long long ms, arena *a)
{
    return clock_utc_text(a, "%Y-%m-%dT%H:%M:%SZ", ms / 1000);
}

/* The start is rounded up, so that both ends can be given to --at. */
static void put_window(buf *out, const json_t *first, long long until_ms, arena *a)
{
    long long from_ms = field_int(first, "log_from_ms") + 999;
    if (from_ms / 1000 <= until_ms / 1000)
        buf_printf(out, "Points in time from %s to %s can be restored%s\n", time_text(from_ms, a),
                   time_text(until_ms, a),
                   json_is_true(json_object_get(first, "own")) ? "" : " (another cluster's)");
}

/* Joins the periods of one cluster that overlap. */
static void put_windows(buf *out, const json_t *all, arena *a)
{
    const json_t *first = NULL, *b;
    long long until_ms = 0;
    size_t i;
    json_array_foreach(all, i, b)
    {
        if (!field_int(b, "log_until_ms"))
            continue;
        if (first && (field_int(b, "log_from_ms") > until_ms ||
                      !json_equal(json_object_get(b, "own"), json_object_get(first, "own")))) {
            put_window(out, first, until_ms, a);
            first = NULL;
        }
        until_ms = first && until_ms > field_int(b, "log_until_ms") ? until_ms
                                                                    : field_int(b, "log_until_ms");
        first = first ? first : b;
    }
    if (first)
        put_window(out, first, until_ms, a);
    b = json_array_get(all, json_array_size(all) - 1);
    if (field_int(b, "log_partly_until_ms"))
        buf_printf(
            out,
            "Later times up to %s can be restored at most for some tables: those with enough "
            "intact replicas, and without an import, restore or change of durable_writes "
            "since backup %s. Try one with restore --dry-run\n",
            time_text(field_int(b, "log_partly_until_ms"), a), field_str(b, "name"));
}

static void put_incomplete(buf *out, const json_t *backup)
{
    const json_t *keyspaces = json_object_get(backup, "incomplete_keyspaces"), *name;
    size_t i;
    json_array_foreach(keyspaces, i, name)
    {
        buf_printf(out, "%s lacks ranges of keyspace %s\n", field_str(backup, "name"),
                   json_is_string(name) ? json_string_value(name) : "");
    }
    if (!json_array_size(keyspaces) && json_is_false(json_object_get(backup, "exact")))
        buf_printf(out, "%s is damaged; nodetool verifybackup names the objects\n",
                   field_str(backup, "name"));
}

void format_backups(buf *out, const json_t *answer)
{
    static const char *const head[] = {"Name",     "Started", "Finished", "Nodes",
                                       "SSTables", "Size",    "Uploaded", "Cluster"};
    const json_t *all = json_object_get(answer, "backups"), *b;
    size_t i;
    text_table t;
    arena *a = &t.arena;
    text_table_begin(&t, head, ARRAY_LEN(head));
    json_array_foreach(all, i, b)
    {
        long long nodes = field_int(b, "nodes");
        long long missing = (long long)json_array_size(json_object_get(b, "missing_nodes"));
        const char *row[] = {field_str(b, "name"),
                             time_text(field_int(b, "started_ms"), a),
                             time_text(field_int(b, "finished_ms"), a),
                             arena_printf(a, "%lld/%lld", nodes - missing, nodes),
                             arena_printf(a, "%lld", field_int(b, "sstables")),
                             field_size(b, "bytes", a),
                             field_size(b, "uploaded_bytes", a),
                             field_str(b, "cluster")};
        if (!*field_str(b, "error"))
            text_table_add(&t, row);
    }
    if (t.rows > 1)
        format_table(out, t.cells, t.rows, t.columns);
    json_array_foreach(all, i, b)
    {
        if (*field_str(b, "error"))
            buf_printf(out, "%s cannot be read: %s\n", field_str(b, "name"), field_str(b, "error"));
        put_incomplete(out, b);
    }
    put_windows(out, all, a);
    if (!json_array_size(all))
        buf_str(out, "There are no backups\n");
    arena_done(a);
}
