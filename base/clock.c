#include "base/clock.h"

#include <time.h>

static int64_t read_us(clockid_t clock)
{
    struct timespec t;
    clock_gettime(clock, &t);
    return t.tv_sec * 1000000LL + t.tv_nsec / 1000;
}

int64_t clock_wall_us(void)
{
    return read_us(CLOCK_REALTIME);
}

int64_t clock_mono_us(void)
{
    return read_us(CLOCK_MONOTONIC);
}

double clock_mono_s(void)
{
    return (double)clock_mono_us() / 1e6;
}

void clock_sleep_s(double seconds)
{
    time_t whole = (time_t)seconds;
    if (seconds > 0)
        nanosleep(&(struct timespec){whole, (long)((seconds - (double)whole) * 1e9)}, NULL);
}

static const char *time_text(arena *a, const char *format, const struct tm *t)
{
    char text[64];
    return arena_str(a, bytes_of(text, t ? strftime(text, sizeof text, format, t) : 0));
}

const char *clock_utc_text(arena *a, const char *format, int64_t seconds)
{
    return time_text(a, format, gmtime_r(&(time_t){seconds}, &(struct tm){0}));
}

const char *clock_local_text(arena *a, const char *format, int64_t seconds)
{
    return time_text(a, format, localtime_r(&(time_t){seconds}, &(struct tm){0}));
}
