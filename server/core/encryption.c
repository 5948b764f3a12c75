#include "server/core/encryption.h"

#include <stdlib.h>

#include "base/alloc.h"
#include "base/hash.h"
#include "base/must.h"
#include "config/backup.h"
#include "config/config.h"
#include "runtime/background.h"

enum { HANDSHAKE_US = 10000000 };
enum { CLIENTS, ADMIN, INCOMING, OUTGOING, BUCKET, DIRECTORY, CONTEXTS };

typedef struct context {
    tls_options options;
    bool required; /* the node does not start without it */
    tls *tls;      /* NULL: no TLS */
} context;

struct encryption {
    context contexts[CONTEXTS];
    _Atomic uint64_t failed;   /* handshakes of clients */
    struct store_watch *watch; /* reloads changed stores; NULL: no TLS at all */
};

/* ---- options ---- */

/* A key in cassandra.yaml replaces the keystore. */
static void use_inline_key(tls_options *o, const char *name, const char *pem, const char *password)
{
    o->keystore = pem ? name : o->keystore;
    o->keystore_pem = pem;
    o->keystore_password = password ? password : o->keystore_password;
}

static void use_inline_trust(tls_options *o, const char *name, const char *pem)
{
    o->truststore = pem ? name : o->truststore;
    o->truststore_pem = pem;
}

static tls_options of_clients(const config *c)
{
    tls_options o = {
        .keystore = c->client_keystore,
        .keystore_password = c->client_keystore_password,
        .truststore = c->client_truststore,
        .truststore_password = c->client_truststore_password,
        .verify = c->client_require_client_auth != CLIENT_AUTH_NONE,
        .allow_anonymous = c->client_require_client_auth == CLIENT_AUTH_OPTIONAL,
        .verify_address = c->client_require_endpoint,
        .max_validity_ms = c->client_max_validity_ms,
        .n_protocols = c->client_protocols.n ? c->client_protocols.n : 1,
        .protocols =
            c->client_protocols.n ? c->client_protocols.p : (const char **)&c->client_protocol,
        .n_ciphers = c->client_cipher_suites.n,
        .ciphers = c->client_cipher_suites.p,
    };
    use_inline_key(&o, "private_key of client_encryption_options", c->client_pem_key,
                   c->client_pem_password);
    use_inline_trust(&o, "trusted_certificates of client_encryption_options",
                     c->client_pem_trusted);
    return o;
}

/* Returns the TLS options of the management port. Without a keystore of its own, it uses the
 * keystore of the client ports. It verifies certificates as the client ports do. */
static tls_options of_admin(const config *c)
{
    tls_options clients = of_clients(c);
    return (tls_options){
        .keystore = c->admin_keystore ? c->admin_keystore : clients.keystore,
        .keystore_pem = c->admin_keystore ? NULL : clients.keystore_pem,
        .keystore_password =
            c->admin_keystore_password ? c->admin_keystore_password : clients.keystore_password,
        .truststore = clients.truststore,
        .truststore_password = clients.truststore_password,
        .truststore_pem = clients.truststore_pem,
        .verify = c->admin_certificate_logins,
        .allow_anonymous = true,
        .verify_address = c->admin_certificate_logins && clients.verify_address,
        .max_validity_ms = clients.max_validity_ms,
        .n_protocols = c->admin_protocols.n,
        .protocols = c->admin_protocols.p,
        .n_ciphers = c->admin_cipher_suites.n,
        .ciphers = c->admin_cipher_suites.p,
    };
}

static tls_options of_incoming(const config *c)
{
    tls_options o = {
        .keystore = c->server_keystore,
        .keystore_password = c->server_keystore_password,
        .truststore = c->server_truststore,
        .truststore_password = c->server_truststore_password,
        .verify = c->server_require_client_auth,
        .max_validity_ms = c->server_max_validity_ms,
        .n_protocols = c->server_protocols.n ? c->server_protocols.n : 1,
        .protocols =
            c->server_protocols.n ? c->server_protocols.p : (const char **)&c->server_protocol,
        .n_ciphers = c->server_cipher_suites.n,
        .ciphers = c->server_cipher_suites.p,
        .quiet = !c->outbound_keystore && !c->outbound_pem_key,
    };
    use_inline_key(&o, "private_key of server_encryption_options", c->server_pem_key,
                   c->server_pem_password);
    use_inline_trust(&o, "trusted_certificates of server_encryption_options",
                     c->server_pem_trusted);
    return o;
}

