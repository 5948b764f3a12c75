/* options.h: where and how a tool connects.
 *
 * Owner: the strings belong to the caller and outlive the connection.
 */
#pragma once
#include <stdbool.h>

typedef struct client_tls_options {
    bool on, validate;
    const char *certfile;             /* trusted certificates, PEM; NULL: none */
    const char *user_key, *user_cert; /* the client certificate; NULL: none */
    struct tls_context *context;      /* of runtime/tls/engine.h, instead of the files; or NULL */
} client_tls_options;

typedef struct client_options {
    const char *host;
    int port;
    bool thrift;                 /* instead of the native protocol */
    bool unframed;               /* Thrift without frames; client_call() only */
    const char *user, *password; /* NULL: no login */
    client_tls_options tls;
    const char *cql_version; /* NULL: 3.0.0 */
    int protocol_version;    /* 0: the newest that the server supports */
    double connect_timeout_s, request_timeout_s;
} client_options;

/* An initializer. The caller sets the port. */
#define CLIENT_OPTIONS_DEFAULT                                                                     \
    {                                                                                              \
        .host = "127.0.0.1", .tls = {.validate = true}, .connect_timeout_s = 5,                    \
        .request_timeout_s = 10                                                                    \
    }

/* Longer responses are rejected. */
enum { CLIENT_RESPONSE_MAX_BYTES = 512 << 20 };
