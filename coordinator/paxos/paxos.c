/* The proposer: completes what is in progress, then prepares, proposes and commits. */
#include "coordinator/paxos/paxos.h"

#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/prune.h"
#include "coordinator/paxos/round.h"
#include "coordinator/paxos/turns.h"
#include "coordinator/proposals/paxos_table.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicate/relog.h"
#include "coordinator/replicate/replicate.h"
#include "coordinator/request/rmw.h"
#include "coordinator/request/stats.h"
#include "coordinator/request/writes.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

/* ---- decisions ---- */

/* The newest accepted and the newest committed proposal among the responses. `behind`: a replica
 * lacks that commit. */
typedef struct quorum_state {
    proposal accepted, committed;
    bool behind;
} quorum_state;

static quorum_state merge_states(const round *r)
{
    quorum_state o = {0};
    for (unsigned i = 0; i < r->n; i++) {
        const paxos_state *s = &r->answers[i].state;
        if (ballot_after(s->accepted.ballot, o.accepted.ballot))
            o.accepted = s->accepted;
        if (ballot_after(s->committed.ballot, o.committed.ballot))
            o.committed = s->committed;
    }
    for (unsigned i = 0; i < r->n; i++)
        o.behind |= !uuid_eq(r->answers[i].state.committed.ballot, o.committed.ballot);
    return o;
}

static bool is_open(const quorum_state *o)
{
    return ballot_after(o->accepted.ballot, o->committed.ballot);
}

/* Appends the proposal's mutation of its partition to `rows`, and its CDC log rows to `log`. The
 * format has both in one list, and nothing else. */
static int decode_own(const proposer *x, const proposal *p, write_request *rows, write_request *log)
{
    const mutation *const *list;
    size_t n;
    int r = mutations_decode(proposal_content_of(p).own, x->rq->arena, &list, &n, x->rq->err);
    for (size_t i = 0; r == 0 && i < n; i++)
        write_add(uuid_eq(list[i]->table, x->table->id) ? rows : log, x->rq->arena, list[i],
                  x->table->in);
    return r;
}

/* A committed proposal no longer needs its role. */
int proposer_add_commit(const proposer *x, const proposal *p, write_request *w)
{
    proposal plain = *p;
    plain.mutations = proposal_content_of(p).own;
    int r = decode_own(x, p, w, &(write_request){0});
    if (r == 0)
        write_add(w, x->rq->arena, paxos_commit_row(x->c, x->rq, x->table, x->key, &plain),
                  x->table->in);
    return r;
}

int co_fn paxos_replicate(coordinator *c, request *rq, const write_request *w, bool in_background)
{
    int64_t start_ns = env_tick_ns(rq->env);
    bytes prunes = pruner_encode(c, rq->arena, w);
    decided_write decided = {.in_background = in_background,
                             .completed = prunes.n ? pruner_queue : NULL,
                             .note = prunes};
    int r = replicate(c, rq, w, &decided);
    latency_add_write(c, rq, w, start_ns);
    return r;
}

/* Replaces the errors that would tell the client that nothing was written. */
static int as_decided(const proposer *x, int r)
{
    bool misleads =
        r == ERR_UNAVAILABLE || r == ERR_TOO_LARGE || r == ERR_OVERLOADED || r == ERR_NO_SPACE;
    return misleads ? proposer_timeout(x, 0) : r;
}

static int co_fn write_decided(const proposer *x, const write_request *w, bool in_background)
{
    return w->n ? as_decided(x, paxos_replicate(x->c, x->rq, w, in_background)) : 0;
}

/* Writes w, of whose mutations `log` lists those of CDC logs, and brings these in front of their
 * readers. No commit precedes this, so no request sees a change that the readers may have missed.
 */
static int co_fn write_before_commit(const proposer *x, const write_request *w,
                                     const write_request *log)
{
    int r = write_decided(x, w, false);
    return r < 0 || !log->n ? r : as_decided(x, relog_if_late(x->c, x->rq, log));
}

/* Writes the CDC log rows of a decided plain proposal. */
static int co_fn write_log_rows(proposer *x, const proposal *p)
{
    write_request log = {.cl = paxos_quorum(x->serial), .kind = WRITE_CAS};
    reader count = reader_of(proposal_content_of(p).own);
    if (rd_vint(&count) < 2) /* there is only the mutation of the table */
        return 0;
    int r = decode_own(x, p, &(write_request){0}, &log);
    return r < 0 ? r : write_before_commit(x, &log, &log);
}

