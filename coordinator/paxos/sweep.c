/* sweep.c: see sweep.h. */
#include "coordinator/paxos/sweep.h"

#include "base/alloc.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/round.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "runtime/rare_path.h"
#include "storage/maintenance/maintenance.h"

enum {
    LOOK_US = 1000000,
    PAUSE_US = 10000000,
    /* The pause also has these multiples of the last sweep's reading time and of its duration. A
     * requested sweep waits only for the smaller multiple of the reading time. */
    READING_FACTOR = 100,
    DURATION_FACTOR = 10,
    CONCURRENCY = 16,
    COMPACT_SHARE = 4, /* compact once a quarter of the table's size was freed */
};

typedef struct sweeper {
    atomic_bool requested;
    bool compacting;
    uint64_t activity;    /* of system.paxos, before the last sweep */
    bool unfinished;      /* that sweep has left something */
    uint64_t freed_bytes; /* since the last compaction */
    int64_t due_us, requested_due_us;
} sweeper;

typedef struct sweep {
    coordinator *c;
    request *rq;
    int64_t reading_us;
    bool timed_out; /* a replica hangs, so no more questions are asked */
    /* Of the current page. */
    schema *schema;
    stored_states page;
    const mutation **removals;
    size_t n_removals;
} sweep;

sweeper *sweeper_new(void)
{
    return xzalloc(sizeof(sweeper));
}

void sweeper_request(coordinator *c)
{
    c->sweeper->requested = true;
}

/* ---- one commit ---- */

/* The question whether all replicas have the commit in proposer.decided. */
typedef struct inquiry {
    sweep *sweep;
    proposer proposer;
    int64_t since_us; /* truncations_since, from before the commit was found untruncated */
    unsigned n_lacking;
    uint16_t *lacking;
} inquiry;

/* Waits for all these replicas. Consumes the body. The caller leaves the gather. */
static gather *co_fn ask(inquiry *q, const uint16_t *replicas, unsigned n, verb v, buf *body)
{
    const proposer *x = &q->proposer;
    gather *g =
        gather_new(x->c, x->rq, x->plan.ring, coordinator_deadline(x->rq, x->c->timeouts.write_us));
    bytes question = gather_keep(g, body);
    g->since_us = v == VERB_MUTATION ? q->since_us : 0;
    for (unsigned i = 0; i < n; i++)
        gather_ask(g, replicas[i], v, question);
    gather_wait_all(g);
    q->sweep->timed_out |= env_mono_us(g->env) >= g->deadline;
    return g;
}

typedef enum commit_status { COMMIT_UNKNOWN, COMMIT_MISSED, COMMIT_SETTLED } commit_status;

/* A later commit was decided only after a quorum had this one. A replica that has this one without
 * mutations has pruned it, or has truncated the table since. */
static bool is_superseded(const proposal *ours, const proposal *theirs)
{
    return ballot_after(theirs->ballot, ours->ballot) ||
           (uuid_eq(theirs->ballot, ours->ballot) && !proposal_has_mutations(theirs));
}

static commit_status judge_answers(inquiry *q, const gather *g)
{
    const proposal *ours = &q->proposer.decided;
    unsigned known = 0;
    for (unsigned i = 0; i < g->n; i++) {
        paxos_answer a;
        const gather_reply *r = g->replies[i];
        if (r->state != REPLY_ANSWERED || paxos_answer_decode(r->body, &a, NULL) < 0)
            continue;
        if (is_superseded(ours, &a.state.committed))
            return COMMIT_SETTLED;
        if (!uuid_eq(a.state.committed.ballot, ours->ballot))
            q->lacking[q->n_lacking++] = r->endpoint;
        known++;
    }
    return known < g->n ? COMMIT_UNKNOWN : q->n_lacking ? COMMIT_MISSED : COMMIT_SETTLED;
}

