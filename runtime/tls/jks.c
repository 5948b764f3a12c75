#include "runtime/tls/jks.h"

#include <openssl/pkcs12.h>
#include <openssl/sha.h>
#include <openssl/x509.h>
#include <string.h>

enum { MAGIC = 0xfeedfeed, OF_KEY = 1, OF_CERTIFICATE = 2, DIGEST = SHA_DIGEST_LENGTH };

typedef struct jks {
    reader r;
    uint32_t version;
    bytes password; /* in UTF-16 */
    tls_store *store;
} jks;

static void digest(bytes first, bytes second, bytes third, uint8_t *ret)
{
    const bytes parts[] = {first, second, third};
    EVP_MD_CTX *c = EVP_MD_CTX_new();
    EVP_DigestInit_ex(c, EVP_sha1(), NULL);
    for (unsigned i = 0; i < 3; i++)
        EVP_DigestUpdate(c, parts[i].p, parts[i].n);
    EVP_DigestFinal_ex(c, ret, NULL);
    EVP_MD_CTX_free(c);
}

static bytes read_short(jks *k)
{
    return rd_take(&k->r, rd_be16(&k->r));
}

static X509 *read_certificate(jks *k)
{
    if (k->version > 1)
        read_short(k); /* "X.509" */
    bytes der = rd_take(&k->r, rd_be32(&k->r));
    const uint8_t *at = der.p;
    return der.n ? d2i_X509(NULL, &at, (long)der.n) : NULL;
}

/* hidden: a salt, the key xored with the stream that it begins, a digest of the key. */
static EVP_PKEY *reveal(const jks *k, bytes hidden)
{
    if (hidden.n <= 2 * DIGEST)
        return NULL;
    bytes block = bytes_of(hidden.p, DIGEST),
          in = bytes_of(hidden.p + DIGEST, hidden.n - 2 * DIGEST);
    uint8_t stream[DIGEST], *plain = OPENSSL_malloc(in.n);
    for (size_t i = 0; i < in.n; i++) {
        if (i % DIGEST == 0) {
            digest(k->password, block, BYTES_NULL, stream);
            block = bytes_of(stream, DIGEST);
        }
        plain[i] = in.p[i] ^ stream[i % DIGEST];
    }
    digest(k->password, bytes_of(plain, in.n), BYTES_NULL, stream);
    const uint8_t *at = plain;
    EVP_PKEY *key =
        memcmp(stream, in.p + in.n, DIGEST) == 0 ? d2i_AutoPrivateKey(NULL, &at, (long)in.n) : NULL;
    OPENSSL_clear_free(plain, in.n);
    return key;
}

static EVP_PKEY *read_key(jks *k)
{
    bytes der = rd_take(&k->r, rd_be32(&k->r));
    const uint8_t *at = der.p;
    X509_SIG *sealed = der.n ? d2i_X509_SIG(NULL, &at, (long)der.n) : NULL;
    if (!sealed)
        return NULL;
    const ASN1_OCTET_STRING *hidden;
    X509_SIG_get0(sealed, NULL, &hidden);
    EVP_PKEY *key =
        reveal(k, bytes_of(ASN1_STRING_get0_data(hidden), (size_t)ASN1_STRING_length(hidden)));
    X509_SIG_free(sealed);
    return key;
}

/* The first key is the node's. */
static const char *read_entry(jks *k)
{
    uint32_t kind = rd_be32(&k->r), certificates = 1;
    read_short(k); /* its alias */
    rd_be64(&k->r);
    if (kind != OF_KEY && kind != OF_CERTIFICATE)
        return "it has an entry that is neither a key nor a certificate";
    if (kind == OF_KEY) {
        EVP_PKEY *key = read_key(k);
        k->store->has_locked_key |= !key;
        if (!k->store->key)
            k->store->key = key;
        else
            EVP_PKEY_free(key);
        certificates = rd_be32(&k->r);
    }
    for (uint32_t i = 0; i < certificates; i++) {
        X509 *c = read_certificate(k);
        if (!c)
            return "it has a certificate that cannot be read";
        tls_store_add(k->store, c, kind != OF_KEY ? USE_TRUSTED : i ? USE_CHAIN : USE_WITH_KEY);
    }
    return NULL;
}

static bool has_digest(const jks *k, bytes content, bytes sum)
{
    uint8_t right[DIGEST];
    digest(k->password, bytes_str("Mighty Aphrodite"), content, right);
    return memcmp(right, sum.p, DIGEST) == 0;
}

static const char *read_entries(jks *k)
{
    uint32_t magic = rd_be32(&k->r);
    k->version = rd_be32(&k->r);
    if (magic != MAGIC || k->version < 1 || k->version > 2)
        return "it is not a keystore of a known format";
    const char *wrong = NULL;
    uint32_t entries = rd_be32(&k->r);
    for (uint32_t i = 0; i < entries && !wrong; i++)
        wrong = read_entry(k);
    return wrong;
}

bool jks_is(bytes all)
{
    return all.n >= 2 && get_be16(all.p) == (uint32_t)MAGIC >> 16;
}

const char *jks_read(bytes all, const char *password, tls_store *ret)
{
    uint8_t *wide = NULL;
    int n = 0;
    if (all.n < DIGEST)
        return "it is truncated";
    if (password && *password && !OPENSSL_utf82uni(password, -1, &wide, &n))
        return "its password is not valid UTF-8";
    bytes content = bytes_of(all.p, all.n - DIGEST);
    /* The two zero bytes at the end of `wide` are not the password's. */
    jks k = {
        .r = reader_of(content), .password = bytes_of(wide, n ? (size_t)n - 2 : 0), .store = ret};
    const char *wrong = n && !has_digest(&k, content, bytes_of(all.p + content.n, DIGEST))
                            ? "the password is wrong, or the file is damaged"
                            : read_entries(&k);
    OPENSSL_clear_free(wide, (size_t)n);
    return wrong;
}
