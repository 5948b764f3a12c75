/* zone.h: time zones in timestamp literals. Offsets are seconds ahead of UTC.
 *
 * Local times are seconds since 1970 on the zone's clocks. As in Java, a local time that a
 * transition skips or repeats has the offset from before the transition.
 *
 * Thread: any. A region is read from the system's tz database on each call, as libc reads the
 *         machine's own zone; the process's TZ is never changed.
 */
#pragma once
#include "base/buf.h"

/* Where the tz database is: $TZDIR, as for libc, or the system's directory. */
const char *zone_directory(void);

/* `name` is an abbreviation ("CET"), an English name ("Pacific Time") or a region ("Europe/Paris").
 * Returns false for any other text. */
bool zone_offset(bytes name, int64_t local_s, int64_t *ret_offset_s);
/* Returns the offset of a local time in this machine's zone. */
int64_t zone_local_offset(int64_t local_s);

/* The offset at a moment, from the contents of a TZif file (RFC 8536, version 2 or later). Returns
 * false if the file is malformed. */
bool zone_file_offset(bytes file, int64_t utc_s, int64_t *ret_offset_s);
