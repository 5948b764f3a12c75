#include "runtime/tls/keys.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/hmac.h>

#include "base/must.h"

/* Other parameters would give other keys than the peers'. */
enum { SCRYPT_N = 1 << 14, SCRYPT_R = 8, SCRYPT_P = 2 };

static bool stretch(bytes text, bytes salt, secret_key *ret)
{
    const int done = EVP_PBE_scrypt((const char *)text.p, text.n, salt.p, salt.n, SCRYPT_N,
                                    SCRYPT_R, SCRYPT_P, 0, ret->b, sizeof ret->b);
    ERR_clear_error();
    return done == 1;
}

static void sign(const secret_key *key, bytes message, uint8_t ret[SECRET_BYTES])
{
    must(HMAC(EVP_sha256(), key->b, sizeof key->b, message.p, message.n, ret, NULL));
}

static bool verify(const secret_key *key, bytes message, const uint8_t code[SECRET_BYTES])
{
    uint8_t expected[SECRET_BYTES];
    sign(key, message, expected);
    return CRYPTO_memcmp(expected, code, SECRET_BYTES) == 0;
}

const key_engine ilion_key_engine = {stretch, sign, verify};
