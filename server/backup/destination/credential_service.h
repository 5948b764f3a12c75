/* credential_service.h: requests to the HTTP services that issue temporary credentials.
 *
 * Thread: a plain stack of any thread; it blocks.
 * Errors: ERR_CONFIG, or ERR_UNAVAILABLE if a retry may succeed. No text quotes a request's headers
 *         or a response, because both hold secrets, except for an error's code and message.
 */
#pragma once
#include "server/backup/destination/credential_cache.h"
#include "server/backup/destination/http_engine.h"

/* The HTTP client and settings that a credential source borrows from the bucket's client. */
typedef struct credential_client {
    env *env;
    const http_engine *engine;
    void *session;
    const atomic_bool *stop;
    const char *region;  /* of the bucket */
    const char *ca_file; /* of the bucket; NULL: none */
} credential_client;

/* A request without a body, to a service on the node's machine. */
typedef struct credential_request {
    const char *service; /* the service's name in error messages */
    const char *method, *url;
    const char *header; /* "NAME: VALUE", or NULL */
    const char *advice; /* what to do if the request fails */
} credential_request;

/* Sends the request, and returns the body of the response in the arena. */
int credential_service_ask(const credential_client *c, const credential_request *q, arena *a,
                           const char **ret, err_info *err);

/* Sends the request, and parses credentials from its JSON response, with their strings in the
 * arena. */
int credential_service_fetch(const credential_client *c, const credential_request *q, arena *a,
                             s3_credentials *ret, err_info *err);
