/* SELECT, executed: reads partition after partition or along the ring, page by page, filters,
 * projects or aggregates, and says where to go on. */
#include <sys/param.h>

#include "base/hash.h"
#include "cql/select/ann.h"
#include "cql/select/needed_cells.h"
#include "cql/select/paged_lists.h"
#include "cql/select/select_row.h"
#include "cql/statement/transact.h"
#include "cql/system/virtual.h"
#include "cql/terms/json_text.h"
#include "cql/where/partitions.h"
#include "cql/where/pivot.h"
#include "runtime/rare_path.h"

#define INTERNAL_PAGE_ROWS 5000 /* aggregates and filters read at most this much at a time */
#define SCRIPT_PAGE_ROWS 500    /* the same where users' functions are called */
#define INTERNAL_PAGE_BYTES (4u << 20)
#define PAGE_MAX_BYTES (64u << 20) /* whatever the page size, a page ends early after this */

enum { SPARE_GROWTH = 8, SPARE_MAX = 4096 }; /* of selection.spare */
enum { BATCH_MIN = 16 };
enum { OVERLAPPED_MAX = 32 }; /* the most partitions that are read from disk concurrently */

/* ---- reading ---- */

/* Whether rows that storage counts may not be rows of the answer: they may fail a filter, or be
 * parts of one row. */
static bool counts_itself(const selection *s)
{
    return s->n_filters || s->p->grouped || s->p->table->pivot_of;
}

/* Raises a limit by the spare rows. */
static uint32_t with_spare(const selection *s, uint32_t limit)
{
    return limit < UINT32_MAX - s->spare ? limit + s->spare : UINT32_MAX;
}

/* Returns how many rows a statement that filters or groups reads next. The first read takes twice
 * the rows that the statement can return, and adapt_batch sizes the later ones. If the filters only
 * repeat the index clauses, the first read takes no extra rows, because replicas may search long
 * for each further row. */
static uint32_t batch_rows(selection *s, uint32_t wanted, uint32_t page)
{
    const uint64_t rows = MIN(wanted, s->at.partition_limit);
    const index_clause *ix = &s->cmd.index;
    const bool is_likely_exact = ix->next || ix->other || (ix->value.p && s->cmd.reversed);
    const uint64_t first = is_likely_exact ? rows : MAX(2 * rows, BATCH_MIN);
    s->batch = (uint32_t)MIN(s->batch ? MAX(s->batch, BATCH_MIN) : first, page);
    return s->batch;
}

/* Sizes the next read after a read that ended at its limit and gave `taken` rows of the answer. Too
 * large a read is wasted on the rest of a partition that has reached PER PARTITION LIMIT, or on the
 * rows after the page. So the size is at most 1.5 times what the page needs at the same yield. */
static void adapt_batch(selection *s, const read_result *res, uint32_t taken)
{
    uint32_t last = res->n_partitions ? res->partitions[res->n_partitions - 1].n_rows : 0;
    if (!res->partition_finished && cursor_partition_is_full(&s->at) && last > res->live_rows / 2)
        s->batch /= 2;
    else
        s->batch *= s->n_rows ? 2 : 4;
    const uint64_t wanted = MIN(s->at.page_left, s->at.limit_left);
    if (taken)
        s->batch = (uint32_t)MIN(s->batch, wanted * res->live_rows / taken * 3 / 2 + BATCH_MIN);
}

