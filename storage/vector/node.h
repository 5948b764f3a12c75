/* node.h: one vector of a graph and its edges, laid out as in the graph file.
 *
 * A node holds its vector as floats, or as one byte for each element ("codes") and a scale. Under
 * cosine the vector is normalized first, so that distance orders vectors as cosine does.
 *
 * Thread: pure functions.
 */
#pragma once
#include "storage/vector/vector.h"

enum { NODE_EDGES_MAX = 31, CODES_DIMENSION_MIN = 32 };

typedef struct graph_node {
    uint32_t checksum;
    union {
        uint32_t key_offset; /* of the row's storage key, in the keys of the segment */
        uint32_t below;      /* in an upper layer: the same vector in the next layer */
    };
    uint32_t key_size;
    uint32_t twin; /* the next node with the same elements; 0: none. Only the first has edges */
    float scale;   /* of the codes */
    float error;   /* the distance between the vector and its scaled codes */
    float lift;    /* dot product: a further element that gives all vectors the same length */
    int32_t codes_squared;
    float elements[]; /* or codes; then node_edges */
} graph_node;

typedef struct node_edges {
    uint32_t n, to[NODE_EDGES_MAX];
} node_edges;

typedef struct node_format {
    similarity similarity;
    uint32_t dimension;
    bool has_codes;
    uint32_t edges_offset, size; /* bytes */
} node_format;

/* In short vectors the edges take most of a node, and codes would save little. */
static inline bool node_can_have_codes(const vector_index *index)
{
    return index->dimension >= CODES_DIMENSION_MIN && index->dimension < CODES_MAX;
}
node_format node_format_of(const vector_index *index, bool has_codes);

static inline node_edges *node_edges_of(const node_format *f, const graph_node *x)
{
    return (node_edges *)((const uint8_t *)x + f->edges_offset);
}

/* The length of a vector, without overflow. */
double node_length(const float *v, size_t dimension);
/* Fills f->size bytes: a node without key and edges. */
void node_encode(const node_format *f, const float *v, graph_node *ret);
/* What the nodes with the same elements have in common. */
bytes node_identity(const node_format *f, const graph_node *x);

/* The squared distance, by which edges are chosen. */
float node_distance(const node_format *f, const graph_node *a, const graph_node *b);
/* Returns the squared distance or the negated dot product. A lower rank means that x is more
 * similar to the query. */
float node_rank(const node_format *f, const graph_node *query, const graph_node *x);
/* An upper bound of the similarity_score of the vector that x stands for. Unless `certain`, it
 * assumes that rounding errors are random, is much tighter, and fails once in 100,000 times. */
float node_best_score(const node_format *f, const graph_node *query, const graph_node *x,
                      bool certain);
