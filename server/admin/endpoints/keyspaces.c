/* keyspaces.c: keyspaces and tables as the dashboard shows them. */
#include "cql/schema/schema_text.h"
#include "model/schema/key_print.h"
#include "server/admin/endpoints/handlers.h"
#include "server/inspect/metrics/figures.h"
#include "storage/maintenance/maintenance.h"

/* Few figures: the dashboard fetches them for every table from every node. */
static json_t *co_fn summary_json(node *n, const table *t)
{
    storage_table_stats x;
    table_repair repair;
    storage_stats(n->storage, &t->id, &x);
    node_get_table_repair(n, t, &repair);
    json_t *o = json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I}", "name", t->name, "bytes",
                          (json_int_t)x.live_bytes + (json_int_t)x.memtable_bytes,
                          "max_partition_bytes", (json_int_t)x.max_partition_bytes, "reads",
                          (json_int_t)x.reads, "read_us", (json_int_t)x.read_us, "writes",
                          (json_int_t)x.writes, "write_us", (json_int_t)x.write_us);
    if (repair.replicated) {
        json_object_set_new(o, "repaired_ms",
                            repair.repaired_us ? json_integer(repair.repaired_us / 1000)
                                               : json_null());
        json_object_set_new(o, "repair_overdue", json_boolean(repair.overdue));
    }
    return o;
}

static json_t *co_fn keyspace_summary_json(admin_request *q, const schema *s, const keyspace *ks)
{
    const bool with_tables = request_flag(q, "tables");
    json_t *replication = json_object(), *list = json_array();
    for (unsigned i = 0; i < ks->replication.n; i++)
        json_object_set_new(replication, ks->replication.p[i].name,
                            json_string(ks->replication.p[i].value));
    table_list tables = keyspace_stored_tables(s, ks, &q->arena);
    for (unsigned i = 0; with_tables && i < tables.n; i++) {
        json_array_append_new(list, summary_json(q->node, tables.p[i]));
        env_yield_if_due(q->node->home);
    }
    return json_pack("{s:s, s:b, s:o, s:o}", "name", ks->name, "system",
                     keyspace_is_system(ks->name), "replication", replication, "tables", list);
}

int co_fn admin_keyspaces(admin_request *q)
{
    const schema *s = request_schema(q);
    json_t *list = request_answer_list(q, "keyspaces");
    for (unsigned i = 0; i < s->n_keyspaces; i++)
        if (!s->keyspaces[i]->virtual_)
            json_array_append_new(list, keyspace_summary_json(q, s, s->keyspaces[i]));
    return 0;
}

static const char *statements_of(const table *t, arena *a)
{
    if (t->view)
        return view_definition(t, 0, a);
    const char *text = table_definition(t->pivot ? t->pivot : t, 0, a);
    text = annotated_definition(text, t->keyspace, annotations_of_table(t, a), a);
    for (unsigned i = 0; i < t->n_indexes; i++)
        text = arena_printf(a, "%s\n\n%s", text, index_definition(t, &t->indexes[i], 0, a));
    return text;
}

int co_fn admin_definition(admin_request *q)
{
    const char *name = request_param(q, "keyspace");
    const table *t;
    if (!name)
        return err_set(&q->err, ERR_INVALID, "The parameter keyspace is required");
    int r = request_find_table(q, name, request_param(q, "table"), &t);
    if (r < 0)
        return r;
    const keyspace *ks = schema_keyspace(request_schema(q), name);
    arena *a = &q->arena;
    const char *text = t ? statements_of(t, a)
                         : annotated_definition(keyspace_definition(ks, a), name,
                                                annotations_of_keyspace(ks, a), a);
    q->json = json_pack("{s:s}", "cql", text);
    return 0;
}

static int larger_first(const void *a, const void *b)
{
    const large_partition *x = a, *y = b;
    return (x->bytes < y->bytes) - (x->bytes > y->bytes);
}

static int check_awaited(void *q)
{
    return request_check_awaited(q);
}

int co_fn admin_large_partitions(admin_request *q)
{
    enum { LISTED_MAX = 10 };
    const char *ks = request_param(q, "keyspace"), *name = request_param(q, "table");
    if (!ks || !name)
        return err_set(&q->err, ERR_INVALID, "The parameters keyspace and table are required");
    const table *t = schema_table(request_schema(q), ks, name);
    if (!t)
        return no_table(q, ks, name);
    large_partitions found;
    int r = storage_find_large_partitions(q->node->storage, &q->rq, &t->id,
                                          (search_check){check_awaited, q}, &found);
    if (r < 0)
        return r;
    if (found.n)
        qsort(found.p, found.n, sizeof *found.p, larger_first);
    json_t *list = request_answer_list(q, "partitions");
    for (unsigned i = 0; i < found.n && i < LISTED_MAX; i++)
        json_array_append_new(list, json_pack("{s:s, s:I}", "key",
                                              key_print(&q->arena, t, found.p[i].key), "bytes",
                                              (json_int_t)found.p[i].bytes));
    return 0;
}
