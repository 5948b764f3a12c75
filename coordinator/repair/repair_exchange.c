/* Reads rows from the replicas that differ, merges them, and writes to each replica what it lacks.
 * A replica that matches this node is not read, because it lacks the same rows. */
#include <stdio.h>

#include "base/must.h"
#include "coordinator/repair/repair_compare.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/stream/stream_internal.h"
#include "model/read/merkle.h"
#include "runtime/rare_path.h"

enum { PAGE_BYTES = 256 << 10, PAGE_TIMEOUT_US = 60000000, WRITE_TIMEOUT_US = 30000000 };

typedef struct exchange {
    repair_context *x;
    request *rq;      /* for the current page */
    int64_t since_us; /* the table's last truncation when the page was read */
    read_command command;
    clustering_slice slice;
    gather *replies;
    /* The results and their endpoints: first this node's, then those of the replicas that
     * differ. */
    const read_result **results;
    uint16_t *readers;
    unsigned n;
    read_result *merged;
} exchange;

/* ---- reading ---- */

static void command_of(exchange *e, bytes from, bytes to, arena *a)
{
    const repair_part *p = e->x->part;
    partitioner partitioner = p->ring->partitioner;
    bool starts = merkle_is_inside(partitioner, from), ends = merkle_is_inside(partitioner, to);
    e->command = (read_command){
        .table = p->table->id,
        .partitioner = partitioner,
        .with_static = !starts,
        .limit = UINT32_MAX,
        .partition_limit = UINT32_MAX,
        .max_bytes = SURPRISE("a repair exchanges small pages") ? SURPRISE_BYTES : PAGE_BYTES};
    if (!starts && !ends) {
        e->command.from = from;
        e->command.to = to;
        return;
    }
    REACHED("a repair exchanges a part of a partition");
    bytes key = starts ? from : to;
    size_t n = key_partition_length(partitioner, key) + 1;
    e->slice.start = starts ? bytes_of(from.p + n, from.n - n) : BYTES_EMPTY;
    e->slice.end = ends ? bytes_of(to.p + n, to.n - n) : BYTES_LIT("\xff");
    e->command.key = key_decode_partition(partitioner, key, a);
    e->command.slices = &e->slice;
    e->command.n_slices = 1;
}

static int decode_page(exchange *e, const gather_reply *reply, err_info *err)
{
    int r = repair_check_reply(e->x, reply, err);
    if (r < 0)
        return r;
    read_result *page = arena_new(e->rq->arena, read_result);
    e->readers[e->n] = reply->endpoint;
    e->results[e->n++] = page;
    return read_result_decode(reply->body, e->rq->arena, page, err);
}

static int co_fn read_pages(exchange *e)
{
    const repair_part *p = e->x->part;
    read_result *here;
    buf body = {0};
    e->command.now_s = env_now_us(e->x->env) / 1000000;
    read_command_encode(&e->command, &body);
    e->replies = gather_new(e->x->c, e->rq, p->ring, env_mono_us(e->x->env) + PAGE_TIMEOUT_US);
    bytes question = gather_keep(e->replies, &body);
    e->since_us = truncations_since(e->x->c, &p->table->id);
    e->replies->since_us = truncations_enforced(e->x->c, e->x->env, &p->table->id);
    for (unsigned i = 0; i < p->n_others; i++)
        if (e->x->differs[i])
            gather_ask(e->replies, p->others[i], VERB_STREAM_READ, question);
    int r = replica_read(e->x->c, e->rq, &e->command, &here);
    gather_wait_all(e->replies);
    e->results = arena_array(e->rq->arena, const read_result *, e->replies->n + 1);
    e->readers = arena_array(e->rq->arena, uint16_t, e->replies->n + 1);
    e->results[0] = here;
    e->readers[0] = (uint16_t)p->ring->local;
    e->n = 1;
    for (unsigned i = 0; i < e->replies->n && r == 0; i++)
        r = decode_page(e, e->replies->replies[i], e->rq->err);
    return r;
}

/* ---- writing ---- */

static const partition *partition_of(const read_result *r, bytes key, uint32_t *at)
{
    for (uint32_t i = *at; i < r->n_partitions; i++)
        if (bytes_eq(r->partitions[i].key, key)) {
            *at = i + 1;
            return &r->partitions[i];
        }
    return NULL;
}

static bytes known_until(const read_result *merged, uint32_t i)
{
    const partition *p = &merged->partitions[i];
    if (i + 1 < merged->n_partitions || !merged->more || merged->partition_finished)
        return BYTES_NULL;
    return p->n_rows ? p->rows[p->n_rows - 1]->clustering : BYTES_EMPTY;
}

