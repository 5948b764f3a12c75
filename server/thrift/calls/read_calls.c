/* Reads of rows whose keys are given: get, get_slice, get_count, and those of many keys. */
#include <sys/param.h>

#include "base/map.h"
#include "coordinator/order/transaction/transaction.h"
#include "model/schema/table_entry.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/calls/masking.h"
#include "server/thrift/columns/checks.h"

enum { PAGE_ROWS = 1024, PAGE_BYTES = 4 << 20, LIMIT_GROWTH = 8 };

read_command thrift_read_command(thrift_context *x, const column_query *q, bytes key)
{
    read_command c = {
        .table = q->layout->table->id,
        .partitioner = x->node->info.partitioner,
        .key = key,
        .limit = UINT32_MAX,
        .now_s = thrift_now_s(x),
    };
    column_query_apply(q, &c);
    return c;
}

/* Reads without the cells of dropped columns, which a column family keeps as undeclared ones.
 * Replicas count a row that has no other cells, so if such rows have used up the limit of a
 * partition, this read and the command's later ones get a higher limit. */
static int co_fn read_existing(thrift_context *x, const thrift_target *t, request *rq,
                               read_command *cmd, read_result **ret)
{
    read_request q = {t->keyspace, cmd, t->cl};
    if (transaction_orders_read(t->layout.table, q.cl))
        q.cl = transaction_read_level(q.cl, cmd->key.p);
    for (;;) {
        int r = coordinate_read(x->node->coordinator, rq, &q, ret);
        if (r < 0 || t->layout.shape != SHAPE_CELLS)
            return r;
        read_result_forget_dropped(t->layout.table, cmd, *ret);
        if (!(*ret)->lacks_rows || cmd->static_only)
            return 0;
        uint32_t raised = MIN((uint64_t)cmd->partition_limit * LIMIT_GROWTH, UINT32_MAX);
        cmd->spare_rows += raised - cmd->partition_limit;
        cmd->partition_limit = raised;
        if (cmd->key.p)
            cmd->limit = MAX(cmd->limit, MIN(raised, PAGE_ROWS));
    }
}

/* Reads one page, and hides what the client must not see: dropped columns and masked values. */
int co_fn thrift_read(thrift_context *x, const thrift_target *t, read_command *cmd, arena *a,
                      read_result **ret)
{
    uint64_t warn = (uint64_t)x->node->config->tombstone_warn_threshold;
    uint64_t before = cmd->tombstones_before;
    request rq = x->rq;
    rq.arena = a;
    cmd->max_bytes = PAGE_BYTES;
    int r = rq.arena != x->rq.arena || a->used > ACCOUNT_ALLOWANCE ? request_checkpoint(&rq) : 0;
    if (r == 0 && cmd->key.p && !cmd->resume_key.p && !t->is_internal &&
        t->layout.table->options.rate_limits[RATE_READS].is_set)
        r = coordinate_count_read(x->node->coordinator, &rq, t->layout.table, cmd->key);
    if (r == 0)
        r = read_existing(x, t, &rq, cmd, ret);
    if (r < 0)
        return r;
    if (before <= warn && before + (*ret)->tombstones > warn)
        log_warn(x->rq.env->log,
                 "Read %u live rows and %llu tombstone cells of %s.%s (see "
                 "tombstone_warn_threshold)",
                 cmd->live_before + (*ret)->live_rows,
                 (unsigned long long)before + (*ret)->tombstones, t->keyspace->name,
                 t->layout.table->name);
    read_command_went_on(cmd, *ret);
    return t->masks ? thrift_apply_masks(x, t, a, *ret) : 0;
}

uint32_t thrift_live_rows(const partition *p, int64_t now_s)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < p->n_rows; i++)
        n += row_is_live(p->rows[i], now_s);
    return n;
}

/* Continues after the last row of the result. */
static void row_resume_after(read_command *cmd, const read_result *r)
{
    const partition *p = &r->partitions[r->n_partitions - 1];
    cmd->resume_key = cmd->key;
    cmd->resume_clustering = p->rows[p->n_rows - 1]->clustering;
    cmd->resume_partition_rows += thrift_live_rows(p, cmd->now_s);
}

static bool has_more(const read_result *r)
{
    return r->more && r->n_partitions && r->partitions[r->n_partitions - 1].n_rows;
}

static bool collect_result(column_collector *c, const read_result *r)
{
    for (uint32_t i = 0; i < r->n_partitions; i++)
        if (!column_collect(c, &r->partitions[i]))
            return false;
    return true;
}

/* How many rows of super columns there are, nobody knows before. */
static uint32_t row_page_limit(const column_query *q)
{
    return q->supers && q->count != UINT32_MAX ? PAGE_ROWS : q->count;
}

