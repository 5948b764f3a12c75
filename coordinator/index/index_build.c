/* Indexes and materialized views are built in the background, page by page, out of the rows that
 * are there. What is written meanwhile is indexed by its writer, so it does not matter who comes
 * first. How far a build has come is kept, so that the next start goes on from there. */
#include <stdio.h>

#include "base/log_history.h"
#include "base/must.h"
#include "coordinator/index/index_waiting.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/view/views.h"
#include "model/read/repair.h"
#include "storage/storage.h"

enum {
    PAGE_BYTES = 256 << 10,
    PAGES_TO_KEEP = 1024, /* after so many, what was built is made durable */
    AGAIN_US = 1000000,
    SOON_US = 10000,
};

/* ---- building one ---- */

/* What is made of a table's rows: one of the two. */
typedef struct derived {
    const index_def *index;
    const table *view;
} derived;

/* The table; NULL: nothing can be built. */
static const table *find_derived(const schema *s, const uuid *id, derived *ret)
{
    const table *t;
    *ret = (derived){.index = coordinator_find_index(s, id, &t)};
    if (ret->index)
        return ret->index->column ? t : NULL;
    ret->view = schema_table_by_id(s, id);
    return ret->view && ret->view->view ? schema_table_by_id(s, &ret->view->view->base_id) : NULL;
}

typedef struct building {
    coordinator *c;
    uuid id;
    key_range range;     /* of the ring; zero: all */
    buf key, clustering; /* of the last row that was indexed; key is empty: none */
    bool inside;         /* that partition has more */
    unsigned pages;
    uint64_t done;
} building;

static void building_done(building *b)
{
    buf_done(&b->key);
    buf_done(&b->clustering);
}

static void put(buf *b, bytes value)
{
    b->n = 0;
    buf_bytes(b, value);
}

static bytes position_encode(const building *b, arena *a)
{
    buf out = {0};
    buf_u8(&out, b->inside);
    buf_vbytes(&out, buf_view(&b->key));
    buf_vbytes(&out, buf_view(&b->clustering));
    bytes p = arena_copy(a, buf_view(&out));
    buf_done(&out);
    return p;
}

static void position_decode(building *b, bytes saved)
{
    reader r = reader_of(saved);
    if (!saved.n)
        return;
    b->inside = rd_u8(&r);
    put(&b->key, rd_vbytes(&r));
    put(&b->clustering, rd_vbytes(&r));
    if (r.bad)
        b->key.n = 0;
}

static void tell_progress(building *b, const table *t, const derived *d, uint64_t bytes)
{
    storage_table_stats st;
    index_progress *p = &b->c->indexes.progress;
    storage_stats(b->c->storage, &t->id, &st);
    b->done += bytes;
    uint64_t total = st.live_bytes + st.memtable_bytes;
    pthread_mutex_lock(&b->c->lock);
    p->id = b->id;
    p->is_view = d->view;
    snprintf(p->keyspace, sizeof p->keyspace, "%s", t->keyspace);
    snprintf(p->table, sizeof p->table, "%s", t->name);
    snprintf(p->index, sizeof p->index, "%s", d->view ? d->view->name : d->index->name);
    p->done = b->done;
    p->total = total > b->done ? total : b->done;
    pthread_mutex_unlock(&b->c->lock);
}

void coordinator_get_index_progress(coordinator *c, index_progress *ret)
{
    pthread_mutex_lock(&c->lock);
    *ret = c->indexes.progress;
    pthread_mutex_unlock(&c->lock);
}

static int co_fn put_entries(building *b, request *rq, const table *t, const index_def *ix,
                             const mutations *rows)
{
    mutations entries = {0};
    for (unsigned i = 0; i < rows->n; i++) {
        const mutation *m = &rows->p[i];
        bytes prefix = key_partition_prefix(b->c->info->partitioner, m->key, rq->arena);
        index_derive(ix, &(index_source){t, prefix, m}, rq->arena, &entries);
    }
    if (!entries.n)
        return 0;
    return storage_apply(b->c->storage, rq, mutations_list(&entries, rq->arena), entries.n,
                         WRITE_VOLATILE);
}

