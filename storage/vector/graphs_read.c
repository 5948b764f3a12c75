/* graphs_read.c: what searches and listings need of a table's graphs, on any worker. See graphs.h.
 */
#include "storage/flush/flush.h"
#include "storage/vector/graphs_internal.h"

/* A memtable is flushed once scanning it has cost about as much as a flush and a graph would. */
enum { FLUSH_COST_ENTRIES = 1000000, BUILD_COST_SCANS = 256 };

/* ---- searches ---- */

graph_set graphs_begin_search(storage_table *t, const request *rq, const vector_index *index)
{
    struct table_graphs *g = t->graphs;
    /* With the version taken under the lock, a compaction cannot remove its graphs in between. */
    if (g)
        pthread_mutex_lock(&g->lock);
    graph_set v = {table_version_ref(t)};
    v.files = arena_array(rq->arena, graph_file *, v.version->n_sstables);
    for (unsigned i = 0; g && i < v.version->n_sstables; i++) {
        graph_file *f = graphs_find_file(g, v.version->sstables[i], index);
        v.files[i] = f ? graph_file_ref(f) : NULL;
        if (f)
            f->searched_us = env_mono_us(rq->env);
    }
    if (g)
        pthread_mutex_unlock(&g->lock);
    return v;
}

typedef struct flush_request {
    storage *storage;
    uuid table;
} flush_request;

/* Flushes the table, if it still exists. The flusher retries and reports a failure. */
static void co_fn flush_searched(void *arg)
{
    const flush_request *f = arg;
    storage_table *t = table_find(f->storage, &f->table);
    TABLE_HOLD(t, f->storage->env);
    if (t && !background_is_stopping(&f->storage->tasks))
        flush_table(f->storage, t, NULL);
}

static void co_fn run_flush(void *arg)
{
    autofree flush_request *f = arg;
    background_run(&f->storage->tasks, flush_searched, f);
}

static bool is_worth_flushing(storage_table *t, uint64_t scanned)
{
    struct table_graphs *g = t->graphs;
    pthread_mutex_lock(&g->lock);
    g->scanned = (g->scanned_switches == t->switches ? g->scanned : 0) + scanned;
    g->scanned_switches = t->switches;
    bool worth = g->scanned > FLUSH_COST_ENTRIES + BUILD_COST_SCANS * scanned;
    if (worth)
        g->scanned = 0;
    pthread_mutex_unlock(&g->lock);
    return worth;
}

static void run_update(void *storage)
{
    graphs_update(storage);
}

void graphs_end_search(storage *s, storage_table *t, graph_set *v, uint64_t scanned)
{
    bool missing = false;
    for (unsigned i = 0; i < v->version->n_sstables; i++) {
        missing |= !v->files[i] || v->files[i]->damaged;
        graph_file_unref(v->files[i]);
    }
    table_version_leave(s, v->version);
    if (!t->graphs)
        return;
    if (missing && !atomic_exchange(&t->graphs->hurried, true))
        env_post(s->env, run_update, s);
    if (scanned && is_worth_flushing(t, scanned)) {
        flush_request *f = xmalloc(sizeof *f);
        *f = (flush_request){s, t->id};
        env_post(s->env, run_flush, f);
    }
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
    ret->bytes = f->size;
    ret->n_segments = (unsigned)f->segments.n;
    ret->segments = all;
}

unsigned storage_list_vector_graphs(storage *s, const uuid *table, arena *a,
                                    const vector_graph_info **ret)
{
    storage_table *t = table_find(s, table);
    struct table_graphs *g = t ? t->graphs : NULL;
    if (!g)
        return 0;
    pthread_mutex_lock(&g->lock);
    table_version *v = table_version_ref(t);
    unsigned n = v->n_sstables * (unsigned)g->indexes.n;
    vector_graph_info *all = arena_array(a, vector_graph_info, n);
    for (unsigned i = 0; i < n; i++) {
        const sstable *of = v->sstables[i / g->indexes.n];
        const vector_index *index = &g->indexes.p[i % g->indexes.n];
        const graph_file *f = graphs_find_file(g, of, index);
        all[i] = (vector_graph_info){index->column, arena_strdup(a, sstable_path(of))};
        if (f)
            describe_file(f, a, &all[i]);
    }
    pthread_mutex_unlock(&g->lock);
    table_version_leave(s, v);
    *ret = all;
    return n;
}

uint64_t graphs_count_bytes(storage_table *t)
{
    struct table_graphs *g = t->graphs;
    const map_slot *at;
    uint64_t sum = 0;
    if (!g)
        return 0;
    pthread_mutex_lock(&g->lock);
    for (size_t i = 0; (at = map_next(&g->slots, &i));) {
        const slot *x = at->value;
        sum += x->file ? x->file->size : 0;
    }
    pthread_mutex_unlock(&g->lock);
    return sum;
}
