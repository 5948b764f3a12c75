/* meter.h: the progress line on standard error. */
#pragma once
#include <stdbool.h>
#include <stdint.h>

typedef struct meter {
    bool on, terminal, shown;
    double started_s, printed_s;
    uint64_t total_bytes;
    uint64_t skipped_bytes; /* count as done, but not for the rate */
} meter;

void meter_start(meter *m, bool on, uint64_t total_bytes);
/* Prints every second on a terminal, else every ten. read_bytes excludes the skipped bytes. */
void meter_update(meter *m, uint64_t read_bytes, uint64_t rows);
/* Clears the progress line. Call it before printing other output. */
void meter_clear(meter *m);
