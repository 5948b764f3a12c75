#include "cql/select/ann.h"

#include "coordinator/read/nearest.h"
#include "cql/statement/guards.h"
#include "model/index/vector_options.h"
#include "model/row/raw_clustering.h"

enum { ANN_LIMIT_MAX = 1000 };

/* ---- analysis ---- */

static int invalid(compiler *c, const char *message)
{
    return err_set(c->rq.err, ERR_INVALID, "%s", message);
}

const ast_order *ann_ordering(const ast_select *ast)
{
    for (uint32_t i = 0; i < ast->order_by.n; i++)
        if (ast->order_by.at[i].ann)
            return &ast->order_by.at[i];
    return NULL;
}

static int co_fn compile_ordering(compiler *c, const ast_select *ast, select_plan *p)
{
    const ast_order *order = ann_ordering(ast), *last = &ast->order_by.at[ast->order_by.n - 1];
    const column *col;
    int r = compile_column(c, &order->column, &col);
    if (r < 0 || (r = compile_term(c, order->ann, col->type, col->name, &p->ann_vector)) < 0)
        return r;
    if (ast->order_by.n > 1)
        return invalid(c, last != order && last->ann
                              ? "Cannot specify more than one ANN ordering"
                              : "ANN ordering does not support any other ordering");
    if (order->desc)
        return invalid(c, "Descending ANN ordering is not supported");
    if (!type_is_float_vector(col->type))
        return invalid(c, "ANN ordering is only supported on float vector indexes");
    p->ann_index = vector_index_on(c->table, col);
    return p->ann_index ? 0
                        : invalid(c, "ANN ordering by vector requires the column to be indexed");
}

static bool has_index(const table *t, const column *col)
{
    for (unsigned i = 0; i < t->n_indexes; i++)
        if (t->indexes[i].column == col)
            return true;
    return false;
}

/* For LIKE, only a SASI or SAI index counts. */
static bool are_indexed(const table *t, const restriction *const *all, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        for (unsigned k = 0; k < all[i]->n_columns; k++)
            if (!has_index(t, all[i]->columns[k]) || (all[i]->op == AST_LIKE && !all[i]->rules))
                return false;
    return true;
}

/* Clustering columns need no index where they select a slice of one partition. */
static int check_restrictions(compiler *c, const restrictions *w)
{
    const table *t = c->table;
    if (w->key_complete && !w->key_single)
        return invalid(c, "Select on indexed columns and with IN clause for the PRIMARY KEY are "
                          "not supported");
    bool slices = w->key_complete || (are_indexed(t, w->prefix, w->n_prefix) &&
                                      are_indexed(t, w->bounds, w->n_bounds));
    return slices && are_indexed(t, w->compared, w->n_compared)
               ? 0
               : invalid(c, "ANN ordering by vector requires all restricted column(s) to be "
                            "indexed");
}

static int check_clauses(compiler *c, const ast_select *ast, const select_plan *p)
{
    if (p->aggregate || ast->group_by.n)
        return invalid(c, "Top-K queries can not be run with aggregation");
    if (ast->per_partition_limit || ast->distinct)
        return invalid(c, "Top-K queries do not support per-partition limits");
    return 0;
}

int co_fn compile_ann(compiler *c, const ast_select *ast, select_plan *p)
{
    int r = compile_ordering(c, ast, p);
    /* A missing index is reported first, because ALLOW FILTERING would not help. */
    if (r < 0 || (r = compile_where(c, &ast->where, WHERE_SELECT, true, &p->where)) < 0 ||
        (r = check_restrictions(c, &p->where)) < 0 ||
        (r = compile_where(c, &ast->where, WHERE_SELECT, ast->allow_filtering, &p->where)) < 0)
        return r;
    return check_clauses(c, ast, p);
}

int ann_refuse_restrictions(compiler *c, const restrictions *w)
{
    bool refused = w->index && index_is_vector(w->index);
    for (unsigned i = 0; i < w->n_compared; i++)
        refused |= !operator_tests_null(w->compared[i]->op) &&
                   vector_index_on(c->table, w->compared[i]->columns[0]) != NULL;
    return refused ? invalid(c, VECTOR_INDEX_ONLY_ANN) : 0;
}

/* ---- execution ---- */

