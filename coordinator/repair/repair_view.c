#include "coordinator/repair/repair_view.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/holdings/holdings.h"
#include "coordinator/replicas/gather.h"
#include "coordinator/replicas/replica.h"
#include "coordinator/replicas/truncations.h"
#include "coordinator/replicate/replicate.h"
#include "model/schema/table_entry.h"
#include "model/view/view_rows.h"

enum {
    PAGE_ROWS = 512,
    PAGE_BYTES = 256 << 10,
    ROWS_AT_ONCE = 32,
    READ_TIMEOUT_US = 60000000,
    PAGE_WORK_MAX_US = 1000000, /* a page that takes longer has waited for a replica */
    SKIPPED = 1                 /* a replica is down */
};

typedef struct scanned_row {
    bytes key;
    row *row;
} scanned_row;

typedef struct view_check {
    coordinator *c;
    const repair_part *part;
    view_sums *sums;
    const replication *replication;
    /* The current page. */
    schema *schema;
    const table *base, *view;
    bool in_view;     /* else the table is scanned */
    int64_t since_us; /* the view's last truncation, before anything was read */
    scanned_row *rows;
    err_info *err;
    int result;
} view_check;

/* ---- reading from all replicas, without read repair ---- */

typedef struct replica_list {
    const uint16_t *p;
    unsigned n;
} replica_list;

static int decode_response(request *rq, const gather_reply *r, const read_result **ret)
{
    if (r->state != REPLY_ANSWERED)
        return err_set(rq->err, r->state == REPLY_FAILED ? r->code : ERR_TIMEOUT,
                       "/%s did not answer a read", r->of->ring->endpoints[r->endpoint].address);
    read_result *answer = arena_new(rq->arena, read_result);
    *ret = answer;
    return read_result_decode(arena_copy(rq->arena, r->body), rq->arena, answer, rq->err);
}

static int co_fn read_all(view_check *x, request *rq, const read_command *cmd, replica_list targets,
                          read_result **ret)
{
    ring *ring = x->part->ring;
    const read_result **answers = arena_array(rq->arena, const read_result *, targets.n + 1);
    gather *g = gather_new(x->c, rq, ring, env_mono_us(rq->env) + READ_TIMEOUT_US);
    buf body = {0};
    read_result *here = NULL;
    read_command_encode(cmd, &body);
    bytes question = gather_keep(g, &body);
    for (unsigned i = 0; i < targets.n; i++)
        if (targets.p[i] != ring->local)
            gather_ask(g, targets.p[i], VERB_STREAM_READ, question);
    int r = g->n < targets.n ? replica_read(x->c, rq, cmd, &here) : 0;
    answers[g->n] = here;
    gather_wait_all(g);
    for (unsigned i = 0; i < g->n && r == 0; i++)
        r = decode_response(rq, g->replies[i], &answers[i]);
    gather_leave(g);
    if (r == 0)
        *ret = read_result_merge(cmd, answers, targets.n, rq->arena);
    return r;
}

static read_command command_of(const view_check *x, const table *t)
{
    return (read_command){.table = t->id,
                          .partitioner = x->part->ring->partitioner,
                          .limit = PAGE_ROWS,
                          .partition_limit = UINT32_MAX,
                          .now_s = env_now_us(x->c->home) / 1000000};
}

/* Reads a row from all replicas, with the tombstones that cover it. Returns SKIPPED if a replica is
 * down. */
static int co_fn read_row(view_check *x, request *rq, const table *t, row_key key, row **ret)
{
    uint8_t room[TOKEN_FIXED_MAX];
    replica_plan plan = {x->part->ring, x->replication, CL_ANY};
    clustering_slice slice = slice_of_row(key.clustering, rq->arena);
    read_command cmd = command_of(x, t);
    read_result *found;
    cmd.key = key.partition;
    cmd.slices = &slice;
    cmd.n_slices = 1;
    if (plan_make(&plan, rq, token_of(cmd.partitioner, key.partition, room)) < 0 || !plan.n ||
        plan.alive < plan.n)
        return SKIPPED;
    int r = read_all(x, rq, &cmd, (replica_list){plan.replicas, plan.n}, &found);
    if (r < 0)
        return r;
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    row none = {.clustering = key.clustering, .live = LIVENESS_NONE, .deletion = DELETION_NONE};
    *ret = row_copy(p && p->n_rows ? p->rows[0] : &none, rq->arena);
    if (p) {
        uint32_t n;
        range_tombstone *ranges =
            ranges_normalize(p->ranges, p->n_ranges, p->deletion, rq->arena, &n);
        view_delete_row(*ret, deletion_max(p->deletion, ranges_at(ranges, n, key.clustering)));
    }
    return 0;
}

