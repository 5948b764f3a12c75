/* client.h: sends requests to a node's management port, through libcurl.
 *
 * Blocking: one request, one connection. Only connecting has a timeout, because an operation may
 * take hours. Proxies and redirects are never used.
 *
 * Errors: ERR_REFUSED with "Failed to connect to 'h:p': why", which includes a failed login; the
 *         codes of answer_code with the node's own error message.
 */
#pragma once
#include <jansson.h>
#include <stdbool.h>

#include "base/buf.h"
#include "base/errors.h"

#define API "/api/v1/"

typedef struct node_address {
    const char *host;
    int port;
    const char *user, *password; /* no login without a password */
    bool tls, skip_verification;
    const char *ca_file;  /* NULL: the system's certificates */
    const char *key_file; /* a client key and its certificate as PEM; NULL: none */
} node_address;

/* `path` includes the encoded query. The caller owns *ret, whose strings are printable. */
int http_ask(const node_address *at, const char *method, const char *path, json_t **ret,
             err_info *err);
/* The URL of a path on the port. The caller frees it. */
char *http_url(const node_address *at, const char *path);
/* Whether the port accepts connections. */
bool http_reachable(const node_address *at);

/* A copy with control characters escaped, line breaks and tabs too. The caller frees it. */
char *text_printable(bytes text);

/* A query is a path with parameters. The caller owns the buffer. */
buf query_new(const char *path);
/* Appends "name=value", percent-encoded, after '?' or '&'; nothing if the value is NULL. */
void query_add(buf *path, const char *name, const char *value);
/* Appends "name=true" if the flag was given. */
void query_add_flag(buf *path, const char *name, bool given);
/* Appends the arguments "keyspace table...". */
void query_add_tables(buf *path, const char *const *args, int n_args);
/* Like query_add, for a file on the node. A relative name is made absolute if the file exists
 * here. */
void query_add_file(buf *path, const char *name, const char *file);
