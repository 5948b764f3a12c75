#include "server/membership/allocation.h"

#include <math.h>
#include <stdlib.h>

/* Steps along the ring for all tokens together. Past that, a sample of the ranges is tried. */
enum { STEPS_MAX = 1000000, CANDIDATES_MIN = 8, NO_GAP = -1 };
/* A token keeps this fraction of a range from its ends. */
static const double MARGIN = 0.05;
/* Two lesser terms of the imbalance. The primary ranges matter to other replication factors. Ranges
 * of even size let later nodes take their share with few tokens. */
static const double PRIMARY_WEIGHT = 0.3, RANGE_WEIGHT = 0.15;

/* A token, represented by its first 8 bytes, which sort in ring order. */
typedef struct point {
    uint64_t at;
    uint16_t owner; /* index of the endpoint */
} point;

/* A node's share of the ring: of all replicas, or of the primary ones. */
typedef struct load {
    double share;
    double fixed, slope; /* a candidate adds fixed + slope * the size of its range */
    bool touched;
} load;

/* The ring of one data center. */
typedef struct model {
    const ring *ring;
    uint16_t self;
    uint64_t mask, random; /* mask: the size of the token space, minus one */
    unsigned factor, rack_repeats;
    unsigned n;
    point *points;    /* ascending; has space for the new tokens */
    uint16_t *racks;  /* by endpoint */
    unsigned *tokens; /* by endpoint: how many it has */
    load *loads;      /* two for each endpoint */
    unsigned n_touched, *touched;
    uint64_t steps;
} model;

static uint64_t next_random(model *m)
{
    uint64_t z = m->random += 0x9e3779b97f4a7c15; /* splitmix64 */
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

/* ---- replicas and loads ---- */

static unsigned previous(const model *m, unsigned i)
{
    return (i ? i : m->n) - 1;
}

/* The share of the range that ends at point i. A single point owns the whole ring. */
static double range_share(const model *m, unsigned i)
{
    uint64_t size = (m->points[i].at - m->points[previous(m, i)].at) & m->mask;
    return m->n == 1 ? 1 : (double)size / (double)m->mask;
}

typedef struct walk {
    unsigned n, rack_repeats;
    uint16_t replicas[RING_NODES_MAX];
} walk;

static void visit(const model *m, walk *w, uint16_t node)
{
    bool rack_used = false;
    for (unsigned i = 0; i < w->n; i++) {
        if (w->replicas[i] == node)
            return;
        rack_used |= m->racks[w->replicas[i]] == m->racks[node];
    }
    if (w->n == m->factor || (rack_used && w->rack_repeats == m->rack_repeats))
        return;
    w->rack_repeats += rack_used;
    w->replicas[w->n++] = node;
}

/* Finds the replicas from a point on, as if the new node had a token just before the point `gap`.
 * Returns whether the walk came by there. */
static bool find_replicas(model *m, unsigned first, int gap, walk *w)
{
    bool passed = false;
    w->n = w->rack_repeats = 0;
    for (unsigned i = 0, at = first; i < m->n && w->n < m->factor; i++, m->steps++) {
        passed |= (int)at == gap;
        if ((int)at == gap)
            visit(m, w, m->self);
        visit(m, w, m->points[at].owner);
        at = at + 1 == m->n ? 0 : at + 1;
    }
    return passed;
}

static void touch(model *m, unsigned i, double fixed, double slope)
{
    if (!m->loads[i].touched)
        m->touched[m->n_touched++] = i;
    m->loads[i].touched = true;
    m->loads[i].fixed += fixed;
    m->loads[i].slope += slope;
}

static void charge(model *m, const walk *w, double fixed, double slope)
{
    for (unsigned i = 0; i < w->n; i++)
        touch(m, 2 * w->replicas[i], fixed, slope);
    touch(m, 2 * w->replicas[0] + 1, fixed, slope);
}

/* Clears the charges. With `keep`, it first adds them to the loads, for a new range of this share.
 */
static void settle(model *m, bool keep, double share)
{
    while (m->n_touched) {
        load *l = &m->loads[m->touched[--m->n_touched]];
        *l = (load){.share = l->share + (keep ? l->fixed + l->slope * share : 0)};
    }
}

/* Charges the effect of a token in the range that ends at point `gap`. */
static void charge_candidate(model *m, unsigned gap)
{
    walk with, without;
    for (unsigned i = 0, at = gap; i < m->n && find_replicas(m, at, (int)gap, &with); i++) {
        double share = i ? range_share(m, at) : 0, slope = i ? 0 : 1;
        find_replicas(m, at, NO_GAP, &without);
        charge(m, &with, share, slope);
        charge(m, &without, -share, -slope);
        at = previous(m, at);
    }
}

/* ---- placing a token ---- */

typedef struct candidate {
    unsigned gap;
    double share; /* of the new token's range */
    double cost;  /* the change of the imbalance */
} candidate;

/* The cost is a * share^2 + 2 * b * share + c. */
static candidate try_range(model *m, unsigned gap)
{
    const double size = range_share(m, gap);
    double a = 2 * RANGE_WEIGHT, b = -size * RANGE_WEIGHT, c = 0;
    charge_candidate(m, gap);
    for (unsigned k = 0; k < m->n_touched; k++) {
        unsigned i = m->touched[k];
        const load *l = &m->loads[i];
        unsigned tokens = m->tokens[i / 2];
        double weight = (i % 2 ? PRIMARY_WEIGHT : 1) / tokens;
        a += weight * l->slope * l->slope;
        b += weight * l->slope * (l->share + l->fixed);
        c += weight * l->fixed * (2 * l->share + l->fixed);
    }
    settle(m, false, 0);
    double share = fmin(fmax(a > 0 ? -b / a : size / 2, size * MARGIN), size * (1 - MARGIN));
    return (candidate){gap, share, (a * share + 2 * b) * share + c};
}

static void insert(model *m, const candidate *x)
{
    uint64_t offset = (uint64_t)(x->share * (double)m->mask);
    point mine = {(m->points[previous(m, x->gap)].at + offset) & m->mask, m->self};
    charge_candidate(m, x->gap);
    settle(m, true, x->share);
    unsigned i = m->n++;
    for (; i > 0 && m->points[i - 1].at > mine.at; i--)
        m->points[i] = m->points[i - 1];
    m->points[i] = mine;
}

/* Tries the ranges in a scattered order, until the steps are used up. */
static void place_token(model *m, uint64_t steps)
{
    enum { STRIDE = 2147483647 }; /* a prime */
    const uint64_t first = next_random(m) % m->n, until = m->steps + steps;
    candidate best = try_range(m, (unsigned)first);
    for (uint64_t i = 1; i < m->n && (m->steps < until || i < CANDIDATES_MIN); i++) {
        candidate x = try_range(m, (unsigned)((first + i * STRIDE) % m->n));
        if (x.cost < best.cost)
            best = x;
    }
    insert(m, &best);
}

/* ---- the model of a ring ---- */

static bool is_neighbor(const ring *r, unsigned i)
{
    const endpoint *e = &r->endpoints[i];
    return i != r->local && e->placed && e->n_tokens && !strcmp(e->dc, r->endpoints[r->local].dc);
}

/* If the new node gets a replica of every row wherever its tokens are, they balance the primary
 * ranges. */
static void choose_factor(model *m, unsigned factor, arena *a)
{
    const ring *r = m->ring;
    unsigned nodes = 0, racks = 0;
    bool *seen = arena_array(a, bool, r->n_endpoints), new_rack = true;
    m->racks[m->self] = RING_NODES_MAX;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        if (!is_neighbor(r, i))
            continue;
        m->racks[i] = r->sites[i].rack;
        m->tokens[i] = r->endpoints[i].n_tokens;
        nodes++;
        racks += !seen[m->racks[i]];
        seen[m->racks[i]] = true;
        if (!strcmp(r->endpoints[i].rack, r->endpoints[m->self].rack)) {
            m->racks[m->self] = m->racks[i];
            new_rack = false;
        }
    }
    m->factor = nodes < factor || (new_rack && racks < factor) ? 1 : factor;
    m->rack_repeats = m->factor > racks ? m->factor - racks : 0;
}