static void advance(building *b, const read_result *page)
{
    const partition *last = page->n_partitions ? &page->partitions[page->n_partitions - 1] : NULL;
    if (!last)
        return;
    b->inside = page->more && !page->partition_finished;
    put(&b->key, last->key);
    put(&b->clustering, last->n_rows ? last->rows[last->n_rows - 1]->clustering : BYTES_EMPTY);
}

static int co_fn build_rows(building *b, request *rq, const table *t, const derived *d,
                            bool *ret_more)
{
    static const read_result nothing;
    read_result *page;
    mutations rows = {0};
    size_t before = rq->arena->used;
    read_command cmd = {.table = t->id,
                        .partitioner = b->c->info->partitioner,
                        .from = b->range.from.n ? b->range.from : BYTES_NULL,
                        .to = b->range.to,
                        .with_static = true,
                        .limit = UINT32_MAX,
                        .partition_limit = UINT32_MAX,
                        .max_bytes = PAGE_BYTES,
                        .now_s = env_now_us(rq->env) / 1000000,
                        .resume_key = b->key.n ? buf_view(&b->key) : BYTES_NULL,
                        .resume_clustering = b->inside ? buf_view(&b->clustering) : BYTES_NULL};
    int r = storage_read(b->c->storage, rq, &cmd, &page);
    if (r < 0)
        return r;
    tell_progress(b, t, d, rq->arena->used - before);
    read_result_diff(&cmd, page, &nothing, rq->arena, &rows);
    r = d->view ? views_add_rows(b->c, rq, d->view, &rows) : put_entries(b, rq, t, d->index, &rows);
    if (r == 0)
        advance(b, page);
    *ret_more = page->more;
    return r;
}

static int co_fn build_page(building *b, bool *ret_more, err_info *err)
{
    coordinator *c = b->c;
    derived d;
    arena a;
    int r = 0;
    arena_init(&a, 64 << 10);
    schema *s = coordinator_schema(c, c->home);
    const table *t = find_derived(s, &b->id, &d);
    *ret_more = false;
    if (t)
        r = build_rows(b, REQUEST(c->home, &a, err), t, &d, ret_more);
    if (r == 0 && *ret_more && !b->range.from.p && ++b->pages % PAGES_TO_KEEP == 0) {
        r = storage_flush(c->storage, &b->id, err);
        if (r == 0)
            r = index_state_put(c, &b->id, position_encode(b, &a), err);
    }
    schema_unref(s);
    arena_done(&a);
    return r;
}

static int co_fn build_all(building *b, err_info *err)
{
    coordinator *c = b->c;
    bool more = true;
    int r = 0;
    while (r == 0 && more && !c->indexes.stopping) {
        r = build_page(b, &more, err);
        env_yield(c->home);
    }
    if (r == 0 && more)
        r = err_set(err, ERR_CANCELLED, "This node is stopping");
    if (r == 0)
        r = storage_flush(c->storage, &b->id, err);
    pthread_mutex_lock(&c->lock);
    c->indexes.progress = (index_progress){0};
    pthread_mutex_unlock(&c->lock);
    return r;
}

int co_fn index_build_range(coordinator *c, const uuid *id, key_range range, err_info *err)
{
    building b = {.c = c, .id = *id, .range = range};
    int r = build_all(&b, err);
    building_done(&b);
    return r;
}

/* What is new waits from before the schema that has it is published (indexes_expect); what was
 * dropped waits no longer. */
static bool is_published(coordinator *c, const uuid *id, bool *ret_view)
{
    derived d;
    schema *s = coordinator_schema(c, c->home);
    find_derived(s, id, &d);
    schema_unref(s);
    *ret_view = d.view;
    return d.index || d.view;
}

/* A writer that does not tell a view what it changes must not come after one that does: they wait
 * for each other (view_write.c) once all have heard of the view. Nor may it change what was read
 * for the view already. */
