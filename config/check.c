/* check.c: what single values cannot show: keys that contradict each other. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/must.h"
#include "config/internal.h"

static int check_tokens(config *c, err_info *e)
{
    size_t n = c->initial_token.n;
    if (n == 0)
        return 0;
    config_where at = config_origin(c, &c->initial_token);
    /* As in Cassandra, -Dcassandra.initial_token overrides the file's num_tokens. */
    if (!config_is_set(c, &c->num_tokens) || (!at.file && config_origin(c, &c->num_tokens).file))
        c->num_tokens = (int64_t)n;
    if ((int64_t)n != c->num_tokens)
        return config_fail(e, &at, "lists %zu tokens, but num_tokens is %d", n, (int)c->num_tokens);
    if (strstr(c->partitioner, "Ordered") || strstr(c->partitioner, "Order"))
        return 0; /* any word is a token there */
    for (size_t i = 0; i < n; i++) {
        const char *t = c->initial_token.p[i];
        size_t digits = strspn(t + (*t == '-'), "0123456789");
        if (!digits || t[digits + (*t == '-')])
            return config_fail(e, &at, "'%s' is not a token of %s", t, c->partitioner);
    }
    return 0;
}

static int check_commitlog(config *c, err_info *e)
{
    if (c->skip_syncs)
        config_warn(c, "-Dcassandra.skip_sync: no file is synced, so a power failure can destroy "
                       "this node's data. Use it only for tests");
    if (c->commitlog_sync != COMMITLOG_PERIODIC && config_is_set(c, &c->commitlog_sync_period_ms))
        config_warn(c,
                    "%s has no effect without commitlog_sync: periodic. Every write is synced "
                    "before it is acknowledged",
                    config_origin(c, &c->commitlog_sync_period_ms).name);
    if (!config_is_set(c, &c->commitlog_total_space_bytes) &&
        c->commitlog_total_space_bytes < c->commitlog_segment_size_bytes)
        c->commitlog_total_space_bytes = 2 * c->commitlog_segment_size_bytes;
    if (c->commitlog_total_space_bytes < c->commitlog_segment_size_bytes) {
        config_where at = config_origin(c, &c->commitlog_total_space_bytes);
        return config_fail(e, &at, "is less than one commitlog_segment_size");
    }
    return 0;
}

/* Paths that differ in text only are the same directory. */
static bool same_path(const char *a, const char *b)
{
    for (;; a++, b++) {
        while (a[0] == '/' && (a[1] == '/' || a[1] == 0))
            a++;
        while (b[0] == '/' && (b[1] == '/' || b[1] == 0))
            b++;
        if (*a != *b)
            return false;
        if (!*a)
            return true;
    }
}

static int check_directories(config *c, err_info *e)
{
    const char **fields[] = {&c->commitlog_directory, &c->saved_caches_directory,
                             &c->hints_directory};
    for (int i = 0; i < 3; i++) {
        config_where at = config_origin(c, fields[i]);
        if (!**fields[i])
            return config_fail(e, &at, "names no directory");
        for (size_t d = 0; d < c->data_file_directories.n; d++)
            if (same_path(*fields[i], c->data_file_directories.p[d]))
                return config_fail(e, &at, "must not be one of data_file_directories");
        for (int j = 0; j < i; j++)
            if (same_path(*fields[i], *fields[j])) {
                config_where other = config_origin(c, fields[j]);
                return config_fail(e, &at, "must not be the same as %s", other.name);
            }
    }
    config_where at = config_origin(c, &c->data_file_directories);
    for (size_t d = 0; d < c->data_file_directories.n; d++)
        if (!*c->data_file_directories.p[d])
            return config_fail(e, &at, "names no directory");
    if (c->data_file_directories.n > 1)
        config_warn(c, "%s:%d: only the first of data_file_directories is used, %s", at.file,
                    at.line, c->data_file_directories.p[0]);
    return 0;
}

static int check_ports(config *c, err_info *e)
{
    const int64_t *ports[] = {&c->native_transport_port, &c->rpc_port,
                              &c->storage_port,          &c->admin_port,
                              &c->proxy_native_port,     &c->proxy_native_tls_port,
                              &c->proxy_rpc_port};
    for (size_t i = 0; i < ARRAY_LEN(ports); i++)
        for (size_t j = 0; j < i; j++) {
            if (*ports[i] == 0 || *ports[i] != *ports[j])
                continue;
            config_where at = config_origin(c, ports[i]), other = config_origin(c, ports[j]);
            if (!config_is_set(c, ports[i]))
                return config_fail(e, &other, "%d is also the %s", (int)*ports[i], at.name);
            return config_fail(e, &at, "%d is also the %s", (int)*ports[i], other.name);
        }
    return 0;
}

