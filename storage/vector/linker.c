/* linker.c: see linker.h. */
#include "storage/vector/linker.h"

#include "base/hash.h"
#include "runtime/random.h"

enum { INSERT_WIDTH = 64, NEW_EDGES_MAX = 16, ANCHORED_MAX = 8 };
enum { PROBE_NEIGHBORS = 10, PROBE_WIDTH_MIN = 48, MISSES_PER_1000_MAX = 15 };

static graph_node *node_at(const linker *l, uint32_t id)
{
    return records_at(&l->segment->nodes, id);
}

static node_edges *edges_at(const linker *l, uint32_t id)
{
    return node_edges_of(&l->segment->format, node_at(l, id));
}

static float distance(const linker *l, uint32_t a, uint32_t b)
{
    return node_distance(&l->segment->format, node_at(l, a), node_at(l, b));
}

/* Equal vectors would fill each other's edges and cut themselves off. So the first one stands for
 * all, and the others are chained to it. Fills l->order with the first ones. */
static void chain_twins(linker *l)
{
    const graph_segment *g = l->segment;
    size_t n_slots = 2 * (size_t)g->vectors;
    uint32_t *slots = xzalloc(n_slots * sizeof *slots); /* the latest of a chain, plus 1 */
    for (uint32_t id = 0; id < g->vectors; id++) {
        bytes own = node_identity(&g->format, node_at(l, id));
        size_t i = hash_seeded(own, 0) % n_slots;
        while (slots[i] && !bytes_eq(own, node_identity(&g->format, node_at(l, slots[i] - 1))))
            i = (i + 1) % n_slots;
        if (slots[i])
            node_at(l, slots[i] - 1)->twin = id;
        else
            l->order[l->n++] = id;
        slots[i] = id + 1;
    }
    free(slots);
}

void linker_init(linker *l, graph_segment *g)
{
    random_state random;
    *l = (linker){.segment = g, .walk.segment = g};
    l->order = xmalloc(g->vectors * sizeof *l->order);
    l->copies = xzalloc(g->vectors * sizeof *l->copies);
    l->anchors = xzalloc(g->vectors * sizeof *l->anchors);
    chain_twins(l);
    l->n_probes = l->n / 4 < LINKER_PROBES ? l->n / 4 : LINKER_PROBES;
    random_seed(&random, l->n);
    for (uint32_t i = 1; i < l->n; i++) {
        uint32_t k = (uint32_t)random_below(&random, i + 1), id = l->order[i];
        l->order[i] = l->order[k];
        l->order[k] = id;
    }
}

void linker_done(linker *l)
{
    free(l->order);
    free(l->copies);
    free(l->anchors);
    for (uint32_t i = 0; i < l->n_probes; i++)
        vec_done(&l->nearest[i]);
    walk_done(&l->walk);
    vec_done(&l->candidates);
    *l = (linker){0};
}

/* Of sorted candidates, takes those that are nearer to the node than to any taken before. Such
 * edges point in different directions, and so lead out of clusters. */
static void choose_edges(const linker *l, const ranking *candidates, uint32_t most, node_edges *ret)
{
    ret->n = 0;
    for (const ranked *c = candidates->p; c < candidates->p + candidates->n && ret->n < most; c++) {
        uint32_t i = 0;
        while (i < ret->n && distance(l, ret->to[i], c->id) >= c->rank)
            i++;
        if (i == ret->n)
            ret->to[ret->n++] = c->id;
    }
}

static bool is_anchor(const linker *l, uint32_t from, uint32_t to)
{
    return l->anchors[to] == from + 1;
}

static void add_edge(linker *l, uint32_t from, uint32_t to)
{
    node_edges *edges = edges_at(l, from);
    if (edges->n < NODE_EDGES_MAX) {
        edges->to[edges->n++] = to;
        return;
    }
    uint32_t anchored[ANCHORED_MAX], n = 0;
    l->candidates.n = 0;
    for (uint32_t i = 0; i <= NODE_EDGES_MAX; i++) {
        uint32_t id = i < NODE_EDGES_MAX ? edges->to[i] : to;
        if (is_anchor(l, from, id))
            anchored[n++] = id;
        else
            ranking_push(&l->candidates, (ranked){distance(l, from, id), id});
    }
    ranking_sort(&l->candidates);
    choose_edges(l, &l->candidates, NODE_EDGES_MAX - n, edges);
    while (n)
        edges->to[edges->n++] = anchored[--n];
}

