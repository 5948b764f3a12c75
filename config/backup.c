#include "config/backup.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "base/formats/percent.h"
#include "config/internal.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

enum { MINUTE_MS = 60000, DAY_MINUTES = 1440, SEARCH_DAYS = 8 * 366, NUMBER_MAX = 1000000 };

static bool consists_of(const char *text, const char *allowed)
{
    return *text && !text[strspn(text, allowed)];
}

/* ---- the destination ---- */

const char *backup_endpoint_check(const char *endpoint)
{
    const char *host = strncmp(endpoint, "https://", 8) == 0  ? endpoint + 8
                       : strncmp(endpoint, "http://", 7) == 0 ? endpoint + 7
                                                              : "";
    size_t n = strspn(host, ALPHANUMERIC ".-_:[]");
    return n && (!host[n] || strcmp(host + n, "/") == 0)
               ? NULL
               : "the endpoint must have the form https://HOST[:PORT] or http://HOST[:PORT]";
}

static bool parse_credentials(const char *name, backup_credentials *ret)
{
    if (strcmp(name, "instance-role") == 0)
        *ret = BACKUP_CREDENTIALS_INSTANCE_ROLE;
    else if (strcmp(name, "pod-identity") == 0 || strcmp(name, "task-role") == 0)
        *ret = BACKUP_CREDENTIALS_CONTAINER_ROLE;
    else
        return false;
    return true;
}

static const char *parse_parameters(char *query, arena *a, backup_location *ret)
{
    const char *credentials = NULL;
    for (char *name; (name = strtok_r(query, "&", &query));) {
        char *value = strchr(name, '=');
        if (value)
            *value++ = 0;
        const char **field = strcmp(name, "endpoint") == 0      ? &ret->endpoint
                             : strcmp(name, "region") == 0      ? &ret->region
                             : strcmp(name, "ca_file") == 0     ? &ret->ca_file
                             : strcmp(name, "addressing") == 0  ? &ret->addressing
                             : strcmp(name, "credentials") == 0 ? &credentials
                                                                : NULL;
        if (!field || !value || !*value)
            return "the parameters are endpoint=, region=, addressing= and ca_file=. Credentials "
                   "belong in backup_credentials_file, unless credentials= names their source";
        *field = (const char *)percent_decode(bytes_str(value), false, a).p;
    }
    if (credentials && !parse_credentials(credentials, &ret->credentials))
        return "credentials= must be instance-role, pod-identity or task-role";
    if (ret->region && !consists_of(ret->region, ALPHANUMERIC "-_"))
        return "the region must be a name such as us-east-1";
    if (ret->addressing && strcmp(ret->addressing, "path") != 0 &&
        strcmp(ret->addressing, "virtual") != 0)
        return "addressing= must be path or virtual";
    return ret->endpoint ? backup_endpoint_check(ret->endpoint) : NULL;
}

static const char *parse_bucket(char *rest, arena *a, backup_location *ret)
{
    char *query = rest + strcspn(rest, "?"), *path = rest + strcspn(rest, "/?");
    if (*query)
        *query++ = 0;
    if (*path)
        *path++ = 0;
    if (!consists_of(rest, ALPHANUMERIC ".-_") || *rest == '.')
        return "the bucket's name may have only letters, digits, '.', '-' and '_'. Give a host as "
               "?endpoint=https://HOST, and credentials in backup_credentials_file";
    ret->bucket = rest;
    ret->prefix = "";
    for (char *part; (part = strtok_r(path, "/", &path));) {
        if (!consists_of(part, ALPHANUMERIC ".-_=") || consists_of(part, "."))
            return "the path in the bucket may have only letters, digits, '.', '-', '_', '=' and "
                   "'/', and no part '.' or '..'";
        ret->prefix = arena_printf(a, "%s%s/", ret->prefix, part);
    }
    return parse_parameters(query, a, ret);
}