/* A prepare request without a ballot returns the state and changes nothing. */
static commit_status co_fn ask_for_commits(inquiry *q)
{
    const proposer *x = &q->proposer;
    buf body = {0};
    paxos_body_encode(&(paxos_body){.table = x->table->id, .key = x->key}, &body);
    q->lacking = arena_array(x->rq->arena, uint16_t, x->plan.n);
    gather *g = ask(q, x->plan.replicas, x->plan.n, VERB_PAXOS_PREPARE, &body);
    commit_status status = judge_answers(q, g);
    gather_leave(g);
    return status;
}

/* Like a hint, a commit is not repeated after gc_grace_seconds: it could undo a purged deletion. */
static bool co_fn repeat_commit(inquiry *q)
{
    proposer *x = &q->proposer;
    write_request w = {0};
    buf body = {0};
    int64_t age_us = env_now_us(x->rq->env) - uuid_unix_us(x->decided.ballot);
    if (age_us / 1000000 >= x->table->options.gc_grace_s ||
        proposer_add_commit(x, &x->decided, &w) < 0)
        return false;
    REACHED("a sweep repeats a commit");
    mutations_encode(w.mutations, w.n, &body);
    gather *g = ask(q, q->lacking, q->n_lacking, VERB_MUTATION, &body);
    bool applied = g->answered == g->n;
    gather_leave(g);
    return applied;
}

static bool co_fn reaches_all_replicas(inquiry *q)
{
    proposer *x = &q->proposer;
    if (q->sweep->timed_out || background_is_stopping(&x->c->tasks) || proposer_plan(x) < 0 ||
        x->plan.alive < x->plan.n || x->plan.ring->other)
        return false;
    commit_status status = ask_for_commits(q);
    if (status == COMMIT_UNKNOWN || (status == COMMIT_MISSED && !repeat_commit(q)))
        return false;
    return ring_is_steady_since(x->c, x->rq->env, x->plan.ring);
}

static bool co_fn is_settled(sweep *x, const table *t, const stored_state *s)
{
    err_info ignored = {0};
    request rq = *x->rq;
    rq.err = &ignored;
    inquiry q = {x,
                 {x->c, &rq, t, s->key, CL_SERIAL, .decided = s->state.committed},
                 truncations_since(x->c, &t->id)};
    if (uuid_unix_us(s->state.committed.ballot) <= truncations_ballot_floor(x->c, &t->id))
        return true;
    bool settled = reaches_all_replicas(&q);
    proposer_done(&q.proposer);
    return settled;
}

/* ---- the table ---- */

static void add_removal(sweep *x, const stored_state *s, const mutation *m)
{
    for (uint32_t i = 0; i < s->row->n_cells; i++)
        x->c->sweeper->freed_bytes += s->row->cells[i].value.n;
    x->removals[x->n_removals++] = m;
}

/* A table that is neither known nor dropped may be one whose schema has not arrived yet. */
static void co_fn sweep_row(void *arg, unsigned i)
{
    sweep *x = arg;
    coordinator *c = x->c;
    const stored_state *s = &x->page.p[i];
    if (!row_is_live(s->row, env_now_us(c->home) / 1000000))
        return;
    const table *t = schema_table_by_id(x->schema, &s->table);
    if (!t && storage_was_dropped(c->storage, &s->table)) {
        REACHED("a sweep deletes the Paxos state of a dropped table");
        add_removal(x, s, paxos_delete_row(c, x->rq, s->key, s->row));
        return;
    }
    const mutation *prune = paxos_prune_row(c, x->rq->arena, s->key, s->row);
    if (prune && t && is_settled(x, t, s))
        add_removal(x, s, prune);
    else if (prune || !t)
        c->sweeper->unfinished = true;
}

