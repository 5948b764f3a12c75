/* clock.h: timestamps in a form that the user names (strftime, with %f for the fraction).
 *
 * The time zone is that of the process: $TZ, or the one passed to clock_set_zone.
 *
 * Thread: one; pure but for the zone.
 */
#pragma once
#include "base/buf.h"

#define CLOCK_FORMAT "%Y-%m-%d %H:%M:%S.%f%z"

/* Whether this is a name in the time zone database ("Europe/Berlin") or a POSIX zone
 * ("CET-1CEST"). */
bool clock_is_zone(const char *name);
void clock_set_zone(const char *name);

typedef struct clock_form {
    const char *format;       /* NULL: CLOCK_FORMAT */
    bool utc;                 /* not in the user's zone */
    unsigned fraction_digits; /* of %f: 3 or 6 */
} clock_form;

/* Appends a timestamp. Outside the years 1 to 9999 it appends the number of milliseconds. */
void clock_put(buf *out, int64_t ms, const clock_form *form);
/* Parses the whole text in this format. A time without a zone is in the user's time zone. */
bool clock_read(const char *text, const char *format, int64_t *ret_ms);
/* Like clock_read, but returns the date as days since 1970-01-01. */
bool clock_read_date(const char *text, const char *format, int64_t *ret_days);
