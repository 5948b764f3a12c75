#include "runtime/tls/pkcs12.h"

#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <pthread.h>

/* The attribute with which keytool marks a trusted certificate. */
#define OID_JAVA_TRUSTED "2.16.840.1.113894.746875.1.1"

enum { NESTING_MAX = 4 };

bool pkcs12_is(bytes all)
{
    enum { DER_SEQUENCE = 0x30, DER_LONG_LENGTH = 0x80 };
    return all.n > 1 && all.p[0] == DER_SEQUENCE && (all.p[1] >= DER_LONG_LENGTH || all.n < 130);
}

static bool is_marked_trusted(const PKCS12_SAFEBAG *bag)
{
    ASN1_OBJECT *mark = OBJ_txt2obj(OID_JAVA_TRUSTED, 1);
    bool marked = X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(bag), mark, -1) >= 0;
    ASN1_OBJECT_free(mark);
    return marked;
}

static bool read_certificate(const PKCS12_SAFEBAG *bag, tls_store *ret)
{
    if (PKCS12_SAFEBAG_get_bag_nid(bag) != NID_x509Certificate)
        return true;
    X509 *c = PKCS12_SAFEBAG_get1_cert(bag);
    if (c)
        tls_store_add(ret, c,
                      is_marked_trusted(bag)                          ? USE_TRUSTED
                      : PKCS12_SAFEBAG_get0_attr(bag, NID_localKeyID) ? USE_WITH_KEY
                                                                      : USE_CHAIN);
    return c != NULL;
}

static void read_key(const PKCS12_SAFEBAG *bag, const char *password, tls_store *ret)
{
    if (ret->key)
        return;
    const PKCS8_PRIV_KEY_INFO *plain = PKCS12_SAFEBAG_get0_p8inf(bag);
    PKCS8_PRIV_KEY_INFO *decrypted = plain ? NULL : PKCS12_decrypt_skey(bag, password, -1);
    if (plain || decrypted)
        ret->key = EVP_PKCS82PKEY(plain ? plain : decrypted);
    ret->has_locked_key |= !ret->key;
    PKCS8_PRIV_KEY_INFO_free(decrypted);
}

static bool read_bags(const STACK_OF(PKCS12_SAFEBAG) * bags, const char *password, int depth,
                      tls_store *ret)
{
    bool good = bags && depth <= NESTING_MAX;
    for (int i = 0; good && i < sk_PKCS12_SAFEBAG_num(bags); i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(bags, i);
        int kind = PKCS12_SAFEBAG_get_nid(bag);
        if (kind == NID_keyBag || kind == NID_pkcs8ShroudedKeyBag)
            read_key(bag, password, ret);
        else if (kind == NID_certBag)
            good = read_certificate(bag, ret);
        else if (kind == NID_safeContentsBag)
            good = read_bags(PKCS12_SAFEBAG_get0_safes(bag), password, depth + 1, ret);
    }
    return good;
}

static bool read_safes(const PKCS12 *p, const char *password, tls_store *ret)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(p);
    bool good = safes != NULL;
    for (int i = 0; good && i < sk_PKCS7_num(safes); i++) {
        PKCS7 *safe = sk_PKCS7_value(safes, i);
        STACK_OF(PKCS12_SAFEBAG) *bags = PKCS7_type_is_encrypted(safe)
                                             ? PKCS12_unpack_p7encdata(safe, password, -1)
                                             : PKCS12_unpack_p7data(safe);
        good = read_bags(bags, password, 0, ret);
        sk_PKCS12_SAFEBAG_pop_free(bags, PKCS12_SAFEBAG_free);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return good;
}

/* Older keytools encrypt with RC2, which OpenSSL has moved into a provider of its own. */
static void load_legacy_ciphers(void)
{
    OSSL_PROVIDER_try_load(NULL, "legacy", 1);
}

static bool read_with_any_cipher(const PKCS12 *p, const char *password, tls_store *ret)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (read_safes(p, password, ret) && (ret->key || !ret->has_locked_key))
        return true;
    pthread_once(&once, load_legacy_ciphers);
    tls_store_done(ret);
    tls_store_init(ret);
    return read_safes(p, password, ret);
}

/* `openssl pkcs12 -nokeys` marks no certificate, and such a file has no other purpose. */
static void trust_all_without_keys(tls_store *s)
{
    if (s->key || s->has_locked_key)
        return;
    sk_X509_free(s->trusted);
    s->trusted = sk_X509_dup(s->all);
}

static const char *read_parsed(PKCS12 *p, const char *password, tls_store *ret)
{
    bool has_mac = PKCS12_mac_present(p);
    /* An empty password has two encodings. */
    if (!password || !*password)
        password = has_mac && PKCS12_verify_mac(p, NULL, 0) ? NULL : "";
    if (has_mac && !PKCS12_verify_mac(p, password, -1))
        return "the password is wrong";
    if (!read_with_any_cipher(p, password, ret))
        return has_mac ? "it cannot be read" : "it cannot be read; is the password right?";
    trust_all_without_keys(ret);
    ERR_clear_error();
    return NULL;
}

const char *pkcs12_read(bytes all, const char *password, tls_store *ret)
{
    const uint8_t *at = all.p;
    PKCS12 *p = d2i_PKCS12(NULL, &at, (long)all.n);
    const char *wrong = p ? read_parsed(p, password, ret) : "it is not a PKCS #12 file";
    PKCS12_free(p);
    return wrong;
}
