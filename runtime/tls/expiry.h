/* expiry.h: lists the certificates of an OpenSSL context. */
#pragma once
#include "runtime/tls/engine.h"

/* Lists the context's own, chain and trusted certificates, as tls_list_certificates does. The
 * caller frees the result's `at`. */
certificate_list tls_context_list_certificates(tls_context *c);
