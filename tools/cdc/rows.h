/* rows.h: the present rows of the table as lines of JSON, for snapshots and corrections.
 *
 * As in the log, the static columns of a partition count as a row of their own.
 */
#pragma once
#include "tools/cdc/printer.h"

/* The least and the greatest timestamp of some cells. */
typedef struct time_span {
    int64_t least, most;
} time_span;
#define NO_TIMES ((time_span){INT64_MAX, INT64_MIN})

time_span column_times(const page_row *r, unsigned i);
/* Returns the time span of the static columns, or of the other columns and the row marker. */
time_span row_times(const page_row *r, bool of_statics);
/* Whether the row stays when its columns are null. A compact table has no markers, but it may have
 * rows without columns. */
bool row_is_inserted(const page_row *r);

typedef struct row_style {
    int64_t now_ms;
    bool is_correction, has_after;
    bool lacks_markers; /* the row is of layout.table_of_0_4 */
} row_style;

void print_row(const row_printer *p, bool of_statics, const row_style *style);
