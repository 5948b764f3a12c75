/* Virtual tables of SAI indexes, each of which has a terms file or a graph for each SSTable. */
#include "coordinator/derived/index/indexer.h"
#include "cql/auth/access.h"
#include "model/index/index_options.h"
#include "model/index/vector_options.h"
#include "server/inspect/virtual_tables/virtual_tables.h"
#include "storage/vector/vector.h"

typedef void index_fn(virtual_rows *v, const table *t, const index_def *ix);

static void each_sai(virtual_rows *v, index_fn *put)
{
    for (unsigned i = 0; i < v->schema->n_tables; i++) {
        const table *t = v->schema->tables[i];
        for (unsigned k = 0; k < t->n_indexes && virtual_wants(v, t->keyspace); k++)
            if (t->indexes[k].column && index_options_are_sai(t->indexes[k].options))
                put(v, t, &t->indexes[k]);
    }
}

/* path and offset: the clustering columns after the index name, if the virtual table has them. */
static void begin_row(virtual_rows *v, const table *t, const index_def *ix, const char *path,
                      uint64_t offset)
{
    const char *slash = strrchr(path, '/');
    bytes key = bytes_str(t->keyspace);
    bytes clustering[] = {bytes_str(ix->name), bytes_str(slash ? slash + 1 : path),
                          arena_be(v->a, offset, 8)};
    virtual_row(v, &key, clustering);
    virtual_text(v, "table_name", t->name);
    virtual_text(v, "column_name", ix->column->name);
}

static void put_index(virtual_rows *v, const table *t, const index_def *ix)
{
    bool built = coordinator_has_built(node_of(v)->coordinator, t, ix);
    begin_row(v, t, ix, "", 0);
    virtual_text(v, "analyzer", ix->analyzer ? "NonTokenizingAnalyzer" : "NoOpAnalyzer");
    virtual_flag(v, "is_building", !built);
    virtual_flag(v, "is_queryable", built); /* as in Cassandra; queries scan until then */
    virtual_flag(v, "is_string", type_is_text(index_term_type(ix)));
}

void fill_sai_column_indexes(virtual_rows *v)
{
    each_sai(v, put_index);
}

/* ---- files and their segments ---- */

/* A token is its key, or confirms a guess of it. It is null for a role that may not see the key. */
static void put_token(virtual_rows *v, const table *t, const char *column, bytes storage_key)
{
    if (node_of(v)->config->protect_indirect_reads &&
        !access_shows_keys(v->x->q, &v->x->rq, v->schema, t))
        return;
    uint8_t buffer[TOKEN_FIXED_MAX];
    partitioner p = v->ring->partitioner;
    bytes token = token_of(p, key_decode_partition(p, storage_key, v->a), buffer);
    virtual_text(v, column, token_to_text(p, token, v->a));
}

static void put_file(virtual_rows *v, const table *t, const index_def *ix, const char *path,
                     uint64_t cells, uint64_t size)
{
    begin_row(v, t, ix, path, 0);
    virtual_int(v, "cell_count", (int64_t)cells);
    virtual_int(v, "per_column_disk_size", (int64_t)size);
    virtual_int(v, "per_table_disk_size", 0);
}

static void put_graph(virtual_rows *v, const table *t, const index_def *ix,
                      const vector_graph_info *g)
{
    put_file(v, t, ix, g->sstable_path, g->vectors, g->bytes);
    virtual_text(v, "format_version", arena_printf(v->a, "%u", g->version));
    virtual_int(v, "min_row_id", 0);
    virtual_int(v, "max_row_id", (int64_t)g->vectors - 1);
    put_token(v, t, "start_token", g->segments[0].first_key);
    put_token(v, t, "end_token", g->segments[g->n_segments - 1].last_key);
}

static void put_segments(virtual_rows *v, const table *t, const index_def *ix,
                         const vector_graph_info *g)
{
    for (const vector_segment_info *s = g->segments; s < g->segments + g->n_segments; s++) {
        begin_row(v, t, ix, g->sstable_path, s->first_vector);
        virtual_int(v, "cell_count", (int64_t)s->vectors);
        virtual_int(v, "min_sstable_row_id", (int64_t)s->first_vector);
        virtual_int(v, "max_sstable_row_id", (int64_t)(s->first_vector + s->vectors) - 1);
        put_token(v, t, "start_token", s->first_key);
        put_token(v, t, "end_token", s->last_key);
    }
}

static void put_files(virtual_rows *v, const table *t, const index_def *ix, bool by_segment)
{
    storage *s = node_of(v)->storage;
    const table_indexer by = table_indexer_of(v->ring->partitioner, t, ix);
    const terms_file_info *files;
    const vector_graph_info *graphs;
    unsigned n = storage_list_terms_files(s, &t->id, &by.base.base, v->a, &files);
    for (unsigned i = 0; i < n; i++) {
        if (!files[i].postings)
            continue;
        if (by_segment) { /* such a file is listed as one segment */
            begin_row(v, t, ix, files[i].sstable_path, 0);
            virtual_int(v, "cell_count", (int64_t)files[i].postings);
        } else {
            put_file(v, t, ix, files[i].sstable_path, files[i].postings, files[i].bytes);
        }
    }
    n = index_is_vector(ix) ? storage_list_vector_graphs(s, &t->id, v->a, &graphs) : 0;
    for (unsigned i = 0; i < n; i++)
        if (graphs[i].column == ix->column->id && graphs[i].n_segments)
            (by_segment ? put_segments : put_graph)(v, t, ix, &graphs[i]);
}

static void put_whole_files(virtual_rows *v, const table *t, const index_def *ix)
{
    put_files(v, t, ix, false);
}

static void put_files_by_segment(virtual_rows *v, const table *t, const index_def *ix)
{
    put_files(v, t, ix, true);
}

void fill_sai_sstable_indexes(virtual_rows *v)
{
    each_sai(v, put_whole_files);
}

void fill_sai_sstable_index_segments(virtual_rows *v)
{
    each_sai(v, put_files_by_segment);
}
