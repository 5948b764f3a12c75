/* channel.h: native protocol messages on a socket, with any number of requests in flight.
 *
 * Responses arrive in any order and carry the stream id of their request. After the handshake of
 * version 5, messages travel in checksummed frames. A body is valid until the next call.
 *
 * Owner:  embeds; channel_done(). The client owns the socket.
 * Thread: one.
 */
#pragma once
#include "proto/native/native.h"
#include "tools/client/socket.h"

typedef struct channel {
    socket_tcp *socket;
    int version;
    bool checked;
    buf out;     /* unsent from `sent` on */
    buf in;      /* received messages; those from `taken` on were not returned yet */
    buf wrapped; /* incomplete frames */
    size_t sent, taken;
} channel;

/* For a new connection; drops what was in flight on the old one. */
void channel_start(channel *c, socket_tcp *s, int version);
void channel_done(channel *c);
/* Begins a request. The caller appends its body to c->out, and then calls channel_end(). */
size_t channel_begin(channel *c, native_opcode op, int16_t stream);
void channel_end(channel *c, size_t at);
/* Queues a complete message. */
void channel_put(channel *c, bytes message);
/* Sends as much as possible without blocking. */
int channel_send(channel *c, err_info *e);
/* Returns 1 for a response, 0 if none has arrived yet, or a negative err_t. It returns 0 only with
 * deadline 0, which does not block. */
int channel_next(channel *c, int64_t deadline, native_header *h, bytes *body, err_info *e);
