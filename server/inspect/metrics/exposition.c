#include "server/inspect/metrics/exposition.h"

#include <math.h>

#include "base/digits.h"
#include "base/real.h"
#include "base/unicode.h"

/* The bucket of an estimated_histogram at which exposed bucket i ends. */
static unsigned last_bucket(unsigned i)
{
    return 8 + 4 * i;
}

latency_histogram latency_histogram_of(const estimated_histogram *us, uint64_t sum_us)
{
    latency_histogram h = {.count = estimated_histogram_count(us), .sum_us = sum_us};
    uint64_t seen = 0;
    for (unsigned i = 0, from = 0; i < LATENCY_BUCKETS; i++) {
        while (from <= last_bucket(i))
            seen += us->counts[from++];
        h.at_most[i] = seen;
    }
    return h;
}

void expose_metric(exposition *x, const char *name, const char *type, const char *help)
{
    x->name = name;
    buf_printf(x->out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

const char *expose_label(exposition *x, const char *labels, const char *name, const char *value)
{
    bool valid = unicode_is_valid(bytes_str(value)); /* or Prometheus rejects the whole scrape */
    buf b = {0};
    buf_printf(&b, "%s%s%s=\"", labels, *labels ? "," : "", name);
    for (const uint8_t *p = (const uint8_t *)value; *p; p++) {
        if (strchr("\\\"\n", *p))
            buf_u8(&b, '\\');
        buf_u8(&b, *p == '\n' ? 'n' : *p < 0x80 || valid ? *p : '?');
    }
    buf_u8(&b, '"');
    return buf_finish_str(&b, x->arena);
}

/* As "%.15g". Most values are counts. */
static void put_number(buf *out, double value)
{
    if (!signbit(value) && value < 1e15 && value == (double)(uint64_t)value)
        digits_put(out, (uint64_t)value, 1);
    else
        real_put_rounded(out, value, 15);
}

static void put_sample(exposition *x, const char *suffix, const char *labels, double value)
{
    buf_str(x->out, x->name);
    buf_str(x->out, suffix);
    buf_str(x->out, *labels ? "{" : "");
    buf_str(x->out, labels);
    buf_str(x->out, *labels ? "} " : " ");
    put_number(x->out, value);
    buf_u8(x->out, '\n');
}

static void put_bucket(exposition *x, const char *labels, double limit, uint64_t count)
{
    buf_str(x->out, x->name);
    buf_str(x->out, "_bucket{");
    buf_str(x->out, labels);
    buf_str(x->out, *labels ? ",le=\"" : "le=\"");
    if (isinf(limit))
        buf_str(x->out, "+Inf");
    else
        put_number(x->out, limit);
    buf_str(x->out, "\"} ");
    digits_put(x->out, count, 1);
    buf_u8(x->out, '\n');
}

void expose_value(exposition *x, const char *labels, double value)
{
    if (!isnan(value))
        put_sample(x, "", labels, value);
}

void expose_latencies(exposition *x, const char *labels, const latency_histogram *h)
{
    for (unsigned i = 0; i < LATENCY_BUCKETS; i++)
        put_bucket(x, labels, (double)estimated_histogram_limit(last_bucket(i)) / 1e6,
                   h->at_most[i]);
    put_bucket(x, labels, INFINITY, h->count);
    put_sample(x, "_sum", labels, (double)h->sum_us / 1e6);
    put_sample(x, "_count", labels, (double)h->count);
}

/* Each is the limit of a bucket of an estimated_histogram. */
static const uint64_t amount_limits[AMOUNT_BUCKETS] = {1, 4, 10, 103, 1109, 9887};

void amount_histogram_add(amount_histogram *to, const estimated_histogram *h, uint64_t sum)
{
    uint64_t seen = 0;
    for (unsigned i = 0, from = 0; i < AMOUNT_BUCKETS; i++) {
        while (estimated_histogram_limit(from) <= amount_limits[i])
            seen += h->counts[from++];
        to->at_most[i] += seen;
    }
    to->count += estimated_histogram_count(h);
    to->sum += sum;
}

void expose_amounts(exposition *x, const char *labels, const amount_histogram *h)
{
    for (unsigned i = 0; i < AMOUNT_BUCKETS; i++)
        put_bucket(x, labels, (double)amount_limits[i], h->at_most[i]);
    put_bucket(x, labels, INFINITY, h->count);
    put_sample(x, "_sum", labels, (double)h->sum);
    put_sample(x, "_count", labels, (double)h->count);
}
