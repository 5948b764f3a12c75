#include "tools/loader/meter.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

double meter_now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

void meter_sleep(double seconds)
{
    time_t whole = (time_t)seconds;
    if (seconds > 0)
        nanosleep(&(struct timespec){whole, (long)((seconds - (double)whole) * 1e9)}, NULL);
}

void meter_start(meter *m, bool on, uint64_t total_bytes)
{
    *m = (meter){.on = on, .terminal = isatty(STDERR_FILENO), .total_bytes = total_bytes};
    m->started_s = meter_now_s();
    m->printed_s = m->started_s - (m->terminal ? 0 : 9);
}

void meter_update(meter *m, uint64_t read_bytes, uint64_t rows)
{
    double now_s = meter_now_s(), took_s = now_s - m->started_s;
    if (!m->on || !read_bytes || now_s - m->printed_s < (m->terminal ? 1 : 10))
        return;
    double total = (double)m->total_bytes, done = (double)(read_bytes + m->skipped_bytes);
    double rate = (double)read_bytes / took_s;
    uint64_t left_s = done < total ? (uint64_t)((total - done) / rate) : 0;
    meter_clear(m);
    fprintf(stderr, "%3.0f %% of %.1f MiB, %.2f MiB/s, %.0f rows/s, %" PRIu64 ":%02u:%02u left%s",
            done < total ? 100 * done / total : 100, total / (1 << 20), rate / (1 << 20),
            (double)rows / took_s, left_s / 3600, (unsigned)(left_s / 60 % 60),
            (unsigned)(left_s % 60), m->terminal ? "" : "\n");
    m->printed_s = now_s;
    m->shown = m->terminal;
}

void meter_clear(meter *m)
{
    if (m->shown)
        fputs("\r\033[K", stderr);
    m->shown = false;
}
