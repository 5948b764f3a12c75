/* sink.h: where COPY TO writes: a file, or several of MAXOUTPUTSIZE rows each, or stdout.
 *
 * Owner:  embeds; sink_close().
 */
#pragma once
#include <stdio.h>

#include "tools/cqlsh/copy/options.h"
#include "tools/terminal/encoding.h"

typedef struct sink {
    const copy_options *options;
    const char *path; /* NULL: stdout */
    FILE *file;
    encoder encoder;
    buf encoded;
    int64_t rows; /* in this file */
    unsigned files;
} sink;

int sink_open(sink *s, const copy_options *o, const char *path, err_info *e);
/* Writes n consecutive rows. ends[i] is the offset in `text` at which row i ends. */
int sink_put(sink *s, bytes text, const size_t *ends, size_t n, err_info *e);
int sink_close(sink *s, err_info *e);
