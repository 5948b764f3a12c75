/* input.h: the rows of all files that COPY FROM names, or of the lines behind it.
 *
 * Owner:  embeds; input_done().
 * Thread: one.
 * Errors: with a sentence that names the file.
 */
#pragma once
#include "tools/cqlsh/copy/layout.h"
#include "tools/terminal/encoding.h"

typedef struct input {
    shell *shell;
    const copy_options *options;
    const copy_target *target;
    arena *arena; /* for what lasts as long as the copy */
    csv_reader reader;
    decoder decoder;
    copy_layout layout; /* of the file that is read */
    char **paths;       /* NULL: the lines behind the statement */
    size_t n_paths, n_opened;
    int fd;
    bool begun, end; /* of that file: rows were taken; its bytes have all come */
    uint64_t rows, skipped;
} input;

/* patterns: names and wildcards between commas; NULL: STDIN. The first file is open then. */
int input_open(input *in, const char *patterns, err_info *e);
void input_done(input *in);
/* 1: a row; *ret_new: the first of a file, whose layout may be another. 0: the end. */
int input_next(input *in, csv_row *ret, bool *ret_new, err_info *e);
