/* admission.c: see admission.h. */
#include "coordinator/paxos/admission.h"

#include "coordinator/cluster/versions.h"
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

static bool has_indexes(const schema *s, const mutation *const *ms, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const table *t = schema_table_by_id(s, &ms[i]->table);
        if (t && t->n_indexes)
            return true;
    }
    return false;
}

/* Checks what the request holds, with the index entries that replicas will derive from the commit,
 * against the usual limit. An earlier attempt may have extended it. */
static int check_memory(const proposer *x, const mutation *const *ms, size_t n)
{
    arena entries;
    request rq = *x->rq;
    arena_init(&entries, 1024);
    rq.arena = &entries;
    int r = has_indexes(current_schema(x->c, rq.env), ms, n)
                ? x->c->hooks->add_index_entries(x->c, &rq, &ms, &n)
                : 0;
    if (r == 0)
        r = request_check_size(&rq, rq.account->held);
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
    int r = check_memory(x, ms, n);
    if (r < 0)
        return r;
    account_extend(account);
    return request_reserve(x->rq, COPIES * size);
}