static int co_fn begin_following(coordinator *c, const uuid *view, err_info *err)
{
    arena a;
    building none = {0};
    if (index_waiting_is_followed(c, view))
        return 0;
    arena_init(&a, 64);
    replica_wait_for_writes(c);
    int r = index_state_put(c, view, position_encode(&none, &a), err); /* after a crash, too */
    if (r == 0) {
        index_waiting_follow(c, view);
        replica_wait_for_writes(c);
    }
    arena_done(&a);
    return r;
}

static void co_fn tell_status(coordinator *c, const uuid *id, const char *status)
{
    schema *s = coordinator_schema(c, c->home);
    const table *view = schema_table_by_id(s, id);
    if (view)
        c->tell_view_status(c, view, status);
    schema_unref(s);
}

static int co_fn build_waiting(coordinator *c, const uuid *id, err_info *err)
{
    building b = {.c = c, .id = *id};
    arena a;
    bytes saved;
    arena_init(&a, 1024);
    index_waiting_again(c, id, false);
    int r = index_state_get(c, &a, id, &saved, err);
    if (r == 0) {
        position_decode(&b, saved);
        r = build_all(&b, err);
    }
    bool again = index_waiting_again(c, id, false);
    if (r == 0)
        r = index_state_put(c, id, again ? BYTES_NULL : BYTES_EMPTY, err);
    if (r == 0 && !again)
        index_waiting_drop(c, id);
    building_done(&b);
    arena_done(&a);
    return r;
}

/* ---- rounds ---- */

static void co_fn build_rounds(void *arg)
{
    coordinator *c = arg;
    while (!c->indexes.stopping) {
        err_info err = {0};
        if (!atomic_load(&c->indexes.n_waiting)) {
            co_wait(c->home, &c->indexes.wake, NO_DEADLINE);
            continue;
        }
        pthread_mutex_lock(&c->lock);
        uuid id = c->indexes.waiting.p[0].id;
        pthread_mutex_unlock(&c->lock);
        bool view;
        /* Until the ring is known, a view's rows would wait in the batch log. */
        bool placed = !c->messaging || c->workers[c->home->worker].placed;
        if (!is_published(c, &id, &view) || (view && !placed)) {
            co_wait(c->home, &c->indexes.wake, env_mono_us(c->home) + SOON_US);
            continue;
        }
        int r = view ? begin_following(c, &id, &err) : 0;
        if (r == 0 && view)
            tell_status(c, &id, "STARTED");
        if (r == 0)
            r = build_waiting(c, &id, &err);
        if (r == 0 && view)
            tell_status(c, &id, "SUCCESS");
        if (r < 0 && r != ERR_CANCELLED) {
            log_task(c->home->log, "compaction", LOG_ERROR,
                     "An index or a materialized view cannot be built now: %s", err.text);
            co_wait(c->home, &c->indexes.wake, env_mono_us(c->home) + AGAIN_US);
        }
    }
    c->indexes.running = false;
    co_signal(c->home, &c->indexes.ended);
}

void indexes_start(coordinator *c)
{
    c->indexes.stopping = false;
    c->indexes.running = true;
    env_spawn(c->home, build_rounds, c);
}

void indexes_stop(coordinator *c)
{
    c->indexes.stopping = true;
    co_signal(c->home, &c->indexes.wake);
    while (c->indexes.running)
        co_wait(c->home, &c->indexes.ended, NO_DEADLINE);
}

int coordinator_rebuild_index(coordinator *c, request *rq, const uuid *id, const char *name)
{
    vec(uuid) all = {0};
    int r = 0;
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    for (unsigned i = 0; t && i < t->n_indexes; i++)
        if (t->indexes[i].column && (!name || !strcmp(t->indexes[i].name, name)))
            vec_push(&all, t->indexes[i].id);
    schema_unref(s);
    for (size_t i = 0; i < all.n && r == 0; i++)
        r = index_build_range(c, &all.p[i], (key_range){0}, rq->err);
    if (name && !all.n)
        r = err_set(rq->err, ERR_INVALID, "There is no index %s", name);
    vec_done(&all);
    return r;
}
