/* The coordinator's read path. */
#include "coordinator/read/read.h"
#include "base/must.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/hooks.h"
#include "coordinator/paxos/paxos.h"
#include "coordinator/read/pending.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/request/stats.h"
#include "runtime/rare_path.h"

/* Why a read must be repeated. */
enum { NO_MEMORY = 1, RING_CHANGED };
enum { WIDENING = 8, WIDER_MAX = 4096 }; /* rows beyond its limits that a short read asks for */

static int too_many_tombstones(coordinator *c, request *rq, consistency cl)
{
    coordinator_failure_here(c, rq, ERR_READ_FAILURE, &(answer_count){cl, 0, 1, 1});
    return err_set(rq->err, ERR_READ_FAILURE,
                   "Operation failed - received 0 responses and 1 failures: "
                   "READ_TOO_MANY_TOMBSTONES (see tombstone_failure_threshold)");
}

/* This node is the only replica. Clients need not know what is wrong with its files. */
static int co_fn read_only_here(coordinator *c, request *rq, const read_request *q,
                                read_result **ret)
{
    int r = replica_read_decided(c, rq, q->command, q->cl, ret);
    if (r == 0) {
        work_add_read(rq, *ret);
        work_add_time(rq, (*ret)->took_ns);
    }
    if (r == ERR_TIMEOUT || (r == 0 && coordinator_is_overdue(rq)))
        return coordinator_timeout(rq->err, ERR_READ_TIMEOUT, &(answer_count){q->cl, 0, 1, 0});
    if (r == ERR_IO || r == ERR_CORRUPT)
        return coordinator_failure_here(c, rq, r, &(answer_count){q->cl, 0, 1, 1});
    if (r == ERR_READ_FAILURE && rq->work)
        rq->work->tombstones += q->command->max_tombstones;
    return r == ERR_READ_FAILURE ? too_many_tombstones(c, rq, q->cl) : r;
}

/* Reads from several replicas: x's partition, or a token range if x is NULL. Returns NO_MEMORY if
 * their responses did not fit, and RING_CHANGED if they may no longer be the replicas. */
static int co_fn read_of_others(coordinator *c, request *rq, const read_request *q,
                                const replicated_read *x, read_result **ret)
{
    int64_t start_ns = env_tick_ns(rq->env);
    unsigned refusals = rq->account ? rq->account->refusals : 0;
    uint64_t epoch = current_ring(c, rq->env)->change.epoch;
    int r = x ? read_replicated(c, rq, x, ret) : read_ring_range(c, rq, q, ret);
    if (r == 0 && ring_changed_since(c, rq->env, epoch)) {
        REACHED("a read is repeated because the ring has changed");
        return RING_CHANGED;
    }
    if (r == 0)
        (*ret)->took_ns = env_tick_ns(rq->env) - start_ns;
    return r < 0 && rq->account && rq->account->refusals != refusals ? NO_MEMORY : r;
}

/* A range starts somewhere; where one node has every token, it does not matter where. */
__attribute__((always_inline)) static inline int co_fn read_replicas(coordinator *c, request *rq,
                                                                     const read_request *q,
                                                                     read_result **ret)
{
    uint8_t room[TOKEN_FIXED_MAX];
    const read_command *cmd = q->command;
    ring *r = current_ring(c, rq->env);
    replicated_read x = {q, cmd, {.ring = r, .cl = q->cl}};
    int code = plan_set_keyspace(&x.plan, current_keyspace(c, rq, q->keyspace), rq->err);
    if (code < 0)
        return code;
    if (plan_is_lone_replica(&x.plan))
        return read_only_here(c, rq, q, ret);
    bool everything_here = r->n_endpoints == 1 || x.plan.replication->strategy == STRATEGY_LOCAL;
    if (!everything_here && !cmd->key.p)
        return read_of_others(c, rq, q, NULL, ret);
    code = plan_make(&x.plan, rq,
                     everything_here ? BYTES_EMPTY : token_of(r->partitioner, cmd->key, room));
    if (code < 0)
        return code;
    return plan_only_here(&x.plan) && (everything_here || !read_has_pending(&x.plan))
               ? read_only_here(c, rq, q, ret)
               : read_of_others(c, rq, q, &x, ret);
}

