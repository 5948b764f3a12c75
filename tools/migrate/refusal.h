/* refusal.h: rows that the target cannot take as they are.
 *
 * The static columns of a partition are refused by themselves, as a row whose key is the
 * partition's.
 */
#pragma once
#include "tools/migrate/stamps.h"

/* Why the target would reject or change a part of the source's row, or NULL. `untimed` is the stamp
 * that the marker and the columns without one of their own get. */
const char *refusal_cause(const layout *l, const bytes *row, bool statics, stamp untimed, arena *a);

typedef struct refusal {
    const bytes *key; /* a value for each key column; the last may be null */
    const bytes *row; /* the source's row; NULL if it has since been deleted */
    bool statics;
    const char *cause;
} refusal;
/* Prints and counts it, and writes it to the file of --refused-rows. Returns an error if there is
 * no such file or it cannot be written: the copy of the table must then stop. */
int refusal_report(layout *l, const refusal *r, arena *a, err_info *e);
