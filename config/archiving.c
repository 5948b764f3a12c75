/* commitlog_archiving.properties: copies of the commit log's segments (storage/log/archive.h). */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "config/internal.h"
#include "config/properties.h"

enum { US_PER_MS = 1000 };

/* A value that says something, and where it stands; NULL: none. */
static const char *value_of(const properties *p, const char *path, const char *key,
                            config_where *ret)
{
    const char *value = NULL;
    for (size_t i = 0; i < p->n; i++)
        if (strcmp(p->p[i].key, key) == 0) {
            value = p->p[i].value;
            *ret = (config_where){path, p->p[i].line, key};
        }
    return value && *value ? value : NULL;
}

/* Microseconds since 1970 up to which all is meant: without a fraction, to the end of the
 * millisecond, as Cassandra compares. False: not of the form yyyy:MM:dd HH:mm:ss[.ffffff]. */
static bool parse_time(const char *text, int64_t *ret_us)
{
    struct tm t = {0};
    int end = 0;
    if (sscanf(text, "%4d:%2d:%2d %2d:%2d:%2d%n", &t.tm_year, &t.tm_mon, &t.tm_mday, &t.tm_hour,
               &t.tm_min, &t.tm_sec, &end) != 6)
        return false;
    t.tm_year -= 1900;
    t.tm_mon--;
    struct tm given = t;
    time_t s = timegm(&t);
    if (t.tm_mon != given.tm_mon || t.tm_mday != given.tm_mday || t.tm_hour != given.tm_hour ||
        t.tm_min != given.tm_min || t.tm_sec != given.tm_sec)
        return false; /* the 31st of February */
    int64_t fraction = 0, digit_us = 100000;
    const char *rest = text + end;
    if (*rest == '.')
        for (rest++; *rest >= '0' && *rest <= '9' && digit_us; rest++, digit_us /= 10)
            fraction += (*rest - '0') * digit_us;
    *ret_us = (int64_t)s * 1000000 + (text[end] ? fraction : US_PER_MS - 1);
    return !*rest;
}

/* How clients' timestamps count, as units of Java's TimeUnit. */
static int64_t in_precision(int64_t us, const char *precision)
{
    if (strcasecmp(precision, "NANOSECONDS") == 0)
        return us * 1000 + 999;
    if (strcasecmp(precision, "MICROSECONDS") == 0)
        return us;
    if (strcasecmp(precision, "MILLISECONDS") == 0)
        return us / 1000;
    return strcasecmp(precision, "SECONDS") == 0 ? us / 1000000 : -1;
}

static int read_point_in_time(config *c, const properties *p, const char *path, err_info *e)
{
    config_where at, precision_at;
    const char *text = value_of(p, path, "restore_point_in_time", &at);
    const char *precision = value_of(p, path, "precision", &precision_at);
    int64_t us;
    if (precision && in_precision(0, precision) < 0)
        return config_fail(e, &precision_at,
                           "%s is not one of MICROSECONDS, MILLISECONDS, SECONDS, NANOSECONDS",
                           precision);
    if (!text)
        return 0;
    if (!parse_time(text, &us))
        return config_fail(e, &at, "%s is not a time of the form yyyy:MM:dd HH:mm:ss (GMT)", text);
    c->restore_until_us = us;
    c->restore_until = in_precision(us, precision ? precision : "MICROSECONDS");
    return 0;
}

static void read_directories(config *c, const char *text)
{
    char *rest = arena_strdup(&c->mem, text), *dir;
    while ((dir = strtok_r(rest, ",", &rest))) {
        dir += strspn(dir, " \t");
        dir[strcspn(dir, " \t")] = 0;
        if (*dir)
            config_list_add(c, &c->restore_directories, dir);
    }
}

/* A command that does not name the file would do the same for every segment. */
static int read_command(const properties *p, const char *path, const char *key, const char *mark,
                        const char **ret, err_info *e)
{
    config_where at;
    *ret = value_of(p, path, key, &at);
    if (*ret && !strstr(*ret, mark))
        return config_fail(e, &at, "it must contain %s, which stands for the file", mark);
    return 0;
}

static int read_restoring(config *c, const properties *p, const char *path, err_info *e)
{
    config_where at, directories_at;
    const char *command = value_of(p, path, "restore_command", &at);
    const char *directories = value_of(p, path, "restore_directories", &directories_at);
    int r = read_command(p, path, "restore_command", "%from", &c->restore_command, e);
    if (r < 0)
        return r;
    if (command && !directories)
        return config_fail(
            e, &at, "restore_directories must list the directories of the archived segments");
    if (directories && !command)
        return config_fail(e, &directories_at,
                           "restore_command must give the command that copies the segments");
    if (directories)
        read_directories(c, directories);
    return 0;
}

int config_read_archiving(config *c, err_info *e)
{
    properties p;
    const char *path;
    c->restore_until = INT64_MAX;
    int r = config_read_properties(c, "commitlog_archiving.properties", &p, &path, e);
    if (r < 0)
        return r == ERR_NOT_FOUND ? 0 : r;
    config_warn_other_properties(c, &p, path,
                                 "archive_command restore_command restore_directories "
                                 "restore_point_in_time precision");
    r = read_command(&p, path, "archive_command", "%path", &c->archive_command, e);
    if (r == 0)
        r = read_restoring(c, &p, path, e);
    return r == 0 ? read_point_in_time(c, &p, path, e) : r;
}
