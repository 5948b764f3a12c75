/* Virtual tables of client requests: statements in flight, and cumulative metrics. */
#include "cql/terms/column_masks.h"
#include "proto/native/native.h"
#include "server/clients/tasks.h"
#include "server/core/workers.h"
#include "server/inspect/virtual_tables/virtual_tables.h"

/* ---- metrics ---- */

void fill_batch_metrics(virtual_rows *v)
{
    static const char *const names[] = {[BATCH_LOGGED] = "partitions_per_logged_batch",
                                        [BATCH_UNLOGGED] = "partitions_per_unlogged_batch",
                                        [BATCH_COUNTER] = "partitions_per_counter_batch"};
    cql_figures f;
    cql_get_figures(node_of(v)->cql, &f);
    for (batch_type t = 0; t <= BATCH_COUNTER; t++) {
        const estimated_histogram *h = &f.batch_partitions[t];
        virtual_row_text(v, names[t], NULL, NULL);
        virtual_int(v, "max", (int64_t)estimated_histogram_percentile(h, 1));
        virtual_double(v, "p50th", (double)estimated_histogram_percentile(h, 0.5));
        virtual_double(v, "p999th", (double)estimated_histogram_percentile(h, 0.999));
        virtual_double(v, "p99th", (double)estimated_histogram_percentile(h, 0.99));
    }
}

static void put_figure(virtual_rows *v, const char *name, double value)
{
    virtual_row_text(v, name, NULL, NULL);
    virtual_double(v, "value", value);
}

void fill_cql_metrics(virtual_rows *v)
{
    cql_figures f;
    cql_get_figures(node_of(v)->cql, &f);
    uint64_t ran = f.ran_prepared + f.ran_text;
    put_figure(v, "prepared_statements_count", (double)f.prepared);
    put_figure(v, "prepared_statements_evicted", (double)f.evicted);
    put_figure(v, "prepared_statements_executed", (double)f.ran_prepared);
    put_figure(v, "prepared_statements_ratio", ran ? (double)f.ran_prepared / (double)ran : 0);
    put_figure(v, "regular_statements_executed", (double)f.ran_text);
}

/* ---- in flight ---- */

/* The statement of a message; NULL: it has none. */
static const char *query_text(const schema *s, const task *t, arena *a)
{
    native_header h;
    native_request q;
    memcpy(&h, t->header, sizeof h);
    if (!h.version)
        return "Thrift call";
    if (native_read_request(&h, t->message, a, &q, NULL) < 0)
        return NULL;
    if (q.text.p)
        return arena_printf(a, "QUERY %s", without_secrets(s, arena_str(a, q.text), a));
    return h.opcode == OP_EXECUTE ? "EXECUTE of a prepared statement"
           : h.opcode == OP_BATCH ? "BATCH"
                                  : NULL;
}

/* Runs on each worker in turn. */
static void put_tasks(worker *w, void *arg)
{
    virtual_rows *v = arg;
    const list *all = &w->tasks;
    unsigned nth = 0;
    for (const list *l = all->next; l != all; l = l->next) {
        const task *t = container_of(l, task, link);
        const char *text = query_text(v->schema, t, v->a);
        if (!text)
            continue;
        virtual_row_text(v, arena_printf(v->a, "worker-%u-%u", w->env->worker, ++nth), NULL, NULL);
        virtual_int(v, "queued_micros", 0);
        virtual_int(v, "running_micros", env_mono_us(w->env) - t->began_us);
        virtual_text(v, "task", text);
    }
}

void co_fn fill_queries(virtual_rows *v)
{
    workers_visit(node_of(v), put_tasks, v);
}
