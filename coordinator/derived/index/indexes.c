#include "coordinator/derived/index/indexes.h"

#include <sys/param.h>

#include "coordinator/cluster/versions.h"
#include "coordinator/derived/index/candidates.h"
#include "coordinator/derived/index/index_rows.h"
#include "model/index/vector_options.h"
#include "storage/vector/vector.h"

enum { SAMPLE = 32, SAMPLE_PARTITION_BYTES = 16 << 10 };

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
    int r = !q.index ? err_set(rq->err, ERR_IO, "The secondary index is not known to this node")
            : index_is_vector(q.index) ? err_set(rq->err, ERR_INVALID, VECTOR_INDEX_ONLY_ANN)
                                       : index_scan_run(&q, ret);
    schema_unref(s);
    return r;
}

int co_fn indexes_reconcile(coordinator *c, request *rq, const read_request *q, read_result **ret)
{
    schema *s = coordinator_schema(c, rq->env);
    index_query query = query_of(c, rq, s, q->command);
    int r = query.index ? index_reconcile_by_key(&query, q, *ret)
                        : err_set(rq->err, ERR_INVALID, "The secondary index has been dropped");
    schema_unref(s);
    return r;
}

/* ---- samples ---- */

/* A candidate that is a whole partition counts as many as it has rows. If they fill the sample,
 * it reaches only to the last of them. Returns 0 if they do not. */
static int co_fn count_rows(const index_query *q, bytes key, index_sample *sample)
{
    read_result *found;
    read_command first = index_base_command(q->cmd);
    first.key = key;
    first.limit = SAMPLE - sample->n;
    first.partition_limit = UINT32_MAX;
    first.max_bytes = SAMPLE_PARTITION_BYTES;
    first.resume_key = first.resume_clustering = BYTES_NULL;
    int r = storage_read(q->c->storage, q->rq, &first, &found);
    if (r < 0)
        return r;
    sample->n += MAX(found->live_rows, 1);
    if (!found->more || !found->n_partitions || !found->partitions->n_rows)
        return 0;
    const partition *p = found->partitions;
    arena *a = q->rq->arena;
    sample->reach = arena_join(
        a, key_partition_prefix(q->cmd->partitioner, key, a),
        arena_join(a, bytes_of(&(uint8_t){PART_ROW}, 1), p->rows[p->n_rows - 1]->clustering));
    return 1;
}

static int co_fn fill_sample(candidates *all, index_sample *sample)
{
    const index_query *q = all->q;
    while (sample->n < SAMPLE) {
        index_position at;
        int r = candidates_next(all, q->rq->arena, &at);
        sample->complete = r == 0;
        if (r <= 0)
            return r;
        if (at.clustering.p)
            sample->n++;
        else if ((r = count_rows(q, at.key, sample)) != 0)
            return r;
    }
    sample->reach = arena_copy(q->rq->arena, buf_view(&all->at));
    return 0;
}

static index_sample co_fn take_sample(const index_query *q)
{
    candidates all;
    index_sample sample = {0};
    int r = candidates_open(&all, q);
    if (r == 0 && !all.is_scan)
        r = fill_sample(&all, &sample);
    candidates_close(&all);
    return r < 0 ? (index_sample){0} : sample;
}

index_sample co_fn indexes_sample(coordinator *c, const request *rq, const read_command *cmd)
{
    err_info ignored;
    request own = *rq;
    own.err = &ignored;
    schema *s = coordinator_schema(c, rq->env);
    index_query q = query_of(c, &own, s, cmd);
    bool is_usable =
        q.index && index_has_terms(q.index) && coordinator_has_built(c, q.table, q.index);
    index_sample sample = is_usable ? take_sample(&q) : (index_sample){0};
    schema_unref(s);
    return sample;
}
