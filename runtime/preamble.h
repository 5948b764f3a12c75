/* preamble.h: what a load balancer sends on an accepted stream ahead of its client's bytes.
 *
 * Use these functions before any other input, and before stream_secure.
 *
 * Thread: the stream's worker.
 */
#pragma once
#include "runtime/env.h"

/* Reads exactly n bytes. Unlike stream_wait, it leaves all further bytes in the socket, where a TLS
 * handshake expects them. It has the errors of stream_wait. */
int co_fn stream_read_preamble(stream *s, uint8_t *to, size_t n, int64_t deadline);
/* Replaces the address that stream_peer and stream_peer_ip return, and that TLS verifies. */
void stream_set_peer(stream *s, const char *ip, uint16_t port);
