/* truncations.h: a truncated table's rows must not come back from other nodes.
 *
 * The nodes of a ring truncate a table one after the other. Who hands rows on meanwhile (a repair,
 * a hint, a read that found its replicas to differ) may have them from a node that has not yet, for
 * one that has. So a truncation has a time, the same on all nodes, and whoever hands rows on says
 * up to which truncation he knew the table when he began to gather them (message.since_us). A
 * replica refuses rows from before its own last truncation (ERR_TRUNCATE: try again later), and
 * gives none to somebody who knows of a newer one. What reads write back says nothing: it is passed
 * over for a while.
 *
 * After twice the time that a TRUNCATE may take a node no longer insists: either all have done it,
 * or it has failed and they must become equal again.
 *
 * Thread: any worker. Does not suspend.
 */
#pragma once
#include "coordinator/internal.h"
#include "gossip/messaging.h"

struct truncations *truncations_new(void);
struct truncations *truncations_free(struct truncations *all); /* returns NULL */

/* For a truncation that begins now: newer than the last. */
int64_t truncations_next(coordinator *c, env *e, const uuid *table);
/* Before this node's rows of the table go, and when they are gone. */
void truncations_begin(coordinator *c, env *e, const uuid *table, int64_t time_us);
void truncations_end(coordinator *c, const uuid *table, int64_t time_us);
/* For message.since_us of rows: the last truncation here, or this node's start. */
int64_t truncations_since(coordinator *c, const uuid *table);
/* For that of a question for rows: the truncation that this node insists on; 0: none. */
int64_t truncations_insisted(coordinator *c, env *e, const uuid *table);

/* Is the asker, who gathers rows of the table, to be given them? 0 or ERR_TRUNCATE. */
int truncations_check_read(coordinator *c, request *rq, const message *q, const uuid *table);
/* Are rows that came with the message to be written? 1, 0 (they are passed over), ERR_TRUNCATE. */
int truncations_check_rows(coordinator *c, request *rq, const message *q, const uuid *table);
