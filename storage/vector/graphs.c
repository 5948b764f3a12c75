/* graphs.c: see graphs.h. */
#include "storage/vector/graphs.h"

#include <inttypes.h>

#include "base/log_history.h"
#include "storage/compaction/compaction.h"
#include "storage/vector/graph_build.h"
#include "storage/vector/graphs_internal.h"

enum { SEGMENT_BYTES_MAX = 256 << 20 };
enum { DIMENSION_MAX = 1 << 28 }; /* no mutation can hold such a vector, and no node */
enum { RETRY_STOPPED_US = 10000000, RETRY_FAILED_US = 60000000, IDLE_US = 60000000 };

struct graphs {
    bool used; /* a table has had a vector index or a graph file */
    bool building;
    co_event changed;
};

struct graphs *graphs_new(void)
{
    struct graphs *all = xzalloc(sizeof *all);
    co_event_init(&all->changed);
    return all;
}

static struct table_graphs *graphs_of(storage_table *t)
{
    if (!t->graphs) {
        struct table_graphs *g = xzalloc(sizeof *g);
        pthread_mutex_init(&g->lock, NULL);
        t->graphs = g;
    }
    return t->graphs;
}

void graphs_free_table(storage_table *t)
{
    struct table_graphs *g = t->graphs;
    const map_slot *at;
    if (!g)
        return;
    for (size_t i = 0; (at = map_next(&g->slots, &i));) {
        graph_file_unref(((slot *)at->value)->file);
        free(at->value);
    }
    map_done(&g->slots);
    vec_done(&g->indexes);
    pthread_mutex_destroy(&g->lock);
    free(g);
}

/* ---- slots ---- */

static slot *find_slot(const struct table_graphs *g, uint64_t generation, column_id column)
{
    return map_get(&g->slots, bytes_of(&(slot_key){generation, column}, sizeof(slot_key)));
}

static slot *get_slot(struct table_graphs *g, uint64_t generation, column_id column)
{
    slot *x = find_slot(g, generation, column);
    if (x)
        return x;
    x = xzalloc(sizeof *x);
    x->key = (slot_key){generation, column};
    pthread_mutex_lock(&g->lock);
    map_put(&g->slots, bytes_of(&x->key, sizeof x->key), x);
    pthread_mutex_unlock(&g->lock);
    return x;
}

static bool is_for_index(const graph_file *f, const vector_index *index)
{
    return f->source.index.dimension == index->dimension &&
           f->source.index.similarity == index->similarity;
}

graph_file *graphs_find_file(const struct table_graphs *g, const sstable *of,
                             const vector_index *index)
{
    const slot *x = find_slot(g, sstable_generation(of), index->column);
    return x && x->file && !x->file->damaged && is_for_index(x->file, index) ? x->file : NULL;
}

void graphs_note_file(storage *s, const uuid *table, uint64_t generation, column_id column)
{
    s->graphs->used = true;
    get_slot(graphs_of(table_get(s, table)), generation, column)->unopened = true;
}

/* ---- opening and building one ---- */

typedef struct job {
    graph_build_options o;
    const storage *storage;
    bool open_only;
    graph_build *build;
    graph_file *file;
} job;

static int open_file(job *j, err_info *err)
{
    graph_source source = graph_source_of(j->o.sstable, &j->o.index);
    return graph_file_open(j->storage, j->o.path, &source, &j->file, err);
}

static int job_step(void *arg, uint64_t budget_bytes, err_info *err)
{
    job *j = arg;
    (void)budget_bytes;
    if (j->open_only)
        return open_file(j, err);
    if (!j->build)
        j->build = graph_build_new(&j->o);
    int r = graph_build_step(j->build, err);
    return r == 0 ? open_file(j, err) : r;
}

/* On another thread: removing large files takes long. */
static void job_done(void *arg)
{
    job *j = arg;
    if (j->build)
        graph_build_free(j->build);
    sstable_unref(j->o.sstable);
}

/* Each compaction and the background task may build at the same time. */
static uint64_t segment_bytes(const storage *s)
{
    uint64_t share = s->o.compaction_bytes / (storage_concurrent_compactions(s) + 1);
    return share && share < SEGMENT_BYTES_MAX ? share : SEGMENT_BYTES_MAX;
}

typedef struct closing {
    storage *storage;
    graph_file *file;
} closing;

static void unref_file(void *file)
{
    graph_file_unref(file);
}

/* On another thread: closing a large file that was removed takes long. */
static void co_fn close_file(void *arg)
{
    closing c = *(closing *)arg;
    env_offload(c.storage->env, POOL_LONG, unref_file, c.file);
}

static void set_file(storage *s, struct table_graphs *g, slot *x, graph_file *f)
{
    graph_file *old = x->file;
    pthread_mutex_lock(&g->lock);
    x->file = f;
    pthread_mutex_unlock(&g->lock);
    if (old)
        background_spawn(&s->tasks, close_file, &(closing){s, old});
}