/* A node always verifies the node that it connects to. */
static tls_options of_outgoing(const config *c)
{
    tls_options o = of_incoming(c);
    o.verify = true;
    o.verify_address = c->server_require_endpoint;
    o.quiet = false;
    if (!c->outbound_keystore && !c->outbound_pem_key)
        return o;
    o.keystore = c->outbound_keystore;
    if (c->outbound_keystore_password)
        o.keystore_password = c->outbound_keystore_password;
    use_inline_key(&o, "outbound_private_key of server_encryption_options", c->outbound_pem_key,
                   c->outbound_pem_password);
    return o;
}

/* Returns the TLS options for a file of CA certificates that libcurl or libldap uses. The node
 * loads the file only to report when the certificates expire. */
static tls_options of_foreign_trust(const char *file)
{
    return (tls_options){.truststore = file, .verify = true, .quiet = true};
}

/* ---- reloading ---- */

typedef struct watched {
    tls *tls;
    const tls_options *options;
    uint32_t checksum; /* of the files as they were loaded */
} watched;

struct store_watch {
    env *env;
    int64_t interval_us;
    watched contexts[CONTEXTS];
    unsigned n;
    co_mutex reloading;
    background tasks;
};

/* A file that cannot be read counts as empty. */
static uint32_t checksum_file(env *e, const char *path, uint32_t sum)
{
    enum { FILE_MAX = 16 << 20 };
    file *f = NULL;
    uint64_t size = 0;
    if (env_open(e, path, FILE_READ, &f, NULL) == 0 && file_size(f, &size, NULL) == 0 &&
        size <= FILE_MAX) {
        uint8_t *content autofree = xmalloc(size + 1);
        if (file_pread(f, content, size, 0, NULL) == 0)
            sum = hash_crc32(sum, bytes_of(content, size));
    }
    file_close(f);
    return sum;
}

static uint32_t checksum_stores(env *e, const tls_options *o)
{
    uint32_t sum = o->keystore && !o->keystore_pem ? checksum_file(e, o->keystore, 0) : 0;
    return o->verify && !o->truststore_pem ? checksum_file(e, o->truststore, sum) : sum;
}

typedef struct reload {
    struct store_watch *watch;
    bool unchanged_too;
    err_info failure; /* the first */
} reload;

/* On a pool thread: deriving a key from a password takes up to a second. */
static void reload_contexts(void *arg)
{
    reload *job = arg;
    env *e = job->watch->env;
    for (unsigned i = 0; i < job->watch->n; i++) {
        watched *w = &job->watch->contexts[i];
        uint32_t checksum = checksum_stores(e, w->options);
        err_info err = {0};
        if (checksum == w->checksum && !job->unchanged_too)
            continue;
        if (tls_reload(w->tls, &err) == 0) {
            w->checksum = checksum;
            log_info(e->log, "Reloaded the TLS certificates of %s",
                     w->options->keystore ? w->options->keystore : w->options->truststore);
            continue;
        }
        log_error(e->log, "Failed to reload TLS certificates; the old ones stay in use: %s",
                  err.text);
        if (!job->failure.code)
            job->failure = err;
    }
}

static int co_fn reload_stores(struct store_watch *w, bool unchanged_too, err_info *err)
{
    reload job = {.watch = w, .unchanged_too = unchanged_too};
    co_lock(w->env, &w->reloading);
    env_offload(w->env, POOL_IO, reload_contexts, &job);
    co_unlock(w->env, &w->reloading);
    return job.failure.code ? err_set(err, job.failure.code, "%s", job.failure.text) : 0;
}

static void co_fn reload_changed_stores(void *arg)
{
    reload_stores(arg, false, NULL);
}

static struct store_watch *watch_new(node *n)
{
    const int64_t year_ms = INT64_C(365) * 86400 * 1000, ms = n->config->tls_reload_interval_ms;
    struct store_watch *w = xzalloc(sizeof *w);
    w->env = n->home;
    w->interval_us = (ms < year_ms ? ms : year_ms) * 1000;
    co_mutex_init(&w->reloading);
    background_init(&w->tasks, n->home);
    return w;
}

int co_fn encryption_reload(node *n, err_info *err)
{
    return n->encryption->watch ? reload_stores(n->encryption->watch, true, err) : 0;
}

void co_fn encryption_stop(node *n)
{
    if (n->encryption->watch)
        background_stop(&n->encryption->watch->tasks);
}

/* ---- what the ports expose ---- */

/* Why a process without a trusted certificate can act as a node; NULL: it cannot. */
static const char *storage_port_weakness(const config *c)
{
    if (c->internode_encryption == ENCRYPT_NONE)
        return "internode_encryption is none";
    if (c->server_encryption_optional)
        return "encryption between nodes is optional";
    if (c->internode_encryption != ENCRYPT_ALL)
        return "internode_encryption accepts plain connections from nearby nodes";
    return c->server_require_client_auth ? NULL : "require_client_auth is false";
}

