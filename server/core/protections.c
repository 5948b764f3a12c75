#include "server/core/protections.h"

#include "server/core/state.h"

static const char STATE_KEY[] = "protections";

const protection protections[] = {
    {"authenticator", PROTECTS_LOGINS, .is_vital = true},
    {"admin_login", PROTECTS_LOGINS},
    {"ldap_options.server_host", PROTECTS_LOGINS, .is_private = true},
    {"jwt_options.issuer", PROTECTS_LOGINS, .is_private = true},
    {"authorizer", PROTECTS_PERMISSIONS, .is_vital = true},
    {"network_authorizer", PROTECTS_PERMISSIONS},
    {"cidr_authorizer", PROTECTS_PERMISSIONS},
    {"cidr_authorizer.parameters.cidr_authorizer_mode", PROTECTS_PERMISSIONS},
    {"dynamic_data_masking_enabled", PROTECTS_PERMISSIONS},
    {"client_encryption_options.enabled", PROTECTS_ENCRYPTION},
    {"client_encryption_options.optional", PROTECTS_ENCRYPTION},
    {"client_encryption_options.require_client_auth", PROTECTS_ENCRYPTION},
    {"client_encryption_options.require_endpoint_verification", PROTECTS_ENCRYPTION},
    {"server_encryption_options.internode_encryption", PROTECTS_ENCRYPTION},
    {"server_encryption_options.optional", PROTECTS_ENCRYPTION},
    {"server_encryption_options.require_client_auth", PROTECTS_ENCRYPTION},
    {"server_encryption_options.require_endpoint_verification", PROTECTS_ENCRYPTION},
    {"admin_encryption_options.enabled", PROTECTS_ENCRYPTION},
    {"admin_encryption_options.optional", PROTECTS_ENCRYPTION},
    {"audit_logging_options.enabled", PROTECTS_AUDIT_LOGS},
    {"audit_logging_options.included_keyspaces", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"audit_logging_options.excluded_keyspaces", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"audit_logging_options.included_categories", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"audit_logging_options.excluded_categories", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"audit_logging_options.included_users", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"audit_logging_options.excluded_users", PROTECTS_AUDIT_LOGS, .is_private = true},
    {"backup_destination", PROTECTS_BACKUPS},
    {"backup_schedule", PROTECTS_BACKUPS},
    {"backup_retention", PROTECTS_BACKUPS},
    {"backup_key_file", PROTECTS_BACKUPS, .is_private = true},
    {"backup_continuous", PROTECTS_BACKUPS},
    {NULL},
};

/* Returns the security setting with this key in cassandra.yaml, or NULL if there is none. */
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

/* Compares two lists of security settings from protections_text. Returns a bit for each subject,
 * such as logins, whose change may be part of a rolling change. */
static unsigned find_changed_subjects(const char *before, const char *now, arena *a)
{
    unsigned changed = 0, opened = 0;
    for (const protection *p = protections; p->key; p++) {
        const char *was = protections_find(before, p, a), *is = protections_find(now, p, a);
        if (strcmp(was ? was : "", is ? is : "") != 0)
            *(p->is_vital && !is ? &opened : &changed) |= 1u << p->subject;
    }
    return changed & ~opened;
}

void co_fn protections_record(node *n)
{
    arena a;
    bytes stored = BYTES_NULL;
    arena_init(&a, 4096);
    state_get(n, STATE_KEY, &a, &stored, &(err_info){0});
    reader in = reader_of(stored);
    n->protections_change.at_us = stored.n ? rd_svint(&in) : 0;
    const char *before = stored.n ? arena_str(&a, rd_vbytes(&in)) : "";
    n->protections_change.subjects = rd_left(&in) ? (unsigned)rd_vint(&in) : 0;
    const char *now = protections_text(n->config, &a);
    if (strcmp(before, now) != 0) {
        buf record = {0};
        n->protections_change.at_us = n->info.started_us;
        n->protections_change.subjects =
            node_is_first_start(n) ? 0 : find_changed_subjects(before, now, &a);
        buf_svint(&record, n->protections_change.at_us);
        buf_vbytes(&record, bytes_str(now));
        buf_vint(&record, n->protections_change.subjects);
        state_put(n, STATE_KEY, buf_finish(&record, &a), &(err_info){0});
    }
    arena_done(&a);
}