const char *backup_location_parse(const char *url, arena *a, backup_location *ret)
{
    *ret = (backup_location){0};
    if (strncmp(url, "s3://", 5) == 0)
        return parse_bucket(arena_strdup(a, url + 5), a, ret);
    if (strncmp(url, "file:///", 8) != 0 || !url[7 + strspn(url + 7, "/")])
        return "it must have the form file:///DIRECTORY or s3://BUCKET/PATH";
    char *directory = arena_str(a, percent_decode(bytes_str(url + 7), false, a));
    for (size_t n = strlen(directory); n > 1 && directory[n - 1] == '/';)
        directory[--n] = 0;
    ret->directory = directory;
    return NULL;
}

/* ---- the schedule ---- */

static bool take_number(const char **p, long *ret)
{
    char *end;
    if (!isdigit((unsigned char)**p))
        return false;
    *ret = strtol(*p, &end, 10);
    *p = end;
    return *ret <= NUMBER_MAX;
}

/* "90m"; 0: it is no duration. */
static int64_t duration_ms(const char *text)
{
    static const char units[] = "smhdw";
    static const int64_t seconds[] = {1, 60, 3600, 86400, 604800};
    long n;
    const char *unit = take_number(&text, &n) && *text && !text[1] ? strchr(units, *text) : NULL;
    return unit ? n * seconds[unit - units] * 1000 : 0;
}

/* One of "*", "5" and "1-5", with an optional step such as "/2". */
static bool take_range(const char **p, long least, long most, uint64_t *bits)
{
    long from = least, to = most, step = 1;
    if (**p == '*')
        ++*p;
    else if (!take_number(p, &from))
        return false;
    else if (**p != '-')
        to = **p == '/' ? most : from;
    else if (++*p, !take_number(p, &to))
        return false;
    if (**p == '/' && (++*p, !take_number(p, &step)))
        return false;
    if (from < least || to > most || from > to || !step)
        return false;
    for (long i = from; i <= to; i += step)
        *bits |= 1ULL << i;
    return true;
}

static bool parse_crontab(const char *p, backup_schedule *s)
{
    const struct {
        uint64_t *bits;
        long least, most;
    } fields[] = {{&s->minutes, 0, 59},
                  {&s->hours, 0, 23},
                  {&s->days, 1, 31},
                  {&s->months, 1, 12},
                  {&s->weekdays, 0, 7}};
    unsigned restricted_days = 0;
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        restricted_days +=
            (fields[i].bits == &s->days || fields[i].bits == &s->weekdays) && *p != '*';
        do {
            if (!take_range(&p, fields[i].least, fields[i].most, fields[i].bits))
                return false;
        } while (*p == ',' && *++p);
        if (*p && !isblank((unsigned char)*p))
            return false;
        p += strspn(p, " \t");
    }
    s->weekdays |= s->weekdays >> 7; /* 7 is Sunday too */
    s->either_day = restricted_days == 2;
    return !*p;
}

const char *backup_schedule_parse(const char *text, backup_schedule *ret)
{
    static const char *const words[][2] = {
        {"hourly", "0 * * * *"}, {"daily", "0 0 * * *"}, {"weekly", "0 0 * * 0"}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text + (*text == '@'), words[i][0]) == 0)
            text = words[i][1];
    *ret = (backup_schedule){.interval_ms = duration_ms(text)};
    if (!ret->interval_ms && !parse_crontab(text, ret))
        return "it must be hourly, daily, weekly, an interval such as 6h, or the five numeric "
               "fields of a crontab line such as '30 2 * * *'";
    return backup_schedule_next(ret, 0) == INT64_MAX ? "no date matches it" : NULL;
}

static bool has_day(const backup_schedule *s, int64_t day)
{
    struct tm t;
    gmtime_r(&(time_t){day * 86400}, &t);
    bool date = s->days >> t.tm_mday & 1, weekday = s->weekdays >> t.tm_wday & 1;
    return s->months >> (t.tm_mon + 1) & 1 && (s->either_day ? date || weekday : date && weekday);
}