/* Sets the limits of the next read. */
static void next_limits(selection *s)
{
    read_command *c = &s->cmd;
    bool filtered = s->n_filters || s->p->grouped;
    uint32_t most = s->at.page_left < s->at.limit_left ? s->at.page_left : s->at.limit_left;
    uint32_t page = s->x->s->n_functions ? SCRIPT_PAGE_ROWS : INTERNAL_PAGE_ROWS;
    bool internal = filtered || s->p->aggregate || (s->x->s->n_functions && most > page);
    c->limit = filtered ? batch_rows(s, most, page) : internal ? page : with_spare(s, most);
    if (internal || s->tombstones.narrowed)
        c->limit = thresholds_read_limit(s, c->limit);
    bool whole = counts_itself(s) || s->spare == SPARE_MAX;
    c->partition_limit = whole ? UINT32_MAX : with_spare(s, s->at.partition_limit);
    c->spare_rows = s->spare;
    c->static_only = s->p->one_per_partition && !s->spare && !s->at.clustering.p;
    c->max_bytes = INTERNAL_PAGE_BYTES;
    if (!s->at.keys && SURPRISE("replicas answer a scan with a small page"))
        c->max_bytes = SURPRISE_BYTES;
}

/* Counts the keys from the cursor's up to `end` against the table's rate limit, each only once. */
static int co_fn count_reads(selection *s, unsigned end)
{
    int r = 0;
    if (!s->at.keys || !s->p->table->options.rate_limits[RATE_READS].is_set)
        return 0;
    if (s->counted < s->at.key_at)
        s->counted = s->at.key_at;
    while (r == 0 && s->counted < end)
        r = coordinate_count_read(s->x->q->c, &s->x->rq, s->p->table, s->at.keys[s->counted++]);
    return r;
}

/* Reads the cursor's partition and the n - 1 that follow it, at the same time. */
static int co_fn read_together(selection *s, request *rq, unsigned n)
{
    exec *x = s->x;
    read_ahead *h = &s->ahead;
    h->first = s->at.key_at;
    h->n = n;
    h->results = arena_array(rq->arena, read_result *, n);
    read_command *each = arena_array(rq->arena, read_command, n);
    read_request *all = arena_array(rq->arena, read_request, n);
    for (unsigned i = 0; i < n; i++) {
        each[i] = s->cmd;
        each[i].key = s->at.keys[h->first + i];
        all[i] = (read_request){s->p->keyspace, &each[i], x->query->cl};
    }
    int r = count_reads(s, h->first + n);
    return r < 0 ? r : coordinate_reads(x->q->c, rq, all, n, h->results);
}

/* Reads n partitions at the same time, from the cursor's partition on. After a failure other than a
 * timeout, it reads the cursor's partition alone. The failure may concern a partition that the page
 * does not need, or the memory of all reads together. */
static int co_fn try_together(selection *s, unsigned n)
{
    request rq = s->x->rq;
    arena own;
    arena_init(&own, 4096);
    rq.arena = &own;
    int r = read_together(s, &rq, n);
    if (r == 0)
        arena_adopt(s->x->rq.arena, &own);
    arena_done(&own);
    if (r == 0 || r == ERR_READ_TIMEOUT)
        return r;
    s->ahead.has_failed = true;
    *rq.err = (err_info){0};
    return read_together(s, &s->x->rq, 1);
}

/* Estimates how many more partitions the page needs, from the last ones, which took `used` bytes.
 * Returns 1 for a table with a rate limit, which must not count partitions that the page does not
 * need. */
static unsigned partitions_expected(const selection *s, size_t used)
{
    const read_ahead *h = &s->ahead;
    uint64_t rows = 0;
    if (h->has_failed || s->p->table->options.rate_limits[RATE_READS].is_set)
        return 1;
    for (unsigned i = 0; i < h->n; i++)
        rows += h->results[i]->live_rows;
    const uint64_t by_rows = (s->cmd.limit - MIN(rows, s->cmd.limit)) * h->n / MAX(rows, 1);
    const uint64_t by_bytes = (uint64_t)INTERNAL_PAGE_BYTES * h->n / (used + 1);
    return (unsigned)MIN(MIN(by_rows, by_bytes), OVERLAPPED_MAX);
}

/* Reads the next partitions on a node without peers. It reads several at once only while reads wait
 * for the disk. The worker's clock shows a wait, because it advances only between loop
 * iterations. */
