/* jks.h: keystores in Java's old format, which keytool wrote until Java 8.
 *
 * Numbers are big-endian. Entries are keys with their certificates, or trusted certificates. They
 * are followed by a digest of the password and all preceding bytes. A key is encrypted with a
 * stream of SHA-1 digests of the password.
 *
 * Owner:  the caller initializes *ret, and must release it even after an error.
 * Thread: any; pure.
 */
#pragma once
#include "base/buf.h"
#include "runtime/tls/store.h"

bool jks_is(bytes all);
/* Returns NULL on success, or a description of the error. Without a password, the certificates are
 * read but the digest is not verified. */
const char *jks_read(bytes all, const char *password, tls_store *ret);
