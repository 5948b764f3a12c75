/* writer.h: whether this node may write to the destination (docs/internals/backups.md).
 *
 * A destination belongs to one cluster, and a host id in it to one data directory. A node learns
 * its cluster's id from the destination, or from the leader of a backup, and stores it.
 *
 * Owner:  embeds, one per node. Thread: worker 0.
 * Errors: ERR_UNAUTHORIZED says who the writer is; ERR_TIMEOUT: that is not known yet;
 *         ERR_CONFIG: the node lacks the destination's key, or has another destination.
 */
#pragma once
#include "server/backup/catalog/task.h"

enum { LEFT_TOKENS_MAX = 8 };

typedef struct writer_state {
    uuid host, cluster;
    uint64_t data_inode;
    /* The token that the destination is known to have had, and that of this run. */
    uint64_t confirmed, token;
    /* A hash of the backup_destination last written to, and the inode of its directory. */
    uint64_t destination, destination_inode;
    /* The tokens that were left in earlier destinations, the latest first. Unused entries are 0. */
    uint64_t left[LEFT_TOKENS_MAX];
} writer_state;

typedef struct writer {
    node *node;
    co_mutex checking;
    writer_state state;
    bool is_saved;
    uint64_t site;
    int64_t rival_seen_ms; /* in this node's record, while another site may still renew it */
    /* Other files may read these results of the last check. */
    bool is_accepted, is_refused; /* the check has passed; the check has found another writer */
    err_info problem; /* why the check has refused this node's key or settings, if it has */
} writer;

void writer_init(writer *w, node *n);
void co_fn writer_load(writer *w); /* before any check */
/* The background task that renews this node's record; arg is the writer. */
void co_fn writer_keep_renewing(void *arg);

typedef enum writer_intent {
    INTENT_RENEW,     /* only renews this node's record */
    INTENT_CLAIM,     /* also claims a destination that has no owner */
    INTENT_DELETE,    /* like INTENT_CLAIM, but succeeds without space for this node's record */
    INTENT_TAKE_OVER, /* also displaces another owner, or another data directory of this host id */
    INTENT_FOLLOW     /* the leader of a backup has passed its check as a writer of `cluster` */
} writer_intent;
/* Checks that this node may write to the destination, and renews or claims it as the intent says.
 * `cluster` is NULL, except with INTENT_FOLLOW. */
int co_fn writer_check(backup_task *t, writer_intent i, const uuid *cluster);