static int co_fn read_several_here(selection *s, unsigned left)
{
    request *rq = &s->x->rq;
    const unsigned n = MIN(s->ahead.next_n, left);
    const int64_t began_us = env_mono_us(rq->env);
    const size_t used = rq->arena->used;
    int r = n > 1 ? try_together(s, n) : read_together(s, rq, 1);
    const bool has_waited = r == 0 && env_mono_us(rq->env) != began_us;
    s->ahead.next_n = has_waited ? partitions_expected(s, rq->arena->used - used) : 1;
    return r;
}

/* The cursor's partition and some that follow it: first a few, for the limit may end it soon. */
static int co_fn read_several(selection *s)
{
    exec *x = s->x;
    const unsigned left = s->at.n_keys - s->at.key_at, most = 2 * s->ahead.n + 1;
    const unsigned useful = coordinator_reads_at_once(x->q->c, x->rq.env);
    return useful == 1 ? read_several_here(s, left)
                       : read_together(s, &x->rq, MIN(MIN(left, most), useful));
}

static int co_fn read_whole_partition(selection *s, read_result **ret)
{
    read_ahead *h = &s->ahead;
    unsigned at = s->at.key_at;
    int r = at < h->first + h->n ? 0 : read_several(s);
    if (r == 0)
        *ret = h->results[at - h->first];
    return r;
}

static int co_fn select_read(selection *s, arena *a, read_result **ret)
{
    exec *x = s->x;
    request rq = x->rq;
    read_request q = {s->p->keyspace, &s->cmd, x->query->cl};
    rq.arena = a;
    if (x->transaction) /* which has counted its reads */
        return transaction_read(x->transaction, &rq, &s->cmd, ret);
    int r = count_reads(s, s->at.key_at + 1);
    if (r < 0)
        return r;
    if (s->p->table->pivot_of)
        return pivot_read(x, &rq, &q, s->p->table, ret);
    if (s->at.n_keys > 1 && !s->at.key.p && !s->scratch)
        return read_whole_partition(s, ret);
    return slice_window_applies(&s->cmd) ? slice_window_read(x->q->c, &rq, &q, ret)
                                         : coordinate_read(x->q->c, &rq, &q, ret);
}

/* Whether the result has a live row, static or not. */
static bool has_live_row(const read_result *res, int64_t now_s)
{
    for (uint32_t i = 0; i < res->n_partitions; i++) {
        const partition *p = &res->partitions[i];
        if (selection_any_live_row(p, now_s) ||
            (p->static_row && row_is_live(p->static_row, now_s)))
            return true;
    }
    return false;
}

/* Removes the cells of dropped columns from a result. Replicas count a row that has no other cells,
 * so if such rows have used up a limit, the following reads get higher limits. Returns whether this
 * read must be repeated with them. */
static bool forget_dropped(selection *s, read_result *res)
{
    if (!s->x->transaction) /* which has removed them */
        read_result_forget_dropped(s->p->table, &s->cmd, res);
    bool fruitless = res->live_rows >= s->cmd.limit && !has_live_row(res, s->x->now_s);
    if (s->spare == SPARE_MAX || !(res->lacks_rows || fruitless))
        return false;
    s->spare = s->spare ? s->spare * SPARE_GROWTH : SPARE_GROWTH;
    s->ahead.n = 0;
    return res->lacks_rows;
}

/* One read from the cursor's position, without the cells of dropped columns. */
static int co_fn read_existing(selection *s, arena *a, read_result **ret)
{
    int r = select_read(s, a, ret);
    while (r == 0 && s->p->table->n_dropped && forget_dropped(s, *ret)) {
        next_limits(s);
        r = select_read(s, a, ret);
    }
    return r;
}

