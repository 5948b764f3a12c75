#include "tools/cqlsh/copy/meter.h"

#include <unistd.h>

#include "base/clock.h"

void meter_start(meter *m, FILE *to, double every_s, const char *rate_file)
{
    *m = (meter){.to = to, .every_s = every_s, .rate_file = rate_file, .started_s = clock_mono_s()};
    m->told_s = m->started_s;
    if (rate_file && *rate_file)
        unlink(rate_file);
}

static void tell(meter *m, double now)
{
    double since = now - m->told_s, all = now - m->started_s;
    double rate = since > 0 ? (double)(m->rows - m->told_rows) / since : 0;
    m->rate = m->rate > 0 ? (m->rate + rate) / 2 : rate;
    m->told_s = now;
    m->told_rows = m->rows;
    FILE *file = m->rate_file && *m->rate_file ? fopen(m->rate_file, "ae") : NULL;
    FILE *const to[] = {m->to, file};
    for (int i = 0; i < 2; i++)
        if (to[i])
            fprintf(to[i], "Processed: %llu rows; Rate: %7.0f rows/s; Avg. rate: %7.0f rows/s%s",
                    (unsigned long long)m->rows, m->rate, all > 0 ? (double)m->rows / all : 0,
                    i ? "\n" : "\r");
    if (m->to)
        fflush(m->to);
    if (file)
        fclose(file);
}

void meter_add(meter *m, uint64_t rows)
{
    m->rows += rows;
    double now = clock_mono_s();
    if (now - m->told_s >= m->every_s)
        tell(m, now);
}

double meter_end(meter *m)
{
    double now = clock_mono_s();
    tell(m, now);
    return now - m->started_s;
}

void meter_put_time(buf *out, double seconds)
{
    static const struct {
        int seconds;
        const char *name;
    } units[] = {{86400, "day"}, {3600, "hour"}, {60, "minute"}};
    bool more = false;
    for (int i = 0; i < 3; i++) {
        int n = (int)(seconds / units[i].seconds);
        seconds -= (double)n * units[i].seconds;
        if (n)
            buf_printf(out, "%s%d %s%s", more ? ", " : "", n, units[i].name, n > 1 ? "s" : "");
        more = more || n;
    }
    buf_printf(out, "%s%.3f seconds", more ? " and " : "", seconds);
}
