/* memtable_codes.c: a term is the node_identity of a vector. See memtable_codes.h. */
#include "storage/vector/memtable_codes.h"

#include "base/alloc.h"
#include "storage/vector/graphs.h"

typedef struct codes_indexer {
    indexer base;
    vector_index vector;
} codes_indexer;

static term_list encode_row(const indexer *by, bytes partition_prefix, const row *r, arena *a)
{
    (void)partition_prefix;
    const vector_index *index = &((const codes_indexer *)by)->vector;
    const cell *c = row_find(r, index->column);
    if (!c || c->value.n != index->dimension * sizeof(float))
        return (term_list){0};
    float *vector = arena_alloc(a, c->value.n);
    floats_decode(c->value, vector);
    if (!similarity_accepts(index->similarity, vector, index->dimension))
        return (term_list){0};
    const node_format format = node_format_of(index, true);
    graph_node *node = arena_alloc(a, format.size);
    bytes *term = arena_new(a, bytes);
    node_encode(&format, vector, node);
    *term = node_identity(&format, node);
    return (term_list){1, term};
}

static void free_indexer(storage_index *x)
{
    free(x);
}

indexer *codes_indexer_new(const vector_index *index)
{
    codes_indexer *x = xmalloc(sizeof *x);
    *x = (codes_indexer){{graphs_identify(index), .terms = encode_row}, *index};
    x->base.base.refs = 1;
    x->base.base.free = free_indexer;
    return &x->base;
}

void codes_scan_init(codes_scan *c, memtable *m, const vector_index *index, arena *a)
{
    *c = (codes_scan){m, graphs_identify(index), node_format_of(index, true)};
    c->node = arena_zalloc(a, c->format.size);
}

static void take_batch(codes_scan *c)
{
    c->is_incomplete |= !memtable_list_terms(c->memtable, &c->identity, &c->batch);
    c->at = 0;
}

void codes_scan_enter(codes_scan *c, unsigned stripe)
{
    c->batch = (term_batch){stripe, BYTES_EMPTY, .wanted = CODES_BATCH, .entries = c->entries};
    take_batch(c);
}

bool codes_scan_next(codes_scan *c)
{
    if (c->at == CODES_BATCH) {
        c->batch.from = btree_key(c->entries[c->at - 1]);
        c->batch.is_after = true;
        take_batch(c);
    }
    if (c->at == c->batch.n)
        return false;
    const btree_entry *e = c->entries[c->at++];
    if (c->at < c->batch.n)
        prefetch_to_read(c->entries[c->at], sizeof *e + e->key_size);
    /* An entry is not aligned. */
    memcpy((uint8_t *)c->node + offsetof(graph_node, scale), e->key, e->value_size);
    c->key = bytes_from(btree_key(e), e->value_size);
    return true;
}
