#include "server/membership/allocation.h"

#include <stdlib.h>

enum { TRIES_MAX = 16, EFFORT_MAX = 2000000 };

/* A token, represented by its first 8 bytes, which sort in ring order. */
typedef struct ring_point {
    uint64_t at;
    unsigned owner; /* index of the endpoint */
} ring_point;

typedef struct trial {
    const allocation *x;
    uint64_t size, random; /* size: of the token space, minus one */
    bool rack;             /* consider only this node's rack */
    unsigned n;
    ring_point *points; /* of the data center, ascending; has space for the new tokens */
    double *load;       /* by endpoint: the size of its primary ranges */
} trial;

static uint64_t next_random(trial *p)
{
    uint64_t z = p->random += 0x9e3779b97f4a7c15; /* splitmix64 */
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9;
    z = (z ^ z >> 27) * 0x94d049bb133111eb;
    return z ^ z >> 31;
}

/* The size of the range that ends at point i. A single point owns the whole ring. */
static uint64_t range_size(const trial *p, unsigned i)
{
    uint64_t before = p->points[i ? i - 1 : p->n - 1].at;
    return p->n == 1 ? p->size : (p->points[i].at - before) & p->size;
}

/* If the number of racks equals the replication factor, each rack holds one replica of every row
 * and is balanced as a ring of its own. */
static bool is_allocated_by_rack(const allocation *x)
{
    const ring *r = x->ring;
    const endpoint *self = &r->endpoints[r->local];
    unsigned racks = 1;
    for (unsigned i = 0; i < r->n_endpoints; i++) {
        const endpoint *e = &r->endpoints[i];
        bool new_rack = e->placed && !strcmp(e->dc, self->dc) && strcmp(e->rack, self->rack) != 0;
        for (unsigned k = 0; k < i && new_rack; k++)
            new_rack = !r->endpoints[k].placed || strcmp(r->endpoints[k].dc, self->dc) != 0 ||
                       strcmp(r->endpoints[k].rack, e->rack) != 0;
        racks += new_rack;
    }
    return racks == x->replication_factor;
}

/* Whether the endpoint competes with this node for ranges. */
static bool is_neighbor(const trial *p, unsigned i)
{
    const ring *r = p->x->ring;
    const endpoint *e = &r->endpoints[i], *self = &r->endpoints[r->local];
    return i != r->local && e->placed && e->n_tokens && !strcmp(e->dc, self->dc) &&
           (!p->rack || !strcmp(e->rack, self->rack));
}

static void load_ring(trial *p, arena *a)
{
    const ring *r = p->x->ring;
    p->points = arena_array(a, ring_point, r->n_tokens + p->x->n);
    p->load = arena_array(a, double, r->n_endpoints);
    for (unsigned i = 0; i < r->n_tokens; i++)
        if (is_neighbor(p, r->tokens[i].endpoint))
            p->points[p->n++] =
                (ring_point){key_head(r->tokens[i].token, 0), (unsigned)r->tokens[i].endpoint};
    for (unsigned i = 0; i < p->n; i++)
        p->load[p->points[i].owner] += (double)range_size(p, i);
}

/* Finds the longest range of the most loaded node, with some randomness. */
static unsigned find_longest(trial *p)
{
    unsigned best = 0;
    double most = -1;
    for (unsigned i = 0; i < p->n; i++) {
        double jitter = 0.9 + (double)(next_random(p) % 200) / 1000;
        double weight = p->points[i].owner == p->x->ring->local
                            ? 0
                            : jitter * p->load[p->points[i].owner] + (double)range_size(p, i);
        if (weight > most) {
            most = weight;
            best = i;
        }
    }
    return best;
}

static void split_range(trial *p, double wanted)
{
    unsigned i = find_longest(p);
    uint64_t size = range_size(p, i), before = (p->points[i].at - size) & p->size;
    double part = wanted < (double)size * 0.75 ? wanted : (double)size / 2;
    ring_point mine = {(before + (uint64_t)part) & p->size, p->x->ring->local};
    p->load[p->points[i].owner] -= part;
    p->load[mine.owner] += part;
    for (i = p->n++; i > 0 && p->points[i - 1].at > mine.at; i--)
        p->points[i] = p->points[i - 1];
    p->points[i] = mine;
}