/* Repeats a read that ended with r, NO_MEMORY or RING_CHANGED, until it succeeds or fails. */
__attribute__((cold, noinline)) static int co_fn read_again(coordinator *c, request *rq,
                                                            const read_request *q, int r,
                                                            read_result **ret)
{
    while (r == RING_CHANGED || (r == NO_MEMORY && (r = request_reserve_refused(rq)) == 0))
        r = read_replicas(c, rq, q, ret);
    return r;
}

__attribute__((always_inline)) static inline int co_fn read_settled(coordinator *c, request *rq,
                                                                    const read_request *q,
                                                                    read_result **ret)
{
    int r = read_replicas(c, rq, q, ret);
    if (r > 0)
        r = read_again(c, rq, q, r, ret);
    return r == 0 && q->command->index.value.p && (*ret)->differed
               ? c->hooks->reconcile_index_read(c, rq, q, ret)
               : r;
}

/* ---- short reads ---- */

/* A replica filled its limit with rows that another one has deleted. */
static bool is_short(const read_result *r)
{
    return r->more && r->differed && !r->live_rows;
}

static uint32_t widen(uint32_t limit, uint32_t extra)
{
    return limit < UINT32_MAX - extra ? limit + extra : limit;
}

/* With its own limits, the caller would pass those rows a few at a time, and each of its reads
 * would scan all their tombstones again. So the read is repeated with growing limits. */
static int co_fn read_wider(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    const read_command *asked = q->command;
    read_command wide = *asked;
    int r = 0;
    for (uint32_t extra = WIDENING; r == 0 && extra <= WIDER_MAX && is_short(*ret);
         extra *= WIDENING) {
        REACHED("a short read is repeated with wider limits");
        wide.limit = widen(asked->limit, extra);
        wide.partition_limit = widen(asked->partition_limit, extra);
        r = read_settled(c, rq, &(read_request){q->keyspace, &wide, q->cl}, ret);
    }
    if (r < 0)
        return r;
    const read_result *all = *ret;
    *ret = read_result_merge(asked, &all, 1, rq->arena);
    (*ret)->differed = all->differed;
    (*ret)->took_ns = all->took_ns;
    (*ret)->range_ended = all->range_ended;
    return 0;
}

/* With static_only, the answer has ended in a partition before anything live was found there.
 * Callers resume behind whole partitions, so the search for its first live row goes on here. */
static int co_fn finish_partition(coordinator *c, request *rq, const read_request *q,
                                  read_result *out)
{
    partition *last = &out->partitions[out->n_partitions - 1];
    read_command own = *q->command;
    const read_request rest = {q->keyspace, &own, q->cl};
    read_result *next;
    own.key = last->key;
    own.from = own.to = own.index.value = BYTES_NULL;
    own.static_only = false;
    own.with_static = true;
    own.limit = own.partition_limit = 1;
    own.resume_partition_rows = 0;
    do {
        own.resume_key = last->n_rows ? last->key : BYTES_NULL;
        own.resume_clustering =
            last->n_rows ? last->rows[last->n_rows - 1]->clustering : BYTES_NULL;
        int r = read_settled(c, rq, &rest, &next);
        if (r == 0 && is_short(next))
            r = read_wider(c, rq, &rest, &next);
        if (r < 0)
            return r;
        if (next->n_partitions)
            *last = next->partitions[0];
        out->tombstones += next->tombstones;
        if (own.max_tombstones && out->tombstones >= own.max_tombstones)
            return too_many_tombstones(c, rq, q->cl);
    } while (next->more && !next->partition_finished && !next->live_rows);
    out->live_rows += next->live_rows;
    out->partition_finished = true;
    out->more = !q->command->key.p;
    return 0;
}

