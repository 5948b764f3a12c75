/* hints.c: the endpoints for hinted handoff. */
#include "coordinator/hints/hints.h"

#include "server/admin/endpoints/handlers.h"
#include "server/admin/endpoints/settings.h"

enum { KIB = 1024 };

static hints *hints_of(const admin_request *q)
{
    return coordinator_hints(q->node->coordinator);
}

/* ---- listing ---- */

/* A host that has left the ring has no address, location or status. */
static json_t *pending_json(hints *h, const ring *r, const hint_owed *o)
{
    char id[UUID_TEXT];
    const endpoint *e = ring_host(r, &o->host);
    json_t *one = json_pack("{s:s, s:i, s:I, s:I, s:I}", "host_id", uuid_format(o->host, id),
                            "files", (int)o->files, "bytes", (json_int_t)o->bytes, "oldest_ms",
                            (json_int_t)o->oldest_ms, "newest_ms", (json_int_t)o->newest_ms);
    if (e)
        json_object_update_new(one, json_pack("{s:s, s:s, s:s, s:s}", "address", e->address, "rack",
                                              e->rack, "datacenter", e->dc, "status",
                                              e->alive ? "UP" : "DOWN"));
    const hints_progress *p = hints_get_progress(h, &o->host);
    if (p)
        json_object_set_new(one, "delivery",
                            json_pack("{s:I, s:I}", "done_bytes", (json_int_t)p->done_bytes,
                                      "total_bytes", (json_int_t)p->total_bytes));
    return one;
}

int co_fn admin_hints(admin_request *q)
{
    hints *h = hints_of(q);
    const hint_owed *pending;
    const char *const *disabled;
    json_t *nodes = json_array(), *dcs = json_array();
    unsigned n = hints_list(h, &q->arena, &pending);
    const ring *r = request_ring(q);
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(nodes, pending_json(h, r, &pending[i]));
    n = hints_disabled(h, &q->arena, &disabled);
    for (unsigned i = 0; i < n; i++)
        json_array_append_new(dcs, json_string(disabled[i]));
    hints_settings s = hints_get(h);
    q->json = json_pack("{s:b, s:b, s:I, s:I, s:o, s:o}", "enabled", (int)s.enabled, "paused",
                        (int)s.paused, "max_window_ms", (json_int_t)s.window_ms, "throttle_kib",
                        (json_int_t)(s.throttle_bytes_per_s / KIB), "disabled_datacenters", dcs,
                        "nodes", nodes);
    return 0;
}

/* ---- control ---- */

/* Hints may still be disabled for a data center that has left the ring. */
static bool is_datacenter(admin_request *q, const char *dc)
{
    const char *const *disabled;
    bool found = ring_has_dc(q->node->ring, dc);
    for (unsigned i = hints_disabled(hints_of(q), &q->arena, &disabled); i-- > 0;)
        found |= !strcmp(disabled[i], dc);
    return found;
}

static int set_enabled(admin_request *q, bool on)
{
    const char *dc = request_param(q, "datacenter");
    if (dc && !is_datacenter(q, dc))
        return err_set(&q->err, ERR_NOT_FOUND, "The cluster has no data center '%s'", dc);
    if (dc)
        hints_set_datacenter(hints_of(q), dc, on);
    else
        setting_set(q->node, SETTING_HINTS, on);
    return 0;
}

int co_fn admin_enable_hints(admin_request *q)
{
    return set_enabled(q, true);
}

int co_fn admin_disable_hints(admin_request *q)
{
    return set_enabled(q, false);
}

int co_fn admin_pause_hints(admin_request *q)
{
    setting_set(q->node, SETTING_HINTS_PAUSED, true);
    return 0;
}

int co_fn admin_resume_hints(admin_request *q)
{
    setting_set(q->node, SETTING_HINTS_PAUSED, false);
    return 0;
}

int co_fn admin_limit_hints(admin_request *q)
{
    static const setting_param params[] = {
        {"max_window_ms", SETTING_HINT_WINDOW, 0, INT32_MAX, 1},
        {"throttle_kib", SETTING_HINT_THROTTLE, 0, INT32_MAX, KIB}};
    return request_set_numbers(q, params, 2);
}

static int find_host(admin_request *q, const char *address, uuid *ret)
{
    const ring *r = q->node->ring;
    for (unsigned i = 0; i < r->n_endpoints; i++)
        if (!strcmp(r->endpoints[i].address, address)) {
            *ret = r->endpoints[i].host_id;
            return 0;
        }
    return err_set(&q->err, ERR_NOT_FOUND, "Can't delete hints for unknown address %s", address);
}

/* Deletes nothing unless every address is known. */
int co_fn admin_truncate_hints(admin_request *q)
{
    uuid hosts[ADMIN_PARAMS_MAX];
    int r = 0;
    if (!q->n_params)
        hints_forget(hints_of(q), NULL);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        r = find_host(q, q->params[i].value, &hosts[i]);
    for (unsigned i = 0; i < q->n_params && r == 0; i++)
        hints_forget(hints_of(q), &hosts[i]);
    return r;
}
