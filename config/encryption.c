/* encryption.c: TLS options that contradict each other, or that have no effect in the absence of
 * another one. */
#include "base/must.h"
#include "config/internal.h"

#define PEM_FACTORY "PEMBasedSslContextFactory"

/* Names the options of a map that were given although TLS is off there. */
static void note_map_unused(config *c, const char *map, const char *why)
{
    config_list names = {0};
    size_t n = strlen(map);
    for (size_t i = 0; i < config_n_keys; i++) {
        const config_key *k = &config_keys[i];
        if (k->type >= T_MAP || !c->state->row[i].set || strncmp(k->name, map, n) != 0)
            continue;
        const void *field = (const char *)c + k->offset;
        bool off =
            k->type == T_ENUM ? !*(const int *)field : k->type == T_BOOL && !*(const bool *)field;
        if (!off)
            config_list_add(c, &names, k->name);
    }
    config_warn_no_effect(c, why, &names);
}

static void note_unused(config *c, bool unused, const void *field, const char *why)
{
    config_where at = config_origin(c, field);
    if (unused && config_is_set(c, field))
        config_warn(c, "%s has no effect %s", at.name, why);
}

/* The inline values belong to one factory. With another one the node would use other keys. */
static int check_inline(config *c, const char *factory, const char *const *const *fields, size_t n,
                        err_info *e)
{
    for (size_t i = 0; i < n && strcmp(factory, PEM_FACTORY) != 0; i++) {
        config_where at = config_origin(c, fields[i]);
        if (*fields[i])
            return config_fail(e, &at, "needs class_name: " PEM_FACTORY "; set that, or remove it");
    }
    return 0;
}

static int check_clients(config *c, err_info *e)
{
    static const char no_certificates[] = "without require_client_auth";
    const char *const *const inlined[] = {&c->client_pem_key, &c->client_pem_trusted};
    bool anonymous = !c->client_require_client_auth;
    if (!c->client_encryption && !c->client_encryption_optional) {
        if (!c->admin_encryption || c->admin_keystore)
            note_map_unused(c, "client_encryption_options.", "TLS for clients is off");
        else
            note_unused(c, !anonymous, &c->client_require_client_auth, "without enabled: true");
        return 0;
    }
    note_unused(c, anonymous && c->client_require_endpoint, &c->client_require_endpoint,
                no_certificates);
    note_unused(c, anonymous, &c->client_max_validity_ms, no_certificates);
    note_unused(c, anonymous, &c->client_truststore, no_certificates);
    note_unused(c, anonymous, &c->client_pem_trusted, no_certificates);
    note_unused(c, c->client_protocols.n > 0, &c->client_protocol, "beside accepted_protocols");
    note_unused(c, c->client_pem_key, &c->client_keystore, "beside private_key");
    note_unused(c, c->client_pem_trusted, &c->client_truststore, "beside trusted_certificates");
    return check_inline(c, c->client_context_factory, inlined, ARRAY_LEN(inlined), e);
}

static int check_peers(config *c, err_info *e)
{
    const char *const *const inlined[] = {&c->server_pem_key, &c->outbound_pem_key,
                                          &c->server_pem_trusted};
    bool none = c->internode_encryption == ENCRYPT_NONE;
    config_where at = config_origin(c, &c->server_encryption);
    if (none && c->server_encryption)
        return config_fail(e, &at,
                           "encrypts nothing while internode_encryption is none; set "
                           "internode_encryption to all, dc or rack, or remove this key");
    if (none && !c->server_encryption_optional) {
        note_map_unused(c, "server_encryption_options.", "TLS between nodes is off");
        return 0;
    }
    note_unused(c, !none && !c->server_encryption, &c->server_encryption,
                "because internode_encryption turns TLS on");
    note_unused(c, c->server_protocols.n > 0, &c->server_protocol, "beside accepted_protocols");
    note_unused(c, c->server_pem_key, &c->server_keystore, "beside private_key");
    note_unused(c, c->outbound_pem_key, &c->outbound_keystore, "beside outbound_private_key");
    note_unused(c, c->server_pem_trusted, &c->server_truststore, "beside trusted_certificates");
    note_unused(c, !c->outbound_keystore && !c->outbound_pem_key, &c->outbound_keystore_password,
                "without outbound_keystore");
    note_unused(c, c->server_require_endpoint && !c->server_require_client_auth,
                &c->server_require_endpoint, "on incoming connections without require_client_auth");
    return check_inline(c, c->server_context_factory, inlined, ARRAY_LEN(inlined), e);
}

int config_check_encryption(config *c, err_info *e)
{
    if (!c->admin_encryption)
        note_map_unused(c, "admin_encryption_options.", "TLS on the management port is off");
    int r = check_clients(c, e);
    return r < 0 ? r : check_peers(c, e);
}
