#include "coordinator/read/nearest.h"

#include "base/map.h"
#include "coordinator/cluster/denylist.h"
#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/read/nearest_ring.h"
#include "coordinator/read/read.h"
#include "coordinator/read/top_rows.h"
#include "coordinator/replicas/replica_nearest.h"
#include "coordinator/request/stats.h"
#include "model/index/entries.h"
#include "model/index/vector_options.h"
#include "model/read/page_position.h"
#include "model/schema/table_entry.h"
#include "runtime/trace.h"

enum {
    WIDENING = 4,      /* the factor by which the candidates grow in each round */
    RECALL_FACTOR = 4, /* optimize_for = 'recall' searches for this multiple of the rows */
    PAGE_ROWS_MIN = 256,
    PAGE_ROWS_MAX = 4096,
    PAGE_BYTES = 4 << 20,
};

/* An ordinary read, page by page. */
typedef struct paged_read {
    read_command cmd;
    page_position at;
    uint64_t rows; /* read so far */
    bool finished;
} paged_read;

typedef struct search {
    coordinator *c;
    request *rq;
    const nearest_request *q;
    nearest_command cmd;
    const index_def *index; /* of the command's index clause; NULL: it has none, or a union */
    index_search clause;
    float *room;
    arena scratch; /* of one page, or of the candidates that are read together */
    top_rows best;
    paged_read exact;
    uint64_t accepted, rejected; /* candidates */
    map seen;                    /* candidates of earlier rounds or other replicas */
} search;

/* ---- rows ---- */

static bool co_fn passes_restrictions(search *x, const partition *p, const row *r)
{
    const nearest_request *q = x->q;
    const row *indexed = x->index && x->index->column->kind == COLUMN_STATIC ? p->static_row : r;
    searched_row searched = {q->table, p->key, indexed, x->cmd.rows.now_s, &x->scratch};
    if (x->index && !index_search_matches(x->index, &x->clause, &searched))
        return false;
    return !q->filter || q->filter(q->arg, p, r, &x->scratch);
}

/* Returns how many rows qualify, whatever their scores. */
static int co_fn take_partition(search *x, const partition *p)
{
    int n = 0;
    if (x->q->table->n_dropped)
        partition_forget_dropped(x->q->table, p);
    for (uint32_t i = 0; i < p->n_rows; i++) {
        const row *r = p->rows[i];
        float score;
        if (row_is_live(r, x->cmd.rows.now_s) && passes_restrictions(x, p, r) &&
            nearest_score(&x->cmd, p, r, x->room, &score)) {
            top_rows_add(&x->best, score, p, r);
            n++;
        }
    }
    return n;
}

static int time_out(const search *x)
{
    const ring *r = current_ring(x->c, x->rq->env);
    const replication *rep;
    int code = ring_find_replication(r, x->q->table->in, &rep, x->rq->err);
    if (code < 0)
        return code;
    answer_count n = {x->q->cl, 0, plan_need(rep, x->q->cl, r->endpoints[r->local].dc)};
    return coordinator_timeout(x->rq->err, ERR_READ_TIMEOUT, &n);
}

/* Reads into the scratch memory, which it empties first. */
static int co_fn read_scratch(search *x, const read_command *cmds, unsigned n, read_result **ret)
{
    read_request reads[READS_AT_ONCE];
    request own = *x->rq;
    own.arena = &x->scratch;
    arena_reset(own.arena);
    for (unsigned i = 0; i < n; i++)
        reads[i] = (read_request){x->q->table->in, &cmds[i], x->q->cl};
    int r = env_mono_us(own.env) < own.deadline ? request_checkpoint(&own) : time_out(x);
    return r < 0 ? r : coordinate_reads(x->c, &own, reads, n, ret);
}

/* ---- ordinary reads ---- */

/* Returns how many rows qualified. */
static int co_fn take_page(search *x, paged_read *from, uint64_t rows)
{
    read_result *page;
    int n = 0;
    from->cmd.limit = rows < PAGE_ROWS_MAX ? (uint32_t)rows : PAGE_ROWS_MAX;
    from->cmd.max_bytes = PAGE_BYTES;
    int r = read_scratch(x, &from->cmd, 1, &page);
    if (r < 0)
        return r;
    for (uint32_t i = 0; i < page->n_partitions; i++)
        n += take_partition(x, &page->partitions[i]);
    read_command_went_on(&from->cmd, page);
    from->rows += page->live_rows + 1;
    from->finished =
        !page->more || !page->n_partitions || (from->cmd.key.p && page->partition_finished);
    if (!from->finished && page_position_advance(&from->at, page, x->rq->err) > 0)
        page_position_resume(&from->at, &from->cmd);
    return n;
}

