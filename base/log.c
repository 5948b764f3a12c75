#include "base/log.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <time.h>

#include "base/clock.h"
#include "base/log_history.h"
#include "base/unicode.h"

static void keep(log_history *h, const char *task, log_level level, const char *file,
                 const char *text)
{
    log_entry e = {clock_wall_us(), level, task, file};
    size_t n = unicode_fit(e.text, sizeof e.text - 1, bytes_str(text));
    size_t size = offsetof(log_entry, text) + n + 1;
    if (level >= LOG_WARN)
        recent_add(&h->lists[level == LOG_WARN ? LOG_WARNINGS : LOG_ERRORS], &e, size);
    if (task)
        recent_add(&h->lists[level >= LOG_WARN ? LOG_FAILED : LOG_FINISHED], &e, size);
}

__attribute__((format(printf, 6, 0))) static void write_message(logger *l, const char *task,
                                                                log_level level, const char *file,
                                                                int line, const char *fmt,
                                                                va_list ap)
{
    char text[2048];
    vsnprintf(text, sizeof text, fmt, ap);
    if (l->history && (task || level >= LOG_WARN))
        keep(l->history, task, level, file, text);
    if (!task || level >= l->level)
        l->write(l, level, file, line, text);
}

void log_write(logger *l, log_level level, const char *file, int line, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    write_message(l, NULL, level, file, line, fmt, ap);
    va_end(ap);
}

void log_task_write(logger *l, const char *task, log_level level, const char *file, int line,
                    const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    if (l)
        write_message(l, task, level, file, line, fmt, ap);
    va_end(ap);
}

int log_format(char *out, int cap, log_level level, const char *thread, int64_t now_us,
               const char *file, int line, const char *text)
{
    static const char *const names[] = {"DEBUG", "INFO", "WARN", "ERROR"};
    time_t s = (time_t)(now_us / 1000000);
    struct tm tm;
    char date[32];
    localtime_r(&s, &tm);
    strftime(date, sizeof date, "%Y-%m-%d %H:%M:%S", &tm);
    buf b = {0};
    buf_printf(&b, "%5s [%s] %s,%03d %s (line %d) ", names[level], thread, date,
               (int)(now_us / 1000 % 1000), file, line);
    unicode_put_printable(&b, bytes_str(text), "\t\r\n");
    for (size_t i = 0; i < b.n; i++)
        if (b.p[i] == '\r' || b.p[i] == '\n')
            b.p[i] = ' ';
    size_t n = unicode_fit(out, (size_t)cap - 2, buf_view(&b));
    out[n++] = '\n';
    out[n] = 0;
    buf_done(&b);
    return (int)n;
}

static void write_stderr(logger *l, log_level level, const char *file, int line, const char *text)
{
    char out[2304];
    (void)l;
    log_format(out, sizeof out, level, "main", clock_wall_us(), file, line, text);
    fputs(out, stderr);
}

logger log_stderr = {LOG_INFO, write_stderr};
