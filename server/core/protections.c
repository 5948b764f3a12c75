#include "server/core/protections.h"

#include "server/core/state.h"

static const char STATE_KEY[] = "protections";

const protection protections[] = {
    {"authenticator", "logins"},
    {"admin_login", "logins"},
    {"ldap_options.server_host", "logins", .is_private = true},
    {"jwt_options.issuer", "logins", .is_private = true},
    {"authorizer", "permissions"},
    {"network_authorizer", "permissions"},
    {"cidr_authorizer", "permissions"},
    {"cidr_authorizer.parameters.cidr_authorizer_mode", "permissions"},
    {"dynamic_data_masking_enabled", "permissions"},
    {"client_encryption_options.enabled", "encryption"},
    {"client_encryption_options.optional", "encryption"},
    {"client_encryption_options.require_client_auth", "encryption"},
    {"client_encryption_options.require_endpoint_verification", "encryption"},
    {"server_encryption_options.internode_encryption", "encryption"},
    {"server_encryption_options.optional", "encryption"},
    {"server_encryption_options.require_client_auth", "encryption"},
    {"server_encryption_options.require_endpoint_verification", "encryption"},
    {"admin_encryption_options.enabled", "encryption"},
    {"admin_encryption_options.optional", "encryption"},
    {"audit_logging_options.enabled", "audit logs"},
    {"audit_logging_options.included_keyspaces", "audit logs", .is_private = true},
    {"audit_logging_options.excluded_keyspaces", "audit logs", .is_private = true},
    {"audit_logging_options.included_categories", "audit logs", .is_private = true},
    {"audit_logging_options.excluded_categories", "audit logs", .is_private = true},
    {"audit_logging_options.included_users", "audit logs", .is_private = true},
    {"audit_logging_options.excluded_users", "audit logs", .is_private = true},
    {"backup_destination", "backups"},
    {"backup_schedule", "backups"},
    {"backup_retention", "backups"},
    {"backup_key_file", "backups", .is_private = true},
    {"backup_continuous", "backups"},
    {NULL},
};

/* Returns the protection with this key in cassandra.yaml, or NULL if there is none. */
static const protection *protection_of(const char *key)
{
    const protection *p = protections;
    while (p->key && strcmp(p->key, key) != 0)
        p++;
    return p->key ? p : NULL;
}

/* Returns the value without a URL's parameters and final slashes, which may differ between
 * nodes. */
static const char *normalize_value(const char *value, arena *a)
{
    size_t n = strcspn(value, "?\n");
    while (n > 1 && value[n - 1] == '/')
        n--;
    return arena_str(a, bytes_of(value, n));
}

const char *protections_text(const config *c, arena *a)
{
    buf text = {0};
    config_setting s;
    for (size_t i = 0; config_next(c, &i, a, &s);) {
        const protection *p = protection_of(s.name);
        if (p && s.value && *s.value && (!s.fallback || strcmp(s.value, s.fallback) != 0))
            buf_printf(&text, "%s: %s\n", p->key,
                       p->is_private ? "set" : normalize_value(s.value, a));
    }
    return buf_finish_str(&text, a);
}

const char *protections_find(const char *text, const protection *p, arena *a)
{
    const char *label = arena_printf(a, "\n%s: ", p->key);
    const char *line = strstr(arena_printf(a, "\n%s", text), label);
    if (!line)
        return NULL;
    const char *value = line + strlen(label);
    return arena_str(a, bytes_of(value, strcspn(value, "\n")));
}

void co_fn protections_record(node *n)
{
    arena a;
    bytes stored = BYTES_NULL;
    arena_init(&a, 4096);
    state_get(n, STATE_KEY, &a, &stored, &(err_info){0});
    reader in = reader_of(stored);
    const int64_t changed_us = stored.n ? rd_svint(&in) : 0;
    const bytes before = stored.n ? rd_vbytes(&in) : BYTES_EMPTY;
    const bytes now = bytes_str(protections_text(n->config, &a));
    n->protections_changed_us = changed_us;
    if (!bytes_eq(before, now)) {
        buf record = {0};
        n->protections_changed_us = node_is_first_start(n) ? 0 : n->info.started_us;
        buf_svint(&record, n->protections_changed_us);
        buf_vbytes(&record, now);
        state_put(n, STATE_KEY, buf_finish(&record, &a), &(err_info){0});
    }
    arena_done(&a);
}
