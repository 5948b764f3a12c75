/* store.h: files of keys and certificates, as Java's keytool and OpenSSL make them.
 *
 * The format (PKCS #12, JKS or PEM) is detected from the content.
 */
#pragma once
#include <openssl/ssl.h>

#include "base/bytes.h"
#include "base/errors.h"

typedef struct tls_store {
    EVP_PKEY *key;          /* the first key in the file, or NULL */
    bool has_locked_key;    /* the password does not decrypt a key; a truststore needs none */
    STACK_OF(X509) * all;   /* every certificate, in the order of the file; owns them */
    STACK_OF(X509) * owned; /* those of `all` that the file assigns to a key */
    /* Those of `all` that it trusts as a truststore. As in the JDK, these are the trusted entries
     * and the first certificate of each key entry. PEM and a store without keys trust all. */
    STACK_OF(X509) * trusted;
} tls_store;

void tls_store_init(tls_store *s);
void tls_store_done(tls_store *s);
typedef enum tls_certificate_use { USE_CHAIN, USE_TRUSTED, USE_WITH_KEY } tls_certificate_use;
void tls_store_add(tls_store *s, X509 *c, tls_certificate_use use); /* takes c */

/* Reads `pem` if there is one, else the file. ERR_CONFIG. */
int tls_store_read(const char *path, const char *pem, const char *password, tls_store *ret,
                   err_info *err);
/* The certificate of the key, or NULL. */
X509 *tls_store_own(const tls_store *s);
/* The issuer of `own`, the issuer of that, and so on. The caller frees the stack, not its items. */
STACK_OF(X509) * tls_store_chain(const tls_store *s, X509 *own);

/* Sets the error message to "path: what: OpenSSL's reason", and clears OpenSSL's error queue. */
int tls_fail(err_info *err, int code, const char *path, const char *what);
