/* exposition.h: writes the Prometheus text format, version 0.0.4. Pure. */
#pragma once
#include "base/arena.h"
#include "base/estimated_histogram.h"

typedef struct exposition {
    buf *out;
    arena *arena;     /* of labels */
    const char *name; /* of the current metric */
} exposition;

/* Every fourth bucket of an estimated_histogram, from 10 microseconds to 10 seconds. */
enum { LATENCY_BUCKETS = 20 };
typedef struct latency_histogram {
    uint64_t at_most[LATENCY_BUCKETS], count, sum_us;
} latency_histogram;
latency_histogram latency_histogram_of(const estimated_histogram *us, uint64_t sum_us);

/* Starts a metric. Its samples follow. */
void expose_metric(exposition *x, const char *name, const char *type, const char *help);
/* Returns `labels`, which may be "", with one label added. The value may be any text. */
const char *expose_label(exposition *x, const char *labels, const char *name, const char *value);
/* Writes nothing if the value is NaN. */
void expose_value(exposition *x, const char *labels, double value);
void expose_latencies(exposition *x, const char *labels, const latency_histogram *h);

/* A few buckets of an estimated_histogram of things that a read meets: at most 1, 4, 10, 103, 1109
 * and 9887. */
enum { AMOUNT_BUCKETS = 6 };
typedef struct amount_histogram {
    uint64_t at_most[AMOUNT_BUCKETS], count, sum;
} amount_histogram;
void amount_histogram_add(amount_histogram *to, const estimated_histogram *h, uint64_t sum);
void expose_amounts(exposition *x, const char *labels, const amount_histogram *h);
