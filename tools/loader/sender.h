/* sender.h: sends mutations to the cluster in batches, over several connections.
 *
 * Batches are retried after timeouts, and on another host if a connection fails. A batch that a
 * node calls invalid is sent again row by row, and the invalid rows go to the handler.
 *
 * Owner:  sender_free().
 * Thread: one.
 * Errors: ERR_INVALID: a node has refused a batch for another reason;
 *         sender_flush() clears this. ERR_UNAVAILABLE: the
 *         retries are exhausted, and the sender is of no further use.
 */
#pragma once
#include "tools/loader/cluster.h"
#include "tools/loader/refusals.h"

typedef struct sender sender;

sender *sender_new(const loader_options *o, refusal_handler refused);
sender *sender_free(sender *s); /* NULL is fine; returns NULL */
/* Mutations between two flushes are of one table, and those of one partition are consecutive. */
int sender_add(sender *s, const table *t, const mutation *m, err_info *err);
/* Waits until the cluster has stored everything that was added. */
int sender_flush(sender *s, err_info *err);
