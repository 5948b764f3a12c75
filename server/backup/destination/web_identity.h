/* web_identity.h: exchanges an OpenID Connect token for temporary credentials, by the action
 * AssumeRoleWithWebIdentity of Amazon's Security Token Service (STS).
 *
 * Thread: a plain stack of any thread; it blocks.
 * Errors: ERR_CONFIG, or ERR_UNAVAILABLE if a retry may succeed. No text quotes the token.
 */
#pragma once
#include "server/backup/destination/credential_service.h"

typedef struct web_identity {
    credential_source source;
    const credential_client *sts;
    const char *role;
    const char *token; /* NULL: the token cannot be read */
    err_info token_error;
} web_identity;

/* Initializes a credential source (credential_cache.h) for the web identity that `c` names. It
 * reads the token into the arena. Call it for each use, because Kubernetes renews the token. */
void web_identity_init(web_identity *w, const credential_client *sts, const s3_credentials *c,
                       arena *a);
