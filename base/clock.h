/* clock.h: the machine's clocks, for the tools and the log. A node uses those of runtime/env.h. */
#pragma once
#include "base/arena.h"

int64_t clock_wall_us(void); /* since 1970 */
int64_t clock_mono_us(void);
double clock_mono_s(void);
/* A signal ends the sleep early. A negative time is allowed. */
void clock_sleep_s(double seconds);

/* Formats seconds since 1970 with strftime. Returns "" if the time is out of range. */
const char *clock_utc_text(arena *a, const char *format, int64_t seconds);
const char *clock_local_text(arena *a, const char *format, int64_t seconds);