static void load_ring(model *m, const allocation *x, arena *a)
{
    const ring *r = m->ring;
    walk w;
    m->points = arena_array(a, point, r->n_tokens + x->n);
    m->racks = arena_array(a, uint16_t, r->n_endpoints);
    m->tokens = arena_array(a, unsigned, r->n_endpoints);
    m->loads = arena_array(a, load, 2 * (size_t)r->n_endpoints);
    m->touched = arena_array(a, unsigned, 2 * (size_t)r->n_endpoints);
    choose_factor(m, x->replication_factor, a);
    for (unsigned i = 0; i < r->n_tokens; i++)
        if (is_neighbor(r, r->tokens[i].endpoint))
            m->points[m->n++] = (point){key_head(r->tokens[i].token, 0), r->tokens[i].endpoint};
    for (unsigned i = 0; i < m->n; i++) {
        find_replicas(m, i, NO_GAP, &w);
        charge(m, &w, range_share(m, i), 0);
    }
    settle(m, true, 0);
}

/* ---- tokens ---- */

/* Tokens must be unique across all data centers. */
static bool is_taken(const ring *r, bytes token)
{
    unsigned i = r->n_tokens ? ring_find(r, token) : 0;
    for (; i < r->n_tokens && key_head(r->tokens[i].token, 0) == get_be64(token.p); i++)
        if (r->tokens[i].endpoint != r->local)
            return true;
    return false;
}

/* The low bits are random, so that two nodes that allocate unaware of each other differ. */
static bytes token_at(model *m, uint64_t at, arena *a)
{
    size_t size = token_prefix_size(m->ring->partitioner);
    uint8_t *token = arena_alloc(a, size);
    memset(token, 0, size);
    do
        put_be64(token, (at + (next_random(m) >> 32)) & m->mask);
    while (is_taken(m->ring, bytes_of(token, size)));
    return bytes_of(token, size);
}

const bytes *allocation_choose(const allocation *x, arena *a)
{
    const ring *r = x->ring;
    if (!token_prefix_size(r->partitioner))
        return NULL;
    model m = {.ring = r, .self = (uint16_t)r->local, .random = x->seed};
    m.mask = r->partitioner == PARTITIONER_MURMUR3 ? UINT64_MAX : INT64_MAX;
    load_ring(&m, x, a);
    for (unsigned i = 0; i < x->n && m.n; i++) {
        m.tokens[m.self]++;
        place_token(&m, STEPS_MAX / x->n);
    }
    bytes *tokens = arena_array(a, bytes, x->n);
    unsigned k = 0;
    for (unsigned i = 0; i < m.n; i++)
        if (m.points[i].owner == m.self)
            tokens[k++] = token_at(&m, m.points[i].at, a);
    for (uint64_t first = next_random(&m); k < x->n; k++) /* no other node: space them evenly */
        tokens[k] = token_at(&m, first + k * (m.mask / x->n), a);
    qsort(tokens, x->n, sizeof *tokens, bytes_order);
    return tokens;
}
