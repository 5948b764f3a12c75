/* meter.h: the progress line of COPY: the row count, the current rate and the average rate. */
#pragma once
#include <stdio.h>

#include "base/buf.h"

typedef struct meter {
    FILE *to; /* NULL: print nothing */
    const char *rate_file;
    double every_s, started_s, told_s, rate;
    uint64_t rows, told_rows;
} meter;

void meter_start(meter *m, FILE *to, double every_s, const char *rate_file);
void meter_add(meter *m, uint64_t rows);
/* Prints the final line, and returns the elapsed seconds. */
double meter_end(meter *m);
/* Appends a duration such as "2 minutes and 3.456 seconds". */
void meter_put_time(buf *out, double seconds);
