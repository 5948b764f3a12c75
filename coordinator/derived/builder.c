#include "coordinator/derived/builder.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/log_history.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/build_state.h"
#include "coordinator/derived/index/indexes.h"
#include "coordinator/derived/queue/build_queue.h"
#include "coordinator/derived/view/views.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/replicas/replica.h"
#include "model/read/page_position.h"
#include "model/read/repair.h"
#include "runtime/rare_path.h"
#include "storage/storage.h"

enum {
    PAGE_BYTES = 256 << 10,
    CHECKPOINT_PAGES = 1024, /* the progress is saved after this many pages */
    RETRY_US = 1000000,
    POLL_US = 10000,
};

typedef struct builder {
    co_event wake;
    uint64_t epoch;       /* of the ring, when the queue was last empty */
    vec(uuid) receiving;  /* a table for each builder_begin_range that has not ended */
    pthread_mutex_t lock; /* guards the progress, which any thread reads */
    index_progress progress;
    uint64_t failures; /* in a row */
    err_info failure;  /* the last of them */
} builder;

/* ---- one build ---- */

/* The index or the materialized view to build; only one is set. */
typedef struct derived {
    const index_def *index;
    const table *view;
} derived;

/* Returns the base table; NULL if there is nothing to build. */
static const table *find_derived(const schema *s, const uuid *id, derived *ret)
{
    const table *t;
    *ret = (derived){.index = coordinator_find_index(s, id, &t)};
    if (ret->index)
        return ret->index->column && index_kind_of(ret->index)->derive ? t : NULL;
    ret->view = schema_table_by_id(s, id);
    return ret->view && ret->view->view ? schema_table_by_id(s, &ret->view->view->base_id) : NULL;
}

typedef struct building {
    coordinator *c;
    uuid id;
    key_range range;  /* of the ring; zero: all */
    page_position at; /* after the last row that was indexed */
    bool is_resumed;  /* so the ring may have changed since it began */
    unsigned pages;
    uint64_t done;
} building;

static bytes position_encode(const page_position *at, arena *a)
{
    buf out = {0};
    buf_u8(&out, at->inside);
    buf_vbytes(&out, buf_view(&at->key));
    buf_vbytes(&out, buf_view(&at->clustering));
    return buf_finish(&out, a);
}

/* The position must be at the start, and stays there if `saved` is empty or malformed. */
static void position_decode(page_position *at, bytes saved)
{
    reader r = reader_of(saved);
    bool inside = rd_u8(&r);
    buf_bytes(&at->key, rd_vbytes(&r));
    buf_bytes(&at->clustering, rd_vbytes(&r));
    at->begun = !r.bad && at->key.n;
    at->inside = at->begun && inside;
}

static void report_progress(building *b, const table *t, const derived *d, uint64_t bytes)
{
    storage_table_stats st;
    index_progress *p = &b->c->builder->progress;
    storage_stats(b->c->storage, &t->id, &st);
    b->done += bytes;
    uint64_t total = st.live_bytes + st.memtable_bytes;
    pthread_mutex_lock(&b->c->builder->lock);
    p->id = b->id;
    p->is_view = d->view;
    snprintf(p->keyspace, sizeof p->keyspace, "%s", t->keyspace);
    snprintf(p->table, sizeof p->table, "%s", t->name);
    snprintf(p->index, sizeof p->index, "%s", d->view ? d->view->name : d->index->name);
    p->done = b->done;
    p->total = total > b->done ? total : b->done;
    pthread_mutex_unlock(&b->c->builder->lock);
}

void coordinator_get_index_progress(coordinator *c, index_progress *ret)
{
    pthread_mutex_lock(&c->builder->lock);
    *ret = c->builder->progress;
    pthread_mutex_unlock(&c->builder->lock);
}

static int co_fn put_entries(building *b, request *rq, const table *t, const index_def *ix,
                             const mutations *rows)
{
    mutations entries = {0};
    for (unsigned i = 0; i < rows->n; i++) {
        const mutation *m = &rows->p[i];
        bytes prefix = key_partition_prefix(b->c->info->partitioner, m->key, rq->arena);
        if (!index_kind_of(ix)->derive(ix, &(index_source){t, prefix, m}, rq->arena, &entries))
            return request_refuse_too_large(rq);
    }
    if (!entries.n)
        return 0;
    return storage_apply(b->c->storage, rq, mutations_list(&entries, rq->arena), entries.n,
                         WRITE_VOLATILE);
}

/* A ring change gives a view other replicas and other pairs, and the nodes that have streamed the
 * table's rows may have ended their builds. So after one, a build sends its rows to all replicas of
 * the view, also those of the ranges that it has lost. */
static key_ranges find_unpaired(const building *b, const table *t, arena *a)
{
    coordinator *c = b->c;
    if (!b->is_resumed && !ring_changed_since(c, c->home, c->builder->epoch))
        return (key_ranges){0};
    return key_ranges_union(record_ranges(holdings_of(c, t->keyspace), STATES(RANGE_OWNED), a),
                            holdings_usable(c, t, RANGE_COPIED | RANGE_UNSHARED, a), a);
}