/* Reads the next rows, and counts their tombstones. */
static int co_fn read_selected(selection *s, arena *a, read_result **ret)
{
    exec *x = s->x;
    read_command *c = &s->cmd;
    if (s->at.keys)
        c->key = s->at.keys[s->at.key_at];
    next_limits(s);
    c->resume_key = s->at.key;
    c->resume_clustering = s->at.clustering;
    c->resume_partition_rows = counts_itself(s) ? 0 : s->at.partition_rows;
    if (virtual_answers(x, s->p->table))
        return virtual_read(x, s->p->table, c, a, ret);
    int r = read_existing(s, a, ret);
    if (r == 0 && !(*ret)->tombstones && !(*ret)->more && !c->tombstones_before)
        return 0; /* nothing to count */
    while (thresholds_narrow(s, r, r == 0 ? *ret : NULL)) {
        s->ahead.n = 0;
        next_limits(s);
        r = read_existing(s, a, ret);
    }
    if (r == 0)
        thresholds_count(s, *ret);
    return r;
}

/* A page may end with rows that were not taken: go on after the last one read. When all of it was
 * read and no row of it lives, there is nothing to go on with. */
static void pass_partition(selection *s, const partition *part, bool unfinished)
{
    bool over = !unfinished && !selection_any_live_row(part, s->x->now_s);
    if (over || cursor_partition_is_full(&s->at))
        s->at.clustering = BYTES_NULL;
    else if (part->n_rows && !s->cmd.static_only)
        s->at.clustering = part->rows[part->n_rows - 1]->clustering;
}

static int select_take_answer(selection *s, const read_result *res, arena *a)
{
    const uint32_t page_left = s->at.page_left;
    for (uint32_t i = 0; i < res->n_partitions; i++) {
        bool unfinished = res->more && !res->partition_finished && i + 1 == res->n_partitions;
        int r = selection_take(s, &res->partitions[i], unfinished, a, &s->at.stopped);
        if (r < 0 || s->at.stopped)
            return r;
        pass_partition(s, &res->partitions[i], unfinished);
    }
    if (s->batch && res->more)
        adapt_batch(s, res, page_left - s->at.page_left);
    thresholds_advance(s, cursor_advance(&s->at, res));
    s->at.stopped = cursor_is_full(&s->at) && !s->at.finished;
    return 0;
}

/* Reads once, and takes the rows. After a read that found rows, the next one has fewer spare rows,
 * so one partition with many vanished rows does not raise the cost of all that follow it. */
static int co_fn select_page(selection *s, arena *a)
{
    read_result *res;
    int r = read_selected(s, a, &res);
    if (r < 0)
        return r;
    if (s->spare && has_live_row(res, s->x->now_s)) {
        s->spare /= SPARE_GROWTH;
        s->ahead.n = 0;
    }
    if (!s->cap && res->live_rows && !s->p->aggregate && !s->p->grouped && !s->n_filters)
        r = selection_expect(s, res->live_rows);
    return r < 0 ? r : select_take_answer(s, res, a);
}

/* Reads a page into a temporary arena. Only what selection_keep has copied outlives the call. */
static int co_fn select_scratch_page(selection *s)
{
    arena page;
    arena_init(&page, 64 * 1024);
    int r = select_page(s, &page);
    if (r == 0) {
        s->at.key = selection_keep(s, s->at.key);
        s->at.clustering = selection_keep(s, s->at.clustering);
    }
    arena_done(&page);
    return r;
}

static bool is_paged(const selection *s)
{
    return s->x->query->page_size > 0 && !s->p->aggregate && !s->p->sort_rows;
}

static uint64_t hash_query(const selection *s)
{
    const exec *x = s->x;
    uint64_t h = hash_fast(x->s->ast->text) ^ hash_fast(uuid_bytes(&s->p->table->id));
    for (unsigned i = 0; i < x->n_values; i++)
        h = h * 31 + hash_fast(x->values[i]);
    return h + (uint64_t)x->query->page_size;
}

