/* writer.h: whether this node may write to the destination (docs/internals/backups.md).
 *
 * A destination belongs to one cluster, and a host id in it to one data directory. A node learns
 * its cluster's id from the destination, or from the leader of a backup, and stores it.
 *
 * Owner:  one per node with a backup_destination. Thread: worker 0.
 * Errors: ERR_UNAUTHORIZED says who the writer is; ERR_TIMEOUT: that is not known yet;
 *         ERR_CONFIG: the node lacks the destination's key, or has another destination.
 */
#pragma once
#include "server/backup/catalog/task.h"

typedef struct writer writer;
/* Returns NULL if there is no destination. The functions below accept a NULL writer. */
writer *writer_new(node *n);
writer *writer_free(writer *w);    /* returns NULL */
void co_fn writer_load(writer *w); /* before any check */
/* Starts the coroutine that renews this node's record. */
void writer_start(writer *w, background *tasks);

/* Claims a destination that has no owner. */
int co_fn writer_check(backup_task *t);
/* Like writer_check, but also succeeds if the destination has no space for this node's record. */
int co_fn writer_check_deletion(backup_task *t);
/* Like writer_check, but also claims a destination that has another owner, and a host id that
 * another data directory has used. */
int co_fn writer_take_over(backup_task *t);
/* For a node in the ring of a leader that has passed its check as a writer of this cluster. */
int co_fn writer_follow(backup_task *t, const uuid *cluster);
/* Whether the last check has passed, or has found another writer. */
bool writer_is_accepted(const writer *w);
bool writer_is_refused(const writer *w);
/* Why the last check has refused this node's key or settings, or NULL. Valid until a suspension. */
const char *writer_problem(const writer *w);
