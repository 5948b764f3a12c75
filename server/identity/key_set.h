/* key_set.h: the public keys of an issuer, read from a JSON Web Key Set (RFC 7517). Any input is
 * safe.
 *
 * Owner:  reference counted.
 * Thread: any; a set does not change.
 */
#pragma once
#include <stdatomic.h>

#include "server/identity/token.h"

typedef struct issuer_key {
    const char *id; /* NULL: it has none */
    public_key key;
} issuer_key;

typedef struct key_set {
    atomic_uint refs;
    arena mem;
    unsigned n;
    issuer_key *at;
    /* The number of unusable keys. Issuers also publish keys for encryption and for other
     * algorithms. */
    unsigned n_skipped;
    const char *first_skipped; /* names the first skipped key, and the reason */
} key_set;

/* Parses a JSON Web Key Set, which may have no keys. ERR_INVALID: the text is not a key set. */
int key_set_read(bytes text, key_set **ret, err_info *err);
key_set *key_set_ref(key_set *s);   /* NULL is fine */
key_set *key_set_unref(key_set *s); /* NULL is fine; returns NULL */

/* Verifies a token's signature. A key verifies only with its own algorithm, and a token without a
 * kid may be signed by any key. ERR_BAD_CREDENTIALS: no key of the set has signed it. */
int key_set_verify(const key_set *s, const signature_engine *engine, const token *t, err_info *err);
