/* get_range_slices and get_paged_slice: rows in the order of the ring.
 *
 * A KeyRange becomes one interval of storage keys, or two when a range of tokens goes round. Rows
 * are read in pages until enough of them are whole: a row may begin on one page and end on the
 * next. A row that has none of the columns asked for is answered, too, without any: where there may
 * be such, the keys are read first.
 */
#include "base/map.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/calls/masking.h"
#include "server/thrift/columns/checks.h"

enum { RANGE_PAGE_ROWS = 4096 };

typedef struct range_read {
    thrift_target target;
    column_query query;
    const thrift_list_index_expression *filter; /* rows that do not match are left out; or NULL */
    uint32_t count;                             /* rows asked for */
    uint64_t budget;                            /* columns asked for, in all rows together */
    uint64_t spent;                             /* in whole rows */
    thrift_list_key_slice out;
    column_collector row; /* the one being read */
    bytes key;            /* its key, or null */
} range_read;

/* ---- the interval ---- */

/* What precedes, or follows, everything of a partition. */
static bytes key_bound(thrift_context *x, bytes key, bool past)
{
    buf *b = thrift_scratch(x);
    b->n = 0;
    key_encode_partition(x->node->info.partitioner, key, b);
    if (past)
        buf_u8(b, 0xff);
    return arena_copy(x->rq.arena, buf_view(b));
}

static int range_token_bound(thrift_context *x, bytes text, bytes *ret_token, bytes *ret)
{
    partitioner p = x->node->info.partitioner;
    buf *b = thrift_scratch(x);
    int r = token_from_text(p, text, x->rq.arena, ret_token, x->rq.err);
    if (r < 0)
        return r;
    b->n = 0;
    key_encode_token_bound(p, *ret_token, true, b);
    *ret = arena_copy(x->rq.arena, buf_view(b));
    return 0;
}

static bool is_minimum(thrift_context *x, bytes token)
{
    return bytes_eq(token, token_minimum(x->node->info.partitioner));
}

/* Both ends by tokens: (start, end], round the ring when it must. */
static int token_intervals(thrift_context *x, const thrift_key_range *r, key_range ret[2],
                           unsigned *ret_n)
{
    bytes start, end, from, to;
    int e = range_token_bound(x, r->start_token, &start, &from);
    if (e == 0)
        e = range_token_bound(x, r->end_token, &end, &to);
    if (e < 0)
        return e;
    bool to_the_end = is_minimum(x, end);
    *ret_n = 1;
    ret[0] = (key_range){is_minimum(x, start) ? BYTES_NULL : from, to_the_end ? BYTES_NULL : to};
    if (!to_the_end && bytes_cmp(start, end) >= 0) {
        ret[0].to = BYTES_NULL;
        ret[1] = (key_range){BYTES_NULL, to};
        *ret_n = 2;
    }
    return 0;
}

static int check_order(thrift_context *x, key_range i, const char *end)
{
    if (!i.from.p || !i.to.p || bytes_cmp(i.from, i.to) <= 0)
        return 0;
    return err_set(x->rq.err, ERR_INVALID,
                   "start key's token sorts after end %s token.  this is not allowed; you probably "
                   "should not specify end key at all except with an ordered partitioner",
                   end);
}

static int intervals_of(thrift_context *x, const thrift_key_range *r, key_range ret[2],
                        unsigned *ret_n)
{
    bytes token;
    *ret_n = 1;
    if (r->start_token.p)
        return token_intervals(x, r, ret, ret_n);
    ret[0] =
        (key_range){r->start_key.n ? key_bound(x, r->start_key, false) : BYTES_NULL, BYTES_NULL};
    if (r->end_key.p) {
        ret[0].to = r->end_key.n ? key_bound(x, r->end_key, true) : BYTES_NULL;
        return check_order(x, ret[0], "key's");
    }
    int e = range_token_bound(x, r->end_token, &token, &ret[0].to);
    if (e == 0 && is_minimum(x, token))
        ret[0].to = BYTES_NULL;
    return e < 0 ? e : check_order(x, ret[0], "token's");
}

