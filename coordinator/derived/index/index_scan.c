#include "coordinator/derived/index/index_scan.h"

#include <sys/param.h>

#include "coordinator/derived/index/index_plan.h"
#include "coordinator/derived/index/index_rows.h"

enum {
    LISTED_MAX = 256,       /* candidates at a time */
    ENTRY_BYTES = 32,       /* what a candidate counts for, besides its key and its row */
    CELL_BYTES = 16,        /* what a cell counts for, besides its path and value */
    RESULT_BYTES = 8 << 20, /* for a command without max_bytes */
    AHEAD_BYTES = 2 << 20,  /* memory for the rows that are read ahead */
    STALE_RUN_MIN = 32,     /* candidates; storage is not told of a shorter run */
};

typedef struct index_scan {
    index_query q;  /* its request has the arena of the current step */
    arena *lasting; /* the caller's arena: the result, and what outlives a step */
    arena ahead;    /* the base rows that were read last */
    index_plan *plan;
    candidates *candidates; /* of the plan's chosen clause */
    read_result *out;
    /* The candidates that were checked, and their size with their rows, matching or not. Rows that
     * are only read ahead do not count, nor does memory, so equal replicas end at the same row. */
    size_t checked, bytes;
    index_position seen; /* the last candidate that was listed; null key: none */
    index_position last; /* the last one that was checked; null key: none */
    struct {
        index_position first, last;
        uint64_t n, jumps;
    } stale; /* the latest run of consecutive candidates that did not match */
} index_scan;

static bool names_rows(const index_scan *x)
{
    return index_names_rows(x->q.index);
}

/* ---- the result ---- */

/* The size that the scan may still check. */
static size_t bytes_left(const index_scan *x)
{
    size_t most = x->q.cmd->max_bytes ? x->q.cmd->max_bytes : RESULT_BYTES;
    return most > x->bytes ? most - x->bytes : 0;
}

/* Size never ends a page before its first candidate, because the next page resumes after the last
 * one that was checked. */
static bool scan_is_full(const index_scan *x)
{
    return x->out->live_rows >= x->q.cmd->limit || (!bytes_left(x) && x->last.key.p);
}

/* The size of a row, which may be NULL. */
static size_t row_bytes(const row *r)
{
    size_t n = 0;
    for (uint32_t i = 0; r && i < r->n_cells; i++)
        n += CELL_BYTES + r->cells[i].path.n + r->cells[i].value.n;
    return r ? n + r->clustering.n : 0;
}

/* Copies a row and its values for the result. */
static row *keep_row(index_scan *x, const row *r)
{
    row *own = row_copy(r, x->lasting);
    own->clustering = arena_copy(x->lasting, r->clustering);
    for (uint32_t i = 0; i < own->n_cells; i++) {
        own->cells[i].path = arena_copy(x->lasting, r->cells[i].path);
        own->cells[i].value = arena_copy(x->lasting, r->cells[i].value);
    }
    return own;
}

/* Appends a copy of a row to a partition of the result. */
static void append_row(index_scan *x, partition *to, const row *r)
{
    to->rows = arena_grow(x->lasting, to->rows, to->n_rows, sizeof *to->rows);
    to->rows[to->n_rows++] = keep_row(x, r);
}

static uint32_t rows_before(const index_scan *x, bytes key)
{
    const read_command *c = x->q.cmd;
    return c->resume_key.p && bytes_eq(c->resume_key, key) ? c->resume_partition_rows : 0;
}

/* The result's partition with p's key: its last partition, or a new one. */
static partition *scan_partition(index_scan *x, const partition *p)
{
    read_result *out = x->out;
    if (out->n_partitions && bytes_eq(out->partitions[out->n_partitions - 1].key, p->key))
        return &out->partitions[out->n_partitions - 1];
    out->partitions =
        arena_grow(x->lasting, out->partitions, out->n_partitions, sizeof *out->partitions);
    partition *own = &out->partitions[out->n_partitions++];
    *own = (partition){.key = arena_copy(x->lasting, p->key),
                       .deletion = DELETION_NONE,
                       .static_row = p->static_row ? keep_row(x, p->static_row) : NULL};
    x->bytes += row_bytes(p->static_row);
    return own;
}

