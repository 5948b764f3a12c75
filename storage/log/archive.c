/* archive.c: see archive.h. */
#include "storage/log/archive.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/vec.h"
#include "storage/core/parts.h"
#include "storage/log/commitlog.h"

enum { RETRY_MAX_S = 60, PATIENCE_US = 10000000, WORDS_MAX = 64, BOUND_MAX = 64 };
enum { LIMIT_EVERY_US = 5000000 };

struct archive {
    archive_hook *archived;
    co_event wanted, idle, grown, retry;
    uint64_t shipping, skipping; /* the segments that the archiver and the limiter work on, or 0 */
    bool failed;                 /* the last try */
    atomic_bool stop;            /* a command that still runs is killed */
    uint64_t n;                  /* segments archived by this run */
};

struct archive *archive_new(void)
{
    struct archive *a = xzalloc(sizeof *a);
    co_event_init(&a->wanted);
    co_event_init(&a->idle);
    co_event_init(&a->grown);
    co_event_init(&a->retry);
    return a;
}

struct archive *archive_free(struct archive *a)
{
    free(a);
    return NULL;
}

/* ---- commands ---- */

typedef struct substitute {
    const char *mark, *value; /* "%path" */
} substitute;

static char *fill_in(arena *a, const char *word, const substitute *subs, unsigned n)
{
    char *out = arena_strdup(a, "");
    while (*word) {
        unsigned i = 0;
        while (i < n && strncmp(word, subs[i].mark, strlen(subs[i].mark)) != 0)
            i++;
        out = i < n ? arena_printf(a, "%s%s", out, subs[i].value)
                    : arena_printf(a, "%s%c", out, *word);
        word += i < n ? strlen(subs[i].mark) : 1;
    }
    return out;
}

typedef struct command_job {
    storage *storage;
    const char *argv[WORDS_MAX + 1];
} command_job;

static int do_run_command(void *arg, err_info *err)
{
    command_job *j = arg;
    return env_run(j->storage->env, j->argv, &j->storage->archive->stop, err);
}

/* Words are separated by blanks; what is filled in may contain some. */
static int run_command(storage *s, const char *command, const substitute *subs, unsigned n_subs,
                       err_info *err)
{
    command_job j = {.storage = s};
    arena a;
    unsigned n = 0;
    arena_init(&a, 1024);
    char *rest = arena_strdup(&a, command), *word;
    while (n < WORDS_MAX && (word = strtok_r(rest, " \t", &rest)))
        j.argv[n++] = fill_in(&a, word, subs, n_subs);
    int r = env_offload_job(s->env, POOL_COMMANDS, do_run_command, &j, err);
    arena_done(&a);
    return r;
}

/* ---- archiving ---- */

bool archive_was_done(storage *s, uint64_t segment)
{
    autofree char *mark = commitlog_mark_path(s->o.commitlog_dir, segment);
    return env_exists(s->env, mark);
}

typedef struct mark_job {
    storage *storage;
    uint64_t segment;
} mark_job;

static int do_mark(void *arg, err_info *err)
{
    mark_job *j = arg;
    autofree char *mark = commitlog_mark_path(j->storage->o.commitlog_dir, j->segment);
    return env_write_file(j->storage->env, mark, BYTES_EMPTY, err);
}

static int put_mark(storage *s, uint64_t segment, err_info *err)
{
    return env_offload_job(s->env, POOL_IO, do_mark, &(mark_job){s, segment}, err);
}

static void sweep_mark(void *arg, const char *name)
{
    storage *s = arg;
    uint64_t id;
    int end = 0;
    if (sscanf(name, "CommitLog-%" SCNu64 ".log.archived%n", &id, &end) != 1 || !end)
        return;
    autofree char *segment = commitlog_path(s->o.commitlog_dir, id);
    autofree char *mark = xprintf("%s/%s", s->o.commitlog_dir, name);
    if (name[end] || !env_exists(s->env, segment)) /* or a mark half made */
        env_unlink(s->env, mark, NULL);
}

void archive_sweep(storage *s)
{
    must(!s->log);
    env_list(s->env, s->o.commitlog_dir, sweep_mark, s, NULL);
}

/* Runs the command, ships the segment if asked to, and then lets the log discard it. */
static int archive_one(storage *s, uint64_t segment, bool ships, err_info *err)
{
    autofree char *path = commitlog_path(s->o.commitlog_dir, segment);
    const substitute subs[] = {{"%path", path}, {"%name", strrchr(path, '/') + 1}};
    const archiving *o = &s->o.archiving;
    int r = o->archive_command ? run_command(s, o->archive_command, subs, 2, err) : 0;
    if (r == 0 && ships)
        r = o->ship(o->ship_arg, path, commitlog_segment_bytes(s->log, segment), err);
    if (r == 0)
        r = put_mark(s, segment, err);
    if (r == 0) {
        commitlog_set_archived(s->log, segment);
        s->archive->n++;
        s->archive->archived(s);
    }
    return r;
}