/* ---- rows ---- */

/* Columns are counted, not the super columns that they are in. */
static uint64_t count_columns(const thrift_list_column_or_super_column *all)
{
    uint64_t n = 0;
    for (size_t i = 0; i < all->n; i++)
        n += all->v[i].super_column           ? all->v[i].super_column->columns.n
             : all->v[i].counter_super_column ? all->v[i].counter_super_column->columns.n
                                              : 1;
    return n;
}

static int co_fn add_row(thrift_context *x, range_read *g, thrift_key_slice row)
{
    bool matches = true;
    int r = g->filter ? thrift_row_matches(x, &g->target, row.key, g->filter, &matches) : 0;
    if (!matches || r < 0)
        return r;
    uint64_t columns = count_columns(&row.columns);
    g->out.v = arena_grow(x->rq.arena, g->out.v, (uint32_t)g->out.n, sizeof *g->out.v);
    g->out.v[g->out.n++] = row;
    g->spent += columns;
    return 0;
}

static int co_fn end_row(thrift_context *x, range_read *g)
{
    if (!g->key.p)
        return 0;
    column_collector_end(&g->row);
    int r = add_row(x, g, (thrift_key_slice){.key = g->key, .columns = g->row.out});
    g->key = BYTES_NULL;
    return r;
}

/* 0: enough rows are whole. */
static int co_fn range_take_partition(thrift_context *x, range_read *g, const partition *p,
                                      int64_t now_s)
{
    if (!g->key.p || !bytes_eq(g->key, p->key)) {
        int r = end_row(x, g);
        if (r < 0 || g->out.n >= g->count)
            return r;
        g->key = p->key;
        column_collector_init(&g->row, &g->query, now_s, x->rq.arena);
    }
    column_collect(&g->row, p);
    return 1;
}

static void range_resume_after(read_command *cmd, const read_result *r)
{
    const partition *p = &r->partitions[r->n_partitions - 1];
    bool same = cmd->resume_key.p && bytes_eq(cmd->resume_key, p->key);
    uint32_t before = same ? cmd->resume_partition_rows : 0;
    cmd->resume_key = p->key;
    cmd->resume_clustering =
        r->partition_finished || !p->n_rows ? BYTES_NULL : p->rows[p->n_rows - 1]->clustering;
    cmd->resume_partition_rows = before + thrift_live_rows(p, cmd->now_s);
}

static uint64_t columns_left(const range_read *g)
{
    uint64_t have = g->spent + (g->key.p ? count_columns(&g->row.out) : 0);
    return have < g->budget ? g->budget - have : 0;
}

static uint32_t range_page_limit(const range_read *g, const read_command *cmd)
{
    uint64_t wanted = (uint64_t)(g->count - g->out.n) * cmd->partition_limit;
    uint64_t left = columns_left(g);
    wanted = wanted < left ? wanted : left;
    return wanted < RANGE_PAGE_ROWS ? (uint32_t)wanted : RANGE_PAGE_ROWS;
}

static int co_fn read_interval(thrift_context *x, range_read *g, key_range interval)
{
    read_command cmd = thrift_read_command(x, &g->query, BYTES_NULL);
    read_result *result;
    cmd.from = interval.from;
    cmd.to = interval.to;
    for (;;) {
        cmd.limit = range_page_limit(g, &cmd);
        int r = thrift_read(x, &g->target, &cmd, x->rq.arena, &result);
        if (r < 0)
            return r;
        for (uint32_t i = 0; i < result->n_partitions; i++)
            if ((r = range_take_partition(x, g, &result->partitions[i], cmd.now_s)) <= 0)
                return r;
        if (!result->more || !result->n_partitions || columns_left(g) == 0)
            break;
        range_resume_after(&cmd, result);
        if (!cmd.resume_clustering.p) {
            r = end_row(x, g);
            if (r < 0 || g->out.n >= g->count)
                return r;
        }
    }
    return end_row(x, g);
}

