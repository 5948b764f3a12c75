/* pkcs12.h: keystores in PKCS #12 format, from keytool and from `openssl pkcs12`.
 *
 * OpenSSL's PKCS12_parse requires a MAC and drops the attributes that say what is trusted, so this
 * walks the bags itself.
 *
 * Owner:  *ret is initialized by the caller, who also ends it after an error.
 * Thread: any.
 */
#pragma once
#include "runtime/tls/store.h"

bool pkcs12_is(bytes all);
/* What is wrong with it, or NULL. */
const char *pkcs12_read(bytes all, const char *password, tls_store *ret);