/* Returns false if the page never becomes short. Applications rely on the isolation of a page that
 * they read by key, so scans yield first, and a transaction or a serial read does not. */
static bool get_short_page_rule(const selection *s, short_page_rule *ret)
{
    const exec *x = s->x;
    if (!x->rq.account || !x->rq.work || !is_paged(s) || x->transaction ||
        consistency_is_serial(x->query->cl))
        return false;
    *ret = (short_page_rule){x->rq.account->budget->shared_max / (s->at.keys ? 2 : 4)};
    if (!x->query->paging_state.p) {
        ret->query = hash_query(s);
        ret->known_paged = &x->q->known_paged[ret->query % ARRAY_LEN(x->q->known_paged)];
    }
    return true;
}

static void note_further_page(const selection *s)
{
    short_page_rule rule;
    if (get_short_page_rule(s, &rule) && rule.known_paged && *rule.known_paged != rule.query)
        *rule.known_paged = rule.query;
}

/* A page leaves most of the request's memory limit to its last read and to JSON. The request had
 * `used_before` bytes before it read the page. */
static bool page_is_large(const selection *s, size_t used_before)
{
    const request *rq = &s->x->rq;
    size_t most = rq->account ? rq->account->budget->request_max / 8 : PAGE_MAX_BYTES;
    if (request_has_short_pages(rq))
        most = MIN(most, used_before + SHORT_ANSWER_BYTES);
    return is_paged(s) && s->n_rows &&
           (rq->arena->used > MIN(most, PAGE_MAX_BYTES) ||
            SURPRISE("a page for a client ends early"));
}

/* Ends the page as soon as the next page can resume correctly. The next page could not continue an
 * open group, so that group becomes the last of this page. Nor would it know that a partition has
 * rows if none was taken, and it might then return the static row. */
static void end_page_early(selection *s)
{
    if (s->group_open)
        s->at.page_left = 1;
    else if (!s->p->static_alone || !s->has_rows || s->at.partition_rows || !s->at.clustering.p)
        s->at.stopped = true;
}

static bool reads_on(const selection *s)
{
    return !s->at.finished && !s->at.stopped && !cursor_is_full(&s->at);
}

/* Reads of what is in memory do not suspend by themselves, and a statement may ask for many. */
static int co_fn select_pages(selection *s)
{
    request_work *work = s->x->rq.work;
    const size_t used_before = s->x->rq.arena->used;
    int r = 0;
    short_page_rule rule;
    if (get_short_page_rule(s, &rule))
        work->admission.short_pages = &rule;
    if (s->p->narrow && !s->x->transaction && !s->cmd.index.value.p)
        s->cmd.columns = needed_cells_bind(s->p, s->x);
    if (!s->x->transaction)
        s->cmd.valued = s->p->valued;
    while (r == 0 && reads_on(s)) {
        r = s->scratch ? select_scratch_page(s) : select_page(s, s->x->rq.arena);
        if (r == 0 && reads_on(s)) {
            if (page_is_large(s, used_before))
                end_page_early(s);
            r = request_checkpoint(&s->x->rq);
        }
        s->x->script_steps = 0;
        s->x->script_ns = 0;
    }
    if (work)
        work->admission.short_pages = NULL;
    return r;
}

/* ---- results ---- */

typedef struct sort_item {
    bytes order;
    const bytes *values;
} sort_item;

typedef struct sorting {
    selection *s;
    int result;
} sorting;

/* Rows that ORDER BY does not tell apart stay as they were read: by key, then clustering. After an
 * error that holds for all rows, which ends the sort quickly. */
static int co_fn cmp_items(const void *a, const void *b, void *arg)
{
    const sort_item *x = a, *y = b;
    sorting *o = arg;
    if (o->result == 0)
        o->result = pace_check(&o->s->x->pace, &o->s->x->rq, x->order.n / 8);
    int c = o->result == 0 ? bytes_cmp(x->order, y->order) : 0;
    if (c)
        return o->s->p->reversed ? -c : c;
    return (x->values > y->values) - (x->values < y->values);
}

