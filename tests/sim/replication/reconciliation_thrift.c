/* Random Thrift reads, and what the model says that they give. Range calls also return keys
 * without columns; these count as rows of a page, and are left out of the comparison. */
#include "proto/thrift/thrift.h"
#include "tests/sim/replication/reconciliation.h"

enum { PORT = 9160, CALLS_MAX = 4 * SHAPE_KEYS * SHAPE_ROWS };

typedef struct thrift_check {
    reconciliation *w;
    stream *s;
    arena arena;
    int32_t level;
    int from, to, count; /* of columns: names from <= c <= to */
    thrift_slice_range range;
    thrift_slice_predicate predicate;
    buf question, expected, got;
} thrift_check;

static bytes int_bytes(thrift_check *x, int n)
{
    uint8_t *p = arena_alloc(&x->arena, 4);
    put_be32(p, (uint32_t)n);
    return bytes_of(p, 4);
}

static int co_fn receive_reply(thrift_check *x, thrift_reply *ret, err_info *err)
{
    int64_t deadline = env_mono_us(sim_env(x->w->s)) + SHAPE_REQUEST_US;
    int r = stream_wait(x->s, 4, deadline);
    if (r < 0)
        return r;
    size_t n = get_be32(stream_input(x->s).p);
    r = stream_wait(x->s, 4 + n, deadline);
    if (r < 0)
        return r;
    bytes message = arena_copy(&x->arena, bytes_of(stream_input(x->s).p + 4, n));
    stream_consume(x->s, 4 + n);
    r = thrift_decode_reply(message, &x->arena, ret, err);
    return r < 0 ? r : thrift_reply_error(ret, err);
}

/* The method's reply; NULL: it failed, which is reported. */
static const void *co_fn call(thrift_check *x, enum thrift_method method, const void *args)
{
    thrift_reply reply = {0};
    err_info err = {0};
    size_t at = thrift_frame_begin(stream_output(x->s));
    thrift_encode_call(stream_output(x->s), method, 0, args);
    thrift_frame_end(stream_output(x->s), at);
    stream_kick(x->s);
    int r = receive_reply(x, &reply, &err);
    if (r < 0)
        report_failure(x->w->report, "%s: %s %s", thrift_method_name(method), err_name(r),
                       err.text);
    x->w->report->operations++;
    x->w->report->acknowledged += r == 0;
    return r == 0 ? reply.reply : NULL;
}

/* ---- columns ---- */

static void select_all(thrift_check *x)
{
    x->from = 0;
    x->to = x->count = SHAPE_FIRSTS;
    x->range = (thrift_slice_range){BYTES_EMPTY, BYTES_EMPTY, false, x->count};
    x->predicate = (thrift_slice_predicate){.slice_range = &x->range};
}

static void draw_predicate(thrift_check *x)
{
    select_all(x);
    x->range.count = x->count = 1 + reconciliation_draw(x->w, 3);
    x->range.reversed = reconciliation_draw(x->w, 2);
    if (reconciliation_draw(x->w, 2)) {
        x->from = reconciliation_draw(x->w, 2);
        x->to = x->from + 1 + reconciliation_draw(x->w, 2);
        x->range.start = int_bytes(x, x->range.reversed ? x->to : x->from);
        x->range.finish = int_bytes(x, x->range.reversed ? x->from : x->to);
    }
    buf_printf(&x->question, "%d columns of %d to %d%s, ", x->count, x->from, x->to,
               x->range.reversed ? " reversed" : "");
}

static int expect_columns(thrift_check *x, int p)
{
    int n = 0;
    for (int i = 0; i < SHAPE_FIRSTS && n < x->count; i++) {
        int c = x->range.reversed ? SHAPE_FIRSTS - 1 - i : i, at = c * SHAPE_SECONDS;
        int v = x->w->model[p].rows[at].v;
        if (c < x->from || c > x->to || v == SHAPE_NULL)
            continue;
        buf_printf(&x->expected, " %d,%d,%d", p, c, v);
        n++;
    }
    return n;
}

static void put_columns(thrift_check *x, bytes key, const thrift_list_column_or_super_column *all,
                        size_t from)
{
    for (size_t i = from; i < all->n; i++)
        buf_printf(&x->got, " %d,%d,%d", reconciliation_number(key),
                   reconciliation_number(all->v[i].column->name),
                   reconciliation_number(all->v[i].column->value));
}

/* ---- calls ---- */

static void co_fn check_slice(thrift_check *x)
{
    int p = reconciliation_draw(x->w, SHAPE_KEYS);
    draw_predicate(x);
    buf_printf(&x->question, "get_slice and get_count of %d", p);
    thrift_get_slice_args args = {int_bytes(x, p), {BYTES_LIT("t")}, x->predicate, x->level};
    thrift_get_count_args counting = {args.key, args.column_parent, x->predicate, x->level};
    const thrift_get_count_reply *count = call(x, THRIFT_METHOD_GET_COUNT, &counting);
    const thrift_get_slice_reply *slice = count ? call(x, THRIFT_METHOD_GET_SLICE, &args) : NULL;
    if (!slice)
        return;
    buf_printf(&x->expected, " (%d)", expect_columns(x, p));
    put_columns(x, args.key, &slice->success, 0);
    buf_printf(&x->got, " (%d)", count->success);
}

