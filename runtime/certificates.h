/* certificates.h: the certificates that a `tls` object has loaded, and when they expire.
 *
 * Thread: any.
 */
#pragma once
#include "runtime/tls.h"

typedef enum certificate_kind {
    CERTIFICATE_OWN,     /* the certificate of the keystore's key */
    CERTIFICATE_CHAIN,   /* an issuer that is sent with the own certificate */
    CERTIFICATE_TRUSTED, /* a certificate in the truststore */
} certificate_kind;

typedef struct certificate {
    certificate_kind kind;
    int64_t expires_s; /* since 1970; not negative */
    /* The subject as in RFC 2253, and the serial number in hexadecimal. Both are printable ASCII,
     * truncated to fit. */
    char subject[200], serial[48];
} certificate;

/* A truststore with more certificates is a bundle of public CAs, such as the system's. Its vendor
 * renews it, and it always has some that have expired and that nothing uses. */
enum { TRUSTED_CERTIFICATES_MAX = 50 };

typedef struct certificate_list {
    unsigned n;
    certificate *at;
} certificate_list;

/* Returns the loaded certificates in the arena, ordered by kind and then by expiry. A truststore
 * that is a bundle of public CAs is left out. */
certificate_list tls_list_certificates(tls *t, arena *a);
