/* The start of a SELECT: limits, partitions, slices, and the paging state it goes on from. */
#include "cql/select/paged_lists.h"
#include "cql/statement/guards.h"
#include "cql/where/index_clauses.h"

static int read_limit(exec *x, const term *t, uint32_t *ret)
{
    int64_t v;
    bytes given;
    *ret = UINT32_MAX;
    if (!t)
        return 0;
    int r = term_value(t, x, &given);
    if (r == 0 && !bytes_is_unset(given) && !given.n)
        r = err_set(x->rq.err, ERR_INVALID, "Invalid null value of limit");
    if (r == 0)
        r = term_int(t, x, UINT32_MAX, &v);
    if (r < 0)
        return r;
    if (v <= 0)
        return err_set(x->rq.err, ERR_INVALID, "LIMIT must be strictly positive");
    *ret = (uint32_t)v;
    return 0;
}

typedef struct token_limit {
    bytes key; /* a storage key; null: there is no limit */
    bool is_minimum;
} token_limit;

static int selection_token_bound(selection *s, const term *t, bool after, token_limit *ret)
{
    exec *x = s->x;
    bytes v, token;
    if (!t)
        return 0;
    int r = term_key_value(t, x, &v);
    if (r == 0)
        r = token_from_cql(s->cmd.partitioner, v, x->rq.arena, &token, x->rq.err);
    if (r < 0)
        return r;
    buf b = {0};
    key_encode_token_bound(s->cmd.partitioner, token, after, &b);
    *ret = (token_limit){buf_finish(&b, x->rq.arena),
                         bytes_eq(token, token_minimum(s->cmd.partitioner))};
    return 0;
}

/* token(k) > ... beside the whole key: only the keys there. */
static void drop_keys_outside(selection *s, bytes from, bytes to)
{
    bytes *kept = arena_array(s->x->rq.arena, bytes, s->at.n_keys);
    unsigned n = 0;
    for (unsigned i = 0; i < s->at.n_keys; i++) {
        bytes at = key_partition_prefix(s->cmd.partitioner, s->at.keys[i], s->x->rq.arena);
        bool above = !from.p || bytes_cmp(at, from) >= 0;
        bool below = !to.p || bytes_cmp(at, to) < 0;
        if (above && below)
            kept[n++] = s->at.keys[i];
    }
    s->at.keys = kept;
    s->at.n_keys = n;
}

static int plan_keys(selection *s)
{
    const restrictions *w = &s->p->where;
    if (!w->key_single)
        return restrictions_keys(w, s->x, &s->at.n_keys, &s->at.keys);
    bytes *key = arena_alloc(s->x->rq.arena, sizeof *key);
    s->at.keys = key;
    s->at.n_keys = 1;
    return restrictions_key(w, s->x, key);
}

/* Sets the partition keys, or the token range. */
static int plan_sources(selection *s)
{
    const restrictions *w = &s->p->where;
    token_limit from = {BYTES_NULL, true}, to = {BYTES_NULL};
    s->has_kept_lists = paged_lists_load(s);
    if (s->has_kept_lists && w->key_complete)
        return 0;
    int r = w->key_complete ? plan_keys(s) : 0;
    if (r < 0 || !w->has_token)
        return r;
    r = selection_token_bound(s, w->token_from, !w->token_from_inclusive, &from);
    if (r == 0)
        r = selection_token_bound(s, w->token_to, w->token_to_inclusive, &to);
    /* As in Cassandra, (x, minimum] ends with the ring, and a scan of (minimum, minimum] reads all
     * of it. */
    if (to.is_minimum && !(w->key_complete && from.is_minimum))
        to.key = BYTES_NULL;
    if (r == 0 && w->key_complete)
        drop_keys_outside(s, from.key, to.key);
    else
        s->cmd.from = from.key, s->cmd.to = to.key;
    return r;
}

static int resume_selection(selection *s)
{
    bytes state = s->x->query->paging_state;
    bool pages = state.p && !s->p->aggregate && !s->p->sort_rows;
    return pages ? cursor_resume(&s->at, state, s->x->rq.err) : 0;
}

static int read_limits(selection *s)
{
    const select_plan *p = s->p;
    int32_t page = s->x->query->page_size;
    if (page > 0 && p->sort_rows)
        return err_set(s->x->rq.err, ERR_INVALID,
                       "Cannot page queries with both ORDER BY and a IN restriction on the "
                       "partition key; you must either remove the ORDER BY or the IN and sort "
                       "client side, or disable paging for this query");
    s->at.page_left = page > 0 && !p->aggregate ? (uint32_t)page : UINT32_MAX;
    int r = read_limit(s->x, p->limit, &s->at.limit_left);
    if (p->aggregate) /* of rows: there is but one */
        s->at.limit_left = UINT32_MAX;
    if (r == 0)
        r = read_limit(s->x, p->per_partition_limit, &s->at.partition_limit);
    if (p->one_per_partition || (p->first_row_decides && !s->x->masks))
        s->at.partition_limit = 1;
    if (p->sort_rows && s->at.limit_left < s->at.partition_limit) /* each is read in that order */
        s->at.partition_limit = s->at.limit_left;
    return r;
}

