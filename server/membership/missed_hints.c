/* Announces whether this node still awaits the hints from an absence (endpoint.awaits_hints). Until
 * it has them, counter shards and view updates must not be derived from its rows alone
 * (coordinator/order/counter.c, coordinator/placement/pairs.h).
 *
 * A peer is asked from when it appears as up, or most peers are silent, until it sees this node as
 * up and has no hints for it. So a restart and a network fault count, but dropped writes do not,
 * because the additional work would make an overload worse. A peer that goes down with hints still
 * counts. So do the writes without hints that a peer reports, until this node has fetched them. */
#include <sys/param.h>

#include "coordinator/holdings/holdings.h"
#include "server/membership/safeguards_internal.h"

enum { PARALLEL_REQUESTS = 32 };

static hint_source *find_source(const safeguards *s, const uuid *host)
{
    for (size_t i = 0; i < s->hints.sources.n; i++)
        if (uuid_eq(s->hints.sources.p[i].host, *host))
            return &s->hints.sources.p[i];
    return NULL;
}

static void remove_source(safeguards *s, hint_source *x)
{
    *x = s->hints.sources.p[--s->hints.sources.n];
}

static bool was_up(const ring *before, unsigned i, const endpoint *e)
{
    const bool is_in_place =
        i < before->n_endpoints && uuid_eq(before->endpoints[i].host_id, e->host_id);
    const endpoint *was = is_in_place ? &before->endpoints[i] : ring_host(before, &e->host_id);
    return was && was->alive && was->generation == e->generation;
}

static void add_source(safeguards *s, const endpoint *e)
{
    if (!find_source(s, &e->host_id))
        vec_push(&s->hints.sources, (hint_source){e->host_id});
}

static bool is_minority(const ring *r)
{
    unsigned n_placed = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        n_placed += r->endpoints[i].placed;
    return 2U * visibility_count_up(r) < MIN(n_placed, UINT8_MAX);
}

void missed_hints_see_ring(safeguards *s, const ring *now, const ring *before)
{
    if (!s->node->config->join_ring)
        return;
    for (unsigned i = 0; i < now->n_endpoints; i++) {
        const endpoint *e = &now->endpoints[i];
        if (i != now->local && e->alive && !was_up(before, i, e))
            add_source(s, e);
    }
    /* From the start of the absence, because requests can use the ring that ends it at once. */
    if (s->running && is_minority(now) && !s->hints.are_expected) {
        s->hints.are_expected = true;
        co_signal(s->node->home, &s->wake);
    }
}

static void announce(safeguards *s)
{
    const node *n = s->node;
    bool has_hints = false, all_have_answered = s->visibility.since_us && !s->visibility.is_pending;
    for (size_t i = s->hints.sources.n; i-- > 0;) {
        hint_source *x = &s->hints.sources.p[i];
        const endpoint *e = ring_host(n->ring, &x->host);
        has_hints |= e && x->has_hints;
        all_have_answered &= !e || !e->alive || x->has_hints;
        if (!e)
            remove_source(s, x);
    }
    s->hints.are_expected &= !all_have_answered || is_minority(n->ring);
    const bytes announced =
        member_value(gossip_self(gossiper_state(n->gossiper)), STATE_AWAITS_HINTS);
    const bool fetches = announced.n && n->coordinator->holdings->causes & CAUSE_UNHINTED;
    const bool awaits = has_hints || s->hints.are_expected || fetches;
    if (awaits != (announced.n > 0))
        gossiper_set(n->gossiper, STATE_AWAITS_HINTS, bytes_str(awaits ? "true" : ""));
}

void missed_hints_start(safeguards *s)
{
    const node *n = s->node;
    s->hints.are_expected =
        s->is_member && n->config->join_ring && gossip_size(gossiper_state(n->gossiper)) > 1;
    announce(s);
}

void missed_hints_expect(safeguards *s)
{
    const ring *r = s->node->ring;
    if (!s->node->config->join_ring)
        return;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local && r->endpoints[i].alive)
            add_source(s, &r->endpoints[i]);
    s->hints.are_expected = true;
    announce(s);
}

void missed_hints_record(safeguards *s, const peer_report *reports, unsigned n)
{
    for (const peer_report *p = reports; p < reports + n; p++) {
        hint_source *x = p->result == 0 ? find_source(s, &p->host) : NULL;
        if (x)
            x->has_hints = p->has_hints;
        if (x && !p->has_hints && p->n_up)
            remove_source(s, x);
    }
    announce(s);
}

void co_fn missed_hints_check(safeguards *s)
{
    peer_report reports[PARALLEL_REQUESTS];
    unsigned n = 0;
    announce(s);
    ring *r = ring_ref(s->node->ring);
    arena a;
    arena_init(&a, 1024);
    for (size_t i = 0; i < s->hints.sources.n && n < PARALLEL_REQUESTS; i++) {
        const endpoint *e = ring_host(r, &s->hints.sources.p[i].host);
        if (e && e->alive)
            reports[n++] = (peer_report){.address = e->address};
    }
    if (n)
        peer_reports_ask(s, reports, n, &a);
    missed_hints_record(s, reports, n);
    arena_done(&a);
    ring_unref(r);
}
