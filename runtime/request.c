#include "runtime/request.h"

#include <sys/param.h>

#include "base/must.h"
#include "runtime/memory_line.h"

enum {
    WAIT_MAX_US = 60000000,
    COPY_PIECE_BYTES = 1 << 20,
    SLOWED_PART = 4, /* a service level may slow a request for 1/4 of its time */
    SAMPLE_NS = 20000000,
    GRACE_NS = 500000000,
    ALLOWANCE_NS_PER_BYTE = 60, /* about a second for 16 MiB */
};

int request_refuse_too_large(const request *rq)
{
    memory_budget *b = (rq->account ? rq->account : rq->arena->account)->budget;
    atomic_fetch_add_explicit(&b->refused, 1, memory_order_relaxed);
    return err_set(rq->err, ERR_TOO_LARGE,
                   "The request needs more than %.4g MiB of memory (max_request_memory): read in "
                   "pages, or send or ask for less at once",
                   (double)b->request_max / (1 << 20));
}

int request_check_size(const request *rq, size_t n)
{
    return rq->account && n > rq->account->budget->request_max ? request_refuse_too_large(rq) : 0;
}

int64_t request_wait_deadline(const request *rq)
{
    const request_limit *l = rq->work && !rq->has_timeout ? &rq->work->limit : NULL;
    int64_t left_us = WAIT_MAX_US;
    if (l && l->only_reads)
        left_us = MIN(l->timeout_us, l->queue_timeout_us) - l->waited_us;
    else if (l && l->queue_timeout_us && !l->has_begun)
        left_us = l->queue_timeout_us - l->queued_us;
    return MIN(rq->deadline, env_mono_us(rq->env) + left_us);
}

/* Excludes a wait of `us` from a read's timeout, and returns the time so excused. The excused time
 * is limited, unless the request's own client has unread answers. */
int64_t request_excuse_wait(const request *rq, int64_t us)
{
    memory_account *a = rq->account;
    if (!rq->work || !rq->work->limit.only_reads ||
        (a->excused_us >= WAIT_MAX_US && !a->connection->unsent))
        return 0;
    a->excused_us += us;
    rq->work->delay_us += us;
    return us;
}

void request_end_wait(const request *rq, int64_t mark_us)
{
    const int64_t waited_us = request_clock_us(rq) - mark_us;
    request_work *w = rq->work;
    if (!w)
        return;
    if (waited_us > w->delay_us)
        w->delay_us = waited_us;
    if (!w->limit.only_reads)
        w->limit.queued_us += waited_us;
    else if (waited_us > w->limit.waited_us)
        w->limit.waited_us = waited_us;
}

/* Returns the latest time until which its service level may slow a request with a deadline: after a
 * quarter of the time to that deadline. The deadline covers all its reads, so the quarter counts
 * from the request's start. */
static int64_t last_slowed_us(const request *rq)
{
    const int64_t began_us = rq->account->share.began_us;
    return began_us + (rq->deadline - began_us) / SLOWED_PART;
}

/* Sets until when the service level may slow the request: for a quarter of its timeout, less what
 * it has waited. Without a deadline, all reads share one quarter, because the driver's timeout
 * covers them all. */
void request_begin_slowing(const request *rq)
{
    const request_limit *l = &rq->work->limit;
    const int64_t own_us = MIN(l->timeout_us, l->queue_timeout_us) / SLOWED_PART;
    const int64_t waited_us = l->only_reads ? l->waited_us : l->queued_us;
    const int64_t from_us = rq->has_timeout ? env_mono_us(rq->env) : rq->account->share.began_us;
    const int64_t until_us = from_us + own_us - waited_us;
    rq->account->share.slowed_until_us = MIN(until_us, last_slowed_us(rq));
}

typedef struct reservation {
    memory_waiter waiter;
    const request *rq;
    size_t bytes;
    int64_t turn;
    int result; /* ERR_OVERLOADED while it waits */
    co_event ended;
} reservation;

