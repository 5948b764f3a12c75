/* The replication strategies: which nodes are the replicas of a token, and how much each owns. */
#include "gossip/ring.h"

/* A keyspace that was created again, or altered without a ring change, has a later timestamp. */
const replication *ring_find_altered(const ring *r, const keyspace *ks)
{
    for (unsigned i = 0; i < r->n_altered; i++)
        if (r->altered[i].wanted_us > ks->placed_us && strcmp(r->altered[i].name, ks->name) == 0)
            return &r->altered[i].replication;
    return NULL;
}

const replication *ring_replication(const ring *r, const keyspace *ks)
{
    const replication *rep;
    return keyspace_is_replicated(ks) && ring_find_replication(r, ks, &rep, NULL) == 0 ? rep : NULL;
}

bool replicas_contain(const uint16_t *list, unsigned n, unsigned endpoint)
{
    for (unsigned i = 0; i < n; i++)
        if (list[i] == endpoint)
            return true;
    return false;
}

static unsigned simple_replicas(const ring *r, int factor, unsigned first, uint16_t *out)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->n_tokens && n < (unsigned)factor && n < r->n_endpoints; i++) {
        uint16_t e = r->tokens[(first + i) % r->n_tokens].endpoint;
        if (!replicas_contain(out, n, e))
            out[n++] = e;
    }
    return n;
}

/* OldNetworkTopologyStrategy: the first node on the ring, the next one in another data center, and
 * the next one in another rack of the same data center. Further replicas follow in ring order. */
static unsigned old_topology_replicas(const ring *r, int factor, unsigned first, uint16_t *out)
{
    const endpoint *head = &r->endpoints[r->tokens[first].endpoint];
    bool other_dc = false, other_rack = false;
    unsigned n = 0, want = (unsigned)factor < r->n_endpoints ? (unsigned)factor : r->n_endpoints;
    for (unsigned i = 0; i < r->n_tokens && n < want; i++) {
        uint16_t at = r->tokens[(first + i) % r->n_tokens].endpoint;
        const endpoint *e = &r->endpoints[at];
        bool dc_differs = strcmp(e->dc, head->dc), rack_differs = strcmp(e->rack, head->rack);
        if (i == 0 || (dc_differs ? !other_dc : rack_differs && !other_rack)) {
            out[n++] = at;
            other_dc |= dc_differs;
            other_rack |= !dc_differs && rack_differs;
        }
    }
    for (unsigned i = 0; i < r->n_tokens && n < want; i++) {
        uint16_t at = r->tokens[(first + i) % r->n_tokens].endpoint;
        if (!replicas_contain(out, n, at))
            out[n++] = at;
    }
    return n;
}

/* Sets *ret_in if x is in the list. The loop has no branches because they would be
 * unpredictable. */
static bool is_rack_used(const ring *r, const uint16_t *list, unsigned n, uint16_t x, bool *ret_in)
{
    bool used = false, in = false;
    for (unsigned i = 0; i < n; i++) {
        used |= r->sites[list[i]].rack == r->sites[x].rack;
        in |= list[i] == x;
    }
    *ret_in = in;
    return used;
}

/* Walks the ring for one data center. A rack is used twice only as often as the replication factor
 * exceeds the number of racks (Cassandra's acceptable rack repeats). */
static unsigned dc_replicas(const ring *r, unsigned dc, int factor, unsigned first, uint16_t *out)
{
    ring_dc all = r->dcs[dc];
    unsigned want = (unsigned)factor < all.nodes ? (unsigned)factor : all.nodes, n = 0;
    unsigned repeats = (unsigned)factor > all.racks ? (unsigned)factor - all.racks : 0;
    for (unsigned i = 0, at = first; i < r->n_tokens && n < want; i++, at++) {
        at = at == r->n_tokens ? 0 : at;
        uint16_t e = r->tokens[at].endpoint;
        bool in, rack_used = is_rack_used(r, out, n, e, &in);
        if ((r->sites[e].dc != dc) | in | (rack_used & !repeats))
            continue;
        repeats -= rack_used;
        out[n++] = e;
    }
    return n;
}

static unsigned topology_replicas(const ring *r, const replication *rep, unsigned first,
                                  uint16_t *out)
{
    unsigned n = 0;
    for (unsigned i = 0; i < rep->n_dcs; i++)
        for (unsigned dc = 0; dc < r->n_dcs; dc++)
            if (!strcmp(r->dcs[dc].name, rep->dcs[i].dc))
                n += dc_replicas(r, dc, rep->dcs[i].factor, first, out + n);
    return n;
}

unsigned ring_replicas(const ring *r, const replication *rep, bytes token, uint16_t *out)
{
    if (rep->strategy == STRATEGY_LOCAL || !r->n_tokens) {
        out[0] = (uint16_t)r->local;
        return rep->strategy == STRATEGY_LOCAL ||
               r->endpoints[r->local].status != ENDPOINT_COORDINATOR;
    }
    unsigned first = ring_find(r, token);
    if (rep->strategy == STRATEGY_SIMPLE)
        return simple_replicas(r, rep->factor, first, out);
    if (rep->strategy == STRATEGY_OLD_TOPOLOGY)
        return old_topology_replicas(r, rep->factor, first, out);
    return topology_replicas(r, rep, first, out);
}

const ring *ring_before(const ring *r)
{
    return r->change.step == STEP_SWITCHED ? r->other : r;
}

const ring *ring_after(const ring *r)
{
    return r->change.step == STEP_STREAMING ? r->other : r;
}

void ring_shares(const ring *r, const replication *rep, double *out)
{
    uint16_t replicas[RING_NODES_MAX];
    memset(out, 0, r->n_endpoints * sizeof *out);
    if (r->n_tokens == 0)
        out[r->local] = 1;
    for (unsigned i = 0; i < r->n_tokens; i++) {
        bytes before = r->tokens[i ? i - 1 : r->n_tokens - 1].token, token = r->tokens[i].token;
        double share = r->n_tokens == 1 ? 1.0 : token_share(r->partitioner, before, token);
        for (unsigned k = ring_replicas(r, rep, token, replicas); k-- > 0;)
            out[replicas[k]] += share;
    }
}

double ring_ownership(const ring *r, const replication *rep, unsigned endpoint)
{
    double all[RING_NODES_MAX];
    ring_shares(r, rep, all);
    return all[endpoint];
}