/* Kept out of the path of reads that have found all there is. */
__attribute__((noinline)) static int co_fn protect_short_read(coordinator *c, request *rq,
                                                              const read_request *q,
                                                              read_result **ret)
{
    int r = is_short(*ret) ? read_wider(c, rq, q, ret) : 0;
    if (r < 0 || !q->command->static_only)
        return r;
    bool unfinished = (*ret)->more && !(*ret)->partition_finished && (*ret)->n_partitions;
    return unfinished ? finish_partition(c, rq, q, *ret) : 0;
}

static int co_fn read_planned(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    int r = read_settled(c, rq, q, ret);
    return r == 0 && (*ret)->more ? protect_short_read(c, rq, q, ret) : r;
}

/* ---- one read ---- */

static int co_fn read_checked(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    uint32_t max = c->tombstones_max, before = q->command->tombstones_before;
    int r = plan_check_read(q->cl, rq->err);
    if (r == 0 && !q->command->key.p) /* scans take turns */
        r = request_checkpoint(rq);
    if (r == 0 && consistency_is_serial(q->cl))
        r = paxos_before_serial_read(c, rq, q);
    if (r < 0)
        return r;
    if (!max || (!q->command->from_client && keyspace_has_no_thresholds(q->keyspace->name)))
        return read_planned(c, rq, q, ret);
    read_command own = *q->command;
    read_request limited = {q->keyspace, &own, q->cl};
    if (!own.counting.gc_before_s)
        replica_apply_thresholds(c, rq, &own);
    own.max_tombstones = before < max ? max - before : 1;
    r = read_planned(c, rq, &limited, ret);
    /* Other replicas know only of this one read. */
    return r == 0 && (*ret)->tombstones >= own.max_tombstones ? too_many_tombstones(c, rq, q->cl)
                                                              : r;
}

static void note_latency(coordinator *c, request *rq, const read_request *q, int64_t us)
{
    request_kind kind = q->command->key.p ? REQUEST_READ : REQUEST_SCAN;
    latency_add(c, rq->env, kind, us);
    latency_add_of_table(c, rq->env, &q->command->table, kind, us);
    if (consistency_is_serial(q->cl))
        latency_add(c, rq->env, REQUEST_SERIAL_READ, us);
}

int co_fn coordinate_read(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    must_be(c, COORDINATOR_MAGIC);
    must(rq->env && rq->arena && rq->err);
    must(q->keyspace && q->command);
    int64_t start_us = env_mono_us(rq->env);
    int r = read_checked(c, rq, q, ret);
    /* Asking the clock costs as much as finding a row in memory: who read has done so. */
    bool told = r == 0 && !consistency_is_serial(q->cl);
    note_latency(c, rq, q, told ? (*ret)->took_ns / 1000 : env_mono_us(rq->env) - start_us);
    return r;
}

/* ---- several at once ---- */

typedef struct side_reads {
    coordinator *c;
    request *rq;
    const read_request *q;
    read_result **ret;
    int result;
} side_reads;

static void co_fn read_beside(void *arg, unsigned i)
{
    side_reads *x = arg;
    err_info err = {0};
    request rq = *x->rq;
    rq.err = &err;
    int r = x->result == 0 ? coordinate_read(x->c, &rq, &x->q[i], &x->ret[i]) : 0;
    if (r < 0 && x->result == 0) {
        x->result = r;
        *x->rq->err = err;
    }
}

unsigned coordinator_reads_at_once(coordinator *c, env *e)
{
    return current_ring(c, e)->n_endpoints > 1 ? READS_AT_ONCE : 1;
}

int co_fn coordinate_reads(coordinator *c, request *rq, const read_request *q, unsigned n,
                           read_result **ret)
{
    if (n == 1)
        return coordinate_read(c, rq, q, ret);
    side_reads x = {c, rq, q, ret, 0};
    env_each(rq->env, n, READS_AT_ONCE, read_beside, &x);
    return x.result;
}
