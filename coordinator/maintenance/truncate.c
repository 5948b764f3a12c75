/* TRUNCATE: on every node, all of which must be up. */
#include "coordinator/maintenance/truncate.h"
#include "base/clock.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hints/hints.h"
#include "coordinator/holdings/losses.h"
#include "coordinator/maintenance/auto_snapshot.h"
#include "coordinator/order/resets.h"
#include "coordinator/paxos/sweep.h"
#include "coordinator/proposals/uncommitted.h"
#include "coordinator/replicas/acceptor.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/pause.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/replicate/batchlog.h"
#include "coordinator/stream/stream.h"

typedef struct truncation {
    coordinator *c;
    uuid table;
    int64_t time_us;
    err_info *err;
    int result;
} truncation;

/* Logs a truncation with its time. A restore to an earlier time recovers the table's rows. */
static void log_truncation(const truncation *x)
{
    coordinator *c = x->c;
    const table *t = schema_table_by_id(current_schema(c, c->home), &x->table);
    if (!t)
        return;
    arena a;
    arena_init(&a, 64);
    log_info(c->home->log, "Truncated table %s.%s, as requested at %s", t->keyspace, t->name,
             clock_utc_text(&a, "%Y-%m-%dT%H:%M:%SZ", x->time_us / 1000000));
    arena_done(&a);
}

/* From truncations_begin on, earlier writes are refused. Those that were accepted before may still
 * wait for memory or a lock, and must be in the table when it is emptied. */
static void co_fn truncate_at_home(void *arg)
{
    truncation *x = arg;
    coordinator *c = x->c;
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, &x->table);
    x->result =
        t && t->options.allow_auto_snapshot != SWITCH_OFF
            ? coordinator_auto_snapshot(
                  c, (auto_snapshot){"truncated", t->id, t->name, c->auto_snapshot_ttl_ms}, x->err)
            : 0;
    schema_unref(s);
    if (x->result == 0 && c->hints)
        hints_note_truncated(c->hints, &x->table);
    if (x->result == 0)
        x->result = batchlog_truncate(c, x->table, x->err);
    streams_hold(c, &x->table);
    if (x->result == 0) {
        truncations_begin(c, c->home, &x->table, x->time_us);
        replica_wait_for_writes(c);
        x->result = storage_truncate(c->storage, &x->table, x->err);
    }
    if (x->result == 0) {
        truncations_end(c, &x->table, x->time_us);
        log_truncation(x);
    }
    streams_release(c);
    if (x->result == 0)
        losses_end(c, &x->table, 0, &(err_info){0});
}

/* Truncates the local replica. Accepted Paxos proposals are committed first, and earlier commits
 * are never repeated, so that no acknowledged write reappears. */
static int co_fn truncate_here(coordinator *c, request *rq, const truncate_body *b)
{
    truncation x = {c, b->table, b->timestamp_us, rq->err, 0};
    int r = uncommitted_resolve(c, rq, &b->table, BYTES_NULL, CL_ALL);
    schema *s = coordinator_schema(c, rq->env);
    const table *t = schema_table_by_id(s, &b->table);
    if (r == 0 && t)
        paxos_note_truncation(c, rq, t, b->timestamp_us);
    schema_unref(s);
    if (r < 0)
        return r;
    env_call(rq->env, c->home, truncate_at_home, &x);
    sweeper_request(c);
    return x.result;
}

static int all_alive(const ring *r, err_info *err)
{
    unsigned alive = 0;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        alive += r->endpoints[i].alive;
    return alive == r->n_endpoints ? 0 : plan_unavailable(CL_ALL, r->n_endpoints, alive, err);
}

/* A node that joined while this one was paused has rows, but is not in the ring that was asked. */
static int check_none_joined(coordinator *c, request *rq, const ring *asked)
{
    const ring *now = current_ring(c, rq->env);
    for (const endpoint *e = now->endpoints; e < now->endpoints + now->n_endpoints; e++)
        if (e->placed && !ring_host(asked, &e->host_id))
            return err_set(rq->err, ERR_TRUNCATE,
                           "Truncate failed: /%s has joined the ring meanwhile. Run it again",
                           e->address);
    return 0;
}

