/* Runs a transaction: queues it behind its competitors, and repeats attempts until one succeeds. */
#include <stdio.h>

#include "coordinator/admit/rate_limiter.h"
#include "coordinator/admit/write_queue.h"
#include "coordinator/cluster/denylist.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/order/transaction/transaction_internal.h"
#include "coordinator/paxos/turns.h"
#include "coordinator/replicas/pause.h"
#include "coordinator/request/rmw.h"
#include "coordinator/request/stats.h"
#include "runtime/rare_path.h"
#include "runtime/trace.h"

enum {
    OBSERVATIONS = 2, /* attempts of a read-only transaction before it queues like a write */
    RETRIES_WITHOUT_PAUSE = 4,
    PAUSE_MIN_US = 2000,
    POLL_US = 5000
};

static int64_t now_us(const transaction *t)
{
    return env_mono_us(t->rq->env);
}

static int time_out(const transaction *t)
{
    unsigned need = t->all[0]->proposer.plan.need;
    return paxos_timeout(t->rq, &(answer_count){CL_SERIAL, 0, need ? need : 1, 0}, t->retries);
}

/* ---- contention ---- */

static void co_fn take_turns(transaction *t)
{
    proposer **all = arena_array(t->rq->arena, proposer *, t->n);
    for (unsigned i = 0; i < t->n; i++) {
        all[i] = &t->all[i]->proposer;
        all[i]->until_us = t->until_us;
        turn_release(all[i]);
    }
    turn_await_all(all, t->n);
}

static bool lacks_turn(const transaction *t)
{
    for (unsigned i = 0; i < t->n; i++)
        if (t->all[i]->step == PAXOS_PREEMPTED && !t->all[i]->proposer.turn.held)
            return true;
    return false;
}

/* As a single proposer does, it retries at once while it holds the contended turns. */
static void co_fn back_off(transaction *t, int64_t attempt_us)
{
    env *e = t->rq->env;
    TRACE(t->rq, "Retrying the transaction after a conflict");
    request_stats_count_transaction(t->c, e, TRANSACTION_RETRIED);
    REACHED("a transaction is retried after a conflict");
    t->retries++;
    if (lacks_turn(t))
        take_turns(t);
    if (!lacks_turn(t) && t->retries <= RETRIES_WITHOUT_PAUSE)
        return;
    int64_t pause_us =
        (int64_t)(env_random(e) % (t->retries * (uint64_t)(attempt_us + PAUSE_MIN_US)));
    env_sleep_us(e, pause_us < t->until_us - now_us(t) ? pause_us : 0);
}

/* See pause.h. */
static bool is_paused(const transaction *t)
{
    if (now_us(t) >= t->c->paused_until_us)
        return false;
    for (unsigned i = 0; i < t->n; i++)
        if (transactions_are_paused(t->c, t->rq->env, &t->all[i]->proposer.table->id))
            return true;
    return false;
}

/* Holds no turn and no partition lock meanwhile, because transactions that go on need them. */
static int co_fn await_pause(transaction *t)
{
    for (unsigned i = 0; i < t->n; i++)
        turn_release(&t->all[i]->proposer);
    while (is_paused(t) && now_us(t) < t->until_us) {
        REACHED("a transaction waits for a pause to end");
        env_sleep_us(t->rq->env, POLL_US);
    }
    return now_us(t) < t->until_us ? 0 : time_out(t);
}

/* PAXOS_RETRY: a pause has begun, or no time is left. */
static int co_fn run_attempts(transaction *t)
{
    int r = PAXOS_RETRY;
    take_turns(t);
    while (r == PAXOS_RETRY && !is_paused(t) && now_us(t) < t->until_us) {
        int64_t begun_us = now_us(t);
        account_mark before = account_mark_now(t->rq->account);
        r = transaction_attempt(t);
        if (r != PAXOS_RETRY)
            break;
        account_excuse_since(t->rq->account, before);
        back_off(t, now_us(t) - begun_us);
    }
    return r;
}