/* Each page begins with the last key of the page before. */
static void co_fn check_range(thrift_check *x)
{
    int rows = 2 + reconciliation_draw(x->w, 2);
    draw_predicate(x);
    buf_printf(&x->question, "get_range_slices in pages of %d", rows);
    for (int i = 0; i < SHAPE_KEYS; i++)
        expect_columns(x, x->w->by_token[i]);
    thrift_get_range_slices_args args = {
        {BYTES_LIT("t")}, x->predicate, {BYTES_EMPTY, BYTES_EMPTY, .count = rows}, x->level};
    for (int calls = 0; calls < CALLS_MAX; calls++) {
        const thrift_get_range_slices_reply *r = call(x, THRIFT_METHOD_GET_RANGE_SLICES, &args);
        for (size_t i = 0; r && i < r->success.n; i++)
            if (!bytes_eq(r->success.v[i].key, args.range.start_key))
                put_columns(x, r->success.v[i].key, &r->success.v[i].columns, 0);
        if (r && r->success.n > (size_t)rows)
            buf_str(&x->got, " (too large a page)");
        if (!r || r->success.n < (size_t)rows)
            return;
        args.range.start_key = r->success.v[r->success.n - 1].key;
    }
}

/* Each page begins with the last column of the page before. */
static void co_fn check_paged(thrift_check *x)
{
    size_t columns = 2 + (size_t)reconciliation_draw(x->w, 2), n = columns;
    select_all(x);
    buf_printf(&x->question, "get_paged_slice in pages of %zu", columns);
    for (int i = 0; i < SHAPE_KEYS; i++)
        expect_columns(x, x->w->by_token[i]);
    thrift_get_paged_slice_args args = {
        BYTES_LIT("t"), {BYTES_EMPTY, BYTES_EMPTY, .count = (int)columns}, BYTES_EMPTY, x->level};
    for (int calls = 0; calls < CALLS_MAX && n == columns; calls++) {
        const thrift_get_paged_slice_reply *r = call(x, THRIFT_METHOD_GET_PAGED_SLICE, &args);
        n = 0;
        for (size_t i = 0; r && i < r->success.n; i++) {
            const thrift_key_slice *row = &r->success.v[i];
            if (!row->columns.n)
                continue;
            put_columns(x, row->key, &row->columns, calls && !n);
            n += row->columns.n;
            args.range.start_key = row->key;
            args.start_column = row->columns.v[row->columns.n - 1].column->name;
        }
    }
}

static void co_fn check_indexed(thrift_check *x)
{
    int value = reconciliation_draw(x->w, SHAPE_VALUES), rows = 1 + reconciliation_draw(x->w, 2);
    select_all(x);
    buf_printf(&x->question, "get_indexed_slices of %d rows with s = %d", rows, value);
    for (int i = 0, n = 0; i < SHAPE_KEYS && n < rows; i++)
        if (x->w->model[x->w->by_token[i]].s == value) {
            buf_printf(&x->expected, " %d", x->w->by_token[i]);
            n++;
        }
    thrift_index_expression e = {BYTES_LIT("s"), THRIFT_INDEX_OPERATOR_EQ, int_bytes(x, value)};
    thrift_get_indexed_slices_args args = {
        {BYTES_LIT("flat")}, {{1, &e}, BYTES_EMPTY, rows}, x->predicate, x->level};
    const thrift_get_indexed_slices_reply *r = call(x, THRIFT_METHOD_GET_INDEXED_SLICES, &args);
    for (size_t i = 0; r && i < r->success.n; i++)
        buf_printf(&x->got, " %d", reconciliation_number(r->success.v[i].key));
}

void co_fn reconciliation_check_thrift(reconciliation *w)
{
    static void co_fn (*const checks[])(thrift_check *) = {check_slice, check_range, check_paged,
                                                           check_indexed};
    env *e = sim_env(w->s);
    err_info err = {0};
    thrift_check x = {.w = w};
    x.level = w->cl == CL_ALL ? THRIFT_CONSISTENCY_LEVEL_ALL : THRIFT_CONSISTENCY_LEVEL_QUORUM;
    const char *ip = w->c->members[reconciliation_draw(w, (int)w->c->options.n)].address;
    if (env_connect(e, ip, PORT, env_mono_us(e) + SHAPE_REQUEST_US, &x.s, &err) < 0) {
        report_failure(w->report, "connecting: %s", err.text);
        return;
    }
    arena_init(&x.arena, 4096);
    if (call(&x, THRIFT_METHOD_SET_KEYSPACE, &(thrift_set_keyspace_args){BYTES_LIT("sim")}))
        checks[reconciliation_draw(w, ARRAY_LEN(checks))](&x);
    reconciliation_compare(w, &x.question, &x.expected, &x.got);
    stream_close(x.s);
    arena_done(&x.arena);
}