int co_fn thrift_read_row(thrift_context *x, const thrift_target *t, const column_query *q,
                          bytes key, column_collector *c)
{
    read_command cmd = thrift_read_command(x, q, key);
    read_result *result;
    column_collector_init(c, q, cmd.now_s, x->rq.arena);
    if (q->count == 0)
        return 0;
    cmd.limit = row_page_limit(q);
    for (;;) {
        int r = thrift_read(x, t, &cmd, x->rq.arena, &result);
        if (r < 0)
            return r;
        if (!collect_result(c, result) || !has_more(result))
            break;
        row_resume_after(&cmd, result);
    }
    column_collector_end(c);
    return 0;
}

/* Pages through the row, keeping the last two pages only. */
static int co_fn count_pages(thrift_context *x, const thrift_target *t, read_command *cmd,
                             arena pages[2], column_collector *c)
{
    const column_query *q = c->query;
    read_result *result;
    for (unsigned i = 0;; i ^= 1) {
        arena_reset(&pages[i]);
        c->arena = &pages[i];
        cmd->limit = q->count - c->n < PAGE_ROWS ? q->count - c->n : PAGE_ROWS;
        if (q->supers)
            cmd->limit = PAGE_ROWS;
        int r = thrift_read(x, t, cmd, &pages[i], &result);
        if (r < 0)
            return r;
        if (!collect_result(c, result) || !has_more(result))
            return 0;
        row_resume_after(cmd, result);
    }
}

static int co_fn count_row(thrift_context *x, const thrift_target *t, const column_query *q,
                           bytes key, int32_t *ret)
{
    arena pages[2];
    column_collector c;
    read_command cmd = thrift_read_command(x, q, key);
    int r = 0;
    if (q->layout->moving) { /* a column may lie in two places, and counts once */
        r = thrift_read_row(x, t, q, key, &c);
        *ret = (int32_t)c.n;
        return r;
    }
    column_collector_init(&c, q, cmd.now_s, x->rq.arena);
    c.counting = true;
    if (q->count) {
        arena_init(&pages[0], 16 << 10);
        arena_init(&pages[1], 16 << 10);
        r = count_pages(x, t, &cmd, pages, &c);
        arena_done(&pages[0]);
        arena_done(&pages[1]);
    }
    *ret = c.n > INT32_MAX ? INT32_MAX : (int32_t)c.n;
    return r;
}

/* ---- get ---- */

int thrift_call_get(thrift_context *x)
{
    const thrift_get_args *args = x->call->args;
    const thrift_column_path *path = &args->column_path;
    thrift_target t;
    column_query q;
    column_collector c;
    int r = thrift_open(x, path->column_family, args->consistency_level, THRIFT_READ, &t);
    if (r == 0)
        r = thrift_check_key(&t.layout, args->key, x->rq.err);
    if (r == 0)
        r = thrift_check_path(&t.layout, path->super_column, path->column, x->rq.err);
    if (r < 0)
        return r;
    bytes super = path->column.p ? path->super_column : BYTES_NULL;
    bytes name = path->column.p ? path->column : path->super_column;
    thrift_slice_predicate one = {.column_names = {1, &name}, .has_column_names = true};
    column_query_init(&q, &t.layout, super, &one);
    r = thrift_read_row(x, &t, &q, args->key, &c);
    if (r < 0)
        return r;
    if (!c.out.n)
        return err_set(x->rq.err, ERR_NOT_FOUND, "No such column");
    thrift_answer(x, &(thrift_get_reply){.success = &c.out.v[0]});
    return 0;
}

/* ---- slices and counts, of one key or many ---- */

/* What get_slice, get_count and their multiget forms have in common. */
typedef struct slice_call {
    thrift_list_bytes keys;
    const thrift_column_parent *parent;
    const thrift_slice_predicate *predicate;
    int32_t level;
    /* Set by open_slice. */
    thrift_target target;
    column_query query;
} slice_call;

static int open_slice(thrift_context *x, slice_call *s)
{
    const column_layout *v = &s->target.layout;
    bytes super = s->parent->super_column;
    int r = thrift_open(x, s->parent->column_family, s->level, THRIFT_READ, &s->target);
    for (size_t i = 0; i < s->keys.n && r == 0; i++)
        r = thrift_check_key(v, s->keys.v[i], x->rq.err);
    if (r == 0)
        r = thrift_check_parent(v, super, x->rq.err);
    if (r == 0)
        r = thrift_check_predicate(v, super, s->predicate, x->rq.err);
    if (r == 0 && s->keys.n > 1)
        r = coordinator_check_keys(x->node->coordinator, &x->rq, v->table, s->keys.v, s->keys.n);
    if (r == 0)
        column_query_init(&s->query, v, super, s->predicate);
    return r;
}

