/* Every cell of system.paxos has its ballot's time as its timestamp, so commits merge with the
 * stored state in any order. */
#include "coordinator/paxos/acceptor.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hooks.h"
#include "coordinator/paxos/commit_watch.h"
#include "coordinator/paxos/uncommitted.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"

enum {
    CONTENT_VERSION = 1,
    STATE_TTL_MIN_S = 3 * 3600,
    TRANSACTIONAL_TTL_MIN_S = 10 * 24 * 3600,
    RECOVER_PAGE_ROWS = 1000
};

static const uuid NO_TABLE;

/* One prepare or propose request for a partition. */
typedef struct acceptor {
    coordinator *c;
    request *rq;
    schema *schema; /* a reference */
    const table *table;
    paxos_body body;
    paxos_state state;
} acceptor;

/* The columns of system.paxos that hold one proposal. */
typedef struct proposal_columns {
    const column *content, *ballot, *version;
} proposal_columns;

typedef struct acceptors {
    key_lock *locks;
    schema *schema; /* a reference, for the following */
    const table *paxos;
    const column *promised;
    proposal_columns accepted, committed;
} acceptors;

static const column *column_of(const acceptors *all, const char *name)
{
    return table_column(all->paxos, bytes_str(name));
}

acceptors *acceptors_new(env *home, schema *s)
{
    acceptors *all = xzalloc(sizeof *all);
    all->locks = key_lock_new(home);
    all->schema = schema_ref(s);
    all->paxos = schema_table(s, "system", "paxos");
    all->promised = column_of(all, "in_progress_ballot");
    all->accepted =
        (proposal_columns){column_of(all, "proposal"), column_of(all, "proposal_ballot"),
                           column_of(all, "proposal_version")};
    all->committed = (proposal_columns){column_of(all, "most_recent_commit"),
                                        column_of(all, "most_recent_commit_at"),
                                        column_of(all, "most_recent_commit_version")};
    return all;
}

acceptors *co_fn acceptors_free(acceptors *all, env *home)
{
    key_lock_free(all->locks, home);
    schema_unref(all->schema);
    free(all);
    return NULL;
}

/* ---- the stored state ---- */

static uuid ballot_in(const row *r, const column *col)
{
    uuid u = {0};
    const cell *c = row_find(r, col->id);
    if (c && c->value.n == sizeof u.b)
        memcpy(u.b, c->value.p, sizeof u.b);
    return u;
}

static void read_proposal(const row *r, const column *col, proposal *ret)
{
    const cell *c = row_find(r, col->id);
    if (!c || !c->value.n)
        return;
    reader content = reader_of(c->value);
    proposal_decode(&content, ret);
}

/* The state must be zero. */
static void read_state(const acceptors *all, const row *r, paxos_state *state)
{
    state->promised = ballot_in(r, all->promised);
    read_proposal(r, all->accepted.content, &state->accepted);
    read_proposal(r, all->committed.content, &state->committed);
}

static clustering_slice slice_of_table(const table *t, const uuid *id, arena *a)
{
    buf clustering = {0};
    bytes value = uuid_bytes(id);
    clustering_encode(&t->clustering, &value, 1, &clustering);
    clustering_slice one = slice_of_row(buf_view(&clustering), a);
    buf_done(&clustering);
    return one;
}

/* A proposer repeats the last commit for a replica that has missed it, which must not bring back
 * truncated rows. So commits up to the truncation's time lose their mutations, and later ballots
 * must be newer, whatever their clocks say. */
static void apply_truncation(acceptor *x)
{
    paxos_state *s = &x->state;
    int64_t floor_us = truncations_ballot_floor(x->c, &x->body.table);
    if (!floor_us)
        return;
    if (uuid_unix_us(s->committed.ballot) <= floor_us)
        s->committed.mutations = BYTES_LIT("\0");
    if (uuid_unix_us(s->promised) <= floor_us)
        s->promised = ballot_make(floor_us, false, 0);
}

static int co_fn load_state(acceptor *x)
{
    const table *t = x->c->acceptors->paxos;
    clustering_slice one = slice_of_table(t, &x->body.table, x->rq->arena);
    read_command cmd = {.table = t->id,
                        .partitioner = x->c->info->partitioner,
                        .key = x->body.key,
                        .n_slices = 1,
                        .slices = &one,
                        .limit = 1,
                        .partition_limit = 1,
                        .now_s = env_now_us(x->rq->env) / 1000000};
    read_result *found;
    int r = replica_read(x->c, x->rq, &cmd, &found);
    if (r == 0 && found->n_partitions && found->partitions[0].n_rows)
        read_state(x->c->acceptors, found->partitions[0].rows[0], &x->state);
    apply_truncation(x);
    return r;
}

