/* proxy.h: the header of the PROXY protocol, by which a load balancer names its client.
 *
 * Thread: any; pure.
 * Format: HAProxy's proxy-protocol.txt. Version 1 is a line of at most 107 bytes:
 *             PROXY TCP4|TCP6 source destination source-port destination-port CR LF
 *             PROXY UNKNOWN anything CR LF
 *         Version 2 is binary:
 *             signature (12) | u8 version and command | u8 family and transport | be16 length
 *             | source, destination, be16 source port, be16 destination port | extensions (TLVs)
 */
#pragma once
#include "base/bytes.h"
#include "base/errors.h"

enum { PROXY_PARSED_MAX = 107 }; /* proxy_parse never asks for more bytes */

typedef struct proxy_header {
    size_t length; /* of the whole header. Its end is not parsed if it has extensions. */
    /* The client's address, with an IPv4-mapped one as IPv4. It is empty if the header names no TCP
     * client, as in a health check (LOCAL, UNKNOWN). */
    char ip[48];
    uint16_t port;
} proxy_header;

/* Parses the first bytes of a connection. Returns 0, or ERR_PROTOCOL, or how many bytes it needs in
 * all to go on. That number never reaches beyond the end of a valid header. */
int proxy_parse(bytes first, proxy_header *ret, err_info *err);
