/* certificates.h: the certificates that a tls has loaded, and when they expire.
 *
 * Thread: any.
 */
#pragma once
#include "runtime/tls.h"

typedef enum certificate_kind {
    CERTIFICATE_OWN,     /* that of the keystore's key */
    CERTIFICATE_CHAIN,   /* an issuer that is sent with it */
    CERTIFICATE_TRUSTED, /* of the truststore */
} certificate_kind;

typedef struct certificate {
    certificate_kind kind;
    int64_t expires_s; /* since 1970; not negative */
    /* Printable ASCII, cut to fit: the name as in RFC 2253, and the number in hexadecimal. */
    char subject[200], serial[48];
} certificate;

/* A truststore with more certificates is a bundle of public CAs, such as the system's. Its vendor
 * renews it, and it always has some that have expired and that nothing uses. */
enum { TRUSTED_CERTIFICATES_MAX = 50 };

typedef struct certificate_list {
    unsigned n;
    certificate *at;
} certificate_list;

/* Copies the list into the arena. It is ordered by kind and then by expiry, and leaves out the
 * certificates of a bundle. */
certificate_list tls_list_certificates(tls *t, arena *a);