int thrift_call_get_slice(thrift_context *x)
{
    thrift_get_slice_args *args = x->call->args;
    slice_call s = {
        {1, &args->key}, &args->column_parent, &args->predicate, args->consistency_level};
    column_collector c;
    int r = open_slice(x, &s);
    if (r == 0)
        r = thrift_read_row(x, &s.target, &s.query, args->key, &c);
    if (r == 0)
        thrift_answer(x, &(thrift_get_slice_reply){.has_success = true, .success = c.out});
    return r;
}

/* Without a predicate all columns count, in this call alone. */
int thrift_call_get_count(thrift_context *x)
{
    thrift_get_count_args *args = x->call->args;
    thrift_slice_range all = {BYTES_EMPTY, BYTES_EMPTY, .count = INT32_MAX};
    if (!args->predicate.has_column_names && !args->predicate.slice_range)
        args->predicate.slice_range = &all;
    slice_call s = {
        {1, &args->key}, &args->column_parent, &args->predicate, args->consistency_level};
    int32_t n = 0;
    int r = open_slice(x, &s);
    if (r == 0)
        r = count_row(x, &s.target, &s.query, args->key, &n);
    if (r == 0)
        thrift_answer(x, &(thrift_get_count_reply){.has_success = true, .success = n});
    return r;
}

thrift_list_bytes thrift_each_once(thrift_context *x, const thrift_list_bytes *keys)
{
    map seen = {0};
    thrift_list_bytes out = {0, arena_array(x->rq.arena, bytes, keys->n)};
    for (size_t i = 0; i < keys->n; i++)
        if (!map_put(&seen, keys->v[i], out.v))
            out.v[out.n++] = keys->v[i];
    map_done(&seen);
    return out;
}

int thrift_call_multiget_slice(thrift_context *x)
{
    const thrift_multiget_slice_args *args = x->call->args;
    slice_call s = {args->keys, &args->column_parent, &args->predicate, args->consistency_level};
    column_collector c;
    int r = open_slice(x, &s);
    if (r < 0)
        return r;
    thrift_list_bytes keys = thrift_each_once(x, &args->keys); /* the answer is a map */
    thrift_pair_bytes_list_column_or_super_column *rows =
        arena_alloc(x->rq.arena, keys.n * sizeof *rows);
    for (size_t i = 0; i < keys.n && r == 0; i++) {
        r = thrift_read_row(x, &s.target, &s.query, keys.v[i], &c);
        rows[i].key = keys.v[i];
        rows[i].value = c.out;
    }
    if (r == 0)
        thrift_answer(
            x, &(thrift_multiget_slice_reply){.has_success = true, .success = {keys.n, rows}});
    return r;
}

int thrift_call_multiget_count(thrift_context *x)
{
    const thrift_multiget_count_args *args = x->call->args;
    slice_call s = {args->keys, &args->column_parent, &args->predicate, args->consistency_level};
    int r = open_slice(x, &s);
    if (r < 0)
        return r;
    thrift_list_bytes keys = thrift_each_once(x, &args->keys);
    thrift_pair_bytes_i32 *counts = arena_alloc(x->rq.arena, keys.n * sizeof *counts);
    for (size_t i = 0; i < keys.n && r == 0; i++) {
        r = count_row(x, &s.target, &s.query, keys.v[i], &counts[i].value);
        counts[i].key = keys.v[i];
    }
    if (r == 0)
        thrift_answer(
            x, &(thrift_multiget_count_reply){.has_success = true, .success = {keys.n, counts}});
    return r;
}

/* ---- several slices of one row ---- */

static int check_slices(thrift_context *x, const column_layout *v,
                        const thrift_multi_slice_request *q)
{
    bytes super = q->column_parent->super_column;
    int r = thrift_check_key(v, q->key, x->rq.err);
    if (r == 0)
        r = thrift_check_parent(v, super, x->rq.err);
    for (size_t i = 0; i < q->column_slices.n && r == 0; i++) {
        const thrift_column_slice *s = &q->column_slices.v[i];
        thrift_slice_range one = {s->start, s->finish, q->reversed, q->count};
        r = thrift_check_predicate(v, super, &(thrift_slice_predicate){.slice_range = &one},
                                   x->rq.err);
    }
    return r;
}

int thrift_call_get_multi_slice(thrift_context *x)
{
    const thrift_get_multi_slice_args *args = x->call->args;
    const thrift_multi_slice_request *request = &args->request;
    thrift_target t;
    column_query q;
    column_collector c;
    if (!request->column_parent)
        return err_set(x->rq.err, ERR_INVALID, "non-empty columnfamily is required");
    int r = thrift_open(x, request->column_parent->column_family, request->consistency_level,
                        THRIFT_READ, &t);
    if (r == 0)
        r = check_slices(x, &t.layout, request);
    if (r == 0) {
        column_query_slices(&q, &t.layout, request);
        r = thrift_read_row(x, &t, &q, request->key, &c);
    }
    if (r == 0)
        thrift_answer(x, &(thrift_get_multi_slice_reply){.has_success = true, .success = c.out});
    return r;
}