/* ---- rows without any of the columns ---- */

/* The next keys of the interval, at most as many as rows are missing. */
static int co_fn read_keys(thrift_context *x, const range_read *g, key_range interval,
                           read_result **ret)
{
    size_t missing = g->count - g->out.n;
    read_command cmd = {
        .table = g->target.layout.table->id,
        .partitioner = x->node->info.partitioner,
        .from = interval.from,
        .to = interval.to,
        .static_only = true,
        .with_static = table_has_static(g->target.layout.table),
        .partition_limit = 1,
        .limit = missing < RANGE_PAGE_ROWS ? (uint32_t)missing : RANGE_PAGE_ROWS,
        .now_s = thrift_now_s(x),
    };
    return thrift_read(x, &g->target, &cmd, x->rq.arena, ret);
}

/* Each key, with the columns that were found for it. */
static int co_fn join_rows(thrift_context *x, range_read *g, const read_result *keys,
                           const thrift_list_key_slice *found)
{
    map by_key = {0};
    int r = 0;
    for (size_t i = 0; i < found->n; i++)
        map_put(&by_key, found->v[i].key, &found->v[i]);
    for (uint32_t i = 0; i < keys->n_partitions && r == 0 && g->out.n < g->count; i++) {
        bytes key = keys->partitions[i].key;
        const thrift_key_slice *row = map_get(&by_key, key);
        r = add_row(x, g, row ? *row : (thrift_key_slice){.key = key});
    }
    map_done(&by_key);
    return r;
}

static int co_fn read_all_rows(thrift_context *x, range_read *g, key_range interval)
{
    read_result *keys;
    int r;
    do {
        range_read part = {
            .target = g->target, .query = g->query, .count = UINT32_MAX, .budget = UINT64_MAX};
        r = read_keys(x, g, interval, &keys);
        if (r < 0 || !keys->n_partitions)
            return r;
        bytes last = key_bound(x, keys->partitions[keys->n_partitions - 1].key, true);
        if (part.query.count && (part.query.n_slices || part.query.n_declared))
            r = read_interval(x, &part, (key_range){interval.from, last});
        if (r == 0)
            r = join_rows(x, g, keys, &part.out);
        interval.from = last;
    } while (r == 0 && keys->more && g->out.n < g->count);
    return r;
}

static int co_fn read_key_range(thrift_context *x, range_read *g, const thrift_key_range *range)
{
    key_range intervals[2];
    unsigned n;
    int r = intervals_of(x, range, intervals, &n);
    for (unsigned i = 0; i < n && r == 0 && g->out.n < g->count; i++)
        r = g->query.whole ? read_interval(x, g, intervals[i]) : read_all_rows(x, g, intervals[i]);
    return r;
}

int co_fn thrift_read_range(thrift_context *x, const thrift_target *t, const column_query *q,
                            const thrift_key_range *range, thrift_list_key_slice *ret)
{
    range_read g = {.target = *t,
                    .query = *q,
                    .filter = range->row_filter.n ? &range->row_filter : NULL,
                    .count = (uint32_t)range->count,
                    .budget = UINT64_MAX};
    int r = thrift_check_comparisons(x, t, &range->row_filter);
    if (r == 0)
        r = read_key_range(x, &g, range);
    *ret = g.out;
    return r;
}

static int check_range_call(thrift_context *x, const column_layout *v,
                            const thrift_get_range_slices_args *args)
{
    bytes super = args->column_parent.super_column;
    int r = thrift_check_parent(v, super, x->rq.err);
    if (r == 0)
        r = thrift_check_predicate(v, super, &args->predicate, x->rq.err);
    if (r == 0)
        r = thrift_check_key_range(&args->range, x->rq.err);
    return r == 0 ? thrift_check_expressions(v, &args->range.row_filter, x->rq.err) : r;
}