/* Transactions of one coordinator do not compete: they queue for its partition locks. */
static int co_fn run_queued(transaction *t, write_ticket *ticket)
{
    arena *a = t->rq->arena;
    key_locks locks = {t->n, 0, arena_array(a, uint64_t, t->n), arena_array(a, key_hold *, t->n)};
    for (unsigned i = 0; i < t->n; i++)
        locks.hashes[i] = key_lock_hash(&t->all[i]->proposer.table->id, t->all[i]->proposer.key);
    for (unsigned i = 0; i < t->n; i++)
        write_queue_leave_if_locked(t->c, t->rq, ticket, locks.hashes[i]);
    if (key_lock_take_all(rmw_locks(t->c), t->rq->env, &locks, t->until_us) < 0)
        return time_out(t);
    int r = run_attempts(t);
    key_lock_give_all(t->rq->env, &locks);
    return r;
}

/* ---- the result ---- */

static int explain(const transaction *t, int code)
{
    static const char *const outcomes[] = {
        [NOT_APPLIED] = "The transaction was not applied",
        [MAYBE_APPLIED] = "The transaction may or may not have been applied; a serial read tells",
        [APPLIED] = "The transaction was applied, but too few replicas have confirmed the write"};
    err_info *err = t->rq->err;
    if (t->q->read_only)
        return paxos_read_error(code, err);
    if (t->outcome == NOT_APPLIED &&
        (code == ERR_INVALID || code == ERR_TOO_LARGE || code == ERR_RATE_LIMITED))
        return code;
    if (t->outcome != NOT_APPLIED && code != ERR_WRITE_TIMEOUT && code != ERR_WRITE_FAILURE)
        code = time_out(t); /* other errors tell drivers that a retry is safe */
    size_t n = strlen(err->text);
    snprintf(err->text + n, sizeof err->text - n, "%s %s.", n && err->text[n - 1] == '.' ? "" : ".",
             outcomes[t->outcome]);
    return code;
}

static void count(const transaction *t, int result, int64_t took_us)
{
    env *e = t->rq->env;
    transaction_event event = t->outcome == APPLIED         ? TRANSACTION_APPLIED
                              : t->outcome == MAYBE_APPLIED ? TRANSACTION_UNKNOWN
                              : result < 0                  ? TRANSACTION_FAILED
                                                            : TRANSACTION_READ_ONLY;
    request_stats_count_transaction(t->c, e, event);
    if (result < 0 && !(t->q->read_only && t->read_later))
        request_stats_count_failure(t->c, e, t->q->read_only ? REQUEST_READ : REQUEST_TRANSACTION,
                                    result);
    if (!t->q->read_only) {
        latency_add(t->c, e, REQUEST_TRANSACTION, took_us);
    } else if (!t->read_later) { /* otherwise coordinate_read has counted */
        latency_add(t->c, e, REQUEST_READ, took_us);
        latency_add_of_table(t->c, e, &t->all[0]->proposer.table->id, REQUEST_READ, took_us);
    }
}

/* ---- entry points ---- */

static int co_fn plan_participants(transaction *t)
{
    int r = 0;
    for (unsigned i = 0; i < t->n && r == 0; i++) {
        const proposer *x = &t->all[i]->proposer;
        participant_plan_read(t, t->all[i]);
        if (!t->q->read_only)
            r = coordinate_check(t->c, t->rq, x->table->in, x->key, t->q->commit);
        for (rate_kind kind = 0; kind < RATE_KINDS && r == 0; kind++)
            r = t->all[i]->used_for[kind] ? rate_limiter_count(t->c, t->rq, x->table, x->key, kind)
                                          : 0;
    }
    return r;
}

