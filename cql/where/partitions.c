#include "cql/where/partitions.h"

#include "cql/statement/transact.h"

/* The one row that the statement means in each partition. *ret is NULL if it may mean several. */
static int co_fn find_only_row(const restrictions *w, exec *x, const clustering_slice **ret)
{
    const table *t = w->table;
    unsigned n = 1;
    const bytes *rows = &CLUSTERING_EMPTY, *values;
    *ret = NULL;
    if (t->n_clustering && (!w->row_exact || w->prefix_columns < t->n_clustering))
        return 0;
    int r = t->n_clustering ? restrictions_rows(w, x, &n, &rows, &values) : 0;
    if (r < 0 || n != 1)
        return r;
    clustering_slice *only = arena_new(x->rq.arena, clustering_slice);
    *only = slice_of_row(rows[0], x->rq.arena);
    *ret = only;
    return 0;
}

int co_fn restrictions_add_partitions(const restrictions *w, exec *x, rate_kind kind,
                                      partition_keys *ret)
{
    const clustering_slice *row = NULL;
    int r = restrictions_keys(w, x, &ret->n, &ret->at);
    if (r == 0)
        r = find_only_row(w, x, &row);
    for (unsigned i = 0; r == 0 && i < ret->n; i++)
        r = transaction_add(x->transaction, &(partition_use){w->table, ret->at[i], kind, row});
    return r < 0 ? r : pace_check(&x->pace, &x->rq, ret->n * sizeof *ret->at);
}
