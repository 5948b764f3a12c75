/* admission.c: see admission.h. */
#include "coordinator/paxos/admission.h"

#include "coordinator/hooks.h"

enum {
    /* The commit log takes 64 KiB more than storage_mutation_max. The other columns of a row of
     * system.paxos need less than 1 KiB of that. */
    LOG_MARGIN_BYTES = 63 << 10,
    /* A proposal may take this part of max_request_memory. A request that completes it holds it
     * and its predecessor up to ten times in all, which fits the extended limit. */
    MEMORY_PARTS = 3,
    COPIES = 3 /* that the proposer makes next: the message, the accepted row and the commit */
};

static int refuse(const proposer *x, size_t size, size_t max, const char *limit)
{
    return err_set(x->rq->err, ERR_TOO_LARGE,
                   "The writes of a transaction or conditional update take %zu bytes with their "
                   "keys and CDC log rows, more than the maximum of %zu (%s). Split them into "
                   "smaller requests",
                   size, max, limit);
}

/* Replicas derive the entries of indexes when they apply the commit. */
static int check_index_entries(const proposer *x, const mutation *const *ms, size_t n)
{
    arena entries;
    request rq = *x->rq;
    arena_init(&entries, 1024);
    rq.arena = &entries;
    int r = x->c->hooks->add_index_entries(x->c, &rq, &ms, &n);
    arena_done(&entries);
    return r;
}

int co_fn proposer_admit(const proposer *x, const proposal_content *content,
                         const mutation *const *ms, size_t n)
{
    memory_account *account = x->rq->account;
    size_t size = x->key.n + content->own.n + content->others.n;
    size += content->role == ROLE_PLAIN ? 0 : content->home_key.n;
    size_t log_max = storage_mutation_max(x->c->storage) + LOG_MARGIN_BYTES;
    if (size > log_max)
        return refuse(x, size, log_max, "half of commitlog_segment_size");
    if (!account)
        return 0;
    size_t memory_max = account->budget->request_max / MEMORY_PARTS;
    if (size > memory_max)
        return refuse(x, size, memory_max, "a third of max_request_memory");
    /* An earlier attempt may have extended the limit. */
    int r = request_check_size(x->rq, account->held);
    if (r == 0)
        r = check_index_entries(x, ms, n);
    if (r < 0)
        return r;
    account_extend(account);
    return request_reserve(x->rq, COPIES * size);
}
