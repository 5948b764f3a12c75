/* backup.h: backup_destination, backup_schedule and backup_retention, parsed.
 *
 * Owner: the config. Thread: any.
 */
#pragma once
#include "base/arena.h"
#include "base/errors.h"

/* What credentials= in a bucket's URL selects. */
typedef enum backup_credentials {
    BACKUP_CREDENTIALS_DEFAULT, /* backup_credentials_file, or the usual variables and files */
    BACKUP_CREDENTIALS_INSTANCE_ROLE,
    BACKUP_CREDENTIALS_CONTAINER_ROLE,
} backup_credentials;

typedef struct backup_location {
    const char *directory; /* the path of a file:// URL; NULL for a bucket */
    const char *bucket;
    const char *prefix;                      /* "", or with a final '/' */
    const char *endpoint, *region, *ca_file; /* NULL: not given */
    const char *addressing;                  /* "path", "virtual" or NULL */
    backup_credentials credentials;
} backup_location;

/* A fixed interval, or the fields of a crontab line as bit sets, in UTC. */
typedef struct backup_schedule {
    int64_t interval_ms;
    uint64_t minutes, hours, days, months, weekdays;
    bool either_day; /* both day fields are restricted, so one match is enough */
} backup_schedule;

typedef struct backup_settings {
    backup_location location;
    const backup_schedule *schedule; /* NULL: none */
    int64_t keep_count, keep_ms;     /* 0: no such limit */
    /* The verification interval. 0 derives it from the schedule, and INT64_MAX means never. */
    int64_t verify_ms;
} backup_settings;

/* These return NULL on success, or an error message. The message never quotes the text, which may
 * hold a secret. */
const char *backup_location_parse(const char *url, arena *a, backup_location *ret);
const char *backup_endpoint_check(const char *endpoint);
const char *backup_schedule_parse(const char *text, backup_schedule *ret);

/* Returns the first scheduled time after after_ms, or INT64_MAX if there is none. Times are since
 * 1970. */
int64_t backup_schedule_next(const backup_schedule *s, int64_t after_ms);
