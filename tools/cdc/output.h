/* output.h: the standard output of ilion-cdc, and the checkpoint file that says how much of the log
 * it has delivered.
 *
 * A checkpoint is saved only after its lines are safe: synced to the file, or taken from the pipe.
 *
 * Owner:  embeds; output_done(). Errors: ERR_IO and others of errno; ERR_CORRUPT.
 * Format: one line, "ilion-cdc 1 LOG_ID POSITION_MS TTL_S".
 */
#pragma once
#include <signal.h>

#include "base/buf.h"
#include "base/errors.h"
#include "base/uuid.h"

typedef struct checkpoint {
    uuid log_id;
    int64_t position_ms; /* the changes before it are delivered */
    int32_t ttl_s;       /* of the log at that time */
} checkpoint;

/* ERR_NOT_FOUND: there is no such file. */
int checkpoint_load(const char *path, checkpoint *ret, err_info *e);

typedef struct marked_checkpoint {
    checkpoint at;
    uint64_t written; /* bytes of output before it */
    bool is_unsaved;
} marked_checkpoint;

typedef struct output {
    const char *path; /* of the checkpoint; NULL: none */
    const volatile sig_atomic_t *interrupted;
    bool is_pipe, is_file;
    buf lines; /* the caller appends whole lines */
    uint64_t written, synced;
    marked_checkpoint oldest, newest;
} output;

void output_init(output *o, const char *path, const volatile sig_atomic_t *interrupted);
void output_done(output *o);
int output_flush(output *o, err_info *e);
/* Declares that all lines before this checkpoint have been appended. This call or a later one saves
 * the checkpoint. */
int output_mark(output *o, const checkpoint *at, err_info *e);
/* Waits a few seconds for the pipe's reader, to save the last checkpoint. */
int output_finish(output *o, err_info *e);
