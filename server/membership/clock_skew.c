#include "server/membership/clock_skew.h"

#include <stdlib.h>

#include "server/membership/cluster_internal.h"
#include "server/membership/safeguards_internal.h"

enum { WARN_EVERY_US = 600000000 };

static clock_sample *find_sample(const safeguards *s, const endpoint *peer)
{
    for (size_t i = 0; i < s->clocks.n; i++)
        if (uuid_eq(s->clocks.p[i].host, peer->host_id))
            return s->clocks.p[i].generation == peer->generation ? &s->clocks.p[i] : NULL;
    return NULL;
}

int64_t clock_epoch_us(const node *n)
{
    return env_now_us(n->home) - env_tick_ns(n->home) / 1000;
}

/* Corrects the measurement for the steps that this node's clock has made since. */
static clock_skew skew_of_sample(const node *n, const clock_sample *x)
{
    int64_t offset_us = x->offset_us - (clock_epoch_us(n) - x->epoch_us);
    int64_t threshold_us = n->config->clock_skew_warn_threshold_ms * 1000;
    int64_t least_us = llabs(offset_us) - x->round_trip_us / 2;
    int64_t certain_us = least_us <= 0 ? 0 : offset_us < 0 ? -least_us : least_us;
    return (clock_skew){offset_us, least_us > threshold_us, certain_us};
}

bool clock_skew_of(const node *n, const endpoint *peer, clock_skew *ret)
{
    const clock_sample *x = peer->alive ? find_sample(n->cluster->safeguards, peer) : NULL;
    if (x && x->measured)
        *ret = skew_of_sample(n, x);
    return x && x->measured;
}

const endpoint *clock_skew_largest(const node *n, const ring *r, clock_skew *ret)
{
    const endpoint *largest = NULL;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        clock_skew skew;
        if (!clock_skew_of(n, &r->endpoints[i], &skew) ||
            (largest && llabs(skew.offset_us) <= llabs(ret->offset_us)))
            continue;
        largest = &r->endpoints[i];
        *ret = skew;
    }
    return largest;
}

/* ---- measuring ---- */

/* Puts the samples in the order of the ring's endpoints, and drops those of earlier generations. */
static void follow_ring(safeguards *s, const ring *r)
{
    bool same = s->clocks.n == r->n_endpoints;
    for (unsigned i = 0; i < r->n_endpoints && same; i++)
        same = uuid_eq(s->clocks.p[i].host, r->endpoints[i].host_id) &&
               s->clocks.p[i].generation == r->endpoints[i].generation;
    if (same)
        return;
    clock_sample *samples = xmalloc(r->n_endpoints * sizeof *samples);
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        const clock_sample *old = find_sample(s, e);
        samples[i] = old ? *old : (clock_sample){.host = e->host_id, .generation = e->generation};
    }
    vec_done(&s->clocks);
    s->clocks.p = samples;
    s->clocks.n = s->clocks.cap = r->n_endpoints;
}

/* All peers that were never asked, or else the one that was asked least recently. */
unsigned clock_skew_choose(safeguards *s, const ring *r, const endpoint **ret, unsigned max)
{
    unsigned n = 0, oldest = r->local;
    follow_ring(s, r);
    for (unsigned i = 0; i < r->n_endpoints && n < max; i++) {
        const clock_sample *x = &s->clocks.p[i];
        if (i == r->local || !r->endpoints[i].alive)
            continue;
        if (!x->asked_us)
            ret[n++] = &r->endpoints[i];
        else if (oldest == r->local || x->asked_us < s->clocks.p[oldest].asked_us)
            oldest = i;
    }
    if (!n && oldest != r->local)
        ret[n++] = &r->endpoints[oldest];
    return n;
}

static void log_skew(const safeguards *s, const endpoint *peer, clock_sample *x)
{
    env *home = s->node->home;
    clock_skew skew = skew_of_sample(s->node, x);
    if (!skew.excessive || (x->warned_us && env_mono_us(home) - x->warned_us < WARN_EVERY_US))
        return;
    x->warned_us = env_mono_us(home);
    log_warn(home->log,
             "Clock skew: the clock of /%s is %.3f s %s this node's. Later writes can lose to "
             "earlier ones, and TTLs expire at the wrong time. Synchronize the clocks of all nodes "
             "(check with chronyc tracking or timedatectl)",
             peer->address, (double)llabs(skew.offset_us) / 1e6,
             skew.offset_us > 0 ? "ahead of" : "behind");
}

void clock_skew_record(safeguards *s, const endpoint *peer, const peer_report *report)
{
    clock_sample *x = find_sample(s, peer);
    x->asked_us = env_mono_us(s->node->home);
    if (report->result < 0)
        return;
    x->measured = true;
    x->offset_us = report->clock_offset_us;
    x->round_trip_us = report->round_trip_us;
    x->epoch_us = clock_epoch_us(s->node);
    log_skew(s, peer, x);
}
