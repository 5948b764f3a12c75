/* token.h: reads a JSON Web Token (RFC 7519) and checks its claims. Any input is safe.
 *
 * The signature is not verified here, so nothing in the result is proven yet.
 */
#pragma once
#include "base/arena.h"
#include "base/errors.h"
#include "runtime/tls/signature.h"

typedef struct token_rules {
    const char *issuer, *audience;
    int64_t now_s;
} token_rules;

typedef struct token {
    signature_algorithm algorithm;
    const char *key_id; /* NULL: the header has none */
    const char *subject;
    bytes signed_part, signature;
} token;

/* Parses a token, and checks its claims against the rules. The result points into the text and the
 * arena. White space around the token is ignored. ERR_INVALID: the text does not begin with a
 * token's header, so it may be a password. ERR_BAD_CREDENTIALS: the token is refused. No message
 * quotes a part of the text. */
int token_read(bytes text, const token_rules *rules, arena *a, token *ret, err_info *err);
