#include "coordinator/derived/index/index_scan.h"

#include <sys/param.h>

#include "coordinator/derived/index/index_page.h"
#include "coordinator/derived/index/index_plan.h"
#include "coordinator/derived/index/index_rows.h"
#include "coordinator/derived/index/last_candidates.h"
#include "runtime/rare_path.h"

enum {
    LISTED_MAX = 256,      /* candidates at a time */
    ENTRY_BYTES = 32,      /* what a candidate counts for, besides its key and its row */
    AHEAD_BYTES = 2 << 20, /* memory for the rows that are read ahead */
    STALE_RUN_MIN = 32,    /* a shorter run of stale candidates is not reported to storage */
};
enum {
    FIRST_PROBE_AT = 256, /* the page's row count at which a scan is first tried */
    PROBE_GROWTH = 4,
    PROBED_ROWS = 64,
    PROBED_BYTES = 64 << 10,
    SCANNED_ROWS = 512,
    /* A scan pays off if more than one row in CANDIDATES_ONE_IN is a candidate, and more than one
     * in TAKEN_ONE_IN enters the page. If fewer enter it, an intersection may skip the others. */
    CANDIDATES_ONE_IN = 5,
    TAKEN_ONE_IN = 20,
    /* Analyzing this much text costs as much as reading a match by its key. */
    ANALYZED_BYTES_PER_MATCH = 16
};

typedef struct index_scan {
    index_query q; /* its request has the arena of the current step */
    arena ahead;   /* the base rows that were read last */
    arena scratch; /* see row_scratch */
    index_reader reader;
    index_plan *plan;
    candidates *rows, *partitions; /* of the plan's chosen clause; only a union has both */
    last_candidates backward;      /* the rows of a reversed read */
    bool has_rows_next;            /* the last candidate is a partition, and its rows follow */
    index_page page;
    size_t checked;      /* the number of candidates checked, matching or not */
    index_position seen; /* the last candidate that was listed; null key: none */
    struct {
        bool is_on;
        bool takes_most;   /* the page took most of the rows and bytes of the last scan */
        uint64_t probe_at; /* the page's row count at which a scan is next tried */
    } dense;
    struct {
        index_position first, last;
        uint64_t n, jumps;
    } stale; /* the latest run of consecutive candidates that did not match */
} index_scan;

static bool names_only_rows(const index_scan *x)
{
    return !x->partitions->n;
}

static bool goes_backward(const index_scan *x)
{
    return x->q.cmd->reversed && names_only_rows(x);
}

/* The clustering before which a reversed read goes on; null: it begins at the end. */
static bytes reversed_position(const index_scan *x)
{
    return x->seen.key.p ? x->seen.clustering : x->q.cmd->resume_clustering;
}

/* ---- base rows ---- */

/* Returns an empty arena for testing one row. */
static arena *row_scratch(index_scan *x)
{
    arena_reset(&x->scratch);
    return &x->scratch;
}

static bool is_match(index_scan *x, const partition *p, const row *r)
{
    return r && row_is_live(r, x->q.cmd->now_s) &&
           index_matcher_has_row(&x->q.matcher, p->key, r, row_scratch(x));
}

