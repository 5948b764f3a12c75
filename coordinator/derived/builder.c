#include "coordinator/derived/builder.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/log_history.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/derived/build_state.h"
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
    pthread_mutex_t lock; /* guards the progress, which any thread reads */
    view_progress progress;
    uint64_t failures; /* in a row */
    err_info failure;  /* the last of them */
} builder;

/* ---- one build ---- */

/* NULL: the schema has no such view. */
static const table *find_view(const schema *s, const uuid *id)
{
    const table *view = schema_table_by_id(s, id);
    return view && view->view ? view : NULL;
}

typedef struct building {
    coordinator *c;
    uuid id;
    page_position at; /* after the last row that was added */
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

static void report_progress(building *b, const table *t, const table *view, uint64_t bytes)
{
    storage_table_stats st;
    view_progress *p = &b->c->builder->progress;
    storage_stats(b->c->storage, &t->id, &st);
    b->done += bytes;
    uint64_t total = st.live_bytes + st.memtable_bytes;
    pthread_mutex_lock(&b->c->builder->lock);
    p->id = b->id;
    snprintf(p->keyspace, sizeof p->keyspace, "%s", t->keyspace);
    snprintf(p->table, sizeof p->table, "%s", t->name);
    snprintf(p->view, sizeof p->view, "%s", view->name);
    p->done = b->done;
    p->total = total > b->done ? total : b->done;
    pthread_mutex_unlock(&b->c->builder->lock);
}

void coordinator_get_view_progress(coordinator *c, view_progress *ret)
{
    pthread_mutex_lock(&c->builder->lock);
    *ret = c->builder->progress;
    pthread_mutex_unlock(&c->builder->lock);
}

/* Returns the ranges whose rows the build sends to all replicas of the view, and not only to the
 * paired one. A ring change gives a view other replicas and other pairs, and the nodes that have
 * streamed the table's rows may have ended their builds. So after a ring change or a resumed build,
 * these are this node's ranges and the ranges that a change has taken from it. Otherwise there are
 * none. */
static key_ranges find_unpaired(const building *b, const table *t, arena *a)
{
    coordinator *c = b->c;
    if (!b->is_resumed && !ring_changed_since(c, c->home, c->builder->epoch))
        return (key_ranges){0};
    const keyspace_holdings *k = holdings_of(c, t->keyspace);
    const holding_filter taken = {RANGE_COPIED,
                                  .first_epoch = b->is_resumed ? 0 : c->builder->epoch + 1};
    return key_ranges_union(record_ranges(k, STATES(RANGE_OWNED), a), record_ranges(k, &taken, a),
                            a);
}

static int co_fn build_rows(building *b, request *rq, const table *t, const table *view,
                            bool *ret_more)
{
    static const read_result nothing;
    read_result *page;
    mutations rows = {0};
    size_t before = rq->arena->used;
    read_command cmd = read_command_for(b->c, rq, &t->id, BYTES_NULL);
    cmd.with_static = true;
    cmd.max_bytes = SURPRISE("a view is built from a small page") ? SURPRISE_BYTES : PAGE_BYTES;
    page_position_resume(&b->at, &cmd);
    int r = storage_read(b->c->storage, rq, &cmd, &page);
    if (r < 0)
        return r;
    report_progress(b, t, view, rq->arena->used - before);
    read_result_diff(&cmd, page, &nothing, rq->arena, &rows);
    r = views_add_rows(b->c, rq, view, &rows, find_unpaired(b, t, rq->arena));
    if (r == 0)
        r = page_position_advance(&b->at, page, rq->err);
    *ret_more = r > 0;
    return r < 0 ? r : 0;
}

static int co_fn build_page(building *b, bool *ret_more, err_info *err)
{
    coordinator *c = b->c;
    arena a;
    int r = 0;
    arena_init(&a, 64 << 10);
    schema *s = coordinator_schema(c, c->home);
    const table *view = find_view(s, &b->id);
    const table *t = view ? schema_table_by_id(s, &view->view->base_id) : NULL;
    *ret_more = false;
    if (t)
        r = build_rows(b, REQUEST(c->home, &a, err), t, view, ret_more);
    if (r == 0 && *ret_more && ++b->pages % CHECKPOINT_PAGES == 0) {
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
    c->builder->progress = (view_progress){0};
    pthread_mutex_unlock(&c->builder->lock);
    return r;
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

/* Builds the queued views one at a time until the stop, and retries a failed build after a
 * pause. */
static void co_fn build_loop(void *arg)
{
    coordinator *c = arg;
    while (!background_is_stopping(&c->tasks)) {
        err_info err = {0};
        uuid id;
        if (!build_queue_first(c, &id)) {
            c->builder->failures = 0;
            env_signal_change(c->home);
            background_wait_for(&c->tasks, &c->builder->wake, NO_DEADLINE);
            c->builder->epoch = current_ring(c, c->home)->change.epoch;
            continue;
        }
        /* A build is queued before its schema is published. It needs the ring to find the
         * replicas of the view's rows. */
        if (!find_view(current_schema(c, c->home), &id) || !current_ring_is_known(c, c->home)) {
            background_wait_for(&c->tasks, &c->builder->wake, env_mono_us(c->home) + POLL_US);
            continue;
        }
        int r = enable_view_writes(c, &id, &err);
        if (r == 0) {
            report_status(c, &id, "STARTED");
            r = build_queued(c, &id, &err);
        }
        if (r == 0)
            report_status(c, &id, "SUCCESS");
        c->builder->failure = err;
        c->builder->failures = r < 0 ? c->builder->failures + 1 : 0;
        env_signal_change(c->home);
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