static void warn_of_exposure(const node *n)
{
    const config *c = n->config;
    const char *weakness = storage_port_weakness(c);
    bool passwords = strcmp(c->authenticator, "AllowAllAuthenticator") != 0;
    const bool has_secret = (passwords || c->cluster_secret) && !c->admits_any_peer;
    if (weakness && !has_secret && !c->is_private && (passwords || c->server_require_client_auth))
        log_warn(n->home->log,
                 "The storage port %s:%d does not authenticate nodes (%s): any process that "
                 "reaches it can join the cluster and read all data, including password hashes. "
                 "Set internode_encryption: all, require_client_auth: true and optional: false in "
                 "server_encryption_options, or restrict the port with a firewall. A running "
                 "cluster needs the steps of \"Enable TLS without downtime\" in the manual",
                 c->listen_address, (int)c->storage_port, weakness);
    if (c->client_encryption && !c->client_encryption_optional)
        return;
    if (passwords && !address_is_loopback(c->rpc_address))
        log_warn(n->home->log,
                 "Clients can send their passwords to %s unencrypted. Set enabled: true and "
                 "optional: false in client_encryption_options",
                 c->rpc_address);
    if (n->encryption->contexts[CLIENTS].tls &&
        c->client_require_client_auth == CLIENT_AUTH_REQUIRED)
        log_warn(n->home->log, "Clients that do not use TLS need no certificate, because "
                               "client_encryption_options.optional is true");
}

/* ---- start and end ---- */

static void configure(const config *c, context ret[CONTEXTS])
{
    bool peers = c->internode_encryption != ENCRYPT_NONE || c->server_encryption_optional;
    ret[CLIENTS] = (context){of_clients(c), c->client_encryption};
    ret[ADMIN] = (context){of_admin(c), c->admin_encryption};
    ret[INCOMING] = (context){of_incoming(c), peers};
    ret[OUTGOING] = (context){of_outgoing(c), peers};
    ret[BUCKET] =
        (context){of_foreign_trust(c->backup ? c->backup->location.ca_file : NULL), false};
    const bool has_logins = strcmp(c->authenticator, "AllowAllAuthenticator") != 0;
    ret[DIRECTORY] = (context){of_foreign_trust(has_logins ? c->ldap_truststore : NULL), false};
}

int encryption_check(env *home, const config *c, err_info *err)
{
    context all[CONTEXTS];
    int r = 0;
    configure(c, all);
    for (context *x = all; x < all + CONTEXTS && r == 0; x++) {
        x->options.quiet = true;
        r = x->required ? tls_new(home, &x->options, &x->tls, err) : 0;
        tls_free(x->tls);
    }
    return r;
}

/* Loads the stores of a context and watches them for changes. */
static int load(node *n, context *x, err_info *err)
{
    if (!n->encryption->watch)
        n->encryption->watch = watch_new(n);
    struct store_watch *w = n->encryption->watch;
    uint32_t checksum = checksum_stores(n->home, &x->options);
    int r = tls_new(n->home, &x->options, &x->tls, err);
    must(w->n < CONTEXTS);
    if (r == 0)
        w->contexts[w->n++] = (watched){x->tls, &x->options, checksum};
    return r;
}

/* `optional` alone only offers TLS, so a keystore that is missing does not stop the node. */
static void offer_to_clients(node *n)
{
    err_info why = {0};
    if (load(n, &n->encryption->contexts[CLIENTS], &why) < 0)
        log_warn(n->home->log,
                 "client_encryption_options.optional has no effect, and clients are not offered "
                 "TLS: %s",
                 why.text);
}

static void watch_foreign_trust(node *n, context *x)
{
    err_info why = {0};
    if (x->options.truststore && load(n, x, &why) < 0)
        log_warn(n->home->log,
                 "The expiry of the certificates in %s is not monitored until the next start: %s",
                 x->options.truststore, why.text);
}

int encryption_open(node *n, err_info *err)
{
    encryption *e = n->encryption;
    int r = 0;
    configure(n->config, e->contexts);
    if (n->config->client_encryption_optional && !n->config->client_encryption)
        offer_to_clients(n);
    for (context *x = e->contexts; x < e->contexts + CONTEXTS && r == 0; x++)
        r = x->required ? load(n, x, err) : 0;
    if (r < 0)
        return r;
    watch_foreign_trust(n, &e->contexts[BUCKET]);
    watch_foreign_trust(n, &e->contexts[DIRECTORY]);
    warn_of_exposure(n);
    if (e->watch && e->watch->interval_us)
        background_every(&e->watch->tasks, e->watch->interval_us, reload_changed_stores, e->watch);
    return 0;
}

encryption *encryption_new(void)
{
    return xzalloc(sizeof(encryption));
}

