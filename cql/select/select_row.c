/* A SELECT of plain columns of one row, by its whole primary key. It needs no cursor, limits or
 * pages, and all of its read command but the key and the time is known when it is prepared. */
#include "cql/select/select_row.h"

#include "cql/select/selection.h"

static bool names_one_row(const restrictions *w)
{
    return w->key_single && (w->row_exact || !w->table->n_clustering) && !w->has_token &&
           !w->n_filters && !w->index;
}

static bool returns_it_as_stored(const select_plan *p)
{
    return p->plain && !p->json && !p->aggregate && !p->grouped && !p->ann_index && !p->limit &&
           !p->per_partition_limit && !p->one_per_partition && !p->wants_statics;
}

/* Whether a read of the table needs nothing but its replicas. */
static bool is_ordinary(const table *t)
{
    return !keyspace_is_system(t->keyspace) && !(t->flags & TABLE_VIRTUAL) && !t->pivot_of &&
           !t->options.rate_limits[RATE_READS].is_set;
}

const read_command *select_row_plan(const select_plan *p, arena *a)
{
    if (!names_one_row(&p->where) || !returns_it_as_stored(p) || !is_ordinary(p->table))
        return NULL;
    clustering_slice *only = arena_new(a, clustering_slice);
    read_command *c = arena_new(a, read_command);
    *only = slice_of_row(CLUSTERING_EMPTY, a);
    *c = (read_command){.table = p->table->id,
                        .n_slices = 1,
                        .slices = only,
                        .reversed = p->reversed,
                        .limit = UINT32_MAX,
                        .partition_limit = UINT32_MAX,
                        .counting = coordinator_tombstone_rules(p->table, 0, a),
                        .columns = p->narrow,
                        .valued = p->valued};
    c->counting.queried = p->queried;
    return c;
}

/* The command has no slices afterwards if no row can match. */
static int co_fn bind_command(exec *x, const select_plan *p, read_command *c)
{
    bool all;
    c->partitioner = coordinator_info(x->q->c)->partitioner;
    c->now_s = x->now_s;
    c->from_client = x->rq.client != NULL;
    c->max_tombstones = coordinator_tombstones_max(x->q->c);
    c->counting.gc_before_s = (int64_t)x->now_s - p->table->options.gc_grace_s;
    int r = restrictions_key(&p->where, x, &c->key);
    if (r == 0 && p->table->n_clustering)
        r = restrictions_slices(&p->where, x, &all, &c->n_slices, &c->slices);
    return r;
}

/* Projects the row, if it exists. */
static int co_fn take_result(exec *x, const select_plan *p, const read_result *res, cql_result *ret)
{
    const partition *part = res->partitions;
    if (p->table->n_dropped && res->n_partitions)
        partition_forget_dropped(p->table, part);
    if (res->tombstones && x->rq.client)
        warn_of_tombstones(x, res->live_rows, res->tombstones);
    if (!res->n_partitions || !part->n_rows || !row_is_live(part->rows[0], x->now_s))
        return 0;
    bytes *values = arena_alloc(x->rq.arena, p->n_columns * sizeof *values);
    ret->values = values;
    ret->n_rows = 1;
    return selection_project(x, p, part, values);
}

int co_fn select_row(exec *x, const select_plan *p, cql_result *ret)
{
    read_command c = *p->row_command;
    read_result *res;
    ret->kind = RESULT_ROWS;
    ret->n_columns = p->n_columns;
    ret->columns = p->specs;
    int r = bind_command(x, p, &c);
    if (r < 0 || !c.n_slices)
        return r;
    r = coordinate_read(x->q->c, &x->rq, &(read_request){p->keyspace, &c, x->query->cl}, &res);
    return r < 0 ? r : take_result(x, p, res, ret);
}