static int co_fn commit(proposer *x, const proposal *p, consistency cl, bool in_background)
{
    write_request w = {.cl = cl, .kind = WRITE_SIMPLE};
    account_extend(x->rq->account);
    int r = proposer_add_commit(x, p, &w);
    return r < 0 ? r : write_decided(x, &w, in_background);
}

consistency paxos_quorum(consistency serial)
{
    return serial == CL_LOCAL_SERIAL ? CL_LOCAL_QUORUM : CL_QUORUM;
}

/* Afterwards every quorum includes a replica that has the commit. */
static int co_fn commit_to_quorum(proposer *x, const proposal *p)
{
    return commit(x, p, paxos_quorum(x->serial), false);
}

static int co_fn propose(proposer *x, const proposal *p, round_audience to, round *responses)
{
    paxos_body b = {.table = x->table->id, .key = x->key, .proposal = *p};
    must(uuid_eq(p->ballot, x->ballot)); /* the one that a quorum has promised */
    must(!proposer_is_outdated(x));
    TRACE(x->rq, "Proposing");
    account_extend(x->rq->account);
    int r = proposer_ask(x, VERB_PAXOS_PROPOSE, to, &b, responses);
    must(r <= 0 || round_has_quorum(x, responses));
    int logged = r > 0 ? write_log_rows(x, p) : 0;
    return logged < 0 ? logged : r;
}

/* Whether this proposer made the proposal. Another coordinator may complete its round. */
static bool is_own(const proposer *x, const proposal *p)
{
    return uuid_eq(p->origin, x->origin) && !ballot_is_none(x->uncertain_ballot);
}

/* ---- transactions in progress ---- */

/* *ret is NULL if the table was dropped. Until its schema arrives, a table is just unknown. */
static int find_table(const proposer *x, const schema *s, const uuid *id, const table **ret)
{
    *ret = schema_table_by_id(s, id);
    return *ret || storage_was_dropped(x->c->storage, id) ? 0 : proposer_timeout(x, 0);
}

int co_fn paxos_write_others(proposer *x, bytes others)
{
    const mutation *const *list;
    size_t n;
    arena *a = x->rq->arena;
    int r = mutations_decode(others, a, &list, &n, x->rq->err);
    if (r < 0)
        return r;
    schema *s = coordinator_schema(x->c, x->rq->env);
    write_request w = {.cl = CL_QUORUM, .kind = WRITE_CAS}, log = w;
    for (size_t i = 0; i < n && r == 0; i++) {
        const table *t;
        r = find_table(x, s, &list[i]->table, &t);
        if (t)
            write_add(&w, a, list[i], t->in);
        if (t && table_is_cdc_log(t))
            write_add(&log, a, list[i], t->in);
        if (t && !table_is_transactional(schema_cdc_base(s, t)))
            write_add(&w, a, paxos_sync_marker(x->c, a, list[i]->key), t->in);
    }
    if (r == 0)
        r = write_before_commit(x, &w, &log);
    schema_unref(s);
    return r;
}

/* An empty proposal supersedes the earlier ones. */
static int co_fn propose_nothing(proposer *x)
{
    proposal_content empty = {ROLE_PLAIN, paxos_encode_mutations(NULL, 0, x->rq->arena)};
    return proposer_propose(x, &empty, paxos_quorum(x->serial));
}

/* Afterwards the transaction of a lock is either written to all its partitions, or can never be
 * decided: its home partition has decided something under a later ballot. That may be another lock,
 * which stays, so that this never recurses.
 *
 * The locks of one transaction take turns. Otherwise each would fetch and propose its decision,
 * which may be large, at the same time. */
static int co_fn settle_home(const proposer *x, const proposal_content *lock)
{
    must(!x->leaves_locks); /* recovery does not recurse */
    key_hold *held;
    uint64_t hash = key_lock_hash(&lock->home_table, lock->home_key);
    if (key_lock_take(rmw_recovery_locks(x->c), x->rq->env, hash, x->until_us, &held) < 0)
        return proposer_timeout(x, 0);
    schema *s = coordinator_schema(x->c, x->rq->env);
    proposer home = {.c = x->c,
                     .rq = x->rq,
                     .key = lock->home_key,
                     .serial = CL_SERIAL,
                     .until_us = x->until_us,
                     .min_ballot_us = uuid_unix_us(lock->home_ballot) + 1,
                     .leaves_locks = true};
    int r = find_table(x, s, &lock->home_table, &home.table);
    while (r == PAXOS_RETRY && home.table) {
        REACHED("the home partition of a lock is settled");
        r = proposer_prepare(&home, NULL, NULL);
        if (r == PAXOS_PREPARED && ballot_after(lock->home_ballot, home.last.ballot)) {
            REACHED("recovery aborts an undecided transaction");
            r = propose_nothing(&home);
        }
    }
    proposer_done(&home);
    key_lock_give(x->rq->env, held);
    schema_unref(s);
    return r < 0 ? r : 0;
}

