/* holdings.h: follows the ring and the schema, and classifies this node's ranges (ledger.h).
 *
 * A range that the node loses is COPIED only if it took part in the streaming. One that it loses
 * while it is away is DOUBTFUL. What a cancelled change has brought is COPIED.
 *
 * It also holds back the purging of tombstones in tables that are still to receive older rows.
 *
 * Owner: the node's cluster. Thread: worker 0.
 */
#pragma once
#include "server/core/node.h"

typedef struct holdings holdings;

holdings *holdings_new(node *n);
holdings *holdings_free(holdings *h); /* NULL is fine; returns NULL */
/* Starts the background task. Call it when the node has announced itself. */
void holdings_start(holdings *h);
/* Brings the ledger up to date with the current ring, as the background task soon would. Returns
 * false if the node has not yet learned that ring's change completely. */
bool co_fn holdings_update(holdings *h);
