#include "tools/loader/meter.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"

void meter_start(meter *m, bool on, uint64_t total_bytes)
{
    *m = (meter){.on = on, .terminal = isatty(STDERR_FILENO), .total_bytes = total_bytes};
    m->started_s = clock_mono_s();
    m->printed_s = m->started_s - (m->terminal ? 0 : 9);
}

void meter_update(meter *m, uint64_t read_bytes, uint64_t rows)
{
    double now_s = clock_mono_s(), took_s = now_s - m->started_s;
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