/* Does what must precede the commit of a decided proposal. */
static int co_fn fulfill_role(proposer *x, const proposal_content *content)
{
    if (content->role == ROLE_PLAIN)
        return 0;
    TRACE(x->rq, "Recovering an interrupted transaction");
    request_stats_count_transaction(x->c, x->rq->env, TRANSACTION_RECOVERED);
    turn_note_contention(x); /* its coordinator may only be slow */
    if (content->role == ROLE_DECISION)
        REACHED("recovery completes a decided transaction");
    return content->role == ROLE_LOCK ? settle_home(x, content)
                                      : paxos_write_others(x, content->others);
}

/* ---- prepare and propose ---- */

static int co_fn finish_open(proposer *x, const quorum_state *o)
{
    if (proposer_is_outdated(x))
        return PAXOS_RETRY;
    proposal p =
        proposal_after(&o->committed, x->ballot, o->accepted.origin, o->accepted.mutations);
    proposal_content content = proposal_content_of(&p);
    TRACE(x->rq, "Finishing incomplete paxos round");
    REACHED("a proposer completes a proposal in progress");
    round responses;
    int r = propose(x, &p, ASK_ALL, &responses);
    if (r == 0)
        return proposer_back_off(x, &responses);
    if (r > 0 && content.role == ROLE_LOCK && x->leaves_locks) {
        REACHED("a home partition holds the lock of another transaction");
        return PAXOS_DECIDED;
    }
    if (r > 0)
        r = fulfill_role(x, &content);
    if (r == 0)
        r = commit_to_quorum(x, &p);
    return r < 0 ? r : is_own(x, &p) ? PAXOS_DECIDED : PAXOS_RETRY;
}

/* Replicas respond at different times, and a commit may reach a quorum in between. So their rows
 * count only if all have the last commit and the same rows. */
static int take_rows(proposer *x, const read_command *cmd, const round *responses,
                     read_result **ret)
{
    bytes first = responses->answers[0].result;
    bool alike = !merge_states(responses).behind;
    *ret = NULL;
    for (unsigned i = 1; i < responses->n; i++)
        alike &= bytes_eq(responses->answers[i].result, first);
    if (!alike || SURPRISE("the rows that come with the promises are read again"))
        return PAXOS_PREPARED;
    read_result *rows = arena_new(x->rq->arena, read_result);
    int r = read_result_decode(first, x->rq->arena, rows, x->rq->err);
    if (r < 0 || rows->more)
        return r < 0 ? r : PAXOS_PREPARED;
    *ret = read_result_merge(cmd, &(const read_result *){rows}, 1, x->rq->arena);
    work_add_read(x->rq, *ret);
    return PAXOS_PREPARED;
}

/* From the choice of the ballot on, because competitors may overtake its prepare phase. */
static void watch_ballot(proposer *x)
{
    commit_watch_end(&x->watch);
    x->watch = (commit_watch){x->table->id, x->key, x->ballot, x->origin};
    commit_watch_begin(x->c, &x->watch);
}

/* Some replicas may have accepted an earlier proposal of this proposer. Finds out whether it was
 * decided, even if other proposals were committed since. */
static known_fate co_fn fate_of_uncertain(const proposer *x, const quorum_state *o)
{
    if (ballot_is_none(x->uncertain_ballot) ||
        !ballot_after(o->committed.ballot, x->uncertain_ballot))
        return is_own(x, &o->committed) ? FATE_DECIDED : FATE_NOT_DECIDED;
    known_fate fate = proposal_tells(&o->committed, x->uncertain_ballot, x->origin);
    REACHED("a later commit has overtaken an uncertain proposal");
    return fate == FATE_UNKNOWN && x->plan.local ? commit_watch_await(&x->watch, x->rq->env) : fate;
}