/* ORDER BY over several partitions. */
static int co_fn sort_result(selection *s)
{
    unsigned width = s->p->n_columns;
    sort_item *items = arena_array(s->x->rq.arena, sort_item, s->n_rows + 1);
    bytes *out = arena_array(s->x->rq.arena, bytes, s->n_rows * width + 1);
    for (size_t i = 0; i < s->n_rows; i++)
        items[i] = (sort_item){s->order[i], s->values + i * width};
    sorting o = {s, 0};
    qsort_r(items, s->n_rows, sizeof *items, cmp_items, &o);
    for (size_t i = 0; i < s->n_rows; i++)
        memcpy(out + i * width, items[i].values, width * sizeof *out);
    s->values = out;
    if (s->n_rows > s->at.limit_left)
        s->n_rows = s->at.limit_left;
    return o.result;
}

/* What precedes each column's value in a row's object. */
static const bytes *json_labels(const select_plan *p, arena *a)
{
    bytes *labels = arena_array(a, bytes, p->n_columns);
    for (unsigned k = 0; k < p->n_columns; k++) {
        buf label = {0};
        buf_str(&label, k ? ", " : "{");
        json_write_name(&label, p->specs[k].name);
        buf_str(&label, ": ");
        labels[k] = buf_finish(&label, a);
    }
    return labels;
}

/* Each row becomes one object. */
static int co_fn row_to_json(exec *x, const select_plan *p, const bytes *labels,
                             const bytes *values, bytes *ret)
{
    json_text t;
    json_text_begin(&t, &x->rq);
    for (unsigned k = 0; k < p->n_columns && t.writer.result == 0; k++) {
        buf_bytes(&t.text, labels[k]);
        json_writer_put(&t.writer, p->specs[k].type, values[k]);
    }
    buf_str(&t.text, "}");
    return json_text_end(&t, ret);
}

static int co_fn rows_to_json(exec *x, const select_plan *p, cql_result *ret)
{
    bytes *out = arena_array(x->rq.arena, bytes, ret->n_rows + 1);
    const bytes *labels = json_labels(p, x->rq.arena);
    int r = 0;
    for (size_t i = 0; i < ret->n_rows && r == 0; i++) {
        r = row_to_json(x, p, labels, ret->values + i * p->n_columns, &out[i]);
        if (r == 0)
            r = pace_check(&x->pace, &x->rq, 16 * out[i].n);
    }
    ret->n_columns = 1;
    ret->columns = p->json;
    ret->values = out;
    return r;
}

static bool restricts_partitions(const restrictions *w)
{
    bool any = w->has_token || (w->indexed && w->indexed->columns[0]->kind == COLUMN_PARTITION);
    for (unsigned i = 0; i < w->n_compared; i++)
        any |= w->compared[i]->columns[0]->kind == COLUMN_PARTITION;
    return any;
}

/* As in Cassandra, a token range or a filter on the partition key is enough to avoid the warning.
 */
static void warn_aggregate(exec *x, const select_plan *p)
{
    if (p->where.key_single || p->table->flags & TABLE_VIRTUAL)
        return;
    if (p->where.key_complete)
        exec_warn(x, "Aggregation query used on multiple partition keys (IN restriction)");
    else if (!restricts_partitions(&p->where))
        exec_warn(x, "Aggregation query used without partition key");
}

/* Whether to hand out a paging state. As in Cassandra, a full page promises another one, even where
 * nothing follows; only the end of a partition asked for by its key is known for certain when that
 * had its limit, or cannot have more rows. */
static bool promises_more(const selection *s)
{
    const select_plan *p = s->p;
    const cursor *c = &s->at;
    if (p->aggregate || p->sort_rows || p->ann_index || !c->limit_left)
        return false;
    if (c->stopped || c->page_left)
        return c->stopped;
    return !c->keys || (p->table->n_clustering && c->clustering.p && !cursor_partition_is_full(c));
}