static void co_fn end_stale_run(index_scan *x)
{
    if (x->stale.n >= STALE_RUN_MIN && !x->q.cmd->reversed)
        candidates_mark_stale(x->rows, x->stale.first, x->stale.last);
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

/* Adds a candidate's row to the page if it still matches, and meets the other clauses too. */
static void co_fn take_named_row(index_scan *x, const index_row *row)
{
    const read_result *found = row->found;
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    const struct row *r = p && p->n_rows ? p->rows[0] : NULL;
    x->page.out->sstables += found->sstables;
    x->page.bytes += index_page_row_bytes(r);
    if (!is_match(x, p, r)) {
        x->plan->stale++;
        extend_stale_run(x, row);
        return;
    }
    end_stale_run(x);
    if (index_plan_check_row(x->plan, p, r, row_scratch(x)))
        index_page_take_row(&x->page, p, r);
}

/* Frees the base rows that were read before, and returns the request for reading the next ones. */
static request begin_base_read(index_scan *x)
{
    request own = *x->q.rq;
    arena_done(&x->ahead);
    own.arena = &x->ahead;
    return own;
}

/* Adds a candidate partition to the page if it is live and still matches, and then returns 1. A
 * static value is returned even without rows, because the replicas that have the rows may have
 * missed it. */
static int co_fn take_named_partition(index_scan *x, bytes key)
{
    read_command own = index_base_command(x->q.cmd);
    read_result *found;
    own.key = key;
    own.limit -= x->page.out->live_rows;
    if (!own.resume_key.p || !bytes_eq(own.resume_key, key)) {
        own.resume_key = own.resume_clustering = BYTES_NULL;
        own.resume_partition_rows = 0;
    }
    own.with_static |= x->q.matcher.reads_static;
    request rq = begin_base_read(x);
    int r = storage_read(x->q.c->storage, &rq, &own, &found);
    if (r < 0 || !found->n_partitions)
        return r;
    const partition *p = &found->partitions[0];
    for (uint32_t i = 0; i < p->n_rows; i++)
        x->page.bytes += index_page_row_bytes(p->rows[i]);
    const bool has_static = x->q.matcher.reads_static && p->static_row;
    if ((!found->live_rows && !found->more && !has_static) ||
        !index_matcher_has_partition(&x->q.matcher, p, row_scratch(x)))
        return 0;
    partition *to = index_page_partition(&x->page, p);
    for (uint32_t i = 0; i < p->n_rows; i++)
        index_page_append(&x->page, to, p->rows[i]);
    x->page.out->live_rows += found->live_rows;
    x->page.out->tombstones += found->tombstones;
    x->page.out->sstables += found->sstables;
    x->page.out->more = found->more;
    x->page.out->partition_finished = found->partition_finished;
    return 1;
}

/* ---- candidates ---- */

/* How many more candidates the result is likely to need. Each costs a block of its SSTable, so at
 * first none is taken to be stale, and later as many as so far. */
static uint32_t candidates_wanted(const index_scan *x)
{
    const read_command *c = x->q.cmd;
    size_t rows = MIN(c->limit - x->page.out->live_rows, c->partition_limit);
    size_t stale = x->checked - MIN(x->checked, x->page.out->live_rows);
    return names_only_rows(x) ? (uint32_t)MIN(rows + stale, LISTED_MAX) : 1;
}

static bytes partition_of_key(const index_scan *x, bytes key)
{
    return bytes_of(key.p, key_partition_length(x->q.cmd->partitioner, key));
}

/* Gets the next candidate in key order from the rows and the partitions that the indexes list, and
 * returns like candidates_next. A partition comes before its rows. */
static int co_fn next_candidate(index_scan *x, arena *a, index_position *ret)
{
    bytes row_key, partition_key;
    if (!x->rows->n || !x->partitions->n)
        return candidates_next(x->rows->n ? x->rows : x->partitions, a, ret);
    int r = candidates_peek(x->rows, &row_key);
    if (r < 0 || (r = candidates_peek(x->partitions, &partition_key)) < 0)
        return r;
    const int order =
        !partition_key.p ? 1
        : !row_key.p     ? -1
                     : bytes_cmp(partition_of_key(x, partition_key), partition_of_key(x, row_key));
    x->has_rows_next = order == 0;
    return candidates_next(order > 0 ? x->rows : x->partitions, a, ret);
}

/* Appends the next candidate rows of a reversed read to *ret, in descending order. Returns 1 if
 * more may follow. */
static int list_backward(index_scan *x, index_rows *ret)
{
    arena *a = x->q.rq->arena;
    for (uint32_t wanted = candidates_wanted(x); ret->n < wanted;) {
        const bytes clustering = last_candidates_take(&x->backward, reversed_position(x), a);
        if (!clustering.p)
            return !x->backward.is_listed;
        x->seen = (index_position){x->q.cmd->key, clustering};
        array_add(a, ret->p, ret->n)->at = x->seen;
    }
    return 1;
}

/* Lists the next candidates, without rows outside the slices. Returns 1 if there may be more. */
static int co_fn list_candidates(index_scan *x, index_rows *ret)
{
    arena *a = x->q.rq->arena;
    int r = 1;
    for (uint32_t i = 0, wanted = candidates_wanted(x); i < wanted && r == 1; i++) {
        index_position at;
        r = next_candidate(x, a, &at);
        if (r <= 0)
            break;
        x->seen = at;
        if (at.clustering.p && !read_command_selects(x->q.cmd, at.clustering)) {
            x->page.bytes += ENTRY_BYTES;
            continue;
        }
        ret->p = arena_grow(a, ret->p, ret->n, sizeof *ret->p);
        const found_row *found = &x->rows->found;
        ret->p[ret->n++] =
            (index_row){at, x->rows->jumps, {found->in, arena_copy(a, found->value)}};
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
    size_t by_count = MIN(c->limit - x->page.out->live_rows, c->partition_limit);
    size_t by_size = index_page_bytes_left(&x->page) / (x->page.bytes / x->checked) + 1;
    return by_count < by_size ? by_count : by_size;
}

/* Reads row i and those after it that the result is likely to take. */
static int co_fn read_ahead(index_scan *x, index_rows *rows, uint32_t i)
{
    size_t end = i + rows_wanted(x);
    index_rows some = {.n = end < rows->n ? (uint32_t)end : rows->n, .read = i, .p = rows->p};
    request rq = begin_base_read(x);
    int r = index_read_rows(&x->reader, &(index_query){x->q.c, &rq, x->q.cmd}, &some, AHEAD_BYTES);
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
        r = candidates_pass_deleted(x->rows, (index_position){p->key}, p->deletion);
    for (uint32_t i = 0; p && i < p->n_ranges && r == 0; i++) {
        const range_tombstone *t = &p->ranges[i];
        if (bytes_cmp(t->start, at) <= 0 && bytes_cmp(at, t->end) < 0)
            r = candidates_pass_deleted(x->rows, (index_position){p->key, t->end}, t->deletion);
    }
    return r;
}

/* Checks a candidate partition, and advances the page's position. The page must not end with a
 * partition that does not match if some of its rows may. */
static int co_fn check_partition(index_scan *x, index_position at)
{
    const int r = take_named_partition(x, at.key);
    if (r == 1 && x->rows->n)
        candidates_skip_partition(x->rows, at.key);
    x->seen = x->page.last = r == 0 && x->has_rows_next ? x->page.last : at;
    return r < 0 ? r : 0;
}

/* Checks candidate i, and adds what it names to the result. */
static int co_fn take_named(index_scan *x, index_rows *rows, uint32_t i)
{
    const index_row *row = &rows->p[i];
    x->page.bytes += ENTRY_BYTES + row->at.key.n;
    if (!row->at.clustering.p)
        return check_partition(x, row->at);
    x->page.last = row->at;
    if (index_page_is_partition_full(&x->page, row->at.key)) {
        candidates_skip_partition(x->rows, row->at.key);
        end_stale_run(x);
        return 0;
    }
    int r = i < rows->read ? 0 : read_ahead(x, rows, i);
    if (r < 0)
        return r;
    take_named_row(x, row);
    x->checked++;
    const bool goes_on = i + 1 == rows->n && !index_page_is_full(&x->page) && !x->q.cmd->reversed;
    return goes_on ? pass_deletions(x, row) : 0;
}

/* Copies a position into an arena. */
static index_position keep_position(index_position at, arena *a)
{
    return (index_position){arena_copy(a, at.key), arena_copy(a, at.clustering)};
}

static void move_positions(index_scan *x, arena *to)
{
    x->seen = x->page.last = keep_position(x->page.last, to);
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

/* Lists some candidates and checks them. Sets *ret_finished if they were the last. A page that has
 * all its rows ends at the last of them; any other page also passes the candidates outside the
 * slices.
 */
static int co_fn scan_step(index_scan *x, bool *ret_finished)
{
    index_rows rows = {0};
    uint32_t i = 0;
    const int more = goes_backward(x) ? list_backward(x, &rows) : list_candidates(x, &rows);
    int r = more < 0 ? more : 0;
    for (; i < rows.n && r == 0 && !x->page.out->more && !index_page_is_full(&x->page); i++)
        r = take_named(x, &rows, i);
    if (i == rows.n && x->page.out->live_rows < x->q.cmd->limit)
        x->page.last = x->seen;
    *ret_finished = r == 0 && !more && i == rows.n;
    end_step(x);
    return r;
}

/* ---- dense matches ---- */

typedef struct scan_tally {
    size_t rows, matches, taken;
    size_t bytes, taken_bytes;
} scan_tally;

/* Adds the matching rows of a scanned partition to the page. Returns false if the page is full
 * before their end. Only matches count for its size, so it ends where it would with the index. */
static bool take_scanned(index_scan *x, const partition *p, scan_tally *tally)
{
    for (uint32_t i = 0; i < p->n_rows; i++) {
        const row *r = p->rows[i];
        const size_t size = index_page_row_bytes(r);
        if (index_page_is_full(&x->page))
            return false;
        x->page.last = (index_position){p->key, r->clustering};
        tally->rows++;
        tally->bytes += size;
        if (index_page_is_partition_full(&x->page, p->key) || !is_match(x, p, r))
            continue;
        x->page.bytes += ENTRY_BYTES + p->key.n + size;
        tally->matches++;
        if (!index_plan_check_row(x->plan, p, r, row_scratch(x)))
            continue;
        index_page_take_row(&x->page, p, r);
        tally->taken++;
        tally->taken_bytes += size;
    }
    return true;
}

/* Checks all scanned partitions, and returns whether the page had room for their rows. If the page
 * is likely to take most of the rows, it adopts their memory instead of copying them. */
static bool take_all_scanned(index_scan *x, const read_result *found, scan_tally *tally)
{
    uint32_t i = 0;
    x->page.adopts = x->dense.is_on && x->dense.takes_most;
    while (i < found->n_partitions && take_scanned(x, &found->partitions[i], tally))
        i++;
    if (x->page.adopts)
        arena_adopt(x->page.arena, &x->ahead);
    x->page.adopts = false;
    return i == found->n_partitions;
}

static read_command next_rows_command(const index_scan *x)
{
    const read_command *c = x->q.cmd;
    read_command own = index_base_command(c);
    own.from = c->from;
    own.to = c->to;
    own.only = c->only;
    own.limit = MIN(x->dense.is_on ? SCANNED_ROWS : PROBED_ROWS, c->limit - x->page.out->live_rows);
    own.partition_limit = UINT32_MAX;
    own.max_bytes = MIN(MIN(AHEAD_BYTES, x->page.bytes + 1), index_page_bytes_left(&x->page));
    if (goes_backward(x) && !x->dense.is_on) { /* a step as costly as a listing step */
        own.limit = PROBED_ROWS;
        own.max_bytes = PROBED_BYTES;
    }
    if (x->page.last.key.p) {
        own.resume_key = x->page.last.key;
        own.resume_clustering = x->page.last.clustering;
    }
    own.resume_partition_rows = 0;
    return own;
}

/* Scans the rows after the page's last one, without the index. Where many rows match, a scan costs
 * less than a read for each. So a long page tries a scan now and then, and continues while it pays
 * off. */
static int co_fn scan_rows(index_scan *x, bool *ret_finished)
{
    const read_command own = next_rows_command(x);
    scan_tally tally = {0};
    read_result *found;
    end_stale_run(x);
    request rq = begin_base_read(x);
    int r = storage_read(x->q.c->storage, &rq, &own, &found);
    if (r < 0)
        return r;
    const uint64_t analyzed_before = index_matcher_analyzed_bytes(&x->q.matcher);
    *ret_finished = take_all_scanned(x, found, &tally) && !found->more;
    const uint64_t analyzed = index_matcher_analyzed_bytes(&x->q.matcher) - analyzed_before;
    x->checked += tally.matches;
    x->page.out->sstables += found->sstables;
    x->dense.is_on = tally.matches * CANDIDATES_ONE_IN > tally.rows &&
                     tally.taken * TAKEN_ONE_IN > tally.rows &&
                     analyzed < ANALYZED_BYTES_PER_MATCH * tally.matches;
    x->dense.takes_most = 2 * tally.taken > tally.rows && 2 * tally.taken_bytes > tally.bytes;
    x->dense.probe_at = (uint64_t)PROBE_GROWTH * x->page.out->live_rows + 1;
    if (!x->q.cmd->reversed)
        candidates_skip_through(x->rows, x->page.last);
    end_step(x);
    return 0;
}

static bool should_scan_rows(const index_scan *x)
{
    return names_only_rows(x) && !x->q.cmd->static_only && x->page.last.key.p &&
           (x->dense.is_on || x->page.out->live_rows >= x->dense.probe_at ||
            SURPRISE("an index query scans some rows"));
}

/* Runs the next step, which either checks candidates or scans rows. A reversed read scans some rows
 * whenever a step has not finished the listing. */
static int co_fn take_step(index_scan *x, bool *ret_finished)
{
    if (goes_backward(x) && index_page_is_partition_full(&x->page, x->q.cmd->key)) {
        *ret_finished = true;
        return 0;
    }
    if (should_scan_rows(x))
        return scan_rows(x, ret_finished);
    if (!goes_backward(x) || x->backward.is_listed)
        return scan_step(x, ret_finished);
    const int r = last_candidates_list(&x->backward, x->rows, reversed_position(x), x->q.rq->arena);
    end_step(x);
    return r < 0 || x->backward.is_listed ? r : scan_rows(x, ret_finished);
}

/* Takes steps until the candidates end or the result is full. */
static int co_fn scan_all(index_scan *x)
{
    bool finished = false;
    int r = 0;
    while (r == 0 && !finished && !x->page.out->more) {
        if (index_page_is_full(&x->page)) {
            index_page_end_early(&x->page);
            break;
        }
        r = take_step(x, &finished);
        if (!finished)
            env_yield_if_due(x->q.rq->env);
    }
    end_stale_run(x);
    return r;
}

int co_fn index_scan_run(index_plan *plan, read_result **ret)
{
    planned_clause *chosen = &plan->clauses[plan->chosen];
    const index_query *q = &chosen->q;
    arena step;
    request own = *q->rq;
    index_scan x = {.q = *q,
                    .plan = plan,
                    .rows = &chosen->rows,
                    .partitions = &chosen->partitions,
                    .dense.probe_at = FIRST_PROBE_AT};
    arena_init(&step, 4 << 10);
    arena_init(&x.ahead, 4 << 10);
    arena_init(&x.scratch, 4 << 10);
    own.arena = &step;
    x.q.rq = &own;
    *ret = arena_new(q->rq->arena, read_result);
    x.page = (index_page){q->cmd, q->rq->arena, *ret};
    int r = candidates_open(x.rows);
    if (r == 0)
        r = candidates_open(x.partitions);
    if (r == 0 && q->cmd->limit)
        r = scan_all(&x);
    last_candidates_done(&x.backward);
    row_cursors_done(&x.reader.cursors);
    arena_done(&x.ahead);
    arena_done(&x.scratch);
    arena_done(&step);
    return r;
}
