#include "server/identity/services.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "server/identity/directory.h"
#include "server/identity/issuer.h"

struct identity_services {
    background tasks;
    directory *directory; /* NULL without ldap_options */
    issuer *issuer;       /* NULL without jwt_options */
    external_logins logins;
};

static int co_fn check_password(void *arg, const request *rq, bytes name, bytes password)
{
    const struct identity_services *s = arg;
    return directory_check(s->directory, rq, name, password);
}

static int co_fn check_token(void *arg, const request *rq, bytes token, bytes *ret_identity)
{
    const struct identity_services *s = arg;
    return issuer_check(s->issuer, rq, token, ret_identity);
}

/* Warns if the truststore is unusable. It is not an error, because libldap reads the file for each
 * check, and stored passwords must keep working. */
static void check_truststore(env *e, const char *path)
{
    static const char mark[] = "-----BEGIN CERTIFICATE-----";
    enum { FILE_BYTES_MAX = 16 << 20 };
    arena a;
    arena_init(&a, 4096);
    bytes text;
    err_info why = {0};
    if (env_read_file(e, path, FILE_BYTES_MAX, &a, &text, &why) == 0 &&
        !memmem(text.p, text.n, mark, strlen(mark)))
        err_set(&why, ERR_CONFIG, "%s has no certificate in PEM format and ASCII", path);
    if (why.code)
        log_warn(
            e->log,
            "Logins by the directory will fail until ldap_options.truststore_path is fixed: %s",
            why.text);
    arena_done(&a);
}

void identity_services_check_files(env *e, const config *c)
{
    err_info why = {0};
    if (strcmp(c->authenticator, "AllowAllAuthenticator") == 0)
        return;
    if (c->ldap_hosts.n)
        check_truststore(e, c->ldap_truststore);
    if (c->jwt_keys_file && issuer_check_file(e, c, &why) < 0)
        log_warn(e->log, "Logins by tokens will fail until jwt_options.keys_file is fixed: %s",
                 why.text);
}

int identity_services_open(node *n, err_info *err)
{
    const bool has_directory = n->config->ldap_hosts.n && node_requires_login(n);
    if (!has_directory && !node_takes_tokens(n) && !node_takes_common_names(n))
        return 0;
    struct identity_services *s = n->identity_services = xzalloc(sizeof *s);
    background_init(&s->tasks, n->home);
    s->logins = (external_logins){.arg = s,
                                  .check_password = has_directory ? check_password : NULL,
                                  .check_token = node_takes_tokens(n) ? check_token : NULL};
    if (has_directory)
        check_truststore(n->home, n->config->ldap_truststore);
    int r = has_directory ? directory_open(n->config, &s->tasks, &s->directory, err) : 0;
    if (r == 0 && node_takes_tokens(n))
        r = issuer_open(n->config, &s->tasks, &s->issuer, err);
    return r;
}

const external_logins *identity_services_logins(const node *n)
{
    return n->identity_services ? &n->identity_services->logins : NULL;
}

service_statuses identity_services_list(const node *n, arena *a)
{
    const struct identity_services *s = n->identity_services;
    service_statuses all = {0};
    if (s && s->directory)
        directory_list_servers(s->directory, a, &all);
    if (s && s->issuer)
        *array_add(a, all.at, all.n) = issuer_status(s->issuer, a);
    return all;
}

void identity_services_forget(node *n)
{
    if (n->identity_services && n->identity_services->directory)
        directory_forget(n->identity_services->directory);
}

void identity_services_interrupt(node *n)
{
    if (n->identity_services)
        background_cancel(&n->identity_services->tasks);
}

void co_fn identity_services_stop(node *n)
{
    if (n->identity_services)
        background_stop(&n->identity_services->tasks);
}

void identity_services_free(struct identity_services *s)
{
    if (!s)
        return;
    directory_free(s->directory);
    issuer_free(s->issuer);
    free(s);
}
