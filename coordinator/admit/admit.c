#include "coordinator/admit/admit.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "coordinator/admit/rate_limiter.h"
#include "coordinator/admit/row_checks.h"
#include "coordinator/cluster/versions.h"
#include "model/index/vector_options.h"

enum {
    BESIDE_VALUE = 64 << 10, /* so that a value of max_mutation_size fits a mutation */
    WRITE_MUTATIONS_MAX = 4,
    /* The commit log takes 64 KiB more than storage_mutation_max. The other columns of a row of
     * system.paxos need less than 1 KiB of that. */
    LOG_MARGIN_BYTES = 63 << 10,
    /* A proposal may take this part of max_request_memory. A request that completes it holds it
     * and its predecessor up to ten times in all, which fits the extended limit. */
    MEMORY_PARTS = 3,
    COPIES = 3 /* that the proposer makes next: the message, the accepted row and the commit */
};

/* What a worker's schema has, and the compiled patterns of its constraints. */
typedef struct write_rules {
    bool limits_rates; /* some table has a limit on the rate of writes */
    bool has_rules;    /* some table has such a limit, an index or a constraint */
    pattern_cache patterns;
} __attribute__((aligned(64))) write_rules;

/* ---- sizes ---- */

static int refuse_mutation(const coordinator *c, request *rq, size_t size)
{
    return err_set(
        rq->err, ERR_TOO_LARGE,
        "Mutation of %zu bytes is too large for the maximum size of %zu (max_mutation_size)", size,
        c->mutation_max);
}

/* Rows may share their values, so a small request can describe a huge write. The commit log and
 * messages need it encoded. */
static int co_fn check_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n,
                            size_t *ret_size)
{
    size_t all = 0;
    for (size_t i = 0; i < n; i++) {
        size_t size = mutation_size(ms[i]);
        if (size > c->mutation_max + BESIDE_VALUE)
            return refuse_mutation(c, rq, size);
        all += size;
        if (all > WRITE_MUTATIONS_MAX * c->mutation_max)
            return err_set(rq->err, ERR_TOO_LARGE,
                           "The mutations of one request are too large for the maximum size of %zu "
                           "bytes (%d times max_mutation_size)",
                           WRITE_MUTATIONS_MAX * c->mutation_max, WRITE_MUTATIONS_MAX);
    }
    *ret_size = all;
    return all > ACCOUNT_ALLOWANCE ? request_reserve(rq, all) : 0;
}

int co_fn admit_size(const coordinator *c, request *rq, const mutation *const *ms, size_t n)
{
    size_t size;
    return check_size(c, rq, ms, n, &size);
}

/* ---- the rules of tables ---- */

static bool has_rules(const coordinator *c, const request *rq)
{
    return c->write_rules[rq->env->worker].has_rules;
}

/* The values must fit the vector indexes and, if `constrained`, the constraints. */
static int co_fn check_values(coordinator *c, request *rq, const mutation *const *ms, size_t n,
                              bool constrained)
{
    schema *s = coordinator_schema(c, rq->env);
    int r = 0;
    for (size_t i = 0; i < n && r == 0; i++) {
        const table *t = schema_table_by_id(s, &ms[i]->table);
        r = t ? vector_indexes_check_mutation(t, ms[i], rq->arena, rq->err) : 0;
        if (r == 0 && t && t->n_checked && constrained)
            r = row_checks_run(rq, &c->write_rules[rq->env->worker].patterns, t, ms[i]);
    }
    schema_unref(s);
    return r;
}

static int co_fn count_writes(coordinator *c, request *rq, const write_request *w)
{
    schema *s = coordinator_schema(c, rq->env);
    int r = 0;
    for (size_t i = 0; i < w->n && r == 0; i++) {
        const table *t = schema_table_by_id(s, &w->mutations[i]->table);
        r = t ? rate_limiter_count(c, rq, t, w->mutations[i]->key, RATE_WRITES) : 0;
    }
    schema_unref(s);
    return r;
}

/* ---- the kinds of writes ---- */

int co_fn admit_write(coordinator *c, request *rq, const write_request *w, size_t *ret_size)
{
    *ret_size = 0;
    int r = rq->account ? check_size(c, rq, w->mutations, w->n, ret_size) : 0;
    if (r < 0 || !has_rules(c, rq))
        return r;
    r = check_values(c, rq, w->mutations, w->n, true);
    return r == 0 && c->write_rules[rq->env->worker].limits_rates ? count_writes(c, rq, w) : r;
}