/* Tries again to reserve memory for a waiting request, and returns whether its wait has ended. A
 * read that has begun overdraws the budget instead of waiting for slow clients. If even that fails,
 * the local replica's part of a read ends, because its coordinator's deadline is fixed. The whole
 * read then waits. */
static bool retry_reservation(memory_waiter *w)
{
    reservation *r = container_of(w, reservation, waiter);
    const request *rq = r->rq;
    if (r->result != ERR_OVERLOADED)
        return true;
    const bool awaits_readers = account_awaits_readers(rq->account);
    if (awaits_readers && rq->is_replica_read)
        account_promise_overdraft(rq->account, 2 * r->bytes);
    if (account_try_in_turn(rq->account, r->bytes, r->turn))
        r->result = 0;
    else if (awaits_readers && rq->is_replica_read && !rq->work)
        r->result = ERR_NEEDS_MEMORY;
    memory_waiter_excuse(rq->env, w, awaits_readers);
    if (r->result == ERR_OVERLOADED)
        return false;
    co_signal(rq->env, &r->ended);
    return true;
}

/* Waits in the worker's memory queue. Returns 0 once n bytes may be allocated. */
static int co_fn wait_in_line(const request *rq, size_t n)
{
    env *e = rq->env;
    memory_budget *b = rq->account->budget;
    reservation r = {{.retry = retry_reservation}, rq, n, env_mono_us(e) + 1, ERR_OVERLOADED};
    int64_t deadline = request_wait_deadline(rq);
    co_event_init(&r.ended);
    memory_line_join(e, b, &r.waiter);
    while (r.result == ERR_OVERLOADED && env_mono_us(e) < deadline) {
        co_wait(e, &r.ended, MIN(deadline, memory_line_recheck_us(e, b)));
        retry_reservation(&r.waiter);
        deadline += request_excuse_wait(rq, r.waiter.excused_us);
        deadline = MIN(deadline, rq->deadline);
        r.waiter.excused_us = 0;
    }
    account_end_turn(rq->account, r.turn);
    memory_line_leave(e, &r.waiter);
    return r.result;
}

static int co_fn wait_for_memory(const request *rq, size_t n)
{
    memory_account *connection = account_ref(rq->account->connection);
    const int64_t mark_us = request_begin_wait(rq);
    const bool is_write = !rq->is_replica_read && (!rq->work || !rq->work->limit.only_reads);
    account_count_waiter(connection, 1);
    connection->waiting_writes += is_write;
    const int r = wait_in_line(rq, n);
    connection->waiting_writes -= is_write;
    account_count_waiter(connection, -1);
    account_unref(connection);
    request_end_wait(rq, mark_us);
    return r == 0 ? 0
                  : err_set(rq->err, r,
                            "Other requests hold the node's memory for requests "
                            "(request_memory_budget): retry later");
}

/* Reserves n bytes that the memory account has refused, by lifting the account's cap or by waiting.
 * A replica read with a cap fails with ERR_NEEDS_MEMORY instead, because it needs admission as a
 * large read. */
static int co_fn reserve_slowly(const request *rq, size_t n)
{
    if (rq->account->cap && rq->is_replica_read)
        return err_set(rq->err, ERR_NEEDS_MEMORY, "the read is large, and needs admission");
    account_set_cap(rq->account, 0);
    return account_try(rq->account, n) ? 0 : wait_for_memory(rq, n);
}

int co_fn request_reserve(const request *rq, size_t n)
{
    if (rq->account && account_exceeds(rq->account, n))
        return request_refuse_too_large(rq);
    return account_try(rq->account, n) ? 0 : reserve_slowly(rq, n);
}

int co_fn request_reserve_refused(const request *rq)
{
    memory_account *a = rq->account;
    const size_t wanted = a->wanted, held = a->held;
    *rq->err = (err_info){0};
    const int r = request_reserve(rq, wanted > held ? wanted - held : 0);
    if (r == 0 && wanted > a->held && wanted > a->promised)
        account_grant(a, wanted - a->held);
    return r;
}