/* The state is kept at least as long as the table's tombstones. A decision that expired
 * during an outage would leave its transaction half applied. */
static int32_t state_ttl_s(const table *t)
{
    int32_t least_s = table_is_transactional(t) ? TRANSACTIONAL_TTL_MIN_S : STATE_TTL_MIN_S;
    return t->options.gc_grace_s > least_s ? t->options.gc_grace_s : least_s;
}

/* Starts the row of system.paxos for a partition of t. Its cells have the ballot's time. A null key
 * means the row of the table's last truncation, whose key is the table's id. */
static row_builder begin_row(const acceptors *all, request *rq, const table *t, bytes key,
                             uuid ballot)
{
    row_builder b;
    bytes id = uuid_bytes(key.p ? &t->id : &NO_TABLE);
    key = key.p ? key : uuid_bytes(&t->id);
    row_builder_init(&b, all->paxos, rq->arena, arena_new(rq->arena, mutation), &key,
                     uuid_unix_us(ballot));
    b.now_s = (int32_t)(env_now_us(rq->env) / 1000000);
    b.ttl_s = state_ttl_s(t);
    row_builder_row(&b, &id);
    return b;
}

static void set_proposal(row_builder *b, const proposal_columns *to, const proposal *p)
{
    static const uint8_t version[4] = {[3] = CONTENT_VERSION};
    buf content = {0};
    proposal_encode(p, &content);
    row_builder_set_column(b, to->content, arena_copy(b->arena, buf_view(&content)));
    buf_done(&content);
    row_builder_set_column(b, to->ballot, arena_copy(b->arena, uuid_bytes(&p->ballot)));
    row_builder_set_column(b, to->version, bytes_of(version, sizeof version));
}

/* Deletes the proposals that were accepted up to its ballot, which halves the row. */
const mutation *paxos_commit_row(coordinator *c, request *rq, const table *t, bytes key,
                                 const proposal *p)
{
    row_builder b = begin_row(c->acceptors, rq, t, key, p->ballot);
    set_proposal(&b, &c->acceptors->committed, p);
    row_builder_set_column(&b, c->acceptors->accepted.content, BYTES_NULL);
    return b.m;
}

/* Stores the promise and, if `accepted`, the accepted proposal. */
static int co_fn store_state(acceptor *x, bool accepted)
{
    const acceptors *all = x->c->acceptors;
    const paxos_state *s = &x->state;
    row_builder b = begin_row(all, x->rq, x->table, x->body.key, s->promised);
    row_builder_set_column(&b, all->promised, uuid_bytes(&s->promised));
    if (accepted)
        set_proposal(&b, &all->accepted, &s->accepted);
    return replica_apply(x->c, x->rq, &(const mutation *){b.m}, 1);
}

/* A failed write is only logged, because TRUNCATE must work on a full disk. */
void co_fn paxos_note_truncation(coordinator *c, request *rq, const table *t, int64_t time_us)
{
    uuid ballot = ballot_make(time_us, false, 0);
    row_builder b = begin_row(c->acceptors, rq, t, BYTES_NULL, ballot);
    row_builder_set_column(&b, c->acceptors->promised, uuid_bytes(&ballot));
    truncations_raise_ballot_floor(c, &t->id, time_us);
    if (replica_apply(c, rq, &(const mutation *){b.m}, 1) < 0)
        log_warn(rq->env->log,
                 "Lightweight transactions may bring back truncated rows after a restart: %s",
                 rq->err->text);
}

/* ---- prepare and propose ---- */

static int co_fn promise(acceptor *x)
{
    uuid ballot = x->body.proposal.ballot;
    int r = load_state(x);
    if (r < 0 || ballot_is_none(ballot))
        return r;
    uuid before = x->state.promised;
    bool agrees = paxos_promise(&x->state, ballot);
    must(!ballot_after(before, x->state.promised));
    return agrees ? store_state(x, false) : 0;
}

static bool writes_paused_table(const acceptor *x, bytes others)
{
    const mutation *const *list;
    size_t n = 0;
    err_info ignored;
    bool paused = x->c->hooks->is_paused(x->c, x->rq->env, &x->body.table) ||
                  mutations_decode(others, x->rq->arena, &list, &n, &ignored) < 0;
    for (size_t i = 0; !paused && i < n; i++)
        paused = x->c->hooks->is_paused(x->c, x->rq->env, &list[i]->table);
    return paused;
}

/* A decision that writes a paused table is accepted only from a proposer that completes it. */
static bool is_held_by_pause(const acceptor *x)
{
    const proposal *p = &x->body.proposal;
    proposal_content content = proposal_content_of(p);
    return content.role == ROLE_DECISION && uuid_eq(content.home_ballot, p->ballot) &&
           env_mono_us(x->rq->env) < x->c->paused_until_us &&
           writes_paused_table(x, content.others);
}

