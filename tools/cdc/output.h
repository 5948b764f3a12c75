/* output.h: the standard output of ilion-cdc, and when its checkpoints are saved.
 *
 * A checkpoint is saved only after its lines are safe: synced to the file, or taken from the pipe
 * or the Unix socket. Of a network socket it is only known that the other host has received them.
 *
 * Owner:  embeds; output_done(). Errors: ERR_IO and others of errno. ERR_CANCELLED: a signal has
 *         arrived, and the output ends with a whole line.
 */
#pragma once
#include <signal.h>

#include "tools/cdc/reader.h"

typedef struct marked_checkpoint {
    checkpoint at;
    uint64_t written; /* bytes of output before it */
    bool is_unsaved;
} marked_checkpoint;

typedef struct output {
    sink sink;
    const char *path; /* of the checkpoint; NULL: none */
    const volatile sig_atomic_t *interrupted;
    bool is_pipe, is_socket, is_file;
    uint64_t written, synced;
    marked_checkpoint oldest, newest;
} output;

void output_init(output *o, const char *path, const volatile sig_atomic_t *interrupted);
/* If the output continues a file that ends within a line, as after a full disk, it removes that
 * part. The checkpoint is before it. Text of another program gets a newline instead. */
int output_end_last_line(output *o, err_info *e);
void output_done(output *o);
/* Waits a few seconds for the consumer, to save the last checkpoint. */
int output_finish(output *o, err_info *e);
