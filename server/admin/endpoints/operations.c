/* operations.c: lists and cancels cluster-wide operations. Every node has the lease of each. */
#include <stdio.h>

#include "server/admin/endpoints/handlers.h"
#include "server/admin/request/relay.h"
#include "server/operations/operation.h"

enum { ID_TEXT = 9 };

static const char *id_text(const lease *l, char out[ID_TEXT])
{
    snprintf(out, ID_TEXT, "%08x", lease_operation(l));
    return out;
}

static bool append_json(const lease *l, void *array)
{
    const operation_rule *rule = &operation_rules[l->kind];
    char id[ID_TEXT];
    json_array_append_new(array, json_pack("{s:s, s:s, s:s, s:s, s:I, s:s, s:I, s:I, s:b}", "id",
                                           id_text(l, id), "kind", rule->name, "title", l->title,
                                           "leader", l->leader, "started_ms",
                                           (json_int_t)l->started_ms, "status", l->status, "done",
                                           (json_int_t)l->done, "total", (json_int_t)l->total,
                                           "cancellable", rule->after_cancel != NULL));
    return false;
}

int co_fn admin_operations(admin_request *q)
{
    json_t *all = request_answer_list(q, "operations");
    leases_find(q->node->coordinator, q->rq.env, append_json, all, NULL);
    return 0;
}

static bool has_id_text(const lease *l, void *text)
{
    char id[ID_TEXT];
    return strcmp(id_text(l, id), text) == 0;
}

/* The leader checks the caller's permission again, and audits the request. */
int co_fn admin_cancel_operation(admin_request *q)
{
    const node *n = q->node;
    const char *id = request_param(q, "id");
    lease l;
    if (!id)
        return err_set(&q->err, ERR_INVALID, "parameter \"id\" is missing");
    if (!leases_find(n->coordinator, n->home, has_id_text, (void *)id, &l))
        return err_set(&q->err, ERR_NOT_FOUND, "No running operation has the ID '%s'", id);
    const char *after_cancel = operation_rules[l.kind].after_cancel;
    if (!after_cancel)
        return err_set(&q->err, ERR_INVALID, "The %s cannot be cancelled", l.title);
    operation *op = operations_find(n->operations, lease_operation(&l));
    if (!op && strcmp(l.leader, n->ring->endpoints[n->ring->local].address) != 0)
        return relay_call(q, arena_strdup(&q->arena, l.leader));
    if (!op) /* only its last step is still stopping */
        return err_set(&q->err, ERR_NOT_FOUND, "The %s has already ended", l.title);
    operation_cancel(op);
    const char *message = arena_printf(&q->arena, "Cancelling the %s. %s", l.title, after_cancel);
    log_info(n->home->log, "%s", message);
    q->json = json_pack("{s:s}", "message", message);
    return 0;
}
