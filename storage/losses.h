/* losses.h: signs that this node has lost acknowledged writes while it was stopped.
 *
 * The manifest has an edition, which rises with each edit. A layer above logs it from time to time.
 * If the commit log later has a higher one than the manifest, the data directory was rolled back.
 *
 * Thread: worker 0. Format: docs/internals/formats.md, "manifest" and "commit log".
 */
#pragma once
#include "runtime/env.h"
#include "storage/core/options.h"

typedef struct storage_losses {
    /* A damaged log stopped an earlier start, so a segment may have been moved away. */
    bool had_damaged_log;
    bool has_torn_log; /* a segment ends with bytes that are not a record */
    /* If has_torn_log is set, every write from before this time has survived; 0: unknown. */
    int64_t torn_since_s;
} storage_losses;

storage_losses storage_get_losses(const storage *s);
/* Returns the approximate time of the last edit in milliseconds, or 0 if there is no edition. */
uint64_t storage_edition(const storage *s);
/* Call this once the losses are durably recorded. Until then the edition stays as it is, so that
 * the next start finds them again. */
void storage_accept_losses(storage *s);

/* ---- within storage/ ---- */
/* Takes the result of reading the commit log, and returns it. */
int losses_note_log(storage *s, int result);
