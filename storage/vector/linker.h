/* linker.h: gives the nodes of a segment in memory their edges, and adds the upper layers.
 *
 * Nodes are inserted in random order. An upper layer is a copy of the graph as it was when it had
 * that layer's number of nodes. The result depends only on the nodes.
 *
 * How wide a walk must be depends much on the data. So the last nodes serve as queries before they
 * are inserted, and the segment gets the least width that finds nearly all of their neighbors.
 *
 * Owner:  embeds; linker_done frees. The segment is borrowed.
 * Thread: one at a time.
 */
#pragma once
#include "storage/vector/walk.h"

enum { LINKER_PROBES = 200, LINKER_WIDTHS = 24 };

typedef struct linker {
    graph_segment *segment;
    uint32_t *order; /* the order of insertion; has one node of each group of twins */
    uint32_t n, inserted;
    uint32_t *copies;  /* [node]: its copy in the lowest upper layer so far; 0: none */
    uint32_t *anchors; /* [node]: another whose edge to it is never removed, plus 1; 0: none */
    walk walk;
    ranking candidates;
    uint32_t n_probes;
    /* For each of the last nodes, in reverse order: its nearest neighbors among the inserted
     * nodes. */
    ranking nearest[LINKER_PROBES];
    /* How many of those neighbors the walks of each width have missed. */
    uint32_t misses[LINKER_WIDTHS];
} linker;

/* The segment has at least one vector, and no other nodes. */
void linker_init(linker *l, graph_segment *g);
/* Inserts one node. Returns false if it was the last. */
bool co_fn linker_step(linker *l);
void linker_done(linker *l); /* a zeroed one is fine */
