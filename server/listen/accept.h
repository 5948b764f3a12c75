/* accept.h: what a new connection speaks, and who serves it. */
#pragma once
#include "server/core/node.h"

/* on_accept of the binary protocol's port; arg: worker. */
void co_fn accept_native(void *arg, stream *s);
/* The port that serves all: the first bytes tell framed Thrift, unframed Thrift and the binary
 * protocol apart. */
void co_fn accept_any(void *arg, stream *s);

/* The on_accept callbacks of the ports on which a PROXY header comes first; arg: worker. */
void co_fn accept_proxied_native(void *arg, stream *s);
void co_fn accept_proxied_native_tls(void *arg, stream *s);
void co_fn accept_proxied_any(void *arg, stream *s);