/* Appends the ids of the hosts that a running ring change adds. They get writes already. */
static void put_arrivals(coordinator *c, env *e, buf *out)
{
    const transition *t = &current_ring(c, e)->change;
    bool has_hosts = transition_is_active(t) && t->kind != TRANSITION_REPLICATION;
    for (unsigned i = 0; has_hosts && i <= t->n_companions; i++)
        if (transition_adds(t, transition_host(t, i)))
            buf_bytes(out, uuid_bytes(transition_host(t, i)));
}

/* Another node may know of a joining node before this one does. */
static int check_arrivals(request *rq, const gather *g)
{
    for (unsigned i = 0; i < g->n; i++)
        for (reader in = reader_of(g->replies[i]->body); rd_left(&in) >= sizeof(uuid);) {
            uuid host = rd_uuid(&in);
            if (!ring_host(g->ring, &host))
                return err_set(rq->err, ERR_TRUNCATE,
                               "Truncate failed: this node has not seen a joining node yet. Run it "
                               "again");
        }
    return 0;
}

static int co_fn truncate_everywhere(coordinator *c, request *rq, ring *r, const truncate_body *b)
{
    buf body = {0};
    truncate_body_encode(b, &body);
    gather *g = gather_new(c, rq, r, coordinator_client_deadline(rq, c->timeouts.truncate_us));
    bytes question = gather_keep(g, &body);
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (i != r->local)
            gather_ask(g, (uint16_t)i, VERB_TRUNCATE, question);
    int code = truncate_here(c, rq, b);
    const bool is_done_here = code == 0;
    if (is_done_here)
        code = gather_wait_all(g);
    if (code == ERR_TIMEOUT || (code == 0 && g->answered < g->n))
        code = err_set(rq->err, ERR_TRUNCATE, "Truncate failed: %u of %u nodes answered",
                       g->answered + is_done_here, r->n_endpoints);
    if (code == 0)
        code = check_arrivals(rq, g);
    gather_leave(g);
    return code < 0 ? code : check_none_joined(c, rq, r);
}

/* Truncates on all nodes, and tells the readers of the table's CDC log. */
static int co_fn truncate_and_record(coordinator *c, request *rq, ring *r, const table *t)
{
    table_reset reset = {t->id, CDC_TRUNCATED};
    if (reset_begin(c, rq, &reset) < 0)
        return err_set(rq->err, ERR_TRUNCATE,
                       "Truncate failed: too few nodes have stored its record for the CDC log");
    truncate_body b = {t->id, truncations_next(c, rq->env, &t->id)};
    int code = r->n_endpoints == 1 ? truncate_here(c, rq, &b) : truncate_everywhere(c, rq, r, &b);
    reset_end(c, rq, &reset);
    return code;
}

static int co_fn truncate_table(coordinator *c, request *rq, const table *t)
{
    ring *r = coordinator_ring(c, rq->env);
    transaction_pause pause = {.table = t->id};
    int code = all_alive(r, rq->err);
    if (code == 0 && table_is_transactional(t))
        code = transactions_pause(c, rq, true, &pause);
    if (code == 0)
        code = truncate_and_record(c, rq, r, t);
    transactions_resume(c, rq, &pause);
    ring_unref(r);
    return code;
}

/* Its materialized views last: they follow what is written until then. */
int co_fn coordinate_truncate(coordinator *c, request *rq, const table *t)
{
    if (coordinator_is_overdue(rq))
        return err_set(rq->err, ERR_TRUNCATE, "Truncate failed: it timed out before it began");
    schema *s = coordinator_schema(c, rq->env);
    table_list views = schema_views(s, &t->id);
    int code = truncate_table(c, rq, t);
    for (unsigned i = 0; i < views.n && code == 0; i++)
        code = truncate_table(c, rq, views.p[i]);
    schema_unref(s);
    return code;
}

int co_fn truncate_handle(void *arg, request *rq, const message *q, buf *reply)
{
    truncate_body b;
    int r = truncate_body_decode(q->body, &b, rq->err);
    if (r == 0)
        r = truncate_here(arg, rq, &b);
    put_arrivals(arg, rq->env, reply);
    return r;
}
