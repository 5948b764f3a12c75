/* issuer.h: verifies the tokens of the issuer in jwt_options, and keeps its keys up to date.
 *
 * The keys are loaded in the background: at the start, periodically, and at a limited rate when
 * none of them has signed a token. A load that fails leaves the last keys in use.
 *
 * Owner:  the caller of issuer_open, which stops the background before issuer_free.
 * Thread: that of the background, except for issuer_check.
 */
#pragma once
#include "config/config.h"
#include "runtime/background.h"
#include "runtime/request.h"
#include "server/identity/status.h"

typedef struct issuer issuer;

/* Creates the token verifier, and does not wait for its keys. ERR_CONFIG: OpenSSL cannot be
 * loaded. */
int issuer_open(const config *c, background *tasks, issuer **ret, err_info *err);
issuer *issuer_free(issuer *i); /* NULL is fine; returns NULL */

/* Checks that keys_file can be loaded, and has a usable key. Any thread. */
int issuer_check_file(env *e, const config *c, err_info *err);
/* Returns the status of the issuer's keys. Its strings belong to the arena or the configuration. */
service_status issuer_status(const issuer *i, arena *a);

/* Verifies a token, and returns its identity, "jwt:ISSUER#SUBJECT", in rq's arena. Any worker.
 * ERR_INVALID: the text is no token. ERR_BAD_CREDENTIALS: the token is refused. ERR_UNAVAILABLE: no
 * loaded key has signed the token, and the keys cannot be loaded. */
int co_fn issuer_check(issuer *i, const request *rq, bytes text, bytes *ret_identity);
