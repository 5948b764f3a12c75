#include "proto/proxy.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/buf.h"

#define V1_SIGNATURE "PROXY "
#define V2_SIGNATURE "\r\n\r\n\0\r\nQUIT\n"

enum { V1_FIELDS = 5, V2_FIXED_BYTES = 16 };
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21 };
enum { V2_TCP4 = 0x11, V2_TCP6 = 0x21, V2_LAST_FAMILY = 3, V2_LAST_TRANSPORT = 2 };

static int malformed(err_info *err, const char *what)
{
    return err_set(err, ERR_PROTOCOL, "its PROXY header has %s", what);
}

static void set_client(proxy_header *h, int family, const uint8_t *address, uint16_t port)
{
    static const uint8_t mapped[12] = {[10] = 0xff, 0xff};
    if (family == AF_INET6 && memcmp(address, mapped, sizeof mapped) == 0)
        inet_ntop(AF_INET, address + sizeof mapped, h->ip, sizeof h->ip);
    else
        inet_ntop(family, address, h->ip, sizeof h->ip);
    h->port = port;
}

/* ---- version 1 ---- */

static bool parse_port(const char *text, uint16_t *ret)
{
    const size_t digits = strspn(text, "0123456789");
    if (!digits || digits > 5 || text[digits] || (digits > 1 && *text == '0'))
        return false;
    const long port = strtol(text, NULL, 10);
    if (port > UINT16_MAX)
        return false;
    *ret = (uint16_t)port;
    return true;
}

/* Parses a PROXY protocol header of version 1, and stores the client's address and port in *h.
 * `line` is the text between the signature and CR LF. */
static int parse_fields(char *line, proxy_header *h, err_info *err)
{
    const char *fields[V1_FIELDS];
    for (size_t i = 0; i < V1_FIELDS; i++)
        fields[i] = line ? strsep(&line, " ") : "";
    if (strcmp(fields[0], "UNKNOWN") == 0)
        return 0;
    if (strcmp(fields[0], "TCP4") != 0 && strcmp(fields[0], "TCP6") != 0)
        return malformed(err, "an unknown protocol");
    const int family = strcmp(fields[0], "TCP4") == 0 ? AF_INET : AF_INET6;
    uint8_t source[16], destination[16];
    uint16_t source_port, destination_port;
    if (inet_pton(family, fields[1], source) != 1 || inet_pton(family, fields[2], destination) != 1)
        return malformed(err, "an invalid address");
    if (!parse_port(fields[3], &source_port) || !parse_port(fields[4], &destination_port))
        return malformed(err, "an invalid port");
    if (line)
        return malformed(err, "too many fields");
    set_client(h, family, source, source_port);
    return 0;
}

static int parse_v1(bytes in, proxy_header *h, err_info *err)
{
    const size_t start = strlen(V1_SIGNATURE), n = MIN(in.n, (size_t)PROXY_PARSED_MAX);
    const uint8_t *end = memchr(in.p, '\n', n);
    if (!end)
        return n < PROXY_PARSED_MAX ? (int)n + 1 : malformed(err, "more than 107 bytes");
    h->length = (size_t)(end - in.p) + 1;
    if (end[-1] != '\r')
        return malformed(err, "no CR before its LF");
    if (memchr(in.p, 0, h->length))
        return malformed(err, "a zero byte");
    char line[PROXY_PARSED_MAX] = "";
    memcpy(line, in.p + start, h->length - start - 2);
    return parse_fields(line, h, err);
}

/* ---- version 2 ---- */

static int parse_v2(bytes in, proxy_header *h, err_info *err)
{
    if (in.n < V2_FIXED_BYTES)
        return V2_FIXED_BYTES;
    const uint8_t command = in.p[12], protocol = in.p[13];
    h->length = V2_FIXED_BYTES + (size_t)get_be16(in.p + 14);
    if (command == V2_LOCAL)
        return 0;
    if (command != V2_PROXY)
        return malformed(err, "an unknown version or command");
    if (protocol >> 4 > V2_LAST_FAMILY || (protocol & 15) > V2_LAST_TRANSPORT)
        return malformed(err, "an unknown protocol");
    if (protocol != V2_TCP4 && protocol != V2_TCP6)
        return 0;
    const size_t address_bytes = protocol == V2_TCP4 ? 4 : 16;
    const size_t ports_at = V2_FIXED_BYTES + 2 * address_bytes, end = ports_at + 4;
    if (h->length < end)
        return malformed(err, "a length that is too short for its addresses");
    if (in.n < end)
        return (int)end;
    set_client(h, protocol == V2_TCP4 ? AF_INET : AF_INET6, in.p + V2_FIXED_BYTES,
               get_be16(in.p + ports_at));
    return 0;
}

/* ---- either version ---- */

static bool may_begin_with(bytes in, bytes signature)
{
    return memcmp(in.p, signature.p, MIN(in.n, signature.n)) == 0;
}

int proxy_parse(bytes first, proxy_header *ret, err_info *err)
{
    proxy_header h = {0};
    int r;
    if (!first.n)
        return 1;
    if (may_begin_with(first, BYTES_LIT(V1_SIGNATURE)))
        r = parse_v1(first, &h, err);
    else if (may_begin_with(first, BYTES_LIT(V2_SIGNATURE)))
        r = parse_v2(first, &h, err);
    else
        r = err_set(err, ERR_PROTOCOL,
                    "it sent no PROXY header. Enable the PROXY protocol in the load balancer, or "
                    "use the ordinary port");
    if (r == 0)
        *ret = h;
    return r;
}