int co_fn admit_load(coordinator *c, request *rq, const write_request *w, size_t *ret_size)
{
    *ret_size = 0;
    int r = rq->account ? check_size(c, rq, w->mutations, w->n, ret_size) : 0;
    return r < 0 || !has_rules(c, rq) ? r : check_values(c, rq, w->mutations, w->n, false);
}

int co_fn admit_conditional(coordinator *c, request *rq, const mutation *m)
{
    int r = has_rules(c, rq) ? check_values(c, rq, &m, 1, true) : 0;
    return r < 0 ? r : admit_size(c, rq, &m, 1);
}

int co_fn admit_transaction(coordinator *c, request *rq, const mutations *ms)
{
    size_t size = 0;
    for (unsigned i = 0; i < ms->n; i++)
        size += mutation_size(&ms->p[i]);
    if (size > c->mutation_max)
        return err_set(
            rq->err, ERR_TOO_LARGE,
            "The mutations of a transaction have %zu bytes, more than the maximum of %zu "
            "(max_mutation_size). Split it into smaller ones",
            size, c->mutation_max);
    int r = request_reserve(rq, size); /* to encode them */
    if (r < 0 || !has_rules(c, rq))
        return r;
    return check_values(c, rq, mutations_list(ms, rq->arena), ms->n, true);
}

/* ---- Paxos proposals ---- */

static int refuse_proposal(request *rq, size_t size, size_t max, const char *limit)
{
    return err_set(rq->err, ERR_TOO_LARGE,
                   "The writes of a transaction or conditional update take %zu bytes with their "
                   "keys and CDC log rows, more than the maximum of %zu (%s). Split them into "
                   "smaller requests",
                   size, max, limit);
}

int co_fn admit_proposal(coordinator *c, request *rq, size_t size)
{
    size_t log_max = storage_mutation_max(c->storage) + LOG_MARGIN_BYTES;
    if (size > log_max)
        return refuse_proposal(rq, size, log_max, "half of commitlog_segment_size");
    if (!rq->account)
        return 0;
    size_t memory_max = rq->account->budget->request_max / MEMORY_PARTS;
    if (size > memory_max)
        return refuse_proposal(rq, size, memory_max, "a third of max_request_memory");
    /* Against the usual limit, because an earlier attempt may have extended it. */
    int r = request_check_size(rq, account_own(rq->account));
    if (r < 0)
        return r;
    account_extend(rq->account);
    return request_reserve(rq, COPIES * size);
}

/* ---- the replicas ---- */

int coordinate_check(coordinator *c, request *rq, const keyspace *ks, bytes key, consistency cl)
{
    replica_plan plan = {.ring = current_ring(c, rq->env), .cl = cl, .writes = true};
    int r = plan_check_write(cl, rq->err);
    return r < 0 ? r : plan_for_key(&plan, rq, ks, key);
}

disk_usage coordinator_fullest_disk(coordinator *c, env *e, const keyspace *ks, bytes key)
{
    const ring *r = current_ring(c, e);
    uint16_t replicas[RING_NODES_MAX];
    disk_usage fullest = DISK_SPACIOUS;
    for (unsigned n = plan_list_replicas(r, ks, key, replicas); n-- > 0;)
        if (r->endpoints[replicas[n]].disk > fullest)
            fullest = r->endpoints[replicas[n]].disk;
    return fullest;
}

/* ---- life cycle ---- */

void write_rules_schema_changed(coordinator *c, const env *e)
{
    const schema *s = current_schema(c, e);
    write_rules *own = &c->write_rules[e->worker];
    own->has_rules = own->limits_rates = false;
    for (unsigned i = 0; i < s->n_tables; i++) {
        const table *t = s->tables[i];
        own->limits_rates |= t->options.rate_limits[RATE_WRITES].is_set;
        own->has_rules |= t->n_indexes || t->n_checked || own->limits_rates;
    }
}

write_rules *write_rules_new(const env *home)
{
    write_rules *all = xzalloc_apart(home->workers * sizeof *all);
    for (unsigned i = 0; i < home->workers; i++)
        pattern_cache_init(&all[i].patterns);
    return all;
}

write_rules *write_rules_free(write_rules *all, const env *home)
{
    for (unsigned i = 0; i < home->workers; i++)
        pattern_cache_done(&all[i].patterns);
    free(all);
    return NULL;
}
