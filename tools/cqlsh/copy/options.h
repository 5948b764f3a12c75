/* options.h: the options of COPY. In order of precedence, they come from WITH, the sections of
 * CONFIGFILE or cqlshrc ([copy], [copy-from], [copy:ks.table], [copy-from:ks.table]; the later
 * wins), and the defaults.
 *
 * Owner:  strings live in the arena, the statement or the cqlshrc.
 * Thread: any; pure but for the file.
 */
#pragma once
#include "tools/cqlsh/config/options.h"
#include "tools/cqlsh/copy/csv.h"
#include "tools/cqlsh/copy/statement.h"

typedef struct copy_options {
    /* FROM and TO */
    const char *delimiter, *quote, *escape; /* delimiter is NULL if it was not specified */
    const char *header;                     /* "true", "false", or NULL if not specified */
    const char *escape_formulas;            /* "true", "false" */
    const char *null, *time_format, *decimal, *thousands, *truth, *encoding, *rate_file;
    int64_t attempts_max;
    double report_every_s;
    /* FROM */
    int64_t rows_per_s, rows_max, skip_rows, ttl_s, parse_errors_max, insert_errors_max;
    const char *skip_columns, *error_file;
    /* TO */
    int64_t page_rows, page_timeout_s, file_rows, float_digits, double_digits;
    const char *begin_token, *end_token;
} copy_options;

int copy_options_read(const copy_statement *s, const options_shell *shell, arena *a,
                      copy_options *ret, err_info *e);
int copy_options_dialect(const copy_options *o, csv_dialect *ret, err_info *e);
/* Gets the words for false and true from BOOLSTYLE. */
int copy_options_truth(const copy_options *o, arena *a, const char *ret[2], err_info *e);
