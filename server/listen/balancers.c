#include "server/listen/balancers.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/must.h"
#include "cql/auth/cidr.h"
#include "proto/proxy.h"
#include "runtime/preamble.h"

struct balancers {
    _Atomic uint64_t refused;
    size_t n_networks;
    cidr networks[];
};

/* ---- trusted networks ---- */

int balancers_new(const config *c, logger *log, balancers **ret, err_info *err)
{
    const config_list *given = &c->proxy_networks;
    balancers *b = xzalloc(sizeof *b + given->n * sizeof *b->networks);
    b->n_networks = given->n;
    for (size_t i = 0; i < given->n; i++) {
        const char *text = given->p[i];
        if (!cidr_parse_address(bytes_str(text), &b->networks[i]) &&
            cidr_parse(text, &b->networks[i], NULL) < 0) {
            free(b);
            return err_set(err, ERR_CONFIG,
                           "proxy_protocol_trusted_networks: '%.100s' is not an IP address or a "
                           "network. Write a list such as [10.0.0.5, 10.0.1.0/24]",
                           text);
        }
        if (b->networks[i].prefix_bits == 0)
            log_warn(log,
                     "proxy_protocol_trusted_networks has %s, so any client that reaches a PROXY "
                     "port can claim any address. List only the load balancers",
                     text);
    }
    *ret = b;
    return 0;
}

balancers *balancers_free(balancers *b)
{
    free(b);
    return NULL;
}

int balancers_check(env *home, const config *c, err_info *err)
{
    (void)home;
    balancers *b = NULL;
    int r = balancers_new(c, NULL, &b, err);
    balancers_free(b);
    return r;
}

static bool is_trusted(const balancers *b, const char *ip)
{
    cidr address;
    if (!cidr_parse_address(bytes_str(ip), &address))
        return false;
    for (size_t i = 0; i < b->n_networks; i++)
        if (cidr_contains(&b->networks[i], &address))
            return true;
    return false;
}

/* ---- the header ---- */

static int co_fn skip_bytes(stream *s, size_t n, int64_t deadline)
{
    uint8_t unused[1024];
    int r = 0;
    for (size_t done = 0; done < n && r == 0; done += sizeof unused)
        r = stream_read_preamble(s, unused, MIN(n - done, sizeof unused), deadline);
    return r;
}

static int co_fn read_header(stream *s, int64_t deadline, proxy_header *ret, err_info *err)
{
    uint8_t first[PROXY_PARSED_MAX] = {0};
    size_t n = 0;
    int need;
    while ((need = proxy_parse(bytes_of(first, n), ret, err)) > 0) {
        int r = stream_read_preamble(s, first + n, (size_t)need - n, deadline);
        if (r < 0)
            return r;
        n = (size_t)need;
    }
    return need < 0 ? need : skip_bytes(s, ret->length - n, deadline);
}

/* Whether the header's address can be used as the client's. A forwarded loopback address means the
 * balancer's machine, so it must not pass for the node's. Only a balancer on the node's machine can
 * tell clients at 127.0.0.2 and beyond apart. */
static bool names_client(const proxy_header *h, const char *balancer)
{
    static const char *const never[] = {"", "0.0.0.0", "::", "127.0.0.1", "::1"};
    for (size_t i = 0; i < ARRAY_LEN(never); i++)
        if (strcmp(h->ip, never[i]) == 0)
            return false;
    return !address_is_loopback(h->ip) || address_is_loopback(balancer);
}

/* ---- accepting ---- */

/* Logs the first 16 refusals and then every power of two, so that a flood does not fill the log. */
static void note_refusal(balancers *b, stream *s, logger *log, const char *why)
{
    const uint64_t refused = atomic_fetch_add(&b->refused, 1) + 1;
    if (refused <= 16 || (refused & (refused - 1)) == 0)
        log_warn(log, "Refused %s on a PROXY port (%llu since the start): %s", stream_peer(s),
                 (unsigned long long)refused, why);
}

bool co_fn balancers_accept(balancers *b, worker *w, stream *s, client_port port)
{
    if (!is_trusted(b, stream_peer_ip(s))) {
        note_refusal(b, s, w->env->log, "it is not in proxy_protocol_trusted_networks");
        return false;
    }
    const int64_t deadline = env_mono_us(w->env) + w->node->config->proxy_header_timeout_ms * 1000;
    proxy_header h = {0};
    err_info why = {0};
    connection c = {0}; /* registered so that a stop can close it */
    worker_add(w, &c, s, port);
    int r = c.closing ? ERR_CLOSED : read_header(s, deadline, &h, &why);
    worker_remove(w, &c);
    /* A connection that just ends is not logged, because health checks do that. */
    if (r == ERR_PROTOCOL)
        note_refusal(b, s, w->env->log, why.text);
    if (r == ERR_TIMEOUT)
        note_refusal(b, s, w->env->log,
                     "it sent no whole PROXY header within proxy_protocol_header_timeout");
    if (r < 0 || c.closing)
        return false;
    if (names_client(&h, stream_peer_ip(s)))
        stream_set_peer(s, h.ip, h.port);
    return true;
}

uint64_t balancers_refused(const balancers *b)
{
    return b->refused;
}