static int co_fn build_rows(building *b, request *rq, const table *t, const derived *d,
                            bool *ret_more)
{
    static const read_result nothing;
    read_result *page;
    mutations rows = {0};
    size_t before = rq->arena->used;
    read_command cmd = read_command_for(b->c, rq, &t->id, BYTES_NULL);
    cmd.from = b->range.from.n ? b->range.from : BYTES_NULL;
    cmd.to = b->range.to;
    cmd.with_static = true;
    cmd.max_bytes =
        SURPRISE("an index or a view is built from a small page") ? SURPRISE_BYTES : PAGE_BYTES;
    page_position_resume(&b->at, &cmd);
    int r = storage_read(b->c->storage, rq, &cmd, &page);
    if (r < 0)
        return r;
    report_progress(b, t, d, rq->arena->used - before);
    read_result_diff(&cmd, page, &nothing, rq->arena, &rows);
    r = d->view ? views_add_rows(b->c, rq, d->view, &rows, find_unpaired(b, t, rq->arena))
                : put_entries(b, rq, t, d->index, &rows);
    if (r == 0)
        r = page_position_advance(&b->at, page, rq->err);
    *ret_more = r > 0;
    return r < 0 ? r : 0;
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
    if (r == 0 && *ret_more && !b->range.from.p && ++b->pages % CHECKPOINT_PAGES == 0) {
        r = storage_flush(c->storage, &b->id, err);
        if (r == 0)
            r = build_state_put(c, &b->id, position_encode(&b->at, &a), err);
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
    while (r == 0 && more && !background_is_stopping(&c->tasks)) {
        r = build_page(b, &more, err);
        env_yield(c->home);
    }
    if (r == 0 && more)
        r = err_set(err, ERR_CANCELLED, "This node is stopping");
    if (r == 0)
        r = storage_flush(c->storage, &b->id, err);
    pthread_mutex_lock(&c->builder->lock);
    c->builder->progress = (index_progress){0};
    pthread_mutex_unlock(&c->builder->lock);
    return r;
}

/* Indexes this node's rows of a range; zeros: all. */
static int co_fn index_build_range(coordinator *c, const uuid *id, key_range range, err_info *err)
{
    building b = {.c = c, .id = *id, .range = range};
    int r = build_all(&b, err);
    page_position_done(&b.at);
    return r;
}

/* A build is queued before its schema is published (derived_before_publish), so it may have to
 * wait. The build of something that was dropped is removed from the queue. */
static bool is_published(coordinator *c, const uuid *id, bool *ret_view)
{
    derived d;
    schema *s = coordinator_schema(c, c->home);
    find_derived(s, id, &d);
    schema_unref(s);
    *ret_view = d.view;
    return d.index || d.view;
}

/* Waits for running writes twice. First, until all writers know the view and therefore take its
 * locks (view/view_write.c), so that a write that skips the view cannot follow one that updates it.
 * Then, until the writes that skip the view have ended, so that none changes a row that the build
 * has read. */
static int co_fn enable_view_writes(coordinator *c, const uuid *view, err_info *err)
{
    arena a;
    if (build_queue_writes_enabled(c, view))
        return 0;
    arena_init(&a, 64);
    replica_wait_for_writes(c);
    /* So that writes stay enabled after a crash. */
    int r = build_state_put(c, view, position_encode(&(page_position){0}, &a), err);
    if (r == 0) {
        build_queue_enable_writes(c, view);
        replica_wait_for_writes(c);
    }
    arena_done(&a);
    return r;
}

static void co_fn report_status(coordinator *c, const uuid *id, const char *status)
{
    schema *s = coordinator_schema(c, c->home);
    const table *view = schema_table_by_id(s, id);
    if (view)
        view_status_write(c, view, status);
    schema_unref(s);
}

/* An import can ask for another build at any time, also while the end of this one is stored. */
static int co_fn finish_build(coordinator *c, const uuid *id, err_info *err)
{
    if (!build_queue_take_again(c, id)) {
        int r = build_state_put(c, id, BYTES_EMPTY, err);
        if (r < 0)
            return r;
        if (!build_queue_take_again(c, id)) {
            build_queue_remove(c, id);
            return 0;
        }
    }
    return build_state_put(c, id, BYTES_NULL, err);
}

static int co_fn build_queued(coordinator *c, const uuid *id, err_info *err)
{
    building b = {.c = c, .id = *id};
    arena a;
    bytes saved;
    arena_init(&a, 1024);
    if (SURPRISE("a build is slow"))
        background_sleep_us(&c->tasks, (int64_t)(env_random(c->home) % 40000000));
    build_queue_take_again(c, id);
    int r = build_state_get(c, &a, id, &saved, err);
    if (r == 0) {
        position_decode(&b.at, saved);
        b.is_resumed = b.at.begun;
        r = build_all(&b, err);
    }
    if (r == 0)
        r = finish_build(c, id, err);
    page_position_done(&b.at);
    arena_done(&a);
    return r;
}

/* ---- the background loop ---- */

static void co_fn build_loop(void *arg)
{
    coordinator *c = arg;
    while (!background_is_stopping(&c->tasks)) {
        err_info err = {0};
        uuid id;
        bool view;
        if (!build_queue_first(c, &id)) {
            c->builder->failures = 0;
            background_wait_for(&c->tasks, &c->builder->wake, NO_DEADLINE);
            c->builder->epoch = current_ring(c, c->home)->change.epoch;
            continue;
        }
        /* Until the ring is known, a view's rows would wait in the batch log. */
        if (!is_published(c, &id, &view) || (view && !current_ring_is_known(c, c->home))) {
            background_wait_for(&c->tasks, &c->builder->wake, env_mono_us(c->home) + POLL_US);
            continue;
        }
        int r = view ? enable_view_writes(c, &id, &err) : 0;
        if (r == 0 && view)
            report_status(c, &id, "STARTED");
        if (r == 0)
            r = build_queued(c, &id, &err);
        if (r == 0 && view)
            report_status(c, &id, "SUCCESS");
        c->builder->failure = err;
        c->builder->failures = r < 0 ? c->builder->failures + 1 : 0;
        if (r < 0 && r != ERR_CANCELLED) {
            log_task(c->home->log, "compaction", LOG_ERROR,
                     "Failed to build an index or a materialized view: %s", err.text);
            background_wait_for(&c->tasks, &c->builder->wake, env_mono_us(c->home) + RETRY_US);
        }
    }
}

const err_info *builder_failure(const coordinator *c, uint64_t *ret_failures)
{
    *ret_failures = c->builder->failures;
    return &c->builder->failure;
}

int coordinator_rebuild_index(coordinator *c, request *rq, const uuid *id, const char *name)
{
    bool found = !name;
    int r = 0;
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    for (unsigned i = 0; t && i < t->n_indexes && r == 0; i++) {
        const index_def *ix = &t->indexes[i];
        if (!ix->column || (name && strcmp(ix->name, name) != 0))
            continue;
        const index_kind *kind = index_kind_of(ix);
        r = kind->derive ? index_build_range(c, &ix->id, (key_range){0}, rq->err)
                         : kind->rebuild(c, t, ix, rq->err);
        found = true;
    }
    schema_unref(s);
    return found ? r : err_set(rq->err, ERR_INVALID, "There is no index %s", name);
}

/* ---- streamed ranges ---- */

static unsigned ranges_open(const coordinator *c, const uuid *table)
{
    unsigned n = 0;
    for (size_t i = 0; i < c->builder->receiving.n; i++)
        n += uuid_eq(c->builder->receiving.p[i], *table);
    return n;
}

void builder_begin_range(coordinator *c, const uuid *id)
{
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    for (unsigned i = 0; t && i < t->n_indexes && !ranges_open(c, id); i++)
        if (t->indexes[i].column)
            build_state_invalidate(c, &t->indexes[i].id, t->indexes[i].name);
    vec_push(&c->builder->receiving, *id);
    schema_unref(s);
}

static void co_fn mark_built(coordinator *c, const table *t)
{
    err_info ignored; /* at worst the index is built again */
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (coordinator_has_built(c, &t->indexes[i]))
            build_state_put(c, &t->indexes[i].id, BYTES_EMPTY, &ignored);
}

int builder_end_range(coordinator *c, const uuid *id, key_range k, err_info *err)
{
    err_info why;
    int r = 0;
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    for (unsigned i = 0; t && i < t->n_indexes && r == 0; i++)
        if (t->indexes[i].column)
            r = index_build_range(c, &t->indexes[i].id, k, err ? err : &why);
    must(ranges_open(c, id));
    size_t at = 0;
    while (!uuid_eq(c->builder->receiving.p[at], *id))
        at++;
    c->builder->receiving.p[at] = c->builder->receiving.p[--c->builder->receiving.n];
    if (r == 0 && t && !ranges_open(c, id))
        mark_built(c, t);
    schema_unref(s);
    return r;
}

/* ---- life cycle ---- */

builder *builder_new(void)
{
    builder *b = xzalloc(sizeof *b);
    co_event_init(&b->wake);
    pthread_mutex_init(&b->lock, NULL);
    return b;
}

builder *builder_free(builder *b)
{
    vec_done(&b->receiving);
    pthread_mutex_destroy(&b->lock);
    free(b);
    return NULL;
}

void builder_wake(coordinator *c)
{
    co_signal(c->home, &c->builder->wake);
}

void builder_start(coordinator *c)
{
    c->builder->epoch = current_ring(c, c->home)->change.epoch;
    background_spawn(&c->tasks, build_loop, c);
}