/* Judging by its success so far, would the vector index still need more than a page of rows? */
static bool is_slow(const search *x)
{
    uint64_t limit = x->best.limit, missing = limit > x->accepted ? limit - x->accepted : 1;
    return x->rejected > x->exact.rows + WIDENING * limit &&
           x->rejected * missing / (x->accepted + 1) > PAGE_ROWS_MIN;
}

/* Without an index clause or a partition, the ordinary read would scan the table. */
static int co_fn keep_pace(search *x)
{
    bool bounded = x->cmd.rows.index.value.p || x->cmd.rows.key.p;
    int r = 0;
    while (r >= 0 && bounded && !x->exact.finished && is_slow(x))
        r = take_page(x, &x->exact, x->rejected > PAGE_ROWS_MIN ? x->rejected : PAGE_ROWS_MIN);
    return r < 0 ? r : 0;
}

/* All rows of a partition share its static vector. Returns how many qualified. */
static int co_fn take_static(search *x, const candidate *found)
{
    paged_read rows = {.cmd = candidate_command(&x->cmd, found, x->rq->arena)};
    int r = 0, n = 0;
    while (r >= 0 && !rows.finished && n < (int)x->best.limit) {
        r = take_page(x, &rows, rows.rows + x->best.limit);
        n += r;
    }
    page_position_done(&rows.at);
    return r < 0 ? r : n;
}

/* `rows` is how many of the candidate's rows qualified. */
static void count_candidate(search *x, int rows)
{
    x->accepted += rows > 0;
    x->rejected += rows == 0;
}

/* ---- this node has all rows ---- */

static int co_fn visit_here(void *arg, const candidate *found, const partition *p)
{
    search *x = arg;
    arena_reset(&x->scratch);
    int n = x->cmd.is_static ? take_static(x, found) : take_partition(x, p);
    count_candidate(x, n);
    if (n)
        return n < 0 ? n : 1;
    int r = keep_pace(x);
    return r == 0 && x->exact.finished ? ERR_CANCELLED : r;
}

static int co_fn search_here(search *x)
{
    int r = replica_find_nearest(x->c, x->rq, &x->cmd, x->q->cl, (nearest_visitor){visit_here, x});
    if (r == ERR_IO || r == ERR_CORRUPT)
        return coordinator_failure_here(x->c, x->rq, r, &(answer_count){x->q->cl, 0, 1, 1});
    return x->exact.finished ? 0 : r == ERR_TIMEOUT ? time_out(x) : r;
}

/* ---- several nodes ---- */

static bool is_new(search *x, const candidate *c)
{
    arena *a = x->rq->arena;
    bytes prefix = key_partition_prefix(x->cmd.rows.partitioner, c->key, a);
    return !map_put(&x->seen, c->clustering.p ? arena_join(a, prefix, c->clustering) : prefix, x);
}

static bool is_decided(const search *x, float next_score)
{
    return x->exact.finished || top_rows_beat(&x->best, next_score);
}

/* Reads candidates from *at on concurrently, as many as are likely to be needed. */
static int co_fn read_candidates(search *x, const candidates *all, uint32_t *at)
{
    read_command cmds[READS_AT_ONCE];
    read_result *found[READS_AT_ONCE];
    uint64_t wanted = x->best.limit - x->best.n + x->rejected;
    unsigned n = 0;
    for (; *at < all->n && n < READS_AT_ONCE && (!n || n < wanted); ++*at)
        if (is_new(x, &all->p[*at]))
            cmds[n++] = candidate_command(&x->cmd, &all->p[*at], x->rq->arena);
    int r = n ? read_scratch(x, cmds, n, found) : 0;
    for (unsigned i = 0; i < n && r == 0; i++)
        count_candidate(x, found[i]->n_partitions ? take_partition(x, found[i]->partitions) : 0);
    return r;
}

static int co_fn take_next_static(search *x, const candidates *all, uint32_t *at)
{
    const candidate *next = &all->p[(*at)++];
    if (!is_new(x, next))
        return 0;
    int n = take_static(x, next);
    count_candidate(x, n);
    return n < 0 ? n : 0;
}