/* ---- one row ---- */

static int check_ring(const view_check *x, err_info *err)
{
    const ring *now = current_ring(x->c, x->c->home);
    bool lacks_rows = holdings_are_withheld(x->c) && now->n_endpoints > 1;
    if (now->other || now->change.epoch != x->part->ring->change.epoch || lacks_rows)
        return err_set(err, ERR_UNAVAILABLE,
                       "The view cannot be compared with its table while the ring changes; run "
                       "the repair again afterwards");
    return 0;
}

static view_source source_of(const view_check *x, bytes key)
{
    return (view_source){x->base, x->view, key, env_now_us(x->c->home) / 1000000};
}

/* The view row that a base row should produce; NULL if none. */
static const mutation *derive(const view_source *from, row *r, arena *a)
{
    mutations wanted = {0};
    row_forget_dropped(from->base, r);
    view_derive(from, NULL, r, a, &wanted);
    return wanted.n ? &wanted.p[0] : NULL;
}

static int co_fn write_correction(view_check *x, request *rq, bytes key, row *fix)
{
    const mutation m = {x->view->id, key, DELETION_NONE, .n_rows = 1, .rows = fix}, *list = &m;
    int r = check_ring(x, rq->err);
    if (r < 0 || x->part->preview)
        return r;
    delivery_order order = {{&list, &x->view->in, 1, CL_ANY}, .since_us = x->since_us};
    return replicate_to_all(x->c, rq, &order) == REACHED_ALL
               ? 0
               : err_set(rq->err, ERR_WRITE_FAILURE, "A replica did not write a row of the view");
}

/* `have` is the view's row, which must have been read before the base row. */
static int co_fn compare_with_table(view_check *x, request *rq, scanned_row have, row_key source)
{
    row *base;
    int r = read_row(x, rq, x->base, source, &base);
    if (r != 0)
        return r;
    view_source from = source_of(x, source.partition);
    const mutation *m = derive(&from, base, rq->arena);
    bool same_key =
        m && bytes_eq(m->key, have.key) && bytes_eq(m->rows->clustering, have.row->clustering);
    view_pair pair = {have.row, same_key ? m->rows : NULL, view_other_column(&from), from.now_s};
    view_difference difference = view_compare(&pair, rq->arena);
    if (difference != VIEW_EQUAL)
        r = write_correction(x, rq, have.key, view_correction(&pair, rq->arena));
    x->sums->rows[difference] += r == 0;
    return r;
}

static int co_fn check_view_row(view_check *x, request *rq, scanned_row have)
{
    row_key source;
    view_source in_view = source_of(x, have.key);
    if (!view_find_source(&in_view, have.row, rq->arena, &source))
        return err_set(rq->err, ERR_CORRUPT, "The key of a row of the view cannot be decoded");
    return compare_with_table(x, rq, have, source);
}

static int co_fn check_table_row(view_check *x, request *rq, scanned_row base)
{
    row *have;
    view_source from = source_of(x, base.key);
    const mutation *m = derive(&from, base.row, rq->arena);
    if (!m)
        return 0;
    int r = read_row(x, rq, x->view, (row_key){m->key, m->rows->clustering}, &have);
    if (r != 0)
        return r;
    if (view_compare(&(view_pair){have, m->rows, .now_s = from.now_s}, rq->arena) != VIEW_EQUAL)
        return compare_with_table(x, rq, (scanned_row){m->key, have},
                                  (row_key){base.key, base.row->clustering});
    x->sums->rows[VIEW_EQUAL]++;
    return 0;
}

