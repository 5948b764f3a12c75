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

typedef enum writer_intent {
    INTENT_RENEW,     /* only renews this node's record */
    INTENT_CLAIM,     /* also claims a destination that has no owner */
    INTENT_DELETE,    /* the same, but succeeds if there is no space for this node's record */
    INTENT_TAKE_OVER, /* also displaces another owner, or another data directory of this host id */
    INTENT_FOLLOW     /* the leader of a backup has passed its check as a writer of `cluster` */
} writer_intent;
/* `cluster` is NULL, except with INTENT_FOLLOW. */
int co_fn writer_check(backup_task *t, writer_intent i, const uuid *cluster);
/* Whether the last check has passed, or has found another writer. */
bool writer_is_accepted(const writer *w);
bool writer_is_refused(const writer *w);
/* Why the last check has refused this node's key or settings, or NULL. Valid until a suspension. */
const char *writer_problem(const writer *w);
