/* vector_scan.c: see vector_scan.h. */
#include "storage/vector/vector_scan.h"

/* Initializes a vector scan's index and arenas. The caller then opens the underlying scan of
 * entries. */
static void init_decoding(vector_scan *v, const vector_index *index)
{
    *v = (vector_scan){.index = *index};
    arena_init(&v->arena, 4096);
    arena_init(&v->row_arena, 1024);
}

void vector_scan_init(vector_scan *v, partitioner p, const vector_index *index)
{
    init_decoding(v, index);
    scan_init(&v->scan, p, &v->arena);
}

void vector_scan_init_file(vector_scan *v, partitioner p, const vector_index *index, sstable *t)
{
    init_decoding(v, index);
    scan_init_background(&v->scan, p, &v->arena, SCAN_WHOLE_FILES);
    scan_add_sstable(&v->scan, t);
}

void vector_scan_done(vector_scan *v)
{
    scan_done(&v->scan);
    arena_done(&v->row_arena);
    arena_done(&v->arena);
}

static int decode_entry(vector_scan *v, err_info *err)
{
    bytes partition, rest;
    row x;
    v->has_vector = false;
    uint8_t part =
        v->scan.valid ? entry_part(v->scan.partitioner, v->scan.key, &partition, &rest) : 0;
    if (part != PART_ROW && part != PART_STATIC)
        return 0;
    arena_reset(&v->row_arena);
    int r = row_decode(v->scan.value, &v->row_arena, &x, err);
    const cell *c = r == 0 ? row_find(&x, v->index.column) : NULL;
    if (!c || c->value.n != v->index.dimension * sizeof(float))
        return r;
    if (!v->vector)
        v->vector = arena_alloc(&v->arena, c->value.n);
    floats_decode(c->value, v->vector);
    v->has_vector = similarity_accepts(v->index.similarity, v->vector, v->index.dimension);
    return 0;
}

int co_fn vector_scan_seek(vector_scan *v, bytes key, err_info *err)
{
    int r = scan_seek(&v->scan, key, false, err);
    return r < 0 ? r : decode_entry(v, err);
}

int co_fn vector_scan_next(vector_scan *v, err_info *err)
{
    int r = scan_next(&v->scan, err);
    return r < 0 ? r : decode_entry(v, err);
}