/* Archives the segments in order, and retries a failure with growing pauses. A cancellation is not
 * logged, because the node is stopping. */
static void run_archiver(void *arg)
{
    storage *s = arg;
    struct archive *a = s->archive;
    int64_t pause_s = 0;
    while (!background_is_stopping(&s->tasks)) {
        uint64_t segment;
        err_info err = {0};
        commitlog_unarchived_bytes(s->log, a->skipping, &segment);
        if (!segment) {
            co_signal(s->env, &a->idle);
            background_wait_for(&s->tasks, &a->wanted, NO_DEADLINE);
            continue;
        }
        a->shipping = segment;
        a->failed = archive_one(s, segment, s->o.archiving.ship != NULL, &err) < 0;
        a->shipping = 0;
        env_signal_change(s->env);
        if (!a->failed) {
            pause_s = 0;
            co_signal(s->env, &a->idle);
            continue;
        }
        pause_s = pause_s == 0 ? 1 : pause_s * 2 < RETRY_MAX_S ? pause_s * 2 : RETRY_MAX_S;
        if (err.code != ERR_CANCELLED)
            log_error(s->env->log,
                      "Archiving CommitLog-%" PRIu64
                      ".log failed; the segment is kept and will be retried in %" PRId64 " s: %s",
                      segment, pause_s, err.text);
        co_signal(s->env, &a->idle);
        background_wait_for(&s->tasks, &a->retry, env_mono_us(s->env) + pause_s * 1000000);
    }
}

/* Archives the oldest waiting segment without shipping it, if the shipper gives it up. */
static bool co_fn skip_oldest(storage *s)
{
    struct archive *a = s->archive;
    const archiving *o = &s->o.archiving;
    uint64_t bytes = commitlog_unarchived_bytes(s->log, a->shipping, &a->skipping);
    bool skipped = a->skipping && o->gives_up(o->ship_arg, bytes) &&
                   archive_one(s, a->skipping, false, &(err_info){0}) == 0;
    a->skipping = 0;
    return skipped;
}

/* Runs beside the archiver, which may wait long for one upload. */
static void co_fn run_limiter(void *arg)
{
    storage *s = arg;
    struct archive *a = s->archive;
    while (background_wait_for(&s->tasks, &a->grown, env_mono_us(s->env) + LIMIT_EVERY_US)) {
        while (skip_oldest(s) && !background_is_stopping(&s->tasks))
            ;
        co_signal(s->env, &a->wanted);
    }
}

void archive_start(storage *s, archive_hook *archived)
{
    must(s->log);
    s->archive->archived = archived;
    if (archiving_is_on(&s->o.archiving))
        background_spawn(&s->tasks, run_archiver, s);
    if (s->o.archiving.gives_up)
        background_spawn(&s->tasks, run_limiter, s);
}

static void wake_archiver(void *arg)
{
    storage *s = arg;
    co_signal(s->env, &s->archive->wanted);
    co_signal(s->env, &s->archive->grown);
}

void archive_stop(storage *s)
{
    must(background_is_stopping(&s->tasks));
    atomic_store(&s->archive->stop, true);
}

uint64_t archive_count(const storage *s)
{
    return s->archive->n;
}

int archive_rotate(storage *s, uint64_t *ret_last, err_info *err)
{
    must_be_home(s);
    int r = commitlog_rotate(s->log, s->env, err);
    if (r == 0)
        *ret_last = commitlog_last_finished(s->log);
    return r;
}

bool archive_has_reached(storage *s, uint64_t segment)
{
    uint64_t next = commitlog_unarchived(s->log);
    return !next || next > segment;
}

void archive_retry(storage *s)
{
    co_signal(s->env, &s->archive->retry);
}

void archive_request(void *arg, env *e)
{
    env_post(e->peers[0], wake_archiver, arg);
}

void archive_finish(storage *s)
{
    must_be_home(s);
    if (!archiving_is_on(&s->o.archiving))
        return;
    env_yield(s->env); /* what was finished just now is known */
    uint64_t left;
    while ((left = commitlog_unarchived_count(s->log)) > 0 && !s->archive->failed) {
        if (co_wait(s->env, &s->archive->idle, env_mono_us(s->env) + PATIENCE_US) == 0)
            continue;
        log_warn(s->env->log,
                 "%s has been running for %d s; no longer waiting for it, and %" PRIu64
                 " commit log segments remain to be archived",
                 s->o.archiving.archive_command ? "archive_command" : "The continuous backup",
                 PATIENCE_US / 1000000, left);
        return;
    }
}