/* An index without a partition key, and the number of partitions in an IN. */
static int guard_partitions(selection *s)
{
    exec *x = s->x;
    const restrictions *w = &s->p->where;
    if (!guards_of_read(x, s->p->table->keyspace) || table_is_cdc_log(s->p->table))
        return 0;
    if ((w->index || w->relies_on_unions) && !w->key_complete)
        return guard_use(x, GUARD_SCATTERED_INDEX);
    return guard_amount(x, GUARD_KEYS_IN_SELECT, s->p->table->name, s->at.n_keys);
}

/* As in Cassandra, the page size does not matter if the LIMIT is no greater. */
static int guard_page_size(selection *s)
{
    exec *x = s->x;
    const select_plan *p = s->p;
    int64_t page = x->query->page_size;
    if (!guards_of_read(x, p->table->keyspace) || p->ann_index)
        return 0;
    uint32_t limit;
    int r = read_limit(x, p->limit, &limit);
    if (r < 0 || (!p->aggregate && !p->grouped && (s->at.finished || limit <= page)))
        return r;
    return guard_amount(x, GUARD_PAGE_SIZE, p->table->name, page);
}

/* A partition without clustering columns is one row, which storage finds without a scan. */
static void name_only_row(selection *s)
{
    const table *t = s->p->table;
    bool stored = !(t->flags & TABLE_VIRTUAL) && !t->pivot_of && !s->p->where.index;
    if (!s->at.keys || t->n_clustering || s->cmd.static_only || !stored)
        return;
    clustering_slice *only = arena_new(s->x->rq.arena, clustering_slice);
    *only = slice_of_row(CLUSTERING_EMPTY, s->x->rq.arena);
    s->cmd.n_slices = 1;
    s->cmd.slices = only;
}

/* Which partitions, and which rows of them. */
static int selection_find(selection *s)
{
    const restrictions *w = &s->p->where;
    bool all = !w->n_prefix && !w->n_bounds;
    int r = plan_sources(s);
    if (r == 0 && consistency_is_serial(s->x->query->cl) && s->at.n_keys > 1)
        r = err_set(s->x->rq.err, ERR_INVALID,
                    "SERIAL/LOCAL_SERIAL consistency may only be requested for one partition at a "
                    "time");
    if (r == 0 && s->x->q->limits.guards)
        r = guard_partitions(s);
    if (r == 0 && !s->has_kept_lists)
        r = restrictions_slices(w, s->x, &all, &s->cmd.n_slices, &s->cmd.slices);
    if (r == 0)
        r = resume_selection(s);
    if (r == 0 && all)
        name_only_row(s);
    if (r == 0)
        s->at.finished = (!all && !s->cmd.n_slices) || (s->at.keys && s->at.key_at == s->at.n_keys);
    return r;
}

int selection_begin(selection *s)
{
    exec *x = s->x;
    const select_plan *p = s->p;
    s->cmd.table = p->table->id;
    s->cmd.partitioner = coordinator_info(x->q->c)->partitioner;
    s->cmd.reversed = p->reversed;
    s->cmd.static_only = p->one_per_partition;
    s->cmd.with_static = p->wants_statics;
    s->cmd.now_s = x->now_s;
    s->cmd.from_client = x->rq.client && p->has_thresholds;
    s->cmd.counting = p->ann_index ? TOMBSTONES_UNCOUNTED
                                   : coordinator_tombstone_rules(p->table, x->now_s, x->rq.arena);
    s->cmd.counting.queried = p->queried;
    int r = read_limits(s);
    if (r == 0)
        r = selection_find(s);
    if (r == 0)
        r = x->q->limits.guards ? guard_page_size(s) : 0;
    if (r == 0 && s->at.key_at < s->at.n_keys)
        s->cmd.key = s->at.keys[s->at.key_at];
    if (r == 0)
        r = index_clauses_bind(&p->where, x, &s->cmd, &s->at.finished);
    if (r < 0)
        return r;
    if (p->aggregate || p->grouped) {
        s->group = arena_array(x->rq.arena, bytes, p->group_columns + 1);
        s->states = arena_array(x->rq.arena, aggregate_state, p->n_slots + 1);
        s->firsts = arena_array(x->rq.arena, bytes, p->n_columns + 1);
    }
    if (p->where.n_filters || p->where.index)
        r = filters_bind(&p->where, x, &s->n_filters, &s->filters);
    s->scratch |= s->n_filters > 0;
    return r;
}
