/* clients.c: the clients that are connected by the binary protocol. */
#include "server/native/clients.h"
#include "base/unicode.h"
#include "server/admin/endpoints/handlers.h"
#include "server/core/encryption.h"
#include "server/operations/settings.h"

static json_t *options_json(const native_pairs *options, arena *a)
{
    json_t *all = json_object();
    for (unsigned i = 0; i < options->n; i++)
        json_object_set_new(all, unicode_valid_copy(a, options->names[i]),
                            json_string(unicode_valid_copy(a, options->values[i])));
    return all;
}

static json_t *client_json(const native_client *c, arena *a)
{
    const char *driver = native_client_option(c, "DRIVER_NAME", a),
               *version = native_client_option(c, "DRIVER_VERSION", a);
    return json_pack("{s:s, s:i, s:i, s:s, s:s, s:I, s:s, s:s, s:s?, s:s?, s:o}", "address",
                     c->address, "port", (int)c->port, "protocol_version", c->version, "user",
                     c->user, "keyspace", c->keyspace, "requests", (json_int_t)c->requests,
                     "driver_name", driver ? driver : "undefined", "driver_version",
                     version ? version : "undefined", "tls", c->tls, "cipher", c->cipher, "options",
                     options_json(&c->options, a));
}

int co_fn admin_clients(admin_request *q)
{
    native_clients all = {.arena = &q->arena};
    native_list_clients(q->node, &all);
    json_t *list = request_answer_list(q, "clients");
    for (unsigned i = 0; i < all.n; i++)
        json_array_append_new(list, client_json(&all.at[i], &q->arena));
    return 0;
}

int co_fn admin_reload_ssl(admin_request *q)
{
    return encryption_reload(q->node, &q->err);
}

int co_fn admin_enable_old_protocols(admin_request *q)
{
    setting_set(q->node, SETTING_OLD_PROTOCOLS, true);
    return 0;
}

int co_fn admin_disable_old_protocols(admin_request *q)
{
    setting_set(q->node, SETTING_OLD_PROTOCOLS, false);
    return 0;
}
