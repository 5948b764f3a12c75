/* barred.h: a node whose operator has chosen no authenticator serves only its own machine. */
#pragma once
#include "runtime/peers.h"
#include "server/core/node.h"

static inline bool node_bars(const node *n, stream *s)
{
    return n->config->is_private && !stream_peer_is_local(s);
}

static inline int node_refuse_barred(err_info *err)
{
    return err_set(err, ERR_UNAUTHORIZED, "This node " CONFIG_PRIVATE_TEXT);
}
