#include "coordinator/derived/index/indexes.h"

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/index/index_plan.h"
#include "model/index/vector_options.h"
#include "storage/vector/vector.h"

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

/* ---- files ---- */

void co_fn indexes_declare(coordinator *c, const schema *s, const table *t)
{
    vec(indexer *) indexers = {0};
    vec(vector_index) vectors = {0};
    for (const index_def *ix = t->indexes; ix < t->indexes + t->n_indexes; ix++)
        if (index_has_terms(ix))
            vec_push(&indexers, table_indexer_new(c->info->partitioner, s, t, ix));
        else if (index_is_vector(ix))
            vec_push(&vectors, ((vector_index){ix->column->id, ix->column->type->dimension,
                                               vector_index_similarity(ix)}));
    storage_set_indexers(c->storage, &t->id, indexers.p, (unsigned)indexers.n);
    storage_set_vector_indexes(c->storage, &t->id, vectors.p, (unsigned)vectors.n);
    for (size_t i = 0; i < indexers.n; i++)
        storage_index_unref(&indexers.p[i]->base);
    vec_done(&indexers);
    vec_done(&vectors);
}

/* A vector index counts as built at once, because its graphs only make searches faster. */
bool coordinator_has_built(coordinator *c, const table *t, const index_def *ix)
{
    return index_has_terms(ix) ? storage_has_built_index(c->storage, &t->id, index_number(ix))
                               : ix->column != NULL;
}

uint64_t coordinator_find_unbuilt_indexes(coordinator *c)
{
    const schema *s = current_schema(c, c->home);
    uint64_t mask = 0;
    for (unsigned i = 0; i < s->n_tables; i++) {
        const table *t = s->tables[i];
        for (const index_def *ix = t->indexes; ix < t->indexes + t->n_indexes; ix++)
            if (index_has_terms(ix) && !coordinator_has_built(c, t, ix))
                mask |= index_bit(&ix->shared_id);
    }
    return mask;
}

int co_fn coordinator_rebuild_index(coordinator *c, request *rq, const uuid *id, const char *name)
{
    bool found = !name;
    int r = 0;
    schema *s = coordinator_schema(c, c->home);
    const table *t = schema_table_by_id(s, id);
    for (unsigned i = 0; t && i < t->n_indexes && r == 0; i++) {
        const index_def *ix = &t->indexes[i];
        if (!ix->column || (name && strcmp(ix->name, name) != 0))
            continue;
        r = index_has_terms(ix)
                ? storage_rebuild_index(c->storage, id, index_number(ix), rq->err)
                : storage_rebuild_vector_graphs(c->storage, id, ix->column->id, rq->err);
        found = true;
    }
    schema_unref(s);
    return found ? r : err_set(rq->err, ERR_INVALID, "There is no index %s", name);
}

/* ---- reads ---- */

int co_fn indexes_read(coordinator *c, request *rq, const read_command *cmd, read_result **ret)
{
    schema *s = coordinator_schema(c, rq->env);
    index_plan plan;
    int r = index_plan_make(&plan, &(index_query){c, rq, cmd, schema_table_by_id(s, &cmd->table)});
    if (r == 0)
        r = index_scan_run(&plan, ret);
    /* Too many queries wait for this replica's index. Storage keeps ERR_IO for the disk, but that
     * is the code by which coordinators of all releases ask another replica. A client would take
     * ERR_UNAVAILABLE for a lack of live replicas. */
    if (r == ERR_UNAVAILABLE)
        r = rq->err->code = ERR_IO;
    index_plan_done(&plan);
    schema_unref(s);
    return r;
}

int co_fn indexes_choose_clause(coordinator *c, request *rq, const read_command *cmd)
{
    schema *s = coordinator_schema(c, rq->env);
    index_plan plan;
    int r = index_plan_make(&plan, &(index_query){c, rq, cmd, schema_table_by_id(s, &cmd->table)});
    if (r == 0)
        r = (int)plan.clauses[plan.chosen].position;
    index_plan_done(&plan);
    schema_unref(s);
    return r;
}

int co_fn indexes_reconcile(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    const read_command *cmd = q->command;
    schema *s = coordinator_schema(c, rq->env);
    const table *t = schema_table_by_id(s, &cmd->table);
    index_query query = {c, rq, cmd, t};
    int r = index_matcher_init(&query.matcher, t, &cmd->index, cmd->now_s, rq->arena)
                ? index_reconcile_by_key(&query, q, *ret)
                : err_set(rq->err, ERR_INVALID, "The secondary index has been dropped");
    schema_unref(s);
    return r;
}
