/* expiry.h: lists the certificates of an OpenSSL context. */
#pragma once
#include "runtime/tls/engine.h"

/* See tls_engine.list_certificates. */
certificate_list tls_context_list_certificates(tls_context *c);
