/* http_engine.h: signed HTTP requests through libcurl.
 *
 * libcurl and its libraries would cost every node several MiB, so the engine is a module that only
 * a node with a bucket loads. It uses no proxy and follows no redirect.
 *
 * Thread: a session belongs to one thread at a time; `perform` blocks.
 */
#pragma once
#include <stdatomic.h>

#include "base/bytes.h"

#define HTTP_ENGINE_MODULE "ilion-http.so"
#define HTTP_ENGINE "ilion_http_engine"

typedef struct http_exchange http_exchange;
struct http_exchange {
    const char *method, *url;
    const char *const *headers;              /* NULL ends the list */
    const char *signature, *key_id, *secret; /* for CURLOPT_AWS_SIGV4; NULL: unsigned */
    const char *ca_file;                     /* NULL: the system's certificates */
    const atomic_bool *stop;
    uint64_t body_bytes;
    /* These return false to end the exchange. `read` is NULL if the request has no body. */
    bool (*read)(http_exchange *x, uint64_t offset, void *p, size_t n);
    bool (*write)(http_exchange *x, bytes piece);
    /* The response. */
    long status;                                /* 0: none yet */
    char etag[128], region[128], location[128]; /* from the headers; empty if absent */
    char error[256]; /* why the exchange did not complete; empty if it did */
    bool permanent;  /* a retry would fail too */
};

typedef struct http_engine {
    void *(*open)(void); /* returns NULL if libcurl cannot be initialized */
    void (*close)(void *session);
    void (*perform)(void *session, http_exchange *x);
    /* As `perform`, but the whole exchange fails after the timeout. */
    void (*perform_within)(void *session, http_exchange *exchange, long timeout_s);
} http_engine;
