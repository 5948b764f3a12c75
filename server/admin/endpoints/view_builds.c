/* The build status of a materialized view on every node, from
 * system_distributed.view_build_status. */
#include "server/admin/endpoints/handlers.h"

static int co_fn read_status(admin_request *q, const table *t, const table *view, read_result **ret)
{
    coordinator *c = q->node->coordinator;
    const bytes key[] = {bytes_str(view->keyspace), bytes_str(view->name)};
    read_command cmd = {.table = t->id,
                        .partitioner = coordinator_info(c)->partitioner,
                        .key = partition_key_join(&q->arena, key, 2),
                        .limit = UINT32_MAX,
                        .partition_limit = UINT32_MAX,
                        .now_s = env_now_us(q->node->home) / 1000000};
    read_request r = {t->in, &cmd, CL_ONE};
    return coordinate_read(c, REQUEST(q->node->home, &q->arena, &q->err), &r, ret);
}

static const char *status_of(admin_request *q, const table *t, const read_result *found,
                             const uuid *host)
{
    const partition *p = found->n_partitions ? &found->partitions[0] : NULL;
    column_id status = table_column(t, BYTES_LIT("status"))->id;
    for (uint32_t i = 0; p && i < p->n_rows; i++) {
        bytes id = BYTES_NULL;
        const cell *c = row_find(p->rows[i], status);
        clustering_decode(&t->clustering, p->rows[i]->clustering, &q->arena, &id);
        if (c && !(c->flags & CELL_TOMBSTONE) && bytes_eq(id, uuid_bytes(host)))
            return arena_str(&q->arena, c->value);
    }
    return "UNKNOWN";
}

int co_fn admin_view_builds(admin_request *q)
{
    const char *ks = request_param(q, "keyspace"), *name = request_param(q, "view");
    if (!ks || !name)
        return err_set(&q->err, ERR_INVALID, "parameters \"keyspace\" and \"view\" are required");
    const table *view = schema_table(request_schema(q), ks, name);
    if (!view || !view->view)
        return err_set(&q->err, ERR_NOT_FOUND, "There is no materialized view %s.%s", ks, name);
    const table *t = schema_table(request_schema(q), "system_distributed", "view_build_status");
    read_result *found;
    int r = read_status(q, t, view, &found);
    if (r < 0)
        return r;
    json_t *nodes = json_array();
    const ring *ring = request_ring(q);
    for (unsigned i = 0; i < ring->n_endpoints; i++) {
        const endpoint *e = &ring->endpoints[i];
        json_array_append_new(nodes, json_pack("{s:s, s:s}", "address", e->address, "status",
                                               status_of(q, t, found, &e->host_id)));
    }
    q->json = json_pack("{s:s, s:s, s:o}", "keyspace", view->keyspace, "view", view->name, "nodes",
                        nodes);
    return 0;
}
