/* get_indexed_slices, and the IndexExpressions of row_filter.
 *
 * One expression, an equality on an indexed column, finds the keys through its index. All
 * expressions are then tested on each row, and the requested columns are read from the rows that
 * match.
 */
#include "model/index/entries.h"
#include "server/thrift/calls/calls.h"
#include "server/thrift/calls/column_moves.h"
#include "server/thrift/calls/masking.h"
#include "server/thrift/columns/checks.h"

enum { KEYS_AT_ONCE = 256 };

int thrift_check_expressions(const column_layout *v, const thrift_list_index_expression *all,
                             err_info *err)
{
    int r = 0;
    if (all->n && v->shape == SHAPE_SUPER)
        return err_set(err, ERR_INVALID, "Secondary indexes are not supported on super columns");
    for (size_t i = 0; i < all->n && r == 0; i++) {
        const thrift_index_expression *e = &all->v[i];
        if (!e->column_name.n)
            return err_set(err, ERR_INVALID, "Column name must not be empty");
        r = column_check_name(v, BYTES_NULL, e->column_name, false, err);
        if (r == 0)
            r = type_validate(column_value_type(v, e->column_name), e->value, err);
    }
    return r;
}

/* ---- one row ---- */

static bool expression_holds(const column_layout *v, const thrift_index_expression *e, bytes value)
{
    const type *t = column_value_type(v, e->column_name);
    if (v->moving && type_validate(t, value, NULL) < 0) /* written before it was declared */
        return false;
    int c = type_compare(t, value, e->value);
    switch (e->op) {
    case THRIFT_INDEX_OPERATOR_GTE:
        return c >= 0;
    case THRIFT_INDEX_OPERATOR_GT:
        return c > 0;
    case THRIFT_INDEX_OPERATOR_LTE:
        return c <= 0;
    case THRIFT_INDEX_OPERATOR_LT:
        return c < 0;
    default:
        return c == 0;
    }
}

int co_fn thrift_row_matches(thrift_context *x, const thrift_target *t, bytes key,
                             const thrift_list_index_expression *all, bool *ret)
{
    const thrift_target clear = thrift_unmasked(t);
    *ret = true;
    for (size_t i = 0; i < all->n && *ret; i++) {
        bytes name = all->v[i].column_name;
        thrift_slice_predicate one = {.column_names = {1, &name}, .has_column_names = true};
        column_query q;
        column_collector c;
        column_query_init(&q, &t->layout, BYTES_NULL, &one);
        int r = thrift_read_row(x, &clear, &q, key, &c);
        if (r < 0)
            return r;
        *ret = c.out.n && c.out.v[0].column &&
               expression_holds(&t->layout, &all->v[i], c.out.v[0].column->value);
    }
    return 0;
}

/* ---- finding keys through the index ---- */

typedef struct indexed_read {
    const thrift_target *target;
    const column_query *query;
    const thrift_index_clause *clause;
    thrift_list_key_slice out;
    size_t rejected; /* keys from the index whose rows did not match */
} indexed_read;

/* Returns the index that answers the expression, or NULL. */
static const index_def *find_index(const indexed_read *g, const thrift_index_expression *e)
{
    const table *t = g->target->layout.table;
    const column *c = column_named(&g->target->layout, e->column_name);
    for (unsigned k = 0; c && e->op == THRIFT_INDEX_OPERATOR_EQ && k < t->n_indexes; k++)
        if (t->indexes[k].column == c && t->indexes[k].target == INDEX_VALUE)
            return &t->indexes[k];
    return NULL;
}

/* Makes a clause of each expression that an index answers. */
static int co_fn make_clauses(thrift_context *x, const indexed_read *g, index_clause *ret)
{
    const column_layout *layout = &g->target->layout;
    index_clause *last = NULL;
    for (size_t i = 0, n = 0; i < g->clause->expressions.n && n < INDEX_CLAUSES_MAX; i++) {
        const thrift_index_expression *e = &g->clause->expressions.v[i];
        const index_def *ix = find_index(g, e);
        if (!ix)
            continue;
        int r = layout->moving ? column_moves_await_column(x, layout->table, ix->column) : 0;
        if (r < 0)
            return r;
        index_clause *q = n++ ? arena_new(x->rq.arena, index_clause) : ret;
        *q = (index_clause){ix->shared_id,
                            .value = index_form(ix, BYTES_NULL, e->value, x->rq.arena)};
        if (last)
            last->next = q;
        last = q;
    }
    return last ? 0
                : err_set(x->rq.err, ERR_INVALID,
                          "No indexed columns present in index clause with operator EQ");
}

