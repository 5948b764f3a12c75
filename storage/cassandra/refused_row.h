/* refused_row.h: a row or a deletion that a file has and the target table cannot take.
 *
 * Owner: the reporter; valid during the call of the handler.
 */
#pragma once
#include "model/schema/schema.h"

/* In the flags of a refused row's cell: its path is as in the file, not encoded. */
enum { CELL_RAW_PATH = 0x80 };

typedef struct refused_row {
    const char *path; /* of the file */
    const table *table;
    bytes key;
    const bytes *clustering; /* values, which may be invalid; none for the static row */
    unsigned n_clustering;
    const row *row; /* NULL if the cause describes a deletion */
    const char *cause;
} refused_row;

typedef struct refusal_handler {
    void (*report)(void *arg, const refused_row *row);
    void *arg;
} refusal_handler;
/* Ignores refused rows. It is for a reader that inspects a file which another reader will load. */
extern const refusal_handler refusals_ignored;

/* The format string of a cause. Its argument is the name of the column. */
#define CAUSE_HIDDEN                                                                               \
    "the target table dropped column %s after the value was written, and would hide it; create "   \
    "the table again, which deletes its rows"

/* Formats the row's key, as in "k = 1 AND c = 'a'". Invalid values are in hexadecimal. */
const char *refused_row_key(const refused_row *r, arena *a);
