/* meter.h: the line that tells how far a copy is: rows, the rate now, the rate on the whole. */
#pragma once
#include <stdio.h>

#include "base/buf.h"

typedef struct meter {
    FILE *to; /* NULL: say nothing */
    const char *rate_file;
    double every_s, started_s, told_s, rate;
    uint64_t rows, told_rows;
} meter;

void meter_start(meter *m, FILE *to, double every_s, const char *rate_file);
void meter_add(meter *m, uint64_t rows);
/* The last line; how long it took. */
double meter_end(meter *m);
/* "2 minutes and 3.456 seconds" */
void meter_put_time(buf *out, double seconds);