/* Refuses a transaction that reads or writes a partition on the denylist. */
static int check_denylist(const transaction *t)
{
    int r = 0;
    for (unsigned i = 0; i < t->n && r == 0; i++) {
        const proposer *x = &t->all[i]->proposer;
        if (t->all[i]->used_for[RATE_WRITES])
            r = denylist_check_key(t->c, t->rq, x->table, x->key, DENIED_WRITE);
        if (r == 0 && t->all[i]->used_for[RATE_READS])
            r = denylist_check_key(t->c, t->rq, x->table, x->key, DENIED_READ);
    }
    return r;
}

int co_fn transaction_run(transaction *t, const transaction_request *q)
{
    if (!t->n) /* IN () */
        return q->evaluate(q->arg, q->after_us, &(mutations){0});
    if (denylist_is_active(t->c) && check_denylist(t) < 0)
        return ERR_INVALID;
    write_ticket ticket;
    /* All transactions share one flow of the write queue. */
    int r = write_queue_enter_paxos(t->c, t->rq, &(uuid){0}, CL_SERIAL, &ticket);
    if (r < 0)
        return r;
    int64_t begun_us = now_us(t);
    t->q = q;
    t->until_us =
        coordinator_client_deadline(t->rq, t->c->timeouts.write_us + t->c->timeouts.cas_us);
    TRACE(t->rq, "Beginning a transaction on %u partitions", t->n);
    r = plan_participants(t);
    if (r == 0)
        r = await_pause(t);
    t->observes = true;
    for (unsigned i = 0; q->read_only && i < OBSERVATIONS && r == PAXOS_RETRY; i++)
        r = transaction_attempt(t);
    t->observes = false;
    while (r == PAXOS_RETRY && (r = await_pause(t)) == 0)
        r = run_queued(t, &ticket);
    r = r < 0 ? explain(t, r) : 0;
    write_queue_leave(t->c, t->rq, &ticket, r);
    for (unsigned i = 0; i < t->n; i++)
        proposer_done(&t->all[i]->proposer);
    count(t, r, now_us(t) - begun_us);
    return r;
}

void transactions_schema_changed(coordinator *c, const env *e)
{
    const schema *s = current_schema(c, e);
    bool found = false;
    for (unsigned i = 0; i < s->n_tables && !found; i++)
        found = table_is_transactional(s->tables[i]);
    c->has_transactional = found;
}

/* A write whose mutations exist already. */
typedef struct given_write {
    transaction *t;
    const write_request *w;
} given_write;

/* Merges the mutations of each partition. */
static int co_fn add_given(void *arg, int64_t timestamp_us, mutations *ret)
{
    const given_write *x = arg;
    arena *a = x->t->rq->arena;
    const mutation **same = arena_array(a, const mutation *, x->w->n);
    (void)timestamp_us;
    for (unsigned i = 0; i < x->t->n; i++) {
        const proposer *p = &x->t->all[i]->proposer;
        size_t n = 0;
        for (const mutation *const *m = x->w->mutations; m < x->w->mutations + x->w->n; m++)
            if (uuid_eq((*m)->table, p->table->id) && bytes_eq((*m)->key, p->key))
                same[n++] = *m;
        *mutations_add(ret, a) = n == 1 ? *same[0] : *mutation_merge(same, n, a);
    }
    return 0;
}

int co_fn transaction_write(coordinator *c, request *rq, const write_request *w)
{
    int r = 0;
    schema *s = coordinator_schema(c, rq->env);
    given_write x = {transaction_new(c, rq), w};
    transaction_request q = {add_given, &x, .own_timestamps = true, .commit = w->cl};
    for (size_t i = 0; i < w->n && r == 0; i++) {
        const table *t = schema_table_by_id(s, &w->mutations[i]->table);
        r = t ? transaction_add(x.t, &(partition_use){t, w->mutations[i]->key, RATE_WRITES}) : 0;
    }
    if (r == 0)
        r = transaction_run(x.t, &q);
    schema_unref(s);
    return r;
}
