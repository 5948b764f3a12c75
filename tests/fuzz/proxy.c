/* The first bytes of a connection to a port for the PROXY protocol.
 *
 * The parser must decide the same whether it gets all bytes at once or only those that it asks for,
 * and must never ask for a byte of the client. */
#include "proto/proxy.h"

#include <arpa/inet.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The copy lets a sanitizer see a read beyond the first n bytes. */
static int parse_first(const uint8_t *data, size_t n, proxy_header *ret)
{
    uint8_t *copy autofree = xmalloc(n ? n : 1);
    if (n)
        memcpy(copy, data, n);
    return proxy_parse(bytes_of(copy, n), ret, &(err_info){0});
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    proxy_header whole = {0}, stepwise = {0};
    const int at_once = parse_first(data, size, &whole);
    size_t n = 0;
    int r;
    while ((r = parse_first(data, n, &stepwise)) > 0) {
        must((size_t)r > n && r <= PROXY_PARSED_MAX);
        if ((size_t)r > size) {
            must(at_once != 0);
            return 0;
        }
        n = (size_t)r;
    }
    must(r == at_once);
    if (r < 0)
        return 0;
    must(n <= stepwise.length && stepwise.length == whole.length);
    must(strcmp(stepwise.ip, whole.ip) == 0 && stepwise.port == whole.port);
    uint8_t address[16];
    must(!*whole.ip ||
         inet_pton(strchr(whole.ip, ':') ? AF_INET6 : AF_INET, whole.ip, address) == 1);
    return 0;
}
