/* certificate_check.h: this node's certificates that expire within tls_expiry_warn_threshold.
 *
 * Thread: worker 0.
 */
#pragma once
#include "server/admin/request/request.h"

/* Appends a SYMPTOM_CERTIFICATE for each of the first few certificates that expire within the
 * threshold, earliest first. */
void certificates_check(admin_request *q, buf *out);