encryption *encryption_free(encryption *e)
{
    for (size_t i = 0; i < CONTEXTS; i++)
        tls_free(e->contexts[i].tls);
    free(e->watch);
    free(e);
    return NULL;
}

tls *encryption_of_admin(const node *n)
{
    return n->encryption->contexts[ADMIN].tls;
}

/* ---- certificates ---- */

static void add_certificate(node_certificates *to, const node_certificate *new, arena *a)
{
    for (const node_certificate *c = to->at; c && c < to->at + to->n; c++)
        if (strcmp(c->use, new->use) == 0 && c->is->kind == new->is->kind &&
            strcmp(c->is->serial, new->is->serial) == 0 &&
            strcmp(c->is->subject, new->is->subject) == 0)
            return;
    to->at = arena_grow(a, to->at, to->n, sizeof *to->at);
    to->at[to->n++] = *new;
}

node_certificates encryption_list_certificates(const node *n, arena *a)
{
    static const char *const uses[CONTEXTS] = {
        [CLIENTS] = "client",     [ADMIN] = "management", [INCOMING] = "internode",
        [OUTGOING] = "internode", [BUCKET] = "backup",    [DIRECTORY] = "ldap"};
    node_certificates all = {0};
    for (size_t i = 0; i < CONTEXTS; i++) {
        const context *x = &n->encryption->contexts[i];
        const certificate_list loaded =
            x->tls ? tls_list_certificates(x->tls, a) : (certificate_list){0};
        for (unsigned k = 0; k < loaded.n; k++) {
            const bool is_trusted = loaded.at[k].kind == CERTIFICATE_TRUSTED;
            const char *store = is_trusted ? x->options.truststore : x->options.keystore;
            add_certificate(&all, &(node_certificate){&loaded.at[k], uses[i], store}, a);
        }
    }
    return all;
}

/* ---- other nodes ---- */

/* An unknown peer counts as being in another data center. */
static bool is_encrypted(void *arg, env *e, const char *peer)
{
    const node *n = arg;
    const config *c = n->config;
    ring *r = n->coordinator ? coordinator_ring(n->coordinator, e) : NULL;
    bool near = false;
    for (unsigned i = 0; r && i < r->n_endpoints; i++)
        if (strcmp(r->endpoints[i].address, peer) == 0)
            near = strcmp(r->endpoints[i].dc, c->dc) == 0 &&
                   (c->internode_encryption == ENCRYPT_DC ||
                    strcmp(r->endpoints[i].rack, c->rack) == 0);
    ring_unref(r);
    return c->internode_encryption == ENCRYPT_ALL ||
           (c->internode_encryption != ENCRYPT_NONE && !near);
}

messaging_tls encryption_of_peers(node *n)
{
    const config *c = n->config;
    bool all = c->internode_encryption == ENCRYPT_ALL && !c->server_encryption_optional;
    return (messaging_tls){.incoming = n->encryption->contexts[INCOMING].tls,
                           .outgoing = n->encryption->contexts[OUTGOING].tls,
                           .accepts = all ? TLS_ACCEPT : TLS_ACCEPT_ANY,
                           .optional = c->server_encryption_optional,
                           .verify_address =
                               c->server_require_endpoint && c->server_require_client_auth,
                           .certifies = c->server_require_client_auth,
                           .is_encrypted = is_encrypted};
}

bool encryption_of_probes(const config *c, tls_options *ret)
{
    *ret = of_outgoing(c);
    ret->quiet = true;
    return c->internode_encryption != ENCRYPT_NONE;
}

/* ---- clients ---- */

/* Logs the first 16 failures and then every power of two, so that a flood does not fill the log. */
static void log_failed_handshake(worker *w, const char *why)
{
    uint64_t failed = atomic_fetch_add(&w->node->encryption->failed, 1) + 1;
    if (failed <= 16 || (failed & (failed - 1)) == 0)
        log_warn(w->env->log, "A client could not connect by TLS (%llu since the start): %s",
                 (unsigned long long)failed, why);
}

bool co_fn encryption_accept_client(worker *w, stream *s, client_port port, bool requires_tls)
{
    err_info why = {0};
    connection c = {0}; /* registered so that a stop can close it */
    tls *t = w->node->encryption->contexts[CLIENTS].tls;
    if (!t)
        return true;
    worker_add(w, &c, s, port);
    const bool is_optional = w->node->config->client_encryption_optional && !requires_tls;
    int r = stream_secure(s, t, is_optional ? TLS_ACCEPT_ANY : TLS_ACCEPT,
                          env_mono_us(w->env) + HANDSHAKE_US, &why);
    worker_remove(w, &c);
    if (r < 0 && r != ERR_EOF && !c.closing)
        log_failed_handshake(w, why.text);
    return r == 0 && !c.closing;
}
