#include "server/admin/request/request.h"

bool endpoint_is_relayed(const admin_endpoint *e)
{
    return strncmp(e->path, "/api/v1/", strlen("/api/v1/")) == 0 && e->permission != ADMIN_SECRET;
}

bool endpoint_knows(const admin_endpoint *e, const char *param)
{
    for (size_t i = 0; i < ENDPOINT_PARAMS_MAX && e->params[i].name; i++)
        if (strcmp(e->params[i].name, param) == 0)
            return true;
    return false;
}

void request_init(admin_request *q, admin *a)
{
    *q = (admin_request){.admin = a, .node = a->node, .awaited_until_us = NO_DEADLINE};
    arena_init(&q->arena, 4096);
    q->rq = *REQUEST(a->home, &q->arena, &q->err);
}

const schema *request_schema(admin_request *q)
{
    if (!q->schema)
        q->schema = coordinator_schema(q->node->coordinator, q->node->home);
    return q->schema;
}

const ring *request_ring(admin_request *q)
{
    if (!q->ring)
        q->ring = coordinator_ring(q->node->coordinator, q->node->home);
    return q->ring;
}

json_t *request_answer_list(admin_request *q, const char *name)
{
    q->json = json_pack("{s:[]}", name);
    return json_object_get(q->json, name);
}

int request_check_awaited(admin_request *q)
{
    if (q->admin->stopping)
        return err_set(&q->err, ERR_OVERLOADED, "the node is stopping");
    bool left = q->connection ? stream_has_ended(q->connection->stream)
                              : env_mono_us(q->admin->home) >= q->awaited_until_us;
    return left ? err_set(&q->err, ERR_CANCELLED, "The caller has disconnected") : 0;
}

int co_fn request_await_start(admin_request *q)
{
    int r = 0;
    while (r == 0 && node_is_starting(q->node)) {
        env_await_change(q->admin->home, NO_DEADLINE);
        r = request_check_awaited(q);
    }
    return r;
}

void request_done(admin_request *q)
{
    schema_unref(q->schema);
    ring_unref(q->ring);
    json_decref(q->json);
    buf_done(&q->text);
    arena_done(&q->arena);
}
