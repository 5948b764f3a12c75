/* jks.h: keystores in Java's old format, what keytool made until Java 8.
 *
 * Numbers are big-endian. Entries are keys with their certificates, or certificates that are
 * trusted; behind them stands a digest of the password and all that came before. A key is hidden by
 * a stream of SHA-1 digests of the password.
 *
 * Owner:  *ret is initialized by the caller, who also ends it after an error.
 * Thread: any; pure.
 */
#pragma once
#include "base/buf.h"
#include "runtime/tls/store.h"

bool jks_is(bytes all);
/* What is wrong with it, or NULL. Without a password certificates are read, unchecked. */
const char *jks_read(bytes all, const char *password, tls_store *ret);
