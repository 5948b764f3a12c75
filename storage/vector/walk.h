/* walk.h: the search of a hierarchical navigable small world graph (Malkov and Yashunin, 2016).
 *
 * The first nodes of a segment are its vectors in key order, the bottom layer. The upper layers
 * follow, beginning with the top one, which has one node. Each is a graph of copies of one in 16
 * nodes of the layer below. Edges stay within their layer.
 *
 * Owner:   embeds, zeroed; walk_done frees. It may be used for one segment after another.
 * Thread:  one.
 * Errors:  those of records_get and walk_pace.
 * Suspend: while it serves a request.
 */
#pragma once
#include "storage/vector/node.h"
#include "storage/vector/ranking.h"
#include "storage/vector/records.h"

enum { LAYER_RATIO = 16, LAYERS_MAX = 9 };

typedef struct graph_segment {
    node_format format;
    uint32_t vectors; /* nodes of the bottom layer */
    /* The width at which a walk finds the 10 best nodes for queries like the segment's vectors. */
    uint32_t width;
    records nodes;
    records keys;              /* graph_file.h */
    bytes first_key, last_key; /* of a segment in a file */
} graph_segment;

typedef struct walk {
    const request *rq; /* NULL: the segment is in memory */
    float (*rank)(const node_format *f, const graph_node *query, const graph_node *x); /* node.h */
    const graph_segment *segment;
    const graph_node *query;
    ranking best;     /* the result */
    ranking frontier; /* nodes whose edges are still to follow, with negated ranks */
    vec(uint64_t) visited;
    vec(uint8_t) spare;
    unsigned steps;
} walk;

/* Whether a walk of this width costs less than reading so many nodes one after the other. */
static inline bool walk_pays(uint64_t width, uint64_t nodes)
{
    return nodes > 48 * width;
}

void walk_done(walk *w);
/* Leaves in w->best the `width` best nodes of the bottom layer that it finds, best first. */
int co_fn walk_search(walk *w, size_t width);
/* A node of the segment, valid until the next call. */
int co_fn walk_get(walk *w, uint32_t id, const graph_node **ret);
/* For each step of a loop: lets other requests run, and fails after the request's deadline. */
int co_fn walk_pace(walk *w);
