/* channel.h: a connection of the binary protocol with any number of requests under way.
 *
 * Answers come in any order; `stream` tells which is which. Since the handshake of version 5,
 * messages travel in checked frames. Bodies live until the next call.
 *
 * Owner:  embeds; channel_done(). The socket is its client's.
 * Thread: one.
 */
#pragma once
#include "proto/native/native.h"
#include "tools/client/socket.h"

typedef struct channel {
    socket_tcp *socket;
    int version;
    bool checked;
    buf out;     /* from `sent` on still to go */
    buf in;      /* messages, from `taken` on not yet given out */
    buf wrapped; /* frames that have not come whole */
    size_t sent, taken;
} channel;

/* For a new connection; what was under way on the old one is forgotten. */
void channel_start(channel *c, socket_tcp *s, int version);
void channel_done(channel *c);
/* The request's body follows in c->out; then channel_end(). */
size_t channel_begin(channel *c, native_opcode op, int16_t stream);
void channel_end(channel *c, size_t at);
/* A whole message. */
void channel_put(channel *c, bytes message);
/* As much as goes without waiting. */
int channel_send(channel *c, err_info *e);
/* 1: an answer; 0: none yet (only when deadline is 0: without waiting); or a negative err_t. */
int channel_next(channel *c, int64_t deadline, native_header *h, bytes *body, err_info *e);
