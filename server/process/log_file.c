#include "server/process/log_file.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/log_history.h"
#include "base/must.h"
#include "base/unicode.h"

enum { ROLL_BYTES = 20 * 1000 * 1000, ROLL_FILES = 10, LINE_MAX_BYTES = 2560 };

struct log_file {
    logger base;
    char *path; /* NULL: none */
    int fd;     /* -1: none */
    long size, limit;
    bool to_stdout;
    pthread_mutex_t lock;
    log_history history;
};

static int make_parents(const char *path)
{
    char *copy autofree = xstrdup(path);
    for (char *p = strchr(copy + 1, '/'); p; p = strchr(p + 1, '/')) {
        *p = 0;
        if (mkdir(copy, 0777) != 0 && errno != EEXIST)
            return -errno;
        *p = '/';
    }
    return 0;
}

static int open_path(log_file *l)
{
    struct stat st;
    int fd = open(l->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
    if (fd < 0)
        return -errno;
    l->size = fstat(fd, &st) == 0 ? (long)st.st_size : 0;
    if (l->fd >= 0)
        close(l->fd);
    l->fd = fd;
    return 0;
}

static void roll(log_file *l)
{
    for (int i = ROLL_FILES - 1; i >= 0; i--) {
        char *from autofree = i ? xprintf("%s.%d", l->path, i) : xstrdup(l->path);
        char *to autofree = xprintf("%s.%d", l->path, i + 1);
        if (rename(from, to) != 0 && i == 0)
            break; /* keep on appending */
    }
    open_path(l);
}

static const char *thread_name(char *out, size_t cap)
{
    if (gettid() == getpid() || pthread_getname_np(pthread_self(), out, cap) != 0)
        return "main";
    return out;
}

static void write_all(int fd, const char *p, int n)
{
    while (n > 0) {
        ssize_t w = write(fd, p, (size_t)n);
        if (w < 0 && errno == EINTR)
            continue;
        if (w <= 0)
            return;
        p += w;
        n -= (int)w;
    }
}

static void put_line(log_file *l, const char *line, int n)
{
    pthread_mutex_lock(&l->lock);
    if (l->fd >= 0) {
        write_all(l->fd, line, n);
        l->size += n;
        if (l->size >= l->limit)
            roll(l);
    }
    if (l->to_stdout)
        write_all(STDOUT_FILENO, line, n);
    pthread_mutex_unlock(&l->lock);
}

static void write_text(logger *base, log_level level, const char *file, int line, const char *text)
{
    char out[LINE_MAX_BYTES], name[32];
    int n = log_format(out, sizeof out, level, thread_name(name, sizeof name), clock_wall_us(),
                       file, line, text);
    put_line(container_of(base, log_file, base), out, n);
}

/* The message keeps its line breaks. Invalid bytes and other control characters become escapes, as
 * they do in a line of text. */
static void write_json(logger *base, log_level level, const char *file, int line, const char *text)
{
    static const char *const levels[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    const int64_t now_us = clock_wall_us();
    char name[32], date[32];
    struct tm utc;
    buf message = {0};
    strftime(date, sizeof date, "%FT%T", gmtime_r(&(time_t){now_us / 1000000}, &utc));
    unicode_put_printable(&message, bytes_str(text), "\t\r\n");
    buf_u8(&message, 0);
    json_t *entry = json_pack("{s:o, s:s, s:s, s:s, s:i, s:s}", "time",
                              json_sprintf("%s.%03dZ", date, (int)(now_us / 1000 % 1000)), "level",
                              levels[level], "thread", thread_name(name, sizeof name), "file", file,
                              "line", line, "message", (const char *)message.p);
    char *object autofree = json_dumps(entry, JSON_COMPACT);
    char *out autofree = xprintf("%s\n", object);
    put_line(container_of(base, log_file, base), out, (int)strlen(out));
    json_decref(entry);
    buf_done(&message);
}

int log_file_open(const log_options *o, log_file **ret, err_info *e)
{
    const char *path = o->path;
    log_file *l = xzalloc(sizeof *l);
    *l = (log_file){.base = {o->level, o->style == LOG_JSON ? write_json : write_text, &l->history},
                    .path = path ? xstrdup(path) : NULL,
                    .fd = -1,
                    .limit = ROLL_BYTES,
                    .to_stdout = o->to_stdout};
    pthread_mutex_init(&l->lock, NULL);
    for (log_list i = 0; i < LOG_LISTS; i++)
        recent_init(&l->history.lists[i]);
    int r = path ? make_parents(path) : 0;
    if (r == 0 && path)
        r = open_path(l);
    if (r < 0) {
        log_file_close(l);
        return err_set_errno(e, -r, "cannot write the log %s", path);
    }
    *ret = l;
    return 0;
}

logger *log_file_logger(log_file *l)
{
    return &l->base;
}

void log_file_reopen(log_file *l)
{
    pthread_mutex_lock(&l->lock);
    if (l->path)
        open_path(l);
    pthread_mutex_unlock(&l->lock);
}

void log_file_set_limit(log_file *l, long bytes)
{
    l->limit = bytes;
}

log_file *log_file_close(log_file *l)
{
    if (!l)
        return NULL;
    if (l->fd >= 0)
        close(l->fd);
    pthread_mutex_destroy(&l->lock);
    for (log_list i = 0; i < LOG_LISTS; i++)
        recent_done(&l->history.lists[i]);
    free(l->path);
    free(l);
    return NULL;
}