/* Without an anchor, an outlier could lose all edges that lead to it. */
static void add_anchor(linker *l, uint32_t id)
{
    for (size_t i = 0; i < l->walk.best.n; i++) {
        uint32_t from = l->walk.best.p[i].id, anchored = 0;
        const node_edges *edges = edges_at(l, from);
        for (uint32_t k = 0; k < edges->n; k++)
            anchored += is_anchor(l, from, edges->to[k]);
        if (anchored < ANCHORED_MAX) {
            l->anchors[id] = from + 1;
            add_edge(l, from, id);
            return;
        }
    }
}

static void co_fn walk_to(linker *l, uint32_t id, size_t width)
{
    l->walk.query = node_at(l, id);
    must(walk_search(&l->walk, width) == 0); /* nothing is read */
}

static void co_fn insert(linker *l, uint32_t id)
{
    node_edges *edges = edges_at(l, id);
    l->walk.rank = node_distance;
    walk_to(l, id, INSERT_WIDTH);
    choose_edges(l, &l->walk.best, NEW_EDGES_MAX, edges);
    add_anchor(l, id);
    for (uint32_t i = 0; i < edges->n; i++)
        if (!is_anchor(l, edges->to[i], id))
            add_edge(l, edges->to[i], id);
}

/* ---- the width of walks ---- */

static uint32_t grow_width(uint32_t width)
{
    return width + width / 3;
}

static void co_fn probe(linker *l, uint32_t id, const ranking *nearest)
{
    uint32_t width = PROBE_WIDTH_MIN, missed = 1;
    l->walk.rank = node_rank;
    for (unsigned i = 0; missed && i < LINKER_WIDTHS && walk_pays(width, l->segment->vectors);
         i++, width = grow_width(width)) {
        walk_to(l, id, width);
        missed = (uint32_t)nearest->n;
        for (size_t k = 0; k < nearest->n && k < l->walk.best.n; k++)
            missed -= l->walk.best.p[k].rank <= nearest->p[0].rank;
        l->misses[i] += missed;
    }
}

/* Before the node is inserted. */
static void co_fn update_probes(linker *l, uint32_t id)
{
    uint32_t after = l->n - 1 - l->inserted;
    if (after < l->n_probes)
        probe(l, id, &l->nearest[after]);
    for (uint32_t i = 0; i < l->n_probes && i < after; i++) {
        const graph_node *query = node_at(l, l->order[l->n - 1 - i]);
        float rank = node_rank(&l->segment->format, query, node_at(l, id));
        ranking_offer(&l->nearest[i], PROBE_NEIGHBORS, (ranked){rank, id});
    }
}

/* If no walk is good enough, this is a width at which all nodes are read instead. */
static uint32_t choose_width(const linker *l)
{
    uint32_t width = PROBE_WIDTH_MIN, allowed = l->n_probes * PROBE_NEIGHBORS * MISSES_PER_1000_MAX;
    for (unsigned i = 0; i < LINKER_WIDTHS && 1000 * l->misses[i] > allowed; i++)
        width = grow_width(width);
    return width;
}

/* ---- layers ---- */

static void add_layer(linker *l)
{
    graph_segment *g = l->segment;
    uint32_t first = g->nodes.n;
    for (uint32_t i = 0; i < l->inserted; i++) {
        uint32_t id = l->order[i];
        graph_node *copy = memcpy(records_add(&g->nodes), node_at(l, id), g->format.size);
        copy->below = id;
        if (l->copies[id])
            node_at(l, l->copies[id])->below = first + i;
        l->copies[id] = first + i;
    }
    for (uint32_t copy = first; copy < g->nodes.n; copy++) {
        node_edges *edges = edges_at(l, copy);
        for (uint32_t i = 0; i < edges->n; i++)
            edges->to[i] = l->copies[edges->to[i]];
    }
}

static bool is_layer_complete(const linker *l)
{
    uint32_t size = l->n / LAYER_RATIO;
    while (size > l->inserted)
        size /= LAYER_RATIO;
    return l->inserted == 1 || l->inserted == size;
}

bool co_fn linker_step(linker *l)
{
    update_probes(l, l->order[l->inserted]);
    if (l->inserted)
        insert(l, l->order[l->inserted]);
    l->inserted++;
    if (is_layer_complete(l))
        add_layer(l);
    if (l->inserted == l->n)
        l->segment->width = choose_width(l);
    return l->inserted < l->n;
}