/* Returns 1 if there are more pages. */
static int co_fn sweep_page(sweep *x, paxos_scan *scan)
{
    env *e = x->rq->env;
    int64_t begun_ns = env_tick_ns(e);
    int more = paxos_scan_next(x->c, x->rq, scan, &x->page);
    int64_t took_us = (env_tick_ns(e) - begun_ns) / 1000;
    if (more < 0)
        return more;
    x->reading_us += took_us;
    x->schema = coordinator_schema(x->c, e);
    x->removals = arena_array(x->rq->arena, const mutation *, x->page.n);
    x->n_removals = 0;
    env_each(e, x->page.n, CONCURRENCY, sweep_row, x);
    schema_unref(x->schema);
    request removing = *x->rq;
    removing.may_use_reserve = true;
    int r = x->n_removals ? replica_apply(x->c, &removing, x->removals, x->n_removals) : 0;
    env_sleep_us(e, took_us); /* leaves the worker to requests */
    return r < 0 ? r : more;
}

/* Otherwise the removed values would stay on disk until enough new SSTables of their size exist.
 * The wait lets the compaction purge the sweep's tombstones too. */
static int co_fn compact_if_worthwhile(coordinator *c, err_info *err)
{
    sweeper *s = c->sweeper;
    const uuid *id = paxos_table_id(c);
    storage_table_stats stats;
    storage_stats(c->storage, id, &stats);
    if (!stats.sstables)
        s->freed_bytes = 0;
    if (s->freed_bytes <= stats.live_bytes / COMPACT_SHARE ||
        !storage_compaction_enabled(c->storage, id))
        return 0;
    if (!background_sleep(&c->tasks, env_mono_us(c->home) + LOOK_US))
        return 0;
    s->freed_bytes = 0;
    s->compacting = true;
    int r = storage_compact(c->storage, id, err);
    s->compacting = false;
    env_signal_change(c->home);
    return r;
}

static void co_fn run_sweep(coordinator *c)
{
    sweeper *s = c->sweeper;
    env *e = c->home;
    arena a;
    err_info err = {0};
    paxos_scan scan = {0};
    sweep x = {c, REQUEST(e, &a, &err)};
    int64_t begun_us = env_mono_us(e);
    int r = 1;
    s->unfinished = false;
    while (r > 0 && !background_is_stopping(&c->tasks)) {
        arena_init(&a, 64 << 10);
        r = sweep_page(&x, &scan);
        arena_done(&a);
    }
    page_position_done(&scan.at);
    int64_t now_us = env_mono_us(e);
    s->unfinished |= r != 0;
    s->requested_due_us = now_us + DURATION_FACTOR * x.reading_us;
    s->due_us =
        now_us + PAUSE_US + READING_FACTOR * x.reading_us + DURATION_FACTOR * (now_us - begun_us);
    if (r == 0)
        r = compact_if_worthwhile(c, &err);
    if (r < 0 && r != ERR_CANCELLED)
        log_warn(e->log, "Failed to prune system.paxos: %s", err.text);
}

/* ---- the loop ---- */

static void co_fn sweep_if_due(void *arg)
{
    coordinator *c = arg;
    sweeper *s = c->sweeper;
    int64_t now_us = env_mono_us(c->home);
    if (!current_ring_is_known(c, c->home) ||
        now_us < (s->requested ? s->requested_due_us : s->due_us))
        return;
    bool requested = atomic_exchange(&s->requested, false);
    uint64_t activity = paxos_activity(c);
    s->due_us = now_us + PAUSE_US;
    if (!activity || (!requested && !s->unfinished && activity == s->activity))
        return;
    s->activity = activity;
    run_sweep(c);
}

void sweeper_start(coordinator *c)
{
    c->sweeper->due_us = c->sweeper->requested_due_us = env_mono_us(c->home) + PAUSE_US;
    background_every(&c->tasks, LOOK_US, sweep_if_due, c);
}

static void stop_compactions(coordinator *c)
{
    arena a;
    const compaction_status *all;
    arena_init(&a, 1024);
    for (unsigned n = storage_list_compactions(c->storage, &a, &all); n-- > 0;)
        if (uuid_eq(all[n].table, *paxos_table_id(c)))
            storage_stop_compaction(c->storage, &all[n].id);
    arena_done(&a);
}

void co_fn sweeper_stop_compaction(coordinator *c)
{
    while (c->sweeper->compacting) {
        stop_compactions(c);
        env_await_change(c->home, NO_DEADLINE);
    }
}