static void co_fn check_row(void *arg, unsigned i)
{
    view_check *x = arg;
    err_info err = {0};
    arena a;
    if (x->result < 0)
        return;
    arena_init(&a, 4096);
    int r = (x->in_view ? check_view_row : check_table_row)(x, REQUEST(x->c->home, &a, &err),
                                                            x->rows[i]);
    x->sums->skipped += r == SKIPPED;
    if (r < 0 && x->result == 0) {
        x->result = r;
        *x->err = err;
    }
    arena_done(&a);
}

/* ---- scans ---- */

static unsigned list_live_rows(const read_result *page, int64_t now_s, arena *a, scanned_row **ret)
{
    unsigned n = 0;
    *ret = NULL;
    for (const partition *p = page->partitions; p < page->partitions + page->n_partitions; p++)
        for (uint32_t i = 0; i < p->n_rows; i++)
            if (row_is_live(p->rows[i], now_s)) {
                *ret = arena_grow(a, *ret, n, sizeof **ret);
                (*ret)[n++] = (scanned_row){p->key, p->rows[i]};
            }
    return n;
}

/* Checks the page after *at, and advances *at. Returns 1 if there are more pages. */
static int co_fn check_page(view_check *x, request *rq, page_position *at)
{
    const repair_part *p = x->part;
    uint16_t *targets = arena_array(rq->arena, uint16_t, p->n_others + 1);
    read_command cmd = command_of(x, x->in_view ? x->view : x->base);
    read_result *page;
    for (unsigned i = 0; i <= p->n_others; i++)
        targets[i] = i < p->n_others ? p->others[i] : (uint16_t)p->ring->local;
    cmd.from = p->from.n ? p->from : BYTES_NULL;
    cmd.to = p->to;
    cmd.max_bytes = PAGE_BYTES;
    page_position_resume(at, &cmd);
    x->since_us = truncations_since(x->c, &x->view->id);
    int r = read_all(x, rq, &cmd, (replica_list){targets, p->n_others + 1}, &page);
    if (r < 0)
        return r;
    unsigned n = list_live_rows(page, cmd.now_s, rq->arena, &x->rows);
    env_each(rq->env, n, ROWS_AT_ONCE, check_row, x);
    return x->result < 0 ? x->result : page_position_advance(at, page, rq->err);
}

/* Uses the newest schema. A view that was dropped has no more pages. */
static int co_fn check_next_page(view_check *x, request *rq, page_position *at)
{
    if (*x->part->stop)
        return err_set(rq->err, ERR_CANCELLED, "The repair was stopped");
    x->schema = coordinator_schema(x->c, rq->env);
    x->view = schema_table_by_id(x->schema, &x->part->table->id);
    x->base = x->view ? schema_table_by_id(x->schema, &x->view->view->base_id) : NULL;
    int r = check_ring(x, rq->err);
    if (r == 0 && x->base)
        r = check_page(x, rq, at);
    schema_unref(x->schema);
    return r;
}

/* Checks all pages of the view or of its table, with the repair's pause after each. */
static int co_fn scan(view_check *x, bool in_view)
{
    env *e = x->c->home;
    page_position at = {0};
    arena a;
    int r = 1;
    x->in_view = in_view;
    arena_init(&a, 64 << 10);
    while (r > 0) {
        int64_t began_us = env_mono_us(e);
        r = check_next_page(x, REQUEST(e, &a, x->err), &at);
        arena_reset(&a);
        int64_t worked_us = env_mono_us(e) - began_us;
        env_yield(e);
        repair_pause(x->part, e, worked_us < PAGE_WORK_MAX_US ? worked_us : PAGE_WORK_MAX_US);
    }
    arena_done(&a);
    page_position_done(&at);
    return r;
}

int co_fn repair_view(coordinator *c, const repair_part *p, repair_sums *sums, err_info *err)
{
    view_check x = {c, p, &sums->view, .err = err};
    int r = ring_find_replication(p->ring, p->table->in, &x.replication, err);
    if (r == 0)
        r = scan(&x, true);
    return r < 0 ? r : scan(&x, false);
}
