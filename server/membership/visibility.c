/* A node that has started is ready only once its live peers see it as up. Otherwise a rolling
 * restart would stop the next node while the others still do without this one. */
#include <stdio.h>

#include "server/membership/safeguards_internal.h"

enum { WAIT_US = 3000000, FIRST_POLL_US = 5000 };

void co_fn visibility_check(safeguards *s)
{
    node *n = s->node;
    ring *r = ring_ref(n->ring);
    arena a;
    arena_init(&a, 1024);
    peer_report *reports = arena_array(&a, peer_report, r->n_endpoints);
    unsigned count = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].alive && r->endpoints[i].placed)
            reports[count++].address = r->endpoints[i].address;
    if (count)
        gossiper_push(n->gossiper);
    peer_reports_ask(s, reports, count, &a);
    const char *unaware = "";
    for (unsigned i = 0; i < count; i++)
        if (reports[i].result < 0 || !reports[i].sees_asker_up)
            unaware = reports[i].address;
    snprintf(s->unaware_peer, sizeof s->unaware_peer, "%s", unaware);
    arena_done(&a);
    ring_unref(r);
}

void co_fn safeguards_await_visibility(safeguards *s)
{
    node *n = s->node;
    const int64_t until_us = env_mono_us(n->home) + WAIT_US;
    visibility_check(s);
    for (int64_t us = FIRST_POLL_US;
         *s->unaware_peer && node_is_in_cluster(n) && env_mono_us(n->home) + us < until_us;
         us += us / 2) {
        env_sleep_us(n->home, us);
        visibility_check(s);
    }
}

bool safeguards_is_visible(const node *n)
{
    return !n->cluster->safeguards || !*n->cluster->safeguards->unaware_peer;
}