static int check_request(selection *s)
{
    exec *x = s->x;
    uint32_t limit = s->at.limit_left, page = s->at.page_left;
    if (limit == UINT32_MAX)
        return err_set(x->rq.err, ERR_INVALID,
                       "Top-K queries must have a limit specified and the limit must be less than "
                       "the query page size");
    if (limit > ANN_LIMIT_MAX)
        return err_set(x->rq.err, ERR_INVALID,
                       "Use of ANN OF in an ORDER BY clause requires a LIMIT that is not greater "
                       "than %d. LIMIT was %u",
                       ANN_LIMIT_MAX, limit);
    if (consistency_is_serial(x->query->cl))
        return err_set(x->rq.err, ERR_INVALID,
                       "Top-K queries cannot be run with consistency level %s. Use QUORUM or "
                       "LOCAL_QUORUM",
                       consistency_name(x->query->cl));
    if (x->query->paging_state.p)
        return err_set(x->rq.err, ERR_INVALID,
                       "Top-K queries do not support paging. Omit the paging state");
    if (page < limit)
        exec_warn(x, arena_printf(x->rq.arena,
                                  "Top-K queries do not support paging and the page size is set to "
                                  "%u, which is less than LIMIT %u. The page size has been set to "
                                  "%u to match the LIMIT.",
                                  page, limit, limit));
    s->at.page_left = UINT32_MAX;
    /* selection_begin has checked this for an index in the WHERE clause. */
    return s->at.keys || s->p->where.index || s->p->where.relies_on_unions
               ? 0
               : guard_use(x, GUARD_SCATTERED_INDEX);
}

static int co_fn bind_vector(selection *s, bytes *ret)
{
    exec *x = s->x;
    const index_def *ix = s->p->ann_index;
    int r = term_value(s->p->ann_vector, x, ret);
    if (r < 0)
        return r;
    if (bytes_is_unset(*ret) || ret->n != ix->column->type->dimension * sizeof(float))
        return err_set(x->rq.err, ERR_INVALID, "Unsupported %s value for column %s",
                       bytes_is_unset(*ret) ? "unset" : "null", ix->column->name);
    return vector_index_check_value(ix, *ret, x->rq.arena, x->rq.err);
}

/* A row whose key cannot be decoded passes, so that selection_take reports it. */
static bool co_fn filter_row(void *arg, const partition *p, const row *r, arena *a)
{
    const selection *s = arg;
    const table *t = s->p->table;
    bytes *parts = arena_array(a, bytes, t->n_partition + t->n_clustering);
    row_values v = {t, p->key, parts, parts + t->n_partition, r, p->static_row, s->x->now_s, a};
    parts[0] = p->key;
    if ((t->n_partition > 1 && partition_key_split(p->key, t->n_partition, parts) < 0) ||
        (t->n_clustering &&
         row_clustering(r, &t->clustering, v.now_s, a, parts + t->n_partition) < 0))
        return true;
    return filters_match(s->filters, s->n_filters, &v, &s->x->rq) != 0;
}

static int co_fn take_ranked(selection *s, const read_result *found)
{
    bool more;
    int r = found->live_rows ? selection_expect(s, found->live_rows) : 0;
    for (uint32_t i = 0; i < found->n_partitions && r == 0; i++) {
        s->at.key = BYTES_NULL; /* a row does not continue the partition of the one before it */
        r = selection_take(s, &found->partitions[i], false, s->x->rq.arena, &more);
    }
    return r;
}

int co_fn select_nearest(selection *s)
{
    exec *x = s->x;
    read_result *found;
    nearest_request q = {.table = s->p->table,
                         .vector_index = s->p->ann_index,
                         .command = &s->cmd,
                         .cl = x->query->cl,
                         .filter = s->n_filters ? filter_row : NULL,
                         .arg = s};
    int r = check_request(s);
    if (r < 0 || (r = bind_vector(s, &q.vector)) < 0 || s->at.finished)
        return r;
    s->cmd.key = s->at.keys ? s->at.keys[0] : BYTES_NULL;
    s->cmd.limit = s->at.limit_left;
    s->scratch = false;
    r = coordinate_nearest(x->q->c, &x->rq, &q, &found);
    return r < 0 ? r : take_ranked(s, found);
}