static int co_fn run_job(job *j, file_work *work, err_info *err)
{
    int r = j->open_only ? 0 : file_work_reserve(work, graph_build_estimate_size(&j->o), err);
    if (r == 0)
        r = file_work_run(work, job_step, j, err);
    env_offload(j->o.env, POOL_LONG, job_done, j);
    return r;
}

static void note_outcome(const job *j, slot *x, int result, const err_info *why)
{
    env *e = j->o.env;
    if (result == ERR_CANCELLED) {
        x->retry_at = env_mono_us(e) + RETRY_STOPPED_US;
    } else if (result < 0 && j->open_only) {
        log_warn(e->log, "Rebuilding a vector graph: %s", why->text);
    } else if (result < 0) {
        x->retry_at = env_mono_us(e) + RETRY_FAILED_US;
        log_task(e->log, "compaction", LOG_ERROR,
                 "Failed to build %s; searches scan the SSTable until a retry succeeds: %s",
                 j->o.path, why->text);
    } else if (!j->open_only) {
        log_task(e->log, "compaction", LOG_INFO, "Built %s: %" PRIu64 " bytes", j->o.path,
                 j->file->size);
    }
    x->unopened = j->open_only && result == ERR_CANCELLED && !j->file;
}

/* Opens the file that the slot was found with, or else builds one. */
static int co_fn fill_slot(storage *s, storage_table *t, sstable *of, vector_index index,
                           err_info *err)
{
    struct table_graphs *g = t->graphs;
    slot *x = get_slot(g, sstable_generation(of), index.column);
    autofree char *path = graph_file_path(s, t->directory, x->key.generation, index.column);
    tally done_bytes = 0;
    job j = {.o = {s->env, s->o.partitioner, sstable_ref(of), index, path, segment_bytes(s),
                   &g->hurried, &done_bytes},
             .storage = s,
             .open_only = x->unopened};
    file_work work = {.table = t,
                      .kind = COMPACTION_INDEX_BUILD,
                      .done_bytes = &done_bytes,
                      .total_bytes = sstable_get_stats(of)->data_bytes};
    x->work = &work;
    file_work_begin(s, &work);
    int r = run_job(&j, &work, err);
    note_outcome(&j, x, r, err);
    if (j.file)
        set_file(s, g, x, j.file);
    x->work = NULL;
    file_work_end(&work);
    return r;
}

/* ---- the background task ---- */

typedef struct choice {
    storage_table *table; /* NULL: nothing can begin now */
    sstable *sstable;
    vector_index index;
    uint64_t cost;
    int64_t retry_at; /* the earliest of those that must wait */
} choice;

static void choose_in_table(storage *s, storage_table *t, choice *best)
{
    struct table_graphs *g = t->graphs;
    bool complete = true;
    for (size_t i = 0; i < t->version->n_sstables * g->indexes.n; i++) {
        sstable *of = t->version->sstables[i / g->indexes.n];
        const vector_index *index = &g->indexes.p[i % g->indexes.n];
        const slot *x = get_slot(g, sstable_generation(of), index->column);
        uint64_t cost = x->unopened ? 0 : sstable_size(of);
        complete &= x->file != NULL;
        /* The input of a compaction needs a graph only if it is being searched. */
        if (x->file || x->work || (cost && !g->hurried && sstable_is_used(of, USE_REWRITE)))
            continue;
        if (x->retry_at > env_mono_us(s->env))
            best->retry_at = x->retry_at < best->retry_at ? x->retry_at : best->retry_at;
        else if (cost < best->cost)
            *best = (choice){t, of, *index, cost, best->retry_at};
    }
    if (complete)
        g->hurried = false;
}

static choice choose(storage *s)
{
    choice best = {.cost = UINT64_MAX, .retry_at = NO_DEADLINE};
    for (storage_table *t = NULL; (t = table_next(s, t));)
        if (t->graphs && !t->dropped)
            choose_in_table(s, t, &best);
    return best;
}

static void co_fn build_missing(void *arg)
{
    storage *s = arg;
    while (!background_is_stopping(&s->tasks)) {
        choice c = choose(s);
        TABLE_HOLD(c.table, s->env);
        if (c.table)
            fill_slot(s, c.table, c.sstable, c.index, &(err_info){0});
        else if (c.retry_at != NO_DEADLINE)
            co_wait(s->env, &s->graphs->changed, c.retry_at);
        else
            break;
        graphs_update(s);
    }
    s->graphs->building = false;
}

/* ---- following the table ---- */

static void remove_slot(storage *s, storage_table *t, slot *x)
{
    struct table_graphs *g = t->graphs;
    pthread_mutex_lock(&g->lock);
    map_del(&g->slots, bytes_of(&x->key, sizeof x->key));
    pthread_mutex_unlock(&g->lock);
    if (t->directory) {
        autofree char *path =
            graph_file_path(s, t->directory, x->key.generation, (column_id)x->key.column);
        env_unlink(s->env, path, NULL);
    }
    set_file(s, g, x, NULL);
    free(x);
}

