/* web_identity.h: exchanges an OpenID Connect token for temporary credentials, by the action
 * AssumeRoleWithWebIdentity of Amazon's Security Token Service (STS).
 *
 * Thread: a plain stack of any thread; it blocks.
 * Errors: ERR_CONFIG, or ERR_UNAVAILABLE if a retry may succeed. No text quotes the token.
 */
#pragma once
#include "server/backup/destination/credential_cache.h"
#include "server/backup/destination/http_engine.h"

typedef struct sts_client {
    env *env;
    const http_engine *engine;
    void *session;
    const atomic_bool *stop;
    const char *region;  /* of the bucket */
    const char *ca_file; /* of the bucket; NULL: none */
} sts_client;

typedef struct web_identity {
    credential_source source;
    const sts_client *sts;
    const char *role;
    const char *token; /* NULL: it cannot be read */
    err_info token_error;
} web_identity;

/* Makes a source for credential_cache.h of credentials that name a web identity. It reads the token
 * into the arena, so call it for each use: Kubernetes renews the token. */
void web_identity_init(web_identity *w, const sts_client *sts, const s3_credentials *c, arena *a);
