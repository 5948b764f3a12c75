/* The sender's side of streaming: the checks of a request, and pages of rows for repair. Also the
 * progress of both directions. */
#include <stdio.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/proposals/uncommitted.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/stream/stream_internal.h"

enum { IDLE_US = 10000000 }; /* a stream without a page for this long has ended */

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

/* ---- pages ---- */

void stream_record_sent(coordinator *c, const char *peer, const stream_order *o, size_t bytes,
                        uint64_t left_bytes)
{
    schema *s = coordinator_newest_schema(c);
    const table *t = schema_table_by_id(s, &o->table);
    stream_progress p = {.sending = true, .bytes = bytes};
    p.left_bytes = left_bytes - o->left_bytes;
    snprintf(p.peer, sizeof p.peer, "%s", peer);
    snprintf(p.table, sizeof p.table, "%s.%s", t ? t->keyspace : "?", t ? t->name : "?");
    schema_unref(s);
    stream_add_progress(c, &p);
}

/* Whether the peer takes the place of a dead node. One that replaces itself appears down. */
static bool restores_dead_node(const ring *r, const char *peer)
{
    for (const endpoint *e = r->endpoints; peer && e < r->endpoints + r->n_endpoints; e++)
        if (e->placed && !e->alive && !strcmp(e->address, peer))
            return true;
    return transition_is_removing(&r->change);
}

/* An order for system.paxos does not name its keyspace. */
static bool lacks_range(const coordinator *c, const env *e, const uuid *table, key_range k)
{
    const schema *s = current_schema(c, e);
    const bool is_paxos = uuid_eq(*table, *paxos_table_id(c));
    for (unsigned i = 0; is_paxos && i < s->n_keyspaces; i++)
        if (holdings_lack_paxos(c, s->keyspaces[i], k))
            return true;
    return holdings_lack_rows(c, e, table, k);
}

/* Incomplete ranges are still sent to a node that takes the place of a dead one, because this node
 * may be waiting for that. */
int stream_check_sending(coordinator *c, request *rq, const char *peer, const uuid *table,
                         key_ranges ranges)
{
    if (!holdings_refuse_any(c))
        return 0;
    const bool sends_all = restores_dead_node(current_ring(c, rq->env), peer);
    int r = 0;
    for (unsigned i = 0; i < ranges.n && r == 0; i++)
        r = !sends_all && lacks_range(c, rq->env, table, ranges.p[i])
                ? err_set(rq->err, ERR_BOOTSTRAPPING,
                          "the sender has yet to fetch these ranges from the other replicas")
                : holdings_check_source(c, rq, table, ranges.p[i]);
    return r;
}

int co_fn stream_accept_order(coordinator *c, request *rq, const message *q, const stream_order *o)
{
    if (o->partitioner != c->info->partitioner)
        return err_set(rq->err, ERR_PROTOCOL, "the stream request uses a different partitioner");
    int r = truncations_check_read(c, rq, q, &o->table);
    if (r == 0)
        r = stream_check_sending(c, rq, q->peer, &o->table,
                                 (key_ranges){(key_range *)o->ranges, o->n_ranges});
    return r < 0 ? r : uncommitted_resolve_recent(c, rq, &o->table);
}

/* A read of rows may wait for peers, so it takes its turn afterwards, for the pause. */
static void co_fn pay_for_read(coordinator *c, int64_t took_us)
{
    stream_turn t = stream_begin_turn(c, STREAM_SENDING);
    t.began_us -= took_us;
    stream_end_turn(&t);
}

/* Sends decoded rows, for repair. */
int co_fn stream_send_rows(void *arg, request *rq, const message *q, buf *reply)
{
    coordinator *c = arg;
    read_command cmd;
    read_result *page;
    int64_t began_ns = env_tick_ns(rq->env);
    int r = read_command_decode(q->body, rq->arena, &cmd, rq->err);
    if (r == 0 && cmd.partitioner != c->info->partitioner)
        r = err_set(rq->err, ERR_PROTOCOL, "the read request uses a different partitioner");
    if (r == 0)
        r = truncations_check_read(c, rq, q, &cmd.table);
    if (r == 0)
        r = uncommitted_resolve_recent(c, rq, &cmd.table);
    if (r == 0)
        r = replica_read(c, rq, &cmd, &page);
    if (r < 0)
        return r;
    read_result_encode(page, reply);
    pay_for_read(c, (env_tick_ns(rq->env) - began_ns) / 1000);
    stream_throttle(c, rq->env, q->peer, reply->n);
    return 0;
}
