/* layout.h: the layout of an input file: its delimiter, where its data begins, and which field
 * belongs to which column.
 *
 * The user's options take precedence. The rest is inferred from the first rows. A line that names
 * columns, possibly below a title, is the header and maps fields to columns. The delimiter is the
 * one that gives rows of the right length.
 *
 * Owner:  fields live in the arena.
 * Thread: any; pure.
 */
#pragma once
#include "tools/cqlsh/copy/csv.h"
#include "tools/cqlsh/copy/options.h"
#include "tools/cqlsh/copy/target.h"

typedef struct copy_layout {
    char delimiter;
    bool blanks;          /* a space follows each delimiter */
    uint32_t skip;        /* rows before the data */
    uint64_t header_line; /* 0 if no line names columns */
    bytes header;         /* the text of the header line */
    uint32_t n;
    const copy_column **fields; /* NULL for a field that has no column, or is in SKIPCOLS */
} copy_layout;

/* The reader must have been fed the first rows. Set `end` if it has the whole file. */
int copy_layout_find(const csv_reader *r, bool end, const copy_target *t, const copy_options *o,
                     arena *a, copy_layout *ret, err_info *e);
