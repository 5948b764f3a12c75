/* statements.c: this node's statistics by statement and by service level, and a table's top
 * partitions. */
#include "server/admin/endpoints/handlers.h"
#include "server/inspect/metrics/levels.h"
#include "server/inspect/top_partitions.h"
#include "server/observe/statement_stats.h"

static json_t *counts_json(const statement_counts *c)
{
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "calls", (json_int_t)c->calls, "errors",
                     (json_int_t)c->errors, "total_us", (json_int_t)(c->ns / 1000), "rows_returned",
                     (json_int_t)c->rows_returned, "rows_scanned", (json_int_t)c->rows_scanned,
                     "tombstones_scanned", (json_int_t)c->tombstones, "sstables_scanned",
                     (json_int_t)c->sstables);
}

static json_t *buckets_json(arena *a, const estimated_histogram *h)
{
    json_t *buckets = json_object();
    for (unsigned i = 0; i <= ESTIMATED_BUCKETS; i++)
        if (h->counts[i])
            json_object_set_new(
                buckets, arena_printf(a, "%llu", (unsigned long long)estimated_histogram_limit(i)),
                json_integer((json_int_t)h->counts[i]));
    return buckets;
}

static json_t *statement_json(arena *a, const statement_figures *f)
{
    char id[STATEMENT_ID_TEXT], trace[UUID_TEXT];
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:o, s:o, s:o, s:s?}", "id",
                     statement_id_text(f->shape.id, id), "statement", f->shape.text, "keyspace",
                     f->shape.keyspace, "table", f->shape.table, "client", f->client, "total",
                     counts_json(&f->total), "recent", counts_json(&f->recent), "latency_us",
                     buckets_json(a, &f->latency_us), "trace_id",
                     uuid_eq(f->trace, (uuid){0}) ? NULL : uuid_format(f->trace, trace));
}

/* Lists the usage of each service level. The entry for requests without a level has no name. */
static json_t *co_fn levels_json(admin_request *q)
{
    share_usage all[1 + SHARE_LEVELS_MAX];
    const unsigned n = node_list_levels(q->node, q->rq.env, &q->arena, all);
    json_t *list = json_array();
    for (const share_usage *u = all; u < all + n; u++)
        json_array_append_new(list, json_pack("{s:s?, s:i, s:I, s:I, s:I, s:I, s:I, s:I}", "name",
                                              *u->name ? u->name : NULL, "shares", (int)u->shares,
                                              "requests", (json_int_t)u->requests, "total_us",
                                              (json_int_t)(u->request_ns / 1000), "long_work_us",
                                              (json_int_t)(u->long_work_ns / 1000), "queued_us",
                                              (json_int_t)(u->queued_ns / 1000), "slowed_us",
                                              (json_int_t)(u->slowed_ns / 1000), "paused_us",
                                              (json_int_t)(u->paused_ns / 1000)));
    return list;
}

int co_fn admin_statements(admin_request *q)
{
    statement_list all = statement_stats_list(q->node, &q->rq, false);
    json_t *list = json_array();
    for (unsigned i = 0; i < all.n && i < STATEMENTS_MAX; i++) {
        json_array_append_new(list, statement_json(&q->arena, all.at[i]));
        env_yield_if_due(q->rq.env);
    }
    q->json = json_pack("{s:i, s:o, s:o}", "recent_s", WINDOW_S, "statements", list,
                        "service_levels", levels_json(q));
    return 0;
}

int co_fn admin_top_partitions(admin_request *q)
{
    const char *ks = request_param(q, "keyspace"), *name = request_param(q, "table");
    if (!ks || !name)
        return err_set(&q->err, ERR_INVALID, "The parameters keyspace and table are required");
    const table *t = schema_table(request_schema(q), ks, name);
    if (!t)
        return no_table(q, ks, name);
    table_top top;
    q->json = json_pack("{s:i}", "recent_s", WINDOW_S);
    node_get_table_top(q->node, &q->rq, request_schema(q), t, &top);
    for (partition_list l = 0; l < PARTITION_LISTS_N; l++) {
        json_t *list = json_array();
        for (unsigned i = 0; i < top.n[l]; i++)
            json_array_append_new(list, json_pack("{s:s?, s:I}", "key",
                                                  access_only_looks(q) ? NULL : top.of[l][i].key,
                                                  "amount", (json_int_t)top.of[l][i].amount));
        json_object_set_new(q->json, partition_list_name(l), list);
    }
    return 0;
}