/* ---- transactional tables ---- */

typedef struct ordered_select {
    const select_plan *p;
    cql_result *result;
} ordered_select;

static int add_partitions(exec *x, void *arg)
{
    const ordered_select *s = arg;
    return restrictions_add_partitions(&s->p->where, x, RATE_READS, &(partition_keys){0});
}

static int co_fn evaluate(exec *x, void *arg, mutations *ret)
{
    const ordered_select *s = arg;
    (void)ret;
    return execute_select(x, s->p, s->result);
}

/* A page of a read by key is a transaction. */
static int co_fn select_by_key(exec *x, const select_plan *p, cql_result *ret)
{
    return exec_transact(x, &(transact){add_partitions, evaluate, &(ordered_select){p, ret}, true});
}

/* A scan cannot be one, but reads a quorum. */
static int co_fn select_at(exec *x, const select_plan *p, consistency cl, cql_result *ret)
{
    const query *given = x->query;
    query raised = *given;
    raised.cl = cl;
    x->query = &raised;
    int r = execute_select(x, p, ret);
    x->query = given;
    return r;
}

/* The general path: any number of partitions, rows and pages. */
static int co_fn select_rows(exec *x, const select_plan *p, cql_result *ret)
{
    selection s = {.x = x, .p = p, .scratch = p->aggregate || p->grouped};
    int r = selection_begin(&s);
    if (r == 0 && s.at.n_keys > 1 && s.at.key_at < s.at.n_keys && !x->transaction)
        r = coordinator_check_keys(x->q->c, &x->rq, p->table, s.at.keys + s.at.key_at,
                                   s.at.n_keys - s.at.key_at);
    if (r == 0 && p->ann_index)
        r = count_reads(&s, s.at.n_keys);
    if (r == 0)
        r = p->ann_index ? select_nearest(&s) : select_pages(&s);
    if (r == 0)
        r = selection_end(&s);
    if (r == 0 && p->sort_rows)
        r = request_reserve(&x->rq, s.n_rows * (sizeof(sort_item) + p->n_columns * sizeof(bytes)));
    if (r == 0 && p->sort_rows)
        r = sort_result(&s);
    if (r < 0)
        return r;
    ret->kind = RESULT_ROWS;
    ret->n_columns = p->n_columns;
    ret->columns = p->specs;
    ret->n_rows = s.n_rows;
    ret->values = s.values;
    ret->paging_state = promises_more(&s) ? cursor_state(&s.at, x->rq.arena) : BYTES_NULL;
    if (ret->paging_state.p)
        note_further_page(&s);
    if (ret->paging_state.p && !s.has_kept_lists)
        paged_lists_keep(&s);
    else if (!ret->paging_state.p && s.has_kept_lists)
        paged_lists_forget(&s);
    if (p->aggregate || p->grouped)
        warn_aggregate(x, p);
    if (s.tombstones.most && s.cmd.from_client)
        warn_of_tombstones(x, s.tombstones.live_rows, s.tombstones.most);
    return p->json ? rows_to_json(x, p, ret) : 0;
}

int co_fn execute_select(exec *x, const select_plan *p, cql_result *ret)
{
    must(p && p->table);
    if (x->query->cl == CL_ANY)
        return err_set(x->rq.err, ERR_INVALID, "ANY ConsistencyLevel is only supported for writes");
    if (transaction_orders_read(p->table, x->query->cl) && !x->transaction && !p->ann_index) {
        consistency of_scans = transaction_read_level(x->query->cl, false);
        if (p->where.key_complete)
            return select_by_key(x, p, ret);
        if (of_scans != x->query->cl)
            return select_at(x, p, of_scans, ret);
    }
    return select_row_applies(x, p) ? select_row(x, p, ret) : select_rows(x, p, ret);
}
