/* walk.c: see walk.h. */
#include "storage/vector/walk.h"

#include "base/prefetch.h"

/* In the upper layers, a single path would often end in the wrong cluster. */
enum { UPPER_WIDTH_MIN = 4, UPPER_WIDTH_SHARE = 4 };
enum { STEPS_PER_CHECKPOINT = 64, PREFETCH_MAX = 512 };

void walk_done(walk *w)
{
    vec_done(&w->best);
    vec_done(&w->frontier);
    vec_done(&w->visited);
    vec_done(&w->spare);
}

int co_fn walk_pace(walk *w)
{
    if (!w->rq || ++w->steps % STEPS_PER_CHECKPOINT)
        return 0;
    if (env_mono_us(w->rq->env) > w->rq->deadline)
        return err_set(w->rq->err, ERR_TIMEOUT, "The vector search did not finish in time");
    return request_yield(w->rq);
}

int co_fn walk_get(walk *w, uint32_t id, const graph_node **ret)
{
    const records *nodes = &w->segment->nodes;
    const void *x = NULL;
    vec_reserve(&w->spare, nodes->size);
    int r = records_get(nodes, id, w->spare.p, &x, w->rq ? w->rq->err : NULL);
    *ret = x;
    return r;
}

/* Marks a node as visited; false: it was already. An invalid one is left for walk_get to report. */
static bool visit(walk *w, uint32_t id)
{
    if (id >= w->segment->nodes.n)
        return true;
    uint64_t *word = &w->visited.p[id / 64], before = *word;
    *word |= (uint64_t)1 << id % 64;
    return *word != before;
}

static float rank_of(const walk *w, const graph_node *x)
{
    return w->rank(&w->segment->format, w->query, x);
}

static void prefetch_vector(const graph_segment *g, uint32_t id)
{
    size_t size = g->format.edges_offset + CACHE_LINE - 1; /* it begins anywhere in a line */
    if (id < g->nodes.n && records_at(&g->nodes, id))
        prefetch_to_read(records_at(&g->nodes, id), size < PREFETCH_MAX ? size : PREFETCH_MAX);
}

static int co_fn follow_edges(walk *w, uint32_t from, size_t width)
{
    const node_format *f = &w->segment->format;
    const graph_node *x;
    uint32_t fresh[NODE_EDGES_MAX], n = 0;
    int r = walk_get(w, from, &x);
    if (r < 0)
        return r;
    const node_edges *edges = node_edges_of(f, x);
    for (uint32_t i = 0; i < edges->n && i < NODE_EDGES_MAX; i++) {
        fresh[n] = edges->to[i];
        n += visit(w, edges->to[i]);
    }
    for (uint32_t i = 0; i < n; i++)
        prefetch_vector(w->segment, fresh[i]);
    for (uint32_t i = 0; i < n && (r = walk_get(w, fresh[i], &x)) == 0; i++) {
        float rank = rank_of(w, x);
        if (!ranking_offer(&w->best, width, (ranked){rank, fresh[i]}))
            continue;
        ranking_push(&w->frontier, (ranked){-rank, fresh[i]});
        prefetch_to_read(node_edges_of(f, x), sizeof(node_edges));
    }
    return r;
}

/* Improves on the nodes in w->best. */
static int co_fn search_layer(walk *w, size_t width)
{
    int r = 0;
    w->frontier.n = 0;
    for (size_t i = 0; i < w->best.n; i++) {
        visit(w, w->best.p[i].id);
        ranking_push(&w->frontier, (ranked){-w->best.p[i].rank, w->best.p[i].id});
    }
    while (r == 0 && w->frontier.n && -w->frontier.p[0].rank <= w->best.p[0].rank) {
        r = follow_edges(w, ranking_pop(&w->frontier).id, width);
        if (r == 0)
            r = walk_pace(w);
    }
    return r;
}

static int co_fn descend(walk *w)
{
    const graph_node *x;
    int r = 0;
    for (size_t i = 0; i < w->best.n && (r = walk_get(w, w->best.p[i].id, &x)) == 0; i++)
        w->best.p[i].id = x->below;
    return r;
}

int co_fn walk_search(walk *w, size_t width)
{
    const graph_segment *g = w->segment;
    size_t words = g->nodes.n / 64 + 1, upper_width = UPPER_WIDTH_MIN + width / UPPER_WIDTH_SHARE;
    const graph_node *top;
    int r = walk_get(w, g->vectors, &top);
    if (r < 0)
        return r;
    vec_reserve(&w->visited, words);
    memset(w->visited.p, 0, words * sizeof *w->visited.p);
    w->best.n = 0;
    ranking_push(&w->best, (ranked){rank_of(w, top), g->vectors});
    for (unsigned i = 0; r == 0 && i < LAYERS_MAX && w->best.p[0].id >= g->vectors; i++) {
        r = descend(w);
        if (r == 0)
            r = search_layer(w, w->best.p[0].id < g->vectors ? width : upper_width);
    }
    ranking_sort(&w->best);
    return r;
}
