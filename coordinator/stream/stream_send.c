/* The sender's side of streaming: pages of entries or rows, and the throttle. Also the progress of
 * both directions. */
#include <stdio.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/uncommitted.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/stream/stream_internal.h"
#include "storage/maintenance/export.h"

enum {
    IDLE_US = 10000000, /* a stream without a page for this long has ended */
    PAGE_US = 2000000,  /* a low limit makes pages small enough to send in this time */
    PAGE_BYTES_MIN = 16 << 10,
};

/* ---- progress ---- */

static bool is_same(const stream_progress *a, const stream_progress *b)
{
    return a->sending == b->sending && !strcmp(a->peer, b->peer) && !strcmp(a->table, b->table);
}

static stream_progress *progress_of(streams *s, const stream_progress *p, int64_t now_us)
{
    stream_progress *spare = NULL;
    for (size_t i = 0; i < s->progress.n; i++) {
        stream_progress *x = &s->progress.p[i];
        bool idle = now_us - x->last_us > IDLE_US;
        if (is_same(x, p) && !idle)
            return x;
        if (idle)
            spare = x;
    }
    if (!spare) {
        vec_push(&s->progress, (stream_progress){0});
        spare = &s->progress.p[s->progress.n - 1];
    }
    *spare = *p;
    spare->bytes = spare->left_bytes = 0;
    return spare;
}

void stream_add_progress(coordinator *c, const stream_progress *p)
{
    int64_t now = env_mono_us(c->home);
    pthread_mutex_lock(&c->streams->lock);
    stream_progress *x = progress_of(c->streams, p, now);
    x->bytes += p->bytes;
    x->left_bytes += p->left_bytes;
    if ((int64_t)x->left_bytes < 0) /* the stream began before this node started */
        x->left_bytes = 0;
    x->last_us = now;
    pthread_mutex_unlock(&c->streams->lock);
}

unsigned coordinator_list_streams(coordinator *c, arena *a, const stream_progress **ret)
{
    int64_t now = env_mono_us(c->home);
    unsigned n = 0;
    pthread_mutex_lock(&c->streams->lock);
    stream_progress *list = arena_array(a, stream_progress, c->streams->progress.n);
    for (size_t i = 0; i < c->streams->progress.n; i++)
        if (now - c->streams->progress.p[i].last_us <= IDLE_US)
            list[n++] = c->streams->progress.p[i];
    pthread_mutex_unlock(&c->streams->lock);
    *ret = list;
    return n;
}

/* ---- throttling ---- */

void coordinator_limit_streams(coordinator *c, stream_limit which, uint64_t bytes_per_s)
{
    atomic_store_explicit(&c->streams->limits[which].bytes_per_s, bytes_per_s,
                          memory_order_relaxed);
}

uint64_t coordinator_stream_limit(const coordinator *c, stream_limit which)
{
    return atomic_load_explicit(&c->streams->limits[which].bytes_per_s, memory_order_relaxed);
}

bool stream_is_unthrottled(const coordinator *c)
{
    return coordinator_stream_limit(c, STREAM_LIMIT_ALL) == 0;
}

/* Charges the bytes to a limit, and returns when they may be sent. */
static int64_t reserve(coordinator *c, stream_limit which, size_t bytes, int64_t now_us)
{
    uint64_t rate = coordinator_stream_limit(c, which);
    int64_t *next = &c->streams->limits[which].next_us, at;
    if (!rate)
        return now_us;
    pthread_mutex_lock(&c->streams->lock);
    at = *next > now_us ? *next : now_us;
    *next = at + (int64_t)(bytes * 1000000 / rate);
    pthread_mutex_unlock(&c->streams->lock);
    return at;
}

static bool is_in_other_dc(coordinator *c, const env *e, const char *peer)
{
    const ring *r = current_ring(c, e);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].address, peer))
            return strcmp(r->endpoints[i].dc, r->endpoints[r->local].dc) != 0;
    return false;
}

void co_fn stream_throttle(coordinator *c, env *e, const char *peer, size_t bytes)
{
    int64_t now = env_mono_us(e), at = reserve(c, STREAM_LIMIT_ALL, bytes, now);
    if (is_in_other_dc(c, e, peer)) {
        int64_t other_dc_at = reserve(c, STREAM_LIMIT_OTHER_DCS, bytes, now);
        at = other_dc_at > at ? other_dc_at : at;
    }
    env_sleep_until(e, at);
}

static uint32_t page_bytes(const coordinator *c, uint32_t wanted)
{
    uint64_t max = wanted;
    for (stream_limit i = 0; i < STREAM_LIMITS; i++) {
        uint64_t rate = coordinator_stream_limit(c, i);
        /* The receiver requests several pages at once. */
        uint64_t most = rate * PAGE_US / 1000000 / 8;
        if (rate && most < max)
            max = most;
    }
    return max < PAGE_BYTES_MIN ? PAGE_BYTES_MIN : (uint32_t)max;
}

/* ---- pages ---- */

static void record_sent(coordinator *c, const char *peer, const stream_order *o,
                        const exported *page)
{
    schema *s = coordinator_newest_schema(c);
    const table *t = schema_table_by_id(s, &o->table);
    stream_progress p = {.sending = true, .bytes = page->page.n};
    p.left_bytes = page->left_bytes - o->left_bytes;
    snprintf(p.peer, sizeof p.peer, "%s", peer);
    snprintf(p.table, sizeof p.table, "%s.%s", t ? t->keyspace : "?", t ? t->name : "?");
    schema_unref(s);
    stream_add_progress(c, &p);
}

int co_fn stream_send_entries(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    stream_order o;
    exported out = {0};
    int r = stream_order_decode(q->body, rq->arena, &o, rq->err);
    if (r == 0 && o.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the stream request uses a different partitioner");
    if (r == 0)
        r = uncommitted_resolve_recent(c, rq, &o.table);
    if (r == 0)
        r = storage_export(c->storage, rq,
                           &(export_order){o.table, o.ranges, o.n_ranges,
                                           page_bytes(c, o.max_bytes), stream_is_unthrottled(c)},
                           &out);
    if (r == 0) {
        stream_throttle(c, rq->env, q->peer, out.page.n);
        record_sent(c, q->peer, &o, &out);
        stream_page_encode(&(stream_page){out.next, out.left_bytes, buf_view(&out.page)}, reply);
    }
    buf_done(&out.page);
    return r;
}

/* Sends decoded rows, for repair and for nodes that do not support STREAM_ENTRIES. */
int co_fn stream_send_rows(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    read_command cmd;
    read_result *page;
    int r = read_command_decode(q->body, rq->arena, &cmd, rq->err);
    if (r == 0 && cmd.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the read request uses a different partitioner");
    if (r == 0)
        r = truncations_check_read(c, rq, q, &cmd.table);
    if (r == 0)
        r = replica_read_decided(c, rq, &cmd, CL_ALL, &page);
    if (r < 0)
        return r;
    read_result_encode(page, reply);
    stream_throttle(c, rq->env, q->peer, reply->n);
    return 0;
}

int co_fn stream_handle_place_check(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    place_step step;
    const ring *r = current_ring(c, rq->env);
    const endpoint *e = ring_host(r, &r->change.new_host);
    (void)reply;
    int code = place_body_decode(q->body, &step, rq->err);
    if (code < 0)
        return code;
    transition_step want = step == PLACE_JOINS ? STEP_STREAMING : STEP_SWITCHED;
    return e && r->change.step == want && !strcmp(e->address, q->peer)
               ? 0
               : err_set(rq->err, ERR_BOOTSTRAPPING, "/%s is not known to be joining", q->peer);
}
