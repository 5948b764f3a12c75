/* engine.h: the interface to OpenSSL for encrypting a socket.
 *
 * The engine is a separate module, loaded when the first tls is created. Loading it takes
 * milliseconds and a megabyte or two, and most nodes do not need it. No function here waits;
 * runtime/uv/tls.c does the waiting.
 *
 * Thread: contexts are shared; a session belongs to its socket's worker.
 */
#pragma once
#include <sys/types.h>

#include "runtime/certificates.h"
#include "runtime/tls.h"

typedef struct tls_context tls_context; /* keys, certificates and rules */
typedef struct tls_session tls_session; /* one connection */

typedef enum tls_step { TLS_DONE, TLS_WANTS_INPUT, TLS_WANTS_OUTPUT, TLS_FAILED } tls_step;

typedef struct tls_session_options {
    int fd;
    bool connects;
    const char *ip;          /* the address that the peer's certificate must match; NULL: any */
    int64_t max_validity_ms; /* as in tls_options */
} tls_session_options;

typedef struct tls_engine {
    /* `log` receives messages about options that have no effect. It may be NULL. */
    int (*context_new)(const tls_options *o, logger *log, tls_context **ret, err_info *err);
    void (*context_free)(tls_context *c); /* its existing sessions keep working */
    /* As tls_list_certificates, but the caller frees `at`. */
    certificate_list (*list_certificates)(tls_context *c);
    tls_session *(*session_new)(tls_context *c, const tls_session_options *o);
    void (*session_free)(tls_session *s);
    /* Call it again once the socket is ready for the input or output that the result asks for. */
    tls_step (*handshake)(tls_session *s, const char *peer, err_info *err);
    /* These work like recv(2) and send(2). EAGAIN from `receive` always means that the socket is
     * not readable, and from `send` that it is not writable. `send` does not return 0. */
    ssize_t (*receive)(tls_session *s, void *to, size_t n);
    ssize_t (*send)(tls_session *s, const void *from, size_t n);
    void (*end)(tls_session *s); /* nothing more is sent */
    bool (*is_certified_for)(tls_session *s, const char *ip);
    bytes (*certified_uri)(tls_session *s, const char *prefix, arena *a);
    bytes (*certified_name)(tls_session *s, arena *a);
    void (*describe)(tls_session *s, const char **ret_protocol, const char **ret_cipher);
} tls_engine;

/* The module's single entry point: the symbol that is looked up with dlsym. */
#define TLS_ENGINE "ilion_tls_engine"
extern const tls_engine ilion_tls_engine;