/* Registers the proposal before the state is loaded, so that reads already wait for it: it may be
 * decided and committed in the meantime. */
static int co_fn accept(acceptor *x)
{
    const proposal *p = &x->body.proposal;
    open_proposal open = {x->body.table, x->body.key, p->ballot};
    uuid before = uncommitted_add(x->c, x->rq, &open);
    int r = load_state(x);
    if (is_held_by_pause(x)) /* refuse it, as for a competitor */
        paxos_promise(&x->state, ballot_make(uuid_unix_us(p->ballot) + 1, false, 0));
    bool agrees = r == 0 && paxos_accept(&x->state, p);
    must(!agrees || !ballot_after(x->state.promised, x->state.accepted.ballot));
    if (!agrees || !paxos_is_open(&x->state))
        uncommitted_withdraw(x->c, x->rq, &open, before);
    return agrees ? store_state(x, true) : r;
}

static int co_fn vote_locked(acceptor *x, verb v)
{
    key_stripe *held;
    uint64_t hash = key_lock_hash(&x->body.table, x->body.key);
    if (key_lock_take(x->c->acceptors->locks, x->rq->env, hash, x->rq->deadline, &held) < 0)
        return err_set(x->rq->err, ERR_TIMEOUT,
                       "other lightweight transactions hold the lock of this partition");
    int r = v == VERB_PAXOS_PROPOSE ? accept(x) : promise(x);
    key_lock_give(x->rq->env, held);
    return r;
}

/* Runs after the promise, so the returned state covers every older proposal that can be decided. */
static int co_fn read_requested(acceptor *x, buf *out)
{
    read_command cmd;
    read_result *found;
    if (!x->body.read.n)
        return 0;
    int r = read_command_decode(x->body.read, x->rq->arena, &cmd, x->rq->err);
    if (r == 0)
        r = replica_read(x->c, x->rq, &cmd, &found);
    if (r == 0)
        read_result_encode(found, out);
    return r;
}

/* Another node's ring may be older or newer than ours; only replicas make a majority. */
static int check_replica(const acceptor *x)
{
    uint8_t room[TOKEN_FIXED_MAX];
    ring *r = current_ring(x->c, x->rq->env);
    replica_plan p = {.ring = r, .cl = CL_ANY, .writes = true};
    int code = keyspace_replication(x->table->in, &p.replication, x->rq->err);
    if (code == 0)
        code = plan_make(&p, x->rq, token_of(r->partitioner, x->body.key, room));
    return code == 0 && !p.local
               ? err_set(x->rq->err, ERR_REFUSED, "this node is not a replica of the partition")
               : code;
}

/* The proposer needs only the promised ballot, and a flag that this replica holds back reads until
 * the commit. */
static void answer_proposal(acceptor *x, buf *result)
{
    x->state.accepted = x->state.committed = (proposal){0};
    buf_u8(result, true);
}

static int co_fn answer_for_table(acceptor *x, verb v, buf *reply)
{
    buf result = {0};
    int r = check_replica(x);
    /* Or the proposer would repeat a commit that is in flight. */
    if (r == 0 && v == VERB_PAXOS_PREPARE)
        uncommitted_await(x->c, x->rq, &x->body.table, x->body.key);
    if (r == 0)
        r = vote_locked(x, v);
    if (r == 0 && v == VERB_PAXOS_PREPARE)
        r = read_requested(x, &result);
    if (v == VERB_PAXOS_PROPOSE)
        answer_proposal(x, &result);
    if (!paxos_is_open(&x->state)) /* no proposer needs it, and it may be large */
        x->state.accepted = (proposal){0};
    if (r == 0)
        paxos_answer_encode(&(paxos_answer){x->state, buf_view(&result)}, reply);
    buf_done(&result);
    return r;
}

int co_fn paxos_handle(void *arg, request *rq, const message *q, buf *reply)
{
    acceptor x = {.c = arg, .rq = rq};
    int r = paxos_body_decode(q->body, &x.body, rq->err);
    if (r < 0)
        return r;
    x.schema = coordinator_schema(x.c, rq->env);
    x.table = schema_table_by_id(x.schema, &x.body.table);
    r = x.table ? answer_for_table(&x, q->verb, reply)
                : err_set(rq->err, ERR_REFUSED, "this node does not know the table yet");
    schema_unref(x.schema);
    return r;
}

/* ---- uncommitted proposals ---- */

static bool key_of_state(const table *t, const row *r, arena *a, uuid *ret)
{
    bytes id;
    if (clustering_decode(&t->clustering, r->clustering, a, &id) != 1 || id.n != sizeof ret->b)
        return false;
    memcpy(ret->b, id.p, id.n);
    return true;
}

