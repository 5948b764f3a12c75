/* Preloaded into a daemon: its wall clock is CLOCK_BEHIND_S seconds behind. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *t)
{
    const char *behind_s = getenv("CLOCK_BEHIND_S");
    long r = syscall(SYS_clock_gettime, clock, t);
    if (r == 0 && clock == CLOCK_REALTIME && behind_s)
        t->tv_sec -= strtol(behind_s, NULL, 10);
    return (int)r;
}
