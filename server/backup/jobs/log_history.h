/* log_history.h: the gaps of this node's uploaded commit log, and the nodes that it has shared a
 * ring with. The node stores them, because it may not reach the destination, and repeats them in
 * every status (catalog/log_status.h).
 *
 * Owner:  embeds in the shipper. Thread: worker 0.
 */
#pragma once
#include "server/backup/catalog/log_status.h"
#include "server/core/node.h"

typedef struct log_history {
    node *node;
    log_status status; /* only members, gaps and clock_error_ms */
    log_member members[LOG_MEMBERS_MAX];
    log_gap gaps[LOG_GAPS_MAX];
    int64_t replaced_ms; /* when this node replaced a data directory whose status is still unread */
    bool is_saved;
    /* References to the schema at clock.seen_ms, and to the schema when the last backup or this run
     * began (backed_up). */
    schema *schema, *backed_up;
    struct {
        bool is_doubtful;                 /* it differs from those of most peers */
        int64_t compared_ms;              /* when that was last known */
        int64_t seen_ms;                  /* the time of the last observation */
        int64_t epoch_ms, first_epoch_ms; /* clock_epoch_us then, and before all steps */
        int64_t stepped_ms;               /* when those two began to differ; 0 if they are equal */
    } clock;
} log_history;

void co_fn log_history_load(log_history *h, node *n);      /* does nothing if it is loaded */
int co_fn log_history_save(log_history *h, err_info *err); /* if it has changed */

/* Looks at the ring, the schema and the clocks. Call it every second, and before a status is
 * written. */
void log_history_observe(log_history *h);
void log_history_add_gap(log_history *h, log_gap gap);
/* Adds a GAP_UNLOGGED for a table that has changed outside the commit log, which ends the
 * restorable period. It adds none for a table that a restore of the whole backup would leave
 * out. */
void log_history_note_unlogged(log_history *h, const uuid *id);
/* Takes account of the status that the destination has for this host id. */
void log_history_continue(log_history *h, const log_status *found);
