/* graphs.c: see graphs.h. */
#include "storage/vector/graphs.h"

#include "storage/files/files.h"
#include "storage/vector/graph_build.h"
#include "storage/vector/memtable_codes.h"

enum { DIMENSION_MAX = 1 << 28 }; /* no mutation can hold such a vector, and no node */
enum { IDLE_US = 60000000 };

typedef struct graph_index {
    storage_index base;
    vector_index vector;
} graph_index;

storage_index graphs_identify(const vector_index *index)
{
    return (storage_index){.number = index->column,
                           .definition = (uint64_t)index->dimension << 8 | index->similarity};
}

graph_file *graphs_find(const sstable *of, const vector_index *index)
{
    storage_index identity = graphs_identify(index);
    return (graph_file *)attached_find(of, &graph_kind, &identity);
}

/* ---- the kind ---- */

static graph_build_options options_of(const attached_source *from)
{
    return (graph_build_options){from->storage->env, from->storage->o.partitioner,
                                 from->sstable,      ((const graph_index *)from->index)->vector,
                                 from->path,         from->memory_bytes,
                                 from->hurried,      from->done_bytes};
}

static uint64_t estimate_size(const attached_source *from)
{
    graph_build_options o = options_of(from);
    return graph_build_estimate_size(&o);
}

static void *build_new(const attached_source *from)
{
    graph_build_options o = options_of(from);
    return graph_build_new(&o);
}

static int co_fn build_step(void *build, uint64_t budget_bytes, err_info *err)
{
    (void)budget_bytes;
    return graph_build_step(build, err);
}

static void build_free(void *build)
{
    graph_build_free(build);
}

static int open_file(const attached_source *from, attached_file **ret, err_info *err)
{
    graph_source source = {((const graph_index *)from->index)->vector,
                           sstable_fingerprint(from->sstable)};
    graph_file *f;
    int r = graph_file_open(from->storage, from->path, &source, &f, err);
    if (r == 0)
        *ret = &f->base;
    return r;
}

static void close_file(attached_file *f)
{
    graph_file_close((graph_file *)f);
}

/* When graphs compete for memory, one that is not searched any more gives its pages back. */
static void free_pages_if_idle(storage *s, attached_file *base)
{
    graph_file *f = (graph_file *)base;
    if (files_is_lending_most(s->files) && env_mono_us(s->env) - f->searched_us >= IDLE_US)
        graph_file_free_pages(f);
}

const attached_kind graph_kind = {.noun = "a vector graph",
                                  .ending = "-Graph.vec",
                                  .digits = 8,
                                  .estimate_size = estimate_size,
                                  .build_new = build_new,
                                  .build_step = build_step,
                                  .build_free = build_free,
                                  .open = open_file,
                                  .close = close_file,
                                  .trim = free_pages_if_idle};

/* ---- the indexes of a table ---- */

static void free_index(storage_index *x)
{
    free(x);
}

static storage_index *new_index(const vector_index *vector)
{
    graph_index *x = xmalloc(sizeof *x);
    *x = (graph_index){graphs_identify(vector), *vector};
    x->base.refs = 1;
    x->base.free = free_index;
    return &x->base;
}

static void set_codes_indexers(storage_table *t, const vector_index *indexes, unsigned n)
{
    vec(indexer *) all = {0};
    for (unsigned i = 0; i < n; i++)
        if (node_can_have_codes(&indexes[i]))
            vec_push(&all, codes_indexer_new(&indexes[i]));
    table_set_indexers(t, INDEXERS_OF_CODES, all.p, (unsigned)all.n);
    for (size_t i = 0; i < all.n; i++)
        storage_index_unref(&all.p[i]->base);
    vec_done(&all);
}

void co_fn storage_set_vector_indexes(storage *s, const uuid *table, const vector_index *indexes,
                                      unsigned n)
{
    storage_table *t = table_get(s, table);
    vec(storage_index *) all = {0};
    for (unsigned i = 0; i < n; i++)
        if (indexes[i].dimension < DIMENSION_MAX)
            vec_push(&all, new_index(&indexes[i]));
    t->has_graphs = all.n > 0;
    set_codes_indexers(t, indexes, n);
    attached_declare(s, t, &(index_declaration){&graph_kind, all.p, (unsigned)all.n});
    for (size_t i = 0; i < all.n; i++)
        storage_index_unref(all.p[i]);
    vec_done(&all);
}

int co_fn storage_rebuild_vector_graphs(storage *s, const uuid *table, column_id column,
                                        err_info *err)
{
    return attached_rebuild(s, table, &graph_kind, column, err);
}

/* ---- listing ---- */

static void describe_file(const graph_file *f, arena *a, vector_graph_info *ret)
{
    vector_segment_info *all = arena_array(a, vector_segment_info, f->segments.n);
    for (size_t i = 0; i < f->segments.n; i++) {
        const graph_segment *x = &f->segments.p[i];
        all[i] = (vector_segment_info){ret->vectors, x->vectors,
                                       (uint64_t)x->nodes.n * x->nodes.size +
                                           (uint64_t)x->keys.n * x->keys.size,
                                       arena_copy(a, x->first_key), arena_copy(a, x->last_key)};
        ret->vectors += x->vectors;
    }
    ret->built = true;
    ret->version = GRAPH_FILE_VERSION;
    ret->bytes = f->base.size;
    ret->n_segments = (unsigned)f->segments.n;
    ret->segments = all;
}

unsigned storage_list_vector_graphs(storage *s, const uuid *table, arena *a,
                                    const vector_graph_info **ret)
{
    storage_table *t = table_find(s, table);
    storage_index *indexes;
    unsigned n_indexes = attached_list_indexes(t, &graph_kind, a, &indexes);
    if (!n_indexes)
        return 0;
    table_version *v = table_version_ref(t);
    unsigned n = v->n_sstables * n_indexes;
    vector_graph_info *all = arena_array(a, vector_graph_info, n);
    for (unsigned i = 0; i < n; i++) {
        const sstable *of = v->sstables[i / n_indexes];
        const storage_index *index = &indexes[i % n_indexes];
        attached_file *f = attached_find(of, &graph_kind, index);
        all[i] = (vector_graph_info){(column_id)index->number, arena_strdup(a, sstable_path(of))};
        if (f)
            describe_file((graph_file *)f, a, &all[i]);
        attached_file_unref(f);
    }
    table_version_leave(s, v);
    *ret = all;
    return n;
}