/* Rows are returned without partition and range tombstones. If replicas differ, the coordinator
 * reads the rows again in full (index_reconcile.c). As in Cassandra, only the tombstones of
 * matching rows count. */
static void take_row(index_scan *x, const partition *p, const row *r)
{
    const read_command *c = x->q.cmd;
    partition *own = scan_partition(x, p);
    if (!own->n_rows && p->static_row)
        x->out->tombstones += tombstones_of_row(&c->counting, p->static_row, c->now_s);
    x->out->tombstones += tombstones_of_row(&c->counting, r, c->now_s);
    append_row(x, own, r);
    x->out->live_rows++;
}

static bool partition_is_full(const index_scan *x, bytes key)
{
    const read_result *out = x->out;
    const partition *last = out->n_partitions ? &out->partitions[out->n_partitions - 1] : NULL;
    uint32_t here = last && bytes_eq(last->key, key) ? last->n_rows : 0;
    return rows_before(x, key) + here >= x->q.cmd->partition_limit;
}

/* ---- base rows ---- */

static bool scan_matches(const index_scan *x, const partition *p, const row *r)
{
    return index_search_matches(x->q.table, x->q.index, &x->candidates->search, p->key, r,
                                x->q.cmd->now_s, x->q.rq->arena);
}

static void co_fn end_stale_run(index_scan *x)
{
    if (x->stale.n >= STALE_RUN_MIN)
        candidates_mark_stale(x->candidates, x->stale.first, x->stale.last);
    x->stale.n = 0;
}

static void co_fn extend_stale_run(index_scan *x, const index_row *row)
{
    if (row->jumps != x->stale.jumps)
        end_stale_run(x);
    if (x->stale.n++ == 0)
        x->stale.first = row->at;
    x->stale.last = row->at;
    x->stale.jumps = row->jumps;
}

/* Takes the row that a candidate names if it still matches, and meets the other clauses too. */
static void co_fn take_named_row(index_scan *x, const index_row *row)
{
    const read_result *found = row->found;
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    const struct row *r = p && p->n_rows ? p->rows[0] : NULL;
    x->out->sstables += found->sstables;
    x->bytes += row_bytes(r);
    if (!r || !row_is_live(r, x->q.cmd->now_s) || !scan_matches(x, p, r)) {
        extend_stale_run(x, row);
        return;
    }
    end_stale_run(x);
    if (index_plan_check_row(x->plan, p, r, x->q.rq->arena))
        take_row(x, p, r);
}

/* Frees the base rows that were read before, and returns the request for reading the next ones. */
static request begin_base_read(index_scan *x)
{
    request own = *x->q.rq;
    arena_done(&x->ahead);
    own.arena = &x->ahead;
    return own;
}

static bool key_matches(const index_scan *x, const partition *p)
{
    const row any = {.live = {0, NO_TTL, NO_DELETION_TIME}, .deletion = DELETION_NONE};
    return scan_matches(x, p, &any);
}

/* The value applies to the whole partition, if that is live. A static value is returned even
 * without rows, because the replicas that have the rows may have missed it. */
