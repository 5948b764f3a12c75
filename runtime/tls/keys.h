/* keys.h: derives keys and authenticates messages with OpenSSL.
 *
 * It is part of the TLS module, so a node without passwords and TLS does not load OpenSSL.
 * env_load_keys (runtime/secret.h) returns it.
 *
 * Thread: any.
 */
#pragma once
#include "base/bytes.h"

#define KEY_ENGINE "ilion_key_engine" /* the symbol in the module */

enum { SECRET_BYTES = 32 };

typedef struct secret_key {
    uint8_t b[SECRET_BYTES];
} secret_key;

typedef struct key_engine {
    /* scrypt, which takes 16 MiB and about as long as the hash of a password. False: no memory. */
    bool (*stretch)(bytes text, bytes salt, secret_key *ret);
    /* HMAC-SHA256. */
    void (*sign)(const secret_key *key, bytes message, uint8_t ret[SECRET_BYTES]);
    /* Whether `sign` gives this code. Its time does not depend on where they differ. */
    bool (*verify)(const secret_key *key, bytes message, const uint8_t code[SECRET_BYTES]);
} key_engine;

extern const key_engine ilion_key_engine;
