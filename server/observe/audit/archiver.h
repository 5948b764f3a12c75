/* archiver.h: runs archive_command for each rolled file of the audit log, oldest first.
 *
 * A file whose command still fails after the retries stays as it is. It is tried again after the
 * next audit_archiver_start.
 *
 * Owner:  audit_archiver_start allocates, audit_archiver_stop frees.
 * Thread: that of its env.
 */
#pragma once
#include "runtime/env.h"

typedef struct audit_archiver audit_archiver;

/* The command is split at blanks, and %path stands for the file. No shell is involved. `dir` must
 * outlive the archiver. Returns NULL if the command is blank. */
audit_archiver *audit_archiver_start(env *e, const char *dir, const char *command, int64_t retries);
/* Call it when a file has been rolled. `a` may be NULL. */
void audit_archiver_wake(audit_archiver *a);
/* Kills a running command. NULL is fine; returns NULL. */
audit_archiver *co_fn audit_archiver_stop(audit_archiver *a);
