/* Lightweight transactions: read, check the conditions and write, atomically for one partition. */
#include <stdlib.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/paxos/paxos.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/request/rmw.h"
#include "coordinator/request/stats.h"
#include "coordinator/write/write.h"

enum {
    /* A ballot is advanced past the data's timestamps by at most this much, because ballots never
     * go back. */
    BALLOT_AHEAD_MAX_US = 60000000,
    PAGE_BYTES = 1 << 20
};

/* ---- the timestamp ----
 * A write that is reported as applied must be visible. So its timestamp is newer than everything
 * that it overwrites or deletes, and than every tombstone over it, whichever clock wrote those. */

static int64_t newest_in(const read_result *r)
{
    return r ? read_result_newest(r) : NO_TIMESTAMP;
}

static int cmp_row_to_slice(const void *clustering, const void *slice)
{
    const clustering_slice *s = slice;
    bytes row = *(const bytes *)clustering;
    return bytes_cmp(row, s->start) < 0 ? -1 : bytes_cmp(row, s->end) >= 0;
}

/* Whether the read for the conditions has seen all that the mutation touches. */
static bool has_read_targets(const cas_request *q, const mutation *m)
{
    const read_command *cmd = q->command;
    if (!cmd || (m->static_row && !cmd->with_static))
        return false;
    if (m->n_ranges || (!deletion_is_none(m->deletion) && q->table->n_clustering))
        return false;
    for (uint32_t i = 0; i < m->n_rows; i++)
        if (!cmd->n_slices || !bsearch(&m->rows[i].clustering, cmd->slices, cmd->n_slices,
                                       sizeof *cmd->slices, cmp_row_to_slice))
            return false;
    return true;
}

static void slice_targets(const mutation *m, arena *a, read_command *cmd)
{
    const deletion any = {.timestamp = 0, .local_s = 0};
    range_tombstone *all = arena_array(a, range_tombstone, m->n_rows + m->n_ranges + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->n_rows; i++) {
        clustering_slice s = slice_of_row(m->rows[i].clustering, a);
        all[n++] = (range_tombstone){s.start, s.end, any};
    }
    for (uint32_t i = 0; i < m->n_ranges; i++)
        all[n++] = (range_tombstone){m->ranges[i].start, m->ranges[i].end, any};
    all = ranges_normalize(all, n, DELETION_NONE, a, &n);
    clustering_slice *slices = arena_array(a, clustering_slice, n + 1);
    for (uint32_t i = 0; i < n; i++)
        slices[i] = (clustering_slice){all[i].start, all[i].end};
    cmd->slices = slices;
    cmd->n_slices = n;
    cmd->static_only = n == 0;
}

/* Raises *newest to the timestamps of one page. 1: the command now asks for the next page. */
static int co_fn read_page(coordinator *c, request *rq, const cas_request *q, read_command *cmd,
                           int64_t *newest)
{
    arena page;
    request own = *rq;
    read_result *result;
    arena_init(&page, 4096);
    own.arena = &page;
    int r = coordinate_read(c, &own, &(read_request){q->table->in, cmd, paxos_quorum(q->serial)},
                            &result);
    if (r == 0 && newest_in(result) > *newest)
        *newest = newest_in(result);
    if (r == 0 && result->more && !result->partition_finished && result->n_partitions) {
        const partition *p = &result->partitions[0];
        cmd->resume_key = cmd->key;
        cmd->resume_clustering =
            p->n_rows ? arena_copy(rq->arena, p->rows[p->n_rows - 1]->clustering) : BYTES_EMPTY;
        r = 1;
    }
    arena_done(&page);
    return r;
}

static int co_fn read_targets(coordinator *c, request *rq, const cas_request *q, const mutation *m,
                              int64_t *newest)
{
    bool whole = !deletion_is_none(m->deletion);
    read_command cmd = {.table = m->table,
                        .partitioner = c->info->partitioner,
                        .key = m->key,
                        .with_static = whole || m->static_row,
                        .limit = READ_PAGE_ROWS,
                        .partition_limit = UINT32_MAX,
                        .max_bytes = PAGE_BYTES,
                        .now_s = env_now_us(rq->env) / 1000000};
    if (!whole)
        slice_targets(m, rq->arena, &cmd);
    int r = 1;
    while (r > 0)
        r = read_page(c, rq, q, &cmd, newest);
    return r;
}

/* Evaluates the conditions and builds the mutation, with a timestamp of at least q->after_us. */
static int co_fn decide(coordinator *c, request *rq, const cas_request *q, read_result *present,
                        const mutation **ret)
{
    int64_t newest = newest_in(present);
    int r = q->decide(q->arg, present, q->after_us, ret);
    if (r == 0 && *ret)
        r = replica_check_vectors(c, rq, ret, 1);
    if (r == 0 && *ret && !has_read_targets(q, *ret))
        r = read_targets(c, rq, q, *ret, &newest);
    if (r < 0 || !*ret || newest < q->after_us)
        return r;
    if (newest == INT64_MAX)
        return err_set(rq->err, ERR_INVALID,
                       "Cannot apply the conditional update: the partition has data or a deletion "
                       "with the timestamp %lld, which no write can supersede",
                       (long long)newest);
    return q->decide(q->arg, present, newest + 1, ret);
}

