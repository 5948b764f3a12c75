/* clock.h: timestamps in a form that the user names (strftime, with %f for the fraction).
 *
 * The zone is the process's: $TZ, or what clock_set_zone was told.
 *
 * Thread: one; pure but for the zone.
 */
#pragma once
#include "base/buf.h"

#define CLOCK_FORMAT "%Y-%m-%d %H:%M:%S.%f%z"

/* A name of the zone database ("Europe/Berlin") or a POSIX zone ("CET-1CEST"). False: unknown. */
bool clock_is_zone(const char *name);
void clock_set_zone(const char *name);

typedef struct clock_form {
    const char *format;       /* NULL: CLOCK_FORMAT */
    bool utc;                 /* not in the user's zone */
    unsigned fraction_digits; /* of %f: 3 or 6 */
} clock_form;

/* Beyond the years 1 to 9999 the milliseconds themselves. */
void clock_put(buf *out, int64_t ms, const clock_form *form);
/* The whole text in that form; a time without a zone is in the user's. */
bool clock_read(const char *text, const char *format, int64_t *ret_ms);
/* Its day, counted from 1970-01-01. */
bool clock_read_date(const char *text, const char *format, int64_t *ret_days);
