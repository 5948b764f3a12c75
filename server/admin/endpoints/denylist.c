/* The partition denylist: its keys, their changes, and its reload on all nodes. */
#include "base/hex.h"
#include "base/unicode.h"
#include "coordinator/maintenance/denylist_table.h"
#include "model/key.h"
#include "server/admin/endpoints/handlers.h"
#include "server/core/key_text.h"

/* Makes an internal request, to which neither the caller's role nor its timeout applies. */
#define OWN_REQUEST(q) REQUEST((q)->node->home, &(q)->arena, &(q)->err)

/* Converts any text to a valid JSON string. The names in the table may come from a client. */
static json_t *text_json(admin_request *q, const char *text)
{
    return json_string(unicode_valid_copy(&q->arena, bytes_str(text)));
}

/* Whether the bytes are a valid partition key of the table. A client may have stored any bytes. */
static bool is_key_of(const table *t, bytes key, arena *a)
{
    bytes *parts = arena_array(a, bytes, t->n_partition);
    bool is_valid = partition_key_split(key, t->n_partition, parts) >= 0;
    for (unsigned i = 0; is_valid && i < t->n_partition; i++)
        is_valid = type_validate(t->partition_columns[i].type, parts[i], &(err_info){0}) >= 0;
    return is_valid;
}

/* Describes one denylisted key for the response. */
static json_t *key_json(admin_request *q, const denied_key *k)
{
    const table *t = schema_table(request_schema(q), k->keyspace, k->table);
    const bool has_text = t && is_key_of(t, k->key, &q->arena);
    return json_pack("{s:o, s:o, s:s, s:o*}", "keyspace", text_json(q, k->keyspace), "table",
                     text_json(q, k->table), "hex", hex_text(&q->arena, "", k->key), "key",
                     has_text ? text_json(q, key_print(&q->arena, t, k->key)) : NULL);
}

int co_fn admin_denylist(admin_request *q)
{
    coordinator *c = q->node->coordinator;
    const char *keyspace = request_param(q, "keyspace"), *name = request_param(q, "table");
    denied_keys *list = NULL;
    if (name && !keyspace)
        return err_set(&q->err, ERR_INVALID, "parameter \"table\" requires \"keyspace\"");
    int r = request_await_start(q);
    if (r == 0)
        r = denylist_read(c, OWN_REQUEST(q), &list);
    if (r < 0)
        return r;
    json_t *keys = json_array();
    for (size_t i = 0; i < list->n; i++) {
        const denied_key *k = &list->p[i];
        if ((!keyspace || !strcmp(k->keyspace, keyspace)) && (!name || !strcmp(k->table, name)))
            json_array_append_new(keys, key_json(q, k));
    }
    q->json = json_pack("{s:o, s:b, s:b}", "keys", keys, "truncated", list->is_truncated, "enabled",
                        denylist_get_options(c)->enabled);
    denied_keys_free(list);
    return 0;
}

int co_fn admin_denylist_reload(admin_request *q)
{
    static const char *const names[] = {[RELOAD_DONE] = "loaded",
                                        [RELOAD_DISABLED] = "disabled",
                                        [RELOAD_FAILED] = "failed",
                                        [RELOAD_DOWN] = "down"};
    const int r = request_await_start(q);
    if (r < 0)
        return r;
    coordinator *c = q->node->coordinator;
    ring *now = coordinator_ring(c, q->node->home);
    const reload_outcome *outcomes = denylist_reload_all(c, OWN_REQUEST(q), now);
    q->json = json_object();
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        json_object_set_new(q->json, names[i], json_array());
    for (unsigned i = 0; i < now->n_endpoints; i++)
        json_array_append_new(json_object_get(q->json, names[outcomes[i]]),
                              json_string(now->endpoints[i].address));
    ring_unref(now);
    return 0;
}

/* Reads the parameters that name a partition. *ret_table is NULL if the table does not exist, which
 * only a key in hexadecimal allows. */
static int read_partition(admin_request *q, denied_key *ret, const table **ret_table)
{
    const char *text = request_param(q, "key");
    bool is_hex = false;
    *ret = (denied_key){request_param(q, "keyspace"), request_param(q, "table")};
    if (!ret->keyspace || !ret->table || !text)
        return err_set(&q->err, ERR_INVALID,
                       "parameters \"keyspace\", \"table\" and \"key\" are required");
    int r = request_boolean(q, "hex", &is_hex);
    if (r < 0)
        return r;
    const table *t = *ret_table = schema_table(request_schema(q), ret->keyspace, ret->table);
    if (is_hex)
        ret->key = hex_parse(&q->arena, bytes_str(strncmp(text, "0x", 2) ? text : text + 2));
    else
        r = t ? key_from_text(&q->arena, t, text, &ret->key, &q->err)
              : no_table(q, ret->keyspace, ret->table);
    if (r == 0 && is_hex && !ret->key.p)
        return err_set(&q->err, ERR_INVALID, "the key must be pairs of hexadecimal digits");
    if (r == 0 && (!ret->key.n || ret->key.n > PARTITION_KEY_MAX))
        return err_set(&q->err, ERR_INVALID, "a key must have 1 to %d bytes", PARTITION_KEY_MAX);
    return r;
}

int co_fn admin_denylist_add(admin_request *q)
{
    denied_key k;
    const table *t = NULL;
    int r = request_await_start(q);
    if (r == 0)
        r = read_partition(q, &k, &t);
    if (r < 0)
        return r;
    if (!t)
        return no_table(q, k.keyspace, k.table);
    if (!is_key_of(t, k.key, &q->arena))
        return err_set(&q->err, ERR_INVALID, "These bytes are no partition key of %s.%s",
                       t->keyspace, t->name);
    r = denylist_add(q->node->coordinator, OWN_REQUEST(q), t, k.key);
    return r < 0 ? r : admin_denylist_reload(q);
}

int co_fn admin_denylist_remove(admin_request *q)
{
    denied_key k = {"", ""};
    const table *t;
    int r = request_await_start(q);
    if (r == 0)
        r = read_partition(q, &k, &t);
    if (r == ERR_NOT_FOUND)
        return err_set(&q->err, r,
                       "Table %s.%s does not exist. To remove a key of a dropped table, give it in "
                       "hexadecimal, as the list shows it",
                       k.keyspace, k.table);
    if (r == 0)
        r = denylist_remove(q->node->coordinator, OWN_REQUEST(q), &k);
    return r < 0 ? r : admin_denylist_reload(q);
}
