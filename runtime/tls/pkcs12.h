/* pkcs12.h: keystores in PKCS #12 format, from keytool and from `openssl pkcs12`.
 *
 * OpenSSL's PKCS12_parse requires a MAC and drops the attributes that say what is trusted, so this
 * walks the bags itself.
 *
 * Owner:  the caller initializes *ret, and must release it even after an error.
 * Thread: any.
 */
#pragma once
#include "runtime/tls/store.h"

bool pkcs12_is(bytes all);
/* Returns NULL on success, or a description of the error. */
const char *pkcs12_read(bytes all, const char *password, tls_store *ret);