int co_fn request_yield(const request *rq)
{
    env_yield_if_due(rq->env);
    return request_reserve(rq, 0);
}

/* Adds the time that the request has run to its step. The thread's processor time bounds that, so a
 * busy or paused machine does not shorten the step's limit. */
static void take_sample(const request *rq, request_limit *l)
{
    const request_work *w = rq->work;
    uint64_t progress = (uint64_t)w->ns + w->rows_scanned + w->tombstones;
    int64_t cpu_ns = env_cpu_ns(rq->env), used_ns = cpu_ns - l->cpu_ns;
    if (l->samples++ && progress == l->progress)
        l->step_ns += l->ran_ns < 0 ? 0 : l->ran_ns < used_ns ? l->ran_ns : used_ns;
    else
        l->step_ns = 0;
    l->progress = progress;
    l->cpu_ns = cpu_ns;
    l->ran_ns = 0;
}

/* Work in proportion to the request's size is bounded by its memory, and gets time of its own. An
 * ordinary write is applied even if its client did not wait for the answer. */
static int co_fn check_limit(const request *rq, const request_limit *l)
{
    int64_t allowance_ns = rq->account ? (int64_t)rq->account->held * ALLOWANCE_NS_PER_BYTE : 0;
    if (!rq->has_timeout && (l->step_ns - allowance_ns) / 1000 > l->timeout_us)
        return err_set(rq->err, ERR_TIMEOUT,
                       "Operation timed out - the coordinator computed for more than %lld ms. "
                       "Simplify the request, or give it more time with USING TIMEOUT.",
                       (long long)l->timeout_us / 1000);
    int64_t spent_ns = l->only_reads ? (int64_t)l->samples * SAMPLE_NS : l->step_ns - allowance_ns;
    if (spent_ns > GRACE_NS && l->has_left && l->has_left(l->connection))
        return err_set(rq->err, ERR_TIMEOUT,
                       "Operation timed out - the client has closed the connection.");
    return 0;
}

int co_fn request_checkpoint(const request *rq)
{
    request_limit *l = rq->work ? &rq->work->limit : NULL;
    if (!l || !l->timeout_us)
        return request_yield(rq);
    if (rq->has_timeout && env_mono_us(rq->env) >= rq->deadline)
        return err_set(rq->err, ERR_TIMEOUT, "Operation timed out - received only 0 responses.");
    if (rq->has_timeout && rq->account && rq->account->share.level) /* the deadline may be new */
        rq->account->share.slowed_until_us =
            MIN(rq->account->share.slowed_until_us, last_slowed_us(rq));
    int r = 0;
    int64_t now_ns = env_tick_ns(rq->env);
    if (!l->sampled_ns)
        l->sampled_ns = now_ns;
    else if (env_mono_us(rq->env) == l->iteration_us) /* it was not suspended meanwhile */
        l->ran_ns += now_ns - l->resumed_ns;
    if (now_ns - l->sampled_ns >= SAMPLE_NS) {
        l->sampled_ns = now_ns;
        take_sample(rq, l);
        r = check_limit(rq, l);
    }
    if (r == 0)
        r = request_yield(rq);
    l->resumed_ns = env_tick_ns(rq->env);
    l->iteration_us = env_mono_us(rq->env);
    return r;
}

int co_fn request_copy(const request *rq, bytes from, bytes *ret)
{
    int r = request_reserve(rq, from.n);
    if (r < 0)
        return r;
    if (from.n <= COPY_PIECE_BYTES) {
        *ret = arena_copy(rq->arena, from);
        return 0;
    }
    uint8_t *to = arena_alloc(rq->arena, from.n);
    for (size_t at = 0; at < from.n; at += COPY_PIECE_BYTES) {
        size_t left = from.n - at;
        memcpy(to + at, from.p + at, left < COPY_PIECE_BYTES ? left : COPY_PIECE_BYTES);
        env_yield_if_due(rq->env);
    }
    *ret = bytes_of(to, from.n);
    return 0;
}
