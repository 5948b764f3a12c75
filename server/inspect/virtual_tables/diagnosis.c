/* system_views.statement_stats and top_partitions. */
#include "server/inspect/top_partitions.h"
#include "server/inspect/virtual_tables/virtual_tables.h"
#include "server/observe/statement_stats.h"

static void put_percentile(virtual_rows *v, const char *column, const statement_figures *f,
                           double share)
{
    virtual_double(v, column, (double)estimated_histogram_percentile(&f->latency_us, share) / 1e3);
}

static void put_statement(virtual_rows *v, const statement_figures *f)
{
    const statement_counts *c = &f->total;
    char id[STATEMENT_ID_TEXT];
    virtual_row_text(v, statement_id_text(f->shape.id, id), NULL, NULL);
    virtual_text(v, "statement", f->shape.text);
    virtual_text(v, "keyspace_name", *f->shape.keyspace ? f->shape.keyspace : NULL);
    virtual_text(v, "table_name", *f->shape.table ? f->shape.table : NULL);
    virtual_int(v, "calls", (int64_t)c->calls);
    virtual_int(v, "errors", (int64_t)c->errors);
    virtual_double(v, "total_time_ms", (double)c->ns / 1e6);
    virtual_double(v, "mean_ms", (double)c->ns / 1e6 / (double)c->calls);
    put_percentile(v, "p50th_ms", f, 0.5);
    put_percentile(v, "p95th_ms", f, 0.95);
    put_percentile(v, "p99th_ms", f, 0.99);
    put_percentile(v, "max_ms", f, 1);
    virtual_int(v, "rows_returned", (int64_t)c->rows_returned);
    virtual_int(v, "rows_scanned", (int64_t)c->rows_scanned);
    virtual_int(v, "tombstones_scanned", (int64_t)c->tombstones);
    virtual_int(v, "sstables_scanned", (int64_t)c->sstables);
}

void co_fn fill_statement_stats(virtual_rows *v)
{
    request rq = v->x->rq;
    rq.arena = v->a;
    statement_list all = statement_stats_list(node_of(v), &rq, false);
    for (unsigned i = 0; i < all.n; i++)
        put_statement(v, all.at[i]);
}

static void co_fn put_partitions(virtual_rows *v, const table *t)
{
    table_top top;
    request rq = v->x->rq;
    rq.arena = v->a;
    node_get_table_top(node_of(v), &rq, v->schema, t, &top);
    for (partition_list l = 0; l < PARTITION_LISTS_N; l++)
        for (unsigned i = 0; i < top.n[l]; i++) {
            bytes key = bytes_str(t->keyspace);
            bytes clustering[] = {bytes_str(t->name), bytes_str(partition_list_name(l)),
                                  arena_be(v->a, i + 1, 4)};
            virtual_row(v, &key, clustering);
            virtual_text(v, "partition_key", top.of[l][i].key);
            virtual_int(v, "amount", (int64_t)top.of[l][i].amount);
        }
}

void co_fn fill_top_partitions(virtual_rows *v)
{
    for (unsigned i = 0; i < v->schema->n_tables && v->result == 0; i++) {
        const table *t = v->schema->tables[i];
        if (keyspace_is_system(t->keyspace) || !virtual_wants_table(v, t))
            continue;
        put_partitions(v, t);
        v->result = request_checkpoint(&v->x->rq);
    }
}
