/* caches.c: the key cache and the row cache, and what is known of roles. */
#include "storage/read/caches.h"

#include "server/admin/endpoints/handlers.h"
#include "server/admin/endpoints/settings.h"
#include "server/identity/services.h"

#define MIB_MAX (INT64_C(1) << 24)

json_t *cache_json(const node *n, cache_kind kind)
{
    const config *c = n->config;
    cache_figures f;
    storage_cache_figures(n->storage, kind, &f);
    int64_t period_ms =
        kind == CACHE_KEYS ? c->key_cache_save_period_ms : c->row_cache_save_period_ms;
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:I}", "entries", (json_int_t)f.entries,
                     "size_bytes", (json_int_t)f.bytes, "capacity_bytes", (json_int_t)f.capacity,
                     "hits", (json_int_t)f.hits, "requests", (json_int_t)f.requests,
                     "save_period_s", (json_int_t)(period_ms / 1000));
}

int co_fn admin_clear_key_cache(admin_request *q)
{
    storage_clear_cache(q->node->storage, CACHE_KEYS);
    return 0;
}

int co_fn admin_clear_row_cache(admin_request *q)
{
    storage_clear_cache(q->node->storage, CACHE_ROWS);
    return 0;
}

int co_fn admin_forget_auth(admin_request *q)
{
    cql_forget_rights(q->node->cql);
    identity_services_forget(q->node);
    return 0;
}

int co_fn admin_refresh_estimates(admin_request *q)
{
    cql_refresh_size_estimates(q->node->cql);
    return 0;
}

/* There is no counter cache. */
int co_fn admin_cache_capacity(admin_request *q)
{
    static const setting_param params[] = {
        {"keys_mib", SETTING_KEY_CACHE_SIZE, 0, MIB_MAX, 1 << 20},
        {"rows_mib", SETTING_ROW_CACHE_SIZE, 0, MIB_MAX, 1 << 20},
        {"counters_mib", SETTINGS_N, 0, MIB_MAX, 1 << 20}};
    return request_set_numbers(q, params, 3);
}

int co_fn admin_cache_save(admin_request *q)
{
    static const setting_param params[] = {{"keys", SETTING_KEY_CACHE_KEYS, 0, INT32_MAX, 1},
                                           {"rows", SETTING_ROW_CACHE_KEYS, 0, INT32_MAX, 1},
                                           {"counters", SETTINGS_N, 0, INT32_MAX, 1}};
    return request_set_numbers(q, params, 3);
}