static bool is_alone(const coordinator *c, const request *rq)
{
    return current_ring(c, rq->env)->n_endpoints == 1;
}

/* ---- a single node: the partition lock makes the operation atomic ---- */

/* PAXOS_RETRY: another node has joined the ring meanwhile. */
static int co_fn cas_single_node(coordinator *c, request *rq, const cas_request *q,
                                 bool *ret_applied)
{
    const keyspace *in = q->table->in;
    const mutation *m = NULL;
    read_result *present = NULL;
    int r = 0;
    if (q->command)
        r = coordinate_read(c, rq, &(read_request){in, q->command, q->serial}, &present);
    if (r == 0 && !is_alone(c, rq))
        return PAXOS_RETRY;
    if (r == 0)
        r = decide(c, rq, q, present, &m);
    *ret_applied = m != NULL;
    if (r == 0 && m)
        r = coordinate_write(c, rq, &(write_request){&m, &in, 1, q->commit, WRITE_CAS});
    return r < 0 ? r : PAXOS_DECIDED;
}

/* ---- several nodes: Paxos ---- */

/* A read with a limit may need several responses from each replica, so it follows the prepare phase
 * instead of being part of it. */
static int co_fn prepare_and_read(proposer *x, const cas_request *q, read_result **ret)
{
    bool at_once = q->command && q->command->limit == UINT32_MAX;
    int r = proposer_prepare(x, at_once ? q->command : NULL, ret);
    if (r != PAXOS_PREPARED || at_once || !q->command)
        return r;
    read_request after = {q->table->in, q->command, paxos_quorum(q->serial)};
    int read = coordinate_read(x->c, x->rq, &after, ret);
    return read < 0 ? read : r;
}

static int co_fn decide_and_write(proposer *x, const cas_request *q, bool *ret_applied)
{
    const mutation *m;
    read_result *present = NULL;
    int r = prepare_and_read(x, q, &present);
    *ret_applied = r == PAXOS_DECIDED;
    if (r != PAXOS_PREPARED)
        return r;
    int64_t ballot_us = uuid_unix_us(x->ballot), newest = newest_in(present);
    if (newest >= ballot_us && newest < ballot_us + BALLOT_AHEAD_MAX_US &&
        env_mono_us(x->rq->env) < x->until_us) {
        x->min_ballot_us = newest + 1;
        return PAXOS_RETRY;
    }
    cas_request promised = *q;
    promised.after_us = ballot_us;
    r = decide(x->c, x->rq, &promised, present, &m);
    if (r == 0 && m)
        r = write_check_size(x->c, x->rq, &m, 1);
    *ret_applied = r == 0 && m;
    if (r < 0)
        return r;
    if (m)
        return proposer_propose(x, m, q->commit);
    /* Some replicas may have accepted an earlier proposal of this request. An empty proposal
     * supersedes it, so that no other proposer completes it after the client was told that the
     * condition failed. */
    return ballot_is_none(x->uncertain_ballot) ? PAXOS_DECIDED
                                               : proposer_propose(x, NULL, paxos_quorum(x->serial));
}

static int co_fn cas_in_ring(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    proposer x = {.c = c,
                  .rq = rq,
                  .table = q->table,
                  .key = q->key,
                  .serial = q->serial,
                  .until_us = env_mono_us(rq->env) + c->timeouts.cas_us,
                  .min_ballot_us = q->after_us};
    int r = PAXOS_RETRY;
    while (r == PAXOS_RETRY)
        r = decide_and_write(&x, q, ret_applied);
    proposer_done(&x);
    return r < 0 ? r : 0;
}

/* ---- entry point ---- */

static int check_consistency_levels(coordinator *c, request *rq, const cas_request *q,
                                    unsigned *ret_need)
{
    uint8_t room[TOKEN_FIXED_MAX];
    replica_plan p = {.ring = current_ring(c, rq->env), .cl = q->serial};
    int r = keyspace_replication(q->table->in, &p.replication, rq->err);
    if (r == 0)
        r = plan_make(&p, rq, token_of(p.ring->partitioner, q->key, room));
    *ret_need = p.need;
    return r < 0 ? r : coordinate_check(c, rq, q->table->in, q->key, q->commit);
}

static int co_fn cas_with_lock(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    unsigned need;
    key_stripe *held;
    int r = check_consistency_levels(c, rq, q, &need);
    if (r < 0)
        return r;
    int64_t deadline = coordinator_deadline(rq, c->timeouts.cas_us);
    if (key_lock_take(rmw_locks(c), rq->env, key_lock_hash(&q->table->id, q->key), deadline,
                      &held) < 0)
        return paxos_timeout(rq, &(answer_count){q->serial, 0, need, 0}, 0);
    r = is_alone(c, rq) ? cas_single_node(c, rq, q, ret_applied) : PAXOS_RETRY;
    if (r == PAXOS_RETRY)
        r = cas_in_ring(c, rq, q, ret_applied);
    key_lock_give(rq->env, held);
    return r < 0 ? r : 0;
}

int co_fn coordinate_cas(coordinator *c, request *rq, const cas_request *q, bool *ret_applied)
{
    int64_t start_ns = env_tick_ns(rq->env);
    int r = cas_with_lock(c, rq, q, ret_applied);
    latency_add(c, rq->env, REQUEST_CAS, (env_tick_ns(rq->env) - start_ns) / 1000);
    return r;
}