static int co_fn take_named_partition(index_scan *x, bytes key)
{
    read_command own = index_base_command(x->q.cmd);
    read_result *found;
    own.key = key;
    own.limit -= x->out->live_rows;
    if (!own.resume_key.p || !bytes_eq(own.resume_key, key)) {
        own.resume_key = own.resume_clustering = BYTES_NULL;
        own.resume_partition_rows = 0;
    }
    own.with_static |= x->q.index->column->kind == COLUMN_STATIC;
    request rq = begin_base_read(x);
    int r = storage_read(x->q.c->storage, &rq, &own, &found);
    if (r < 0 || !found->n_partitions)
        return r;
    const partition *p = &found->partitions[0];
    for (uint32_t i = 0; i < p->n_rows; i++)
        x->bytes += row_bytes(p->rows[i]);
    if (x->q.index->column->kind == COLUMN_STATIC
            ? !scan_matches(x, p, p->static_row)
            : (!found->live_rows && !found->more) || !key_matches(x, p))
        return 0;
    partition *to = scan_partition(x, p);
    for (uint32_t i = 0; i < p->n_rows; i++)
        append_row(x, to, p->rows[i]);
    x->out->live_rows += found->live_rows;
    x->out->tombstones += found->tombstones;
    x->out->sstables += found->sstables;
    x->out->more = found->more;
    x->out->partition_finished = found->partition_finished;
    return 0;
}

/* ---- candidates ---- */

/* How many more candidates the result is likely to need. Each costs a block of its SSTable, so at
 * first none is taken to be stale, and later as many as so far. */
static uint32_t candidates_wanted(const index_scan *x)
{
    const read_command *c = x->q.cmd;
    size_t rows = MIN(c->limit - x->out->live_rows, c->partition_limit);
    size_t stale = x->checked - MIN(x->checked, x->out->live_rows);
    return names_rows(x) ? (uint32_t)MIN(rows + stale, LISTED_MAX) : 1;
}

/* Lists the next candidates, without rows outside the slices. Returns 1 if there may be more. */
static int co_fn list_candidates(index_scan *x, index_rows *ret)
{
    arena *a = x->q.rq->arena;
    int r = 1;
    for (uint32_t i = 0, wanted = candidates_wanted(x); i < wanted && r == 1; i++) {
        index_position at;
        r = candidates_next(x->candidates, a, &at);
        if (r <= 0)
            break;
        x->seen = at;
        if (names_rows(x) && !read_command_selects(x->q.cmd, at.clustering)) {
            x->bytes += ENTRY_BYTES;
            continue;
        }
        ret->p = arena_grow(a, ret->p, ret->n, sizeof *ret->p);
        ret->p[ret->n++] = (index_row){at, x->candidates->jumps};
    }
    return r;
}

/* How many more rows the result is likely to take. The first row is read alone, because the size of
 * rows is not yet known. */
static size_t rows_wanted(const index_scan *x)
{
    const read_command *c = x->q.cmd;
    if (!x->checked)
        return 1;
    size_t by_count = MIN(c->limit - x->out->live_rows, c->partition_limit);
    size_t by_size = bytes_left(x) / (x->bytes / x->checked) + 1;
    return by_count < by_size ? by_count : by_size;
}

/* Reads row i and those after it that the result is likely to take. */
static int co_fn read_ahead(index_scan *x, index_rows *rows, uint32_t i)
{
    size_t end = i + rows_wanted(x);
    index_rows some = {.n = end < rows->n ? (uint32_t)end : rows->n, .read = i, .p = rows->p};
    request rq = begin_base_read(x);
    int r = index_read_rows(x->q.c, &rq, x->q.cmd, &some, AHEAD_BYTES);
    rows->read = some.read;
    return r;
}

/* A partition or range deletion that hides one candidate may hide many. */
static int co_fn pass_deletions(index_scan *x, const index_row *row)
{
    const partition *p = row->found && row->found->n_partitions ? row->found->partitions : NULL;
    bytes at = row->at.clustering;
    int r = 0;
    if (p && !deletion_is_none(p->deletion))
        r = candidates_pass_deleted(x->candidates, (index_position){p->key}, p->deletion);
    for (uint32_t i = 0; p && i < p->n_ranges && r == 0; i++) {
        const range_tombstone *t = &p->ranges[i];
        if (bytes_cmp(t->start, at) <= 0 && bytes_cmp(at, t->end) < 0)
            r = candidates_pass_deleted(x->candidates, (index_position){p->key, t->end},
                                        t->deletion);
    }
    return r;
}

