#include "runtime/tls/signature.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>

static BIGNUM *number_of(bytes b)
{
    return BN_bin2bn(b.p, (int)b.n, NULL);
}

/* ---- keys; NULL: the key is invalid ---- */

static EVP_PKEY *import(const char *type, OSSL_PARAM *params)
{
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (params && context && EVP_PKEY_fromdata_init(context) == 1)
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *import_rsa(const public_key *k)
{
    BIGNUM *n = number_of(k->modulus), *e = number_of(k->exponent);
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    const bool built = n && e && builder &&
                       OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) &&
                       OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e);
    OSSL_PARAM *params = built ? OSSL_PARAM_BLD_to_param(builder) : NULL;
    EVP_PKEY *key = import("RSA", params);
    OSSL_PARAM_free(params);
    OSSL_PARAM_BLD_free(builder);
    BN_free(e);
    BN_free(n);
    return key;
}

/* Converts a P-256 public key to an OpenSSL key. OpenSSL checks that the point is on the curve. */
static EVP_PKEY *import_p256(const public_key *k)
{
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, "P-256", 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, (void *)k->point.p, k->point.n),
        OSSL_PARAM_construct_end()};
    return import("EC", params);
}

/* ---- signatures ---- */

static bool verify_sha256(EVP_PKEY *key, bytes message, bytes signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    const bool valid =
        context && EVP_DigestVerifyInit(context, NULL, EVP_sha256(), NULL, key) == 1 &&
        EVP_DigestVerify(context, signature.p, signature.n, message.p, message.n) == 1;
    EVP_MD_CTX_free(context);
    return valid;
}

/* Verifies an ES256 signature, after converting r and s to DER for OpenSSL. */
static bool verify_ecdsa(EVP_PKEY *key, bytes message, bytes signature)
{
    if (signature.n != 2 * (size_t)P256_BYTES)
        return false;
    BIGNUM *r = number_of(bytes_of(signature.p, P256_BYTES));
    BIGNUM *s = number_of(bytes_from(signature, P256_BYTES));
    ECDSA_SIG *pair = ECDSA_SIG_new();
    unsigned char *der = NULL;
    int n = 0;
    if (pair && ECDSA_SIG_set0(pair, r, s) == 1) { /* `pair` now owns r and s */
        n = i2d_ECDSA_SIG(pair, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    const bool valid = n > 0 && verify_sha256(key, message, bytes_of(der, (size_t)n));
    OPENSSL_free(der);
    ECDSA_SIG_free(pair);
    return valid;
}

static bool verify(const public_key *k, bytes message, bytes signature)
{
    const bool is_rsa = k->algorithm == SIGNATURE_RS256;
    EVP_PKEY *key = is_rsa ? import_rsa(k) : import_p256(k);
    const bool valid = key && (is_rsa ? verify_sha256 : verify_ecdsa)(key, message, signature);
    EVP_PKEY_free(key);
    ERR_clear_error(); /* the worker's TLS connections share OpenSSL's error queue */
    return valid;
}

const signature_engine ilion_signature_engine = {.verify = verify};