/* Acts on the state of a quorum that has promised. */
static int co_fn handle_promises(proposer *x, const round *responses)
{
    must(round_has_quorum(x, responses));
    x->quorum = responses->voters;
    x->n_quorum = responses->n;
    quorum_state o = merge_states(responses);
    known_fate fate = fate_of_uncertain(x, &o);
    if (fate == FATE_DECIDED)
        REACHED("a proposer learns that its proposal was decided");
    if (fate != FATE_NOT_DECIDED)
        return fate == FATE_DECIDED ? PAXOS_DECIDED : proposer_timeout(x, 0);
    if (is_open(&o))
        return finish_open(x, &o);
    if (!ballot_is_none(x->uncertain_ballot) &&
        ballot_after(o.committed.ballot, x->uncertain_ballot)) { /* it can no longer be completed */
        x->uncertain_ballot = (uuid){0};
        watch_ballot(x);
    }
    x->last = o.committed;
    if (o.behind)
        REACHED("a proposer repeats a commit that a replica has missed");
    int r = o.behind ? commit_to_quorum(x, &o.committed) : 0;
    return r < 0 ? r : PAXOS_PREPARED;
}

/* Every replica sends the rows with its promise, so they may take only a part of the request's
 * memory. If there are more, the caller reads them as it does when replicas differ. */
static bytes encode_command(const read_command *cmd, const request *rq)
{
    buf out = {0};
    read_command bounded = cmd ? *cmd : (read_command){0};
    if (rq->account)
        bounded.max_bytes = rq->account->budget->request_max / 4;
    if (cmd)
        read_command_encode(&bounded, &out);
    bytes kept = arena_copy(rq->arena, buf_view(&out));
    buf_done(&out);
    return kept;
}

int co_fn proposer_prepare(proposer *x, const read_command *cmd, read_result **ret)
{
    round responses;
    paxos_body b = {.table = x->table->id, .key = x->key, .read = encode_command(cmd, x->rq)};
    account_mark before = account_mark_now(x->rq->account);
    int r = PAXOS_RETRY;
    while (r == PAXOS_RETRY && (r = proposer_plan(x)) == 0) {
        TRACE(x->rq, "Preparing");
        b.proposal.ballot = x->ballot = proposer_new_ballot(x);
        if (ballot_is_none(x->origin))
            x->origin = x->ballot;
        if (ballot_is_none(x->uncertain_ballot))
            watch_ballot(x);
        r = proposer_ask(x, VERB_PAXOS_PREPARE, ASK_QUORUM, &b, &responses);
        r = r > 0 ? handle_promises(x, &responses) : r < 0 ? r : proposer_back_off(x, &responses);
    }
    if (!x->keeps_last)
        proposer_forget_promises(x);
    account_excuse_since(x->rq->account, before);
    return r == PAXOS_PREPARED && cmd ? take_rows(x, cmd, &responses, ret) : r;
}

int co_fn proposer_observe(proposer *x, const read_command *cmd, read_result **ret)
{
    round responses;
    paxos_body b = {.table = x->table->id, .key = x->key, .read = encode_command(cmd, x->rq)};
    int r = proposer_plan(x);
    if (r == 0)
        r = proposer_ask(x, VERB_PAXOS_PREPARE, ASK_QUORUM, &b, &responses);
    if (r <= 0)
        return r;
    must(round_has_quorum(x, &responses));
    quorum_state o = merge_states(&responses);
    if (is_open(&o))
        return PAXOS_RETRY;
    x->last = o.committed;
    if (o.behind && (r = commit_to_quorum(x, &o.committed)) < 0)
        return r;
    proposer_forget_promises(x);
    return cmd ? take_rows(x, cmd, &responses, ret) : PAXOS_PREPARED;
}

bytes paxos_encode_mutations(const mutation *const *ms, size_t n, arena *a)
{
    buf list = {0};
    mutations_encode(ms, n, &list);
    bytes kept = arena_copy(a, buf_view(&list));
    buf_done(&list);
    return kept;
}

int co_fn proposer_decide(proposer *x, const proposal_content *content, consistency cl,
                          bool *ret_held_back)
{
    round responses;
    SURPRISE_DELAY("a proposer is slow to propose", x->rq->env, 50000);
    if (proposer_is_outdated(x) || SURPRISE("a proposer prepares again instead of proposing"))
        return PAXOS_RETRY;
    bytes encoded = proposal_content_encode(content, x->rq->arena);
    bool is_empty = encoded.n == 1;
    proposal p = proposal_after(&x->last, x->ballot, is_empty ? x->ballot : x->origin, encoded);
    int r = propose(x, &p, round_audience_for(x, cl), &responses);
    if (r == 0 && !responses.none_accepted && ballot_is_none(x->uncertain_ballot))
        x->uncertain_ballot = x->ballot;
    if (r <= 0)
        return r < 0 ? r : proposer_back_off(x, &responses);
    x->decided = p;
    *ret_held_back =
        round_satisfies_commit(x, &responses, cl) && !SURPRISE("a proposer waits for its commit");
    return PAXOS_DECIDED;
}

