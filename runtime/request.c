#include "runtime/request.h"

enum {
    POLL_FIRST_US = 500,
    POLL_MAX_US = 16000,
    WAIT_MAX_US = 60000000,
    COPY_PIECE_BYTES = 1 << 20,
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

int co_fn request_checkpoint(const request *rq)
{
    env_yield_if_due(rq->env);
    return request_reserve(rq, 0);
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