static int check_proxy_ports(config *c, err_info *e)
{
    const int64_t *ports[] = {&c->proxy_native_port, &c->proxy_native_tls_port, &c->proxy_rpc_port};
    bool has_port = false;
    for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
        if (!*ports[i])
            continue;
        has_port = true;
        config_where at = config_origin(c, ports[i]);
        const bool is_rpc = ports[i] == &c->proxy_rpc_port;
        if (!c->proxy_networks.n)
            return config_fail(e, &at,
                               "requires proxy_protocol_trusted_networks; list the addresses of "
                               "the load balancers there");
        if (ports[i] == &c->proxy_native_tls_port && !c->client_encryption)
            return config_fail(e, &at, "requires enabled: true in client_encryption_options");
        if (!(is_rpc ? c->start_rpc : c->start_native_transport))
            config_warn(c, "%s stays closed at the start, because %s is false", at.name,
                        is_rpc ? "start_rpc" : "start_native_transport");
    }
    if (!has_port && (c->proxy_networks.n || config_is_set(c, &c->proxy_header_timeout_ms)))
        config_warn(c, "proxy_protocol_trusted_networks and proxy_protocol_header_timeout have no "
                       "effect without a port such as native_transport_port_proxy_protocol");
    return 0;
}

static int check_interfaces(config *c, err_info *e)
{
    const char **pairs[][2] = {{&c->listen_address, &c->listen_interface},
                               {&c->rpc_address, &c->rpc_interface}};
    for (int i = 0; i < 2; i++)
        if (*pairs[i][0] && **pairs[i][0] && *pairs[i][1]) {
            config_where at = config_origin(c, pairs[i][1]), other = config_origin(c, pairs[i][0]);
            return config_fail(e, &at, "set this or %s, not both", other.name);
        }
    return 0;
}

/* A level that is misspelt would guard nothing. */
int config_check_levels(config *c, err_info *e)
{
    static const char *const levels[] = {"ANY",    "ONE",          "TWO",          "THREE",
                                         "QUORUM", "ALL",          "LOCAL_QUORUM", "EACH_QUORUM",
                                         "SERIAL", "LOCAL_SERIAL", "LOCAL_ONE"};
    const config_list *lists[] = {
        &c->read_consistency_levels_warned, &c->read_consistency_levels_disallowed,
        &c->write_consistency_levels_warned, &c->write_consistency_levels_disallowed};
    for (size_t i = 0; i < ARRAY_LEN(lists); i++)
        for (size_t k = 0; k < lists[i]->n; k++) {
            size_t l = 0;
            while (l < ARRAY_LEN(levels) && strcasecmp(levels[l], lists[i]->p[k]) != 0)
                l++;
            config_where at = config_origin(c, lists[i]);
            if (l == ARRAY_LEN(levels))
                return config_fail(e, &at, "'%s' is not a consistency level", lists[i]->p[k]);
        }
    return 0;
}

static int check_authorizer(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->authorizer);
    return strcmp(c->authorizer, "CassandraAuthorizer") ||
                   strcmp(c->authenticator, "AllowAllAuthenticator")
               ? 0
               : config_fail(e, &at,
                             "CassandraAuthorizer requires logins: set authenticator to "
                             "PasswordAuthenticator");
}

static int check_logins(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->network_authorizer);
    if (strcmp(c->network_authorizer, "CassandraNetworkAuthorizer") == 0 &&
        strcmp(c->authenticator, "AllowAllAuthenticator") == 0)
        return config_fail(e, &at,
                           "CassandraNetworkAuthorizer requires logins: set authenticator to "
                           "PasswordAuthenticator");
    at = config_origin(c, &c->cidr_authorizer);
    if (strcmp(c->cidr_authorizer, "CassandraCIDRAuthorizer") == 0 &&
        strcmp(c->authenticator, "AllowAllAuthenticator") == 0)
        return config_fail(e, &at,
                           "CassandraCIDRAuthorizer requires logins: set authenticator to "
                           "PasswordAuthenticator");
    if (strcmp(c->cidr_authorizer, "AllowAllCIDRAuthorizer") == 0 &&
        (config_is_set(c, &c->cidr_mode) || c->cidr_for_superusers))
        config_warn(c, "cidr_authorizer.parameters has no effect with AllowAllCIDRAuthorizer");
    at = config_origin(c, &c->initial_superuser_password);
    if (c->initial_superuser_password && !*c->initial_superuser_password)
        return config_fail(e, &at, "must not be empty");
    at = config_origin(c, &c->cluster_secret);
    if (c->cluster_secret && !*c->cluster_secret)
        return config_fail(e, &at, "must not be empty");
    at = config_origin(c, &c->auth_bcrypt_cost);
    if (c->auth_bcrypt_cost > c->auth_max_bcrypt_cost)
        return config_fail(e, &at, "must not be above auth_max_bcrypt_cost");
    return 0;
}