int thrift_call_get_range_slices(thrift_context *x)
{
    const thrift_get_range_slices_args *args = x->call->args;
    thrift_get_range_slices_reply reply = {.has_success = true};
    thrift_target t;
    column_query q;
    int r =
        thrift_open(x, args->column_parent.column_family, args->consistency_level, THRIFT_READ, &t);
    if (r == 0)
        r = check_range_call(x, &t.layout, args);
    if (r == 0) {
        column_query_init(&q, &t.layout, args->column_parent.super_column, &args->predicate);
        r = thrift_read_range(x, &t, &q, &args->range, &reply.success);
    }
    if (r == 0)
        thrift_answer(x, &reply);
    return r;
}

/* ---- get_paged_slice: so many columns, from a place in the first row on ---- */

static void query_from(range_read *g, bytes start)
{
    thrift_slice_range all = thrift_slice_range_default;
    thrift_slice_predicate p = {.slice_range = &all};
    all.start = start;
    all.finish = BYTES_EMPTY;
    all.count = (int32_t)g->budget;
    column_query_init(&g->query, &g->target.layout, BYTES_NULL, &p);
}

/* How many columns of a super column there may be, at most left. */
static uint64_t cut_super(thrift_column_or_super_column *c, uint64_t left)
{
    size_t *n = c->super_column           ? &c->super_column->columns.n
                : c->counter_super_column ? &c->counter_super_column->columns.n
                                          : NULL;
    if (n && *n > left)
        *n = left;
    return n ? *n : 1;
}

/* Pages count rows of storage: declared columns may have come beyond the budget, and a super column
 * ends where a page does. */
static void cut_to_budget(range_read *g)
{
    uint64_t left = g->budget;
    size_t n = 0;
    for (; n < g->out.n && left; n++) {
        thrift_list_column_or_super_column *columns = &g->out.v[n].columns;
        size_t kept = 0;
        for (; kept < columns->n && left; kept++)
            left -= cut_super(&columns->v[kept], left);
        columns->n = kept;
    }
    g->out.n = n;
}

static int co_fn read_paged(thrift_context *x, range_read *g, const thrift_key_range *range,
                            bytes start)
{
    key_range intervals[2];
    unsigned n;
    int r = intervals_of(x, range, intervals, &n);
    if (r == 0 && start.n) {
        key_range first = {intervals[0].from, key_bound(x, range->start_key, true)};
        query_from(g, start);
        r = read_interval(x, g, first);
        intervals[0].from = first.to;
    }
    query_from(g, BYTES_EMPTY);
    for (unsigned i = 0; i < n && r == 0; i++)
        if (columns_left(g))
            r = read_interval(x, g, intervals[i]);
    cut_to_budget(g);
    return r;
}

static int check_paged_call(thrift_context *x, const column_layout *v,
                            const thrift_get_paged_slice_args *args)
{
    const thrift_key_range *range = &args->range;
    bytes start = args->start_column;
    int r = thrift_check_key_range(range, x->rq.err);
    if (r == 0 && range->row_filter.n)
        r = err_set(x->rq.err, ERR_INVALID,
                    "Cross-row paging is not supported along with index clauses");
    if (r == 0 && start.n && !(range->start_key.p && range->start_key.n))
        r = err_set(x->rq.err, ERR_INVALID,
                    "If a start column is provided, so must the start key be");
    return r == 0 && start.n ? column_check_name(v, BYTES_NULL, start, true, x->rq.err) : r;
}

int thrift_call_get_paged_slice(thrift_context *x)
{
    const thrift_get_paged_slice_args *args = x->call->args;
    range_read g = {.count = UINT32_MAX, .budget = (uint64_t)args->range.count};
    int r = thrift_open(x, args->column_family, args->consistency_level, THRIFT_READ, &g.target);
    if (r == 0)
        r = check_paged_call(x, &g.target.layout, args);
    if (r == 0)
        r = read_paged(x, &g, &args->range, args->start_column);
    if (r == 0)
        thrift_answer(x, &(thrift_get_paged_slice_reply){.has_success = true, .success = g.out});
    return r;
}
