#include "coordinator/derived/index/indexes.h"

#include "coordinator/cluster/versions.h"
#include "model/index/vector_options.h"

const index_kind *index_kind_of(const index_def *ix)
{
    return index_is_vector(ix) ? &graph_index : ix->ordered ? &ordered_index : &equality_index;
}

const index_def *coordinator_find_index(const schema *s, const uuid *id, const table **ret_table)
{
    *ret_table = NULL;
    for (unsigned i = 0; i < s->n_tables; i++)
        for (unsigned k = 0; k < s->tables[i]->n_indexes; k++)
            if (uuid_eq(s->tables[i]->indexes[k].id, *id)) {
                *ret_table = s->tables[i];
                return &s->tables[i]->indexes[k];
            }
    return NULL;
}

/* ---- writes ---- */

/* Appends the entries of a mutation for all indexes of its table. */
static int derive_all(coordinator *c, const request *rq, const mutation *m, mutations *ret)
{
    const table *t = schema_table_by_id(current_schema(c, rq->env), &m->table);
    if (!t || !t->n_indexes)
        return 0;
    bytes prefix = key_partition_prefix(c->info->partitioner, m->key, rq->arena);
    for (unsigned i = 0; i < t->n_indexes; i++) {
        const index_def *ix = &t->indexes[i];
        const index_kind *kind = index_kind_of(ix);
        if (ix->column && kind->derive &&
            !kind->derive(ix, &(index_source){t, prefix, m}, rq->arena, ret))
            return request_refuse_too_large(rq);
    }
    return 0;
}

int indexes_add_entries(coordinator *c, const request *rq, const mutation *const **ms, size_t *n)
{
    mutations entries = {0};
    unsigned *ends = arena_array(rq->arena, unsigned, *n); /* where each mutation's entries end */
    for (size_t i = 0; i < *n; i++) {
        int r = derive_all(c, rq, (*ms)[i], &entries);
        if (r < 0)
            return r;
        ends[i] = entries.n;
    }
    if (!entries.n)
        return 0;
    const mutation **all = arena_array(rq->arena, const mutation *, *n + entries.n), **to = all;
    for (unsigned i = 0, k = 0; i < *n; i++)
        for (*to++ = (*ms)[i]; k < ends[i]; k++)
            *to++ = &entries.p[k];
    *ms = all;
    *n += entries.n;
    return 0;
}

/* ---- reads ---- */

/* The result's index is NULL if this node does not know it or cannot serve it. The coordinator may
 * know another kind of index by the same name, if that was dropped and created again. */
static index_query query_of(coordinator *c, request *rq, const schema *s, const read_command *cmd)
{
    index_query q = {c, rq, cmd, schema_table_by_id(s, &cmd->table)};
    for (unsigned i = 0; q.table && i < q.table->n_indexes; i++) {
        const index_def *ix = &q.table->indexes[i];
        if (uuid_eq(ix->shared_id, cmd->index.id)) {
            q.index = ix->column && (ix->ordered || cmd->index.match == INDEX_EQUAL) ? ix : NULL;
            break;
        }
    }
    return q;
}

int co_fn indexes_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret)
{
    schema *s = coordinator_schema(c, rq->env);
    index_query q = query_of(c, rq, s, cmd);
    int r = q.index ? index_kind_of(q.index)->read(&q, ret)
                    : err_set(rq->err, ERR_IO, "The secondary index is not known to this node");
    schema_unref(s);
    return r;
}

int co_fn indexes_reconcile(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    schema *s = coordinator_schema(c, rq->env);
    index_query query = query_of(c, rq, s, q->command);
    int r = query.index ? index_kind_of(query.index)->reconcile(&query, q, *ret)
                        : err_set(rq->err, ERR_INVALID, "The secondary index has been dropped");
    schema_unref(s);
    return r;
}