/* When graphs compete for memory, one that is not searched any more gives its pages back. */
static void free_pages_if_idle(storage *s, struct table_graphs *g, graph_file *f)
{
    if (!files_is_lending_most(s->files) || env_mono_us(s->env) - f->searched_us < IDLE_US)
        return;
    pthread_mutex_lock(&g->lock);
    if (f->refs == 1)
        graph_file_free_pages(f);
    pthread_mutex_unlock(&g->lock);
}

static void update_table(storage *s, storage_table *t)
{
    struct table_graphs *g = t->graphs;
    const map_slot *at;
    for (size_t i = 0; i < t->version->n_sstables * g->indexes.n; i++) {
        const sstable *of = t->version->sstables[i / g->indexes.n];
        const vector_index *index = &g->indexes.p[i % g->indexes.n];
        slot *x = get_slot(g, sstable_generation(of), index->column);
        x->needed = !x->file || graphs_find_file(g, of, index);
    }
    for (size_t i = 0; (at = map_next(&g->slots, &i));) {
        slot *x = at->value;
        bool keep = x->needed || x->unpublished;
        x->needed = false;
        if (keep && x->file)
            free_pages_if_idle(s, g, x->file);
        else if (!keep && x->work)
            x->work->stop = true;
        else if (!keep)
            remove_slot(s, t, x);
    }
}

void graphs_update(storage *s)
{
    bool any = false;
    if (!s->graphs->used)
        return;
    for (storage_table *t = NULL; (t = table_next(s, t));) {
        struct table_graphs *g = t->graphs;
        if (g && (g->configured || t->dropped))
            update_table(s, t);
        any |= g && g->indexes.n;
    }
    co_signal(s->env, &s->graphs->changed);
    if (any && !s->graphs->building) {
        s->graphs->building = true;
        background_spawn(&s->tasks, build_missing, s);
    }
}

void storage_set_vector_indexes(storage *s, const uuid *table, const vector_index *indexes,
                                unsigned n)
{
    must_be_home(s);
    storage_table *t = table_get(s, table);
    if (!n && !t->graphs)
        return;
    struct table_graphs *g = graphs_of(t);
    pthread_mutex_lock(&g->lock);
    g->indexes.n = 0;
    for (unsigned i = 0; i < n; i++)
        if (indexes[i].dimension < DIMENSION_MAX)
            vec_push(&g->indexes, indexes[i]);
    pthread_mutex_unlock(&g->lock);
    g->configured = s->graphs->used = true;
    compactor_kick(s, t);
}

static int co_fn rebuild_graph(storage *s, storage_table *t, sstable *of, column_id column,
                               err_info *err)
{
    struct table_graphs *g = t->graphs;
    slot *x;
    int r = 0;
    graphs_update(s);
    while ((x = find_slot(g, sstable_generation(of), column)) && x->work)
        co_wait(s->env, &s->graphs->changed, NO_DEADLINE);
    for (size_t i = 0; x && i < g->indexes.n; i++)
        if (g->indexes.p[i].column == column) {
            x->unopened = false;
            r = fill_slot(s, t, of, g->indexes.p[i], err);
            break;
        }
    graphs_update(s);
    return find_slot(g, sstable_generation(of), column) ? r : 0; /* else it was compacted */
}

int storage_rebuild_vector_graphs(storage *s, const uuid *table, column_id column, err_info *err)
{
    must_be_home(s);
    storage_table *t = table_find(s, table);
    TABLE_HOLD(t, s->env);
    if (!t || !t->graphs)
        return 0;
    table_version *v = table_files_ref(t);
    int r = 0;
    for (unsigned i = 0; r == 0 && i < v->n_sstables; i++)
        r = rebuild_graph(s, t, v->sstables[i], column, err);
    table_version_release(s, v);
    return r;
}

int graphs_publish_files(storage *s, storage_table *t, const file_change *c, err_info *err)
{
    struct table_graphs *g = t->graphs;
    vec(slot *) built = {0};
    int r = 0;
    for (unsigned i = 0; g && i < c->n_fresh; i++)
        for (size_t k = 0; r == 0 && k < g->indexes.n; k++) {
            slot *x = get_slot(g, sstable_generation(c->fresh[i]), g->indexes.p[k].column);
            if (x->unpublished) /* the list of indexes has changed meanwhile */
                continue;
            x->unpublished = true;
            vec_push(&built, x);
            r = fill_slot(s, t, c->fresh[i], g->indexes.p[k], &(err_info){0});
        }
    r = publish_files(s, t, c, err); /* the background task builds what has failed */
    for (size_t i = 0; i < built.n; i++)
        built.p[i]->unpublished = false;
    vec_done(&built);
    graphs_update(s);
    return r;
}