/* The mutations that the i-th result lacks. */
static void diff_page(exchange *e, unsigned i, mutations *ret)
{
    uint32_t at = 0;
    for (uint32_t k = 0; k < e->merged->n_partitions; k++) {
        const partition *p = &e->merged->partitions[k];
        repair_pair pair = {&e->command, p, partition_of(e->results[i], p->key, &at),
                            known_until(e->merged, k), &e->x->time};
        mutation m;
        if (repair_diff(&pair, e->rq->arena, &m))
            *mutations_add(ret, e->rq->arena) = m;
    }
}

/* Repair writes count against the streaming limits, and appear in the streaming progress. */
static void co_fn send_page(exchange *e, gather *g, uint16_t endpoint, bytes body)
{
    const repair_part *p = e->x->part;
    stream_progress progress = {.sending = true, .bytes = body.n};
    if (endpoint != p->ring->local) {
        if (p->pull)
            return;
        const char *peer = p->ring->endpoints[endpoint].address;
        snprintf(progress.peer, sizeof progress.peer, "%s", peer);
        snprintf(progress.table, sizeof progress.table, "%s.%s", p->table->keyspace,
                 p->table->name);
        stream_throttle(e->x->c, e->x->env, peer, body.n);
        stream_add_progress(e->x->c, &progress);
    }
    e->x->sums->bytes += body.n;
    gather_ask(g, endpoint, VERB_READ_REPAIR, body);
}

/* Writes to the replica of the i-th result. If that is this node, also writes to the replicas that
 * match it. An incremental repair writes to all, so that the next one finds the same new data on
 * each, and need not compare those partitions again. */
static int co_fn send_diff(exchange *e, gather *g, unsigned i)
{
    const repair_part *p = e->x->part;
    mutations ms = {0};
    buf body = {0};
    diff_page(e, i, &ms);
    int r = 0;
    for (unsigned k = 0; p->filter && k < ms.n && r == 0; k++)
        r = p->filter(p->filter_arg, e->rq, &ms.p[k]);
    if (r < 0 || !ms.n)
        return r;
    for (unsigned k = 0; k < ms.n; k++)
        e->x->sums->rows += ms.p[k].n_rows;
    mutations_encode(mutations_list(&ms, e->rq->arena), ms.n, &body);
    bytes question = gather_keep(g, &body);
    if (p->since)
        gather_wait_all(g); /* this node takes one request of a gather at a time */
    if (i == 0 || p->since)
        send_page(e, g, e->readers[0], question);
    for (unsigned k = 0; k < p->n_others; k++)
        if (p->since || (i ? p->others[k] == e->readers[i] : !e->x->differs[k]))
            send_page(e, g, p->others[k], question);
    return 0;
}

static int co_fn send_diffs(exchange *e)
{
    gather *g =
        gather_new(e->x->c, e->rq, e->x->part->ring, env_mono_us(e->x->env) + WRITE_TIMEOUT_US);
    int r = 0;
    g->retry = true;
    g->since_us = e->since_us;
    for (unsigned i = 0; i < (e->x->part->pull ? 1 : e->n) && r == 0; i++)
        r = send_diff(e, g, i);
    if (gather_wait_all(g) == ERR_TIMEOUT && r == 0)
        r = ERR_TIMEOUT;
    for (unsigned i = 0; i < g->n && (r == 0 || r == ERR_TIMEOUT); i++)
        if (g->replies[i]->state != REPLY_ANSWERED)
            r = repair_check_reply(e->x, g->replies[i], e->rq->err);
    gather_leave(g);
    return r;
}

/* ---- paging ---- */

/* Returns 1 if there are more pages. */
static int co_fn exchange_page(exchange *e, page_position *at)
{
    int r = repair_check_stopped(e->x, e->rq->err);
    if (r < 0)
        return r;
    page_position_resume(at, &e->command);
    r = read_pages(e);
    if (r == 0) {
        e->merged = read_result_merge(&e->command, e->results, e->n, e->rq->arena);
        r = send_diffs(e);
    }
    if (r == 0)
        r = page_position_advance(at, e->merged, e->rq->err);
    gather_leave(e->replies); /* last, because the results point into it */
    return r;
}

int co_fn repair_exchange(repair_context *x, bytes from, bytes to, err_info *err)
{
    arena room, page;
    page_position at = {0};
    exchange e = {.x = x};
    int r = 1;
    arena_init(&room, 1024);
    arena_init(&page, 64 << 10);
    command_of(&e, from, to, &room);
    while (r > 0) {
        request rq = {.env = x->env, .arena = &page, .err = err, .deadline = NO_DEADLINE};
        e.rq = &rq;
        r = exchange_page(&e, &at);
        arena_reset(&page);
    }
    arena_done(&room);
    arena_done(&page);
    page_position_done(&at);
    return r;
}
