/* Every cell of system.paxos has its ballot's time as its timestamp, so commits merge with the
 * stored state in any order. */
#include "coordinator/paxos/acceptor.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hooks.h"
#include "coordinator/paxos/checkpoint.h"
#include "coordinator/paxos/commit_watch.h"
#include "coordinator/paxos/uncommitted.h"
#include "coordinator/replicas/key_lock.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"

enum {
    CONTENT_VERSION = 1,
    STATE_TTL_MIN_S = 3 * 3600,
    TRANSACTIONAL_TTL_MIN_S = 10 * 24 * 3600,
    PAGE_ROWS = 1000,
    PAGE_BYTES = 1 << 20,
    UNSYNCED_STRIPES = 4096,
    SYNC_POLL_US = 500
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
    bool proposer_merges_rows; /* of all promises, as releases before 0.4.0 do */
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
    atomic_int unsynced[UNSYNCED_STRIPES]; /* commits, by the hash of their partitions */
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

/* Reads one row of system.paxos. The state must be zero. */
static int co_fn read_row(coordinator *c, request *rq, bytes key, const uuid *id,
                          paxos_state *state)
{
    const table *t = c->acceptors->paxos;
    clustering_slice one = slice_of_table(t, id, rq->arena);
    read_command cmd = {.table = t->id,
                        .partitioner = c->info->partitioner,
                        .key = key,
                        .n_slices = 1,
                        .slices = &one,
                        .limit = 1,
                        .partition_limit = 1,
                        .now_s = env_now_us(rq->env) / 1000000};
    read_result *found;
    int r = replica_read(c, rq, &cmd, &found);
    if (r == 0 && found->n_partitions && found->partitions[0].n_rows)
        read_state(c->acceptors, found->partitions[0].rows[0], state);
    return r;
}

static atomic_int *unsynced_of(const coordinator *c, const uuid *table, bytes key)
{
    return &c->acceptors->unsynced[key_lock_hash(table, key) % UNSYNCED_STRIPES];
}

/* A commit counts only once it is durable: the next proposal replaces the accepted copy of its
 * mutations, and other replicas prune theirs. */
static int co_fn await_synced(const acceptor *x)
{
    const atomic_int *unsynced = unsynced_of(x->c, &x->body.table, x->body.key);
    while (atomic_load(unsynced)) {
        if (env_mono_us(x->rq->env) >= x->rq->deadline)
            return err_set(x->rq->err, ERR_TIMEOUT, "the commit log was not synced in time");
        env_sleep_us(x->rq->env, SYNC_POLL_US);
    }
    return 0;
}

static int co_fn load_state(acceptor *x)
{
    int r = read_row(x->c, x->rq, x->body.key, &x->body.table, &x->state);
    apply_truncation(x);
    return r < 0 ? r : await_synced(x);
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
    int32_t most_s = LATE_TIME_S - 2 - b.now_s; /* see paxos_prune_row */
    b.ttl_s = most_s > 0 && most_s < state_ttl_s(t) ? most_s : state_ttl_s(t);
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
    const mutation *ms[2] = {b.m};
    if (accepted) {
        set_proposal(&b, &all->accepted, &s->accepted);
        ms[1] = paxos_checkpoint_void(x->c, x->rq, s->accepted.ballot);
    }
    return replica_apply(x->c, x->rq, ms, ms[1] ? 2 : 1);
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

/* Leaves out the mutations that the proposer cannot use, because they may be large. Returns whether
 * it may use the rows. If this replica has an open proposal, the proposer either completes it or
 * gets a later commit from another replica. An observer always gets the commit as it is stored. */
static bool trim_promise(acceptor *x)
{
    paxos_state *s = &x->state;
    uuid ballot = x->body.proposal.ballot;
    bool observes = ballot_is_none(ballot), refused = !observes && !uuid_eq(s->promised, ballot);
    if (observes || refused)
        s->accepted.mutations = BYTES_EMPTY;
    if (refused || (!observes && paxos_is_open(s)))
        s->committed.mutations = BYTES_EMPTY;
    return !refused && (!paxos_is_open(s) || x->proposer_merges_rows);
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
    if (r == 0 && v == VERB_PAXOS_PREPARE && trim_promise(x))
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
    x.proposer_merges_rows =
        q->peer && !protocol_has_feature(q->version, FEATURE_PAXOS_SPARSE_ROWS);
    int r = paxos_body_decode(q->body, &x.body, rq->err);
    if (r < 0)
        return r;
    x.schema = coordinator_schema(x.c, rq->env);
    x.table = schema_table_by_id(x.schema, &x.body.table);
    account_extend(rq->account); /* the stored state may hold two large proposals */
    r = x.table ? answer_for_table(&x, q->verb, reply)
                : err_set(rq->err, ERR_REFUSED, "this node does not know the table yet");
    account_retract(rq->account);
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

void paxos_count_unsynced(coordinator *c, const request *rq, const mutation *const *ms, size_t n,
                          int change)
{
    const acceptors *all = c->acceptors;
    uuid id;
    for (size_t i = 0; i < n; i++)
        for (uint32_t k = 0; uuid_eq(ms[i]->table, all->paxos->id) && k < ms[i]->n_rows; k++)
            if (row_find(&ms[i]->rows[k], all->committed.ballot->id) &&
                key_of_state(all->paxos, &ms[i]->rows[k], rq->arena, &id))
                atomic_fetch_add(unsynced_of(c, &id, ms[i]->key), change);
}

/* ---- pruning ---- */

const uuid *paxos_table_id(const coordinator *c)
{
    return &c->acceptors->paxos->id;
}

bool paxos_table_of(const coordinator *c, arena *a, const row *r, uuid *ret)
{
    return key_of_state(c->acceptors->paxos, r, a, ret);
}

/* A mutation with an empty row in the place of r. */
static mutation *mutation_at(const acceptors *all, arena *a, bytes key, const row *r)
{
    mutation *m = arena_new(a, mutation);
    *m = (mutation){all->paxos->id, key, DELETION_NONE, .n_rows = 1, .rows = arena_new(a, row)};
    *m->rows = (row){r->clustering, LIVENESS_NONE, DELETION_NONE};
    return m;
}

/* The pruned cell keeps its timestamp, so that it loses to the next commit, which may be one
 * microsecond later. It replaces the full cell because it expires one second after it. */
const mutation *paxos_prune_row(const coordinator *c, arena *a, bytes key, const row *r)
{
    const column *content = c->acceptors->committed.content;
    const cell *full = row_find(r, content->id);
    proposal p = {0};
    read_proposal(r, content, &p);
    if (!proposal_has_mutations(&p) || full->local_s >= LATE_TIME_S - 1)
        return NULL;
    buf encoded = {0};
    p.mutations = BYTES_LIT("\0");
    proposal_encode(&p, &encoded);
    mutation *m = mutation_at(c->acceptors, a, key, r);
    cell *pruned = m->rows->cells = arena_new(a, cell);
    m->rows->n_cells = 1;
    *pruned = *full;
    pruned->local_s++;
    pruned->value = arena_copy(a, buf_view(&encoded));
    buf_done(&encoded);
    return m;
}

const mutation *paxos_delete_row(const coordinator *c, const request *rq, bytes key, const row *r)
{
    timestamp_span span = {INT64_MAX, INT64_MIN};
    mutation *m = mutation_at(c->acceptors, rq->arena, key, r);
    timestamp_span_add_row(&span, r);
    m->rows->deletion = (deletion){span.max, (uint32_t)(env_now_us(rq->env) / 1000000)};
    return m;
}

void paxos_encode_prunes(const coordinator *c, arena *a, const write_request *w, buf *out)
{
    buf one = {0};
    for (size_t i = 0; i < w->n; i++) {
        const mutation *m = w->mutations[i];
        if (!uuid_eq(m->table, *paxos_table_id(c)) || !(m = paxos_prune_row(c, a, m->key, m->rows)))
            continue;
        one.n = 0;
        mutation_encode(m, &one);
        buf_vbytes(out, buf_view(&one));
    }
    buf_done(&one);
}

/* ---- scanning ---- */

static void advance(paxos_scan *scan, const read_result *page)
{
    const partition *last = &page->partitions[page->n_partitions - 1];
    scan->key.n = scan->clustering.n = 0;
    buf_bytes(&scan->key, last->key);
    if (last->n_rows)
        buf_bytes(&scan->clustering, last->rows[last->n_rows - 1]->clustering);
}

static void add_stored(const coordinator *c, arena *a, const partition *p, stored_states *page)
{
    for (uint32_t i = 0; i < p->n_rows; i++) {
        stored_state s = {.key = p->key, .row = p->rows[i]};
        if (!paxos_table_of(c, a, s.row, &s.table))
            continue;
        if (uuid_eq(s.table, NO_TABLE) && s.key.n == sizeof s.table.b)
            memcpy(s.table.b, s.key.p, s.key.n);
        read_state(c->acceptors, s.row, &s.state);
        page->p = arena_grow(a, page->p, page->n, sizeof s);
        page->p[page->n++] = s;
    }
}

int co_fn paxos_scan_next(coordinator *c, request *rq, paxos_scan *scan, stored_states *ret)
{
    read_result *page;
    read_command cmd = {.table = *paxos_table_id(c),
                        .partitioner = c->info->partitioner,
                        .limit = PAGE_ROWS,
                        .partition_limit = UINT32_MAX,
                        .max_bytes = PAGE_BYTES,
                        .now_s = env_now_us(rq->env) / 1000000,
                        .resume_key = scan->key.n ? buf_view(&scan->key) : BYTES_NULL,
                        .resume_clustering =
                            scan->clustering.n ? buf_view(&scan->clustering) : BYTES_NULL,
                        .written_since_us = scan->since_us};
    int r = replica_read(c, rq, &cmd, &page);
    if (r < 0)
        return r;
    *ret = (stored_states){0};
    for (uint32_t i = 0; i < page->n_partitions; i++)
        add_stored(c, rq->arena, &page->partitions[i], ret);
    if (page->more)
        advance(scan, page);
    return page->more;
}

void paxos_scan_done(paxos_scan *scan)
{
    buf_done(&scan->key);
    buf_done(&scan->clustering);
}

/* ---- startup ---- */

static int co_fn recover_truncations(coordinator *c, request *rq)
{
    int r = 0;
    schema *s = coordinator_schema(c, rq->env);
    for (unsigned i = 0; i < s->n_tables && r == 0; i++) {
        paxos_state state = {0};
        r = read_row(c, rq, uuid_bytes(&s->tables[i]->id), &NO_TABLE, &state);
        if (!ballot_is_none(state.promised))
            truncations_raise_ballot_floor(c, &s->tables[i]->id, uuid_unix_us(state.promised));
        arena_reset(rq->arena);
    }
    schema_unref(s);
    return r;
}

/* A proposal from before the checkpoint may look open, because its commit is in a skipped file. */
static int co_fn recover_proposals(coordinator *c, request *rq)
{
    paxos_scan scan = {0};
    int r = paxos_checkpoint_load(c, rq, &scan.since_us);
    for (bool more = r == 0; more; more = r > 0) {
        stored_states page = {0};
        arena_reset(rq->arena);
        r = paxos_scan_next(c, rq, &scan, &page);
        for (unsigned i = 0; i < page.n; i++) {
            const stored_state *s = &page.p[i];
            open_proposal p = {s->table, s->key, s->state.accepted.ballot};
            if (paxos_is_open(&s->state) && uuid_unix_us(p.ballot) >= scan.since_us)
                uncommitted_add(c, rq, &p);
        }
    }
    paxos_scan_done(&scan);
    return r;
}

uint64_t paxos_activity(const coordinator *c)
{
    storage_table_stats stats;
    storage_stats(c->storage, paxos_table_id(c), &stats);
    return stats.writes + stats.live_bytes + stats.memtable_rows;
}

int co_fn paxos_recover(coordinator *c, env *e, err_info *err)
{
    arena a;
    arena_init(&a, 64 << 10);
    int r = recover_proposals(c, REQUEST(e, &a, err));
    if (r == 0 && paxos_activity(c))
        r = recover_truncations(c, REQUEST(e, &a, err));
    arena_done(&a);
    return r;
}
