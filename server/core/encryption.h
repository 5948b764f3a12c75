/* encryption.h: TLS for clients, the management port and other nodes, as cassandra.yaml configures
 * it.
 *
 * Thread: opened and closed on worker 0; the rest on any.
 */
#pragma once
#include "gossip/messaging.h"
#include "runtime/certificates.h"
#include "runtime/tls.h"
#include "server/core/node.h"

typedef struct encryption encryption;
encryption *encryption_new(void);
encryption *encryption_free(encryption *e);

/* Reads keys and certificates, and again whenever a file has changed (tls_reload_interval). Logs
 * what the ports expose. ERR_CONFIG names the file. */
int encryption_open(node *n, err_info *err);
/* Fails as encryption_open would with this configuration. */
int encryption_check(env *home, const config *c, err_info *err);
/* Ends the periodic reload. */
void co_fn encryption_stop(node *n);
/* Reloads keys and certificates for new connections. A store that fails keeps its old content. */
int co_fn encryption_reload(node *n, err_info *err);
tls *encryption_of_admin(const node *n); /* NULL: the management port has no TLS */
messaging_tls encryption_of_peers(node *n);
/* Gets the TLS options for a connection to a node whose location is unknown. Returns false if such
 * a connection is not encrypted. */
bool encryption_of_probes(const config *c, tls_options *ret);
/* Runs the TLS handshake of a new client, if TLS is on. Returns false if the caller must close the
 * connection. requires_tls overrides client_encryption_options.optional. */
bool co_fn encryption_accept_client(worker *w, stream *s, client_port port, bool requires_tls);

typedef struct node_certificate {
    const certificate *is;
    const char *use;   /* "client", "management", "internode", "backup" or "ldap" */
    const char *store; /* the file, or the name of the key in cassandra.yaml */
} node_certificate;
typedef struct node_certificates {
    unsigned n;
    node_certificate *at;
} node_certificates;
/* Lists the certificates that are loaded now. No two have the same use, kind, subject and serial
 * number. */
node_certificates encryption_list_certificates(const node *n, arena *a);
