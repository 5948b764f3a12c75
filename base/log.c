#include "base/log.h"

#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include "base/unicode.h"

void log_write(logger *l, log_level level, const char *file, int line, const char *fmt, ...)
{
    char text[2048];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    l->write(l, level, file, line, text);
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
    struct timespec t;
    char out[2304];
    (void)l;
    clock_gettime(CLOCK_REALTIME, &t);
    log_format(out, sizeof out, level, "main", t.tv_sec * 1000000LL + t.tv_nsec / 1000, file, line,
               text);
    fputs(out, stderr);
}

logger log_stderr = {LOG_INFO, write_stderr};
