/* signature.h: verifies the signatures of JSON Web Tokens (RFC 7518) with OpenSSL.
 *
 * It is part of the TLS module, so a node without tokens and TLS does not load OpenSSL.
 *
 * Thread: any.
 */
#pragma once
#include "base/bytes.h"

#define SIGNATURE_MODULE "ilion-tls.so"
#define SIGNATURE_ENGINE "ilion_signature_engine" /* the symbol in that module */

enum { P256_BYTES = 32 };

typedef enum signature_algorithm {
    SIGNATURE_RS256, /* RSASSA-PKCS1-v1_5 with SHA-256 */
    SIGNATURE_ES256  /* ECDSA on the curve P-256 with SHA-256 */
} signature_algorithm;

/* An RSA or P-256 public key. The numbers are big-endian. */
typedef struct public_key {
    signature_algorithm algorithm;
    bytes modulus, exponent; /* RS256 */
    bytes point;             /* ES256: the byte 4, x and y */
} public_key;

typedef struct signature_engine {
    /* Whether the signature is valid for the message. An ES256 signature is r and s, with
     * P256_BYTES each. An invalid key verifies nothing. */
    bool (*verify)(const public_key *key, bytes message, bytes signature);
} signature_engine;

extern const signature_engine ilion_signature_engine;