static int co_fn take_candidates(search *x, const candidates *all)
{
    int r = 0;
    for (uint32_t at = 0; r == 0 && at < all->n && !is_decided(x, all->p[at].score);) {
        r = x->cmd.is_static ? take_next_static(x, all, &at) : read_candidates(x, all, &at);
        if (r == 0)
            r = keep_pace(x);
    }
    return r;
}

static int co_fn search_ring(search *x, ring_cover *cover)
{
    uint32_t *count = &x->cmd.rows.limit;
    if (x->index || x->q->filter)
        *count *= WIDENING;
    for (;;) {
        ring_candidates found;
        int r = ring_cover_search(x->c, x->rq, cover, &x->cmd, &found);
        if (r == 0)
            r = take_candidates(x, &found.all);
        if (r < 0 || !found.more || is_decided(x, found.bound))
            return r;
        *count = *count < UINT32_MAX / WIDENING ? *count * WIDENING : UINT32_MAX;
    }
}

/* ---- entry point ---- */

/* Searches again if the ring changes meanwhile: the new replicas may know other candidates. */
static int co_fn search_all(search *x)
{
    int r = x->cmd.rows.key.p ? take_page(x, &x->exact, PAGE_ROWS_MIN) : 0;
    if (r < 0 || x->exact.finished)
        return r < 0 ? r : 0;
    uint64_t epoch;
    do {
        ring_cover cover = {coordinator_ring(x->c, x->rq->env), x->q->cl};
        epoch = cover.ring->change.epoch;
        r = ring_cover_plan(&cover, x->rq, current_keyspace(x->c, x->rq, x->q->table->in),
                            &x->cmd.rows);
        if (r == 0)
            r = ring_cover_is_local(&cover) && !holdings_refuse_any(x->c) ? search_here(x)
                                                                          : search_ring(x, &cover);
        ring_unref(cover.ring);
    } while (r == 0 && ring_changed_since(x->c, x->rq->env, epoch));
    return r;
}

static nearest_command command_of(const nearest_request *q, arena *a)
{
    const column *col = q->vector_index->column;
    float *vector = arena_array(a, float, col->type->dimension);
    floats_decode(q->vector, vector);
    nearest_command cmd = {.rows = *q->command,
                           .column = col->id,
                           .is_static = col->kind == COLUMN_STATIC,
                           .similarity = vector_index_similarity(q->vector_index),
                           .dimension = col->type->dimension,
                           .vector = vector};
    cmd.rows.partition_limit = UINT32_MAX;
    cmd.rows.with_static = table_has_static(q->table);
    if (vector_index_prefers_recall(q->vector_index))
        cmd.rows.limit *= RECALL_FACTOR;
    return cmd;
}

static void bind_clause(search *x)
{
    const index_clause *clause = &x->cmd.rows.index;
    x->index = clause->value.p && !clause->other ? index_of_clause(x->q->table, clause) : NULL;
    if (x->index)
        x->clause = index_search_of(x->index, clause, x->rq->arena);
}

int co_fn coordinate_nearest(coordinator *c, request *rq, const nearest_request *q,
                             read_result **ret)
{
    if (denylist_is_active(c) && denylist_check_read(c, rq, q->command) < 0)
        return ERR_INVALID;
    int64_t start_us = env_mono_us(rq->env);
    request own = *rq;
    own.deadline = coordinator_client_deadline(rq, c->timeouts.range_us);
    search x = {c, &own, q, command_of(q, rq->arena), .seen.arena = rq->arena};
    x.exact.cmd = x.cmd.rows;
    x.cmd.rows.index.next = NULL; /* only the ordinary read uses the clauses */
    x.room = arena_array(rq->arena, float, x.cmd.dimension);
    bind_clause(&x);
    arena_init(&x.scratch, 16 << 10);
    top_rows_init(&x.best, rq, x.cmd.rows.partitioner, q->command->limit);
    int r = search_all(&x);
    if (x.exact.finished)
        TRACE(rq, "Scored all rows that match the restrictions");
    read_result *best = top_rows_finish(&x.best);
    arena_done(&x.scratch);
    page_position_done(&x.exact.at);
    int64_t us = env_mono_us(rq->env) - start_us;
    latency_add(c, rq->env, REQUEST_SCAN, us);
    latency_add_of_table(c, rq->env, &q->table->id, REQUEST_SCAN, us);
    if (r == 0)
        *ret = best;
    else
        request_stats_count_failure(c, rq->env, REQUEST_SCAN, r);
    return r;
}
