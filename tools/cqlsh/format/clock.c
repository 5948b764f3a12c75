#include "tools/cqlsh/format/clock.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "model/type/zone.h"

bool clock_is_zone(const char *name)
{
    char path[PATH_MAX];
    size_t letters = 0;
    if (!strcmp(name, "UTC") || !strcmp(name, "GMT"))
        return true;
    snprintf(path, sizeof path, "%s/%s", zone_directory(), name);
    if (*name && name[0] != '/' && !strstr(name, "..") && access(path, R_OK) == 0)
        return true;
    while (isalpha((unsigned char)name[letters]))
        letters++;
    return letters >= 3 && name[letters] && strchr("+-0123456789", name[letters]);
}

void clock_set_zone(const char *name)
{
    setenv("TZ", name, 1);
    tzset();
}

/* libc knows no %f, and writes the year 1 with one digit. */
static void fill_format(char *to, size_t room, const clock_form *form, int year, int ms)
{
    const char *f = form->format ? form->format : CLOCK_FORMAT;
    size_t n = 0;
    for (; *f && n + 8 < room; f++) {
        if (f[0] == '%' && f[1] == 'f')
            n += (size_t)snprintf(to + n, room - n, "%03d%s", ms,
                                  form->fraction_digits == 3 ? "" : "000");
        else if (f[0] == '%' && f[1] == 'Y')
            n += (size_t)snprintf(to + n, room - n, "%04d", year);
        else {
            to[n++] = *f;
            if (f[0] != '%' || !f[1])
                continue;
            to[n++] = f[1];
        }
        f++;
    }
    to[n] = 0;
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
void clock_put(buf *out, int64_t ms, const clock_form *form)
{
    int64_t s = ms / 1000, rest = ms % 1000;
    char format[256], text[512];
    struct tm tm;
    if (rest < 0) {
        rest += 1000;
        s--;
    }
    time_t when = (time_t)s;
    if (s < -62135596800 || s > 253402300799 ||
        !(form->utc ? gmtime_r(&when, &tm) : localtime_r(&when, &tm))) {
        buf_printf(out, "%lld", (long long)ms);
        return;
    }
    fill_format(format, sizeof format, form, tm.tm_year + 1900, (int)rest);
    buf_put(out, text, strftime(text, sizeof text, format, &tm));
}
#pragma GCC diagnostic pop

/* One to nine digits of a second into milliseconds; behind them, or NULL. */
static const char *read_fraction(const char *text, int *ret_ms)
{
    int digits = 0;
    *ret_ms = 0;
    for (; isdigit((unsigned char)*text) && digits < 9; text++, digits++)
        if (digits < 3)
            *ret_ms = *ret_ms * 10 + (*text - '0');
    for (int i = digits; i < 3; i++)
        *ret_ms *= 10;
    return digits ? text : NULL;
}

static bool read_parts(const char *text, const char *format, struct tm *ret, int *ret_ms)
{
    char part[256];
    const char *fraction = strstr(format, "%f");
    *ret = (struct tm){.tm_mday = 1, .tm_year = 70, .tm_isdst = -1};
    *ret_ms = 0;
    snprintf(part, sizeof part, "%.*s", fraction ? (int)(fraction - format) : 255, format);
    text = strptime(text, part, ret);
    if (text && fraction)
        text = read_fraction(text, ret_ms);
    if (text && fraction)
        text = strptime(text, fraction + 2, ret);
    return text && !*text;
}

bool clock_read(const char *text, const char *format, int64_t *ret_ms)
{
    struct tm tm;
    int ms;
    if (!read_parts(text, format, &tm, &ms))
        return false;
    long offset = tm.tm_gmtoff;
    time_t s = strstr(format, "%z") ? timegm(&tm) - offset : mktime(&tm);
    *ret_ms = (int64_t)s * 1000 + ms;
    return true;
}

bool clock_read_date(const char *text, const char *format, int64_t *ret_days)
{
    struct tm tm;
    int ms;
    if (!read_parts(text, format, &tm, &ms))
        return false;
    tm.tm_hour = tm.tm_min = tm.tm_sec = 0;
    *ret_days = timegm(&tm) / 86400;
    return true;
}
