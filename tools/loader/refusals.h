/* refusals.h: rows that the target table cannot take: printed, counted, and written to the file of
 * --refused-rows.
 *
 * Owner: embeds and must not move; refusals_close(), also if it is zero.
 */
#pragma once
#include "storage/cassandra/refused_row.h"
#include "tools/client/refused_file.h"
#include "tools/loader/meter.h"

typedef struct refusals {
    refusal_handler handler;
    refused_file file;
    meter *meter;
    const char *path;      /* of the source that is being loaded */
    uint64_t rows, before; /* all refused rows so far, and those of earlier sources */
    err_info error;        /* the error from writing the file */
} refusals;

int refusals_open(refusals *r, const char *path, meter *m, err_info *err);
void refusals_close(refusals *r);
void refusals_begin_source(refusals *r, const char *path);
/* Returns an error if the current source must not be read any further. */
int refusals_status(const refusals *r, err_info *err);

/* The parts of a mutation that are refused one by one: the partition's deletion, the static row,
 * each row and each range. A part shares the mutation's memory. False after the last one. */
bool mutation_part(const mutation *m, uint32_t i, mutation *ret);
void refuse_part(refusal_handler h, const table *t, const mutation *part, const char *cause);
