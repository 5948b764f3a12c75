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

enum { CERTIFICATES_MAX = 100 };

typedef struct certificate_list {
    unsigned n;
    certificate *at;
} certificate_list;

/* Copies the list into the arena. It is ordered by kind and then by expiry, and ends after
 * CERTIFICATES_MAX, so a large truststore gives those that expire first. */
certificate_list tls_list_certificates(tls *t, arena *a);
