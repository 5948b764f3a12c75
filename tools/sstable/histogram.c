/* histogram.c: see histogram.h. */
#include "tools/sstable/histogram.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"

enum { BAR = 30, POINTS = ESTIMATED_BUCKETS + 1 };

typedef struct point {
    int64_t at;
    uint64_t count;
} point;

typedef const char *text_fn(int64_t at, arena *a);

/* ---- text ---- */

const char *date_text(int64_t s, arena *a)
{
    return clock_utc_text(a, "%m/%d/%Y %H:%M:%S", s);
}

const char *span_text(int64_t s, arena *a)
{
    const struct {
        const char *unit;
        int64_t n;
    } parts[] = {
        {"day", s / 86400}, {"hour", s / 3600 % 24}, {"minute", s / 60 % 60}, {"second", s % 60}};
    const char *text = NULL;
    for (int i = 0; i < 4; i++)
        if (parts[i].n)
            text = arena_printf(a, "%s%s%lld %s%s", text ? text : "", text ? " " : "",
                                (long long)parts[i].n, parts[i].unit, parts[i].n == 1 ? "" : "s");
    return text;
}

static const char *size_text(int64_t size_bytes, arena *a)
{
    static const char units[] = "kMGTP";
    double size = (double)size_bytes;
    int unit = -1;
    if (size_bytes < 1024)
        return arena_printf(a, "%lld (%lld B)", (long long)size_bytes, (long long)size_bytes);
    for (; size >= 1024 && unit < 4; unit++)
        size /= 1024;
    return arena_printf(a, "%lld (%.1f %cB)", (long long)size_bytes, size, units[unit]);
}

static const char *count_text(int64_t n, arena *a)
{
    return arena_printf(a, "%lld", (long long)n);
}

static const char *drop_text(int64_t s, arena *a)
{
    return arena_printf(a, "%lld (%s)", (long long)s, date_text(s, a));
}

/* ---- tables ---- */

static void put_bar(uint64_t count, uint64_t most)
{
    double width = most ? (double)count / (double)most * BAR : 0;
    for (int i = 0; i < (int)width; i++)
        putchar('O');
    double rest = width - (int)width;
    fputs(rest >= 0.75 ? "o" : rest >= 0.3 ? "." : "", stdout);
    putchar('\n');
}

static int64_t percentile(const point *p, unsigned n, uint64_t sum, double share)
{
    double seen = 0;
    for (unsigned i = 0; i < n; i++) {
        seen += (double)p[i].count;
        if (seen >= share * (double)sum)
            return p[i].at;
    }
    return 0;
}

static void put_percentiles(const point *p, unsigned n, uint64_t sum, text_fn *text, arena *a)
{
    static const struct {
        const char *name;
        double share;
    } of[] = {{"50th", .5}, {"75th", .75}, {"95th", .95}, {"98th", .98}, {"99th", .99}};
    puts("   Percentiles");
    for (size_t i = 0; i < sizeof of / sizeof *of; i++)
        printf("   %-10s%s\n", of[i].name, text(percentile(p, n, sum, of[i].share), a));
    printf("   %-10s%s\n", "Min", text(p[0].at, a));
    printf("   %-10s%s\n", "Max", text(p[n - 1].at, a));
}

static void put_table(const char *title, const point *p, unsigned n, text_fn *text, arena *a)
{
    size_t width = strlen(title);
    uint64_t most = 0, sum = 0;
    for (unsigned i = 0; i < n; i++) {
        size_t w = strlen(text(p[i].at, a));
        width = w > width ? w : width;
        most = p[i].count > most ? p[i].count : most;
        sum += p[i].count;
    }
    printf("   %-*s | %-5s  (%%)  Histogram \n", (int)width, title, "Count");
    for (unsigned i = 0; i < n; i++) {
        printf("   %-*s | %5" PRIu64 " (%3d) ", (int)width, text(p[i].at, a), p[i].count,
               (int)(100 * (double)p[i].count / (double)sum));
        put_bar(p[i].count, most);
    }
    if (n)
        put_percentiles(p, n, sum, text, a);
}

static unsigned points_of(const estimated_histogram *h, point *ret)
{
    unsigned n = 0;
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        if (h->counts[i])
            ret[n++] = (point){(int64_t)estimated_histogram_limit(i), h->counts[i]};
    return n;
}

void print_sizes(const estimated_histogram *h, arena *a)
{
    point p[POINTS];
    unsigned n = points_of(h, p);
    put_table("Size (bytes)", p, n, size_text, a);
}

void print_counts(const estimated_histogram *h, arena *a)
{
    point p[POINTS];
    unsigned n = points_of(h, p);
    put_table("Columns", p, n, count_text, a);
}

void print_drop_times(const drop_times *d, arena *a)
{
    point p[DROP_BINS];
    for (unsigned i = 0; i < d->n; i++)
        p[i] = (point){d->bins[i].local_s, d->bins[i].count};
    put_table("Drop Time", p, d->n, drop_text, a);
}
