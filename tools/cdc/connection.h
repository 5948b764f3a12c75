/* connection.h: the source of the program ilion-cdc, a connection to one of the given nodes.
 *
 * Owner:  embeds; connection_done().
 * Errors: once a query has succeeded, lost connections are transient, and the next node is tried.
 *         ERR_CANCELLED: a signal has arrived.
 */
#pragma once
#include "tools/cdc/options.h"
#include "tools/cdc/source.h"
#include "tools/client/client.h"

typedef struct connection {
    source source;
    const follow_options *o;
    const volatile sig_atomic_t *interrupted;
    client client;
    unsigned node;
    bool has_worked, is_failing;
} connection;

void connection_init(connection *c, const follow_options *o,
                     const volatile sig_atomic_t *interrupted);
void connection_done(connection *c);
