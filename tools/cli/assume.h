/* assume.h: types of keys, names and values that the user has declared and the server does not
 * know.
 *
 * The `assume` command declares the types of a column family. Functions declare the types of single
 * columns: a column that was set with utf8('x') is shown as text from then on. The types from
 * `assume` are saved in ~/.cassandra/assumptions.json.
 */
#pragma once
#include "model/type/type.h"
#include "tools/cli/family.h"

typedef enum assumed {
    ASSUMED_KEYS,
    ASSUMED_COMPARATOR,
    ASSUMED_SUB_COMPARATOR,
    ASSUMED_VALIDATOR,
    ASSUMED_COLUMN, /* the value of one column */
} assumed;

/* Returns the assumed type, or `otherwise` if there is none. `column` is BYTES_EMPTY except for
 * ASSUMED_COLUMN. */
const type *assume_type(cli *c, const thrift_cf_def *of, assumed what, bytes column,
                        const type *otherwise);
void assume_column(cli *c, const family *f, bytes column, const type *t);
void assume_load(cli *c);
/* Writes the assumptions to their file if there are new ones. */
void assume_save(cli *c);
