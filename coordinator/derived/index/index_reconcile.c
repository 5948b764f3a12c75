/* Replica filtering protection: see index_scan.h. */
#include "coordinator/derived/index/index_scan.h"
#include "model/read/read_limits.h"

typedef struct reconciling {
    coordinator *c;
    request *rq;
    const read_request *q;
    const index_matcher *matcher;
    read_result *found; /* the candidates */
    read_result **now;  /* each candidate partition, as read again at the consistency level */
    bool *is_whole;     /* for each partition: it is read and matched as a whole, not row by row */
    arena *scratch;     /* for testing one row */
} reconciling;

/* Makes the command select the partition's candidate rows, one slice for each. */
static void name_rows(reconciling *x, const partition *p, read_command *own)
{
    arena *a = x->rq->arena;
    clustering_slice *slices = arena_array(a, clustering_slice, p->n_rows);
    for (uint32_t i = 0; i < p->n_rows; i++)
        slices[own->reversed ? p->n_rows - 1 - i : i] = slice_of_row(p->rows[i]->clustering, a);
    own->slices = slices;
    own->n_slices = p->n_rows;
    own->limit = own->partition_limit = p->n_rows ? UINT32_MAX : 1; /* no slices mean all rows */
    own->static_only = false;
    own->resume_key = own->resume_clustering = BYTES_NULL;
    own->max_bytes = 0;
}

static read_request prepare_read(reconciling *x, uint32_t i)
{
    const partition *p = &x->found->partitions[i];
    read_command *own = arena_new(x->rq->arena, read_command);
    *own = *x->q->command;
    read_command_set_key(own, p->key);
    if (!x->is_whole[i]) {
        name_rows(x, p, own);
    } else if (!own->resume_key.p || !bytes_eq(own->resume_key, p->key)) {
        own->resume_key = own->resume_clustering = BYTES_NULL;
        own->resume_partition_rows = 0;
    }
    own->with_static |= x->matcher->reads_static;
    return (read_request){x->q->keyspace, own, x->q->cl};
}

static bool matches_partition(const reconciling *x, uint32_t i)
{
    const partition bare = {.key = x->found->partitions[i].key};
    const partition *p = x->now[i]->n_partitions ? x->now[i]->partitions : &bare;
    arena_reset(x->scratch);
    return index_matcher_has_partition(x->matcher, p, x->scratch);
}

/* Whether the result continues after a partition, ends after it, or ends inside it. */
typedef enum continuation { NEXT_PARTITION, ENDS_AFTER, ENDS_INSIDE } continuation;