/* Checks candidate i, and adds what it names to the result. */
static int co_fn take_named(index_scan *x, index_rows *rows, uint32_t i)
{
    const index_row *row = &rows->p[i];
    x->last = row->at;
    x->bytes += ENTRY_BYTES + row->at.key.n;
    if (!names_rows(x))
        return take_named_partition(x, row->at.key);
    if (partition_is_full(x, row->at.key)) {
        candidates_skip_partition(x->candidates, row->at.key);
        end_stale_run(x);
        return 0;
    }
    int r = i < rows->read ? 0 : read_ahead(x, rows, i);
    if (r < 0)
        return r;
    take_named_row(x, row);
    x->checked++;
    return i + 1 == rows->n && !scan_is_full(x) ? pass_deletions(x, row) : 0;
}

/* Copies a position into an arena. */
static index_position keep_position(index_position at, arena *a)
{
    return (index_position){arena_copy(a, at.key), arena_copy(a, at.clustering)};
}

static void move_positions(index_scan *x, arena *to)
{
    x->seen = x->last = keep_position(x->last, to);
    x->stale.first = x->stale.n ? keep_position(x->stale.first, to) : (index_position){0};
    x->stale.last = x->stale.n ? keep_position(x->stale.last, to) : (index_position){0};
}

/* Frees the candidates of a step, and keeps the position from which the next page would resume. */
static void end_step(index_scan *x)
{
    arena kept;
    arena_init(&kept, 256);
    move_positions(x, &kept);
    arena_reset(x->q.rq->arena);
    move_positions(x, x->q.rq->arena);
    arena_done(&kept);
}

/* Lists some candidates and checks them. Sets *ret_finished if they were the last. */
static int co_fn scan_step(index_scan *x, bool *ret_finished)
{
    index_rows rows = {0};
    uint32_t i = 0;
    int more = list_candidates(x, &rows), r = more < 0 ? more : 0;
    for (; i < rows.n && r == 0 && !x->out->more && !scan_is_full(x); i++)
        r = take_named(x, &rows, i);
    if (i == rows.n)
        x->last = x->seen;
    *ret_finished = r == 0 && !more && i == rows.n;
    end_step(x);
    return r;
}

/* The next page resumes after the result's last row. So the result must end with the last row that
 * was checked, as an empty row if it did not match. */
static void end_early(index_scan *x)
{
    const partition p = {.key = x->last.key};
    partition *own = scan_partition(x, &p);
    x->out->more = true;
    x->out->partition_finished = !names_rows(x);
    if (!names_rows(x) ||
        (own->n_rows && bytes_eq(own->rows[own->n_rows - 1]->clustering, x->last.clustering)))
        return;
    const row end = {x->last.clustering, LIVENESS_NONE, DELETION_NONE};
    append_row(x, own, &end);
}

/* Takes steps until the candidates end or the result is full. */
static int co_fn scan_all(index_scan *x)
{
    bool finished = false;
    int r = 0;
    while (r == 0 && !finished && !x->out->more) {
        if (scan_is_full(x)) {
            end_early(x);
            break;
        }
        r = scan_step(x, &finished);
        if (!finished)
            env_yield_if_due(x->q.rq->env);
    }
    end_stale_run(x);
    return r;
}

int co_fn index_scan_run(index_plan *plan, read_result **ret)
{
    candidates *chosen = &plan->clauses[plan->chosen].candidates;
    const index_query *q = &chosen->q;
    arena step;
    request own = *q->rq;
    index_scan x = {.q = *q, .lasting = q->rq->arena, .plan = plan, .candidates = chosen};
    arena_init(&step, 4 << 10);
    arena_init(&x.ahead, 4 << 10);
    own.arena = &step;
    x.q.rq = &own;
    x.out = *ret = arena_new(x.lasting, read_result);
    int r = candidates_open(chosen);
    if (r == 0 && q->cmd->limit)
        r = scan_all(&x);
    arena_done(&x.ahead);
    arena_done(&step);
    return r;
}