int co_fn proposer_propose(proposer *x, const proposal_content *content, consistency cl)
{
    bool held_back = false;
    int r = proposer_decide(x, content, cl, &held_back);
    if (r != PAXOS_DECIDED)
        return r;
    SURPRISE_DELAY("a proposer is slow to commit", x->rq->env, 200000);
    r = commit(x, &x->decided, held_back ? CL_ANY : cl, held_back);
    return r < 0 ? r : PAXOS_DECIDED;
}

int co_fn proposer_withdraw(proposer *x)
{
    must(!ballot_is_none(x->uncertain_ballot));
    REACHED("a proposer withdraws an uncertain proposal");
    int r = propose_nothing(x);
    if (r == PAXOS_DECIDED)
        x->uncertain_ballot = (uuid){0};
    return r < 0 ? r : PAXOS_RETRY;
}

/* ---- abandoned proposals ---- */

/* Applies the last commit, which this replica has missed. */
static int co_fn commit_here(proposer *x)
{
    write_request w = {0};
    int r = proposer_add_commit(x, &x->last, &w);
    if (r == 0 && x->plan.local)
        r = replica_apply(x->c, x->rq, w.mutations, w.n);
    return r;
}

static int co_fn finish_here(proposer *x, const open_proposal *p)
{
    int r = proposer_prepare(x, NULL, NULL);
    if (r != PAXOS_PREPARED)
        return r;
    if (ballot_after(p->ballot, x->last.ballot)) { /* not decided: supersede it */
        REACHED("a replica supersedes an abandoned proposal");
        return propose_nothing(x);
    }
    REACHED("a replica applies a commit that it has missed");
    r = commit_here(x);
    return r < 0 ? r : PAXOS_DECIDED;
}

/* Reads, TRUNCATE and streaming wait for an open proposal, so it is finished on full disks too. */
int co_fn paxos_finish(coordinator *c, request *rq, const open_proposal *p)
{
    request finishing = *rq;
    finishing.may_use_reserve = true;
    schema *s = coordinator_schema(c, rq->env);
    proposer x = {.c = c,
                  .rq = &finishing,
                  .table = schema_table_by_id(s, &p->table),
                  .key = p->key,
                  .serial = ballot_is_local(p->ballot) ? CL_LOCAL_SERIAL : CL_SERIAL,
                  .until_us = coordinator_client_deadline(rq, c->timeouts.cas_us),
                  .min_ballot_us = uuid_unix_us(p->ballot) + 1,
                  .keeps_last = true};
    int r = x.table ? PAXOS_RETRY : PAXOS_DECIDED;
    while (r == PAXOS_RETRY)
        r = finish_here(&x, p);
    if (r >= 0 && (!x.table || !x.plan.local)) /* this node serves no reads of it */
        uncommitted_end(c, rq, p);
    proposer_done(&x);
    schema_unref(s);
    return r < 0 ? r : 0;
}

/* ---- serial reads ---- */

static int co_fn complete_pending(proposer *x)
{
    int r = proposer_observe(x, NULL, NULL);
    if (r != PAXOS_RETRY)
        return r;
    turn_await(x);
    return proposer_prepare(x, NULL, NULL);
}

int paxos_read_error(int code, err_info *err)
{
    if (code != ERR_WRITE_TIMEOUT && code != ERR_WRITE_FAILURE)
        return code;
    err->write_type = NULL;
    return err->code = code == ERR_WRITE_TIMEOUT ? ERR_READ_TIMEOUT : ERR_READ_FAILURE;
}

int co_fn paxos_before_serial_read(coordinator *c, request *rq, const read_request *q)
{
    if (!q->command->key.p || current_ring(c, rq->env)->n_endpoints == 1)
        return 0;
    schema *s = coordinator_schema(c, rq->env);
    proposer x = {.c = c,
                  .rq = rq,
                  .table = schema_table_by_id(s, &q->command->table),
                  .key = q->command->key,
                  .serial = q->cl,
                  .until_us = env_mono_us(rq->env) + c->timeouts.cas_us};
    /* No table: it is being dropped, so nothing is read. */
    int r = x.table ? complete_pending(&x) : 0;
    proposer_done(&x);
    schema_unref(s);
    return r < 0 ? paxos_read_error(r, rq->err) : 0;
}
