/* web_identity.h: exchanges an OpenID Connect token for temporary credentials, by the action
 * AssumeRoleWithWebIdentity of Amazon's Security Token Service (STS).
 *
 * Thread: a plain stack of any thread; it blocks.
 * Errors: ERR_CONFIG, or ERR_UNAVAILABLE if a retry may succeed. No text quotes the token.
 */
#pragma once
#include "server/backup/destination/credentials.h"
#include "server/backup/destination/http_engine.h"

typedef struct sts_client {
    const http_engine *engine;
    void *session;
    const atomic_bool *stop;
    const char *region;  /* of the bucket */
    const char *ca_file; /* of the bucket; NULL: none */
} sts_client;

/* Fills in the keys of credentials that have a web identity. The strings are in the arena. */
int web_identity_exchange(const sts_client *sts, arena *a, s3_credentials *c, err_info *err);