/* Tokens must be unique across all racks. */
static bool is_taken(const ring *r, bytes token)
{
    unsigned i = r->n_tokens ? ring_find(r, token) : 0;
    for (; i < r->n_tokens && key_head(r->tokens[i].token, 0) == get_be64(token.p); i++)
        if (r->tokens[i].endpoint != r->local)
            return true;
    return false;
}

static bytes token_at(const trial *p, uint64_t at, arena *a)
{
    const ring *r = p->x->ring;
    size_t size = token_prefix_size(r->partitioner);
    uint8_t *token = arena_alloc(a, size);
    memset(token, 0, size);
    put_be64(token, at);
    while (is_taken(r, bytes_of(token, size)))
        put_be64(token, ++at & p->size);
    return bytes_of(token, size);
}

static const bytes *try_once(trial *p, arena *a)
{
    unsigned n = p->x->n, k = 0, others = 0;
    for (unsigned i = 0; i < p->x->ring->n_endpoints; i++)
        others += is_neighbor(p, i);
    bytes *tokens = arena_array(a, bytes, n);
    double share = (double)p->size / (others + 1);
    load_ring(p, a);
    for (unsigned i = 0; i < n && others; i++)
        split_range(p, (share - p->load[p->x->ring->local]) / (n - i));
    for (unsigned i = 0; i < p->n; i++)
        if (p->points[i].owner == p->x->ring->local)
            tokens[k++] = token_at(p, p->points[i].at, a);
    uint64_t first = next_random(p) & p->size;
    for (; k < n; k++) /* no other node: space them evenly */
        tokens[k] = token_at(p, (first + k * (p->size / n)) & p->size, a);
    return tokens;
}

/* The largest ownership share that any node would have with these tokens, counting all replicas. */
static double largest_share(const allocation *x, const bytes *tokens, arena *a)
{
    const ring *r = x->ring;
    const char *dc = r->endpoints[r->local].dc;
    endpoint *list = arena_array(a, endpoint, r->n_endpoints);
    replication rep = {.strategy = STRATEGY_NETWORK_TOPOLOGY,
                       .n_dcs = 1,
                       .dcs = {{dc, (int)x->replication_factor}}};
    double most = 0, *shares = arena_array(a, double, r->n_endpoints);
    memcpy(list, r->endpoints, r->n_endpoints * sizeof *list);
    list[r->local].tokens = tokens;
    list[r->local].n_tokens = x->n;
    list[r->local].status = ENDPOINT_NORMAL;
    ring *result = ring_new(r->partitioner, list, r->n_endpoints, r->local, NULL);
    ring_shares(result, &rep, shares);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        most = shares[i] > most ? shares[i] : most;
    ring_unref(result);
    return most;
}

static int by_bytes(const void *a, const void *b)
{
    return bytes_cmp(*(const bytes *)a, *(const bytes *)b);
}

const bytes *allocation_choose(const allocation *x, arena *a)
{
    const ring *r = x->ring;
    const bytes *best = NULL;
    double least = 0;
    unsigned effort = (r->n_tokens + x->n) * r->n_endpoints;
    bool rack = is_allocated_by_rack(x);
    if (!token_prefix_size(r->partitioner))
        return NULL;
    for (unsigned i = 0; i < TRIES_MAX && (!i || i * effort < EFFORT_MAX); i++) {
        trial p = {.x = x, .random = x->seed + i, .rack = rack};
        p.size = r->partitioner == PARTITIONER_MURMUR3 ? UINT64_MAX : INT64_MAX;
        const bytes *tokens = try_once(&p, a);
        qsort((void *)tokens, x->n, sizeof *tokens, by_bytes);
        double most = largest_share(x, tokens, a);
        if (!best || most < least) {
            best = tokens;
            least = most;
        }
    }
    return best;
}