/* Ends the proposals up to the ballot that this row of system.paxos commits. */
static void note_commit(coordinator *c, request *rq, const table *t, bytes key, const row *r)
{
    open_proposal p = {.key = key, .ballot = ballot_in(r, c->acceptors->committed.ballot)};
    const cell *content = row_find(r, c->acceptors->committed.content->id);
    if (ballot_is_none(p.ballot) || !key_of_state(t, r, rq->arena, &p.table))
        return;
    if (content)
        commit_watches_note(c, &p.table, key, content->value);
    uncommitted_end(c, rq, &p);
}

void paxos_note_commits(coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    const table *t = c->acceptors->paxos;
    for (size_t i = 0; i < n; i++)
        for (uint32_t k = 0; uuid_eq(ms[i]->table, t->id) && k < ms[i]->n_rows; k++)
            note_commit(c, rq, t, ms[i]->key, &ms[i]->rows[k]);
}

/* A table that is not known here yet may be transactional. */
static bool may_be_transactional(const schema *s, const uuid *id)
{
    const table *t = schema_table_by_id(s, id);
    return !t || table_is_transactional(schema_cdc_base(s, t));
}

bool paxos_needs_sync(coordinator *c, const request *rq, const mutation *const *ms, size_t n)
{
    const schema *s = current_schema(c, rq->env);
    const table *paxos = c->acceptors->paxos;
    for (size_t i = 0; i < n; i++) {
        uuid id = ms[i]->table;
        if (uuid_eq(id, paxos->id) &&
            (!ms[i]->n_rows || !key_of_state(paxos, ms[i]->rows, rq->arena, &id)))
            return true;
        if (!ms[i]->joined && may_be_transactional(s, &id))
            return true;
    }
    return false;
}

const mutation *paxos_sync_marker(const coordinator *c, arena *a, bytes key)
{
    mutation *m = arena_new(a, mutation);
    *m = (mutation){.table = c->acceptors->paxos->id, .key = key, .deletion = DELETION_NONE};
    return m;
}

static void recover_row(coordinator *c, request *rq, const table *t, bytes key, const row *r)
{
    open_proposal p = {.key = key};
    paxos_state s = {0};
    read_state(c->acceptors, r, &s);
    p.ballot = s.accepted.ballot;
    bool may_be_truncation = ballot_is_none(s.committed.ballot) && key.n == sizeof p.table.b;
    if ((!paxos_is_open(&s) && !may_be_truncation) || !key_of_state(t, r, rq->arena, &p.table))
        return;
    if (paxos_is_open(&s)) {
        uncommitted_add(c, rq, &p);
    } else if (uuid_eq(p.table, NO_TABLE)) {
        memcpy(p.table.b, key.p, key.n);
        truncations_raise_ballot_floor(c, &p.table, uuid_unix_us(s.promised));
    }
}

/* Where the last page ended. */
typedef struct recover_position {
    buf key, clustering;
} recover_position;

static void recover_advance(recover_position *at, const read_result *page)
{
    const partition *last = &page->partitions[page->n_partitions - 1];
    at->key.n = at->clustering.n = 0;
    buf_bytes(&at->key, last->key);
    buf_bytes(&at->clustering, last->rows[last->n_rows - 1]->clustering);
}

/* Returns 1 if there are more pages. */
static int co_fn recover_page(coordinator *c, request *rq, recover_position *at)
{
    const table *t = c->acceptors->paxos;
    read_result *page;
    read_command cmd = {.table = t->id,
                        .partitioner = c->info->partitioner,
                        .limit = RECOVER_PAGE_ROWS,
                        .partition_limit = UINT32_MAX,
                        .now_s = env_now_us(rq->env) / 1000000};
    if (at->key.n) {
        cmd.resume_key = buf_view(&at->key);
        cmd.resume_clustering = buf_view(&at->clustering);
    }
    int r = replica_read(c, rq, &cmd, &page);
    for (uint32_t i = 0; r == 0 && i < page->n_partitions; i++)
        for (uint32_t k = 0; k < page->partitions[i].n_rows; k++)
            recover_row(c, rq, t, page->partitions[i].key, page->partitions[i].rows[k]);
    if (r == 0 && page->more)
        recover_advance(at, page);
    return r < 0 ? r : page->more;
}

int co_fn paxos_recover(coordinator *c, env *e, err_info *err)
{
    int r = 1;
    recover_position at = {0};
    while (r > 0) {
        arena a;
        arena_init(&a, 64 << 10);
        r = recover_page(c, REQUEST(e, &a, err), &at);
        arena_done(&a);
    }
    buf_done(&at.key);
    buf_done(&at.clustering);
    return r;
}