/* Adds the requested columns of a row to the result if all expressions hold for it. */
static int co_fn add_row_if_matching(thrift_context *x, indexed_read *g, bytes key)
{
    bool matches;
    column_collector row;
    int r = thrift_row_matches(x, g->target, key, &g->clause->expressions, &matches);
    if (r == 0 && matches)
        r = thrift_read_row(x, g->target, g->query, key, &row);
    if (r < 0 || !matches) {
        g->rejected++;
        return r;
    }
    g->out.v = arena_grow(x->rq.arena, g->out.v, (uint32_t)g->out.n, sizeof *g->out.v);
    g->out.v[g->out.n++] = (thrift_key_slice){.key = key, .columns = row.out};
    return 0;
}

/* Reads the next keys from the index: as many as the result still needs, and one more for each key
 * that was rejected. */
static int co_fn read_index_page(thrift_context *x, indexed_read *g, read_command *cmd,
                                 bool *ret_more)
{
    read_result *found;
    size_t count = (size_t)g->clause->count, wanted = count - g->out.n + g->rejected;
    cmd->limit = wanted < KEYS_AT_ONCE ? (uint32_t)wanted : KEYS_AT_ONCE;
    int r = thrift_read(x, g->target, cmd, x->rq.arena, &found);
    if (r < 0)
        return r;
    for (uint32_t i = 0; i < found->n_partitions && r == 0 && g->out.n < count; i++)
        r = add_row_if_matching(x, g, found->partitions[i].key);
    *ret_more = found->more && found->n_partitions && g->out.n < count;
    if (found->n_partitions)
        cmd->resume_key = found->partitions[found->n_partitions - 1].key;
    return r;
}

static bytes start_of(thrift_context *x, bytes key)
{
    return key.n ? key_partition_prefix(x->node->info.partitioner, key, x->rq.arena) : BYTES_NULL;
}

static int co_fn read_indexed(thrift_context *x, indexed_read *g)
{
    bool more = true;
    read_command cmd = {
        .table = g->target->layout.table->id,
        .partitioner = x->node->info.partitioner,
        .from = start_of(x, g->clause->start_key),
        .static_only = true,
        .with_static = true,
        .partition_limit = 1,
        .now_s = thrift_now_s(x),
    };
    int r = make_clauses(x, g, &cmd.index);
    while (r == 0 && more)
        r = read_index_page(x, g, &cmd, &more);
    return r;
}

int co_fn thrift_read_indexed(thrift_context *x, const thrift_target *t, const column_query *q,
                              const thrift_index_clause *clause, thrift_list_key_slice *ret)
{
    indexed_read g = {.target = t, .query = q, .clause = clause};
    int r = thrift_check_comparisons(x, t, &clause->expressions);
    if (r == 0)
        r = read_indexed(x, &g);
    *ret = g.out;
    return r;
}

static int check_clause(thrift_context *x, const column_layout *v,
                        const thrift_get_indexed_slices_args *args)
{
    const thrift_index_clause *clause = &args->index_clause;
    bytes super = args->column_parent.super_column;
    int r = thrift_check_parent(v, super, x->rq.err);
    if (r == 0)
        r = thrift_check_predicate(v, super, &args->column_predicate, x->rq.err);
    if (r == 0 && !clause->expressions.n)
        r = err_set(x->rq.err, ERR_INVALID, "index clause list may not be empty");
    if (r == 0 && clause->count <= 0)
        r = err_set(x->rq.err, ERR_INVALID, "maxRows must be positive");
    return r == 0 ? thrift_check_expressions(v, &clause->expressions, x->rq.err) : r;
}

int co_fn thrift_call_get_indexed_slices(thrift_context *x)
{
    const thrift_get_indexed_slices_args *args = x->call->args;
    thrift_get_indexed_slices_reply reply = {.has_success = true};
    thrift_target t;
    column_query q;
    int r =
        thrift_open(x, args->column_parent.column_family, args->consistency_level, THRIFT_READ, &t);
    if (r == 0)
        r = check_clause(x, &t.layout, args);
    if (r == 0) {
        column_query_init(&q, &t.layout, args->column_parent.super_column, &args->column_predicate);
        r = thrift_read_indexed(x, &t, &q, &args->index_clause, &reply.success);
    }
    if (r == 0)
        thrift_answer(x, &reply);
    return r;
}
