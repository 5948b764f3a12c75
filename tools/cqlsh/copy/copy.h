/* copy.h: COPY TO and COPY FROM, between tables and files. */
#pragma once
#include "tools/cqlsh/copy/options.h"
#include "tools/cqlsh/copy/target.h"

/* Runs a COPY command. `text` is the whole statement. */
void copy_run(shell *s, bytes text);

/* ---- for the files of this folder ---- */
/* Tries to reconnect up to MAXATTEMPTS times, with growing pauses, because a node that restarts is
 * soon available again. */
int copy_reconnect(shell *s, const copy_options *o, err_info *e);
/* The arena `a` must last for the whole COPY. */
void copy_from(shell *s, const copy_target *t, const copy_options *o, const char *file, arena *a);
void copy_to(shell *s, const copy_target *t, const copy_options *o, const char *file, arena *a);