static int check_certificates(config *c, err_info *e)
{
    config_where at = config_origin(c, &c->authenticator);
    bool verifies = c->client_encryption && c->client_require_client_auth;
    bool uses = strncmp(c->authenticator, "MutualTls", strlen("MutualTls")) == 0;
    if (!uses && c->certificate_validator)
        config_warn(c, "authenticator.parameters has no effect with %s", c->authenticator);
    if (!uses)
        return 0;
    if (!c->certificate_validator)
        return config_fail(e, &at,
                           "authenticator.parameters.validator_class_name is not set; set it to "
                           "SpiffeCertificateValidator");
    if ((!verifies || c->client_require_client_auth != CLIENT_AUTH_REQUIRED) &&
        strcmp(c->authenticator, "MutualTlsAuthenticator") == 0)
        return config_fail(
            e, &at,
            "MutualTlsAuthenticator requires client_encryption_options.enabled to be "
            "true & client_encryption_options.require_client_auth to be true");
    if (!verifies)
        config_warn(c, "Clients can log in only with passwords, because client_encryption_options "
                       "does not have enabled: true and require_client_auth: true");
    return 0;
}

static int check_admin_login(config *c, err_info *e)
{
    if (!c->admin_port || c->admin_login <= ADMIN_LOGIN_REMOTE ||
        strcmp(c->authenticator, "AllowAllAuthenticator") != 0)
        return 0;
    return err_set(e, ERR_CONFIG,
                   "admin_login requires logins on the management port, but there is no "
                   "authenticator. Set authenticator: PasswordAuthenticator");
}

/* Anything but a plain DNS name would never equal a request's Host. */
static int check_admin_host_names(config *c, err_info *e)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    config_where at = config_origin(c, &c->admin_host_names);
    for (size_t i = 0; i < c->admin_host_names.n; i++) {
        const char *name = c->admin_host_names.p[i];
        if (!*name || name[strspn(name, allowed)])
            return config_fail(e, &at,
                               "'%s' is not a host name; write it without a scheme, port or "
                               "wildcard, as in db1.example.org",
                               name);
    }
    return 0;
}

/* Drivers parse it, and choose their schema queries by it. */
static int check_release_version(config *c, err_info *e)
{
    char major[4], minor[4], patch[4], more;
    if (!c->release_version ||
        (sscanf(c->release_version, "%3[0-9].%3[0-9].%3[0-9]%c", major, minor, patch, &more) == 3 &&
         strtol(major, NULL, 10) >= 3))
        return 0;
    config_where at = config_origin(c, &c->release_version);
    return config_fail(e, &at, "'%s' is not a version from 3.0.0 on, such as 4.1.3",
                       c->release_version);
}

static int check_node_name(config *c, err_info *e)
{
    enum { NAME_BYTES_MAX = 253 }; /* that of a host name */
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:";
    const char *name = c->node_name;
    config_where at = config_origin(c, name ? (void *)&c->node_name : &c->auto_replace);
    if (name && (!*name || name[strspn(name, allowed)] || strlen(name) > NAME_BYTES_MAX))
        return config_fail(
            e, &at, "must have 1 to %d letters, digits and characters of .-_:", NAME_BYTES_MAX);
    return c->auto_replace && !name ? config_fail(e, &at, "requires node_name") : 0;
}

int config_check(config *c, err_info *e)
{
    static int (*const checks[])(config *, err_info *) = {
        check_tokens,        check_commitlog,        check_directories,
        check_ports,         check_interfaces,       config_check_levels,
        check_authorizer,    check_logins,           config_check_encryption,
        check_certificates,  check_admin_host_names, check_release_version,
        config_check_backup, check_admin_login,      check_node_name,
        check_proxy_ports,   config_check_identity};
    int r = 0;
    for (size_t i = 0; i < sizeof checks / sizeof *checks && r == 0; i++)
        r = checks[i](c, e);
    if (r == 0 && c->cluster_name[0] == 0) {
        config_where at = config_origin(c, &c->cluster_name);
        r = config_fail(e, &at, "must not be empty");
    }
    return r;
}
