#include "server/observe/audit/archiver.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "runtime/background.h"
#include "server/observe/audit/files.h"

#define PATH_MARK "%path"

enum { RETRY_FIRST_S = 1, RETRY_MAX_S = 300 };

struct audit_archiver {
    env *env;
    const char *dir;
    char *command;
    int64_t retries;
    char *last; /* files up to this path have been dealt with */
    bool rolled;
    background tasks;
    co_event changed;
};

/* The archiving of one file. */
typedef struct attempt {
    audit_archiver *archiver;
    arena arena;
    const char *path;
    const char **argv;
    int result;
    err_info err;
} attempt;

static const char *with_path(const char *word, const char *path, arena *a)
{
    const char *head = "";
    for (const char *mark; (mark = strstr(word, PATH_MARK)); word = mark + strlen(PATH_MARK))
        head = arena_printf(a, "%s%.*s%s", head, (int)(mark - word), word, path);
    return arena_printf(a, "%s%s", head, word);
}

static const char **arguments_of(const char *command, const char *path, arena *a)
{
    const char **argv = arena_array(a, const char *, strlen(command) + 1), **next = argv;
    char *rest = arena_strdup(a, command);
    for (const char *word; (word = strtok_r(rest, " \t", &rest));)
        *next++ = with_path(word, path, a);
    return argv;
}

static void find_next(void *arg)
{
    attempt *t = arg;
    const audit_archiver *a = t->archiver;
    t->path = audit_files_next_unarchived(a->env, a->dir, a->last, &t->arena);
}

static void run_command(void *arg)
{
    attempt *t = arg;
    const audit_archiver *a = t->archiver;
    t->result =
        env_exists(a->env, t->path) ? env_run(a->env, t->argv, &a->tasks.stopping, &t->err) : 0;
    if (t->result == 0)
        t->result = audit_files_mark_archived(a->env, t->path, &t->err);
}

static void co_fn archive_file(attempt *t)
{
    audit_archiver *a = t->archiver;
    int64_t delay_s = RETRY_FIRST_S;
    t->argv = arguments_of(a->command, t->path, &t->arena);
    for (int64_t failures = 0; !background_is_stopping(&a->tasks); failures++) {
        env_offload(a->env, POOL_COMMANDS, run_command, t);
        if (t->result == 0 || background_is_stopping(&a->tasks))
            return;
        if (failures == a->retries) {
            log_error(a->env->log, "Failed to archive %s, giving up (see max_archive_retries): %s",
                      t->path, t->err.text);
            return;
        }
        log_warn(a->env->log, "Failed to archive %s, retrying in %d s: %s", t->path, (int)delay_s,
                 t->err.text);
        background_sleep_us(&a->tasks, delay_s * 1000000);
        delay_s = 2 * delay_s < RETRY_MAX_S ? 2 * delay_s : RETRY_MAX_S;
    }
}

/* False: no file was waiting. */
static bool co_fn archive_next(audit_archiver *a)
{
    attempt t = {.archiver = a};
    arena_init(&t.arena, 4096);
    env_offload(a->env, POOL_COMMANDS, find_next, &t);
    bool found = t.path != NULL;
    if (found) {
        archive_file(&t);
        free(a->last);
        a->last = xstrdup(t.path);
    }
    arena_done(&t.arena);
    return found;
}

static void co_fn archive_all(void *arg)
{
    audit_archiver *a = arg;
    while (!background_is_stopping(&a->tasks)) {
        a->rolled = false;
        if (!archive_next(a) && !a->rolled)
            background_wait_for(&a->tasks, &a->changed, NO_DEADLINE);
    }
}

audit_archiver *audit_archiver_start(env *e, const char *dir, const char *command, int64_t retries)
{
    if (!command[strspn(command, " \t")])
        return NULL;
    audit_archiver *a = xzalloc(sizeof *a);
    a->env = e;
    a->dir = dir;
    a->command = xstrdup(command);
    a->retries = retries;
    a->last = xstrdup("");
    co_event_init(&a->changed);
    background_init(&a->tasks, e);
    background_spawn(&a->tasks, archive_all, a);
    return a;
}

void audit_archiver_wake(audit_archiver *a)
{
    if (!a)
        return;
    a->rolled = true;
    co_signal(a->env, &a->changed);
}

audit_archiver *co_fn audit_archiver_stop(audit_archiver *a)
{
    if (!a)
        return NULL;
    background_stop(&a->tasks);
    free(a->command);
    free(a->last);
    free(a);
    return NULL;
}
