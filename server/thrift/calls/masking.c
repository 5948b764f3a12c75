#include "server/thrift/calls/masking.h"

#include "cql/auth/access.h"
#include "cql/auth/login.h"
#include "cql/terms/column_masks.h"

static bool is_maskable(const column *c)
{
    return (c->kind == COLUMN_STATIC || c->kind == COLUMN_REGULAR) &&
           c->type->kind != TYPE_COUNTER && !type_is_multicell(c->type);
}

int co_fn thrift_find_masks(thrift_context *x, thrift_target *t)
{
    const table *of = t->layout.table;
    if (!of->n_masked || !access_is_masked(x->node->cql, &x->rq, of))
        return 0;
    for (const column *c = of->columns; c < of->columns + of->n_columns; c++)
        if (c->mask.call && !is_maskable(c))
            return err_set(x->rq.err, ERR_UNAUTHORIZED,
                           "User %s has no UNMASK permission on table %s.%s, whose column %s "
                           "cannot be masked over Thrift; use CQL 3",
                           user_name(x->rq.user), of->keyspace, of->name, c->name);
    return masks_compile(&x->rq, thrift_schema(x), of, &t->masks);
}

static int co_fn mask_row(exec *e, const thrift_target *t, row *r)
{
    int code = 0;
    for (uint32_t i = 0; r && i < r->n_cells && code == 0; i++) {
        cell *c = &r->cells[i];
        const column *col = table_column_by_id(t->layout.table, c->column);
        if (!col || !cell_is_live(c, e->now_s))
            continue;
        code = masks_apply(e, col, &c->value);
        if (!c->value.p)
            c->flags = CELL_TOMBSTONE;
    }
    return code;
}

int co_fn thrift_apply_masks(thrift_context *x, const thrift_target *t, arena *a, read_result *r)
{
    exec e = {.q = x->node->cql, .rq = x->rq, .now_s = (int32_t)t->layout.now_s, .masks = t->masks};
    int code = 0;
    e.rq.arena = a;
    for (partition *p = r->partitions; p < r->partitions + r->n_partitions && code == 0; p++) {
        code = mask_row(&e, t, p->static_row);
        for (uint32_t i = 0; i < p->n_rows && code == 0; i++)
            code = mask_row(&e, t, p->rows[i]);
    }
    return code;
}

/* Only a declared column of a static table is known by its name alone. */
int co_fn thrift_check_comparison(thrift_context *x, const thrift_target *t, bytes column_name)
{
    const table *of = t->layout.table;
    const column *c = table_is_static_compact(of) ? table_column_of_bytes(of, column_name) : NULL;
    if (!t->masks || (table_is_static_compact(of) && !(c && c->mask.call)))
        return 0;
    const char *names = "";
    for (const column *m = of->columns; m < of->columns + of->n_columns; m++)
        if (m->mask.call && (!c || m == c))
            names = arena_add_to_message(x->rq.arena, names, m->name);
    const need compares = need_to_compare(&x->rq, of, names);
    return access_check(x->node->cql, &x->rq, &compares, 1);
}

int co_fn thrift_check_comparisons(thrift_context *x, const thrift_target *t,
                                   const thrift_list_index_expression *all)
{
    int r = 0;
    for (size_t i = 0; i < all->n && r == 0; i++)
        r = thrift_check_comparison(x, t, all->v[i].column_name);
    return r;
}

thrift_target thrift_unmasked(const thrift_target *t)
{
    thrift_target clear = *t;
    clear.masks = NULL;
    return clear;
}
