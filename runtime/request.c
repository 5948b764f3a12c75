#include "runtime/request.h"

enum {
    POLL_FIRST_US = 500,
    POLL_MAX_US = 16000,
    WAIT_MAX_US = 60000000,
    COPY_PIECE_BYTES = 1 << 20,
    GRACE_NS = 500000000,
    HALF_CLOSE_NS = 100000000,
    HALF_CLOSE_ITERATIONS = 16,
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

/* Other workers free memory, too, so a waiter polls. */
static int co_fn wait_for_memory(const request *rq, size_t n)
{
    memory_account *a = rq->account, *connection = account_ref(a->connection);
    int64_t deadline = env_mono_us(rq->env) + WAIT_MAX_US, pause_us = POLL_FIRST_US;
    deadline = rq->deadline < deadline ? rq->deadline : deadline;
    bool granted = false;
    a->budget->waits++;
    a->budget->waiting++;
    connection->waiting++;
    while (!granted && env_mono_us(rq->env) < deadline) {
        env_sleep_us(rq->env, pause_us);
        pause_us = pause_us < POLL_MAX_US ? 2 * pause_us : pause_us;
        granted = account_try(a, n);
    }
    connection->waiting--;
    a->budget->waiting--;
    account_unref(connection);
    return granted ? 0
                   : err_set(rq->err, ERR_OVERLOADED,
                             "Other requests hold the node's memory for requests "
                             "(request_memory_budget): retry later");
}

int co_fn request_reserve(const request *rq, size_t n)
{
    if (rq->account && account_exceeds(rq->account, n))
        return request_refuse_too_large(rq);
    return account_try(rq->account, n) ? 0 : wait_for_memory(rq, n);
}

int co_fn request_reserve_refused(const request *rq)
{
    size_t wanted = rq->account->wanted, held = rq->account->held;
    *rq->err = (err_info){0};
    return request_reserve(rq, wanted > held ? wanted - held : 0);
}

int co_fn request_yield(const request *rq)
{
    env_yield_if_due(rq->env);
    return request_reserve(rq, 0);
}

/* The end of input looks the same whether the client has gone, has sent a write without waiting for
 * its answer, or has closed only its sending side. So the request goes on for a while: long enough
 * for any ordinary write, and for a whole timeout if the input ended right behind a read. */
static int64_t grace_of(const request_limit *l, int64_t now_ns)
{
    bool at_once = now_ns - l->first_ns < HALF_CLOSE_NS || l->iterations < HALF_CLOSE_ITERATIONS;
    return l->only_reads && at_once ? l->timeout_us * 1000 : GRACE_NS;
}

/* Adds the time since the last checkpoint, if the request has not been suspended meanwhile. */
static void count_time(const request *rq, int64_t now_ns)
{
    request_work *w = rq->work;
    request_limit *l = &w->limit;
    uint64_t progress = (uint64_t)w->ns + w->rows_scanned + w->tombstones;
    if (!l->iterations) {
        l->first_ns = l->last_ns = now_ns;
        l->iterations = 1;
    }
    int64_t passed_ns = now_ns - l->last_ns;
    int64_t own_ns = env_mono_us(rq->env) == l->iteration_us ? passed_ns : 0;
    l->step_ns = progress == l->progress ? l->step_ns + own_ns : 0;
    l->progress = progress;
    if (l->has_ended) {
        l->grace_ns -= l->only_reads ? passed_ns : own_ns;
    } else if (l->has_left && l->has_left(l->connection)) {
        l->has_ended = true;
        l->grace_ns = grace_of(l, now_ns);
    }
}

static int check_limit(const request *rq, const request_limit *l)
{
    if (rq->has_timeout && env_mono_us(rq->env) >= rq->deadline)
        return err_set(rq->err, ERR_TIMEOUT, "Operation timed out - received only 0 responses.");
    if (!rq->has_timeout && l->step_ns / 1000 > l->timeout_us)
        return err_set(rq->err, ERR_TIMEOUT,
                       "Operation timed out - the coordinator computed for more than %lld ms. "
                       "Simplify the request, or give it more time with USING TIMEOUT.",
                       (long long)l->timeout_us / 1000);
    if (l->grace_ns < 0)
        return err_set(rq->err, ERR_TIMEOUT,
                       "Operation timed out - the client has closed the connection. Keep it open "
                       "until the answer arrives.");
    return 0;
}

int co_fn request_checkpoint(const request *rq)
{
    request_limit *l = rq->work ? &rq->work->limit : NULL;
    if (!l || !l->timeout_us)
        return request_yield(rq);
    int64_t now_ns = env_tick_ns(rq->env);
    count_time(rq, now_ns);
    int r = check_limit(rq, l);
    if (r == 0)
        r = request_yield(rq);
    if (env_mono_us(rq->env) != l->iteration_us) {
        int64_t resumed_ns = env_tick_ns(rq->env);
        l->grace_ns -= l->has_ended && l->only_reads ? resumed_ns - now_ns : 0;
        now_ns = resumed_ns;
        l->iteration_us = env_mono_us(rq->env);
        l->iterations++;
    }
    l->last_ns = now_ns;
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
