/* leaving.c: the endpoints for decommission, removenode, assassinate and move. */
#include "server/membership/leaving.h"

#include "server/admin/endpoints/handlers.h"

static const char *required_param(admin_request *q, const char *name)
{
    const char *value = request_param(q, name);
    if (!value)
        err_set(&q->err, ERR_INVALID, "parameter \"%s\" is missing", name);
    return value;
}

int co_fn admin_decommission(admin_request *q)
{
    return leaving_decommission(q->node, request_flag(q, "force"), &q->err);
}

int co_fn admin_removal_status(admin_request *q)
{
    q->json = json_pack("{s:s}", "status", leaving_removal_status(q->node, &q->arena));
    return 0;
}

int co_fn admin_remove_node(admin_request *q)
{
    const char *id = required_param(q, "host_id");
    return id ? leaving_remove(q->node, id, &q->err) : ERR_INVALID;
}

int co_fn admin_force_removal(admin_request *q)
{
    return leaving_force_removal(q->node, &q->err);
}

int co_fn admin_assassinate(admin_request *q)
{
    const char *address = required_param(q, "address");
    return address ? leaving_assassinate(q->node, address, &q->err) : ERR_INVALID;
}

int co_fn admin_move(admin_request *q)
{
    const char *token = required_param(q, "token");
    return token ? leaving_move(q->node, token, &q->err) : ERR_INVALID;
}