static row *empty_row(const reconciling *x, bytes clustering)
{
    row *r = arena_new(x->rq->arena, row);
    *r = (row){.clustering = clustering, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    return r;
}

/* Whether a row is live, selected by the query and matches the index. The row at which a replica
 * ended its page may lie outside the query's slices. */
static bool is_match(const reconciling *x, const partition *p, const row *r)
{
    const read_command *c = x->q->command;
    arena_reset(x->scratch);
    return row_is_live(r, c->now_s) && read_command_selects(c, r->clustering) &&
           index_matcher_has_row(x->matcher, p->key, r, x->scratch);
}

/* Keeps the candidates that still match. If the candidates had filled the partition's limit and no
 * longer do, later rows may qualify. The result then ends at the last candidate, which stays as an
 * empty row for the next read to resume from. */
static continuation keep_rows(reconciling *x, partition *to, const partition *now,
                              continuation before)
{
    const read_command *c = x->q->command;
    uint32_t allowed = read_rows_allowed(c, to->key), n = 0;
    bytes end = to->n_rows ? to->rows[to->n_rows - 1]->clustering : BYTES_NULL;
    row **rows = arena_array(x->rq->arena, row *, now->n_rows + 1);
    for (uint32_t i = 0; end.p && i < now->n_rows && n < allowed; i++)
        if (is_match(x, now, now->rows[i]))
            rows[n++] = now->rows[i];
    x->found->live_rows += n;
    continuation after =
        end.p && n < allowed && read_stopped_in(c, to, allowed) ? ENDS_INSIDE : before;
    if (after == ENDS_INSIDE && end.p && (!n || !bytes_eq(rows[n - 1]->clustering, end)))
        rows[n++] = empty_row(x, end);
    *to = (partition){.key = to->key,
                      .deletion = DELETION_NONE,
                      .static_row = n ? now->static_row : NULL,
                      .n_rows = n,
                      .rows = rows};
    return after;
}

/* Keeps partition i in the result if it matches, and returns where the page continues. A partition
 * matches as a whole or not at all, so the second read alone decides its rows and where they
 * end. */
static continuation keep_partition(reconciling *x, partition *to, uint32_t i, continuation before)
{
    const read_result *now = x->now[i];
    const partition *p = now->partitions;
    const bool kept = now->n_partitions && matches_partition(x, i);
    *to = kept ? *p : (partition){.key = to->key, .deletion = DELETION_NONE};
    x->found->live_rows += kept ? now->live_rows : 0;
    if (kept && now->more && !now->partition_finished)
        return ENDS_INSIDE;
    return before == NEXT_PARTITION ? before : ENDS_AFTER;
}

static void keep_all(reconciling *x)
{
    static const partition none;
    read_result **now = x->now;
    read_result *found = x->found;
    continuation last = !found->more                ? NEXT_PARTITION
                        : found->partition_finished ? ENDS_AFTER
                                                    : ENDS_INSIDE;
    continuation after = NEXT_PARTITION;
    uint32_t n = 0;
    found->live_rows = 0;
    for (uint32_t i = 0; i < found->n_partitions && after == NEXT_PARTITION; i++) {
        partition p = found->partitions[i];
        bool others = i + 1 < found->n_partitions;
        continuation before = others ? NEXT_PARTITION : last;
        after = x->is_whole[i]
                    ? keep_partition(x, &p, i, before)
                    : keep_rows(x, &p, now[i]->n_partitions ? now[i]->partitions : &none, before);
        if (after == NEXT_PARTITION && others && found->live_rows >= x->q->command->limit)
            after = ENDS_AFTER;
        if (p.n_rows || p.static_row || after != NEXT_PARTITION)
            found->partitions[n++] = p;
    }
    found->n_partitions = n;
    found->more = after != NEXT_PARTITION;
    found->partition_finished = after == ENDS_AFTER;
}

/* Reads all partitions of the candidates again, or only the ones that are matched as a whole. */
static int co_fn read_again(reconciling *x, bool only_whole)
{
    const uint32_t all = x->found->n_partitions;
    read_request *reads = arena_array(x->rq->arena, read_request, all);
    read_result **results = arena_array(x->rq->arena, read_result *, all);
    uint32_t n = 0;
    for (uint32_t i = 0; i < all; i++)
        if (!only_whole || x->is_whole[i])
            reads[n++] = prepare_read(x, i);
    const int r = n ? coordinate_reads(x->c, x->rq, reads, n, results) : 0;
    for (uint32_t i = 0; i < all && r == 0; i++)
        if (!only_whole || x->is_whole[i])
            x->now[i] = *results++;
    return r;
}

/* Reads the merged rows of an index read again by key, and keeps those that still match. If a union
 * has clauses on rows and on partitions, the first read of a partition's rows shows whether the
 * partition matches as a whole. */
int co_fn index_reconcile_by_key(const index_query *q, const read_request *from,
                                 read_result *merged)
{
    const uint32_t n = merged->n_partitions;
    const index_matcher *m = &q->matcher;
    arena *a = q->rq->arena, scratch;
    arena_init(&scratch, 4 << 10);
    reconciling x = {
        q->c,    q->rq, from, m, merged, arena_array(a, read_result *, n), arena_array(a, bool, n),
        &scratch};
    memset(x.is_whole, !m->names_rows, n * sizeof *x.is_whole);
    int r = read_again(&x, false);
    if (r == 0 && m->names_rows && m->names_partitions) {
        for (uint32_t i = 0; i < n; i++)
            x.is_whole[i] = matches_partition(&x, i);
        r = read_again(&x, true);
    }
    if (r == 0 && n)
        keep_all(&x);
    arena_done(&scratch);
    return r;
}