/* ---- restoring ---- */

typedef vec(uint64_t) id_list;

static void archive_list_segment(void *arg, const char *name)
{
    uint64_t id;
    if (commitlog_name_parse(name, &id))
        vec_push((id_list *)arg, id);
}

static int archive_compare_ids(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

typedef struct sync_job {
    env *env;
    const char *path;
} sync_job;

/* Its end mark says that all of it is durable; of a copy that is not true yet. */
static int do_sync(void *arg, err_info *err)
{
    sync_job *j = arg;
    file *f;
    int r = env_open(j->env, j->path, FILE_READ | FILE_WRITE, &f, err);
    if (r < 0)
        return r;
    r = file_sync(f, err);
    file_close(f);
    return r;
}

static int restore_one(storage *s, const char *dir, uint64_t id, err_info *err)
{
    autofree char *from = commitlog_path(dir, id), *to = commitlog_path(s->o.commitlog_dir, id);
    const substitute subs[] = {{"%from", from}, {"%to", to}};
    err_info why = {0};
    if (env_exists(s->env, to)) {
        log_info(s->env->log, "Not restoring %s: it is already in the commit log", from);
        return 0;
    }
    int r = run_command(s, s->o.archiving.restore_command, subs, 2, &why);
    if (r == 0)
        r = env_offload_job(s->env, POOL_IO, do_sync, &(sync_job){s->env, to}, &why);
    if (r == 0 && archiving_is_on(&s->o.archiving))
        r = put_mark(s, id, &why);
    if (r < 0)
        return err_set(err, r, "%s could not be restored to %s: %s", from, to, why.text);
    log_info(s->env->log, "Restored %s", from);
    return 1;
}

static int restore_directory(storage *s, const char *dir, err_info *err)
{
    id_list ids = {0};
    int restored = 0, r = env_list(s->env, dir, archive_list_segment, &ids, err);
    if (r == 0 && !ids.n)
        log_warn(s->env->log, "There is no commit log segment to restore in %s", dir);
    if (ids.n)
        qsort(ids.p, ids.n, sizeof *ids.p, archive_compare_ids);
    for (size_t i = 0; r >= 0 && i < ids.n; i++) {
        r = restore_one(s, dir, ids.p[i], err);
        restored += r > 0;
    }
    vec_done(&ids);
    return r < 0 ? r : restored;
}

int archive_restore(storage *s, err_info *err)
{
    must(!s->log);
    const archiving *a = &s->o.archiving;
    int r = 0, restored = 0;
    for (unsigned i = 0; a->restore_command && r >= 0 && i < a->n_restore_directories; i++) {
        r = restore_directory(s, a->restore_directories[i], err);
        restored += r > 0 ? r : 0;
    }
    if (r < 0 || !restored)
        return r < 0 ? r : 0;
    r = env_sync_dir(s->env, s->o.commitlog_dir, err);
    return r == 0 ? commitlog_check_headers(s->env, s->o.commitlog_dir, err) : r;
}

/* ---- the bound of a restore: "<restore_until> <first segment after it>" ---- */

static int read_note(storage *s, const char *path, restore_bound *ret, err_info *err)
{
    bytes text;
    arena a;
    arena_init(&a, BOUND_MAX);
    int r = env_read_file(s->env, path, BOUND_MAX, &a, &text, err);
    if (r == 0 &&
        sscanf((const char *)text.p, "%" SCNd64 " %" SCNu64, &ret->until, &ret->below) != 2)
        r = err_set(err, ERR_CORRUPT, "%s is damaged", path);
    arena_done(&a);
    return r;
}

int archive_read_bound(storage *s, restore_bound *ret, err_info *err)
{
    autofree char *path = xprintf("%s/RESTORED", s->o.commitlog_dir);
    const archiving *o = &s->o.archiving;
    restore_bound noted = {.until = INT64_MAX};
    int r = read_note(s, path, &noted, err);
    bool counts =
        noted.until == o->restore_until || (o->restore_until == INT64_MAX && !o->restore_command);
    *ret = r == 0 && counts ? noted : (restore_bound){o->restore_until, UINT64_MAX};
    return r == ERR_NOT_FOUND ? 0 : r;
}

int archive_write_bound(storage *s, err_info *err)
{
    restore_bound now;
    must(s->log);
    int r = archive_read_bound(s, &now, err);
    if (r < 0 || s->o.archiving.restore_until == INT64_MAX || now.below != UINT64_MAX)
        return r;
    autofree char *path = xprintf("%s/RESTORED", s->o.commitlog_dir);
    autofree char *text = xprintf("%" PRId64 " %" PRIu64 "\n", s->o.archiving.restore_until,
                                  commitlog_first_segment(s->log));
    return env_write_file(s->env, path, bytes_str(text), err);
}