int64_t backup_schedule_next(const backup_schedule *s, int64_t after_ms)
{
    if (s->interval_ms)
        return (after_ms / s->interval_ms + 1) * s->interval_ms;
    int64_t first = after_ms / MINUTE_MS + 1;
    for (int64_t day = first / DAY_MINUTES; day < first / DAY_MINUTES + SEARCH_DAYS; day++)
        for (int m = has_day(s, day) ? 0 : DAY_MINUTES; m < DAY_MINUTES; m++)
            if (day * DAY_MINUTES + m >= first && s->hours >> m / 60 & 1 &&
                s->minutes >> m % 60 & 1)
                return (day * DAY_MINUTES + m) * MINUTE_MS;
    return INT64_MAX;
}

/* ---- all keys ---- */

static const char *parse_retention(const char *text, backup_settings *ret)
{
    const char *rest = text;
    long n;
    ret->keep_count = take_number(&rest, &n) && !*rest ? n : 0;
    ret->keep_ms = duration_ms(text);
    return ret->keep_count || ret->keep_ms
               ? NULL
               : "it must be a number of backups such as 7, or an age such as 30d";
}

static const char *parse_verify_interval(const char *text, backup_settings *ret)
{
    ret->verify_ms = strcasecmp(text, "never") == 0 ? INT64_MAX : duration_ms(text);
    return ret->verify_ms ? NULL : "it must be an interval such as 7d, or never";
}

static int refuse(config *c, const void *field, const char *why, err_info *e)
{
    config_where at = config_origin(c, field);
    return why ? config_fail(e, &at, "%s", why) : 0;
}

static int check_unused(config *c, err_info *e)
{
    const void *set = c->backup_schedule           ? (const void *)&c->backup_schedule
                      : c->backup_retention        ? (const void *)&c->backup_retention
                      : c->backup_verify_interval  ? (const void *)&c->backup_verify_interval
                      : c->backup_continuous       ? (const void *)&c->backup_continuous
                      : c->backup_key_file         ? (const void *)&c->backup_key_file
                      : c->backup_credentials_file ? (const void *)&c->backup_credentials_file
                                                   : NULL;
    return set ? refuse(c, set, "it requires backup_destination", e) : 0;
}

int config_check_backup(config *c, err_info *e)
{
    if (!c->backup_destination)
        return check_unused(c, e);
    backup_settings *s = arena_new(&c->mem, backup_settings);
    int r = refuse(c, &c->backup_destination,
                   backup_location_parse(c->backup_destination, &c->mem, &s->location), e);
    if (r == 0 && s->location.credentials && c->backup_credentials_file)
        r = refuse(c, &c->backup_credentials_file,
                   "backup_destination has credentials=. Remove one of them", e);
    if (r == 0 && c->backup_schedule) {
        backup_schedule *schedule = arena_new(&c->mem, backup_schedule);
        s->schedule = schedule;
        r = refuse(c, &c->backup_schedule, backup_schedule_parse(c->backup_schedule, schedule), e);
    }
    if (r == 0 && c->backup_retention)
        r = refuse(c, &c->backup_retention, parse_retention(c->backup_retention, s), e);
    if (r == 0 && c->backup_verify_interval)
        r = refuse(c, &c->backup_verify_interval,
                   parse_verify_interval(c->backup_verify_interval, s), e);
    if (r == 0 && c->backup_retention && !c->backup_schedule &&
        !c->backup_retention_includes_manual)
        config_warn(c, "backup_retention has no effect without backup_schedule or "
                       "backup_retention_includes_manual");
    if (r == 0 && s->location.directory && c->backup_credentials_file)
        config_warn(c, "backup_credentials_file has no effect with a file:// destination");
    c->backup = s;
    return r;
}
